/** The MirrorLog of client mode: turns the engine's calls into batches, fillers and markers at the cursor. */

import { sleep } from '../../../../core/async/clock.ts'
import type { MaybePromise, Pending } from '../../../../core/async/maybe-promise.ts'
import { SerialQueue } from '../../../../core/async/serial-queue.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Logger } from '../../../../core/logger.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import type { StartEvidence } from '../../../../core/vocabulary/evidence.ts'
import { hasErrorCode } from '../../../../kafka/client/broker-error.ts'
import { BatchError } from '../../../../kafka/protocol/batches/batch-error.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import type {
  AppendResult,
  LogSupervisor,
  MirrorLog,
  MirrorLogState,
  SourceStart,
} from '../../../../link/ports/index.ts'
import { APPENDED } from '../../../../link/ports/index.ts'
import { tombstoneFillers } from '../records/fillers.ts'
import type { Fillers } from '../records/merge-writes.ts'
import { asOneBatch } from '../records/merge-writes.ts'
import { type BatchWrite, type GapWrite, type PlannedWrite, planWrites } from '../records/plan-writes.ts'
import type { BatchMerger } from './batch-merger.ts'
import { EmptyTransactions, type EmptyTransactionsOptions } from './empty-transactions.ts'
import { GapMarkers, type GapMarkersOptions } from './gap-markers.ts'
import { KeylessRecords } from './keyless-records.ts'
import { ReplicatedLog } from './leader-log.ts'
import { type LogCursor, MustWait } from './log-cursor.ts'
import { produce, produceOne } from './produce-run.ts'
import { returnedFillersEnd, type StartFill } from './start-fill.ts'
import { searchableStart, wouldRoll } from './time-search.ts'
import { damageOf, isFatal, isRefused, LogDamaged, WriteRefused } from './write-failures.ts'
import { MARKERS_MAX } from './write-requests.ts'
import type {
  FillPolicy,
  FinishedLog,
  FinishOptions,
  WriterMembership,
  WriterStore,
  WriterTopics,
} from './writer-ports.ts'

export interface PartitionWriterOptions extends GapMarkersOptions, EmptyTransactionsOptions {
  readonly membership: WriterMembership
  readonly store: Pick<WriterStore, 'refresh'>
  readonly topics: WriterTopics
  readonly fillPolicy: (topicId: Uuid) => FillPolicy
  readonly startFill: StartFill
  readonly merger: BatchMerger
  readonly logger: Logger
}

const POLICY_CHANGE_MS = 30_000
/** Kafka's default `max.message.bytes`. */
const BATCH_BYTES_DEFAULT = 1_048_588
/** A fetch response has this many batches of a partition only if they are small, and the mirror is behind. */
const SMALL_BATCHES_MIN = 32
/** A longer run gains more from a connection of its own than from sharing a request. */
const LIVE_BYTES_MAX = 32 * 1024
/** How long a marker that holds the log start offset back is not checked again. */
const HELD_BACK_MS = 30_000
/** Longer than the wait for the lease of a lost node. */
const SLOW_RECLAIM_MS = 10_000
/** Markers are much slower than fillers, so a mirror that skipped more with them would be overtaken again. */
const SKIPPED_MARKERS_MAX = 100_000
const GZIP_FALLBACK = "the destination refuses the source's compression type, so batches are recompressed with gzip"

type Signal = AbortSignal | undefined
type Ended = (result: MaybePromise<AppendResult>) => void
type AppendOptions = Parameters<MirrorLog['append']>[1]

function isLive(run: readonly (PlannedWrite | Fillers)[], batchBytesMax: number): run is readonly BatchWrite[] {
  const bytes = run.reduce((sum, write) => sum + (write.kind === 'batch' ? write.bytes.length : Infinity), 0)
  return bytes <= Math.min(LIVE_BYTES_MAX, batchBytesMax)
}

