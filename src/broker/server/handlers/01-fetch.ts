/**
 * Fetch (1), versions 4–18; the dispatch table calls it.
 *
 * 4: baseline (isolation level, aborted transactions). 5: log start offsets. 6: KAFKA_STORAGE_ERROR. 7: fetch sessions
 * (KIP-227). 9: leader epochs (KIP-320). 10: zstd. 11: rack, preferred replica (KIP-392). 12: flexible, last fetched
 * epoch and divergence (KIP-595). 13: topic ids. 15: replica state (KIP-903). 16: current leader and its address
 * (KIP-951). 17, 18: raft only.
 *
 * Reads whole batches in the order of the request or of its session and waits until `minBytes` are there or `maxWaitMs`
 * are over. Read_committed answers end at the last stable offset and list aborted transactions. Answers are as large as
 * the request, `fetch.max.bytes` and the client's own pace allow, out of one budget of memory for all clients.
 * Consumers need READ on the topic, followers CLUSTER_ACTION. In a cluster with other brokers consumers may be sent to
 * one of them (redirected-fetch.ts).
 */

import { mapRange, mapRuns } from '../../../core/runs.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { FetchApi, type FetchRequest, type FetchResponse } from '../../../kafka/protocol/messages/01-fetch.ts'
import type { Input } from '../../../kafka/protocol/schema/message.ts'
import type { MetadataImage, TopicImage } from '../../metadata/metadata-image.ts'
import { fetchFromLog } from '../../replica/fetch-from-log.ts'
import type { FetchQuery, FetchTarget } from '../../replica/fetch-query.ts'
import { type FetchedPartition, refusedFetch } from '../../replica/read-partition.ts'
import { ResponseMemory } from '../../replica/response-memory.ts'
import { allowed, allowedOnCluster, isEverythingAllowed } from '../authorization.ts'
import { currentLeader, type NodeEndpoint } from '../endpoints.ts'
import type { SessionReader } from '../fetch-sessions/awake-partitions.ts'
import { beginRound, NO_SESSION, type PartitionResult } from '../fetch-sessions/fetch-round.ts'
import type { SessionPartition } from '../fetch-sessions/session-partition.ts'
import { topicKey } from '../fetch-sessions/session-partition.ts'
import { type BrokerContext, handlerOf, type RequestOrigin } from '../handler.ts'
import { redirectedFetch } from '../redirected-fetch.ts'
import { resolveFetched } from '../resolve-topic.ts'

/** KAFKA_STORAGE_ERROR is unknown to clients up to this version. */
const NO_STORAGE_ERROR_VERSION_MAX = 5
/** From this version on a consumer may have been sent here by the leader (KIP-392). */
const ANY_REPLICA_VERSION = 11
/** From this version on a follower says its broker epoch. */
const REPLICA_STATE_VERSION = 15
/** From this version on the answer names the present leader. */
const CURRENT_LEADER_VERSION = 16
/** Of one partition's answer without its records, about. */
const PARTITION_BYTES = 40
/** One answer takes at most this part of the memory for answers that is free. */
const SHARES = 16
const SHARE_BYTES_MIN = 64 * 1024

