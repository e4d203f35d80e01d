/**
 * The link coordinator's recovery points of one link. A round reads the source's end offsets after the groups' commits,
 * so a mirror that holds those offsets has everything that was written before the commits.
 */

import { isDeepStrictEqual } from 'node:util'
import { mapAll } from '../../../core/async/bounded-work.ts'
import { within } from '../../../core/async/time-limit.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { PartitionEnd } from '../../../core/vocabulary/cluster-metadata.ts'
import { keepsHistory } from '../../../core/vocabulary/lost-range.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { isProgressTopic, REWIND_KEY } from '../../config/recovery-configs.ts'
import type { SourceCluster } from '../../ports/index.ts'
import { hasSourceOffsets } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { isOrdinaryLog } from '../../state/records/mirror-topic-state.ts'
import { recoveryStateRecord } from '../../state/records/record-codec.ts'
import type { RecoveryRound } from '../../state/records/recovery-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import { taskErrorOf } from '../sync-task.ts'
import { IdleTransactions } from './idle-transactions.ts'
import { MirroredOffsets, type ReportOf } from './mirrored-offsets.ts'
import { fallBack, type LostEnds, RecentEnds } from './recent-ends.ts'
import { type RecoveryPoint, recentPointOf, recoveryPointOf, roundsToKeep } from './round-list.ts'
import { readSourceEnds } from './source-ends.ts'
import { isUnmirroredId, type SelectedTopics, UNLISTED, UnmirroredTopics } from './unmirrored-topics.ts'

type Parts = Pick<
  EngineParts,
  'desired' | 'journal' | 'linkChanges' | 'destination' | 'clock' | 'coordinates' | 'logger'
>

/** By topic id. Index = partition. */
export type Offsets = ReadonlyMap<Uuid, readonly PartitionEnd[]>

interface Round extends RecoveryRound {
  readonly lagging: Set<Uuid>
  /** Of the lagging mirrors that can still reach them. `skippedMs` is the mirror's last skip before the round. */
  readonly ends: Map<Uuid, { readonly offsets: readonly PartitionEnd[]; readonly skippedMs: number }>
  /** The members that a failover's round did not read. They lack it, but do not hold the recovery point back. */
  readonly omitted: ReadonlySet<Uuid>
  /** The ends of the progress topics, which were read first. */
  readonly progress: Offsets
  /** False until the logs were compared with the round once. It names no lagging topic before that. */
  isChecked: boolean
}

interface PointsOptions {
  readonly linkId: Uuid
  readonly configs: () => LinkConfigs
  readonly reportOf: ReportOf
  readonly selectedTopics: SelectedTopics
}

interface RoundQuery {
  readonly source: SourceCluster
  readonly signal: AbortSignal
  readonly progress?: Offsets
  readonly onEnds?: (record: MirrorRecord, ends: readonly PartitionEnd[]) => void
  /** Called if the link selects a source topic that is new. */
  readonly onNewTopic?: () => void
}

/** What one coordinator's term knows. It begins with what is stored. */
interface Term {
  readonly term: number | undefined
  rounds: Round[]
  readonly recent: RecentEnds
  readonly progress: Map<Uuid, readonly PartitionEnd[]>
  /** The last time that was given to a commit or a round. */
  lastMs: number
  /** The time of the last read that found a new commit. */
  changedMs: number
  /** `renewal`: only the time has moved. */
  unsaved: 'nothing' | 'renewal' | 'change'
  savedMs: number
  refusedMs: number | undefined
}

/** An idle link stores its recovery point this often. After a restart, the age is too high by at most this. */
const RENEWAL_MS = 300_000
/** A stalled disk must not end the rounds, which a failover can use without their record. */
const FLUSH_MS = 30_000

export class RecoveryPoints {
  readonly #parts: Parts
  readonly #linkId: Uuid
  readonly #configs: () => LinkConfigs
  readonly #mirrored: MirroredOffsets
  readonly #reportOf: ReportOf
  readonly #unmirrored: UnmirroredTopics
  readonly #idle: IdleTransactions
  #term: Term | undefined

