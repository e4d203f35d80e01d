/** Runs an action on the mirrors selected by name or pattern. Each gets a result row, and fails independently. */

import { RE2JS } from 're2js'
import { mapBounded } from '../../../core/async/bounded-work.ts'
import { Phases } from '../../../core/async/phases.ts'
import { messageOf, OperationalError } from '../../../core/errors.ts'
import type { MirrorAction, MirrorActionOptions } from '../../../core/vocabulary/mirror-actions.ts'
import { coded, warned } from '../../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow, ExportedRange, MirrorLagView, MirrorSelection } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { NodeUnreachable } from '../../api/node-api.ts'
import { splitSetWarnings, unitsOfSets } from '../../consistency/cut-guards.ts'
import { previewSets, recordedSets } from '../../consistency/cut-report.ts'
import { conditionOf, MirrorLogConflict, NotLinkCoordinator } from '../../ports/index.ts'
import { type OperationContext, requireLink } from '../../runtime/operation-context.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { RecoveryChoice } from '../../state/records/mirror-record.ts'
import { compareClusters, warningsOf } from '../comparison/compare-clusters.ts'
import { previewRestore, restoreMirror } from '../restore/restore-mirror.ts'
import { reportUnsyncedOffsets } from '../restore/unsynced-offsets.ts'
import { previewOffsetsForFailover, syncOffsetsForFailover } from '../stop/final-offset-sync.ts'
import type { ActionResult, RowReport } from '../stop/mirror-positions.ts'
import { findOmittedPartitions } from '../stop/omitted-partitions.ts'
import { planRecovery } from '../stop/plan-recovery.ts'
import { reportRecovery, reportUnrewound, suggestProgressTopics } from '../stop/recovery-report.ts'
import { schemasAtFailover, schemasAtPromote } from '../stop/schema-reports.ts'
import { readSourceRetention } from '../stop/stop-retention.ts'
import { storeFailoverReport } from '../stop/store-failover-report.ts'
import { aclBlocker } from './acls-at-reverse.ts'
import { syncBeforeDrill } from './drill-syncs.ts'
import { failOverMirror, keepsRetention, previewFailover } from './failover-mirror.ts'
import { presentMirrors } from './forget-deleted-topics.ts'
import { type GroupGuard, groupGuard, reportGroups } from './group-report.ts'
import { type JoinUnit, unitJoiner } from './join-unit.ts'
import { pauseMirror, previewPause } from './pause-mirror.ts'
import { assertAllPromotable, previewPromote, promoteMirror } from './promote-mirror.ts'
import { recordReplacement } from './replace-topic.ts'
import { previewResume, resumeMirror } from './resume-mirror.ts'
import { assertAllReversible, previewReverse, reverseMirror } from './reverse-mirror.ts'
import { leftBehindByFailover, leftBehindByPromote } from './topics-left-behind.ts'
import { cancelCreations, withCreations } from './unfinished-creations.ts'

/** Limits the actions that read and compare records, to bound their memory. The others run for all topics at once. */
const COMPARED_TOPICS_MAX = 128
const COMPARISON_MS = { preview: 20_000, run: 5000 }
/** The source of a failover may be lost, and the failover itself must not wait for it. */
const FAILOVER_COMPARISON_MS = { preview: 5000 }

export interface AlterMirrorsRequest extends MirrorActionOptions {
  readonly link: string
  readonly action: MirrorAction
  readonly selection: MirrorSelection
  readonly validateOnly: boolean
  readonly isDrill?: boolean
  readonly awaitExport?: boolean | undefined
  readonly exported?: readonly ExportedRange[] | undefined
  /** A cutover repeats this dry run while it waits, so it must be quick. It waits for no round of schema sync. */
  readonly isPoll?: boolean
  /** The dry run is part of a cutover, whose readiness report compares the clusters itself. */
  readonly isOfCutover?: boolean
}

