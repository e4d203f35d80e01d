/** Journaled appends on a real disk. A copy of the data directory stands for what a killed process leaves. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import fs, {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { basename } from 'node:path'
import { type TestContext, test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { chosenSeeds } from '../../core/fakes/chosen-seed.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { silentLogger } from '../../core/logger.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { saveCleanShutdown } from './clean-shutdown.ts'
import { isDeletedDirectory, segmentFileName } from './file-names.ts'
import { journalPath } from './journal-replay.ts'
import { defaultLogConfig } from './log-config.ts'
import { LogStore } from './log-store.ts'
import { nodeFileSystem } from './node-file-system.ts'
import type { PartitionLog } from './partition-log.ts'

interface Options {
  readonly journalBytes?: number
  readonly openFilesMax?: number
  readonly segmentBytes?: number
}

/** A data directory with a few logs. */
class Site {
  readonly directory: string
  readonly store: LogStore
  readonly clock: ManualClock
  readonly logs: PartitionLog[] = []
  readonly #options: Options

  private constructor(store: LogStore, clock: ManualClock, options: Options) {
    this.clock = clock
    this.directory = store.directory
    this.store = store
    this.#options = options
  }

  static async open(directory: string, options: Options = {}): Promise<Site> {
    const clock = new ManualClock()
    const identity = { clusterId: 'MkU3OEVBNTcwNTJENDM2Qk', nodeId: 1 }
    const fs = nodeFileSystem({ ...options, clock })
    const site = new Site(await LogStore.open({ directory, identity, fs, clock, logger: silentLogger }), clock, options)
    for (const partition of [0, 1, 2]) await site.openLog(partition)
    return site
  }

