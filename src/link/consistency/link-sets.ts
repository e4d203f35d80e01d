/** The consistency sets of one link on this node: their periodic task, and their state for the views. */
import { mapAll } from '../../core/async/bounded-work.ts'
import { durationText } from '../../core/duration-text.ts'
import { listed } from '../../core/listed.ts'
import type { Uuid } from '../../core/uuid.ts'
import { type Condition, condition } from '../../core/vocabulary/health-reasons.ts'
import type { ConsistencySetView, SurvivedOutage } from '../api/consistency-api.ts'
import type { OutlineRequest, PartitionOutline } from '../api/node-api.ts'
import type { TaskError } from '../api/statuses.ts'
import { type ConsistencySet, HOLD_KEY, selectsTopic, setsOf } from '../config/consistency-configs.ts'
import type { LinkConfigs } from '../config/link-configs.ts'
import { takesRecoveryPoints } from '../config/recovery-configs.ts'
import { groupPrefixOf } from '../config/topic-rules.ts'
import type { MirrorTopic } from '../mirror/mirror-topic.ts'
import type { SourceCluster } from '../ports/index.ts'
import { cutOfMirror, mirrorsInCut } from '../state/cut-visibility.ts'
import type { CutRecord } from '../state/records/cut-record.ts'
import { isStopping } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import { choosePoint } from '../tasks/groups/choose-point.ts'
import { FOREIGN_STATES, type GroupSyncStates } from '../tasks/groups/group-sync-states.ts'
import { taskErrorOf } from '../tasks/sync-task.ts'
import { LinkTopics, type LinkWithTopics } from './link-topics.ts'
import { MissingSets } from './missing-sets.ts'
import { Outlines } from './outlines.ts'
import { lagProblem, unprotectedTopics } from './outside-output.ts'
import { covers, isDecided, membersOf, type SetMembers } from './set-members.ts'
import { replaceCut, SetTracker } from './set-tracker.ts'

/** The members of a link's runtime that its sets use. */
export interface LinkWithSets extends LinkWithTopics {
  readonly configs: LinkConfigs
  readonly groupStates: GroupSyncStates
  mirror(mirrorTopic: string): MirrorTopic | undefined
}

/**
 * Each round stores one cut. The mirrors often lack its last records at first, so rechecks follow. In joined mode, a cut
 * also ages while the brokers replicate its record.
 */
const ROUND_MS = { standalone: 750, joined: 500 }
const PAUSE_MS = { recheck: 100, min: 20, off: 60_000 }
const STALLED_MS = 30_000
/** An older comparison of the logs with the cut counts as unknown. */
const CHECKED_MS = 10_000

export class LinkSets {
  readonly outlines: Outlines
  readonly missing: MissingSets
  readonly #parts: EngineParts
  readonly #link: LinkWithSets
  readonly #trackers = new Map<string, SetTracker>()
  readonly #seenAbandoned = new WeakSet<CutRecord>()
  readonly topics: LinkTopics
  /** By topic id, why the failover that was planned at this time has last refused to fall back. */
  readonly refusedFallbacks = new Map<Uuid, { readonly failoverMs: number; readonly reason: string | undefined }>()
  /** The health of every mirror reads it. */
  readonly #lagProblems = new WeakMap<SetMembers, string | undefined>()
  #term: number | undefined
  #roundDueMs = 0
  /** As of one version of the state, because the health of every mirror reads them. */
  #members: { readonly version: number; readonly bySet: Map<ConsistencySet, SetMembers> } | undefined

  constructor(parts: EngineParts, link: LinkWithSets) {
    this.#parts = parts
    this.#link = link
    this.missing = new MissingSets(parts, link)
    this.topics = new LinkTopics(parts, link)
    this.outlines = new Outlines(parts, (topicId, partition) => {
      const record = [...parts.desired.mirrorsOfTopic(topicId)].find(({ linkId }) => linkId === link.linkId)
      const running = record && link.mirror(record.mirrorTopic)
      return running?.topicId === topicId ? running.metrics[partition] : undefined
    })
  }

  get #sets(): readonly ConsistencySet[] {
    return setsOf(this.#parts.desired.link(this.#link.linkId)?.configs)
  }

  readonly isConfigured = (): boolean => this.#sets.length + this.#parts.desired.cutsOf(this.#link.linkId).length > 0

