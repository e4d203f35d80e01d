/** A log that keeps only its tail never takes the start of that tail for its log start offset. */
import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { silentLogger } from '../../core/logger.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { MemoryFileSystem, systemError } from './fakes/memory-file-system.ts'
import { randomBatches } from './fakes/random-batches.ts'
import { defaultLogConfig } from './log-config.ts'
import { LogStore } from './log-store.ts'
import type { PartitionLog } from './partition-log.ts'

const START = 100
const partition = { topic: 't', partition: 0, config: defaultLogConfig, damage: 'refetch' } as const

async function open(fs: MemoryFileSystem, { isLimited = true } = {}) {
  const options = { directory: '/data', identity: { clusterId: 'c', nodeId: 1 }, logger: silentLogger, fs }
  const tails = isLimited ? { segmentBytesMax: 2000 } : undefined
  const store = await LogStore.open({ ...options, clock: new ManualClock(), tails })
  return { store, log: await store.openLog(partition) }
}

/** Several segments in three leader epochs. */
async function filled(fs = new MemoryFileSystem()) {
  const { store, log } = await open(fs)
  const random = seededRandom(7)
  await log.truncateFullyAndStartAt(START)
  for (let round = 0; round < 30; round++) {
    const [first, leaderEpoch] = [log.logEndOffset, Math.floor(round / 10)]
    await log.appendMirror(randomBatches(random, { first, leaderEpoch }), { leaderEpoch, expectedEndOffset: first })
  }
  await log.flush()
  await store.saveCheckpoints()
  return { fs, store, log, batches: await localBatches(log) }
}

async function localBatches(log: PartitionLog): Promise<{ baseOffset: number; crc: number; leaderEpoch: number }[]> {
  const found = []
  for (let offset = log.tail.startOffset; ;) {
    const read = await log.read({ offset, maxBytes: 4000, maxOffset: log.logEndOffset, minOneBatch: true })
    ok(read.kind === 'batches')
    if (read.records.length === 0) return found
    for (const { baseOffset, crc, leaderEpoch } of batchesIn(read.records)) found.push({ baseOffset, crc, leaderEpoch })
    offset = read.nextOffset
  }
}

const dropHalf = (log: PartitionLog) => log.tail.drop({ limit: log.logEndOffset, bytes: log.sizeBytes / 2 })
const factsOf = (log: PartitionLog) => [
  [log.logStartOffset, log.logEndOffset, log.maxProducerId],
  [0, 1, 2].map(epoch => log.endOffsetForEpoch(epoch)),
  log.openTransactions(),
]

test('a log without any local batch keeps its offsets, epochs and open transactions, also after a restart', async () => {
  const { fs, store, log } = await filled()
  const before = factsOf(log)
  ok(log.openTransactions().length > 0)
  await log.tail.drop({ limit: log.logEndOffset, bytes: log.sizeBytes })
  await store.close()
  for (const each of [log, (await open(fs)).log]) {
    deepStrictEqual([factsOf(each), each.sizeBytes, each.tail.startOffset], [before, 0, each.logEndOffset])
    await rejects(each.read({ offset: START, maxBytes: 1, maxOffset: 1e6, minOneBatch: true }), { kind: 'dropped' })
  }
})

test('nothing at or above the limit is dropped, and the dropped sizes add up', async () => {
  const { log, batches } = await filled()
  const { sizeBytes } = log
  const limit = batches[20]?.baseOffset ?? 0
  await log.tail.drop({ limit, bytes: sizeBytes })
  ok(log.tail.isPartial && log.tail.startOffset <= limit)
  strictEqual(
    log.tail.sizes.reduce((sum, range) => sum + range.sizeBytes, 0),
    sizeBytes,
  )
  await log.extendTo(log.logEndOffset + 5)
  await log.raiseLogStartOffset(log.tail.startOffset)
  deepStrictEqual([log.tail.isPartial, log.tail.sizes[0]?.baseOffset], [false, log.logStartOffset])
})

const changes: Record<string, (log: PartitionLog, offsets: readonly number[]) => Promise<void>> = {
  'a second drop': dropHalf,
  'a truncation below the tail': (log, offsets) => log.truncateTo(offsets[5] ?? 0),
  'a skip to the end of the leader': log =>
    log.tail.startAt({ logStartOffset: START, offset: 5000, epochs: [{ epoch: 0, startOffset: START }] }),
}

