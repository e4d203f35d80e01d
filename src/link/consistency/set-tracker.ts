/** The link coordinator's rounds for one consistency set: decides when its mirrors are held back, and stores its cuts. */
import { isDeepStrictEqual } from 'node:util'
import { withDeadline, within } from '../../core/async/time-limit.ts'
import { durationText } from '../../core/duration-text.ts'
import { messageOf } from '../../core/errors.ts'
import type { Uuid } from '../../core/uuid.ts'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import type { OutlineRequest, PartitionOutline } from '../api/node-api.ts'
import { type ConsistencySet, HOLD_KEY, setsOf } from '../config/consistency-configs.ts'
import type { LinkConfigs } from '../config/link-configs.ts'
import type { SourceCluster } from '../ports/index.ts'
import type { CutRecord } from '../state/records/cut-record.ts'
import { cutStateRecord, tombstone } from '../state/records/record-codec.ts'
import { cutKey } from '../state/records/state-key.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import { CutSearch } from './cut-search.ts'
import type { LinkTopics } from './link-topics.ts'
import { NewestCommits } from './newest-commits.ts'
import { OFFSETS_TOPIC } from './offsets-reader.ts'
import { OutsideOutput } from './outside-output.ts'
import { SearchInterrupted, SetUnfit } from './search-errors.ts'
import { boundsIn, covers, cutQueue, damageOf, recordOf, type SetMembers } from './set-members.ts'
import { SourceReader, UNREPORTED } from './source-reader.ts'

export type TrackerParts = Pick<EngineParts, 'desired' | 'journal' | 'linkChanges' | 'operations' | 'clock' | 'logger'>

export interface TrackedLink {
  readonly source: SourceCluster
  readonly configs: LinkConfigs
  /** True between two rounds, when the link checks only whether a pending cut can be found. */
  readonly isRecheck: boolean
  /** Resolves to the outlines in the order of the requests, with undefined where no node has responded. */
  collect(requests: readonly OutlineRequest[]): Promise<(PartitionOutline | undefined)[]>
}

/** A round waits this long for the source. It must also check the logs while the source is down. */
const READING_WAIT_MS = 1000
const OTHER_LOGS_WAIT_MS = 200
/** Readings that are only slow must not hide what the cut waits for. */
const SILENCE_MS = 5000
const ROUND_READS_MS_MAX = 120_000
/** After a cause that can recur, the mirrors stay visible this long, so that the set does not flap. */
const QUIET_MS = 60_000
const QUIET = 'The link then needs up to a minute for a new cut'
const RETRY_MS = 5000
/** A hold stops the consumers until its first cut, which takes about as long as the mirrors lag. */
const FIRST_CUT_AGE_MS_MAX = 30_000
/** Longer than a search takes to find its first cut, apart from the time of its readings. */
const FULL_STALL_MS = 5000
/** An unchanged cut is stored this often. After a restart, its age is too high by at most this. */
const RENEWAL_MS = 300_000

export class SetTracker {
  /** Why there is no cut, or why it does not advance. */
  reason = 'the link has not looked for a cut yet'
  /** The last comparison of the logs with the stored cut. */
  check: { readonly atMs: number; readonly damage?: string | undefined; readonly unknown?: string } | undefined
  /** The time of the last cut that was found, which is not stored if it equals the one before. */
  confirmedMs = 0
  /** When this tracker began to hold the mirrors back, or 0. */
  heldSinceMs = 0
  /** The highest `PartitionOutline.fillPerMs`. Undefined unless every leader has reported one. */
  fillPerMs: number | undefined
  /** True if a recheck may find a cut. The caller clears it. */
  isPending = false
  readonly outside: OutsideOutput
  readonly #newestCommits = new NewestCommits()
  readonly #parts: TrackerParts
  readonly #reader: SourceReader
  /** The definition in the last round. */
  #set: ConsistencySet | undefined
  #search: CutSearch | undefined
  readonly #checkedSearches = new WeakSet<CutSearch>()
  #reading: Promise<void> | undefined
  #readingSinceMs = 0
  #readError: unknown
  #unfit:
    | { readonly reason: string; readonly atMs: number; readonly untilMs: number; readonly of: CutRecord }
    | undefined
  /** For how long records have kept arriving since the last cut. */
  #stall = { ms: 0, atMs: 0 }
  /** When the cut last advanced, or had no chance to. */
  #chance = { sinceMs: 0, hasSource: false }
  #releaseReason: string | undefined
  /** Why the set was last unfit, until a search finds a cut. An outage of the source does not end such a cause. */
  #unfitReason: string | undefined
  /** The highest log end offset that each partition has reported. */
  readonly #logEnds = new Map<Uuid, number[]>()