  readonly periodMs = (): number => {
    if (!this.isConfigured() || !this.#parts.coordinates()) return PAUSE_MS.off
    const untilRoundMs = Math.max(PAUSE_MS.min, this.#roundDueMs - this.#parts.clock.monotonicMs())
    const isPending = this.#trackers.values().some(({ isPending }) => isPending)
    return isPending ? Math.min(PAUSE_MS.recheck, untilRoundMs) : untilRoundMs
  }

  async work(source: SourceCluster, signal: AbortSignal): Promise<TaskError[]> {
    const { desired, destination, clock } = this.#parts
    const { linkId, configs } = this.#link
    const sets = this.#sets
    const isRecheck = clock.monotonicMs() < this.#roundDueMs - PAUSE_MS.min
    if (!isRecheck)
      this.#roundDueMs = clock.monotonicMs() + (destination.replication ? ROUND_MS.joined : ROUND_MS.standalone)
    for (const name of this.#trackers.keys()) if (!sets.some(set => set.name === name)) this.#trackers.delete(name)
    for (const before of isRecheck ? [] : desired.cutsOf(linkId))
      if (this.#isObsolete(before)) await replaceCut(this.#parts, before, { before, next: undefined })
    const link = {
      source,
      configs,
      isRecheck,
      collect: (requests: readonly OutlineRequest[]) => this.#collect(requests),
    }
    const errors = await mapAll(sets, async set => {
      const tracker = this.tracker(set.name)
      if (isRecheck && !tracker.isPending) return []
      tracker.isPending = false
      const members = this.#membersOf(set)
      const cut = desired.cut(linkId, set.name)
      // A failover needs the cut, or the reason for its absence, as it is now.
      if ((cut && isDecided(cut)) || members.mirrors.some(isStopping)) return []
      if (members.mirrors.length === 0 && !cut) return []
      return await tracker.round(members, link, signal).then(
        () => [],
        error => [taskErrorOf(error)],
      )
    })
    return errors.flat()
  }

  /** What an earlier term has learned may be outdated. */
  tracker(set: string): SetTracker {
    if (this.#term !== this.#parts.journal.term) this.#trackers.clear()
    this.#term = this.#parts.journal.term
    const known = this.#trackers.get(set)
    if (known) return known
    const tracker = new SetTracker(this.#parts, this.topics)
    for (const id of this.#parts.desired.cut(this.#link.linkId, set)?.others?.producers ?? [])
      tracker.outside.noteProducer(id)
    this.#trackers.set(set, tracker)
    return tracker
  }

  views(): ConsistencySetView[] {
    return this.#sets.map(set => {
      const topics = this.#membersOf(set).mirrors.map(({ mirrorTopic }) => mirrorTopic)
      const status = this.#statusOf(set)
      // The traffic of a set that has stalled says nothing of its source.
      const outage = status.reason === null ? this.#outageOf(set) : undefined
      return { name: set.name, topics, groups: this.#groupsOf(set), ...status, ...(outage && { outage }) }
    })
  }

  /** After an outage, the cut advances only once the mirrors have the whole backlog, which stays hidden until then. */
  #outageOf({ name }: ConsistencySet): SurvivedOutage | undefined {
    const { fillPerMs } = this.tracker(name)
    if (fillPerMs === undefined) return undefined
    const maxMs = fillPerMs > 0 ? Math.min(Math.floor(1 / fillPerMs), Number.MAX_SAFE_INTEGER) : null
    return { maxMs, holdMaxMs: this.#link.configs.must(HOLD_KEY) }
  }

  /** Only the link coordinator knows them. */
  conditionsOf(record: MirrorRecord): Condition[] {
    const set = this.#sets.find(each => selectsTopic(each, record.sourceTopic))
    if (!set || isStopping(record) || !this.#parts.coordinates()) return []
    const { state, reason } = this.#statusOf(set)
    const subject = `the consistency set "${set.name}"`
    return [
      ...condition('NO_CONSISTENT_CUT', state === 'NO_CUT' && `${subject} would not fail over exactly once: ${reason}`),
      ...condition('NO_CONSISTENT_CUT', state === 'UNKNOWN' && `the cut of ${subject} may be torn: ${reason}`),
      ...condition(
        'CUT_STALLED',
        state === 'CONSISTENT' && reason !== null && `${subject} shows no new records: ${reason}`,
      ),
    ]
  }

  /** Why the mirror's hidden records stay hidden. Unlike CUT_STALLED, it also applies to a set that is not CONSISTENT. */
  stallOf(record: MirrorRecord): string | undefined {
    const cut = cutOfMirror(this.#parts.desired, record)
    if (!cut || cut.phase === 'abandoned') return undefined
    const { reason, check, confirmedMs, heldSinceMs } = this.tracker(cut.set)
    const halted = mirrorsInCut(this.#parts.desired, cut).find(
      ({ record }) => record.state === 'FAILED' || record.state === 'PAUSED',
    )?.record
    const isOld = this.#parts.clock.nowMs() - Math.max(cut.timeMs ?? heldSinceMs, confirmedMs) >= STALLED_MS
    const cause = [
      cut.phase === 'ended' && 'its failover has not finished. Repeat the failover',
      cut.reason,
      halted && `the mirror ${halted.mirrorTopic} is ${halted.state}. Resume it, or remove the set`,
      check?.unknown,
      isOld && reason,
    ].find(Boolean)
    return cause ? `the consistency set "${cut.set}" shows no new records, because ${cause}` : undefined
  }

  /** Why a failover would not set the offsets of one of the set's groups, according to the last sync. */
  groupProblem(set: ConsistencySet): string | undefined {
    const row = this.#groupsOf(set)
      .flatMap(group => this.#link.groupStates.rowsOf(group).map(([, status]) => status))
      .find(row => row.topicType === 'LOCAL_MIRROR' && FOREIGN_STATES.has(row.state) && !row.hasRemovableMembers)
    return row && `the link cannot set the offsets of the group ${JSON.stringify(row.group)}: ${row.reason}`
  }

  #statusOf(set: ConsistencySet): Pick<ConsistencySetView, 'state' | 'reason' | 'cutTimeMs' | 'cutAgeMs'> {
    const { desired, clock, coordinates } = this.#parts
    const members = this.#membersOf(set)
    const cut = desired.cut(members.linkId, set.name)
    const without = (state: ConsistencySetView['state'], reason: string) => ({
      state,
      reason,
      cutTimeMs: null,
      cutAgeMs: null,
    })
    if (members.mirrors.length === 0) return without('INACTIVE', "the link mirrors none of the set's topics")
    if (!coordinates()) return without('UNKNOWN', 'this node is not the link coordinator')
    if (cut?.phase === 'abandoned') return without('NO_CUT', cut.reason ?? 'a failover has fallen back')
    if (cut?.phase === 'ended') {
      const left = listed(members.mirrors.map(({ mirrorTopic }) => mirrorTopic))
      return without(
        'UNKNOWN',
        `its failover has not finished for ${left}. If this lasts, repeat the failover to see the cause`,
      )
    }
    const { reason, check, confirmedMs } = this.tracker(set.name)
    const isValid = cut?.phase === 'cut' && covers(cut, members)
    const problem =
      members.problem ??
      (isValid ? (check?.damage ?? this.groupProblem(set) ?? this.#lagProblem(members, cut)) : reason)
    if (problem !== undefined) return without('NO_CUT', problem)
    const cutTimeMs = Math.max(cut?.timeMs ?? 0, confirmedMs)
    const times = { cutTimeMs, cutAgeMs: Math.max(0, Math.round(clock.nowMs() - cutTimeMs)) }
    const isChecked = check !== undefined && clock.monotonicMs() - check.atMs < CHECKED_MS
    const unknown = isChecked ? check.unknown : 'the link has not compared the logs with it recently'
    if (unknown !== undefined) return { state: 'UNKNOWN', reason: unknown, ...times }
    const stalled = `the cut is ${durationText(times.cutAgeMs)} old, because ${cut?.reason ?? reason}`
    return { state: 'CONSISTENT', reason: times.cutAgeMs < STALLED_MS && !cut?.reason ? null : stalled, ...times }
  }

  /** For a failover of the whole link. */
  #lagProblem(members: SetMembers, cut: CutRecord): string | undefined {
    if (!cut.others?.lagging.length) return lagProblem(cut, [])
    if (!this.#lagProblems.has(members)) {
      const topics = this.#parts.desired.mirrorsOf(members.linkId).map(({ mirrorTopic }) => mirrorTopic)
      const point = takesRecoveryPoints(this.#link.configs)
        ? choosePoint(this.#parts, this.#link, { topics })
        : undefined
      this.#lagProblems.set(
        members,
        lagProblem(
          cut,
          unprotectedTopics(cut, this.#sets, name => point?.protects(name) === true),
        ),
      )
    }
    return this.#lagProblems.get(members)
  }

  #groupsOf({ groups }: ConsistencySet): string[] {
    return groups.map(group => groupPrefixOf(this.#link.configs) + group)
  }

  #membersOf(set: ConsistencySet): SetMembers {
    const { desired } = this.#parts
    if (this.#members?.version !== desired.version) this.#members = { version: desired.version, bySet: new Map() }
    const members = this.#members.bySet.get(set) ?? membersOf(desired, this.#link.linkId, set)
    this.#members.bySet.set(set, members)
    return members
  }

  /** The rest of an interrupted failover must end at the same cut. */
  #isObsolete(cut: CutRecord): boolean {
    const mirrors = mirrorsInCut(this.#parts.desired, cut)
    if (isDecided(cut) && mirrors.some(({ record }) => isStopping(record))) return false
    // A request abandons a cut just before it is accepted. The next round leaves it the time for that.
    if (cut.phase === 'abandoned' && !this.#seenAbandoned.has(cut)) {
      this.#seenAbandoned.add(cut)
      return false
    }
    return mirrors.length === 0 || cut.phase === 'abandoned' || !this.#sets.some(({ name }) => name === cut.set)
  }

  async #collect(requests: readonly OutlineRequest[]): Promise<(PartitionOutline | undefined)[]> {
    const { destination, nodes } = this.#parts
    const remote = requests.filter(({ topicId, partition }) => !destination.leads(topicId, partition))
    const collected = await Promise.all([this.outlines.collect(requests), nodes.outlines(this.#link.linkId, remote)])
    if (remote.length === 0 && collected[0].length === requests.length) return collected[0]
    const nameOf = ({ topicId, partition }: Omit<OutlineRequest, 'from'>): string => `${topicId}-${partition}`
    const byName = Map.groupBy(collected.flat(), nameOf)
    // Two nodes can both respond for a partition whose leader is changing.
    return requests
      .map(request => byName.get(nameOf(request)))
      .map(found => (found?.length === 1 ? found[0] : undefined))
  }
}
