/**
 * A data directory: its identity, its checkpoints and the logs in it; the node makes one, replica/ and controller/ open
 * logs here.
 */

import { Batcher } from '../../core/async/batcher.ts'
import { forEachBounded } from '../../core/async/bounded-work.ts'
import type { Clock } from '../../core/async/clock.ts'
import { SerialQueue } from '../../core/async/serial-queue.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import { loadCleanShutdown, removeCleanShutdown, saveCleanShutdown } from './clean-shutdown.ts'
import type { DamagePolicy } from './damage.ts'
import { DROPPED_FILE } from './dropped-ranges.ts'
import {
  deletedDirectoryName,
  isDeletedDirectory,
  parsePartitionDirectory,
  partitionDirectoryName,
  strayDirectoryName,
} from './file-names.ts'
import type { FileSystem } from './file-system.ts'
import { IndexCache } from './index-cache.ts'
import { replayJournal } from './journal-replay.ts'
import type { LogCheckpoint } from './log-checkpoint.ts'
import type { LogConfig } from './log-config.ts'
import { LogError } from './log-error.ts'
import { identifyDirectory, type MetaProperties, saveMetaProperties } from './meta-properties.ts'
import { nodeFileSystem } from './node-file-system.ts'
import { PartitionLog } from './partition-log.ts'
import { loadPartitionMetadata } from './partition-metadata.ts'
import { StoreCheckpoints } from './store-checkpoints.ts'

export interface LogStoreOptions {
  /** Absolute; created if absent. */
  readonly directory: string
  /** What `meta.properties` must say, or will say in a new directory. */
  readonly identity: { readonly clusterId: string; readonly nodeId: number }
  readonly clock: Clock
  readonly logger: Logger
  /** Default: the disk. */
  readonly fs?: FileSystem
  /** Topics whose logs are in the directory but are opened, and recovered, by others. */
  readonly foreignTopics?: readonly string[]
  /** Set if logs may drop their older segments. Without it, a log that has done so is deleted, to be fetched again. */
  readonly tails?: { readonly segmentBytesMax: number } | undefined
}

/** One partition found on disk. */
export interface StoredPartition {
  readonly topic: string
  readonly partition: number
  readonly topicId: Uuid | undefined
}

/** What to open. */
export interface OpenLogOptions {
  readonly topic: string
  readonly partition: number
  readonly topicId?: Uuid
  readonly config: LogConfig
  /** See PartitionLogOptions. */
  readonly damage?: DamagePolicy
}

const CHECKPOINT_DELAY_MS = 5_000
const PARALLEL_CLOSES = 16
/** Kafka's `log.flush.offset.checkpoint.interval.ms`. */
const RECOVERY_POINT_DELAY_MS = 60_000

export class LogStore {
  readonly directory: string
  readonly meta: MetaProperties
  /** The last stop was clean; then also the broker epoch it had, if any. */
  readonly previousStop: { readonly clean: boolean; readonly brokerEpoch: number | undefined }
  readonly #options: LogStoreOptions
  readonly #fs: FileSystem
  readonly #cache = new IndexCache()
  readonly #logs = new Map<string, PartitionLog>()
  /** Partitions that need recovery when they are opened. */
  readonly #unverified: Set<string>
  /** Partitions that recovery has shortened. They must not open until a checkpoint says so. */
  readonly #shrunk = new Set<string>()
  /** Logs whose deletion has not succeeded yet. It is repeated before their name is used again. */
  readonly #condemned = new Map<string, PartitionLog | undefined>()
  readonly #checkpoints: StoreCheckpoints
  /** As found on disk, for the opening that follows: to read ten thousand small files twice takes its time. */
  readonly #topicIds = new Map<string, Uuid>()
  readonly #busy = new Map<string, Promise<unknown>>()
  readonly #removals = new SerialQueue()
  readonly #planned = new Set<number>()
  /** A save visits every log, so concurrent callers share one. */
  readonly #saves = new Batcher<undefined, undefined>(
    async callers => {
      for (const [name, log] of this.#logs) this.#checkpoints.note(name, log.checkpointState)
      await this.#checkpoints.save()
      return callers
    },
    { serial: true },
  )
  #closed = false

  private constructor(
    options: LogStoreOptions,
    fs: FileSystem,
    found: {
      meta: MetaProperties
      previousStop: { clean: boolean; brokerEpoch: number | undefined }
      names: readonly string[]
      checkpoints: StoreCheckpoints
    },
  ) {
    this.directory = options.directory
    this.#options = options
    this.#fs = fs
    this.meta = found.meta
    this.previousStop = found.previousStop
    this.#unverified = new Set(found.previousStop.clean ? [] : found.names)
    this.#checkpoints = found.checkpoints
  }

