/**
 * The data path of one partition: takes a fetch response into the mirror's log. `MirrorPartition` calls it, and handles
 * its interruptions. A response passes these steps in order:
 *
 * 1. `verify` drops a response that no longer continues the log. It holds back what a progress topic may not show yet,
 *    and checks each batch. If a steady spell brings nothing new, `confirm` replaces all further steps.
 * 2. `admit` lets the gap guard look for markers and tombstones that an offset gap may hide.
 * 3. `follow` reports to the log that the source has its end offset, which ends a consent to fillers.
 * 4. `recordEpochs` makes a new source epoch durable before its first batch is appended.
 * 5. `append` appends the batches at the expected offset, and `count` adds them to the metrics.
 * 6. `trim` raises the log start offset to follow the source's.
 * 7. `conclude` updates the lag, and begins or continues a steady spell. If `verify` has refused a batch, the mirror
 *    fails only here, so the log has the batches before it.
 *
 * Each step calls the next. A response needs a promise only from the first step on that has to wait.
 */

import type { Backoff } from '../../core/async/backoff.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { MaybePromise } from '../../core/async/maybe-promise.ts'
import type { Suspensions } from '../../core/async/suspensions.ts'
import { bytesBetween } from '../../kafka/protocol/batches/batch-layout.ts'
import { committedBatches } from '../../kafka/protocol/batches/committed-batches.ts'
import type { AppendResult, FetchedBatches, IsolationLevel, MirrorLogState, SinkDecision } from '../ports/index.ts'
import type { MirrorTopicError } from '../state/records/mirror-topic-state.ts'
import type { Admission, GapGuard, GapGuardOptions } from './gaps/gap-guard.ts'
import { followLogStart, type LogStartParts } from './log-start.ts'
import { assertAppended } from './partition/append-batches.ts'
import type { EpochLedger } from './partition/epoch-ledger.ts'
import type { ProgressGate } from './partition/progress-gate.ts'
import type { TransactionalIds } from './partition/transactional-ids.ts'
import { type VerifyContext, verifyBatches } from './partition/verify-batches.ts'
import { isQuiet, SteadySpell } from './steady-spell.ts'
import type { TransientErrors } from './transient-errors.ts'

export interface DataPathOptions extends LogStartParts, Pick<GapGuardOptions, 'copies'> {
  readonly isolation: IsolationLevel
  readonly ledger: EpochLedger
  readonly transactionalIds: TransactionalIds
  /** Applies while the topic is a progress topic. */
  readonly gate: ProgressGate
  readonly topicErrors: Pick<TransientErrors, 'onResponse'>
  readonly suspensions: Suspensions
  readonly clock: Clock
}

/** The ways in which a response leaves the path early. */
export interface Interruptions {
  /** The log could not be reclaimed from another leader. */
  readonly delayed: (error: unknown) => SinkDecision
  /** A step has failed. */
  readonly notAppended: (error: unknown) => Promise<SinkDecision>
  /** A batch must not be appended. */
  readonly refused: (refusal: { error: MirrorTopicError; reason: string }) => Promise<SinkDecision>
  /** The Kafka brokers end below this node's tail. */
  readonly lostByBrokers: (response: FetchedBatches) => Promise<SinkDecision>
}

/** A verified response on its way into the log. */
interface Arrival extends Admission {
  /** The response, without the batches that the progress gate holds back. */
  readonly batches: FetchedBatches
  readonly context: VerifyContext
  /** True if it continues a steady spell, so that the gap guard has nothing to do. */
  readonly isRoutine: boolean
}

type Step<T> = (this: DataPath, arrival: Arrival, result: T) => MaybePromise<SinkDecision>

export class DataPath {
  /**
   * The source's log start offset, if it lies inside the next batch. A fetch at the mirror's log end would then be out
   * of range.
   */
  fetchFrom = 0
  readonly #options: DataPathOptions
  readonly #gaps: GapGuard
  /** The path resets it when the log makes progress. */
  readonly #backoff: Pick<Backoff, 'reset'>
  readonly #interruptions: Interruptions
  readonly #endsAnywhere: boolean
  #spell: SteadySpell | undefined

  constructor(options: DataPathOptions, gaps: GapGuard, backoff: Pick<Backoff, 'reset'>, interruptions: Interruptions) {
    this.#options = options
    this.#gaps = gaps
    this.#backoff = backoff
    this.#interruptions = interruptions
    this.#endsAnywhere = options.copies.comparison === 'record'
  }

