/** A leader that holds its log back: what consumers and followers see, the ISR, restarts, and the drop of the rest. */
import { deepStrictEqual, rejects, strictEqual } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { MissingEvidence } from '../../../core/vocabulary/evidence.ts'
import { buildEndMarker } from '../../../kafka/protocol/batches/control-batch.ts'
import { data, offsets, query, start, target, turns } from '../fakes/fetches.ts'
import { PartitionBench } from '../fakes/open-partition.ts'
import type { FetchQuery } from '../fetch-query.ts'
import { findOffset, offsetSpec } from '../find-offset.ts'
import { MirrorWriter } from '../mirror-writer.ts'
import type { Partition } from '../partition.ts'
import type { Hold } from './hold-back.ts'
import { withoutPeers } from './leader-context.ts'

const LAG_MS = 1000
const FOLLOWER = { replicaId: 2 }
const COMMITTED = { isolation: 'read_committed' } as const
const at = (end: number, stableEnd = end): Hold => ({ end, stableEnd })

/** Broker 1 leads. Broker 2 follows, unless `isr` is absent. */
async function openLeader(t: TestContext, { isr, hold = at(0) }: { isr?: number[]; hold?: Hold } = {}) {
  const bench = new PartitionBench()
  t.after(() => bench.close())
  const clock = { nowMs: 50_000 }
  const context = { ...withoutPeers, nowMs: () => clock.nowMs, lagTimeMaxMs: LAG_MS, isEligible: () => true }
  const options = isr ? { assignment: { replicas: [1, 2], isr }, context } : {}
  const leader = {
    bench,
    clock,
    partition: await bench.open({ ...options, hold }),
    writer: (): MirrorWriter => new MirrorWriter(leader.partition, bench),
    async append(...batches: ((baseOffset: number) => Buffer)[]): Promise<void> {
      for (const batch of batches) {
        const endOffset = leader.partition.log.logEndOffset
        await leader.writer().append(batch(endOffset), { endOffset, leaderEpoch: 0 })
      }
    },
    async hold(next: Hold | undefined): Promise<void> {
      leader.partition.holdBack(next)
      await leader.partition.writes.run(async () => {})
    },
    async reopen(next: Hold): Promise<void> {
      leader.partition = await bench.reopen(leader.partition, { ...options, hold: next })
    },
    async read(change: Partial<FetchQuery> = {}): Promise<number[]> {
      const [fetched] = await start(bench, query([target(leader.partition)], change)).result
      return offsets(fetched)
    },
    followerAt: (fetchOffset: number): void =>
      leader.partition.followerFetched({ ...FOLLOWER, brokerEpoch: -1, fetchOffset }),
  }
  return leader
}

const producer = { producerId: 7n, producerEpoch: 0 }
const plain = (baseOffset: number): Buffer => data(10, { baseOffset })
const inTransaction = (baseOffset: number): Buffer =>
  data(10, { baseOffset, ...producer, baseSequence: 0, transactional: true })
const commit = (offset: number): Buffer =>
  buildEndMarker({ type: 'commit', ...producer, coordinatorEpoch: 0, timestamp: 1n, offset, leaderEpoch: 0 })

const latest = (partition: Partition, visibility: 'read_uncommitted' | 'log_end') =>
  findOffset(partition, { timestamp: offsetSpec.latest, visibility, currentLeaderEpoch: -1 })

test('neither a follower nor a consumer reads beyond the hold, or learns where the log ends', async t => {
  const leader = await openLeader(t, { isr: [1, 2], hold: at(2) })
  await leader.append(plain, plain, plain, plain)
  deepStrictEqual([await leader.read(FOLLOWER), await leader.read()], [[0, 1], []])
  leader.followerAt(2)
  deepStrictEqual(await leader.read(), [0, 1])
  deepStrictEqual(await leader.read(COMMITTED), [0, 1])
  for (const visibility of ['read_uncommitted', 'log_end'] as const)
    strictEqual((await latest(leader.partition, visibility)).offset, 2)
  await leader.hold(undefined)
  deepStrictEqual(await leader.read(FOLLOWER), [0, 1, 2, 3])
})

test('a waiting fetch sleeps through a hidden append, and wakes when the hold moves', async t => {
  for (const fetcher of [FOLLOWER, {}, COMMITTED]) {
    const leader = await openLeader(t, fetcher === FOLLOWER ? { isr: [1, 2] } : {})
    await leader.append(plain)
    await leader.read(fetcher)
    const waiting = start(leader.bench, query([target(leader.partition)], { ...fetcher, maxWaitMs: 60_000 }))
    await leader.append(plain)
    await turns()
    strictEqual(waiting.responded, false)
    await leader.hold(at(1))
    deepStrictEqual(offsets((await waiting.result)[0]), [0])
  }
})

