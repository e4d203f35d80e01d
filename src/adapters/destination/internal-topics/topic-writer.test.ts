// What writers of Lockstep's own topics are told when the leader refuses.
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { Connections } from '../../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { OwnTopic } from '../joined/own-topic.ts'
import { TopicWriter } from './topic-writer.ts'

const records = [{ key: Buffer.from('k'), value: Buffer.from('v') }]

/** To a topic whose leader, broker 2, gives that answer. */
function writerTo(result: { readonly errorCode: number; readonly recordErrors?: readonly object[] }) {
  const requested: number[] = []
  const response = { responses: [{ partitionResponses: [{ errorMessage: null, recordErrors: [], ...result }] }] }
  const connection = { versionFor: () => 9, send: async () => ({ response }) }
  const brokers = {
    to: async (broker: number) => {
      requested.push(broker)
      return connection
    },
  } as unknown as Connections
  const topic = { name: '__lockstep_status', leader: 2 } as OwnTopic
  return { writer: new TopicWriter({ topic, brokers, clock: { nowMs: () => 0 } }), requested }
}

test('its leader is asked', async () => {
  const { writer, requested } = writerTo({ errorCode: ErrorCode.NONE })
  await writer.append(records)
  deepEqual(requested, [2])
})

test('a right that is missing is named, with the command that grants it', async () => {
  const { writer } = writerTo({ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED })
  await rejects(
    writer.append(records),
    /cannot be written: .*lacks WRITE on the topic __lockstep_status; grant it with kafka-acls .*--operation Write --topic __lockstep_status/,
  )
})

test('another refusal is told as it is', async () => {
  const { writer } = writerTo({ errorCode: ErrorCode.NOT_ENOUGH_REPLICAS })
  await rejects(writer.append(records), /__lockstep_status cannot be written: NOT_ENOUGH_REPLICAS/)
})

test('a refused timestamp names the clock, and its direction if the broker reports its range', async () => {
  const append = (...ranges: string[]) => {
    const recordErrors = ranges.map(range => ({ batchIndexErrorMessage: `The timestamp should be within [${range}]` }))
    return writerTo({ errorCode: ErrorCode.INVALID_TIMESTAMP, recordErrors }).writer.append(records)
  }
  await rejects(
    append('-9223372036854775807, -3600000'),
    /clock \(1970-01-01T00:00:00.000Z\) is ahead of the broker's by 3600 s more than message.timestamp.after.max.ms.*NTP/,
  )
  await rejects(append('60000, 90000'), /is behind the broker's by 60 s more than message.timestamp.before.max.ms/)
  await rejects(append(), /the node's clock .* differs from the broker's.*NTP/)
})
