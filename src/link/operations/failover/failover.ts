/** A failover from its request to its response: plan, run and report. */
import { mapAll } from '../../../core/async/bounded-work.ts'
import { Phases } from '../../../core/async/phases.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { MirrorActionOptions } from '../../../core/vocabulary/mirror-actions.ts'
import type { AlterMirrorRow, MirrorLagView } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { setsOf } from '../../config/consistency-configs.ts'
import { previewSets } from '../../consistency/cut-report.ts'
import { type OperationContext, requireLink } from '../../runtime/operation-context.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import { compareClusters } from '../comparison/compare-clusters.ts'
import { syncBeforeDrill } from '../mirrors/drill-syncs.ts'
import {
  type AlterMirrorsRequest,
  assertCurrentMetadata,
  comparisonWarnings,
  failureOf,
  selectedTopics,
  successOf,
  withRequestWarnings,
} from '../mirrors/mirror-request.ts'
import type { ActionResult } from '../stop/mirror-positions.ts'
import type { StopContext } from '../stop/stop-mirror.ts'
import { groupsGuard } from './plan/groups-guard.ts'
import { type FailoverPlan, planFailover } from './plan/plan-failover.ts'
import { setsGuard } from './plan/plan-sets.ts'
import { cancelCreations, withCreations } from './plan/unfinished-creations.ts'
import { failoverReport } from './report/failover-report.ts'
import { storedReport } from './report/stored-report.ts'
import { withLateChecks } from './run/late-checks.ts'
import { observeGroups } from './run/observe-groups.ts'
import { previewFailover } from './run/preview-failover.ts'
import { type FailoverOptions, type FailoverOutcome, failOverMirror } from './run/run-failover.ts'

/** How long a dry run compares the clusters. The source may be lost, so the failover itself does not. */
const COMPARISON_MS = 5000

/** `lagsOf` returns the lags that a description of the mirror shows. */
export async function failOver(
  context: OperationContext,
  request: AlterMirrorsRequest,
  lagsOf: (id: MirrorId) => readonly MirrorLagView[],
): Promise<AlterMirrorRow[]> {
  const link = requireLink(context, request.link)
  const { linkId } = link
  const { validateOnly, isDrill } = request
  if (request.useRecoveryPoint && request.useLatestOffsets)
    throw linkError('FAILOVER_OPTIONS_CONFLICT', { other: 'the recovery point' })
  if (request.requireCut && request.useLatestOffsets) throw linkError('FAILOVER_OPTIONS_CONFLICT', { other: 'the cut' })
  if (isDrill) await syncBeforeDrill(context, linkId)
  const topics = selectedTopics(context, link, request)
  const missing = request.together ? topics.find(topic => !context.desired.mirror(linkId, topic)) : undefined

  const planned = planFailover(context, link, { ...request, topics })
  // The plan is awaited only after the guards.
  planned.catch(() => {})
  const guardOfSets = async () => await setsGuard(context, linkId, request, (await planned).mirrors)
  const [ofGroups, ofSets] = await Promise.all([
    groupsGuard(context, linkId, { ...request, topics, hasFinalSync: true }),
    // Without a set, the creations are cancelled while the plan still waits for the source.
    setsOf(link.configs).length > 0 ? guardOfSets() : undefined,
  ])
  // Only the response waits for these two.
  const creations = missing === undefined && !ofSets && !ofGroups ? cancelCreations(context, linkId, request) : []
  const compared =
    validateOnly && !isDrill
      ? compareClusters(context, { linkId, topics, timeoutMs: COMPARISON_MS, isFailover: true })
      : []
  const plan = await planned

  const phases = new Phases(context.clock)
  const errors = new Map<string, unknown>()
  const forEachMirror = async <T>(
    work: (context: OperationContext, id: MirrorId, options: FailoverOptions) => Promise<T>,
  ): Promise<Map<string, T>> => {
    const results = new Map<string, T>()
    await mapAll(topics, async mirrorTopic => {
      try {
        assertCurrentMetadata(context)
        const own = missing === undefined && plan.mirrors.get(mirrorTopic)
        if (!own) throw context.changes.notFound({ linkId, mirrorTopic: missing ?? mirrorTopic })
        for (const guard of [ofSets, ofGroups]) guard?.(context.changes.current({ linkId, mirrorTopic }))
        results.set(
          mirrorTopic,
          await work(context, { linkId, mirrorTopic }, { ...request, topics, phases, plan: own }),
        )
      } catch (error) {
        errors.set(mirrorTopic, error)
      }
    })
    return results
  }
  const run = async (): Promise<Map<string, FailoverOutcome>> => {
    const outcomes = await forEachMirror(failOverMirror)
    return await withLateChecks(context, { linkId, plan, checked: await plan.checked }, outcomes)
  }
  const reports = validateOnly
    ? await previewReports(context, { ...request, linkId, plan, stops: await forEachMirror(previewFailover) })
    : finalReports(context, await run())

  const rows = topics.map(topic => {
    const report = reports.get(topic)
    const outcome = report ? successOf(report) : failureOf(context, errors.get(topic), { verb: 'failover', topic })
    return { mirrorTopicName: topic, lags: lagsOf({ linkId, mirrorTopic: topic }), ...outcome }
  })
  const { requestWarnings } = await plan.checked
  const warnings = [...requestWarnings, ...comparisonWarnings(await compared, rows)]
  return withCreations(withRequestWarnings(rows, warnings), await creations)
}

/** Call it when all mirrors of the request have ended, because the report of a set depends on all its topics. */
export const finalReports = (
  context: Pick<OperationContext, 'desired'>,
  outcomes: ReadonlyMap<string, FailoverOutcome>,
): Map<string, ActionResult> =>
  new Map(
    [...outcomes].map(([topic, outcome]) => [
      topic,
      outcome.kind === 'stopped' ? storedReport(context, outcome.record) : outcome.result,
    ]),
  )

interface Preview extends Pick<MirrorActionOptions, 'useLatestOffsets'> {
  readonly linkId: Uuid
  readonly plan: FailoverPlan
  /** What the stop of each mirror would find. */
  readonly stops: ReadonlyMap<string, ActionResult>
}

export async function previewReports(context: StopContext, preview: Preview): Promise<Map<string, ActionResult>> {
  const { linkId, plan, stops } = preview
  const topics = [...stops].flatMap(([topic, stop]) => {
    const record = context.desired.mirror(linkId, topic)
    // An accepted failover keeps its plan.
    const failover = record?.failover ?? plan.mirrors.get(topic)
    const ends = new Map(
      stop.partitions.map(({ partition, stopOffset, endOffset }) => [partition, stopOffset ?? endOffset]),
    )
    return record && failover ? { record, failover: { ...failover, notes: [] }, stop, ends } : []
  })
  const [observed, setOf] = await Promise.all([
    observeGroups(context, topics, plan.previews),
    previewSets(context, linkId, { ...preview, plans: plan.mirrors }),
  ])
  const reports = new Map(stops)
  for (const [index, { record, stop }] of topics.entries())
    reports.set(
      record.mirrorTopic,
      failoverReport({ record, failover: observed[index], stop, set: setOf(record), isPreview: true }),
    )
  return reports
}
