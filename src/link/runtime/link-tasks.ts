/** Builds the periodic tasks of one link for one connection to its source. */

import type { Uuid } from '../../core/uuid.ts'
import { type TaskName, taskRows } from '../api/task-rows.ts'
import { parseAclFilters } from '../config/acl-filters.ts'
import { partitionSyncPeriodMs } from '../config/connection-settings.ts'
import type { LinkConfigs } from '../config/link-configs.ts'
import { takesRecoveryPoints } from '../config/recovery-configs.ts'
import { copiedTopicConfigs } from '../config/topic-rules.ts'
import type { LinkSets } from '../consistency/link-sets.ts'
import { MISSING_SETS_PERIOD_MS } from '../consistency/missing-sets.ts'
import type { MirrorTopic } from '../mirror/mirror-topic.ts'
import { type SourceCluster, SourceError } from '../ports/index.ts'
import { topicOrigins } from '../remote/status/chain-rules.ts'
import type { PrimarySides } from '../remote/status/primary-sides.ts'
import { isOutage, mayHaveUnpublishedFence, type SourceStatusView, trueConfigs } from '../remote/status/source-chain.ts'
import type { SourceStatus } from '../remote/status/source-status.ts'
import type { LinkIdentity } from '../remote/status/status-records.ts'
import type { AutoCreation } from '../remote/topics/auto-creation.ts'
import { createsMirrors, type SharedSelection } from '../remote/topics/shared-selection.ts'
import { linkFacts } from '../remote/topics/topic-facts.ts'
import { isReleased } from '../state/fenced-mirror.ts'
import type { LinkHealth } from '../state/link-health.ts'
import { hasStopped, isRunning } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { SyncWrites } from '../state/sync-writes.ts'
import { AclRefusals } from '../tasks/acls/acl-refusals.ts'
import { isRefusal, type LastRound, syncAcls } from '../tasks/acls/acl-sync.ts'
import type { WithheldChanges } from '../tasks/acls/acl-verdicts.ts'
import { remoteFences } from '../tasks/acls/remote-fences.ts'
import { unpublishedFences } from '../tasks/acls/unpublished-fences.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import { consumerGroupKind, type GroupKind, shareGroupKind } from '../tasks/groups/group-kinds.ts'
import { upkeepPeriodMs } from '../tasks/groups/group-offsets-upkeep.ts'
import type { GroupSyncStates } from '../tasks/groups/group-sync-states.ts'
import { WayBackWrites } from '../tasks/groups/way-back-writes.ts'
import { concurrently, inSequence, mergedRounds, type Round } from '../tasks/merged-rounds.ts'
import { checkPeer, peerCheckPeriodMs } from '../tasks/peer-check.ts'
import type { MirrorCheck } from '../tasks/promotion/mirror-check.ts'
import { promoteReady } from '../tasks/promotion/promotion.ts'
import { isPromoted } from '../tasks/promotion/promotion-units.ts'
import { RecoveryTask } from '../tasks/recovery/recovery-task.ts'
import { confirmsReversals, reversalPeriodMs, reverseMirrors } from '../tasks/reversal/reversal.ts'
import type { LinkSchemas } from '../tasks/schemas/link-schemas.ts'
import { retryAfterErrorsMs, SyncTask, type SyncTaskOptions } from '../tasks/sync-task.ts'
import { type AutoCreateParts, autoCreateMirrors, retryCreationMs } from '../tasks/topics/auto-create-mirrors.ts'
import { chainCheckPeriodMs, checkChains } from '../tasks/topics/chain-check.ts'
import { hiddenErrors } from '../tasks/topics/hidden-errors.ts'
import { syncPartitions } from '../tasks/topics/partition-sync.ts'
import type { RecordComparison } from '../tasks/topics/record-comparison.ts'
import { activityPeriodMs, type FetchedEnd, type SourceActivity } from '../tasks/topics/source-activity.ts'
import type { StrandedRecords } from '../tasks/topics/stranded-records.ts'
import { syncTopicConfigs, type TopicConfigsSyncParts } from '../tasks/topics/topic-configs-sync.ts'
import { watchdogPeriodMs, watchPartitions } from '../tasks/topics/watchdog.ts'
import { WayBackCheck } from '../tasks/way-back-check.ts'
import { groupOffsetsRound, groupUpkeepRound, remoteMirrorsRound } from './group-rounds.ts'