  deliver(response: FetchedBatches): MaybePromise<SinkDecision> {
    const reclaiming = this.#options.log.reclaim()
    return reclaiming?.then(this.#verify.bind(this, response), this.#interruptions.delayed) ?? this.#verify(response)
  }

  /** The next response passes every step. */
  endSpell(): void {
    this.#spell = undefined
  }

  /** As `endSpell`. After an interruption, the gap guard also cannot rely on its earlier checks. */
  forgetChecks(): void {
    this.#gaps.reset()
    this.#spell = undefined
  }

  #verify(response: FetchedBatches): MaybePromise<SinkDecision> {
    const { log, ledger, metrics, rules, gate, suspensions, clock } = this.#options
    const before = log.state()
    if (before.lostRange) return this.#interruptions.lostByBrokers(response)
    // The log has changed since this fetch was sent, so the response is dropped and fetched again.
    if (response.fetchOffset !== Math.max(before.logEndOffset, this.fetchFrom)) return 'continue'
    if (response.unchangedAtMs !== undefined) metrics.unchanged(response.unchangedAtMs)
    const isSteady = this.#isSteady(response, before)
    if (isSteady && isQuiet(response, before) && !rules.cutRange(metrics.partition))
      return this.#confirm(response, before)
    const admitted = rules.isProgressTopic ? gate.admitted(response) : response.records
    if (!admitted) {
      const { retryAfterMs, reason } = gate.wait(response.records, clock.monotonicMs())
      this.#responded(response, before)
      metrics.transientError = reason
      return { retryAfterMs }
    }
    const batches = admitted === response.records ? response : { ...response, records: admitted }
    const context = {
      wantedOffset: before.logEndOffset,
      logIsEmpty: before.isEmpty && before.logStartOffset === before.logEndOffset,
      endsAnywhere: this.#endsAnywhere,
      lastSourceEpoch: ledger.lastEpoch(before.logEndOffset),
    }
    const verified = verifyBatches(batches.records, context)
    const logEndOffset = context.logIsEmpty ? undefined : before.logEndOffset
    const { transactionalIds } = this.#options
    const timeMs = suspensions.wallTimeOf(response.receivedMs)
    metrics.writers.note(batches.records, verified, { logEndOffset, timeMs, transactionalIds })
    const records = bytesBetween(batches.records, 0, verified.bytes)
    const isRoutine = isSteady && !verified.hasGaps && verified.nextOffset >= response.highWatermark
    const arrival = { batches, context, before, verified, records, isRepaired: false, isRoutine }
    return this.#run(arrival, this.#admit)
  }

  /** Ends the spell unless the response continues it. */
  #isSteady(response: FetchedBatches, log: MirrorLogState): boolean {
    const { rules } = this.#options
    if (this.#spell?.continuesWith(response, log, rules.recentCompaction(response.receivedMs)))
      return !this.#spell.isDue(response)
    this.#spell = undefined
    return false
  }

  /** The only steps that have work if a steady spell brings nothing new. */
  #confirm(response: FetchedBatches, state: MirrorLogState): MaybePromise<SinkDecision> {
    const following = this.#options.log.onFollowing()
    if (following) {
      this.#spell = undefined
      return following.then(this.#verify.bind(this, response), this.#interruptions.notAppended)
    }
    this.#responded(response, state)
    return 'continue'
  }

