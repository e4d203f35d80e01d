/**
 * Our cleaner beside Kafka's: the same log cleaned by both is the same log, and each opens what the other left, whole
 * or half done.
 */

import { deepEqual, equal, ok } from 'node:assert/strict'
import { cp, mkdir, mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { KeyedWorkload } from '../../../src/broker/log/cleaner/fakes/keyed-workload.ts'
import type { FileSystem } from '../../../src/broker/log/file-system.ts'
import type { LogCheckpoint } from '../../../src/broker/log/log-checkpoint.ts'
import { noCheckpoint } from '../../../src/broker/log/log-checkpoint.ts'
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts'
import { nodeFileSystem } from '../../../src/broker/log/node-file-system.ts'
import { PartitionLog } from '../../../src/broker/log/partition-log.ts'
import { ManualClock } from '../../../src/core/fakes/manual-clock.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { silentLogger } from '../../../src/core/logger.ts'
import { compressionOf } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { batchesIn, bytesOfBatch } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { recordsOf } from '../../../src/kafka/protocol/batches/records-of.ts'
import { verifyBatch } from '../../../src/kafka/protocol/batches/verify-batch.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { skipWithoutJava } from '../../support/kafka/jars.ts'

const skip = skipWithoutJava()
const DELETE_RETENTION_MS = 60_000
/** Kafka forgets producers of long ago when it opens a log. */
const START_MS = Date.now() - 3_600_000
const SEGMENT_BYTES = 6000
const configs = {
  'internal.segment.bytes': String(SEGMENT_BYTES),
  'index.interval.bytes': '300',
  'cleanup.policy': 'compact',
  'delete.retention.ms': String(DELETE_RETENTION_MS),
  'segment.ms': '9000000000000',
}
const config = {
  ...defaultLogConfig,
  segmentBytes: SEGMENT_BYTES,
  indexIntervalBytes: 300,
  segmentMs: 9e12,
  compacts: true,
  deletes: false,
  deleteRetentionMs: DELETE_RETENTION_MS,
  minCleanableDirtyRatio: 0,
  producerIdExpirationMs: 1e14,
}
let java: JavaDriver
let directory: string

before(async () => {
  if (skip) return
  java = await JavaDriver.start({ version: '4.3.1' })
  directory = await mkdtemp(join(tmpdir(), 'lockstep-cleaner-'))
})
after(async () => {
  if (skip) return
  await java.close()
  await rm(directory, { recursive: true })
})

/** Where a log is and how it is opened. */
interface Opening {
  readonly folder: string
  readonly nowMs?: number
  readonly cleanedOffset?: number
  readonly recover?: boolean
  readonly fs?: FileSystem
}

function open({
  folder,
  nowMs = START_MS,
  cleanedOffset,
  recover = false,
  fs = nodeFileSystem(),
}: Opening): Promise<PartitionLog> {
  const checkpoint: LogCheckpoint = {
    ...noCheckpoint,
    load: () => ({ logStartOffset: 0, recoveryPoint: Number.MAX_SAFE_INTEGER }),
    cleanedOffset: () => cleanedOffset,
  }
  return PartitionLog.open({
    directory: partitionIn(folder),
    topic: 't',
    partition: 0,
    config,
    clock: new ManualClock(nowMs),
    logger: silentLogger,
    recover,
    checkpoint,
    fs,
  })
}

const partitionIn = (folder: string): string => join(directory, folder, 't-0')

/** A log of about `batches` random appends, all but the last segment decided, closed cleanly. */
async function writeLog(
  folder: string,
  { seed, batches, transactions = true }: { seed: number; batches: number; transactions?: boolean },
): Promise<void> {
  const random = seededRandom(seed)
  const workload = new KeyedWorkload(random, { keys: 40, withoutKeys: true, transactions })
  const log = await open({ folder })
  const put = (bytes: Buffer) => log.appendMirror(bytes, { leaderEpoch: 1, expectedEndOffset: log.logEndOffset })
  for (let batch = 0; batch < batches; batch++) await put(workload.next(START_MS + batch))
  for (const bytes of workload.endAll(START_MS + batches)) await put(bytes)
  await log.close()
}

async function copyLog(from: string, to: string): Promise<void> {
  await mkdir(join(directory, to), { recursive: true })
  await cp(partitionIn(from), partitionIn(to), { recursive: true })
}

/** One pass with the same parameters. */
interface Pass {
  readonly firstDirtyOffset: number
  readonly nowMs: number
  readonly mapBytes: number
}

const LOAD_FACTOR = 0.9
const IO_BYTES = 4096

async function cleanOurs(folder: string, pass: Pass, fs = nodeFileSystem() as FileSystem): Promise<number> {
  const { firstDirtyOffset, nowMs, mapBytes } = pass
  const log = await open({ folder, nowMs, cleanedOffset: firstDirtyOffset, fs })
  const dirt = await log.cleaning.dirt(log.lastStableOffset(log.logEndOffset))
  ok(dirt, 'there is something to clean')
  const memory = { mapBytes, mapLoadFactor: LOAD_FACTOR, chunkBytes: IO_BYTES }
  const { endOffset } = await log.cleaning.clean(dirt, { memory, throttle: async () => {}, pause: async () => {} })
  await log.close()
  return endOffset
}

async function cleanKafkas(folder: string, pass: Pass): Promise<number> {
  const args = { directory: partitionIn(folder), configs, ...pass, mapLoadFactor: LOAD_FACTOR, ioBytes: IO_BYTES }
  return (await java.call<{ endOffset: number }>('clean-log', args)).endOffset
}

/** Everything that matters of the files: batches of each segment, and the index of aborted transactions. */
async function contentsOf(folder: string): Promise<Record<string, unknown>> {
  const contents: Record<string, unknown> = {}
  for (const name of (await readdir(partitionIn(folder))).sort()) {
    const bytes = () => readFile(join(partitionIn(folder), name))
    if (name.endsWith('.log')) contents[name] = batchFacts(await bytes())
    else if (name.endsWith('.txnindex') && (await bytes()).length > 0) contents[name] = (await bytes()).toString('hex')
  }
  return contents
}

/** Compressed bytes depend on the compressor; all else is compared to the bit. */
function batchFacts(bytes: Buffer): object[] {
  return [...batchesIn(bytes)].map(header => {
    verifyBatch(bytes, header)
    const { position, sizeBytes, crc, ...identity } = header
    if (compressionOf(header) === 'none') return { ...identity, bytes: bytesOfBatch(bytes, header).toString('hex') }
    return { ...identity, records: recordsOf(bytes, header) }
  })
}

/** Problems that DumpLogSegments finds, but holes, which cleaning makes. */
async function problemsOf(folder: string): Promise<string[]> {
  const names = (await readdir(partitionIn(folder))).filter(name => /\.([a-z]*index|log|snapshot)$/.test(name))
  const files = names.map(name => join(partitionIn(folder), name))
  const { problems } = await java.call<{ problems: string }>('dump-log', { files, args: ['--deep-iteration'] })
  const gap = /^(Non-consecutive offsets in .*| +-?\d+ is followed by \d+)$/
  return problems.split('\n').filter(line => line !== '' && !gap.test(line))
}

async function seenByKafka(folder: string, more: object = {}): Promise<Record<string, unknown>> {
  const args = { directory: partitionIn(folder), clean: true, recoveryPoint: 0, configs, ...more }
  const { epochs, times, topicId, ...seen } = await java.call<Record<string, unknown>>('open-log', args)
  return seen
}

async function seenByUs(folder: string, { recover = false } = {}): Promise<Record<string, unknown>> {
  const log = await open({ folder, recover })
  const { logStartOffset, logEndOffset, sizeBytes } = log
  const aborted = await log.abortedTransactions(logStartOffset, logEndOffset)
  const producers = [...log.producers()].sort((a, b) => Number(a.producerId - b.producerId))
  await log.close()
  return {
    logStartOffset,
    logEndOffset,
    lastStableOffset: log.lastStableOffset(logEndOffset),
    segments: (await readdir(partitionIn(folder)))
      .flatMap(name => (name.endsWith('.log') ? [Number(name.slice(0, 20))] : []))
      .sort((a, b) => a - b),
    sizeBytes,
    producers: producers.map(entry => [
      Number(entry.producerId),
      entry.producerEpoch,
      entry.lastBatch?.lastSequence ?? -1,
      Number(entry.lastTimestamp),
      entry.coordinatorEpoch,
      entry.transactionFirstOffset,
    ]),
    aborted: aborted.map(transaction => Object.values(transaction).map(Number)),
  }
}

const small = 24 * 30
const large = 1_000_000

test('random logs cleaned by both are the same, pass by pass, also when the offset map is full', { skip }, async () => {
  for (const seed of [1, 2, 3, 4]) {
    const [ours, kafkas] = [`ours-${seed}`, `kafkas-${seed}`]
    // Where a pass begins inside of a segment, Kafka takes what a producer commits after an aborted transaction for
    // aborted, too, and does not index it. That keeps records a little longer, and would be a difference here.
    const isFull = seed % 2 === 1
    await writeLog(ours, { seed, batches: 500, transactions: !isFull })
    await copyLog(ours, kafkas)
    let firstDirtyOffset = 0
    const later = [0, 10, DELETE_RETENTION_MS - 1, DELETE_RETENTION_MS, 5 * DELETE_RETENTION_MS]
    for (const [pass, waitMs] of later.entries()) {
      const mapBytes = isFull && pass < 2 ? small : large
      const how = { firstDirtyOffset, nowMs: START_MS + 1000 + waitMs, mapBytes }
      const what = `seed ${seed}, pass ${pass}`
      firstDirtyOffset = await cleanKafkas(kafkas, how)
      equal(await cleanOurs(ours, how), firstDirtyOffset, what)
      deepEqual(await contentsOf(ours), await contentsOf(kafkas), what)
      // What is clean already is cleaned anew, as if it had become dirty again.
      if (mapBytes === large) firstDirtyOffset = 0
    }
    deepEqual(await problemsOf(ours), [], `seed ${seed}`)
    const [seen, sameSeen] = [await seenByKafka(kafkas), await seenByKafka(ours)]
    deepEqual(await seenByUs(kafkas), seen)
    deepEqual(await seenByUs(ours), sameSeen)
    deepEqual({ ...sameSeen, sizeBytes: 0 }, { ...seen, sizeBytes: 0 })
  }
})

/**
 * The disk, where every name changes but the first `changes`: the process dies there. Old files are removed, or renamed
 * as by Kafka.
 */
function dyingAfter(changes: number, old: 'removed' | 'renamed'): FileSystem & { readonly changed: () => number } {
  const disk = nodeFileSystem()
  let done = 0
  const change = async (work: () => Promise<void>) => {
    if (done >= changes) throw new Error('dead')
    done++
    await work()
  }
  const isOld = (path: string) => /\/\d{20}\.[a-z]+$/.test(path)
  return {
    ...disk,
    rename: (from, to) => change(() => disk.rename(from, to)),
    remove: path => change(() => (old === 'renamed' && isOld(path) ? mark(disk, path) : disk.remove(path))),
    changed: () => done,
  }
}

async function mark(disk: FileSystem, path: string): Promise<void> {
  if ((await disk.sizeOf(path)) !== undefined) await disk.rename(path, `${path}.deleted`)
}

test('each ends what the other, or a crash, left half swapped, in the same way', { skip }, async () => {
  await writeLog('whole', { seed: 11, batches: 120 })
  const pass = { firstDirtyOffset: 0, nowMs: START_MS + 1000, mapBytes: large }
  for (const old of ['removed', 'renamed'] as const) {
    for (let changes = 0; ; changes++) {
      const [left, kafkas, ours] = [`${old}-${changes}`, `${old}-${changes}-kafka`, `${old}-${changes}-ours`]
      await copyLog('whole', left)
      const disk = dyingAfter(changes, old)
      const done = await cleanOurs(left, pass, disk).then(
        () => true,
        () => false,
      )
      await copyLog(left, kafkas)
      await copyLog(left, ours)
      const what = `${old}, after ${changes} changes: ${await readdir(partitionIn(left))}`
      const seen = await seenByKafka(kafkas, { clean: false, recoveryPoint: 1_000_000 })
      deepEqual(await seenByUs(ours, { recover: true }), seen, what)
      deepEqual(await contentsOf(ours), await contentsOf(kafkas), what)
      deepEqual(await problemsOf(ours), [], what)
      if (!done) continue
      ok(changes > 20, 'a swap has many steps')
      break
    }
  }
})