/** The members of a link that its tasks use. */
export interface TaskedLink {
  readonly linkId: Uuid
  readonly source: SourceCluster
  readonly status: SourceStatus
  readonly configs: LinkConfigs
  readonly health: LinkHealth
  /** Mirrors that follow their source now. */
  readonly followed: readonly MirrorRecord[]
  readonly running: Iterable<MirrorTopic>
  /** Survives reconnects. */
  readonly groupStates: GroupSyncStates
  /** Survives reconnects. */
  readonly autoCreation: AutoCreation
  readonly activity: SourceActivity
  readonly stranded: StrandedRecords
  readonly comparison: RecordComparison
  readonly schemas: LinkSchemas
  readonly sets: LinkSets
  readonly withheldAclChanges: WithheldChanges
  readonly lastAclRound: () => LastRound
  /** Returns true if it differs from the published one. */
  readonly noteIdentity: (identity: LinkIdentity) => boolean
  readonly writes: SyncWrites
  readonly sides: () => PrimarySides
  readonly selection: () => SharedSelection
  mirror(mirrorTopic: string): MirrorTopic | undefined
  task(name: TaskName): SyncTask | undefined
  /** Stops fetching this mirror until the returned function is called. */
  freezeFetching(mirrorTopic: string): Promise<() => void>
}

/** How often the Promotion task runs while a promote is pending, and otherwise. */
const promotionPeriodMs = { pending: 500, idle: 30_000 }