  constructor(parts: Parts, { linkId, configs, reportOf, selectedTopics }: PointsOptions) {
    this.#parts = parts
    this.#linkId = linkId
    this.#configs = configs
    this.#mirrored = new MirroredOffsets(parts, reportOf, {
      onCounted: (topicId, end) => this.#current.recent.add(topicId, end, this.#current.rounds),
    })
    this.#idle = new IdleTransactions(this.#mirrored, parts.clock)
    this.#reportOf = reportOf
    this.#unmirrored = new UnmirroredTopics(selectedTopics)
  }

  /**
   * The mirrors that a recovery point covers. A topic that was just failed over still counts, or the rest of an
   * interrupted request would ignore what that topic has lost.
   */
  members(): MirrorRecord[] {
    const configs = this.#configs()
    const oldestMs = this.#parts.clock.nowMs() - configs.must(REWIND_KEY)
    return this.#parts.desired.mirrorsOf(this.#linkId).filter(record => {
      if (isProgressTopic(configs, record.sourceTopic) || isOrdinaryLog(record.state)) return false
      return record.state !== 'STOPPED' || (record.stateTimeMs > oldestMs && wasFailedOver(record))
    })
  }

  /** The newest round that all these members hold, and that no selected topic without a mirror has records before. */
  pointOf(mirrors: readonly MirrorRecord[]): RecoveryPoint {
    const rounds = this.#roundsOf(mirrors)
    return recoveryPointOf(rounds, [...mirrors, ...this.#unmirrored.membersOf(rounds)])
  }

  /** The same without the topics that hold no round from `oldestMs` on. */
  recentPointOf(mirrors: readonly MirrorRecord[], oldestMs: number): ReturnType<typeof recentPointOf> {
    const rounds = this.#roundsOf(mirrors)
    return recentPointOf(rounds, [...mirrors, ...this.#unmirrored.membersOf(rounds)], oldestMs)
  }

  /**
   * True if the round of `pointMs` says nothing about this mirror. Times decide that only as a last resort: a mirror
   * is dated before its record is durable, and perhaps by a coordinator whose clock is behind. A round of release 0.4.0
   * has no serial, so it is not known to cover any mirror that has one.
   */
  isNewer({ serial, convertedMs, createdTimeMs }: MirrorRecord, pointMs: number): boolean {
    const round = this.#current.rounds.find(({ timeMs }) => timeMs === pointMs)
    return round && serial !== undefined ? serial > (round.lastSerial ?? 0) : (convertedMs ?? createdTimeMs) > pointMs
  }

  #roundsOf(mirrors: readonly MirrorRecord[]): Round[] {
    return this.#current.rounds.filter(
      ({ isChecked, omitted }) => isChecked && !mirrors.some(({ topicId }) => omitted.has(topicId)),
    )
  }

  /** True if the source has reported only its high watermarks for this round, or for a later one. */
  omitsUnreplicated(pointMs: number): boolean {
    return (this.#current.refusedMs ?? -1) >= pointMs
  }

  /** True if a mirror may yet reach a round. */
  get isPending(): boolean {
    return this.#current.rounds.some(({ ends }) => ends.size > 0)
  }

  /** The rounds for which synced offsets must keep their commits. A successor would have only the stored ones. */
  get kept(): { readonly roundsMs: readonly number[]; readonly rewindMaxMs: number } {
    const { rounds: stored = [], recent = [] } = this.#parts.desired.recovery(this.#linkId) ?? {}
    const term = this.#current
    const fallbacks = [...recent, ...term.recent.periods].flatMap(({ fallback }) => fallback ?? [])
    const roundsMs = [...fallbacks, ...stored, ...term.rounds].map(({ timeMs }) => timeMs)
    return { roundsMs, rewindMaxMs: this.#configs().must(REWIND_KEY) }
  }

  /** The time for commits that have just been read. Only later rounds cover it, even if the clock goes back. */
  stamp({ hasChanged }: { readonly hasChanged: boolean }): number {
    const term = this.#current
    term.lastMs = Math.max(Math.floor(this.#parts.clock.nowMs()), term.lastMs)
    if (hasChanged) term.changedMs = term.lastMs
    return term.lastMs
  }

  /** Begins a round, which the other members will lack. Resolves to the errors of the topics that were not read. */
  async begin(
    mirrors: readonly MirrorRecord[],
    { source, signal, progress = new Map(), onEnds, onNewTopic }: RoundQuery,
  ): Promise<TaskError[]> {
    const term = this.#current
    term.lastMs = Math.max(Math.floor(this.#parts.clock.nowMs()), term.lastMs + 1)
    const lagging = new Set(this.members().map(({ topicId }) => topicId))
    const omitted = new Set(lagging)
    for (const { topicId } of mirrors) omitted.delete(topicId)
    const round: Round = {
      timeMs: term.lastMs,
      lagging,
      lastSerial: this.#parts.desired.lastSerial,
      omitted,
      ends: new Map(),
      progress,
      isChecked: false,
    }
    term.rounds = roundsToKeep([...term.rounds, round])
    const listing = this.#listUnmirrored(term, round, { source, signal, ...(onNewTopic && { onNewTopic }) })
    const errors = await readSourceEnds(mirrors, {
      source,
      signal,
      // A record that was acknowledged with acks=1 can lie above the high watermark.
      includesUnreplicated: true,
      onRefusal: () => {
        term.refusedMs = round.timeMs
      },
      onEnds: (record, offsets) => {
        onEnds?.(record, offsets)
        if (!this.#mirrored.contains(record, offsets)) term.unsaved = 'change'
        round.ends.set(record.topicId, { offsets, skippedMs: record.milestones.skippedMs })
      },
    })
    const unlisted = await listing
    if (errors.length + unlisted.length === 0) return errors
    // It would blame every topic for an outage of the source.
    if (errors.length === mirrors.length && progress.size === 0)
      term.rounds = term.rounds.filter(each => each !== round)
    else term.unsaved = 'change'
    return [...errors, ...unlisted]
  }

  /** Call it in the turn in which the round begins, so that a mirror that is created meanwhile counts as missing. */
  async #listUnmirrored(term: Term, { lagging }: Round, query: RoundQuery): Promise<TaskError[]> {
    const mirrored = new Set(this.#parts.desired.mirrorsOf(this.#linkId).map(({ sourceTopic }) => sourceTopic))
    const listing = this.#unmirrored.read(mirrored, query)
    if (!listing) return []
    lagging.add(UNLISTED)
    try {
      const { ids, isNew } = await listing
      for (const id of ids) lagging.add(id)
      lagging.delete(UNLISTED)
      if (ids.length > 0) term.unsaved = 'change'
      if (isNew) query.onNewTopic?.()
      return []
    } catch (error) {
      return [taskErrorOf(error)]
    }
  }

  /** Compares the logs of these members with the rounds that they lack. Never rejects. */
  async check(mirrors: readonly MirrorRecord[]): Promise<void> {
    const term = this.#current
    const rounds = [...term.rounds]
    await mapAll(mirrors, record => this.#checkMirror(term, record))
    const members = new Set(this.members().map(({ topicId }) => topicId))
    this.#mirrored.keepOnly(members)
    // A topic that gets no mirror, because its name is taken, must not stop the progress topics for good.
    const oldestMs = this.#parts.clock.nowMs() - this.#configs().must(REWIND_KEY)
    const holdsProgress = (id: Uuid): boolean =>
      !isUnmirroredId(id) ||
      id === UNLISTED ||
      rounds.some(({ timeMs, lagging }) => timeMs >= oldestMs && !lagging.has(id))
    for (const round of rounds) {
      for (const topicId of round.lagging)
        if (!members.has(topicId) && !isUnmirroredId(topicId)) this.#reach(term, round, topicId)
      round.isChecked = true
      if (round.lagging.values().some(holdsProgress)) continue
      for (const [topicId, offsets] of round.progress) {
        if (!isDeepStrictEqual(offsets, term.progress.get(topicId))) term.unsaved = 'change'
        term.progress.set(topicId, offsets)
      }
    }
    term.rounds = roundsToKeep(term.rounds)
    this.#unmirrored.keepOnly(term.rounds)
  }

  /** Takes these members out of the rounds whose records their logs have lost. Never rejects. */
  async dropLostRounds(mirrors: readonly MirrorRecord[], options: { readonly isDryRun: boolean }): Promise<void> {
    const term = this.#current
    this.#fallBack(term, await term.recent.findLost(idsWithSourceOffsets(mirrors), options))
  }

  /** The same for the log ends that are due for their check. */
  async advanceRecentEnds(): Promise<void> {
    const term = this.#current
    if (term.recent.periods.length === 0) return
    this.#fallBack(term, await term.recent.advance(idsWithSourceOffsets(this.members()), term.rounds))
  }

  async #endOf(topicId: Uuid, partition: number): Promise<number> {
    const state = (await this.#parts.destination.openLog(topicId, partition)).state()
    const { missingRange: lost } = state
    return lost && keepsHistory(lost, state) ? lost.from : state.logEndOffset
  }

  #fallBack(term: Term, lost: readonly LostEnds[]): void {
    if (lost.length === 0) return
    const rounds = [...term.rounds]
    fallBack(rounds, lost, loadedRound)
    term.rounds = roundsToKeep(rounds)
    for (const { topicId } of lost)
      for (const record of this.#parts.desired.mirrorsOfTopic(topicId)) this.#mirrored.forget(record)
    term.unsaved = 'change'
    const ids = new Set(lost.map(({ topicId }) => topicId))
    const topics = this.members().flatMap(({ topicId, mirrorTopic }) => (ids.has(topicId) ? mirrorTopic : []))
    this.#parts.logger.warn('the recovery point moves back, because logs may have lost records', {
      topics: listed(topics),
    })
  }

  /** Lets these members pass the rounds of which they lack only transactions that were not being committed. */
  async passIdleTransactions(
    mirrors: readonly MirrorRecord[],
    query: Pick<RoundQuery, 'source' | 'signal'>,
  ): Promise<void> {
    const term = this.#current
    await mapAll(mirrors, async record => {
      const { topicId, linkId, mirrorTopic } = record
      const pending = term.rounds.flatMap(round => {
        const { offsets, skippedMs } = round.ends.get(topicId) ?? {}
        return offsets && round.isChecked && skippedMs === record.milestones.skippedMs
          ? { round, timeMs: round.timeMs, ends: offsets }
          : []
      })
      const passed = await this.#idle.newestPassed(record, pending, query).catch(() => undefined)
      if (passed && this.#parts.desired.mirror(linkId, mirrorTopic) === record) this.#reach(term, passed.round, topicId)
    })
  }

  /** True if a partition of the mirror keeps records that its source has deleted, until a later round is stored. */
  #trailsLogStart(record: MirrorRecord): boolean {
    return record.startOffsets.some((_, partition) => this.#reportOf(record, partition)?.trailsLogStart)
  }

  /** Stores what has changed, once its records are on disk. Rejects if a flush fails, and like `LinkChanges.append`. */
  async save(): Promise<void> {
    const { desired, linkChanges, clock } = this.#parts
    const term = this.#current
    const nowMs = clock.monotonicMs()
    const storedMs = desired.recovery(this.#linkId)?.rounds[0]?.timeMs ?? 0
    const isRenewalDue = (): boolean =>
      storedMs <= term.changedMs ||
      nowMs - term.savedMs >= RENEWAL_MS ||
      desired.mirrorsOf(this.#linkId).some(record => this.#trailsLogStart(record))
    if (term.unsaved === 'nothing' || (term.unsaved === 'renewal' && !isRenewalDue())) return
    const { unflushed } = this.#mirrored
    if (nowMs - term.savedMs < Math.max(unflushed.spacingMs, term.recent.spacingMs)) return
    const configs = this.#configs()
    for (const topicId of term.progress.keys())
      if (![...desired.mirrorsOfTopic(topicId)].some(record => isFollowedProgress(configs, record)))
        term.progress.delete(topicId)
    const record = recoveryStateRecord({
      linkId: this.#linkId,
      rounds: term.rounds,
      progress: term.progress,
      refusedMs: term.refusedMs,
      recent: term.recent.periods,
    })
    term.unsaved = 'nothing'
    term.savedMs = nowMs
    try {
      // The record is built first, because a failover can let the rounds count more records during the flush.
      await within(unflushed.flush(), clock, FLUSH_MS)
      if (this.#current === term) await linkChanges.append(this.#linkId, [record])
    } catch (error) {
      term.unsaved = 'change'
      throw error
    }
  }

  async #checkMirror(term: Term, before: MirrorRecord): Promise<void> {
    const { topicId, linkId, mirrorTopic } = before
    const wanted = term.rounds.flatMap(({ ends }) => ends.get(topicId) ?? []).map(({ offsets }) => offsets)
    if (wanted.length === 0) return
    if (!wanted.every(offsets => this.#mirrored.contains(before, offsets))) await this.#mirrored.refresh(before, wanted)
    // An incident is durable before the log skips or is truncated, so the record must be read after the log.
    if (this.#parts.desired.mirror(linkId, mirrorTopic) !== before) return
    for (const round of term.rounds) {
      const ends = round.ends.get(topicId)
      if (!ends) continue
      // The source has deleted records that a group of this round had yet to read. Their output may be newer.
      if (ends.skippedMs !== before.milestones.skippedMs) round.ends.delete(topicId)
      else if (this.#mirrored.contains(before, ends.offsets)) this.#reach(term, round, topicId)
    }
  }

  #reach(term: Term, round: Round, topicId: Uuid): void {
    round.lagging.delete(topicId)
    round.ends.delete(topicId)
    if (round.isChecked) term.unsaved = 'change'
    else if (term.unsaved === 'nothing') term.unsaved = 'renewal'
  }

  /** Another coordinator may have dated commits since this node's last term, so its rounds must not outlast it. */
  get #current(): Term {
    const { desired, journal, coordinates, clock } = this.#parts
    if (coordinates() && this.#term && this.#term.term === journal.term) return this.#term
    const { rounds = [], progress = [], refusedMs, recent } = desired.recovery(this.#linkId) ?? {}
    // A power failure of the brokers ends a term, and can shorten the logs.
    this.#mirrored.forget()
    const loaded: Term = {
      term: journal.term,
      rounds: rounds.map(loadedRound),
      recent: new RecentEnds({ clock, endOf: (...log) => this.#endOf(...log) }, recent),
      progress: new Map(progress),
      lastMs: rounds.at(-1)?.timeMs ?? 0,
      changedMs: 0,
      unsaved: 'nothing',
      savedMs: Number.NEGATIVE_INFINITY,
      refusedMs,
    }
    this.#term = coordinates() ? loaded : undefined
    return loaded
  }
}

const loadedRound = (round: RecoveryRound): Round => ({
  ...round,
  lagging: new Set(round.lagging),
  omitted: new Set(),
  ends: new Map(),
  progress: new Map(),
  isChecked: true,
})

/** The log of a mirror that has begun to stop is no longer its source's. Its failover has checked it. */
export const idsWithSourceOffsets = (mirrors: readonly MirrorRecord[]): Set<Uuid> =>
  new Set(mirrors.filter(hasSourceOffsets).map(({ topicId }) => topicId))

export const isFollowedProgress = (configs: LinkConfigs, { sourceTopic, state }: MirrorRecord): boolean =>
  state !== 'STOPPED' && isProgressTopic(configs, sourceTopic)

export const wasFailedOver = ({ milestones, stateTimeMs, reversal }: MirrorRecord): boolean =>
  !reversal && milestones.failoverMs === stateTimeMs
