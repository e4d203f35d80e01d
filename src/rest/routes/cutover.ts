/** A link's cutover: check readiness, begin, describe, abort and unblock. */

import { textsOf } from '../../core/vocabulary/warnings.ts'
import type { CutoverRequest, CutoverView } from '../../link/api/engine-api.ts'
import { admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { fromView, resource } from '../from-view.ts'
import { alterCluster, describeCluster } from '../ports.ts'
import { CutoverBody, CutoverData, ReadinessData, UnblockBody, UnblockData } from '../schemas/cutover.ts'
import { commonErrors, LinkParams } from '../schemas/envelope.ts'
import { selectionOf } from './mirrors.ts'

const CUTOVER = '/kafka/v3/clusters/:cluster_id/links/:link_name/cutover'
const schema = { tags: ['mirrors'], params: LinkParams, response: { 200: CutoverData, ...commonErrors } }

export function cutoverRoutes(app: RestApp, context: RestContext): void {
  readinessRoute(app, context)
  unblockRoute(app, context)
  app.post(
    CUTOVER,
    {
      schema: { ...schema, summary: 'Begin a cutover, or return the existing one of these topics', body: CutoverBody },
    },
    async request => {
      const base = admitWhenReady(context, request, [alterCluster])
      const link = request.params.link_name
      return cutoverData(await context.engine.cutovers.begin(link, requestOf(request.body)), base, link)
    },
  )
  app.get(CUTOVER, { schema: { ...schema, summary: 'Describe the last cutover of a link' } }, request => {
    const base = admitWhenReady(context, request, [describeCluster])
    const link = request.params.link_name
    return cutoverData(context.engine.cutovers.describe(link), base, link)
  })
  app.delete(
    CUTOVER,
    { schema: { ...schema, summary: 'Roll a cutover back, unless its promote has begun' } },
    async request => {
      const base = admitWhenReady(context, request, [alterCluster])
      const link = request.params.link_name
      return cutoverData(await context.engine.cutovers.abort(link), base, link)
    },
  )
}

function readinessRoute(app: RestApp, context: RestContext): void {
  const response = { 200: ReadinessData, ...commonErrors }
  app.post(
    `${CUTOVER}::check`,
    { schema: { ...schema, summary: 'Report whether mirrors are ready for a cutover', body: CutoverBody, response } },
    async (request): Promise<ReadinessData> => {
      const base = admitWhenReady(context, request, [describeCluster])
      const link = request.params.link_name
      const report = await context.engine.cutovers.check(link, requestOf(request.body))
      return {
        kind: 'KafkaCutoverReadiness',
        metadata: { self: `${base}/links/${link}/cutover:check`, resource_name: null },
        link_name: link,
        ready: report.ready,
        checked_time_ms: report.checkedTimeMs,
        mirror_topic_names: report.topics,
        checks: report.checks,
      }
    },
  )
}

function unblockRoute(app: RestApp, context: RestContext): void {
  const response = { 200: UnblockData, ...commonErrors }
  app.post(
    `${CUTOVER}::unblock`,
    { schema: { ...schema, summary: 'Lift the write block of a cutover that has ended', body: UnblockBody, response } },
    async (request): Promise<UnblockData> => {
      const base = admitWhenReady(context, request, [alterCluster])
      const link = request.params.link_name
      const { mirror_topic_names: topics, validate_only: validateOnly = false } = request.body
      const result = await context.engine.cutovers.unblock(link, { topics, validateOnly })
      return {
        kind: 'KafkaCutoverUnblock',
        metadata: { self: `${base}/links/${link}/cutover:unblock`, resource_name: null },
        link_name: link,
        unblocked_topics: result.unblockedTopics,
        denied_topics: result.deniedTopics,
        blocked_topics: result.blockedTopics,
      }
    },
  )
}

const requestOf = (body: CutoverBody): CutoverRequest => ({
  selection: body.mirror_topic_names ? selectionOf(body) : { pattern: body.mirror_topic_name_pattern ?? '.*' },
  blockWrites: body.block_writes,
  sourceAllowsEveryone: body.source_allows_everyone,
  allowLockout: body.allow_lockout,
  accept: body.accept ?? undefined,
  strict: body.strict,
  maxLagMs: body.max_lag_ms,
  quietPeriodMs: body.quiet_period_ms,
  timeoutMs: body.timeout_ms,
})

const cutoverData = (view: CutoverView, base: string, link: string): CutoverData =>
  fromView(CutoverData, {
    ...view,
    ...resource('KafkaCutover', `${base}/links/${link}/cutover`),
    linkName: link,
    warnings: textsOf(view.warnings),
    warningCodes: view.warnings.map(({ code }) => code),
    timeWithoutWritersMs: view.writableMs < 0 ? null : view.writableMs - view.writesEndedMs,
    strandedRecords: view.strandedRecords < 0 ? null : view.strandedRecords,
    topics: view.topics.map(topic => ({ ...topic, mirrorTopicName: topic.mirrorTopic })),
  })
