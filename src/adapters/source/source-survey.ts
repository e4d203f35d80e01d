/** Checks of a source: the probe of a running link, and the survey of a preflight. */

import type { Clock } from '../../core/async/clock.ts'
import { describeBrokerConfig } from '../../kafka/client/config-requests.ts'
import { describeAllTopics } from '../../kafka/client/kafka-client.ts'
import { fetchMetadata } from '../../kafka/client/metadata-request.ts'
import type { BrokerPool } from '../../kafka/client/pool/broker-pool.ts'
import { sourceErrorOf } from '../../kafka/client/source-error-of.ts'
import type { BrokerConnection } from '../../kafka/network/broker-connection.ts'
import { apiOf } from '../../kafka/protocol/api-registry.ts'
import {
  type SourceConnectionSettings,
  SourceError,
  type SourceProbe,
  type SourceSurvey,
  type SurveyedAddress,
  type SurveyedTopics,
  unwritableOf,
} from '../../link/ports/index.ts'
import { sourceApis } from './source-apis.ts'
import { describeCluster, SourceConfigs } from './topic-requests.ts'

/** The most brokers that one check connects to. */
const BROKERS_TRIED = 20
/** The number of topics on which a probe tests the Describe permission. */
const TOPIC_SAMPLE_SIZE = 100
/** The number of topics whose configs a survey reads. */
const CONFIG_SAMPLE_SIZE = 100
/**
 * The least time for the first response of a bootstrap server. It outlasts the connect timeout with its jitter, and the
 * retries of an OAuth token request, whose errors are more specific.
 */
const SERVER_MS_MIN = 13_000
const SEND_BUFFER = 'socket.send.buffer.bytes'

/** Rejects with SourceError if no bootstrap server responds, no broker is reachable, or no topic may be described. */
export async function probe(pool: BrokerPool, topics: readonly string[], signal?: AbortSignal): Promise<SourceProbe> {
  const { clusterId } = await describeCluster(pool, signal)
  const unreachable = await retryUnreached(pool, signal)
  if (topics.length > 0) await proveAccess(pool, topics.slice(0, TOPIC_SAMPLE_SIZE), signal)
  const [{ bootstrapError }, certificateExpiryMs] = [pool, await pool.certificateExpiryMs()]
  return {
    clusterId,
    unreachable,
    ...(bootstrapError && { bootstrapError }),
    ...(certificateExpiryMs && { certificateExpiryMs }),
  }
}

/** Retries the brokers that failed recently, or a sample of all brokers if none has been reached. */
async function retryUnreached(pool: BrokerPool, signal?: AbortSignal): Promise<SourceError | undefined> {
  const noneReached = !pool.brokers.some(broker => pool.wasReached(broker))
  const tried = (noneReached ? pool.brokers : pool.unreached).slice(0, BROKERS_TRIED)
  const failures = (await Promise.all(tried.map(broker => tryBroker(pool, broker, signal)))).flatMap(
    ({ error }) => error ?? [],
  )
  const [first] = failures
  if (first && failures.length === pool.brokers.length) throw first
  return first
}

async function proveAccess(pool: BrokerPool, names: readonly string[], signal?: AbortSignal): Promise<void> {
  const { topics } = await pool.metadata(names, { signal })
  const responses = [...topics.values()]
  if (responses.length === 0 || !responses.every(({ kind }) => kind === 'unauthorized')) return
  const some = names.slice(0, 3).join(', ')
  const which = names.length > 3 ? `${some} and ${names.length - 3} more` : some
  throw new SourceError('authorization', `the link is not authorized to describe any of its source topics (${which})`)
}

/** Tries all servers at once, so that a frozen one does not hide the others. A closed pool is no fault of theirs. */
export async function connectToAny(pool: BrokerPool, servers: readonly string[], signal: AbortSignal): Promise<void> {
  if (pool.signal.aborted) return
  await Promise.any(servers.map(async server => (await pool.connectToServer(server, signal)).close()))
}

interface SurveyOptions extends Pick<SourceConnectionSettings, 'bootstrapServers' | 'connectTimeoutMs'> {
  readonly clock: Clock
}