  /** Runs a step and those that it calls, and turns their errors into a decision. */
  #run<T>(arrival: Arrival, step: Step<T>, result?: T): MaybePromise<SinkDecision> {
    try {
      return step.call(this, arrival, result as T)
    } catch (error) {
      return this.#interrupted(arrival, error)
    }
  }

  #after<T>(work: Promise<T>, arrival: Arrival, step: Step<T>): Promise<SinkDecision> {
    return work.then((this.#run<T>).bind(this, arrival, step), this.#interrupted.bind(this, arrival))
  }

  /** Under read_committed, the gap guard and the log see a source without transactions. */
  #admit(arrival: Arrival): MaybePromise<SinkDecision> {
    let { batches } = arrival
    if (this.#options.isolation === 'read_committed') {
      arrival.records = committedBatches(arrival.records, batches.abortedBatches, arrival.before.logEndOffset)
      // Compaction stops at the last stable offset, so a mirror that has reached it can miss nothing.
      if (batches.lastStableOffset !== batches.highWatermark)
        batches = { ...batches, highWatermark: batches.lastStableOffset }
    }
    const admitting = arrival.isRoutine ? undefined : this.#gaps.admit(batches, arrival)
    if (!admitting) return this.#follow(arrival)
    // An audit can take minutes, and the lag must show meanwhile.
    this.#options.metrics.lag.seen(arrival.batches)
    return this.#after(admitting, arrival, this.#follow)
  }

  #follow(arrival: Arrival): MaybePromise<SinkDecision> {
    const { log, metrics } = this.#options
    // An append can fill an offset gap for minutes, and the lag must show meanwhile.
    metrics.lag.seen(arrival.batches)
    const following = log.onFollowing()
    return following ? this.#after(following, arrival, this.#recordEpochs) : this.#recordEpochs(arrival)
  }

  #recordEpochs(arrival: Arrival): MaybePromise<SinkDecision> {
    const { ledger } = this.#options
    const { before, records, context } = arrival
    const { newEpochs } = arrival.isRepaired ? verifyBatches(records, context) : arrival.verified
    if (ledger.covers(newEpochs, before)) return this.#append(arrival)
    return this.#after(ledger.extend(newEpochs, before), arrival, this.#append)
  }

  #append(arrival: Arrival): MaybePromise<SinkDecision> {
    const { batches, before, records } = arrival
    const { hasGaps, nextOffset } = arrival.verified
    // A new leader may not have replayed the newest cut until it has written to the ledger.
    assertKeepsCut(this.#options, hasGaps ? nextOffset : 0, batches.leaderEpoch)
    if (records.length === 0) return this.#trim(arrival)
    const expected = { expectedEndOffset: before.logEndOffset, leaderEpoch: before.leaderEpoch, nextOffset }
    const result = this.#options.log.append(records, expected)
    return result instanceof Promise ? this.#after(result, arrival, this.#count) : this.#count(arrival, result)
  }

  #count(arrival: Arrival, result: AppendResult): MaybePromise<SinkDecision> {
    const { metrics } = this.#options
    const { batches, records, verified } = arrival
    assertAppended(result)
    metrics.sourceLeaderEpoch = batches.leaderEpoch
    metrics.mirrored(records, verified, batches.receivedMs)
    return this.#trim(arrival)
  }

  #trim(arrival: Arrival): MaybePromise<SinkDecision> {
    const { log } = this.#options
    const state = log.state()
    const raising = followLogStart(this.#options, arrival.batches.logStartOffset, arrival.batches.highWatermark, state)
    return raising ? this.#after(raising, arrival, this.#conclude) : this.#conclude(arrival, state)
  }

  #conclude({ batches, verified, isRoutine }: Arrival, state: MirrorLogState): MaybePromise<SinkDecision> {
    this.#responded(batches, state)
    if (verified.refusal) return this.#interruptions.refused(verified.refusal)
    if (this.#spell) this.#spell.endOffset = state.logEndOffset
    if (isRoutine) return 'continue'
    this.#backoff.reset()
    const { rules } = this.#options
    if (this.#gaps.isSettled)
      this.#spell ??= new SteadySpell(batches, state, rules.recentCompaction(batches.receivedMs))
    else this.#spell = undefined
    this.#spell?.checked(batches)
    return 'continue'
  }

  #interrupted({ batches, before }: Arrival, error: unknown): Promise<SinkDecision> {
    const { log, metrics } = this.#options
    // The reported lag must keep growing while the mirror cannot append.
    metrics.lag.seen(batches)
    // A backlog with many offset gaps is appended in many steps, and an error may end each attempt.
    if (log.state().logEndOffset > before.logEndOffset) this.#backoff.reset()
    return this.#interruptions.notAppended(error)
  }

  #responded(response: FetchedBatches, state: MirrorLogState): void {
    const { highWatermark, lastStableOffset, logStartOffset, leaderEpoch, receivedMs } = response
    const { isolation, metrics, topicErrors, suspensions } = this.#options
    const { logEndOffset } = state
    const isHeldBack =
      isolation === 'read_committed' && lastStableOffset <= logEndOffset && logEndOffset < highWatermark
    metrics.onResponse(response, state, suspensions.wallTimeOf(receivedMs), isHeldBack)
    metrics.sourceLeaderEpoch = leaderEpoch
    metrics.sourceLogStart = Math.max(0, logStartOffset)
    topicErrors.onResponse(metrics.partition)
  }
}

/**
 * A log that has lost a part of its cut would look intact if it fetched other records for that part. That can happen
 * with offset gaps, which lie below `gapsEnd`, or with another leader at the source. The log then waits until the link
 * coordinator has given up the cut.
 */
export function assertKeepsCut({ log, metrics, rules }: DataPathOptions, gapsEnd: number, leaderEpoch?: number): void {
  const cut = rules.cutRange(metrics.partition)
  const mayDiffer = cut !== undefined && (gapsEnd > cut.start || (leaderEpoch ?? cut.sourceEpoch) !== cut.sourceEpoch)
  metrics.cannotRefillCut = mayDiffer && log.state().logEndOffset < cut.end
  if (metrics.cannotRefillCut) throw new Error('the source may no longer have the records of the torn cut')
}