export class PartitionWriter extends ReplicatedLog implements MirrorLog {
  readonly #cursor: LogCursor
  readonly #options: PartitionWriterOptions
  readonly #markers: GapMarkers
  readonly #transactions: EmptyTransactions
  readonly #keyless: KeylessRecords
  readonly #queue = new SerialQueue()
  readonly #adoption: string | undefined
  #supervisor: LogSupervisor | undefined
  #isWaiting = false
  #fillingTo: number | undefined
  /** Set once the destination has refused another codec. Every Kafka client reads gzip. */
  #codec: 'gzip' | undefined
  /** The log end at the last poll. */
  #polledEnd = -1
  /** `max.message.bytes`, and the `configsVersion` in which it was read. */
  #bytesMax = 0
  #bytesMaxIn = -1
  #refusedSinceMs: number | undefined
  #heldBack: { readonly offset: number; readonly untilMs: number } | undefined

  constructor(cursor: LogCursor, options: PartitionWriterOptions) {
    super(cursor.log)
    this.#cursor = cursor
    this.#options = options
    this.#adoption = JSON.stringify(cursor.facts.get('adopted'))
    this.#markers = new GapMarkers(cursor, options)
    this.#transactions = new EmptyTransactions(cursor, options)
    this.#keyless = new KeylessRecords(cursor.log, options)
  }

  /** True if the mirror is stopped, or its topic is deleted. */
  get isObsolete(): boolean {
    const { log, facts } = this.#cursor
    return facts.get('finished') !== undefined || this.#options.topics.isDeleted(log.topicId)
  }

  /** True if the topic has become a mirror again. The position of this writer is then that of the earlier mirror. */
  get isSuperseded(): boolean {
    return this.#adoption !== JSON.stringify(this.#cursor.facts.get('adopted'))
  }

  get needsSeal(): boolean {
    const { isLocated, needsSeal, log } = this.#cursor
    return isLocated && needsSeal && this.#options.fillPolicy(log.topicId).gaps === 'markers'
  }

  override state(): MirrorLogState {
    const { log, isLocated, end } = this.#cursor
    // A refresh can see a batch before its response has been checked.
    const state = isLocated ? log.stateAt(end) : log.state()
    return this.#fillingTo === undefined ? state : { ...state, fillingTo: this.#fillingTo }
  }

  override async settle(): Promise<MirrorLogState> {
    await this.#queue.idle()
    return this.#cursor.isLocated ? this.state() : await this.refresh()
  }

  supervise(supervisor: LogSupervisor): void {
    this.#supervisor = supervisor
    // The metrics show the progress of `startAt`.
    supervisor.attach()
  }

  reclaim(): Pending {
    if (this.#queue.length > 0 || !this.#isPrepared(this.#supervisor)) return this.#reclaim()
    this.#setWaiting(false)
    return undefined
  }

  async #reclaim(): Promise<void> {
    // The end is read over the network. Nothing is fetched meanwhile, so the lag would stay at 0.
    const slow = this.#options.clock.after(SLOW_RECLAIM_MS, () => this.#setWaiting(true))
    await this.#supervised(supervisor => this.#prepare(supervisor)).finally(() => slow.cancel())
    this.#setWaiting(false)
  }

  #setWaiting(isWaiting: boolean): void {
    if (isWaiting || this.#isWaiting) this.#supervisor?.setWaiting(isWaiting)
    this.#isWaiting = isWaiting
  }

  startAt(offset: number): Promise<MirrorLogState> {
    return this.#supervised(async supervisor => {
      await this.#prepare(supervisor)
      if (offset <= this.#cursor.end) return
      await this.#enterGap(supervisor)
      if (!this.state().isEmpty) return await this.#fillGap(offset, supervisor)
      if (this.#cursor.end > 0) await this.#assertFillersAccepted()
      // The source's log start offset can move on during the fill.
      await this.#cursor.facts.save('acceptsFillers', true)
      // Deleted markers stay in the active segment. A new one keeps them from ending searches for older records.
      const fillersEnd = this.#needsLeadingMarker ? offset - 1 : offset
      if (fillersEnd > this.#cursor.end) {
        await this.#options.startFill.begin(this.#cursor, fillersEnd)
        await this.#completeStart(fillersEnd, supervisor?.signal, await supervisor?.sourceStartAt(offset))
      }
      if (fillersEnd < offset) await this.#fillGap(offset, supervisor)
    })
  }

