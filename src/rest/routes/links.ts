/** Link operations. */

import { Type } from 'typebox'
import { uuidToHex } from '../../core/uuid.ts'
import { coded } from '../../core/vocabulary/warnings.ts'
import type { CreateLinkRequest, LinkView } from '../../link/api/engine-api.ts'
import { admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { fromView } from '../from-view.ts'
import { operationsOf } from '../operation.ts'
import { alterCluster, describeCluster } from '../ports.ts'
import { AcceptParameter, acceptanceIn } from '../schemas/accepted-losses.ts'
import { ConsistencySetData } from '../schemas/consistency.ts'
import { ClusterParams, commonErrors, Flag, LinkParams, listOf } from '../schemas/envelope.ts'
import { CreateLinkBody, LinkData, LinkDataList, LinkReport } from '../schemas/links.ts'
import { cutoverSummaryData } from './cutover-status.ts'
import { lagFieldsOf } from './lag-fields.ts'
import { schemaSyncData } from './link-subjects.ts'
import { warningData } from './warning-data.ts'

const operation = operationsOf('links')
const ROOT = '/kafka/v3/clusters/:cluster_id/links'

export function linkRoutes(app: RestApp, context: RestContext): void {
  app.get(
    ROOT,
    operation('List links', ClusterParams, LinkDataList, {
      querystring: Type.Object({ include_tasks: Flag, include_lag_history: Flag }),
    }),
    request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const withTasks = request.query.include_tasks === 'true'
      const data = context.engine.listLinks().map(link => ({
        ...linkData(link, { base, withTasks }),
        ...lagFieldsOf(context.engine.lagHistory, { link: link.name }, request.query),
      }))
      return listOf('KafkaLinkDataList', `${base}/links`, data) satisfies LinkDataList
    },
  )

  app.get(
    `${ROOT}/:link_name`,
    operation('Describe a link', LinkParams, LinkData, {
      querystring: Type.Object({ include_tasks: Flag, include_lag_history: Flag }),
    }),
    request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const link = context.engine.describeLink(request.params.link_name)
      return {
        ...linkData(link, { base, withTasks: request.query.include_tasks === 'true' }),
        ...lagFieldsOf(context.engine.lagHistory, { link: link.name }, request.query),
      }
    },
  )

  changeRoutes(app, context)
}

function changeRoutes(app: RestApp, context: RestContext): void {
  app.post(
    ROOT,
    {
      schema: {
        summary: 'Create a link',
        tags: ['links'],
        params: ClusterParams,
        querystring: Type.Object({
          link_name: Type.String({ minLength: 1 }),
          validate_only: Flag,
          validate_link: Flag,
          report: Flag,
        }),
        body: CreateLinkBody,
        response: { 200: LinkReport, 204: Type.Null(), ...commonErrors },
      },
    },
    async (request, reply) => {
      admitWhenReady(context, request, [alterCluster])
      const { query } = request
      const result = await context.engine.createLink(createRequest(query.link_name, request.body), {
        validateOnly: query.validate_only === 'true',
        validateLink: query.validate_link !== 'false',
      })
      if (query.report !== 'true') return reply.status(204).send(null)
      return reply.send({
        ...warningData([...result.warnings, ...coded('MODE_LIMIT', context.guarantee)]),
        cluster_link_id: result.linkId,
      } satisfies LinkReport)
    },
  )

  app.delete(
    `${ROOT}/:link_name`,
    {
      schema: {
        summary: 'Delete a link; refused while a mirror is not STOPPED unless force fails them over first',
        tags: ['links'],
        params: LinkParams,
        querystring: Type.Object({ force: Flag, validate_only: Flag, report: Flag, accept: AcceptParameter }),
        response: { 200: Type.Union([LinkReport, Type.String()]), ...commonErrors },
      },
    },
    async (request, reply) => {
      admitWhenReady(context, request, [alterCluster])
      const report = await context.engine.deleteLink(request.params.link_name, {
        ...acceptanceIn(request.query),
        force: request.query.force === 'true',
        validateOnly: request.query.validate_only === 'true',
      })
      if (request.query.report !== 'true') return reply.status(200).type('application/json').serializer(String).send('')
      return reply.send({ ...warningData(report.warnings), failed_over: [...report.failedOver] } satisfies LinkReport)
    },
  )
}