  /**
   * Opens or formats a data directory; its logs are opened one by one. Rejects with LogError 'identity' if it belongs
   * to another cluster or node. From here on a crash is an unclean stop.
   */
  static async open(options: LogStoreOptions): Promise<LogStore> {
    const { directory } = options
    const fs = options.fs ?? nodeFileSystem()
    await fs.createDirectory(directory)
    const meta = await identifyDirectory(fs, options)
    await markTails(fs, options, meta)
    const shutdown = await loadCleanShutdown(fs, directory)
    const names = (await fs.list(directory)) ?? []
    for (const name of names.filter(isDeletedDirectory)) await fs.removeDirectory(`${directory}/${name}`)
    await replayJournal(fs, directory)
    fs.startJournal?.(directory)
    const store = new LogStore(options, fs, {
      meta,
      previousStop: { clean: shutdown !== undefined, brokerEpoch: shutdown?.brokerEpoch },
      names: names.filter(name => isOurs(name, options)),
      checkpoints: await StoreCheckpoints.load(fs, directory, new Set(names)),
    })
    await removeCleanShutdown(fs, directory)
    return store
  }

  /** This directory's id, as the cluster knows it. */
  get directoryId(): Uuid {
    return this.meta.directoryId
  }

  /** Open logs. */
  get logs(): Iterable<PartitionLog> {
    return this.#logs.values()
  }

  log(topic: string, partition: number): PartitionLog | undefined {
    return this.#logs.get(partitionDirectoryName(topic, partition))
  }

  /** Partitions on disk, open or not. */
  async partitions(): Promise<StoredPartition[]> {
    const found: StoredPartition[] = []
    for (const name of (await this.#fs.list(this.directory)) ?? []) {
      const parsed = isOurs(name, this.#options)
      if (!parsed) continue
      const topicId = await loadPartitionMetadata(this.#fs, `${this.directory}/${name}`)
      if (topicId && !this.#logs.has(name)) this.#topicIds.set(name, topicId)
      found.push({ ...parsed, topicId })
    }
    return found
  }

  /** Renames the directory of a log that is not open, so that nothing takes it for one; resolves to where it is now. */
  async setAside(topic: string, partition: number): Promise<string> {
    const name = partitionDirectoryName(topic, partition)
    return await this.#alone(name, async () => {
      const target = `${this.directory}/${strayDirectoryName(topic, partition)}`
      await this.#fs.rename(`${this.directory}/${name}`, target)
      await this.#fs.syncDirectory(this.directory)
      this.#unverified.delete(name)
      this.#topicIds.delete(name)
      await this.#forgetCheckpoints(name)
      return target
    })
  }

  /** Opens a log, recovering it if the last stop was not clean, or creates it. An open one is answered as it is. */
  openLog(options: OpenLogOptions): Promise<PartitionLog> {
    const name = partitionDirectoryName(options.topic, options.partition)
    return this.#alone(name, async () => {
      const open = this.#logs.get(name)
      if (open) return open
      if (this.#condemned.has(name)) await this.#completeDeletion(name)
      if (this.#checkpoints.mayBeInherited(name)) await this.saveCheckpoints()
      const { clock, logger } = this.#options
      const recover = this.#unverified.has(name)
      const storedTopicId = this.#topicIds.get(name)
      this.#topicIds.delete(name)
      const log = await PartitionLog.open({
        ...options,
        directory: `${this.directory}/${name}`,
        clock,
        logger,
        fs: this.#fs,
        cache: this.#cache,
        segmentBytesMax: this.#options.tails?.segmentBytesMax,
        recover,
        ...(storedTopicId ? { storedTopicId } : {}),
        checkpoint: this.#checkpointOf(name),
      })
      this.#logs.set(name, log)
      this.#unverified.delete(name)
      // What was found is durable now, which a next recovery should know.
      if (recover) this.#planSave()
      const hasShrunk = log.logEndOffset < this.#checkpoints.state(name).recoveryPoint
      if (this.#checkpoints.note(name, log.checkpointState) || hasShrunk) this.#shrunk.add(name)
      if (this.#shrunk.has(name)) await this.saveCheckpoints()
      this.#shrunk.delete(name)
      return log
    })
  }

  /** Closes a log that has failed and opens it again with recovery. It can be repeated if it rejects. */
  async reopenLog(options: OpenLogOptions): Promise<PartitionLog> {
    const name = partitionDirectoryName(options.topic, options.partition)
    await this.#alone(name, async () => {
      const failed = this.#logs.get(name)
      if (failed) this.#checkpoints.note(name, failed.checkpointState)
      await failed?.close()
      this.#logs.delete(name)
      this.#unverified.add(name)
    })
    return this.openLog(options)
  }

  /** Closes and removes a log, open or not. It writes no file first, so that it can free a full disk. */
  deleteLog(topic: string, partition: number): Promise<void> {
    const name = partitionDirectoryName(topic, partition)
    return this.#alone(name, async () => {
      this.#condemned.getOrInsert(name, this.#logs.get(name))
      this.#logs.delete(name)
      this.#unverified.delete(name)
      this.#topicIds.delete(name)
      await this.#completeDeletion(name)
    })
  }