  get #needsLeadingMarker(): boolean {
    const { facts, log, end } = this.#cursor
    return end > 0 && facts.hasMarkers && this.#options.fillPolicy(log.topicId).gaps !== 'none'
  }

  async assertMaySkip(): Promise<void> {
    await this.#supervised(() => this.#assertFillersAccepted())
  }

  mayLeaveGap(offsets: number): boolean {
    return offsets <= SKIPPED_MARKERS_MAX && this.#options.fillPolicy(this.#cursor.log.topicId).gaps !== 'none'
  }

  onFollowing(): Promise<void> | undefined {
    const { facts } = this.#cursor
    return facts.isRoutine ? undefined : facts.get('acceptsFillers') && facts.remove('acceptsFillers')
  }

  async #assertFillersAccepted(): Promise<void> {
    const { log, facts, end } = this.#cursor
    if (this.#options.fillPolicy(log.topicId).acceptsFillers) return
    await this.#options.store.refresh()
    if (facts.get('acceptsFillers')) return
    throw new WriteRefused(
      `the source has deleted records from offset ${end} on before they were mirrored. Skipping them takes ` +
        "fillers, which running consumers can receive as messages. Stop the mirror's consumers, resume it " +
        'with --accept-fillers, and start them when it is HEALTHY',
    )
  }

  raiseLogStart(offset: number, evidence: StartEvidence, { isBehind } = { isBehind: false }): Promise<MirrorLogState> {
    return this.#supervised(async supervisor => {
      await this.#prepare(supervisor)
      const { logStartOffset, logEndOffset } = this.state()
      const { hasMarkers } = this.#cursor.facts
      const target = Math.min(offset, hasMarkers && isBehind ? logEndOffset - 1 : logEndOffset)
      if (target <= logStartOffset) return
      const start = target < logEndOffset && hasMarkers ? await this.#searchable(target) : target
      if (start > logStartOffset) await this.#deleteBelow(start, evidence)
    })
  }

  /** A change of the cleanup policy can pass through `compact`, under which the broker refuses for a moment. */
  async #deleteBelow(offset: number, evidence: StartEvidence): Promise<void> {
    try {
      await this.#cursor.deleteBelow(offset, evidence)
      this.#refusedSinceMs = undefined
    } catch (error) {
      if (!(error instanceof WriteRefused)) throw error
      const nowMs = this.#options.clock.monotonicMs()
      this.#refusedSinceMs ??= nowMs
      throw nowMs - this.#refusedSinceMs < POLICY_CHANGE_MS ? new Error(error.message) : error
    }
  }

  /** The engine repeats its request with every fetch response while a marker holds the log start offset back. */
  async #searchable(offset: number): Promise<number> {
    const nowMs = this.#options.clock.monotonicMs()
    if (this.#heldBack?.offset === offset && nowMs < this.#heldBack.untilMs) return 0
    const start = await searchableStart(this.#cursor.log, offset)
    if (start < offset) this.#heldBack = { offset, untilMs: nowMs + HELD_BACK_MS }
    return start
  }

  append(batches: Buffer, options: AppendOptions): MaybePromise<AppendResult> {
    return this.#queue.runUntilEnd(
      this.#prepareAndAppend.bind(this, batches, options, this.#supervisor),
      this.#notAppended,
    )
  }

  #prepareAndAppend(
    batches: Buffer,
    options: AppendOptions,
    supervisor: LogSupervisor | undefined,
    ended: Ended,
  ): void {
    if (this.#isPrepared(supervisor)) this.#append(batches, options, supervisor, ended)
    else ended(this.#appendAfterPrepare(batches, options, supervisor))
  }

  async #appendAfterPrepare(
    batches: Buffer,
    options: AppendOptions,
    supervisor: LogSupervisor | undefined,
  ): Promise<AppendResult> {
    await this.#prepare(supervisor)
    return await new Promise(ended => this.#append(batches, options, supervisor, ended))
  }

  #append(batches: Buffer, options: AppendOptions, supervisor: LogSupervisor | undefined, ended: Ended): void {
    const { expectedEndOffset: fromOffset, nextOffset } = options
    const { end } = this.#cursor
    if (end !== fromOffset) throw new Error(`the log ends at offset ${end}, not at ${fromOffset}`)
    const isolatesFirst =
      end > 0 && this.#cursor.log.stateAt(end).isEmpty && wouldRoll(batches, this.#config.bind(this))
    const batchBytesMax = this.#batchBytesMax()
    const writes = planWrites(batches, { fromOffset, nextOffset, batchBytesMax, isolatesFirst })
    const single =
      !isolatesFirst && isLive(writes, batchBytesMax) && asOneBatch(writes, { batchBytesMax, codec: this.#codec })
    if (!single)
      return ended(this.#writeAll(isolatesFirst ? [writes.slice(0, 1), writes.slice(1)] : [writes], supervisor))
    produceOne(this.#cursor, single, { traffic: 'live', signal: supervisor?.signal }, APPENDED, ended)
  }

  /** The writes of one part can be merged. */
  async #writeAll(parts: readonly PlannedWrite[][], supervisor: LogSupervisor | undefined): Promise<AppendResult> {
    for (const part of parts) await this.#write(part, supervisor)
    return APPENDED
  }

  readonly #notAppended = async (cause: unknown): Promise<AppendResult> => {
    const error: unknown = await this.#keyless.errorOf(cause).catch(thrown => thrown)
    const reason = messageOf(error)
    if (this.#changesCodec(error)) return { kind: 'retry', reason: GZIP_FALLBACK, retryWithinMs: 0 }
    if (error instanceof LogDamaged) return { kind: 'fatal', reason, isForeignWrite: true }
    if (isFatal(error) || error instanceof BatchError) return { kind: 'fatal', reason }
    return { kind: 'retry', reason: reason + this.#denial(error), retryWithinMs: this.#retryWithinMs(error) }
  }

  #denial(error: unknown): string {
    if (!hasErrorCode(error, ErrorCode.TOPIC_AUTHORIZATION_FAILED)) return ''
    const denial = this.#options.topics.denialOf(this.#cursor.log.topicId)
    return denial === undefined ? '' : `, because ${denial}`
  }

  #changesCodec(error: unknown): boolean {
    const isRefused = error instanceof WriteRefused && hasErrorCode(error.cause, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
    if (!isRefused || this.#codec) return false
    const { topics, logger } = this.#options
    const { topicId, partition } = this.#cursor.log
    logger.warn(GZIP_FALLBACK, { topic: topics.routeOf(topicId, partition)?.topic, partition })
    this.#codec = 'gzip'
    return true
  }

  /** With a backoff longer than a lease, a node whose leases are short would miss every one of them. */
  #retryWithinMs(error: unknown): number | undefined {
    const { membership } = this.#options
    if (error instanceof MustWait) return Math.ceil(error.waitMs)
    return membership.hasLease() ? undefined : Math.ceil(membership.leaseMs / 2)
  }

  /**
   * Checks an idle log for foreign writes, and a log with a new leader epoch for returned fillers. The next append meets
   * a transient error again, and reports it.
   */
  poll(): void {
    const cursor = this.#cursor
    if (this.#supervisor?.signal.aborted !== false) return
    const isIdle = this.#queue.length === 0 && cursor.end === this.#polledEnd
    this.#polledEnd = cursor.end
    if (isIdle || cursor.hasNewEpoch)
      this.#supervised(async supervisor => {
        if (cursor.hasNewEpoch) cursor.forgetPosition()
        if (cursor.isLocated) await cursor.poll()
        if (!this.#isPrepared(supervisor)) await this.#prepare(supervisor)
      }).catch(() => {})
    this.#keyless.resumeCompaction()?.catch(() => {})
  }

  drain(): Promise<boolean> {
    return this.#cursor.drain()
  }

  finish(options: FinishOptions): Promise<FinishedLog> {
    const { signal } = options
    return this.#queue.run(async () => {
      const { facts } = this.#cursor
      await this.#cursor.load(signal)
      for (;;) {
        signal?.throwIfAborted()
        try {
          const finished = facts.get('finished') ?? (await this.#finalLog(options))
          if (!facts.get('finished')) await facts.save('finished', finished)
          return finished
        } catch (error) {
          if (!(error instanceof MustWait)) throw error
          await sleep(this.#options.clock, error.waitMs, signal)
        }
      }
    })
  }

  async #finalLog({ startOffset, isCaughtUp = false, signal }: FinishOptions): Promise<FinishedLog> {
    const cursor = this.#cursor
    let damage: string | undefined
    let isClosed = false
    try {
      if (cursor.facts.get('transactions')) await this.#transactions.fence(signal)
      cursor.forgetPosition()
      await cursor.locate()
      damage = await this.#finishStart(startOffset, signal).then(
        () => undefined,
        error => this.#giveUpStart(error),
      )
      // A promote takes no offset. If this node has not mirrored yet, the previous owner may have read on meanwhile.
      isClosed = isCaughtUp ? cursor.refusesRepeats && this.#uncomparedFrom() === undefined : await this.#seal()
    } catch (error) {
      // A failover must be possible whatever has happened to the log.
      if (!(error instanceof LogDamaged)) throw error
      damage = error.message
    }
    if (!isClosed && !cursor.isSettled) throw new MustWait(cursor.lateMs)
    cursor.permit()
    return { endOffset: cursor.mirroredEnd, damage, uncomparedFrom: this.#uncomparedFrom() }
  }

  async #finishStart(startOffset: number, signal: Signal): Promise<void> {
    const cursor = this.#cursor
    const pending = cursor.facts.get('startOffset')
    if (pending === undefined) {
      const fillersEnd = await returnedFillersEnd(cursor)
      if (fillersEnd !== undefined) await cursor.deleteBelow(fillersEnd, { reason: 'fillers', fillersEnd })
      if (cursor.end >= startOffset || !cursor.log.state().isEmpty) return
      await this.#options.startFill.begin(cursor, startOffset)
      return await this.#completeStart(startOffset, signal)
    }
    const offset = Math.min(pending, Math.max(startOffset, cursor.end))
    // Late fillers would land above the deleted ones.
    if (offset < pending && !cursor.isSettled) throw new MustWait(cursor.lateMs)
    await this.#completeStart(offset, signal)
  }

  /** A refusal does not end by itself, so the stop goes on with the log as it is. Resolves to what is wrong with it. */
  async #giveUpStart(error: unknown): Promise<string> {
    if (!isRefused(error)) throw error
    const cursor = this.#cursor
    await cursor.locate()
    const end = cursor.facts.get('startOffset') === undefined ? ((await returnedFillersEnd(cursor)) ?? 0) : cursor.end
    const fillers =
      end > this.state().logStartOffset
        ? `. Consumers can read fillers until you delete the records below offset ${end} (kafka-delete-records.sh)`
        : ''
    return `the destination refused to move the log to the source's start offset: ${messageOf(error)}${fillers}`
  }

  /** Resolves to false if only time can end the late batches, because this node cannot write markers. */
  async #seal(): Promise<boolean> {
    const cursor = this.#cursor
    if (!cursor.needsSeal) return true
    if (this.#options.fillPolicy(cursor.log.topicId).gaps !== 'markers') return false
    await cursor.seal().catch(error => {
      if (!isRefused(error)) throw error
    })
    return !cursor.needsSeal
  }

  /** Runs a call that has no result for a fatal error, and reports such an error to the supervisor. */
  async #supervised(work: (supervisor: LogSupervisor | undefined) => Promise<void>): Promise<MirrorLogState> {
    const supervisor = this.#supervisor
    try {
      await this.#queue.run(() => work(supervisor))
      return this.state()
    } catch (error) {
      if (isFatal(error)) supervisor?.fail(error.message, error instanceof LogDamaged)
      throw error
    }
  }

  /** True if `#prepare` would do nothing. */
  #isPrepared(supervisor: LogSupervisor | undefined): boolean {
    const { isCurrent, uncomparedFrom, facts } = this.#cursor
    if (!isCurrent || uncomparedFrom !== undefined || supervisor?.signal.aborted) return false
    return facts.isRoutine || (facts.get('finished') === undefined && facts.get('startOffset') === undefined)
  }

  /** Resolves when the cursor is at the end of a log that is an exact copy. */
  async #prepare(supervisor: LogSupervisor | undefined): Promise<void> {
    const cursor = this.#cursor
    supervisor?.signal.throwIfAborted()
    await cursor.load(supervisor?.signal)
    if (cursor.facts.get('finished')) throw new Error('the mirror has been stopped')
    await cursor.locate()
    const pending = cursor.facts.get('startOffset')
    if (pending !== undefined)
      await this.#completeStart(pending, supervisor?.signal, await supervisor?.sourceStartAt(pending))
    try {
      const fillersEnd = await returnedFillersEnd(cursor)
      if (fillersEnd !== undefined) await this.#deleteBelow(fillersEnd, { reason: 'fillers', fillersEnd })
      const fromOffset = this.#uncomparedFrom()
      const difference = fromOffset === undefined || !supervisor ? undefined : await supervisor.compareTail(fromOffset)
      if (difference !== undefined)
        throw damageOf(`the end of the mirror, from offset ${fromOffset} on, differs from the source: ${difference}`)
    } catch (error) {
      // The next attempt must repeat both steps, with a new log start offset: the operator may have deleted records.
      cursor.forgetPosition()
      throw error
    }
    if (supervisor) cursor.uncomparedFrom = undefined
  }

  #uncomparedFrom(): number | undefined {
    const { mirroredEnd, uncomparedFrom = mirroredEnd } = this.#cursor
    const offset = Math.max(this.state().logStartOffset, uncomparedFrom)
    return offset < mirroredEnd ? offset : undefined
  }

  #config(key: string): string | null | undefined {
    return this.#options.topics.config(this.#cursor.log.topicId, key)
  }

  /** A stop has no `start`, because it must not need the source. */
  async #completeStart(offset: number, signal: Signal, start?: SourceStart): Promise<void> {
    const { timestamp: sourceTimestamp = -1, mayBeGap = false } = start ?? {}
    const mayPrecedeMarker = mayBeGap && !this.#usesTombstones
    const config = (key: string) => this.#config(key)
    const fill = { offset, sourceTimestamp, mayPrecedeMarker, batchBytesMax: this.#batchBytesMax(), config, signal }
    await this.#filling(offset, () => this.#options.startFill.complete(this.#cursor, fill))
  }

  async #write(writes: readonly PlannedWrite[], supervisor: LogSupervisor | undefined): Promise<void> {
    if (writes.every(write => write.kind === 'batch')) return this.#produce(writes, supervisor?.signal)
    if (writes[0]?.kind === 'gap') await this.#enterGap(supervisor)
    const run: (BatchWrite | Fillers)[] = []
    for (const [index, write] of writes.entries()) {
      if (write.kind === 'batch') {
        run.push(write)
        continue
      }
      const tombstones = await this.#tombstones(write, writes[index + 1], writes.at(-1) ?? write)
      if (tombstones) run.push({ kind: 'fillers', batches: tombstones })
      else {
        await this.#produce(run.splice(0), supervisor?.signal)
        await this.#fillGap(write.offset + write.count, supervisor)
      }
    }
    await this.#produce(run, supervisor?.signal)
  }

  /** Appends every record up to the first one that is too large for the topic. */
  async #produce(run: readonly (BatchWrite | Fillers)[], signal: Signal): Promise<void> {
    if (run.length === 0) return
    const batchBytesMax = this.#batchBytesMax()
    let tooLarge: BatchWrite | undefined
    async function* fitting(batches: AsyncIterable<BatchWrite>): AsyncGenerator<BatchWrite> {
      for await (const batch of batches) {
        if (batch.bytes.length > batchBytesMax) {
          tooLarge = batch
          return
        }
        yield batch
      }
    }
    await this.#options.merger.send(run, { batchBytesMax, codec: this.#codec }, async (batches, count) => {
      const traffic = count >= SMALL_BATCHES_MIN ? 'small-batches' : isLive(run, batchBytesMax) ? 'live' : 'records'
      await produce(this.#cursor, fitting(batches), { traffic, signal })
      if (!tooLarge) return
      throw new WriteRefused(
        `the record at offset ${tooLarge.baseOffset} needs a batch of ${tooLarge.bytes.length} bytes, but the mirror ` +
          `topic's max.message.bytes is ${batchBytesMax}. Raise it with kafka-configs, and resume the mirror`,
      )
    })
  }

  /** An earlier attempt may have begun to fill the gap at the log end, and with another kind of filler. */
  async #enterGap(supervisor: LogSupervisor | undefined): Promise<void> {
    const cursor = this.#cursor
    const { end } = cursor
    cursor.assertMayFill()
    if (!this.#transactions.mayBeOpen) return
    await this.#transactions.fence(supervisor?.signal)
    await this.#prepare(supervisor)
    if (cursor.end !== end) throw new Error(`an earlier transaction has moved the log end to offset ${cursor.end}`)
  }

  get #usesTombstones(): boolean {
    const { log } = this.#cursor
    return this.#options.fillPolicy(log.topicId).tombstones && log.isCompacted
  }

  /** Undefined unless the policy allows tombstones in this gap. */
  async #tombstones(
    gap: GapWrite,
    next: PlannedWrite | undefined,
    last: PlannedWrite,
  ): Promise<Iterable<BatchWrite> | undefined> {
    const { facts } = this.#cursor
    if (next?.kind !== 'batch' || !this.#usesTombstones) return undefined
    await this.#cursor.register()
    if (next.maxTimestamp >= (facts.get('producer')?.createdAtMs ?? 0)) return undefined
    const tombstones = tombstoneFillers(gap, next, this.#batchBytesMax())
    // One write to the state topic covers all gaps of an append.
    if (tombstones && (facts.get('tombstonesEnd') ?? 0) < next.baseOffset)
      await facts.save('tombstonesEnd', last.kind === 'gap' ? last.offset : last.baseOffset)
    return tombstones
  }

  async #fillGap(gapEnd: number, supervisor: LogSupervisor | undefined): Promise<void> {
    const cursor = this.#cursor
    const { gaps } = this.#options.fillPolicy(cursor.log.topicId)
    if (gaps === 'none')
      throw new WriteRefused(
        `the source has no committed records at offsets ${cursor.end} to ${gapEnd - 1}, and filling offset gaps is ` +
          'turned off. Choose markers or empty transactions to fill them, and resume the mirror',
      )
    const filler = gaps === 'markers' ? this.#markers : this.#transactions
    const gapStart = cursor.end
    const fill = async () => {
      // After an unclean leader election, the log can end below the gap again.
      while (cursor.end >= gapStart && cursor.end < gapEnd) {
        supervisor?.signal.throwIfAborted()
        cursor.assertMayFill()
        await filler.step(gapEnd, supervisor?.signal)
        if (!cursor.isLocated) await this.#prepare(supervisor)
      }
    }
    await (gapEnd - cursor.end > MARKERS_MAX ? this.#filling(gapEnd, fill) : fill())
    if (cursor.end !== gapEnd) throw new Error(`the log ends at offset ${cursor.end}, not at ${gapEnd}`)
  }

  async #filling(offset: number, fill: () => Promise<void>): Promise<void> {
    this.#fillingTo = offset
    try {
      await fill()
    } finally {
      this.#fillingTo = undefined
    }
  }

  #batchBytesMax(): number {
    const version = this.#options.topics.configsVersion()
    if (version !== this.#bytesMaxIn) this.#bytesMax = Number(this.#config('max.message.bytes') ?? BATCH_BYTES_DEFAULT)
    this.#bytesMaxIn = version
    return this.#bytesMax
  }
}