/** `lagsOf` returns the lags that a description of the mirror shows. */
export async function alterMirrors(
  context: OperationContext,
  request: AlterMirrorsRequest,
  lagsOf: (id: MirrorId) => readonly MirrorLagView[],
): Promise<AlterMirrorRow[]> {
  const link = requireLink(context, request.link)
  if (request.useRecoveryPoint && request.useLatestOffsets) throw linkError('FAILOVER_OPTIONS_CONFLICT', {})
  if (request.isDrill) await syncBeforeDrill(context, link.linkId)
  const { selection } = request
  const work = actions[request.action]
  const more = work.moreTopics ? await work.moreTopics(context, link) : []
  const isByPattern = 'pattern' in selection
  const polled = isByPattern && work.pollsTopics ? await leftBehindByPromote(context, link, request) : []
  const selected = selectedTopics(context, link, { selection, more })
  const topics = isByPattern && work.reverses ? withoutReversed(context, link, selected) : selected
  const blocker = work.reverses ? await aclBlocker(context, link.linkId, { ...request, topics }) : undefined
  const unit = unitOf(context, link, work, { topics, together: request.together === true })
  const ofSets = work.splitsSets ? splitSetWarnings(context.desired, link.linkId, topics) : []
  const setUnits = new Map<string, Unit>()
  for (const members of work.splitsSets && !request.together ? unitsOfSets(context.desired, link.linkId, topics) : []) {
    const ofSet = unitOf(context, link, work, { topics: members, together: true })
    for (const topic of members) setUnits.set(topic, ofSet)
  }
  // Only the response waits for these checks, never the action.
  const omitted = work.findOmitted?.(context, link, topics, request)
  const leftBehind = isByPattern && work.findLeftBehind ? work.findLeftBehind(context, link, selection) : polled
  const creations = Promise.resolve(unit.fits).then(
    () => work.cancelCreations?.(context, link.linkId, request) ?? [],
    () => [],
  )
  const timeoutMs =
    request.isOfCutover || request.isDrill ? undefined : work.comparisonMs?.[request.validateOnly ? 'preview' : 'run']
  const compared = timeoutMs === undefined ? [] : compareClusters(context, { linkId: link.linkId, topics, timeoutMs })
  const { report, finalReport, recovery } = (await work.prepare?.(context, link, { ...request, topics })) ?? {}
  const plan = { ...request, topics, work, phases: new Phases(context.clock), recovery, blocker }
  // A rejected topic can spoil the report of the others, which does not matter to a poll: it waits for every topic.
  const early = request.isPoll ? work.ofAll?.(context, link.linkId, topics) : undefined
  const rows = await mapBounded(topics, work.topicsMax ?? topics.length, async mirrorTopic => {
    const id = { linkId: link.linkId, mirrorTopic }
    const result = await outcome(context, id, { ...plan, ...(setUnits.get(mirrorTopic) ?? unit) })
    const row = { mirrorTopicName: mirrorTopic, lags: lagsOf(id), ...result }
    const reported = report?.(row) ?? row
    return (await omitted)?.(reported) ?? reported
  })
  const accepted = rows.filter(({ errorCode }) => errorCode === null).map(({ mirrorTopicName }) => mirrorTopicName)
  const reportOfAll = await (early ?? work.ofAll?.(context, link.linkId, accepted))
  // A refusal already names the records that its mirror lacks.
  const refused = new Set(rows.flatMap(row => (row.errorCode === null ? [] : row.mirrorTopicName)))
  const findings = (await compared).filter(({ code, subject }) => code !== 'RECORDS_DIFFER' || !refused.has(subject))
  const warnings = [...coded('TOPICS_LEFT_BEHIND', ...(await leftBehind)), ...ofSets, ...warningsOf(findings)]
  const ofMirrors = rows.map(row => {
    if (row.errorCode !== null) return row
    const reported = (reportOfAll ?? finalReport)?.(row) ?? row
    // A warning about the whole request is returned once.
    return row.mirrorTopicName === accepted[0] ? warned(reported, warnings) : reported
  })
  const results = withCreations(ofMirrors, await creations)
  if (!request.validateOnly) await work.store?.(context, link.linkId, results)
  return results
}

/** A pattern that completes a partial reverse leaves out the topics that the peer already mirrors. */
function withoutReversed({ desired, runtime }: OperationContext, { linkId }: LinkRecord, topics: string[]): string[] {
  const sides = runtime(linkId)?.sides()
  const stateOf = (topic: string) => desired.mirror(linkId, topic)?.state
  if (!topics.some(topic => stateOf(topic) === 'ACTIVE')) return topics
  return topics.filter(topic => stateOf(topic) !== 'STOPPED' || !sides?.topic(topic)?.isMirrored)
}

/** The state of the topics that take an action together, or of those that each take it alone. */
interface Unit {
  readonly joinUnit: JoinUnit
  readonly guardGroups: GroupGuard
  /** Rejects if the topics go together, and any of them cannot take the action. */
  readonly fits: Promise<void> | undefined
}

function unitOf(
  context: OperationContext,
  { linkId }: LinkRecord,
  work: ActionWork,
  { topics, together }: { readonly topics: readonly string[]; readonly together: boolean },
): Unit {
  const fits = together ? work.assertAll?.(context, linkId, topics) : undefined
  // Each row reports this rejection.
  fits?.catch(() => {})
  const joinUnit = unitJoiner(context, linkId, together ? topics : [])
  return { fits, joinUnit, guardGroups: groupGuard(context, linkId, { topics, together }) }
}

