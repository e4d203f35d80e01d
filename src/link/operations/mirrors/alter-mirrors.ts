/** Runs an action other than a failover on the mirrors selected by name or pattern. */

import { mapBounded } from '../../../core/async/bounded-work.ts'
import { Phases } from '../../../core/async/phases.ts'
import type { MirrorAction } from '../../../core/vocabulary/mirror-actions.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow, MirrorLagView } from '../../api/engine-api.ts'
import { UnacceptedLoss } from '../../api/unaccepted-loss.ts'
import { splitSetWarnings, unitsOfSets } from '../../consistency/cut-guards.ts'
import { type OperationContext, requireLink } from '../../runtime/operation-context.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { compareClusters } from '../comparison/compare-clusters.ts'
import { groupReader, type KeepingRequest } from '../restore/keep-offsets.ts'
import type { RestorePlan } from '../restore/plan-restore.ts'
import { previewRestore, restoreMirror } from '../restore/restore-mirror.ts'
import type { ActionResult, RowReport } from '../stop/mirror-positions.ts'
import { aclBlocker } from './acls-at-reverse.ts'
import { type GroupGuard, groupGuard, reportGroups } from './group-report.ts'
import { type JoinUnit, unitJoiner } from './join-unit.ts'
import {
  type AlterMirrorsRequest,
  assertCurrentMetadata,
  comparisonWarnings,
  failureOf,
  selectedTopics,
  successOf,
  withRequestWarnings,
} from './mirror-request.ts'
import { pauseMirror, previewPause } from './pause-mirror.ts'
import { assertAllPromotable, previewPromote, promoteMirror } from './promote-mirror.ts'
import { hasDamage, previewDamaged, recopyDamaged } from './recopy-damaged.ts'
import { assertReplaceable, replaceTopic } from './replace-topic.ts'
import { previewResume, resumeMirror } from './resume-mirror.ts'
import { assertAllReversible, previewReverse, reverseMirror } from './reverse-mirror.ts'
import { schemasAtPromote } from './schemas-at-promote.ts'
import { type SelectionGuard, selectionGuard } from './selection-guard.ts'
import { leftBehindByPromote } from './topics-left-behind.ts'

/** Limits the actions that read and compare records, to bound their memory. The others run for all topics at once. */
const COMPARED_TOPICS_MAX = 128
const COMPARISON_MS = { preview: 20_000, run: 5000 }

type Action = Exclude<MirrorAction, 'failover'>