  async #completeDeletion(name: string): Promise<void> {
    const log = this.#condemned.get(name)
    if (log) this.#removeLater(await log.delete())
    else await this.#fs.removeDirectory(`${this.directory}/${name}`)
    this.#condemned.delete(name)
    await this.#forgetCheckpoints(name)
  }

  /** The directory must be gone. If the save fails, a new log of this name waits for it, and a start repeats it. */
  async #forgetCheckpoints(name: string): Promise<void> {
    this.#checkpoints.forget(name)
    await this.saveCheckpoints().catch(() => this.#planSave())
  }

  /** Removing large files takes long, and a promote in joined mode waits for `deleteLog` before it admits producers. */
  #removeLater(directory: string): void {
    this.#removals
      .run(async () => {
        if (!this.#closed) await this.#fs.removeDirectory(directory)
      })
      .catch(error => this.#options.logger.warn('could not remove a deleted log', { directory, error: String(error) }))
  }

  /** High watermark as last saved. */
  savedHighWatermark(topic: string, partition: number): number | undefined {
    return this.#checkpoints.highWatermark(partitionDirectoryName(topic, partition))
  }

  /** To be saved with the next checkpoint. */
  noteHighWatermark(log: PartitionLog, highWatermark: number): void {
    // A replica lowers its high watermark only when a truncation has ended.
    const offset = Math.min(highWatermark, log.checkpointState.logEndOffset)
    this.#checkpoints.noteHighWatermark(partitionDirectoryName(log.topic, log.partition), offset)
    this.#planSave()
  }

  /** Makes the checkpoints durable as the logs are now. */
  saveCheckpoints(): Promise<void> {
    return this.#saves.call(undefined)
  }

  /** Closes all logs; if all of them closed cleanly the next start need not verify them. */
  async close(options: { brokerEpoch?: number } = {}): Promise<{ readonly clean: boolean }> {
    if (this.#closed) return { clean: false }
    this.#closed = true
    await Promise.allSettled(this.#busy.values())
    await this.#removals.idle()
    let clean = this.#unverified.size === 0
    await forEachBounded(this.#logs.values(), PARALLEL_CLOSES, async log => {
      const closed = await log.close().catch(error => {
        this.#options.logger.warn('could not close a log', { directory: log.directory, error: String(error) })
      })
      if (!closed?.clean) clean = false
    })
    await this.saveCheckpoints()
    if (clean) await saveCleanShutdown(this.#fs, this.directory, options.brokerEpoch ?? -1)
    return { clean }
  }

  #checkpointOf(name: string): LogCheckpoint {
    return {
      load: () => this.#checkpoints.state(name),
      cleanedOffset: () => this.#checkpoints.cleanedOffset(name),
      cleaned: offset => {
        this.#checkpoints.noteCleaned(name, offset)
        this.#planSave()
      },
      save: () => this.saveCheckpoints(),
      changed: () => this.#planSave(),
      flushed: () => this.#planSave(RECOVERY_POINT_DELAY_MS),
    }
  }

  #planSave(delayMs = CHECKPOINT_DELAY_MS): void {
    if (this.#planned.has(delayMs) || this.#closed) return
    this.#planned.add(delayMs)
    this.#options.clock.after(delayMs, () => {
      this.#planned.delete(delayMs)
      if (this.#closed) return
      this.saveCheckpoints().catch(error => {
        this.#options.logger.warn('could not save checkpoints', { directory: this.directory, error: String(error) })
        this.#planSave()
      })
    })
  }

  /** Opening and deleting one partition happen one after the other. */
  #alone<T>(name: string, work: () => Promise<T>): Promise<T> {
    if (this.#closed) return Promise.reject(new LogError('closed', `${this.directory} is closed`))
    const before = this.#busy.get(name) ?? Promise.resolve()
    const result = before.then(work, work)
    const settled: Promise<unknown> = result.catch(() => {})
    this.#busy.set(name, settled)
    settled.then(() => {
      if (this.#busy.get(name) === settled) this.#busy.delete(name)
    })
    return result
  }
}

/** A directory is marked before its first log drops a segment, and until its last partial log is gone. */
async function markTails(fs: FileSystem, options: LogStoreOptions, meta: MetaProperties): Promise<void> {
  const { directory, logger } = options
  const hasTails = options.tails !== undefined
  if (hasTails === (meta.hasTails ?? false)) return
  let logs = 0
  for (const name of hasTails ? [] : ((await fs.list(directory)) ?? [])) {
    const parsed = isOurs(name, options)
    if (!parsed || !(await fs.list(`${directory}/${name}`))?.includes(DROPPED_FILE)) continue
    await fs.rename(`${directory}/${name}`, `${directory}/${deletedDirectoryName(parsed.topic, parsed.partition)}`)
    logs++
  }
  await fs.syncDirectory(directory)
  await saveMetaProperties(fs, directory, { ...meta, hasTails })
  if (logs > 0) logger.warn('the node has no limit any more, and fetches its partial logs again in full', { logs })
}

function isOurs(name: string, { foreignTopics = [] }: LogStoreOptions) {
  const parsed = parsePartitionDirectory(name)
  return parsed && !foreignTopics.includes(parsed.topic) ? parsed : undefined
}
