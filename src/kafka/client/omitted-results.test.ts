/** Callers once looped over the results of a response, so that an item without a result counted as a success. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { BrokerConnection } from '../network/broker-connection.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { alterConfigs, describeResource } from './config-requests.ts'
import { alterShareOffsets, commitOffsets, deleteGroup, deleteOffsets } from './group-changes.ts'
import { fetchMetadata, requestMetadata } from './metadata-request.ts'
import { createPartitions, createTopics, deleteTopics, reassignPartitions } from './topic-requests.ts'
import { describeTransactions } from './unfinished-transactions.ts'

const response = {
  errorCode: ErrorCode.NONE,
  brokers: [],
  topics: [],
  results: [],
  responses: [],
  transactionStates: [],
}
const to = { versionFor: () => 9, send: async () => ({ response }) } as unknown as BrokerConnection

test('a request rejects if the response omits an item', async () => {
  const requests = [
    createTopics(to, [{ name: 'a', partitions: 1, replicationFactor: 1, configs: [] }], { validateOnly: false }),
    createPartitions(to, [{ name: 'a', count: 2 }], {}),
    deleteTopics(to, ['a'], { reason: 'operator_request', requested: ['a'] }, {}),
    reassignPartitions(to, 'a', [{ partitionIndex: 0, replicas: [1] }]),
    describeResource(to, 'topic', 'a'),
    alterConfigs(to, 'topic', [{ name: 'a', changes: [] }]),
    describeTransactions(to, ['a']),
    requestMetadata(to, ['a']),
    deleteGroup(to, 'a'),
  ]
  await Promise.all(requests.map(request => rejects(request, /has 0 of 1 results/)))
})

test('an omitted offset has failed, and an omitted topic is not known to be missing', async () => {
  const offsets = [{ topic: 'a', partition: 0, offset: 1 }]
  for (const change of [deleteOffsets, alterShareOffsets])
    deepEqual(await change(to, 'g', offsets, 1), [ErrorCode.NONE, ErrorCode.UNKNOWN_SERVER_ERROR])
  deepEqual(await commitOffsets(to, 'g', offsets), [ErrorCode.UNKNOWN_SERVER_ERROR])
  equal((await fetchMetadata(to, ['a'])).topics.get('a')?.kind, 'unavailable')
})