export const fetch = handlerOf(FetchApi, {
  versions: { min: 4, max: 18 },
  async handle(broker, request, origin) {
    const replicaId = origin.version >= REPLICA_STATE_VERSION ? request.replicaState.replicaId : request.replicaId
    const { version } = origin
    const round = beginRound(broker.fetchSessions, request, { version, fromFollower: replicaId >= 0 })
    if ('errorCode' in round) return { throttleTimeMs: 0, errorCode: round.errorCode, responses: [] }
    if (replicaId >= 0) origin.throttle?.exempt()
    const readable = replicaId >= 0 ? readableByFollower(broker, origin) : readableByConsumer(broker, origin)
    const { clock, replicas, settings } = broker
    const { client, progress } = origin
    const awake = round.session?.awake
    const reader = readerOf(request, origin, replicaId)
    const memory = new ResponseMemory(broker.responseBudget, client.signal, broker.responseBuffers)
    progress.onResponseSent(() => memory.release())
    const deadlineMs = clock.monotonicMs() + request.maxWaitMs
    const read = async (waits = true): Promise<Read[]> => {
      const reads = round.wanted(reader).map(wanted => resolve(origin.image, wanted, readable))
      const isRedirected = replicaId === CONSUMER_REPLICA_ID && redirect(broker, request, { reads, origin })
      const all = reads.map(({ target }) => target)
      const targets = all.every(target => target !== undefined) ? all : all.filter(target => target !== undefined)
      // Whoever is sent elsewhere need not wait for the others.
      const maxWaitMs = isRedirected || !waits ? 0 : Math.ceil(deadlineMs - clock.monotonicMs())
      const onWake = reads.length < (round.session?.size ?? 0) ? awake?.onWake : undefined
      const fetched = await readTargets(broker, request, { reader, targets, origin, memory, maxWaitMs, onWake })
      let index = 0
      reads.forEach(read => {
        if (read.target) read.result = fetched[index++] ?? read.result
      })
      return reads
    }
    const mayWait = (): boolean => clock.monotonicMs() < deadlineMs && !client.signal.aborted
    // A request that waits for more bytes would read all its records again whenever a partition wakes.
    const sleeper = request.minBytes <= 1 ? awake : undefined
    const parts = { reader, replicas, clock, sleepMsMax: settings.followerLagMaxMs / 4 }
    const sleepIfQuiet = (read: Read): void => sleeper?.sleepIfQuiet(read.wanted, read, parts)
    // A follower's request names the partitions of its last response. Those without news sleep before it waits, so
    // that the next response has all partitions of a mirror's round.
    const sleepsFirst = sleeper !== undefined && replicaId >= 0
    let responses = await read(!sleepsFirst)
    if (sleepsFirst && mayWait() && !isDue(responses, request, reader)) {
      responses.forEach(sleepIfQuiet)
      responses = await read()
    }
    while (awake?.hasWoken && mayWait() && !isDue(responses, request, reader)) responses = await read()
    const bytes = responses.reduce((sum, { result }) => sum + PARTITION_BYTES + result.records.length, 0)
    const mayRespond = replicaId >= 0 || (origin.throttle?.mayFetch(bytes) ?? true)
    const { errorCode, sessionId, included } = mayRespond ? round.conclude(responses) : round.postpone()
    if (mayRespond && errorCode === ErrorCode.NONE) responses.forEach(sleepIfQuiet)
    const endpoints = new Map<number, NodeEndpoint>()
    return {
      throttleTimeMs: 0,
      errorCode,
      sessionId: version >= 7 ? sessionId : NO_SESSION,
      responses: byTopic(included, { origin, image: broker.controller.image, endpoints }),
      nodeEndpoints: [...endpoints.values()],
    }
  },
  failed(request, errorCode, { version }) {
    // Before version 7 there is no error of the whole answer.
    if (version >= 7) return { throttleTimeMs: 0, errorCode, responses: [] }
    return {
      throttleTimeMs: 0,
      responses: request.topics.map(({ topic, topicId, partitions }) => ({
        topic,
        topicId,
        partitions: partitions.map(({ partition }) => ({
          partitionIndex: partition,
          errorCode,
          highWatermark: -1n,
          abortedTransactions: null,
          records: EMPTY,
        })),
      })),
    }
  },
})

const EMPTY = Buffer.alloc(0)
const CONSUMER_REPLICA_ID = -1
const DEBUGGING_REPLICA_ID = -2

/** A wanted partition. `target` is absent unless it is read here, and the read then replaces the result. */
interface Read extends PartitionResult {
  readonly topic: TopicImage | undefined
  target: FetchTarget | undefined
  result: FetchedPartition
  readReplica: number
}

type PartitionResponse = Input<typeof FetchResponse>['responses'][number]['partitions'][number]

