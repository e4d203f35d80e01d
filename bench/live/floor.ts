/**
 * The least that a copier must do: it keeps one fetch session, checks each batch, and writes it to its partition's file.
 * It starts at the log ends, and does not flush, produce or serve. Its arguments are a topic prefix, and the client
 * properties as JSON.
 */
import { ok } from 'node:assert/strict'
import { openSync, writeSync } from 'node:fs'
import type { Uuid } from '../../src/core/uuid.ts'
import { BatchCursor } from '../../src/kafka/protocol/batches/batch-cursor.ts'
import { verifyBatchAt } from '../../src/kafka/protocol/batches/verify-batch.ts'
import { FetchApi } from '../../src/kafka/protocol/messages/01-fetch.ts'
import { HostCluster } from '../../src/tools/host-cluster/host-cluster.ts'

interface Copy {
  readonly topicId: Uuid
  readonly partition: number
  readonly file: number
  offset: number
}

const [prefix = '', properties = '{}'] = process.argv.slice(2)
const { kafka, client } = new HostCluster(new Map(Object.entries(JSON.parse(properties))))
const topics = (await kafka.describeTopics('all')).filter(({ name }) => name.startsWith(`${prefix}-`))
const copies = new Map(
  topics.map(({ name, topicId, partitions }) => [
    topicId,
    partitions.map(
      (_, partition): Copy => ({ topicId, partition, file: openSync(`${name}-${partition}`, 'w'), offset: 0 }),
    ),
  ]),
)
const leader = topics[0]?.partitions[0]?.leader ?? -1
const startAtEnd = async (topic: string, copy: Copy): Promise<void> => {
  copy.offset = await client.highWatermark(leader, topic, copy.partition)
}
await Promise.all(topics.flatMap(({ name, topicId }) => copies.get(topicId)?.map(copy => startAtEnd(name, copy))))
const connection = await kafka.pool.connectTo(leader)
const cursor = new BatchCursor()
const moved = [...copies.values()].flat()
for (let [sessionId, sessionEpoch] = [0, 0]; ; sessionEpoch++) {
  const { response, release } = await connection.send(FetchApi, {
    replicaState: {},
    maxWaitMs: 500,
    minBytes: 1,
    sessionId,
    sessionEpoch,
    forgottenTopicsData: [],
    topics: moved.splice(0).map(({ topicId, partition, offset }) => ({
      topicId,
      partitions: [{ partition, fetchOffset: BigInt(offset), partitionMaxBytes: 1 << 20 }],
    })),
  })
  ok(response.errorCode === 0 && response.sessionId !== 0)
  sessionId = response.sessionId
  for (const { topicId, partitions } of response.responses)
    for (const { partitionIndex, errorCode, records } of partitions) {
      const copy = copies.get(topicId)?.[partitionIndex]
      ok(copy && errorCode === 0)
      if (records?.length) append(copy, records)
    }
  release()
}

function append(copy: Copy, records: Buffer): void {
  let bytes = 0
  for (; cursor.moveTo(records, bytes) === 'whole'; bytes += cursor.sizeBytes) {
    verifyBatchAt(cursor)
    ok(cursor.baseOffset === copy.offset)
    copy.offset = cursor.lastOffset + 1
  }
  writeSync(copy.file, records, 0, bytes)
  moved.push(copy)
}
