/** Which topics a node holds back: before and after the replay of the link state, in its file, and within its limit. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { randomUuid, type Uuid } from '../../core/uuid.ts'
import type { TopicHold } from '../../core/vocabulary/visible-end.ts'
import { turns } from './fakes/fetches.ts'
import { HeldTopics } from './held-topics.ts'
import type { Hold } from './leading/hold-back.ts'

const [ORDERS, CLICKS] = [randomUuid(), randomUuid()]
const CUT = { end: 5, stableEnd: 3 }
const holding = (...topicIds: Uuid[]) => new Map<Uuid, TopicHold>(topicIds.map(topicId => [topicId, [CUT]]))

/** The node leads two partitions of orders, and one of clicks. A test ends each write of the file. */
function startNode(topicIds: readonly Uuid[] = [], bytesMax?: number) {
  const partitions = [ORDERS, ORDERS, CLICKS].map((topicId, index) => {
    const holds: (Hold | undefined)[] = []
    return {
      topicId,
      index: index % 2,
      hiddenBytes: 0,
      appendedBytes: 0,
      holds,
      holdBack: (hold?: Hold) => void holds.push(hold),
    }
  })
  const writes: (PromiseWithResolvers<void> & { readonly ids: readonly string[] })[] = []
  const save = (ids: readonly string[]): Promise<void> => {
    const write = { ids, ...Promise.withResolvers<void>() }
    writes.push(write)
    return write.promise
  }
  const clock = new ManualClock()
  const held = new HeldTopics({
    file: { topicIds, save },
    partitions: () => partitions,
    bytesMax,
    clock,
    logger: silentLogger,
  })
  return { held, partitions, writes, clock }
}

test('a stored topic has an unknown hold until the replay, which releases it if its cut is gone', () => {
  const { held, partitions, writes } = startNode([ORDERS])
  deepStrictEqual([held.of(ORDERS, 0), held.of(CLICKS, 0), writes.length], ['unknown', undefined, 0])
  held.set(holding())
  deepStrictEqual(
    partitions.map(({ holds }) => holds),
    [[undefined], [undefined], []],
  )
  deepStrictEqual(writes[0]?.ids, [])
})

test('a partition that is newer than the cut shows nothing, and other topics are left alone', () => {
  const { held, partitions } = startNode()
  held.set(holding(ORDERS))
  deepStrictEqual(
    partitions.map(({ holds }) => holds),
    [[CUT], [{ end: 0, stableEnd: 0 }], []],
  )
})

test('a hold is durable once the file has it, and a failed write is repeated', async () => {
  const { held, writes } = startNode()
  held.set(holding(ORDERS))
  strictEqual(held.isDurable(ORDERS), false)
  writes[0]?.reject(new Error('no space left on device'))
  await turns()
  strictEqual(held.isDurable(ORDERS), false)
  writes[1]?.resolve()
  await turns()
  deepStrictEqual([held.isDurable(ORDERS), held.isDurable(CLICKS)], [true, false])
  held.set(holding(ORDERS))
  strictEqual(writes.length, 2)
})

test('a hold that returns while its removal is being written is not durable before the next write', async () => {
  const { held, writes } = startNode([ORDERS])
  held.set(holding())
  held.set(holding(ORDERS))
  strictEqual(held.isDurable(ORDERS), false)
  writes[0]?.resolve()
  await turns()
  strictEqual(held.isDurable(ORDERS), false)
  writes[1]?.resolve()
  await held.close()
  deepStrictEqual([writes[1]?.ids, held.isDurable(ORDERS)], [[ORDERS], true])
})

test('hidden records may take half of the disk limit, and any size without a limit', () => {
  const share = (hiddenBytes: number, bytesMax?: number): number => {
    const { held, partitions } = startNode([], bytesMax)
    for (const partition of partitions) partition.hiddenBytes = hiddenBytes
    return held.shareWhenFull(new Set([ORDERS]))
  }
  deepStrictEqual([share(100, 600), share(101, 600), share(2 ** 40)], [0, 2 / 3, 0])
})

test('a hold stays durable while the holds of other topics are written', async () => {
  const { held, writes } = startNode([ORDERS])
  held.set(holding(ORDERS, CLICKS))
  deepStrictEqual([held.isDurable(ORDERS), held.isDurable(CLICKS)], [true, false])
  writes[0]?.reject(new Error('no space left on device'))
  await turns()
  deepStrictEqual([held.isDurable(ORDERS), held.isDurable(CLICKS)], [true, false])
})

test('a hold is not durable after a failed write without it, which may have replaced the file', async () => {
  const { held, writes } = startNode([ORDERS])
  held.set(holding())
  writes[0]?.reject(new Error('the directory cannot be flushed'))
  await turns()
  held.set(holding(ORDERS))
  strictEqual(held.isDurable(ORDERS), false)
})

test('the held topics fill their room at their average rate, which is unknown at first and forgets old traffic', async () => {
  const { held, partitions, clock } = startNode([], 1024)
  held.set(holding(ORDERS))
  const fillAfter = async (ms: number, bytesPerMs: number): Promise<number | undefined> => {
    await clock.advance(ms)
    for (const partition of partitions) partition.appendedBytes += ms * bytesPerMs
    return held.fillPerMs()
  }
  deepStrictEqual(
    [held.fillPerMs(), await fillAfter(30_000, 2), await fillAfter(30_000, 0)],
    [undefined, undefined, 2 / 512],
  )
  await fillAfter(1_800_000, 1)
  deepStrictEqual([await fillAfter(1_800_000, 4), startNode().held.fillPerMs()], [8 / 512, 0])
})