interface ResponseContext {
  readonly origin: RequestOrigin
  /** The newest image, so that a client that has waited learns of a new leader. */
  readonly image: MetadataImage
  readonly endpoints: Map<number, NodeEndpoint>
}

const UNREAD = refusedFetch(ErrorCode.UNKNOWN_SERVER_ERROR)

const isRedirect = ({ topic, target }: Read): boolean => topic !== undefined && !target

const readOf = (
  wanted: SessionPartition,
  result: FetchedPartition,
  topic?: TopicImage,
  target?: FetchTarget,
): Read => ({
  wanted,
  topic,
  target,
  result,
  readReplica: -1,
})

function readerOf(request: FetchRequest, { image, client, version }: RequestOrigin, replicaId: number): SessionReader {
  return {
    image,
    client,
    replicaId,
    brokerEpoch: version >= REPLICA_STATE_VERSION ? Number(request.replicaState.replicaEpoch) : -1,
    fromAnyReplica:
      replicaId === DEBUGGING_REPLICA_ID || (replicaId === CONSUMER_REPLICA_ID && version >= ANY_REPLICA_VERSION),
    isolation: request.isolationLevel === 1 ? 'read_committed' : 'read_uncommitted',
  }
}

/** False if only a partition that has woken has ended the wait, so that the request can read it and wait on. */
function isDue(reads: readonly Read[], { minBytes }: FetchRequest, reader: SessionReader): boolean {
  const isUrgent = ({ wanted, target, result }: Read): boolean =>
    (target !== undefined && (result.errorCode !== ErrorCode.NONE || result.divergingEpoch !== undefined)) ||
    (reader.replicaId >= 0 && wanted.lacks(result))
  return (
    reads.reduce((sum, { result }) => sum + result.records.length, 0) >= minBytes ||
    reads.some(isRedirect) ||
    reads.some(isUrgent)
  )
}

/** May the asker read the topic? undefined = a topic id that belongs to no topic. */
type Readable = (topic: string | undefined) => boolean

function readableByFollower(broker: BrokerContext, origin: RequestOrigin): Readable {
  const all = allowedOnCluster(broker, origin, 'CLUSTER_ACTION')
  return () => all
}

/** Each topic is decided once per request. */
function readableByConsumer(broker: BrokerContext, origin: RequestOrigin): Readable {
  if (isEverythingAllowed(broker)) return () => true
  const known = new Map<string | undefined, boolean>([[undefined, true]])
  return name => {
    const decided = known.get(name)
    if (decided !== undefined || name === undefined) return decided ?? true
    const result = allowed(broker, origin, { operation: 'READ', resource: 'TOPIC', name })
    known.set(name, result)
    return result
  }
}

/**
 * Partitions that the image lacks, or that the asker may not read, are answered without being looked up, and do not end
 * the wait of the others.
 */
function resolve(image: MetadataImage, wanted: SessionPartition, readable: Readable): Read {
  const { watchedTopic } = wanted
  const { errorCode, topic } = watchedTopic
    ? { errorCode: ErrorCode.NONE, topic: watchedTopic }
    : resolveFetched(image, wanted, wanted.topicName)
  const isByName = wanted.topicId === ZERO_UUID
  const name = isByName ? wanted.topic : ((topic ?? image.topics.get(wanted.topicId))?.name ?? wanted.topicName)
  if (!readable(name)) return readOf(wanted, missingPartition(ErrorCode.TOPIC_AUTHORIZATION_FAILED))
  if (!topic) return readOf(wanted, missingPartition(errorCode))
  wanted.topicName = topic.name
  return readOf(wanted, UNREAD, topic, isByName ? { ...wanted, topicId: topic.id } : wanted)
}

/** Marks the partitions whose consumer is sent to another broker. True if there is one. */
function redirect(
  broker: BrokerContext,
  request: FetchRequest,
  { reads, origin }: { readonly reads: readonly Read[]; readonly origin: RequestOrigin },
): boolean {
  for (const read of reads) {
    const { target, topic } = read
    const elsewhere = target && topic && redirectedFetch(broker, request, { target, topic, origin })
    if (elsewhere) Object.assign(read, { target: undefined, result: elsewhere.result, readReplica: elsewhere.replica })
  }
  return reads.some(isRedirect)
}