/** A request, with the state that its topics share. */
interface Plan extends AlterMirrorsRequest, Unit {
  readonly topics: readonly string[]
  readonly work: ActionWork
  readonly phases: Phases
  readonly blocker: string | undefined
  readonly recovery: RecoveryChoice | undefined
}

interface Preparation {
  /** Adds what was found to the row of one topic. */
  readonly report: RowReport
  /** The same, once the action has ended for all topics. */
  readonly finalReport?: RowReport
  readonly recovery?: RecoveryChoice | undefined
}

type Work = (context: OperationContext, id: MirrorId, plan: Plan) => Promise<ActionResult>

interface ActionWork {
  readonly run: Work
  readonly preview: Work
  readonly topicsMax?: number
  /** A pattern also selects the topics that are newer than the link's last poll. */
  readonly pollsTopics?: boolean
  readonly reverses?: boolean
  /** The action also takes a part of a consistency set. */
  readonly splitsSets?: boolean
  /** Runs once for the whole request, before any topic is changed. */
  readonly prepare?: typeof prepareFailover
  /** Topics that a pattern can select although they are not mirrors. */
  readonly moreTopics?: typeof formerSources
  /** These run beside the action, and add warnings to its response. */
  readonly findOmitted?: typeof findOmittedPartitions
  readonly findLeftBehind?: typeof leftBehindByFailover
  /** Runs beside the action, and adds rows to its response. */
  readonly cancelCreations?: typeof cancelCreations
  /** How long the response may wait for the comparison of the clusters. Absent if no application moves. */
  readonly comparisonMs?: { readonly preview: number; readonly run?: number }
  /** The action moves no partitions, so it works while this node's metadata is outdated. */
  readonly needsNoController?: boolean
  /** Runs once for all accepted topics, and adds a report to their rows. */
  readonly ofAll?: typeof reportGroups
  readonly store?: typeof storeFailoverReport
  /** Validates all topics of a `together` request before any of them is accepted. */
  readonly assertAll?: (
    context: OperationContext,
    linkId: LinkRecord['linkId'],
    topics: readonly string[],
  ) => Promise<void>
}

const actions: Record<MirrorAction, ActionWork> = {
  failover: {
    run: failOverMirror,
    preview: previewFailover,
    assertAll: async ({ changes }, linkId, topics) => {
      for (const mirrorTopic of topics) changes.current({ linkId, mirrorTopic })
    },
    prepare: prepareFailover,
    findOmitted: findOmittedPartitions,
    findLeftBehind: leftBehindByFailover,
    cancelCreations,
    comparisonMs: FAILOVER_COMPARISON_MS,
    store: storeFailoverReport,
  },
  promote: {
    run: promoteMirror,
    preview: previewPromote,
    assertAll: assertAllPromotable,
    prepare: async (...given) => ({ report: await schemasAtPromote(...given) }),
    ofAll: reportGroups,
    pollsTopics: true,
    splitsSets: true,
    comparisonMs: COMPARISON_MS,
  },
  pause: { run: pauseMirror, preview: previewPause, needsNoController: true },
  resume: { run: resumeMirror, preview: previewResume, topicsMax: COMPARED_TOPICS_MAX, needsNoController: true },
  'reverse-and-start-mirror': {
    run: (context, id, plan) => reverseMirror(context, id, { ...plan, paused: false }),
    preview: previewReverse,
    reverses: true,
    ofAll: reportGroups,
    pollsTopics: true,
    splitsSets: true,
    comparisonMs: COMPARISON_MS,
    assertAll: assertAllReversible,
  },
  'reverse-and-pause-mirror': {
    run: (context, id, plan) => reverseMirror(context, id, { ...plan, paused: true }),
    preview: previewReverse,
    reverses: true,
    ofAll: reportGroups,
    pollsTopics: true,
    splitsSets: true,
    comparisonMs: COMPARISON_MS,
    assertAll: assertAllReversible,
  },
  'truncate-and-restore': {
    run: (context, id, plan) =>
      restoreMirror(context, id, { ...plan, replace: found => recordReplacement(context, id, found) }),
    preview: previewRestore,
    prepare: async ({ destination }, link, { recopy }) => {
      // The operator may just have blocked the producers. If the ACLs cannot be read, each topic reports that.
      await destination.refreshAcls().catch(() => {})
      return { report: recopy ? await reportUnsyncedOffsets(destination, link) : row => row }
    },
    topicsMax: COMPARED_TOPICS_MAX,
    moreTopics: formerSources,
  },
}