/** `lagsOf` returns the lags that a description of the mirror shows. */
export async function alterMirrors(
  context: OperationContext,
  request: AlterMirrorsRequest & { readonly action: Action },
  lagsOf: (id: MirrorId) => readonly MirrorLagView[],
): Promise<AlterMirrorRow[]> {
  const link = requireLink(context, request.link)
  const { selection } = request
  const work = actions[request.action]
  const more = work.moreTopics ? await work.moreTopics(context, link) : []
  const isByPattern = 'pattern' in selection
  const polled = isByPattern && work.movesClients ? await leftBehindByPromote(context, link, request) : []
  const selected = selectedTopics(context, link, { selection, more })
  const topics = isByPattern && work.reverses ? withoutReversed(context, link, selected) : selected
  // A cutover has its own check.
  const blocker =
    work.movesClients && !request.isOfCutover
      ? await aclBlocker(context, link.linkId, { ...request, topics, reverses: work.reverses === true })
      : undefined
  const guardSelection = selectionGuard(context, link.linkId, request)
  const unit = unitOf(context, link, work, { topics, together: request.together === true, guardSelection, request })
  const ofSets = work.movesClients ? splitSetWarnings(context.desired, link.linkId, topics) : []
  const setUnits = new Map<string, Unit>()
  for (const members of work.movesClients && !request.together
    ? unitsOfSets(context.desired, link.linkId, topics)
    : []) {
    const ofSet = unitOf(context, link, work, { topics: members, together: true, guardSelection, request })
    for (const topic of members) setUnits.set(topic, ofSet)
  }
  const timeoutMs = COMPARISON_MS[request.validateOnly ? 'preview' : 'run']
  // Only the response waits for the comparison, never the action.
  const compared =
    work.movesClients && !request.isOfCutover
      ? compareClusters(context, { linkId: link.linkId, topics, timeoutMs })
      : []
  const report = await work.prepare?.(context, link, request)
  const plan = {
    ...request,
    topics,
    work,
    phases: new Phases(context.clock),
    blocker,
    localGroups: groupReader(context, link.linkId),
  }
  const groupsOf = (some: readonly string[]) => work.movesClients && reportGroups(context, link.linkId, some)
  // A rejected topic can spoil the report of the others, which does not matter to a poll: it waits for every topic.
  const early = request.isPoll ? groupsOf(topics) : undefined
  const rows = await mapBounded(topics, work.topicsMax ?? topics.length, async mirrorTopic => {
    const id = { linkId: link.linkId, mirrorTopic }
    const result = await runAction(context, id, { ...plan, ...(setUnits.get(mirrorTopic) ?? unit) }).then(
      successOf,
      error => failureOf(context, error, { verb: request.action, topic: mirrorTopic }),
    )
    const row = { mirrorTopicName: mirrorTopic, lags: lagsOf(id), ...result }
    return report?.(row) ?? row
  })
  const accepted = rows.filter(({ errorCode }) => errorCode === null).map(({ mirrorTopicName }) => mirrorTopicName)
  const withGroups = await (early ?? groupsOf(accepted))
  return withRequestWarnings(
    rows.map(row => (withGroups && row.errorCode === null ? withGroups(row) : row)),
    [...coded('TOPICS_LEFT_BEHIND', ...polled), ...ofSets, ...comparisonWarnings(await compared, rows)],
  )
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

interface UnitSubject {
  readonly topics: readonly string[]
  readonly together: boolean
  readonly guardSelection: SelectionGuard
  readonly request: AlterMirrorsRequest
}

function unitOf(
  context: OperationContext,
  { linkId }: LinkRecord,
  work: ActionWork,
  { topics, together, guardSelection, request }: UnitSubject,
): Unit {
  const fits = together ? work.assertAll?.(context, linkId, topics, request) : undefined
  // Each row reports this rejection.
  fits?.catch(() => {})
  const joinUnit = unitJoiner(context, linkId, together ? topics : [])
  const guardSync = work.reverses ? groupGuard(context, linkId, { topics, together }) : undefined
  const guardGroups = async (topic: string): Promise<void> => {
    await guardSync?.(topic)
    await guardSelection(together ? topics : [topic])
  }
  return { fits, joinUnit, guardGroups }
}

/** A request, with the state that its topics share. */
interface Plan extends AlterMirrorsRequest, Unit, KeepingRequest {
  readonly topics: readonly string[]
  readonly work: ActionWork
  readonly phases: Phases
  readonly blocker: Warning | undefined
}

type Work = (context: OperationContext, id: MirrorId, plan: Plan) => Promise<ActionResult>

interface ActionWork {
  readonly run: Work
  readonly preview: Work
  readonly topicsMax?: number
  /**
   * The applications move to this cluster. A pattern then also selects the topics that are newer than the link's last
   * poll, and the response compares the clusters and their groups.
   */
  readonly movesClients?: true
  readonly reverses?: boolean
  /** Runs once for the whole request, before any topic is changed. */
  readonly prepare?: (context: OperationContext, link: LinkRecord, request: AlterMirrorsRequest) => Promise<RowReport>
  /** Topics that a pattern can select although they are not mirrors. */
  readonly moreTopics?: typeof formerSources
  /** The action moves no partitions, so it works while this node's metadata is outdated. */
  readonly needsNoController?: boolean
  /** Validates all topics of a `together` request before any of them is accepted. */
  readonly assertAll?: (
    context: OperationContext,
    linkId: LinkRecord['linkId'],
    topics: readonly string[],
    request: AlterMirrorsRequest,
  ) => Promise<void>
}

const actions: Record<Action, ActionWork> = {
  promote: {
    run: async (context, id, plan) => {
      if (plan.blocker) throw new UnacceptedLoss(plan.blocker)
      // A promote joins its unit after its own checks, which explain an unreachable source better, and before any change.
      const joinUnit: JoinUnit = () => plan.guardGroups(id.mirrorTopic).then(plan.joinUnit)
      return await promoteMirror(context, id, { ...plan, joinUnit })
    },
    preview: async (context, id, plan) => {
      if (plan.blocker) throw new UnacceptedLoss(plan.blocker)
      const result = await previewPromote(context, id, plan)
      await plan.guardGroups(id.mirrorTopic)
      return result
    },
    assertAll: assertAllPromotable,
    prepare: schemasAtPromote,
    movesClients: true,
  },
  pause: { run: pauseMirror, preview: previewPause, needsNoController: true },
  resume: { run: resumeMirror, preview: previewResume, topicsMax: COMPARED_TOPICS_MAX, needsNoController: true },
  'reverse-and-start-mirror': {
    run: (context, id, plan) => reverseMirror(context, id, { ...plan, paused: false }),
    preview: previewReverse,
    reverses: true,
    movesClients: true,
    assertAll: assertAllReversible,
  },
  'reverse-and-pause-mirror': {
    run: (context, id, plan) => reverseMirror(context, id, { ...plan, paused: true }),
    preview: previewReverse,
    reverses: true,
    movesClients: true,
    assertAll: assertAllReversible,
  },
  'truncate-and-restore': {
    run: (context, id, plan) =>
      hasDamage(context, id)
        ? recopyDamaged(context, id, plan)
        : restoreMirror(context, id, withReplacement(context, id, plan)),
    preview: (context, id, plan) =>
      (hasDamage(context, id) ? previewDamaged : previewRestore)(context, id, withReplacement(context, id, plan)),
    prepare: async ({ destination }) => {
      // The operator may just have blocked the producers. If the ACLs cannot be read, each topic reports that.
      await destination.refreshAcls().catch(() => {})
      return row => row
    },
    topicsMax: COMPARED_TOPICS_MAX,
    moreTopics: formerSources,
  },
}

const withReplacement = (context: OperationContext, id: MirrorId, plan: Plan) => ({
  ...plan,
  assertReplaceable: (found: RestorePlan) => assertReplaceable(context, id, found, plan),
  replace: (found: RestorePlan) => replaceTopic(context, id, found, plan),
})

/** The local topics that the peer has mirrored, according to its last read status. They may have no record here. */
async function formerSources({ runtime, destination }: OperationContext, { linkId }: LinkRecord): Promise<string[]> {
  const { source, status } = runtime(linkId) ?? {}
  const view = status && (await source?.whileResponding(() => status.recent()).catch(() => undefined))
  if (view?.kind !== 'read') return []
  const names = view.contents.mirrorTopicsOf(linkId)
  return names.filter(name => destination.topic(name) !== undefined)
}

async function runAction(context: OperationContext, id: MirrorId, plan: Plan): Promise<ActionResult> {
  if (!plan.work.needsNoController) assertCurrentMetadata(context)
  await plan.fits
  return await plan.work[plan.validateOnly ? 'preview' : 'run'](context, id, plan)
}
