/** Properties of links. */

import { Type } from 'typebox'
import type { AlterLinkReport, LinkConfigChange, LinkConfigView } from '../../link/api/engine-api.ts'
import { admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { restError } from '../errors.ts'
import { operationsOf } from '../operation.ts'
import { alterCluster, describeCluster } from '../ports.ts'
import { AcceptParameter, acceptanceIn } from '../schemas/accepted-losses.ts'
import { commonErrors, Flag, LinkConfigParams, LinkParams, listOf } from '../schemas/envelope.ts'
import {
  AlterLinkConfigsBody,
  LinkConfigData,
  LinkConfigDataList,
  LinkReport,
  SetLinkConfigBody,
} from '../schemas/links.ts'
import { warningData } from './warning-data.ts'

const operation = operationsOf('links')
const ROOT = '/kafka/v3/clusters/:cluster_id/links/:link_name/configs'

const changeResponses = { 200: LinkReport, 204: Type.Null(), ...commonErrors }

export function linkConfigRoutes(app: RestApp, context: RestContext): void {
  app.get(ROOT, operation("List a link's configuration", LinkParams, LinkConfigDataList), request => {
    const base = admitWhenReady(context, request, [describeCluster])
    const link = request.params.link_name
    const data = context.engine
      .describeLinkConfigs(link)
      .map(config => linkConfigData(config, { base, link, clusterId: context.cluster.clusterId }))
    return listOf('KafkaLinkConfigDataList', `${base}/links/${link}/configs`, data) satisfies LinkConfigDataList
  })

  app.get(
    `${ROOT}/:config_name`,
    operation('Describe one property of a link', LinkConfigParams, LinkConfigData),
    request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const { link_name: link, config_name: name } = request.params
      const config = context.engine.describeLinkConfigs(link).find(found => found.name === name)
      if (!config) throw restError('CONFIG_NOT_FOUND', { name, of: 'cluster links' })
      return linkConfigData(config, { base, link, clusterId: context.cluster.clusterId })
    },
  )

  app.put(
    `${ROOT}::alter`,
    {
      schema: {
        summary: 'Change link properties atomically',
        tags: ['links'],
        params: LinkParams,
        querystring: Type.Object({ validate_only: Flag, report: Flag }),
        body: AlterLinkConfigsBody,
        response: changeResponses,
      },
    },
    async (request, reply) => {
      admitWhenReady(context, request, [alterCluster])
      const { body, query } = request
      const changes = body.data.map(({ name, value, operation }) => ({
        name,
        operation: operation ?? 'SET',
        value: value ?? null,
      }))
      const validateOnly = query.validate_only === 'true' || body.validate_only === true
      const report = await context.engine.alterLinkConfigs(request.params.link_name, changes, {
        validateOnly,
        ...(body.accept && { accept: body.accept }),
      })
      return query.report === 'true' ? reply.send(reportData(report)) : reply.status(204).send(null)
    },
  )

  singleRoutes(app, context)
}

function singleRoutes(app: RestApp, context: RestContext): void {
  app.put(
    `${ROOT}/:config_name`,
    {
      schema: {
        summary: 'Set one property of a link',
        tags: ['links'],
        params: LinkConfigParams,
        querystring: Type.Object({ report: Flag, accept: AcceptParameter }),
        body: SetLinkConfigBody,
        response: changeResponses,
      },
    },
    async (request, reply) => {
      admitWhenReady(context, request, [alterCluster])
      const { link_name: link, config_name: name } = request.params
      const change: LinkConfigChange = { name, operation: 'SET', value: request.body.value }
      const report = await context.engine.alterLinkConfigs(link, [change], {
        validateOnly: false,
        ...acceptanceIn(request.query),
      })
      return request.query.report === 'true' ? reply.send(reportData(report)) : reply.status(204).send(null)
    },
  )

  app.delete(
    `${ROOT}/:config_name`,
    {
      schema: {
        summary: 'Reset one property of a link to its default',
        tags: ['links'],
        params: LinkConfigParams,
        querystring: Type.Object({ report: Flag, accept: AcceptParameter }),
        response: changeResponses,
      },
    },
    async (request, reply) => {
      admitWhenReady(context, request, [alterCluster])
      const { link_name: link, config_name: name } = request.params
      const change: LinkConfigChange = { name, operation: 'DELETE', value: null }
      const report = await context.engine.alterLinkConfigs(link, [change], {
        validateOnly: false,
        ...acceptanceIn(request.query),
      })
      return request.query.report === 'true' ? reply.send(reportData(report)) : reply.status(204).send(null)
    },
  )
}

const reportData = ({ warnings, cleared, isConnected }: AlterLinkReport): LinkReport => ({
  ...warningData(warnings),
  cleared_configs: [...cleared],
  ...(isConnected !== undefined && { is_connected: isConnected }),
})

function linkConfigData(
  config: LinkConfigView,
  view: { base: string; link: string; clusterId: string },
): LinkConfigData {
  return {
    kind: 'KafkaLinkConfigData',
    metadata: { self: `${view.base}/links/${view.link}/configs/${config.name}`, resource_name: null },
    cluster_id: view.clusterId,
    name: config.name,
    value: config.isSensitive ? null : config.value,
    is_default: config.isDefault,
    is_read_only: config.isReadOnly,
    is_sensitive: config.isSensitive,
    source: config.isDefault ? 'DEFAULT_CONFIG' : 'DYNAMIC_CLUSTER_LINK_CONFIG',
    synonyms: [],
    link_name: view.link,
    type: config.type,
    default_value: config.defaultValue,
    allowed_values: config.allowed,
    documentation: config.documentation,
  }
}