test('a follower at the hold stays in the ISR, and leaves it once it lacks a visible record', async t => {
  const leader = await openLeader(t, { isr: [1, 2], hold: at(1) })
  await leader.append(plain, plain)
  const waitAndCheck = (): void => {
    for (let round = 0; round < 30; round++) {
      leader.followerAt(1)
      leader.clock.nowMs += LAG_MS / 2
      leader.partition.checkFollowers()
    }
  }
  waitAndCheck()
  deepStrictEqual([leader.partition.isrProposal, leader.partition.commitBlocker], [undefined, undefined])
  await leader.hold(at(2))
  waitAndCheck()
  deepStrictEqual(leader.partition.isrProposal?.isr, [1])
})

test('a follower joins the ISR at the hold, although the leader epoch began beyond it', async t => {
  const leader = await openLeader(t, { isr: [1], hold: at(1) })
  await leader.append(plain, plain)
  await leader.reopen('unknown')
  const proposedAt = (offset: number): readonly number[] | undefined => {
    leader.followerAt(offset)
    return leader.partition.isrProposal?.isr
  }
  strictEqual(proposedAt(0), undefined)
  await leader.hold(at(1))
  deepStrictEqual([proposedAt(0), proposedAt(1)], [undefined, [1, 2]])
})

test('a hold takes nothing back that was visible', async t => {
  const leader = await openLeader(t)
  await leader.hold(undefined)
  await leader.append(plain, plain)
  await leader.hold('present')
  await leader.append(plain)
  deepStrictEqual(await leader.read(), [0, 1])
  await leader.hold(at(1))
  strictEqual(leader.writer().state().visibleEnd, 2)
})

test('a restarted leader shows nothing and reports no end until it knows its hold', async t => {
  const leader = await openLeader(t, { hold: at(1) })
  await leader.append(plain, plain)
  await leader.reopen('unknown')
  deepStrictEqual([await leader.read(), await leader.read(COMMITTED), leader.partition.knowsEnd], [[], [], false])
  await leader.hold(at(1))
  deepStrictEqual([await leader.read(), await leader.read(COMMITTED), leader.partition.knowsEnd], [[0], [0], true])
})

test('a transaction whose marker is hidden stays open for consumers, also after a restart', async t => {
  const leader = await openLeader(t, { hold: at(2, 1) })
  await leader.append(plain, inTransaction, commit)
  deepStrictEqual(await leader.read(COMMITTED), [0])
  await leader.reopen(at(2, 1))
  deepStrictEqual([await leader.read(), await leader.read(COMMITTED)], [[0, 1], [0]])
  await leader.hold(at(3))
  deepStrictEqual(await leader.read(COMMITTED), [0, 1, 2])
})

test('only hidden records are dropped, and a transaction whose marker was among them is open again', async t => {
  const leader = await openLeader(t, { isr: [1, 2], hold: at(2, 1) })
  await leader.append(plain, inTransaction, commit, plain)
  await rejects(leader.writer().dropHidden(1), MissingEvidence)
  strictEqual((await leader.writer().dropHidden(2)).logEndOffset, 2)
  strictEqual(leader.partition.hiddenBytes, 0)
  await leader.writer().commitTransactions([{ ...producer, producerEpoch: 1 }])
  strictEqual(leader.writer().openTransactions().length, 1)
  await leader.writer().commitTransactions([{ ...producer, producerId: 99n }, producer])
  deepStrictEqual(leader.writer().openTransactions(), [])
})

test('records that a follower has from an earlier leader are not hidden', async t => {
  const leader = await openLeader(t, { isr: [1, 2], hold: at(1) })
  await leader.append(plain, plain, plain)
  leader.followerAt(2)
  await rejects(leader.writer().dropHidden(1), MissingEvidence)
})

test('the hidden bytes are those beyond the hold', async t => {
  const leader = await openLeader(t, { hold: at(1) })
  await leader.append(plain, plain, plain)
  strictEqual(leader.partition.hiddenBytes, 2 * plain(0).length)
  await leader.hold(at(2))
  strictEqual(leader.partition.hiddenBytes, plain(0).length)
  await leader.hold(undefined)
  strictEqual(leader.partition.hiddenBytes, 0)
})

for (const next of [20, 2 ** 32])
  test(`an empty log that skips to offset ${next} stays at its hold, also after a restart`, async t => {
    const leader = await openLeader(t, { hold: at(10) })
    const offsetsOf = ({ log, highWatermark, visibleEnd }: Partition): number[] => [
      log.logStartOffset,
      highWatermark,
      visibleEnd,
      log.logEndOffset,
    ]
    await leader.writer().startAt(10)
    deepStrictEqual(offsetsOf(leader.partition), [10, 10, 10, 10])
    await leader.writer().startAt(next)
    await leader.append(plain)
    deepStrictEqual(offsetsOf(leader.partition), [10, 10, 10, next + 1])
    await leader.reopen('unknown')
    await leader.hold(at(10))
    deepStrictEqual(offsetsOf(leader.partition), [10, 10, 10, next + 1])
    await leader.writer().dropHidden(10)
    deepStrictEqual(offsetsOf(leader.partition), [10, 10, 10, 10])
  })
