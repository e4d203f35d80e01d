/** The replication factor of an internal topic in a cluster that Lockstep nodes have joined. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { SerialQueue } from '../../../../core/async/serial-queue.ts'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../../core/fakes/seeded-random.ts'
import { silentLogger as logger } from '../../../../core/logger.ts'
import { ApiTimeout } from '../../../../kafka/client/pool/api-timeout.ts'
import { REST_URL_CONFIG } from '../../../../kafka/network/rest-discovery.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import type { CreateTopicsRequest } from '../../../../kafka/protocol/messages/19-create-topics.ts'
import type { Environment } from './environment.ts'
import { RemoteTopic } from './remote-topic.ts'

/** `hidden` is a node that refuses to describe itself. Returns the requested replication factors and minimum ISRs. */
async function requestsIn(
  kinds: readonly ('broker' | 'node' | 'hidden')[],
  refusalOf: (factor: number) => string | undefined = () => undefined,
): Promise<string[]> {
  const requests: string[] = []
  const describe = async (id: number) => {
    const configs = kinds[id] === 'node' ? [{ name: REST_URL_CONFIG, value: 'http://node.invalid' }] : []
    const errorCode = kinds[id] === 'hidden' ? ErrorCode.CLUSTER_AUTHORIZATION_FAILED : ErrorCode.NONE
    return { response: { results: [{ errorCode, configs }] } }
  }
  const create = async (_api: unknown, { topics: [topic] }: CreateTopicsRequest) => {
    const minimum = topic?.configs.find(({ name }) => name === 'min.insync.replicas')?.value
    requests.push(`${topic?.replicationFactor}/${minimum}`)
    const errorMessage = refusalOf(topic?.replicationFactor ?? 0)
    const errorCode = errorMessage ? ErrorCode.INVALID_REPLICATION_FACTOR : ErrorCode.NONE
    return { response: { topics: [{ errorCode, errorMessage }] } }
  }
  const present = { kind: 'present', topic: { partitions: [{ leader: 0 }] } }
  const pool = {
    signal: new AbortController().signal,
    brokers: kinds.map((_, id) => ({ id })),
    sharedTo: async (id: number) => ({ send: () => describe(id) }),
    sendToFirstThatServes: (send: (to: object) => unknown) => send({ send: create }),
    metadata: async () => ({ topics: new Map([['state', requests.length === 0 ? { kind: 'missing' } : present]]) }),
  }
  const clock = new ManualClock()
  const timeout = new ApiTimeout({ clock, timeoutMs: 1000 })
  const client = { pool, timeout, mutations: new SerialQueue(), options: { clock } } as unknown as Environment['client']
  const environment = { client, clock, random: seededRandom(1), logger }
  await new RemoteTopic({ ...environment, name: 'state', cleanupPolicy: 'compact', configs: {} }).ensure()
  return requests
}

test('a joined node is not counted as a broker', async () => {
  deepEqual(await requestsIn(['broker', 'node', 'node']), ['1/1'])
  deepEqual(await requestsIn(['broker', 'broker', 'node']), ['2/1'])
  deepEqual(await requestsIn(['broker', 'broker', 'broker', 'node']), ['3/2'])
})

test('a stopped broker gets a replica, and the topic accepts writes without it', async () => {
  deepEqual(await requestsIn(['broker', 'broker']), ['3/2'])
  deepEqual(await requestsIn(['broker']), ['3/1'])
  deepEqual(await requestsIn(['broker'], factor => (factor > 1 ? 'not on this plan' : undefined)), [
    '3/1',
    '2/1',
    '1/1',
  ])
})

test('the replication factor is lowered if the controller has too few brokers, and for no other refusal', async () => {
  const tooFew = (factor: number) => (factor > 2 ? 'only 2 broker(s) are registered' : undefined)
  deepEqual(await requestsIn(['hidden', 'hidden', 'hidden'], tooFew), ['3/2', '2/1'])
  await rejects(
    requestsIn(['broker', 'broker', 'broker'], factor => (factor > 2 ? 'All brokers are currently fenced' : undefined)),
    /currently fenced/,
  )
})