export function linkTasks(parts: EngineParts, link: TaskedLink): readonly SyncTask[] {
  const { clock, logger } = parts
  const partitions = partitionRound(parts, link)
  const merged = (round: Round) => mergedRounds(round, record => stillMirrored(parts, record))
  const topicConfigs = merged(topicConfigsRound(parts, link))
  const recovery = new RecoveryTask(parts, link, link.groupStates.points)
  const onRead = (): void => {
    recovery.request()
    link.task('RecoveryPoints')?.start()
  }
  const groupOffsets = merged(groupOffsetsRound(parts, link, consumerGroupKind, onRead))
  const shareOffsets = merged(groupOffsetsRound(parts, link, shareGroupKind, onRead))
  const overFollowed = (round: Round) => (signal: AbortSignal) => {
    const mirrors = link.followed
    return mirrors.length === 0 ? Promise.resolve([]) : round(mirrors, signal)
  }
  const syncsGroups = () => link.configs.must('consumer.offset.sync.enable')
  const groups = (local: Round, kind: GroupKind) => ({
    periodMs: () => link.configs.must('consumer.offset.sync.ms'),
    work: async (signal: AbortSignal) => [
      ...(await overFollowed(local)(signal)),
      ...(await remoteMirrorsRound(parts, link, kind)(signal)),
    ],
    isConfigured: syncsGroups,
  })
  const isBidirectional = () => link.configs.must('link.mode') === 'BIDIRECTIONAL'
  const isPromoting = () => parts.desired.mirrorsOf(link.linkId).some(isPromoted)
  // Without filters there is nothing to sync. The periodic task reports that, and a promote does not wait for it.
  const selectsGroups = () => syncsGroups() && link.configs.must('consumer.offset.group.filters') !== ''
  const allGroups = concurrently(groupOffsets, shareOffsets)
  const finalGroups: Round = async (mirrors, signal) => (selectsGroups() ? await allGroups(mirrors, signal) : [])
  const finalSchemas: Round = (mirrors, signal) => link.schemas.finalSync(mirrors, signal)
  const finalRecords: Round = (mirrors, signal) => link.comparison.finalRound(link, mirrors, signal)
  // The offsets of a new partition can be synced only once the mirror has that partition.
  const finalSync = inSequence(
    finalSchemas,
    concurrently(inSequence(partitions, finalGroups), concurrently(topicConfigs, finalRecords)),
  )
  const tasks: Record<TaskName, Omit<SyncTaskOptions, 'name' | 'clock' | 'logger'>> = {
    PartitionSync: { periodMs: () => partitionSyncPeriodMs(link.configs), work: overFollowed(partitions) },
    TopicConfigsSync: {
      periodMs: () => link.configs.must('topic.config.sync.ms'),
      work: overFollowed(topicConfigs),
    },
    GroupOffsetUpkeep: { periodMs: () => upkeepPeriodMs, work: groupUpkeepRound(parts, link) },
    ConsumerOffsetSync: groups(groupOffsets, consumerGroupKind),
    ShareGroupOffsetSync: groups(shareOffsets, shareGroupKind),
    RecoveryPoints: { periodMs: recovery.periodMs, work: recovery.work, isConfigured: recovery.isConfigured },
    ConsistentCuts: {
      periodMs: link.sets.periodMs,
      work: signal => link.sets.work(link.source, signal),
      isConfigured: link.sets.isConfigured,
    },
    MissingSets: {
      periodMs: () => MISSING_SETS_PERIOD_MS,
      retryMs: () => Number.POSITIVE_INFINITY,
      work: signal => link.sets.missing.check(link.source, signal).then(() => []),
      isConfigured: () =>
        link.health.state === 'ACTIVE' && !link.configs.must('cluster.link.paused') && link.sets.missing.isConfigured(),
    },
    AclSync: {
      periodMs: () => link.configs.must('acl.sync.ms'),
      // ACLs that this cluster rejects have their own retry schedule (`AclRefusals`).
      retryMs: errors => (errors.every(isRefusal) ? Number.POSITIVE_INFINITY : retryAfterErrorsMs),
      work: aclRound(parts, link),
      isConfigured: () => link.configs.must('acl.sync.enable'),
    },
    SchemaSync: {
      periodMs: () => link.configs.must('schema.sync.ms'),
      work: signal => link.schemas.sync(signal),
      isConfigured: () => link.schemas.isActive,
    },
    AutoCreateMirror: {
      periodMs: () =>
        Math.min(
          link.configs.must('auto.create.mirror.topics.interval.ms'),
          // The rounds of recovery points notice new topics, but a link without mirrors takes none.
          takesRecoveryPoints(link.configs) && link.groupStates.points.members().length === 0
            ? link.configs.must('consumer.offset.sync.ms')
            : Number.POSITIVE_INFINITY,
          link.autoCreation.settlesInMs ?? Number.POSITIVE_INFINITY,
        ),
      retryMs: retryCreationMs,
      work: autoCreateRound(parts, link),
      isConfigured: () => createsMirrors(link.configs, link.selection),
    },
    PeerCheck: {
      periodMs: () => peerCheckPeriodMs,
      work: peerRound(parts, link),
      isConfigured: isBidirectional,
    },
    Reversal: {
      periodMs: () => reversalPeriodMs(parts.desired.mirrorsOf(link.linkId), clock.nowMs()),
      work: () => reverseMirrors(parts, link),
      isConfigured: isBidirectional,
    },
    ChainCheck: { periodMs: () => chainCheckPeriodMs, work: chainRound(parts, link) },
    Watchdog: { periodMs: () => watchdogPeriodMs, work: watchdogRound(parts, link) },
    SourceActivity: {
      periodMs: () => activityPeriodMs(link.followed.length),
      work: activityRound(parts, link),
    },
    StrandedRecords: { periodMs: () => link.stranded.periodMs, work: strandedRound(link) },
    RecordComparison: {
      periodMs: () => link.comparison.periodMs,
      retryMs: () => Number.POSITIVE_INFINITY,
      work: comparisonRound(link),
    },
    Promotion: {
      periodMs: () => promotionPeriodMs[isPromoting() ? 'pending' : 'idle'],
      work: promotionRound(parts, link, finalSync),
    },
  }
  return Object.entries(tasks).map(([name, options]) => {
    const runsHere = () => taskRows[name as TaskName].isLocal || parts.coordinates()
    return new SyncTask({ name, ...options, runsHere, clock, logger })
  })
}

