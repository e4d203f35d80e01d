/**
 * A node that leads a mirror again after others did: their markers are cut, by an epoch that tells followers; their
 * records are theirs.
 */
import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { assignmentOf, PartitionBench } from '../../../broker/replica/fakes/open-partition.ts'
import { MirrorWriter } from '../../../broker/replica/mirror-writer.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../../kafka/protocol/batches/control-batch.ts'
import { MirrorReclaim, type ReclaimedLeadership } from './mirror-reclaim.ts'

const record = (baseOffset: number) =>
  buildBatch({ baseOffset, leaderEpoch: 0, records: [{ timestamp: 0n, key: null, value: Buffer.from('v') }] })
const marker = (offset: number) =>
  buildEndMarker({
    ...{ type: 'commit', producerId: 5n, producerEpoch: 0, coordinatorEpoch: 0, timestamp: 0n, leaderEpoch: 0 },
    offset,
  })

/**
 * Mirrored under epoch 0 up to offset 2, then led by a Kafka broker under epoch 1 that appended `theirs`, then led here
 * under 2.
 */
async function ledAgain(theirs: readonly Buffer[], leadership: ReclaimedLeadership, failures: string[] = []) {
  const bench = new PartitionBench()
  const partition = await bench.open({ assignment: { leaderEpoch: 0 } })
  const mirror = new MirrorWriter(partition, bench)
  await mirror.append(Buffer.concat([record(0), record(1)]), { endOffset: 0, leaderEpoch: 0 })
  await partition.lead(assignmentOf({ leaderEpoch: 1 }))
  for (const batch of theirs) await mirror.append(batch, { endOffset: partition.log.logEndOffset, leaderEpoch: 1 })
  await partition.lead(assignmentOf({ leaderEpoch: 2 }))
  const reported: string[] = []
  const reclaim = new MirrorReclaim({
    leadershipOf: () => leadership,
    catchUp: async () => {},
    writtenByOthers: async (_id, { reason }) => void reported.push(`failed: ${reason}`),
    onMarkersTruncated: async (_id, { reason }) => {
      const failure = failures.shift()
      if (failure !== undefined) throw new Error(failure)
      reported.push(`cut: ${reason}`)
    },
    onRecordsLost: async (_id, { reason }) => void reported.push(`lost: ${reason}`),
    exports: { pathOf: () => '', write: async () => void reported.push('exported') },
    clock: { nowMs: () => 0 },
    endEpoch: async (_id, index) => void reported.push(`passed on ${index}`),
    bumpEpoch: async (_id, index) => void reported.push(`forked ${index}`),
  })
  return { bench, partition, reported, again: async () => reclaim.reclaim(partition, mirror) }
}

test('markers behind the mirrored records are cut, and followers that have them are told where theirs part', async () => {
  const mirrored = { kind: 'mirror', ledEpochs: new Set([0]) } as const
  const { bench, partition, reported, again } = await ledAgain([marker(2), marker(3)], mirrored)
  await again()
  deepEqual(reported, ['cut: truncated 2 foreign transaction markers (offsets 2 to 3)'])
  deepEqual([partition.log.logEndOffset, partition.highWatermark], [2, 2])
  // A follower asks with the epoch of its last batch, and cuts where the largest epoch that both know ends.
  deepEqual(partition.log.endOffsetForEpoch(1), { epoch: 0, endOffset: 2 })
  await again()
  equal(reported.length, 1, 'once in an epoch')
  await bench.close()
})

test('markers are cut when that is durable, so that no cut goes untold', async () => {
  const mirrored = { kind: 'mirror', ledEpochs: new Set([0]) } as const
  const { bench, partition, reported, again } = await ledAgain([marker(2)], mirrored, ['no coordinator'])
  await rejects(again(), /no coordinator/)
  equal(partition.log.logEndOffset, 3)
  await again()
  deepEqual(reported, ['cut: truncated 1 foreign transaction markers (offsets 2 to 2)'])
  equal(partition.log.logEndOffset, 2)
  await bench.close()
})

test('records of others are never cut: the mirror fails', async () => {
  const mirrored = { kind: 'mirror', ledEpochs: new Set([0]) } as const
  const { bench, partition, reported, again } = await ledAgain([marker(2), record(3)], mirrored)
  await rejects(again(), /a client wrote records from offset 3 on/)
  match(reported[0] ?? '', /^failed: a client wrote records/)
  equal(partition.log.logEndOffset, 4)
  await bench.close()
})

test('nothing is touched while the state is not known, nor of a topic that is no mirror any more', async () => {
  const unknown = await ledAgain([marker(2)], { kind: 'unknown' })
  await rejects(unknown.again(), /not loaded yet/)
  equal(unknown.partition.log.logEndOffset, 3)
  await unknown.bench.close()
  const ordinary = await ledAgain([record(2)], { kind: 'ordinary' })
  await ordinary.again()
  deepEqual([ordinary.partition.log.logEndOffset, ordinary.reported], [3, []])
  await ordinary.bench.close()
})

test('foreign records do not block a failover, which keeps them', async () => {
  const stopping = { kind: 'mirror', ledEpochs: new Set([0]), isStopping: true } as const
  const { bench, partition, reported, again } = await ledAgain([record(2), marker(3)], stopping)
  await again()
  deepEqual([partition.log.logEndOffset, reported], [4, []])
  await bench.close()
})

test('batches are not foreign if the state that lacked their leader epoch was outdated', async () => {
  for (const batch of [record(2), marker(2)]) {
    const leadership = { kind: 'mirror' as const, ledEpochs: new Set([0]) }
    const { bench, partition, reported, again } = await ledAgain([batch], leadership)
    const reclaiming = again()
    leadership.ledEpochs = new Set([0, 1])
    await reclaiming
    deepEqual([partition.log.logEndOffset, reported], [3, []])
    await bench.close()
  }
})
