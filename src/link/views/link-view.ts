/** Describes cluster links for REST. */

import type { LinkState, LinkView } from '../api/engine-api.ts'
import { listedTasks, type TaskName, taskRows } from '../api/task-rows.ts'
import { forwardsProduce } from '../config/forwarding-configs.ts'
import { conditionOf } from '../ports/index.ts'
import { linkErrorOf } from '../state/link-health.ts'
import type { LinkRecord } from '../state/records/link-record.ts'
import { isRunning } from '../state/records/mirror-phase.ts'
import { shareGroupKind } from '../tasks/groups/group-kinds.ts'
import { lostAclsText } from './acl-view.ts'
import { cutoverSummary, leftoverBlocks, leftoverBlockText, runningCutoverText } from './cutover-view.ts'
import { linkHealthView } from './link-health-view.ts'
import { categoryCounts, linkMetrics, type MirrorRow, mirrorRow, type ViewParts } from './mirror-view.ts'
import { missedObjective, recoveryPointView } from './recovery-view.ts'

export function linkView(
  context: ViewParts,
  link: LinkRecord,
  rows: readonly MirrorRow[] = context.desired.mirrorsOf(link.linkId).map(record => mirrorRow(context, record)),
): LinkView {
  const mirrors = context.desired.mirrorsOf(link.linkId)
  const state = stateOf(context, link)
  const tasks = listedTasks.map(name => taskView(context, link, name))
  const staleReason = conditionOf(context.destination, 'STALE_METADATA')
  const leftover = leftoverBlocks(link.cutover, mirrors)
  const running = mirrors.filter(isRunning)
  const forwarded = forwardsProduce(link.configs) ? running.map(({ topicId }) => topicId) : []
  const schemas = context.runtime(link.linkId)?.schemas
  const consistencySets = context.runtime(link.linkId)?.sets.views() ?? []
  const { bootstrapError, certificateExpiryMs } = context.runtime(link.linkId)?.lastProbe ?? {}
  const recoveryPoint = recoveryPointView(context, link.linkId)
  return {
    name: link.name,
    linkId: link.linkId,
    mode: link.mode,
    bootstrapServers: context.runtime(link.linkId)?.configs.value('bootstrap.servers') ?? [],
    sourceClusterId: link.mode === 'DESTINATION' ? (link.remoteClusterId ?? null) : null,
    destinationClusterId: link.mode === 'SOURCE' ? (link.remoteClusterId ?? null) : null,
    remoteClusterId: link.mode === 'BIDIRECTIONAL' ? (link.remoteClusterId ?? null) : null,
    topicNames: mirrors.map(mirror => mirror.mirrorTopic).sort(),
    ...state,
    health: linkHealthView({
      ...state,
      tasks,
      staleReason,
      credentialsError: context.credentialsError?.(),
      bootstrapError,
      mirrors: rows,
      forwardingRisks: forwarded.length > 0 ? (context.destination.fence?.forwarding?.risks(forwarded) ?? []) : [],
      missedObjective: recoveryPoint && missedObjective(recoveryPoint),
      throttledCreations: context.throttledCreations.describe(link.linkId),
      missingSets: context.runtime(link.linkId)?.sets.missing.problem,
      lostAcls: lostAclsText(context, link),
      cutover: runningCutoverText(link.cutover),
      leftoverBlock: leftover.length > 0 ? leftoverBlockText(leftover) : undefined,
    }),
    ...(link.cutover && { cutover: cutoverSummary(link.cutover, context.clock.nowMs(), leftover) }),
    ...(certificateExpiryMs && { certificateExpiryMs }),
    heldBackMs: context.runtime(link.linkId)?.heldBackMs ?? 0,
    ...linkMetrics(rows),
    strandedMirrors: mirrors.filter(mirror => context.runtime(link.linkId)?.stranded.of(mirror)?.records).length,
    groupOffsets: context.runtime(link.linkId)?.groupStates.counts ?? { synced: 0, skipped: new Map() },
    ownedAcls: context.desired.ownedAcls(link.linkId).length,
    schemas: schemas?.isActive ? schemas.status.view(context.clock.nowMs()) : undefined,
    ...(recoveryPoint && { recoveryPoint }),
    ...(consistencySets.length > 0 && { consistencySets }),
    categoryCounts: categoryCounts(mirrors),
    tasks,
  }
}

const notConfigured = { state: 'NOT_CONFIGURED', errors: [], lastSuccessMs: null }

function taskView(context: ViewParts, link: LinkRecord, name: TaskName): LinkView['tasks'][number] {
  if (link.mode === 'SOURCE') return { ...notConfigured, name, reason: 'Tasks run at the destination.' }
  const runtime = context.runtime(link.linkId)
  const task = runtime?.task(name)
  if (!runtime || !task?.isConfigured)
    return {
      ...notConfigured,
      name,
      reason: taskRows[name].whenOff ?? 'The link has not been started on this node yet.',
    }
  const missing = name === 'ShareGroupOffsetSync' ? runtime.groupStates.missing.get(shareGroupKind) : undefined
  if (missing !== undefined) return { ...notConfigured, name, reason: missing }
  const { errors } = task
  const lastSuccessMs = task.lastSuccessMs ?? null
  if (runtime.configs.must('cluster.link.paused')) return { name, state: 'LINK_PAUSED', errors: [], lastSuccessMs }
  if (runtime.health.state !== 'ACTIVE') return { name, state: `LINK_${runtime.health.state}`, errors, lastSuccessMs }
  return { name, state: errors.length > 0 ? 'IN_ERROR' : 'ACTIVE', errors, lastSuccessMs }
}

function stateOf(
  context: ViewParts,
  link: LinkRecord,
): Pick<LinkView, 'state' | 'error' | 'errorMessage' | 'errorSinceMs'> {
  const problem = context.desired.problemOf(link.linkId)
  if (problem !== undefined) return { state: 'FAILED', error: 'UNKNOWN', errorMessage: problem, errorSinceMs: null }
  const runtime = context.runtime(link.linkId)
  if (!runtime) return { state: 'UNKNOWN', error: 'NO_ERROR', errorMessage: null, errorSinceMs: null }
  const health = runtime.tunnel.worseOf(runtime.health)
  const state: LinkState = runtime.configs.must('cluster.link.paused') ? 'PAUSED' : health.state
  return {
    state,
    error: health.failure === undefined ? 'NO_ERROR' : linkErrorOf(health.failure),
    errorMessage: health.message ?? null,
    errorSinceMs: health.sinceMs ?? null,
  }
}
