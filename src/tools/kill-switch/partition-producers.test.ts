/** The kill switch reads producer state through the shared client, and keeps its own errors. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { BrokerClient } from '../../kafka/client/broker-client.ts'
import type { Connections } from '../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { HostCluster, HostTopic } from '../host-cluster/host-cluster.ts'
import { describeProducers, hasOpenTransaction } from './partition-producers.ts'

/** Broker 1 leads partition 0, and partition 1 is offline. */
function producersAfter(errorCode: number) {
  const activeProducers = [
    { producerId: 7n, producerEpoch: 0, lastTimestamp: 5n, currentTxnStartOffset: 0n },
    { producerId: 8n, producerEpoch: 0, lastTimestamp: 6n, currentTxnStartOffset: -1n },
    { producerId: 9n, producerEpoch: -1, lastTimestamp: 7n, currentTxnStartOffset: -1n },
  ]
  const response = { topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, errorCode, activeProducers }] }] }
  const client = new BrokerClient({ to: async () => ({ send: async () => ({ response }) }) } as unknown as Connections)
  const partitions = [1, -1].map((leaderId, partitionIndex) => ({ partitionIndex, leaderId }))
  return describeProducers({ client, brokerIds: [1] } as HostCluster, [{ name: 'orders', partitions } as HostTopic])
}

test('offline partitions and reset producers are omitted', async () => {
  const producers = await producersAfter(ErrorCode.NONE)
  deepEqual(
    producers.map(producer => [producer.producerId, producer.lastTimestamp, hasOpenTransaction(producer)]),
    [
      [7n, 5n, true],
      [8n, 6n, false],
    ],
  )
})

test('a leader change is retriable, and a denial names the flag for credentials', async () => {
  await rejects(producersAfter(ErrorCode.NOT_LEADER_OR_FOLLOWER), { failure: 'retriable' })
  await rejects(producersAfter(ErrorCode.TOPIC_AUTHORIZATION_FAILED), /producers of orders-0: .*--command-config/)
})