/** One result per target, in their order. */
async function readTargets(
  broker: BrokerContext,
  request: FetchRequest,
  of: Pick<FetchQuery, 'targets' | 'maxWaitMs' | 'onWake'> & {
    readonly reader: SessionReader
    readonly origin: RequestOrigin
    readonly memory: ResponseMemory
  },
): Promise<FetchedPartition[]> {
  const { client, throttle } = of.origin
  const { replicaId, brokerEpoch = -1, fromAnyReplica = false, isolation } = of.reader
  const { fetchBytesMax } = broker.settings
  const quotaBytes = (replicaId < 0 && throttle?.fetchBytesMax) || Number.POSITIVE_INFINITY
  const bytesMax = Math.min(request.maxBytes, fetchBytesMax, client.responseBytesMax, shareOf(broker), quotaBytes)
  const query = {
    replicaId,
    brokerEpoch,
    fromAnyReplica,
    isolation,
    maxWaitMs: of.maxWaitMs,
    minBytes: Math.min(request.minBytes, bytesMax),
    bytesMax,
    targets: of.targets,
    memory: of.memory,
    signal: client.signal,
    onWake: of.onWake,
  }
  return await fetchFromLog(broker.replicas, query, broker.clock)
}

/** The fewer memory is left, the smaller the answers: a hundred clients that take none cannot use it up. */
const shareOf = ({ responseBudget }: BrokerContext): number =>
  Math.max(SHARE_BYTES_MIN, Math.floor(responseBudget.freeBytes / SHARES))

/** Kafka's answer for what it does not even look up, to the letter. */
const missingPartition = (errorCode: number): FetchedPartition => ({
  ...refusedFetch(errorCode),
  abortedTransactions: errorCode === ErrorCode.INCONSISTENT_TOPIC_ID ? null : [],
})

/** Neighbours of one topic share an entry. */
function byTopic(reported: readonly Read[], context: ResponseContext): Input<typeof FetchResponse>['responses'] {
  const responseTo = (read: Read): PartitionResponse => responseOf(read, context)
  return mapRuns(
    reported,
    (a, b) => topicKey(a.wanted) === topicKey(b.wanted),
    ({ wanted: { topic, topicId } }, start, end) => ({
      topic,
      topicId,
      partitions: mapRange(reported, start, end, responseTo),
    }),
  )
}

function responseOf({ wanted, topic, result, readReplica }: Read, of: ResponseContext): PartitionResponse {
  const { version } = of.origin
  const { partition } = wanted
  const response: PartitionResponse = {
    partitionIndex: partition,
    errorCode: errorCodeFor(version, result.errorCode),
    highWatermark: result.highWatermark,
    lastStableOffset: result.lastStableOffset,
    logStartOffset: result.logStartOffset,
    abortedTransactions: result.abortedTransactions,
    records: result.records,
    preferredReadReplica: readReplica,
  }
  if (result.divergingEpoch) return { ...response, divergingEpoch: result.divergingEpoch }
  const movedAway =
    result.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER || result.errorCode === ErrorCode.FENCED_LEADER_EPOCH
  if (!movedAway || version < CURRENT_LEADER_VERSION) return response
  const place = topic && of.image.topics.get(topic.id)?.partitions[partition]
  const { leader, endpoint } = currentLeader(of.image, place, of.origin.client.listener)
  if (endpoint) of.endpoints.set(endpoint.nodeId, endpoint)
  return { ...response, currentLeader: leader }
}

const errorCodeFor = (version: number, errorCode: number): number =>
  errorCode === ErrorCode.KAFKA_STORAGE_ERROR && version <= NO_STORAGE_ERROR_VERSION_MAX
    ? ErrorCode.NOT_LEADER_OR_FOLLOWER
    : errorCode
