/** Mirror operations: list, create, describe, history and the verbs on batches of topics. */

import type { FastifyRequest } from 'fastify'
import { Type } from 'typebox'
import type { Uuid } from '../../core/uuid.ts'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import {
  type MirrorActionOptions,
  mirrorActionNames,
  mirrorActionOptions,
  mirrorActions,
} from '../../core/vocabulary/mirror-actions.ts'
import type { CreateMirrorRequest, ExportedRange, MirrorSelection, MirrorView } from '../../link/api/engine-api.ts'
import { admit, admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { restError } from '../errors.ts'
import { operationsOf } from '../operation.ts'
import { alterCluster, describeCluster } from '../ports.ts'
import { commonErrors, Flag, LinkParams, listOf, MirrorParams } from '../schemas/envelope.ts'
import {
  AlterMirrorsBody,
  AlterMirrorsResponse,
  CreateMirrorBody,
  MirrorData,
  MirrorDataList,
  MirrorStateChangeList,
} from '../schemas/mirrors.ts'
import type { ExportedRange as ExportedRangeBody } from '../schemas/recopy.ts'
import { warningFields } from '../schemas/warnings.ts'
import { lagFieldsOf } from './lag-fields.ts'
import { alterData, mirrorData } from './mirror-responses.ts'
import { warningData } from './warning-data.ts'

const operation = operationsOf('mirrors')
const ROOT = '/kafka/v3/clusters/:cluster_id/links/:link_name/mirrors'

/** The `kind` of an action's response, such as KafkaReverseAndStartMirror. */
const kindOf = (action: MirrorAction): string =>
  `Kafka-${action.replace(/-mirror$/, '')}-mirror`.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())

export function mirrorRoutes(app: RestApp, context: RestContext): void {
  app.get(
    ROOT,
    operation('List mirrors of a link, or of all links with "-"', LinkParams, MirrorDataList, {
      querystring: Type.Object({ mirror_status: Type.Optional(Type.String()) }),
    }),
    request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const link = request.params.link_name
      const mirrors = context.engine.listMirrors({
        link: link === '-' ? undefined : link,
        status: request.query.mirror_status,
      })
      const data = mirrors
        .filter(mirror => !isHidden(context, mirror))
        .map(mirror => ({
          ...mirrorData(mirror, { base, withErrors: false }),
          ...lagFieldsOf(context.engine.lagHistory, { link: mirror.linkName, topic: mirror.mirrorTopicName }),
        }))
      return listOf('KafkaMirrorDataList', `${base}/links/${link}/mirrors`, data) satisfies MirrorDataList
    },
  )

  app.get(
    `${ROOT}/:mirror_topic_name`,
    operation('Describe a mirror', MirrorParams, MirrorData, {
      querystring: Type.Object({ include_state_transition_errors: Flag, include_lag_history: Flag }),
    }),
    request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const { link_name: link, mirror_topic_name: topic } = request.params
      const withErrors = request.query.include_state_transition_errors === 'true'
      const mirror = context.engine.describeMirror(link, topic)
      if (isHidden(context, mirror)) throw restError('TOPIC_NOT_FOUND', { place: `mirror topic "${topic}"` })
      return {
        ...mirrorData(mirror, { base, withErrors }),
        ...lagFieldsOf(context.engine.lagHistory, { link, topic }, request.query),
        ...(context.guarantee !== undefined && { guarantee: context.guarantee }),
      }
    },
  )

  historyRoute(app, context)
  createRoute(app, context)
  for (const action of mirrorActionNames) actionRoute(app, context, action)
}

const isHidden = (context: RestContext, mirror: MirrorView): boolean =>
  context.hideDeletedMirrors === true && mirror.isTopicDeleted === true

function historyRoute(app: RestApp, context: RestContext): void {
  app.get(
    `${ROOT}/:mirror_topic_name/history`,
    operation(
      'List the last 100 state changes and incidents of a mirror, newest first',
      MirrorParams,
      MirrorStateChangeList,
    ),
    request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const { link_name: link, mirror_topic_name: topic } = request.params
      const self = `${base}/links/${link}/mirrors/${topic}/history`
      const data = context.engine
        .describeHistory(link, topic)
        .map(({ timeMs, state, previousState, event, reason }) => ({
          kind: 'KafkaMirrorStateChange' as const,
          metadata: { self, resource_name: null },
          link_name: link,
          mirror_topic_name: topic,
          time_ms: timeMs,
          mirror_status: state,
          previous_status: previousState,
          event,
          reason,
        }))
      return listOf('KafkaMirrorStateChangeList', self, data) satisfies MirrorStateChangeList
    },
  )
}

