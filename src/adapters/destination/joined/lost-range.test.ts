/** A stop of a mirror whose Kafka brokers have lost their last writes, which the nodes have dropped. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { assertLikeFullCopy, BROKERS, dated, Mirror } from '../../../broker/replica/fakes/tailed-mirror.ts'
import type { FollowedPartition } from '../../../broker/replica/following/followed-partition.ts'
import { MirrorWriter } from '../../../broker/replica/mirror-writer.ts'
import { readRange } from '../../../broker/replica/read-range.ts'
import { MirrorReclaim } from './mirror-reclaim.ts'

/** The brokers are down, and will come back with these log end offsets. The nodes have about offsets 80 to 99. */
async function afterPowerFailure(ends: readonly number[], members?: number[]) {
  const mirror = await Mirror.start(1, {}, members)
  const { cluster } = mirror
  await mirror.append(100, dated)
  await mirror.settle()
  for (const [index, id] of BROKERS.entries()) {
    cluster.delays.set(id, { fetchMs: 3_600_000 })
    const { log } = mirror.replica(id) as FollowedPartition
    await log.truncateTo(ends[index] ?? 0)
    await cluster.kill(id, 'process')
    cluster.delays.delete(id)
  }
  const events: string[] = []
  const disk = { isFull: false, exported: [] as Buffer[] }
  const stopping = new MirrorReclaim({
    leadershipOf: () => ({ kind: 'mirror', ledEpochs: new Set([0, 1, 2, 3]), isStopping: true }),
    catchUp: async () => {},
    writtenByOthers: async () => {},
    onMarkersTruncated: async () => {},
    onRecordsLost: async (_id, { reason }) => void events.push(reason),
    exports: {
      pathOf: ({ baseOffset }) => `exports/${baseOffset}.log`,
      async write(_tail, batches) {
        if (disk.isFull) throw new Error('ENOSPC')
        disk.exported = await Array.fromAsync(batches)
      },
    },
    clock: mirror.clock,
    bumpEpoch: async () => {},
    endEpoch: () => cluster.elect(1002).then(() => void events.push('epoch ended')),
  })
  const stop = () => mirror.done(stopping.reclaim(mirror.leader, new MirrorWriter(mirror.leader, mirror.replicas)))
  const restart = async (...ids: number[]) => {
    for (const id of ids) await cluster.start(id)
    await mirror.clock.advance(3000)
  }
  return { mirror, events, stop, restart, disk }
}

// Release 0.4.0 raised the log start offset to the tail, which deleted the history from the brokers.
test('a stop waits for every broker, and then keeps the longest history', async () => {
  const { mirror, events, stop, restart } = await afterPowerFailure([40, 60])
  await rejects(stop(), /no Kafka broker is in sync\. Restart broker 1 or 2/)
  await restart(1)
  await rejects(stop(), /only broker 2 may still have offsets 40 to/)
  await restart(2)
  // The standby has the newest records, and could not detect a truncation within the same epoch.
  await rejects(stop(), /goes back in its next leader epoch/)
  await restart()
  await stop()
  equal(events.length, 2)
  match(events[1] ?? '', /the stopped topic ends at offset 60, and loses the 40 newest offsets/)
  await assertLikeFullCopy(mirror)
  for (const id of mirror.cluster.running)
    deepEqual([mirror.replica(id).log.logStartOffset, mirror.replica(id).log.logEndOffset], [0, 60])
  await mirror.cluster.close()
})

test('without a standby, the log goes back within its leader epoch, and can grow again', async () => {
  const { mirror, events, stop, restart } = await afterPowerFailure([60, 40], [1001, ...BROKERS])
  await restart(1, 2)
  await stop()
  deepEqual([events.length, mirror.leader.log.logEndOffset], [1, 60])
  await mirror.append(50, dated)
  await assertLikeFullCopy(mirror)
  equal(mirror.replica(2).log.logEndOffset, 110)
  await mirror.cluster.close()
})

test('a stop exports the records that only the node has, and removes none while it cannot', async () => {
  const { mirror, events, stop, restart, disk } = await afterPowerFailure([60, 40], [1001, ...BROKERS])
  await restart(1, 2)
  const { log } = mirror.leader
  const { startOffset } = log.tail
  const own = Buffer.concat(
    await mirror.done(Array.fromAsync(readRange(log, { baseOffset: startOffset, endOffset: 100 }))),
  )
  ok(own.length > 0)
  disk.isFull = true
  await rejects(stop(), /cannot be exported \(ENOSPC\)\. Make lockstep\.export\.directory writable/)
  deepEqual([events, log.logEndOffset], [[], 100])
  disk.isFull = false
  await stop()
  deepEqual([Buffer.concat(disk.exported), log.logEndOffset], [own, 60])
  ok(events[0]?.endsWith(`has exported the records from offset ${startOffset} on to exports/${startOffset}.log`))
  await mirror.cluster.close()
})

test('if the brokers have nothing, a stop keeps the tail', async () => {
  const { mirror, events, stop, restart } = await afterPowerFailure([0, 0])
  await restart(1, 2)
  const { startOffset } = mirror.leader.log.tail
  ok(startOffset > 0)
  await stop()
  match(String(events), new RegExp(`starts at offset ${startOffset}, and loses the ${startOffset} offsets before it$`))
  await assertLikeFullCopy(mirror)
  deepEqual([mirror.replica(1).log.logStartOffset, mirror.replica(1).log.logEndOffset], [startOffset, 100])
  await mirror.cluster.close()
})
