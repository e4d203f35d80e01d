/** Writes each committed record of exports to a cluster once, however often and whenever a run is interrupted. */
import { sleep, systemClock } from '../../core/async/clock.ts'
import { isTransientSourceError, SourceError } from '../../core/vocabulary/source-error.ts'
import type { HostCluster } from '../host-cluster/host-cluster.ts'
import { checkTargets, type Target, type TargetOptions } from './check-targets.ts'
import { batchOf, type ExportFile, type OutgoingRecord, recordGroups } from './export-file.ts'
import { BatchRefused, FencedProducer, nameOf } from './fenced-producer.ts'
import { createJournal, type Entry, JOURNAL, Journal } from './journal.ts'
import { mirroredOffsets, offsetOf, producedElsewhere, searchBatch } from './log-searches.ts'

export interface ProduceOptions extends TargetOptions {
  readonly dryRun: boolean
  readonly repeatsUncertain: boolean
  /** The transactions that `skipsTransactions` does not skip. */
  readonly except?: ReadonlySet<string>
  /** Ends the run between two batches. */
  readonly signal: AbortSignal
}

/** The committed records of one export. */
export interface Produced {
  readonly topic: string
  /** By this run. A dry run counts the records that overlapping files share for each of them. */
  produced: number
  /** Produced before, or mirrored before the failover. */
  present: number
  /** An interrupted run may have written them, and the partition has since lost the offsets that would show it. */
  uncertain: number
  uncertainOffsets: { readonly first: number; readonly last: number } | undefined
}

/**
 * A leader forgets a producer's epoch when its newest record is old, and then accepts older epochs again. A run that
 * was frozen after it recorded a batch must therefore not send it.
 */
const SEND_WITHIN_MS = 10_000
const RETRY_BACKOFF_MS = 200

/** The results are in the order of `files`. */
export async function produceExports(
  cluster: HostCluster,
  files: readonly ExportFile[],
  options: ProduceOptions,
): Promise<{ results: Produced[]; warnings: readonly string[] }> {
  const run = new Run(cluster, options)
  const { targets, hasJournal, warnings } = await run.retrying(() => checkTargets(cluster, files, options))
  const { results, unfinished } = await run.retrying(() => run.preview(targets, hasJournal))
  if (options.dryRun || unfinished.length === 0) return { results: [...results.values()], warnings }
  if (!hasJournal) await run.retrying(() => createJournal(cluster))
  const written = await run.retrying(() => run.produce(unfinished))
  return { results: [...new Map([...results, ...written]).values()], warnings }
}

class Run {
  readonly #cluster: HostCluster
  readonly #options: ProduceOptions
  readonly #mirrored = new Map<Target, (record: OutgoingRecord) => boolean>()
  /** The journal entries of all attempts, by id. */
  readonly #sent = new Map<string, { readonly target: Target; readonly records: number }>()
  #failingSinceMs: number | undefined

  constructor(cluster: HostCluster, options: ProduceOptions) {
    this.#cluster = cluster
    this.#options = options
  }

  /** Repeats `work` after transient errors, until no batch has been written for `default.api.timeout.ms`. */
  async retrying<T>(work: () => Promise<T>): Promise<T> {
    this.#failingSinceMs = undefined
    for (;;)
      try {
        this.#options.signal.throwIfAborted()
        return await work()
      } catch (error) {
        // Some brokers learn late that the journal was created.
        const isUnknown = error instanceof SourceError && error.failure === 'unknown-topic'
        this.#failingSinceMs ??= systemClock.monotonicMs()
        const isLate =
          systemClock.monotonicMs() - this.#failingSinceMs > this.#cluster.kafka.options.settings.apiTimeoutMs
        if (isLate || !(isUnknown || isTransientSourceError(error))) throw error
        await sleep(systemClock, RETRY_BACKOFF_MS)
      }
  }