/** The mirror's current record, or undefined if it is stopping, stopped, released, removed or of another topic id. */
function stillMirrored({ desired, destination }: EngineParts, { linkId, mirrorTopic, topicId }: MirrorRecord) {
  const record = desired.mirror(linkId, mirrorTopic)
  if (record?.topicId !== topicId || hasStopped(record)) return undefined
  return isReleased(destination.fence, record) ? undefined : record
}

/**
 * Skips sync writes to a mirror that is stopping or stopped, and tracks the others so that a stop can wait for them. A
 * late write would otherwise change a topic that clients already own.
 */
function whileMirrored({ desired }: EngineParts, { linkId, writes }: TaskedLink) {
  const isMirrored = (topicId: Uuid) =>
    [...desired.mirrorsOfTopic(topicId)].some(record => record.linkId === linkId && isRunning(record))
  return (topicId: Uuid, write: () => Promise<void>) =>
    writes.run(async () => {
      if (isMirrored(topicId)) await write()
    })
}

function partitionRound(parts: EngineParts, link: TaskedLink): Round {
  const { changes, clock } = parts
  const guarded = whileMirrored(parts, link)
  const destination = {
    createPartitions: (topicId: Uuid, count: number, firstNew?: number) =>
      guarded(topicId, () => parts.admin().createPartitions(topicId, count, firstNew)),
    fillers: parts.destination.fillers,
  }
  const seen = ({ mirrorTopic, topicId }: MirrorRecord, count: number) => {
    const mirror = link.mirror(mirrorTopic)
    if (mirror?.topicId === topicId) mirror.sourcePartitions = count
  }
  const of = { source: link.source, destination, changes, seen, nowMs: () => clock.nowMs() }
  return (mirrors, signal) => syncPartitions({ ...of, signal }, mirrors)
}

function requireRead(view: SourceStatusView): void {
  if (isOutage(view) && view.contents === undefined) throw view.error
}

function readError(view: SourceStatusView): unknown {
  if (view.kind === 'refused') return new SourceError('authorization', view.message)
  return view.kind === 'failed' ? view.error : new Error('the remote status has not been read')
}

function topicConfigsRound(parts: EngineParts, link: TaskedLink): Round {
  const { logger } = parts
  const guarded = whileMirrored(parts, link)
  const topicConfigs: TopicConfigsSyncParts['topicConfigs'] = {
    unknownReason: topicId => parts.topicConfigs.unknownReason(topicId),
    alter: (topicId, changes) => guarded(topicId, () => parts.topicConfigs.alter(topicId, changes)),
    changesTowards: (topicId, wanted) => parts.topicConfigs.changesTowards(topicId, wanted),
    readForStop: (...of) => parts.topicConfigs.readForStop(...of),
    recordCopiedRetention: record => parts.topicConfigs.recordCopiedRetention(record),
    followed: (topicId, wanted) => parts.topicConfigs.followed(topicId, wanted),
    unfollow: topicId => parts.topicConfigs.unfollow(topicId),
    updateFence: topicId => guarded(topicId, () => parts.topicConfigs.updateFence(topicId)),
  }
  const changed = ({ mirrorTopic }: MirrorRecord, changes: ReadonlyMap<string, string | null>) =>
    logger.info('synced the topic configs of a mirror', { topic: mirrorTopic, ...Object.fromEntries(changes) })
  const confirmed = new WeakMap<MirrorRecord, string>()
  return async (mirrors, signal) => {
    const owned = () => copiedTopicConfigs(link.configs)
    const view = await link.status.recent()
    // The source may override configs of its own mirrors and publish the true values in its status topic. Syncing
    // before that is read could copy the overrides.
    requireRead(view)
    const trueConfigsOf = ({ sourceTopic, sourceTopicId }: MirrorRecord) =>
      trueConfigs(view, { name: sourceTopic, topicId: sourceTopicId })
    const isMirrored = (record: MirrorRecord) => {
      const now = stillMirrored(parts, record)
      return now !== undefined && !mayHaveUnpublishedFence(view, now)
    }
    const { source } = link
    const { destination } = parts
    const of = { source, destination, topicConfigs, owned, isMirrored, trueConfigs: trueConfigsOf }
    return await syncTopicConfigs({ ...of, signal, confirmed, changed }, mirrors)
  }
}