function createRoute(app: RestApp, context: RestContext): void {
  app.post(
    ROOT,
    {
      schema: {
        summary: 'Create a mirror topic; with validate_only, only check it and report the warnings',
        tags: ['mirrors'],
        params: LinkParams,
        querystring: Type.Object({ report: Flag }),
        body: Type.Object(
          { ...CreateMirrorBody.properties, validate_only: Type.Optional(Type.Boolean()) },
          { additionalProperties: false },
        ),
        response: {
          200: Type.Object({ mirror_topic_name: Type.String(), ...warningFields }),
          204: Type.Null(),
          ...commonErrors,
        },
      },
    },
    async (request, reply) => {
      const { body } = request
      const topic = body.mirror_topic_name ?? prefixOf(context, request.params.link_name) + body.source_topic_name
      admitWhenReady(context, request, [alterCluster, { operation: 'create', resource: 'topic', name: topic }])
      const result = await context.engine.createMirror(request.params.link_name, mirrorRequest(body), {
        validateOnly: body.validate_only === true,
      })
      return request.query.report === 'true'
        ? reply.send({ mirror_topic_name: topic, ...warningData(result.warnings) })
        : reply.status(204).send(null)
    },
  )
}

export const mirrorRequest = (body: CreateMirrorBody): CreateMirrorRequest => ({
  sourceTopicName: body.source_topic_name,
  mirrorTopicName: body.mirror_topic_name ?? undefined,
  replicationFactor: body.replication_factor ?? undefined,
  configs: new Map((body.configs ?? []).map(entry => [entry.name, entry.value ?? ''])),
})

/** Empty for an unknown link, which is reported only after the caller has been authorized. */
function prefixOf({ engine }: RestContext, link: string): string {
  try {
    return engine.describeLinkConfigs(link).find(({ name }) => name === 'cluster.link.prefix')?.value ?? ''
  } catch {
    return ''
  }
}

function actionRoute(app: RestApp, context: RestContext, action: MirrorAction): void {
  app.post(
    `${ROOT}::${action}`,
    operation(
      `Run ${action} on mirrors selected by name or by a pattern for the whole name; errors are reported per topic`,
      LinkParams,
      AlterMirrorsResponse,
      {
        querystring: Type.Object({ validate_only: Flag, include_partition_level_truncation_data: Flag, drill: Flag }),
        body: AlterMirrorsBody,
      },
    ),
    async request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const link = request.params.link_name
      const selection = selectionOf(request.body)
      if ('names' in selection) requireTopicPermissions(context, request, selection.names)
      if (!('names' in selection) || mirrorActions[action].bidirectional) admit(context, request, [alterCluster])
      const validateOnly = request.query.validate_only === 'true'
      const together = request.body.together === true
      const withPartitions = request.query.include_partition_level_truncation_data === 'true'
      const options: MirrorActionOptions = Object.fromEntries(
        mirrorActions[action].options
          .map(name => [name, request.body[mirrorActionOptions[name].field]])
          .filter(([, value]) => typeof value === 'boolean'),
      )
      const exported = request.body.exported?.map(exportedRange)
      const rows = await context.engine.alterMirrors(link, action, {
        ...options,
        ...(request.body.accept && { accept: request.body.accept }),
        ...(exported && { exported }),
        ...(action === 'failover' && validateOnly && request.query.drill === 'true' && { isDrill: true }),
        ...(request.body.await_export && { awaitExport: true }),
        selection,
        validateOnly,
        together,
      })
      return {
        kind: kindOf(action),
        metadata: { self: `${base}/links/${link}/mirrors`, resource_name: null },
        data: rows.map(row => alterData(row, { self: `${base}/links/${link}/mirrors`, withPartitions })),
      } satisfies AlterMirrorsResponse
    },
  )
}

/** The id is only compared with that of the topic. */
const exportedRange = (range: ExportedRangeBody): ExportedRange => ({
  topicId: range.topic_id as Uuid,
  partition: range.partition,
  fromOffset: range.from_offset,
  toOffset: range.to_offset,
})

function requireTopicPermissions(context: RestContext, request: FastifyRequest, names: readonly string[]): void {
  const operations = ['alter', 'describe'] as const
  const needs = names.flatMap(name => operations.map(operation => ({ operation, resource: 'topic' as const, name })))
  admit(context, request, needs)
}

/** Throws SELECTION_INVALID. */
export function selectionOf(
  body: Pick<AlterMirrorsBody, 'mirror_topic_names' | 'mirror_topic_name_pattern'>,
): MirrorSelection {
  const names = body.mirror_topic_names ?? undefined
  const pattern = body.mirror_topic_name_pattern ?? undefined
  if (names !== undefined && pattern === undefined) return { names }
  if (pattern !== undefined && names === undefined) return { pattern }
  throw restError('SELECTION_INVALID', {})
}