  /** Only reads, so that a run without work leaves no marker. */
  async preview(
    targets: readonly Target[],
    hasJournal: boolean,
  ): Promise<{ results: Map<Target, Produced>; unfinished: Target[] }> {
    const journal = new Journal(this.#cluster)
    if (hasJournal) await journal.load(targets, undefined)
    const unsettled = new Set<string>()
    for (const entry of sentEntries(journal, targets)) {
      entry.state = await this.#search(entry, undefined)
      if (entry.state !== 'uncertain') unsettled.add(nameOf(entry))
    }
    const results = new Map<Target, Produced>()
    for (const target of targets) {
      const isShared = await mirroredOffsets(this.#cluster, target, target.file, this.#options.except)
      const earlier = [...results.keys()].filter(other => nameOf(other) === nameOf(target))
      const isElsewhere = await producedElsewhere(this.#cluster, target, this.#unskipped(earlier))
      this.#mirrored.set(target, record => isShared(record.offset) || isElsewhere(record))
      results.set(target, await this.#pass(journal, target, async () => {}))
    }
    const unfinished = targets.filter(target => results.get(target)?.produced !== 0 || unsettled.has(nameOf(target)))
    return { results, unfinished }
  }

  /** One attempt, with a producer epoch of its own. */
  async produce(targets: readonly Target[]): Promise<Map<Target, Produced>> {
    const producer = await FencedProducer.start(this.#cluster, [JOURNAL, ...targets])
    const journal = new Journal(this.#cluster)
    await journal.load(targets, producer.identity)
    for (const entry of sentEntries(journal, targets)) {
      const state = await this.#search(entry, producer)
      if (state === 'uncertain') entry.state = state
      else await journal.settle(producer, entry, state)
    }
    const results = new Map<Target, Produced>()
    for (const target of targets) {
      const earlier = this.#writtenByRun(journal, target)
      const result = await this.#pass(journal, target, records => this.#send({ producer, journal }, target, records))
      results.set(target, { ...result, produced: result.produced + earlier, present: result.present - earlier })
    }
    return results
  }

  async #search(entry: Entry, producer: FencedProducer | undefined): Promise<'written' | 'absent' | 'uncertain'> {
    const state = await searchBatch(this.#cluster, entry, producer?.identity)
    return state === 'uncertain' && this.#options.repeatsUncertain ? 'absent' : state
  }

  /** Reads an export, and passes the records that the partition lacks to `send`, a batch at a time. */
  async #pass(journal: Journal, target: Target, send: (records: OutgoingRecord[]) => Promise<void>): Promise<Produced> {
    const result: Produced = { topic: target.topic, produced: 0, present: 0, uncertain: 0, uncertainOffsets: undefined }
    const isMirrored = this.#mirrored.get(target)
    for await (const group of recordGroups(target.file, target.batchBytesMax)) {
      this.#options.signal.throwIfAborted()
      const states = await journal.statesOf(target, group[0]?.offset ?? 0, group.at(-1)?.offset ?? 0)
      const missing: OutgoingRecord[] = []
      for (const record of group) {
        if (this.#skips(record)) continue
        const state = isMirrored?.(record) ? 'written' : states.get(record.digest)
        if (state === undefined) missing.push(record)
        else if (state === 'written') result.present++
        else {
          result.uncertain++
          result.uncertainOffsets = { first: result.uncertainOffsets?.first ?? record.offset, last: record.offset }
        }
      }
      if (missing.length > 0) await send(missing)
      result.produced += missing.length
    }
    return result
  }

  async *#unskipped(targets: readonly Target[]): AsyncGenerator<OutgoingRecord> {
    for (const { file, batchBytesMax } of targets)
      for await (const group of recordGroups(file, batchBytesMax)) yield* group.filter(record => !this.#skips(record))
  }

  #skips({ transaction }: OutgoingRecord): boolean {
    const { skipsTransactions = false, except } = this.#options
    return skipsTransactions && transaction !== undefined && !except?.has(transaction)
  }

  async #send(
    { producer, journal }: { readonly producer: FencedProducer; readonly journal: Journal },
    target: Target,
    records: readonly OutgoingRecord[],
  ): Promise<void> {
    const batch = batchOf(records)
    const searchFrom = await offsetOf(this.#cluster, target, 'latest')
    const untilMs = systemClock.monotonicMs() + SEND_WITHIN_MS
    const entry = await journal.begin(producer, { ...target, stamp: producer.nextStamp(target), searchFrom }, records)
    this.#sent.set(entry.id, { target, records: records.length })
    try {
      await producer.append(target, batch, untilMs)
    } catch (cause) {
      if (!(cause instanceof BatchRefused)) throw cause
      await journal.settle(producer, entry, 'absent')
      const offsets = `offsets ${entry.firstOffset} to ${entry.lastOffset}`
      throw new Error(`${target.file.path}, ${offsets}: ${cause.message}. Then run the command again`, { cause })
    }
    await journal.settle(producer, entry, 'written')
    this.#failingSinceMs = undefined
  }

  #writtenByRun(journal: Journal, target: Target): number {
    const sent = journal.entries(target).flatMap(({ id, state }) => (state === 'written' && this.#sent.get(id)) || [])
    return sent.reduce((sum, batch) => sum + (batch.target === target ? batch.records : 0), 0)
  }
}

/** The entries that an interrupted run has left. Several exports can have the same partition. */
const sentEntries = (journal: Journal, targets: readonly Target[]): ReadonlySet<Entry> =>
  new Set(targets.flatMap(target => journal.entries(target)).filter(({ state }) => state === 'sent'))