for (const [name, change] of Object.entries(changes))
  test(`sweep: ${name} leaves a valid tail or an empty log, wherever it is interrupted`, async () => {
    let interruptions = 0
    for (let isDone = false; !isDone; interruptions++)
      for (const end of ['crash', 'kill', 'error'] as const) {
        const { fs, store, log, batches } = await filled()
        await dropHalf(log)
        const lastOperation = fs.operations + interruptions
        fs.failWhen = () => (fs.operations > lastOperation ? systemError('EIO', name) : undefined)
        isDone = await change(
          log,
          batches.map(each => each.baseOffset),
        ).then(
          () => true,
          () => false,
        )
        fs.failWhen = () => undefined
        if (end === 'crash') fs.crash(seededRandom(interruptions))
        if (end === 'kill') fs.kill()
        const found = end === 'error' ? await store.reopenLog(partition) : (await open(fs)).log
        const { logStartOffset, logEndOffset, tail } = found
        const kept = batches.filter(({ baseOffset }) => baseOffset >= tail.startOffset && baseOffset < logEndOffset)
        deepStrictEqual([logStartOffset, await localBatches(found)], [START, kept], `${end} after ${interruptions}`)
        ok(tail.startOffset === 5000 || logEndOffset <= log.logEndOffset || kept.length > 0)
        if (tail.isPartial) deepStrictEqual([found.epochAt(START), tail.knowsProducers], [0, false])
        else ok(!isDone && logEndOffset === START, `${end} after ${interruptions}: ends at ${logEndOffset}`)
      }
    ok(interruptions > 10)
  })

test('a drop flushes no records, and leaves no gap if the power fails while they are not durable', async () => {
  let interruptions = 0
  for (let isDone = false; !isDone; interruptions++)
    for (let seed = 0; seed < 4; seed++) {
      const { fs, log } = await filled()
      await dropHalf(log)
      const { flushedOffset } = log
      const random = seededRandom(8)
      for (let round = 0; round < 30; round++) {
        const [first, leaderEpoch] = [log.logEndOffset, 2]
        await log.appendMirror(randomBatches(random, { first, leaderEpoch }), { leaderEpoch, expectedEndOffset: first })
      }
      const batches = await localBatches(log)
      const limit = log.tail.sizes.filter(({ baseOffset }) => baseOffset > flushedOffset)[seed % 2]?.baseOffset ?? 0
      const lastOperation = fs.operations + interruptions
      fs.failWhen = () => (fs.operations > lastOperation ? systemError('EIO', 'drop') : undefined)
      isDone = await log.tail.drop({ limit, bytes: log.sizeBytes }).then(
        () => true,
        () => false,
      )
      if (isDone) deepStrictEqual([log.flushedOffset, log.tail.startOffset > flushedOffset], [flushedOffset, true])
      fs.failWhen = () => undefined
      fs.crash(seededRandom(4 * interruptions + seed))
      const found = (await open(fs)).log
      const { logStartOffset, logEndOffset, tail } = found
      const kept = batches.filter(({ baseOffset }) => baseOffset >= tail.startOffset && baseOffset < logEndOffset)
      deepStrictEqual([logStartOffset, await localBatches(found)], [START, kept], `${seed} after ${interruptions}`)
      ok(tail.isPartial || (!isDone && logEndOffset === START))
      if (isDone) strictEqual(tail.startOffset, log.tail.startOffset)
    }
  ok(interruptions > 10)
})

test('a tail that has lost a file is emptied, so that it is fetched again', async () => {
  for (const file of ['lockstep-dropped', 'leader-epoch-checkpoint', 'first segment']) {
    const { fs, store, log } = await filled()
    await dropHalf(log)
    await store.close()
    const name = file === 'first segment' ? `${String(log.tail.startOffset).padStart(20, '0')}.log` : file
    await fs.remove(`/data/t-0/${name}`)
    const found = (await open(fs)).log
    deepStrictEqual([found.logStartOffset, found.logEndOffset, found.tail.dropped], [START, START, []], file)
  }
})

test('the directory has a version of its own, until a start without the limit has deleted the tails', async () => {
  const { fs, store, log } = await filled()
  await dropHalf(log)
  await store.close()
  const version = async () => /^version=(.*)$/m.exec(String(await fs.readFile('/data/meta.properties')))?.[1]
  match((await version()) ?? '', /^1-tails$/)
  const unlimited = await open(fs, { isLimited: false })
  deepStrictEqual([await version(), unlimited.log.logEndOffset], ['1', 0])
  deepStrictEqual(
    (await fs.list('/data'))?.filter(name => name.startsWith('t-0')),
    ['t-0'],
  )
})

test('the cleaner leaves a tail alone, and what a broker would have in its active segment', async () => {
  const { log } = await filled()
  const compacted = { ...defaultLogConfig, compacts: true, minCleanableDirtyRatio: 0 }
  log.updateConfig(compacted)
  strictEqual(await log.cleaning.dirt(log.logEndOffset), undefined)
  for (const rolled of [{ segmentMs: 0 }, { segmentBytes: 4000 }]) {
    log.updateConfig({ ...compacted, ...rolled })
    ok(await log.cleaning.dirt(log.logEndOffset))
  }
  await dropHalf(log)
  strictEqual(await log.cleaning.dirt(log.logEndOffset), undefined)
})