/** The engine's request for a body. */
export function createRequest(name: string, body: CreateLinkBody): CreateLinkRequest {
  return {
    name,
    sourceClusterId: body.source_cluster_id ?? undefined,
    destinationClusterId: body.destination_cluster_id ?? undefined,
    remoteClusterId: body.remote_cluster_id ?? undefined,
    clusterLinkId: body.cluster_link_id ?? undefined,
    ...(typeof body.connection_from === 'string' && { connectionFrom: body.connection_from }),
    // A null must not become the empty value, which turns host name verification off.
    configs: new Map(
      (body.configs ?? [])
        .filter(({ name, value }) => typeof value === 'string' || !name.startsWith('ssl.'))
        .map(entry => [entry.name, entry.value ?? '']),
    ),
  }
}

function linkData(link: LinkView, view: { base: string; withTasks: boolean }): Omit<LinkData, 'catch_up'> {
  return {
    kind: 'KafkaLinkData',
    metadata: { self: `${view.base}/links/${link.name}`, resource_name: null },
    source_cluster_id: link.sourceClusterId,
    destination_cluster_id: link.destinationClusterId,
    remote_cluster_id: link.remoteClusterId,
    link_name: link.name,
    link_id: uuidToHex(link.linkId),
    cluster_link_id: link.linkId,
    topic_names: [...link.topicNames],
    link_state: link.state,
    link_error: link.error,
    link_error_message: link.errorMessage,
    link_error_time_ms: link.errorSinceMs,
    ...(view.withTasks ? { tasks: taskData(link) } : {}),
    max_lag: link.lagMax,
    max_lag_ms: link.lagMsMax,
    ...(link.activeLag && { active_lag: { max_lag: link.activeLag.lagMax, max_lag_ms: link.activeLag.lagMsMax } }),
    mirrored_bytes: link.mirroredBytes,
    mirror_status_counts: link.mirrorCounts.map(({ status, count }) => ({ mirror_status: status, count })),
    troubled_mirror_count: link.troubledMirrors,
    stranded_mirror_count: link.strandedMirrors,
    category_counts: link.categoryCounts.map(({ category, count }) => ({ state_category: category, count })),
    health: link.health.level,
    health_reasons: link.health.reasons.map(({ code, level: health, message, summary, mirrorCount, mirrors }) => ({
      code,
      health,
      message,
      summary,
      mirror_count: mirrorCount,
      mirrors: mirrors.map(mirror => ({ mirror_topic_name: mirror.topic, message: mirror.message })),
    })),
    mirror_health_counts: link.health.mirrorCounts.map(({ level, count }) => ({ health: level, count })),
    ...(link.cutover && { cutover: cutoverSummaryData(link.cutover) }),
    ...(link.schemas && { schema_sync: schemaSyncData(link.schemas) }),
    ...(link.recoveryPoint && {
      recovery_point: {
        time_ms: link.recoveryPoint.timeMs,
        age_ms: link.recoveryPoint.ageMs,
        objective_ms: link.recoveryPoint.objectiveMs,
        held_back_by: [...link.recoveryPoint.heldBackBy],
        error: link.recoveryPoint.error,
      },
    }),
    ...(link.consistencySets && {
      consistency_sets: link.consistencySets.map(set => fromView(ConsistencySetData, set)),
    }),
    link_mode: link.mode,
    bootstrap_servers: [...link.bootstrapServers],
    mirror_problems: link.mirrorProblems.map(({ topic, status, reason }) => ({
      mirror_topic_name: topic,
      mirror_status: status,
      reason,
    })),
  }
}

function taskData(link: LinkView) {
  return link.tasks.map(task => ({
    task_name: task.name,
    state: task.state,
    errors: task.errors.map(({ code, message, topic }) => ({
      error_code: code,
      error_message: message,
      ...(topic !== undefined && { topic_name: topic }),
    })),
    last_success_ms: task.lastSuccessMs,
    reason: task.reason ?? null,
  }))
}