  async openLog(partition: number): Promise<void> {
    const config = { ...defaultLogConfig, segmentBytes: this.#options.segmentBytes ?? defaultLogConfig.segmentBytes }
    this.logs[partition] = await this.store.openLog({ topic: 'orders', partition, config })
  }

  log(partition: number): PartitionLog {
    const log = this.logs[partition]
    ok(log)
    return log
  }

  async append(partition: number, value: Buffer | string): Promise<Buffer> {
    const log = this.log(partition)
    const records = [{ timestamp: 1n, key: null, value: Buffer.from(value) }]
    const batch = buildBatch({ baseOffset: log.logEndOffset, records })
    const segments = () => readdirSync(log.directory).filter(name => name.endsWith('.log')).length
    const before = segments()
    await log.appendMirror(batch, { leaderEpoch: 0, expectedEndOffset: log.logEndOffset })
    // The flush that follows a roll renames files, so no copy may be made while it runs.
    if (segments() > before) await log.flush()
    return batch
  }

  async read(partition: number, from = 0): Promise<Buffer> {
    const log = this.log(partition)
    const parts: Buffer[] = []
    for (let offset = from; offset < log.logEndOffset;) {
      const request = { offset, maxOffset: log.logEndOffset, maxBytes: 1 << 20, minOneBatch: true }
      const found = log.tryRead(request) ?? (await log.read(request))
      ok(found.kind === 'batches' && found.nextOffset > offset)
      parts.push(found.records)
      offset = found.nextOffset
    }
    return Buffer.concat(parts)
  }

  /** What each log has after a kill at this moment. `change` receives the directory before the restart. */
  async afterKill(change?: (directory: string) => unknown): Promise<Buffer[]> {
    const copy = `${this.directory}-killed`
    cpSync(this.directory, copy, { recursive: true, filter: path => !isDeletedDirectory(basename(path)) })
    await change?.(copy)
    const restarted = await Site.open(copy, this.#options)
    equal(existsSync(journalPath(copy)), false)
    const contents = await Promise.all(restarted.logs.map((_, partition) => restarted.read(partition)))
    await restarted.store.close()
    await rm(copy, { recursive: true })
    return contents
  }
}

async function withSite(options: Options, work: (site: Site) => Promise<void>): Promise<void> {
  const folder = await mkdtemp(`${tmpdir()}/lockstep-journal-`)
  const site = await Site.open(`${folder}/data`, options)
  try {
    await work(site)
  } finally {
    await site.store.close()
    await rm(folder, { recursive: true })
  }
}

const segmentOf = (directory: string, partition: number) =>
  `${directory}/orders-${partition}/${segmentFileName(0, 'log')}`
const NOTHING = Buffer.alloc(0)

test('small appends reach their segments with a flush or after a pause, and survive a kill before that', () =>
  withSite({}, async site => {
    const batches = await Promise.all([0, 1, 2].map(partition => site.append(partition, `of ${partition}`)))
    const sizes = () => batches.map((_, partition) => statSync(segmentOf(site.directory, partition)).size)
    deepEqual(sizes(), [0, 0, 0])
    deepEqual(await site.read(1), batches[1])
    deepEqual(await site.afterKill(), batches)
    await site.log(1).flush()
    deepEqual(sizes(), [0, batches[1]?.length, 0])
    await site.clock.advance(400)
    while (sizes().includes(0)) await pause(1)
    deepEqual(readFileSync(segmentOf(site.directory, 2)), batches[2])
  }))

test('a clean stop leaves whole segments, and no journal', () =>
  withSite({}, async site => {
    const batch = await site.append(0, 'a')
    ok(existsSync(journalPath(site.directory)))
    deepEqual(await site.store.close(), { clean: true })
    equal(existsSync(journalPath(site.directory)), false)
    deepEqual(readFileSync(segmentOf(site.directory, 0)), batch)
  }))

test('a replay brings back neither truncated records nor those of a deleted log', () =>
  withSite({}, async site => {
    const [first, other] = [await site.append(0, 'a'), await site.append(2, 'kept')]
    await site.append(0, 'b')
    await site.log(0).truncateTo(1)
    deepEqual(await site.afterKill(), [first, NOTHING, other])
    await site.append(1, 'of the old topic')
    await site.store.deleteLog('orders', 1)
    await site.openLog(1)
    deepEqual(await site.afterKill(), [first, NOTHING, other])
  }))

test('a replay completes a write-back that the kill has interrupted', () =>
  withSite({}, async site => {
    const whole = Buffer.concat([await site.append(0, 'a'), await site.append(0, 'b')])
    for (const bytes of [1, whole.length / 2, whole.length - 1]) {
      const [restored] = await site.afterKill(copy => writeFileSync(segmentOf(copy, 0), whole.subarray(0, bytes)))
      deepEqual(restored, whole)
    }
  }))

test('a replay ends before a frame that is incomplete or damaged', () =>
  withSite({}, async site => {
    const first = await site.append(0, 'a')
    await site.append(1, 'b')
    const journal = readFileSync(journalPath(site.directory))
    const expected = [first, NOTHING, NOTHING]
    const firstEnd = journal.readUInt32LE(4)
    const secondEnd = firstEnd + journal.readUInt32LE(firstEnd + 4)
    for (const bytes of [firstEnd + 5, secondEnd - 1])
      deepEqual(await site.afterKill(copy => truncateSync(journalPath(copy), bytes)), expected)
    // The CRC of a batch does not cover its base offset.
    const baseOffsetAt = secondEnd - first.length + 7
    deepEqual(await site.afterKill(copy => writeFileSync(journalPath(copy), journal.with(baseOffsetAt, 9))), expected)
  }))

// The second generation overwrites only the first frame. The old second frame is intact, and the place of its name now
// holds the name of another partition, whose segment ends exactly at the old append's position.
test("a frame that is left of an earlier generation does not give one partition's records to another", () =>
  withSite({}, async site => {
    const old = Buffer.concat([await site.append(0, 'a'), await site.append(0, 'b')])
    await site.clock.advance(400)
    while (statSync(segmentOf(site.directory, 0)).size < old.length) await pause(1)
    const current = await site.append(1, 'c')
    equal(statSync(segmentOf(site.directory, 1)).size, 0, 'only the journal has the append')
    deepEqual(await site.afterKill(), [old, current, NOTHING])
  }))

test('a journal does not change a directory that another program has used since', () =>
  withSite({}, async site => {
    await site.append(0, 'a mirrored record')
    const stopped = await site.afterKill(copy => saveCleanShutdown(nodeFileSystem(), copy, -1))
    deepEqual(stopped, [NOTHING, NOTHING, NOTHING])
    const local = buildBatch({ leaderEpoch: 0, records: [{ timestamp: 2n, key: null, value: Buffer.from('local') }] })
    deepEqual(await site.afterKill(copy => writeFileSync(segmentOf(copy, 0), local)), [local, NOTHING, NOTHING])
  }))

test('the segments receive the appends at once if the journal cannot be opened', () =>
  withSite({}, async site => {
    mkdirSync(journalPath(site.directory))
    const batch = await site.append(0, 'a')
    deepEqual(readFileSync(segmentOf(site.directory, 0)), batch)
    await rm(journalPath(site.directory), { recursive: true })
  }))

test('a failed write-back is reported by the flush and the next write, and loses nothing', () =>
  withSite({ openFilesMax: 1 }, async site => {
    const first = await site.append(0, 'a')
    const segment = segmentOf(site.directory, 0)
    await site.append(1, 'takes the descriptor')
    await site.log(1).flush()
    renameSync(segment, `${segment}.away`)
    await rejects(site.log(0).flush(), { kind: 'storage' })
    await rejects(site.append(0, Buffer.alloc(5000)), { kind: 'storage' })
    equal(site.log(0).failure, undefined)
    renameSync(`${segment}.away`, segment)
    const second = await site.append(0, 'b')
    await site.log(0).flush()
    deepEqual(readFileSync(segment), Buffer.concat([first, second]))
  }))

/** While the disk is full, a write fails if it would extend its file. */
function fillableDisk(t: TestContext): { isFull: boolean } {
  const disk = { isFull: false }
  const full = () => Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' })
  const { writeSync } = fs
  t.mock.method(fs, 'writeSync', (descriptor: number, bytes: Buffer, offset: number, length: number, at: number) => {
    if (disk.isFull && at + length > fs.fstatSync(descriptor).size) throw full()
    return writeSync(descriptor, bytes, offset, length, at)
  })
  syncBuiltinESMExports()
  t.after(() => {
    t.mock.restoreAll()
    syncBuiltinESMExports()
  })
  return disk
}

test('a full disk refuses an append for which the journal has no space, and keeps those that it has taken', t =>
  withSite({}, async site => {
    const disk = fillableDisk(t)
    disk.isFull = true
    await rejects(site.append(0, 'before the journal exists'), { kind: 'storage' })
    disk.isFull = false
    await pause(5)
    const taken = [await site.append(0, 'a')]
    disk.isFull = true
    await rejects(
      async () => {
        for (;;) taken.push(await site.append(0, Buffer.alloc(3000)))
      },
      { kind: 'storage' },
    )
    ok(taken.length > 2)
    deepEqual(await site.read(0), Buffer.concat(taken))
    disk.isFull = false
    deepEqual(await site.afterKill(), [Buffer.concat(taken), NOTHING, NOTHING])
  }))

test('on a full disk, a log is deleted without the loss of what another has in the journal', t =>
  withSite({}, async site => {
    const disk = fillableDisk(t)
    const kept = await site.append(0, 'kept')
    await site.append(1, 'of the old topic')
    const later = await site.append(2, 'in a later frame')
    disk.isFull = true
    await site.store.deleteLog('orders', 1)
    disk.isFull = false
    await site.openLog(1)
    deepEqual(await site.afterKill(), [kept, NOTHING, later])
  }))

test('on a full disk, a failed truncation, a reopening, a stop and a start lose nothing', t =>
  withSite({}, async site => {
    const disk = fillableDisk(t)
    const [first, other] = [await site.append(0, 'a'), await site.append(1, 'of another log')]
    const second = await site.append(0, 'b')
    disk.isFull = true
    await rejects(site.log(0).truncateTo(1), { kind: 'storage' })
    await rejects(site.store.reopenLog({ topic: 'orders', partition: 0, config: defaultLogConfig }), /ENOSPC/)
    await rejects(site.store.close(), /ENOSPC/)
    await rejects(Site.open(site.directory), /orders-0.*append-journal: ENOSPC.*Free some disk space/)
    disk.isFull = false
    deepEqual(await site.afterKill(), [Buffer.concat([first, second]), other, NOTHING])
  }))

test('a log that has failed on a full disk is reopened with its journaled appends once there is room', t =>
  withSite({}, async site => {
    const disk = fillableDisk(t)
    const batch = await site.append(0, 'a')
    const reopen = () => site.store.reopenLog({ topic: 'orders', partition: 0, config: defaultLogConfig })
    disk.isFull = true
    await rejects(reopen(), /ENOSPC/)
    disk.isFull = false
    site.logs[0] = await reopen()
    deepEqual(await site.read(0), batch)
  }))

test('the segments receive the appends at once after a frame could not be written', t =>
  withSite({}, async site => {
    const first = await site.append(0, 'a')
    fillableDisk(t)
    t.mock.method(fs, 'writeSync').mock.mockImplementationOnce(() => 0)
    syncBuiltinESMExports()
    const whole = Buffer.concat([first, await site.append(0, 'b')])
    while (statSync(segmentOf(site.directory, 0)).size === 0) await pause(1)
    deepEqual(readFileSync(segmentOf(site.directory, 0)), whole)
  }))

for (const seed of chosenSeeds(4))
  test(`reads and kills find every append, through generations, rolls and truncations, seed ${seed}`, () => {
    const random = seededRandom(seed)
    const below = (bound: number) => Math.floor(random() * bound)
    const options = { journalBytes: 2000 + below(8000), openFilesMax: 1 + below(20), segmentBytes: 20_000 }
    return withSite(options, async site => {
      const model: Buffer[][] = [[], [], []]
      const expected = () => model.map(batches => Buffer.concat(batches))
      for (let step = 0; step < 400; step++) {
        const partition = below(3)
        const batches = model[partition] ?? []
        const [action, offset] = [below(100), below(batches.length)]
        const value = Buffer.alloc(action < 4 ? 5000 : below(300), step)
        if (action < 70) batches.push(await site.append(partition, value))
        else if (action < 84) deepEqual(await site.read(partition, offset), Buffer.concat(batches.slice(offset)))
        else if (action < 93) await site.clock.advance(100).then(() => pause(2))
        else if (action < 95) await site.log(partition).flush()
        else if (action < 97) {
          await site.log(partition).truncateTo(offset)
          batches.length = offset
        } else deepEqual(await site.afterKill(), expected())
      }
    })
  })