/** Rejects only if the signal is aborted. */
export async function surveySource(
  pool: BrokerPool,
  { bootstrapServers, connectTimeoutMs, clock }: SurveyOptions,
  signal?: AbortSignal,
): Promise<SourceSurvey> {
  const nothing = { clusterId: undefined, missingApis: [], brokers: [], topics: undefined }
  const timeoutMs = Math.max(SERVER_MS_MIN, connectTimeoutMs * 1.3)
  const late = new AbortController()
  const reason = new SourceError('timeout', `the source has not responded for ${Math.round(timeoutMs / 1000)} s`)
  const timer = clock.after(timeoutMs, () => late.abort(reason))
  const stop = signal ? AbortSignal.any([signal, late.signal]) : late.signal
  const servers = await Promise.all(bootstrapServers.map(server => tryServer(pool, server, stop)))
  timer.cancel()
  const bootstrap = servers.map(({ address, error }) => ({ address, error }))
  const responded = servers.find(({ error }) => error === undefined)
  if (!responded) return { ...nothing, bootstrap }
  const missingApis = [...new Set(servers.flatMap(server => server.missingApis))]
  const { clusterId } = responded
  const brokers = await Promise.all(
    pool.brokers
      .slice(0, BROKERS_TRIED)
      .map(async broker => ({ id: broker.id, ...(await tryBroker(pool, broker, signal)) })),
  )
  const topics = await visibleTopics(pool, signal).catch(error => sourceErrorOf(error))
  const reached = brokers.find(({ error }) => error === undefined)
  const line = reached && (await measureLine(pool, reached.id, signal).catch(() => undefined))
  signal?.throwIfAborted()
  return { line, bootstrap, clusterId, missingApis, brokers, topics }
}

async function measureLine(pool: BrokerPool, brokerId: number, signal?: AbortSignal): Promise<SourceSurvey['line']> {
  const connection = await pool.sharedTo(brokerId, signal)
  await fetchMetadata(connection, [], { signal })
  const value = await describeBrokerConfig(connection, brokerId, SEND_BUFFER, signal).catch(() => null)
  return { roundTripMs: connection.roundTripMs, sendBufferBytes: value ? Number(value) : undefined }
}

interface TriedServer extends SurveyedAddress {
  readonly clusterId: string | undefined
  readonly missingApis: readonly string[]
}

async function tryServer(pool: BrokerPool, address: string, signal?: AbortSignal): Promise<TriedServer> {
  let connection: BrokerConnection | undefined
  try {
    connection = await pool.connectToServer(address, signal)
    const { clusterId, brokers } = await fetchMetadata(connection, [], { signal })
    pool.learnBrokers(brokers)
    return { address, error: undefined, clusterId, missingApis: missingApis(connection) }
  } catch (error) {
    return { address, error: sourceErrorOf(error), clusterId: undefined, missingApis: [] }
  } finally {
    connection?.close()
  }
}

const missingApis = (connection: BrokerConnection): string[] =>
  [...sourceApis]
    .filter(
      ([key, { neededVersion: min }]) =>
        min !== undefined && connection.versionFor(key, { min, max: Number.POSITIVE_INFINITY }) === undefined,
    )
    .map(([key]) => apiOf(key)?.name ?? String(key))

type Broker = BrokerPool['brokers'][number]

/**
 * A bootstrap server has advertised this broker. If TCP has never reached it, its advertised listener is likely wrong.
 */
async function tryBroker(pool: BrokerPool, broker: Broker, signal?: AbortSignal): Promise<SurveyedAddress> {
  const address = `${broker.host}:${broker.port}`
  try {
    const connection = await pool.connectTo(broker.id, signal)
    connection.close()
    return { address, error: undefined }
  } catch (error) {
    signal?.throwIfAborted()
    const failure = sourceErrorOf(error)
    if (failure.failure !== 'tcp' || pool.wasReached(broker) || pool.isBootstrap(address))
      return { address, error: failure }
    const message = `the source advertises broker ${broker.id} at ${address}, which is unreachable: ${failure.message}`
    return { address, error: new SourceError('advertised-listener', message, { cause: failure }) }
  }
}

async function visibleTopics(pool: BrokerPool, signal?: AbortSignal): Promise<SurveyedTopics> {
  const topics = await describeAllTopics(pool, signal)
  const names = topics.map(({ name }) => name)
  const unreadable = topics.flatMap(({ name, mayRead }) => (mayRead === false ? [name] : []))
  // The link needs no configs of a topic that it may only describe, such as __consumer_offsets.
  const requested = topics
    .flatMap(({ name, mayRead }) => (mayRead === false || name.startsWith('__') ? [] : name))
    .slice(0, CONFIG_SAMPLE_SIZE)
  const configsError = await new SourceConfigs(pool).configs(requested, signal).then(() => undefined, sourceErrorOf)
  return { names, unreadable, unwritable: unwritableOf(topics), configsError }
}