/** ACL sync does not depend on any mirror. It is skipped while the link is paused. */
function aclRound(parts: EngineParts, link: TaskedLink): SyncTaskOptions['work'] {
  const refusals = new AclRefusals(parts)
  return async signal => {
    if (link.configs.must('cluster.link.paused')) return []
    const filters = parseAclFilters(link.configs.must('acl.filters'))
    const view = await link.status.recent()
    requireRead(view)
    const { linkId, source, configs, withheldAclChanges: withheldChanges } = link
    const lastRound = link.lastAclRound()
    // A revoked entry would look new in a response from an earlier term, and so would an unknown peer's copy of it.
    const requireSameTerm = (): void => {
      if (link.lastAclRound() !== lastRound) throw new Error('the link coordinator has changed during the sync')
    }
    const admin: EngineParts['admin'] = () => {
      requireSameTerm()
      return parts.admin()
    }
    const sides = (): PrimarySides => {
      requireSameTerm()
      const found = link.sides()
      if (found.isPeerUnknown) throw readError(link.status.latest)
      return found
    }
    const mayBeUnpublishedFence = unpublishedFences(parts, linkId, view)
    const of = {
      linkId,
      source,
      configs,
      admin,
      sides,
      filters,
      refusals,
      lastRound,
      withheldChanges,
      mayBeUnpublishedFence,
      signal,
    }
    return await syncAcls({ ...parts, ...of, fencesAtSource: remoteFences(parts.desired, link, view) })
  }
}

function chainRound(parts: EngineParts, link: TaskedLink): SyncTaskOptions['work'] {
  return async () => {
    const mirrors = parts.desired.mirrorsOf(link.linkId).filter(({ state }) => state !== 'STOPPED')
    return mirrors.length === 0 ? [] : checkChains(parts, await link.status.recent(), mirrors)
  }
}

function peerRound(parts: EngineParts, link: TaskedLink): SyncTaskOptions['work'] {
  let knownSelection: string | undefined
  const wayBack = new WayBackCheck(parts.clock)
  const writes = new WayBackWrites(parts)
  let nodePrincipals: readonly string[] | undefined
  // The peer's ACL sync must not take the grants of this link and its nodes for an application's.
  const publishIdentity = async (): Promise<void> => {
    nodePrincipals ??= (await parts.destination.describeAccess()).ownPrincipals
    const users = await link.source.admin.ownUserNames()
    if (link.noteIdentity({ users, nodePrincipals })) parts.published().catch(() => {})
  }
  return async signal => {
    const record = parts.desired.link(link.linkId)
    if (!record) return []
    await publishIdentity().catch(() => {})
    const view = await link.status.newest()
    const errors = await checkPeer(parts, view, record)
    // After a switch, the primary's new topics need not wait for the next period.
    const selection = JSON.stringify(link.selection())
    if (selection !== knownSelection) link.task('AutoCreateMirror')?.start()
    knownSelection = selection
    if (errors.length > 0 || view.kind !== 'read') return errors
    const ofPeer = view.contents.mirrorsOfLink(link.linkId)
    return [...(await wayBack.errors(link.source, ofPeer, signal)), ...(await writes.errors(link, ofPeer, signal))]
  }
}