/** Reads from the source what a failover would otherwise lose. Then chooses the recovery point. */
async function prepareFailover(
  context: OperationContext,
  link: LinkRecord,
  { topics, ...request }: AlterMirrorsRequest & { readonly topics: readonly string[] },
): Promise<Preparation> {
  const withSchemas = schemasAtFailover(context, link.linkId)
  const [{ report, ...synced }] = await Promise.all([
    request.validateOnly
      ? previewOffsetsForFailover(context, link, topics, request)
      : syncOffsetsForFailover(context, link, topics),
    !keepsRetention(context, link, request) && readSourceRetention(context, link, topics),
    request.validateOnly &&
      context.nodes.reports.readWriters(
        topics.flatMap(topic => context.desired.mirror(link.linkId, topic)?.topicId ?? []),
      ),
  ])
  const plan = await planRecovery(context, link.linkId, { ...request, ...synced, topics })
  const sets = request.validateOnly
    ? await previewSets(context, link.linkId, { ...request, topics })
    : recordedSets(context, link.linkId)
  const reports = [
    (row: AlterMirrorRow) => report(row, sets.groupsOfCut(row.mirrorTopicName)),
    plan && (await reportRecovery(context, link.linkId, plan, sets.groupsOfCut)),
    reportUnrewound(context, link, { ...request, topics }, plan),
    request.validateOnly ? suggestProgressTopics(context, link.linkId, topics) : undefined,
    withSchemas,
  ]
  return {
    report: first => reports.reduce((row, next) => next?.(row) ?? row, first),
    finalReport: sets.report,
    recovery: plan?.choice,
  }
}

/** The local topics that the peer has mirrored, according to its last read status. They may have no record here. */
async function formerSources({ runtime, destination }: OperationContext, { linkId }: LinkRecord): Promise<string[]> {
  const { source, status } = runtime(linkId) ?? {}
  const view = status && (await source?.whileResponding(() => status.recent()).catch(() => undefined))
  if (view?.kind !== 'read') return []
  const names = view.contents.mirrorTopicsOf(linkId)
  return names.filter(name => destination.topic(name) !== undefined)
}

/**
 * Names are returned unchecked. A pattern must match the whole name of a mirror, or of a topic in `more`. Throws
 * PATTERN_INVALID.
 */
export function selectedTopics(
  context: Pick<OperationContext, 'desired' | 'destination'>,
  link: LinkRecord,
  { selection, more = [] }: { readonly selection: MirrorSelection; readonly more?: readonly string[] },
): string[] {
  if ('names' in selection) return [...new Set(selection.names)]
  let pattern: RE2JS
  try {
    pattern = RE2JS.compile(selection.pattern)
  } catch (error) {
    throw linkError('PATTERN_INVALID', { pattern: selection.pattern, problem: messageOf(error) })
  }
  const mirrors = presentMirrors(context, link.linkId).map(mirror => mirror.mirrorTopic)
  const names = [...new Set([...mirrors, ...more])]
  return names.filter(name => pattern.matches(name)).sort()
}

type Outcome = Omit<AlterMirrorRow, 'mirrorTopicName' | 'lags'>

async function outcome(context: OperationContext, id: MirrorId, request: Plan): Promise<Outcome> {
  try {
    const stale = request.work.needsNoController ? undefined : conditionOf(context.destination, 'STALE_METADATA')
    if (stale !== undefined) throw new NotLinkCoordinator(stale)
    await request.fits
    const result = await request.work[request.validateOnly ? 'preview' : 'run'](context, id, request)
    return { errorCode: null, errorMessage: null, ...result }
  } catch (error) {
    if (error instanceof NodeUnreachable || error instanceof MirrorLogConflict) {
      const errorMessage = `A partition leader is unavailable: ${error.message}. Retry when it is back or replaced.`
      return { errorCode: 50003, errorMessage, partitions: [], openTransactions: 0 }
    }
    const known = error instanceof OperationalError ? error : undefined
    // An unexpected error becomes a row too. Throwing it would hide the results of the other topics.
    if (!known) context.logger.error('a mirror action failed', { verb: request.action, topic: id.mirrorTopic, error })
    const errorCode = known?.row.restCode ?? (error instanceof NotLinkCoordinator ? 50003 : 500)
    return {
      errorCode,
      ...(known && { errorName: known.code }),
      errorMessage: messageOf(error),
      partitions: [],
      openTransactions: 0,
    }
  }
}