  constructor(parts: TrackerParts, topics: LinkTopics) {
    this.outside = new OutsideOutput(topics)
    this.#parts = parts
    this.#reader = new SourceReader(parts.clock)
  }

  /** Why a failover finds no cut. By then, `reason` usually names only the outage of the source. */
  get absence(): string {
    const cause = this.#releaseReason
    const obstacle = this.#unfitReason === cause ? this.reason : (this.#unfitReason ?? this.reason)
    if (cause === obstacle) return cause
    const lack = cause === undefined ? 'it has no stored cut' : `it lost its last cut because ${cause}`
    return `${lack}. It has no new one because ${obstacle}`
  }

  /** Rejects only if the link state cannot be written. */
  async round(members: SetMembers, link: TrackedLink, signal: AbortSignal): Promise<void> {
    const { desired, clock } = this.#parts
    const stored = desired.cut(members.linkId, members.set.name)
    const hasChanged = stored ? !covers(stored, members) : !isDeepStrictEqual(members.set, this.#set ?? members.set)
    this.#set = members.set
    if (hasChanged) {
      this.outside.forgetProducers()
      this.#unfitReason = undefined
    }
    if (members.problem !== undefined) return await this.#release(members, members.problem)
    if (stored && hasChanged) return await this.#release(members, 'the members of the set have changed')
    // New members may be the remedy.
    if (this.#unfit && !covers(this.#unfit.of, members)) this.#unfit = undefined
    if (this.#unfit && clock.monotonicMs() - this.#unfit.atMs < RETRY_MS && !stored) return
    try {
      await this.#advance(members, link, signal)
    } catch (error) {
      this.#search = undefined
      if (error instanceof SetUnfit) {
        const atMs = clock.monotonicMs()
        const untilMs = Math.max(this.#unfit?.untilMs ?? 0, atMs + (error.isOfBacklog ? 2 * RETRY_MS : QUIET_MS))
        this.#unfitReason = error.message
        this.#unfit = { reason: error.message, atMs, untilMs, of: recordOf(members, 'holding') }
        return await this.#release(members, error.message)
      }
      this.reason = messageOf(error)
      if (!(error instanceof SearchInterrupted)) throw error
    } finally {
      if (this.#unfit && clock.monotonicMs() >= this.#unfit.untilMs) this.#unfit = undefined
      this.reason = this.#unfit?.reason ?? this.reason
    }
  }

  async #advance(members: SetMembers, link: TrackedLink, signal: AbortSignal): Promise<void> {
    const { desired, clock } = this.#parts
    const stored = desired.cut(members.linkId, members.set.name)
    if (!this.#search?.isFor(members, link.source)) {
      this.#search = new CutSearch(members, link.source, {
        reader: this.#reader,
        newestCommits: this.#newestCommits,
        outside: this.outside,
        clock,
      })
      if (stored) this.#newestCommits.resume(stored)
      this.#readError = undefined
      this.#reader.resume(OFFSETS_TOPIC, stored?.offsetsEnds ?? [])
    }
    const search = this.#search
    const halted = stored?.reason ?? haltOf(members, link.configs)
    const isDue = !link.isRecheck || search.needsReadings
    if (isDue && search.hasBegun && halted === undefined) await this.#read(search, signal)
    await this.outside.topics.check(link.source, signal, OTHER_LOGS_WAIT_MS)
    const outlines = await link.collect(search.requests)
    this.#compare(search, stored, outlines)
    if (this.check?.damage !== undefined && outlines.some(outline => outline?.cannotRefillCut))
      return await this.#release(members, `${this.check.damage}. The source may no longer have the same records`)
    if (this.#reader.loss !== undefined) await this.#stopAtLoss(stored, this.#reader.loss)
    if (stored) await this.#assertLeavesRoom(members, link, outlines, signal)
    if (stored) this.#assertMayHold(outlines, link.configs.must(HOLD_KEY))
    const error = this.#readError
    if (error instanceof SetUnfit || error instanceof SearchInterrupted) throw error
    if (this.check?.unknown !== undefined) throw new SearchInterrupted(this.check.unknown)
    const all = outlines.filter(outline => outline !== undefined)
    // A cut must contain all that was ever visible, so its search begins only once nothing more can become visible.
    if (stored && !all.every(({ isHeld }) => isHeld))
      throw new SearchInterrupted('a node has not begun to hold the mirrors back. If this lasts, check its log')
    assertWholeHistory(members, all)
    search.add(all)
    const outsideWrite = this.outside.outsideWrite(members.set, setsOf(desired.link(members.linkId)?.configs))
    // The search goes on without a cut, because only its readings show that the cause has ended.
    if (outsideWrite !== undefined && stored) return await this.#release(members, outsideWrite)
    const found = halted === undefined ? search.find(stored) : undefined
    const paused = members.mirrors.find(({ state }) => state === 'PAUSED')
    const isSilent = this.#reading && clock.monotonicMs() - this.#readingSinceMs > SILENCE_MS + this.#reader.periodMs
    const ofSearch = isSilent ? UNREPORTED : search.waitingFor
    const waitingFor = paused ? `the mirror ${paused.mirrorTopic} is paused. Resume it` : ofSearch
    this.reason = outsideWrite ?? halted ?? (error === undefined ? waitingFor : messageOf(error))
    const mayFind = this.#reading
      ? clock.monotonicMs() - this.#readingSinceMs < 3 * READING_WAIT_MS
      : search.isPending && error === undefined
    this.isPending = mayFind && halted === undefined && !paused
    const caughtUp = stored && !found && this.outside.afterCatchUp(members.set, stored)
    if (caughtUp) await replaceCut(this.#parts, stored, { before: stored, next: caughtUp })
    if (!found?.timeMs || this.#unfit || outsideWrite !== undefined) return
    this.#unfitReason = undefined
    if (stored) {
      // A search forgets no offset, so only its first cut can lack one.
      if (!this.#checkedSearches.has(search)) assertKeepsOffsets(members, stored, found)
      this.#checkedSearches.add(search)
      await this.#store(stored, found)
      return this.#compare(search, found, all)
    }
    const absent = found.groups.find(({ offsets }) => offsets.length === 0)
    if (absent) {
      this.reason = `the group ${JSON.stringify(absent.group)} has no offsets in the set's topics. Check its name, or start its application`
      return
    }
    const ageMs = clock.nowMs() - found.timeMs
    if (ageMs > Math.min(FIRST_CUT_AGE_MS_MAX, link.configs.must(HOLD_KEY))) {
      this.reason = `the mirrors are ${durationText(ageMs)} behind the source. Let them catch up`
      return
    }
    this.heldSinceMs = clock.nowMs()
    await this.#store(undefined, recordOf(members, 'holding'))
    this.#search = undefined
    this.isPending = true
  }

  /** A slow reading goes on in the background, and only its first round waits for it. */
  async #read(search: CutSearch, stop: AbortSignal): Promise<void> {
    const { clock } = this.#parts
    const read = (signal: AbortSignal): Promise<void> => search.read(signal, stop)
    const ended = (error: unknown): void => {
      this.#reading = undefined
      if (search === this.#search) this.#readError = error
    }
    if (this.#reading || this.#readError instanceof SetUnfit || this.#readError instanceof SearchInterrupted) return
    this.#readingSinceMs = clock.monotonicMs()
    this.#reading = withDeadline(clock, ROUND_READS_MS_MAX, read, stop).then(() => ended(undefined), ended)
    // The cut of an earlier round must not wait for these readings.
    if (!search.isPending) await within(this.#reading, clock, READING_WAIT_MS).catch(() => {})
  }

  /** The source's own transactions may be split from now on, so no later cut may replace the stored one. */
  async #stopAtLoss(stored: CutRecord | undefined, loss: string): Promise<never> {
    const reason = `${loss}. Fail over at the cut within ${HOLD_KEY}, or rename the set to continue with what the source has`
    if (stored?.phase === 'cut') await replaceCut(this.#parts, stored, { before: stored, next: { ...stored, reason } })
    this.#reader.loss = undefined
    throw new SearchInterrupted(loss)
  }

  #compare(search: CutSearch, cut: CutRecord | undefined, outlines: readonly (PartitionOutline | undefined)[]): void {
    const atMs = this.#parts.clock.monotonicMs()
    const silent = search.partitions.find((_, log) => !outlines[log])
    const boundsOf = boundsIn(cut)
    const damage = search.partitions
      .values()
      .map(({ record, partition }, log) => {
        const outline = cut?.phase === 'cut' ? outlines[log] : undefined
        return outline && damageOf(record, outline, boundsOf(record.topicId, partition))
      })
      .find(Boolean)
    const unknown = silent && `no node that responds leads ${silent.record.mirrorTopic}-${silent.partition}`
    const fills = outlines.map(outline => outline?.fillPerMs)
    this.fillPerMs = fills.every(fill => fill !== undefined) ? fills.reduce((a, b) => Math.max(a, b), 0) : undefined
    this.check = { atMs, damage, ...(unknown !== undefined && { unknown }) }
  }

  /**
   * Rejects with SetUnfit, but only if the source responds. The loss of the source stalls the cut too, and the failover
   * then needs it. A full node stalls all its sets, so the set with the most hidden records gives up first.
   */
  async #assertLeavesRoom(
    { mirrors }: SetMembers,
    { source, configs }: TrackedLink,
    outlines: readonly (PartitionOutline | undefined)[],
    stop: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#parts
    const share = outlines.reduce((max, outline) => Math.max(max, outline?.shareWhenFull ?? 0), 0)
    if (share === 0) return
    const stallMsMax = Math.min(FULL_STALL_MS / share, configs.must(HOLD_KEY)) + 2 * this.#reader.periodMs
    if (clock.monotonicMs() - this.#chance.sinceMs < stallMsMax) return
    const oneTopic = mirrors.slice(0, 1).map(({ sourceTopic }) => sourceTopic)
    const probe = (signal: AbortSignal): Promise<boolean> =>
      source.describeTopics(oneTopic, signal).then(() => true, isRefusal)
    const hasSource =
      !configs.must('cluster.link.paused') && (await withDeadline(clock, SILENCE_MS, probe, stop).catch(() => false))
    const cause =
      share < 0.5 ? 'other sets on the node hide most of them. Check those with lockstep link describe' : this.reason
    if (hasSource && this.#chance.hasSource)
      throw new SetUnfit(
        `the records beyond the cut took half of lockstep.log.local.max.bytes. Raise that limit, or remove the cause: ${cause}. ${QUIET}`,
      )
    this.#chance = { sinceMs: clock.monotonicMs(), hasSource }
  }

  /** Throws SetUnfit. A source that is down adds no records, so its last cut stays for as long as it takes. */
  #assertMayHold(outlines: readonly (PartitionOutline | undefined)[], holdMsMax: number): void {
    const atMs = this.#parts.clock.monotonicMs()
    let hasGrown = false
    for (const { topicId, partition, logEndOffset } of outlines.filter(outline => outline !== undefined)) {
      const ends = this.#logEnds.get(topicId) ?? []
      const highest = ends[partition] ?? logEndOffset
      hasGrown ||= logEndOffset > highest
      ends[partition] = Math.max(highest, logEndOffset)
      this.#logEnds.set(topicId, ends)
    }
    if (!hasGrown) return
    // The mirrors need time to catch up after an outage, so one pause counts for only a part of the limit.
    this.#stall = { ms: this.#stall.ms + Math.min(atMs - this.#stall.atMs, holdMsMax / 4), atMs }
    if (this.#stall.ms > holdMsMax)
      throw new SetUnfit(
        `the cut did not advance for ${durationText(holdMsMax)} (${HOLD_KEY}), because ${this.reason}. ${QUIET}`,
      )
  }

  async #store(before: CutRecord | undefined, next: CutRecord): Promise<void> {
    const { timeMs = 0 } = next
    const isRenewalDue = timeMs - (before?.timeMs ?? 0) >= RENEWAL_MS
    // The commits of other groups move `offsetsEnds`, which is no reason for a write.
    const isKnown =
      !isRenewalDue && isDeepStrictEqual(before, { ...next, timeMs: before?.timeMs, offsetsEnds: before?.offsetsEnds })
    if (!isKnown && !(await replaceCut(this.#parts, next, { before, next }))) return
    if (before?.phase === 'holding') this.#parts.logger.info('a consistency set has a cut', { set: next.set })
    if (next.phase === 'cut') this.#releaseReason = undefined
    this.confirmedMs = timeMs
    const atMs = this.#parts.clock.monotonicMs()
    this.#chance = { sinceMs: atMs, hasSource: true }
    this.#stall = { ms: 0, atMs }
  }

  /** Shows the hidden records. */
  async #release({ linkId, set }: SetMembers, reason: string): Promise<void> {
    const before = this.#parts.desired.cut(linkId, set.name)
    this.reason = reason
    this.#search = undefined
    if (!before || !(await replaceCut(this.#parts, before, { before, next: undefined }))) return
    this.#releaseReason = reason
    this.#parts.logger.warn('a consistency set has lost its cut', { set: set.name, reason })
  }
}

/** A source that refuses a request has responded to it. */
const isRefusal = (error: unknown): boolean => error instanceof SourceError && error.failure === 'authorization'

/** A mirror that began above the source's log start offset lacks state, and parts of transactions. */
function assertWholeHistory({ mirrors }: SetMembers, outlines: readonly PartitionOutline[]): void {
  const byId = new Map(mirrors.map(record => [record.topicId, record]))
  for (const { topicId, partition, sourceLeaderEpoch, sourceLogStart } of outlines) {
    const { mirrorTopic, startOffsets } = byId.get(topicId) ?? {}
    const start = startOffsets?.[partition] ?? 0
    if (sourceLeaderEpoch !== null && start > sourceLogStart)
      throw new SetUnfit(
        `${mirrorTopic}-${partition} begins at offset ${start}, but its source begins at ${sourceLogStart}. ` +
          'Create the mirror again with mirror.start.offset.spec=earliest',
      )
  }
}

/** A new search cannot know how far a group had read before its offset expired. A failover would repeat its input. */
function assertKeepsOffsets({ mirrors }: SetMembers, stored: CutRecord, found: CutRecord): void {
  for (const { group, offsets } of stored.groups) {
    const kept = found.groups.find(each => each.group === group)?.offsets ?? []
    const places = new Set(kept.map(({ topic, partition }) => `${topic} ${partition}`))
    const gone = offsets.find(({ topic, partition }) => !places.has(`${topic} ${partition}`))
    if (gone)
      throw new SetUnfit(
        `the offset of the group ${JSON.stringify(group)} in ${mirrors[gone.topic]?.sourceTopic}-${gone.partition} ` +
          'has expired or was deleted at the source. Start its application there',
      )
  }
}

/** Why the link does not fetch the whole set. The log of a failed mirror may differ from the source's. */
function haltOf({ mirrors }: SetMembers, configs: LinkConfigs): string | undefined {
  const failed = mirrors.find(({ state }) => state === 'FAILED')
  if (failed) return `the mirror ${failed.mirrorTopic} has failed. Resume it, fail over, or remove the set`
  return configs.must('cluster.link.paused') ? 'the link is paused' : undefined
}

/** Resolves to false if a failover has decided on the record meanwhile. */
export function replaceCut(
  { desired, journal, linkChanges, operations }: TrackerParts,
  { linkId, set }: { readonly linkId: Uuid; readonly set: string },
  { before, next }: { readonly before: CutRecord | undefined; readonly next: CutRecord | undefined },
): Promise<boolean> {
  return operations.run(cutQueue(linkId, set), async () => {
    await journal.certain()
    if (desired.cut(linkId, set) !== before) return false
    await linkChanges.append(linkId, [next ? cutStateRecord(next) : tombstone(cutKey(linkId, set))])
    return true
  })
}