function autoCreateRound(parts: EngineParts, link: TaskedLink): SyncTaskOptions['work'] {
  return async signal => {
    await parts.destination.refreshTopics()
    // A half that has just started would otherwise not know that its peer has become the standby.
    if (link.configs.must('link.mode') === 'BIDIRECTIONAL') await link.status.newest()
    const round = autoCreateParts(parts, link, signal)
    return [...(await autoCreateMirrors(round)), ...(await hiddenErrors(round))]
  }
}

export function autoCreateParts(
  { desired, destination, clock, createDiscovered }: EngineParts,
  {
    linkId,
    source,
    status,
    configs,
    health,
    autoCreation: memory,
    selection,
  }: Pick<TaskedLink, 'linkId' | 'source' | 'status' | 'configs' | 'health' | 'autoCreation' | 'selection'>,
  signal: AbortSignal,
): AutoCreateParts {
  const record = desired.link(linkId)
  if (record?.remoteClusterId === undefined) throw new SourceError('retriable', 'the source has not been reached yet')
  return {
    desired,
    destination,
    source,
    clusterId: record.remoteClusterId,
    memory,
    signal,
    nowMs: () => clock.monotonicMs(),
    link: linkFacts(record, configs, health, selection()),
    readStatus: () => status.newest(),
    originsOf: view => topicOrigins(view, { link: record, clusterId: destination.clusterId }),
    create: discovered => createDiscovered(linkId, discovered, signal),
  }
}

function activityRound({ destination, nodes }: EngineParts, link: TaskedLink): SyncTaskOptions['work'] {
  const endsOf = ({ mirrorTopic, topicId, startOffsets }: MirrorRecord): (FetchedEnd | undefined)[] => {
    const own = link.mirror(mirrorTopic)?.metrics
    return startOffsets.map((_, partition) => {
      if (destination.leads(topicId, partition)) {
        const { highWatermark, seenAtMs = null } = own?.[partition]?.lag ?? {}
        return highWatermark === undefined ? undefined : { highWatermark, timeMs: seenAtMs }
      }
      const { sourceHighWatermark: highWatermark = null, lastFetchTimeMs = null } =
        nodes.reports.of(topicId, partition) ?? {}
      return highWatermark === null ? undefined : { highWatermark, timeMs: lastFetchTimeMs }
    })
  }
  return async () => {
    link.activity.sample(link.followed, endsOf)
    return []
  }
}

function strandedRound(link: TaskedLink): SyncTaskOptions['work'] {
  return async signal => (link.health.state === 'ACTIVE' ? await link.stranded.check(link, signal) : [])
}

function comparisonRound(link: TaskedLink): SyncTaskOptions['work'] {
  const isRunning = () => link.health.state === 'ACTIVE' && !link.configs.must('cluster.link.paused')
  return async signal => (isRunning() ? await link.comparison.round(link, signal) : [])
}

function watchdogRound({ destination }: EngineParts, link: TaskedLink): SyncTaskOptions['work'] {
  return async signal => {
    const watches = [...link.running].flatMap(mirror => mirror.watches)
    if (link.health.state === 'ACTIVE')
      await watchPartitions(link.source, watches, { isolation: destination.appender.isolation, signal })
    else for (const watch of watches) watch.excuse()
    return []
  }
}

/** The error for a config that this cluster does not support. It is permanent, so it must not block a promote. */
const notSupportedHere = 'INVALID_REQUEST_ERROR'

/** The errors of a promote are reported on its mirror, so the task returns none. */
function promotionRound(parts: EngineParts, link: TaskedLink, sync: Round): SyncTaskOptions['work'] {
  return async signal => {
    const finalSyncs = async (records: readonly MirrorRecord[]) =>
      (await sync(records, signal)).filter(({ code }) => code !== notSupportedHere)
    const confirms = (checks: readonly MirrorCheck[]) => confirmsReversals(link, checks)
    await promoteReady({ ...parts, link, finalSyncs, confirms, signal })
    return []
  }
}
