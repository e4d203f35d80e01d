/**
 * Broker 2 rebuilds a compacted mirror through a node. Broker 1 has not compacted it. Broker 3 has removed a key's old
 * value and its tombstone. The tests fetch in the place of broker 2.
 */
import { deepStrictEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { offsets } from '../fakes/fetches.ts'
import { ALL, Mirror } from '../fakes/tailed-mirror.ts'

const OLD_VALUE = 5
const TOMBSTONE = 40
const COUNT = 120
const HOUR_MS = 3_600_000

function batchAt(baseOffset: number): Buffer {
  const key = Buffer.from(baseOffset === OLD_VALUE || baseOffset === TOMBSTONE ? 'deleted' : `key-${baseOffset}`)
  const value = baseOffset === TOMBSTONE ? null : Buffer.alloc(900)
  return buildBatch({ baseOffset, records: [{ timestamp: BigInt(baseOffset), key, value }] })
}

/** `retentionMs` is how long the leader believes that tombstones are kept. */
async function startRebuild(retentionMs = 1000): Promise<Mirror> {
  const file = { 'log.cleanup.policy': 'compact', 'log.cleaner.delete.retention.ms': String(retentionMs) }
  const mirror = await Mirror.start(1, file, [...ALL, 3])
  const replica = mirror.replica(3)
  await replica.applySettings({ ...replica.settings, segmentBytes: 5000, deleteRetentionMs: 0 })
  const memory = { mapBytes: 100_000, mapLoadFactor: 0.9, chunkBytes: 10_000 }
  for (let pass = 0; pass < 2; pass++) {
    await mirror.append(COUNT / 2, batchAt)
    await mirror.settle()
    const dirt = await replica.log.cleaning.dirt(replica.highWatermark)
    ok(dirt)
    await mirror.done(replica.log.cleaning.clean(dirt, { memory, throttle: async () => {}, pause: async () => {} }))
  }
  await mirror.cluster.kill(2, 'process')
  return mirror
}

/** Follows the leader's responses until the log reaches `endOffset`. Resolves to the offsets of the truncations. */
async function copy(mirror: Mirror, log: number[], endOffset: number): Promise<number[]> {
  const truncations: number[] = []
  for (let fetches = 0; (log.at(-1) ?? -1) + 1 < endOffset; fetches++) {
    ok(fetches < 500, 'the rebuild finishes')
    const fetched = await mirror.fetch((log.at(-1) ?? -1) + 1)
    const { endOffset: truncated } = fetched.divergingEpoch ?? {}
    if (truncated !== undefined) {
      truncations.push(truncated)
      log.splice(0, log.length, ...log.filter(offset => offset < truncated))
    }
    log.push(...offsets(fetched).filter(offset => offset < endOffset))
    if (fetched.errorCode !== ErrorCode.NONE) await mirror.clock.advance(1000)
  }
  return truncations
}

const holds = (log: readonly number[]): boolean[] => [OLD_VALUE, TOMBSTONE].map(offset => log.includes(offset))

/** A node leads again when this resolves. */
async function restart(mirror: Mirror, disk: 'kept' | 'replaced'): Promise<void> {
  const { cluster, clock } = mirror
  await cluster.kill(1001, 'process')
  if (disk === 'replaced') cluster.replaceDisk(1001)
  await cluster.start(1001)
  while (cluster.partition.leader !== 1001) {
    await clock.advance(500)
    await cluster.electPreferred()
  }
  await mirror.awaitLeader()
}

const EVENTS: Readonly<Record<string, (mirror: Mirror) => Promise<unknown>>> = {
  'nothing else happens': async () => {},
  'the node restarts': mirror => restart(mirror, 'kept'),
  'the node is emptied': mirror => restart(mirror, 'replaced'),
  'the standby takes over': mirror => mirror.cluster.elect(1002).then(() => mirror.awaitLeader()),
  'the leader forgets the follower': async ({ leader }) => leader.tails?.forgetReads(leader),
}

for (const [event, happen] of Object.entries(EVENTS))
  test(`a rebuild revives no deleted key if its source stops, and ${event}`, async () => {
    const mirror = await startRebuild()
    const log: number[] = []
    await copy(mirror, log, 20)
    await happen(mirror)
    await copy(mirror, log, 30)
    deepStrictEqual(holds(log), [true, false])
    await mirror.cluster.kill(1, 'process')
    const truncations = await copy(mirror, log, COUNT)
    deepStrictEqual([holds(log), log.length, truncations], [[false, false], COUNT - 2, [0]])
    await mirror.cluster.close()
  })

test('a follower keeps its log if the other broker has removed nothing that it still needs', async () => {
  const mirror = await startRebuild()
  const log: number[] = []
  await copy(mirror, log, TOMBSTONE + 1)
  await restart(mirror, 'kept')
  await mirror.cluster.kill(1, 'process')
  deepStrictEqual([await copy(mirror, log, COUNT), holds(log)], [[], [true, true]])
  await mirror.cluster.close()
})

test('an offset gap costs a follower nothing if it is younger than delete.retention.ms', async () => {
  const mirror = await startRebuild(HOUR_MS)
  const log: number[] = []
  await copy(mirror, log, 30)
  await mirror.cluster.kill(1, 'process')
  deepStrictEqual(await copy(mirror, log, COUNT), [])
  await mirror.cluster.close()
})

test('a broker is the only source until the follower may have had another', async () => {
  const mirror = await startRebuild()
  await mirror.cluster.kill(1, 'process')
  const truncationsAfter = async (happen: (log: number[]) => unknown): Promise<number[]> => {
    const log: number[] = []
    await copy(mirror, log, 20)
    await happen(log)
    return await copy(mirror, log, 50)
  }
  deepStrictEqual(await truncationsAfter(() => {}), [])
  deepStrictEqual(await truncationsAfter(log => log.push(30)), [0])
  deepStrictEqual(await truncationsAfter(() => mirror.cluster.elect(1001)), [0])
  await mirror.cluster.close()
})

test('a follower is not sent back while it is in the ISR, or while the other broker lacks records', async () => {
  const mirror = await startRebuild()
  await mirror.cluster.kill(1, 'process')
  const { leader } = mirror
  const outcome = async () => {
    const { errorCode, divergingEpoch, records } = await mirror.fetch(TOMBSTONE)
    return [errorCode, divergingEpoch?.endOffset, records.length]
  }
  const { assignment } = leader
  await leader.lead({ ...assignment, isr: [...assignment.isr, 2] })
  deepStrictEqual(await outcome(), [ErrorCode.REPLICA_NOT_AVAILABLE, undefined, 0])
  await leader.lead(assignment)
  deepStrictEqual(await outcome(), [ErrorCode.NONE, 0, 0])
  leader.followerFetched({ replicaId: 3, brokerEpoch: -1, fetchOffset: 50 })
  deepStrictEqual(await outcome(), [ErrorCode.REPLICA_NOT_AVAILABLE, undefined, 0])
  await mirror.cluster.close()
})
