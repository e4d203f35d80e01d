/** Configs of topics: list, describe, set, reset, change several; and those that a topic would have. */
import { Type } from 'typebox'
import type { AlterLinkOptions } from '../../link/api/engine-api.ts'
import type { ConfigChange, ConfigView } from '../cluster-ports.ts'
import { admit, type RestApp, type RestContext, requireReady } from '../context.ts'
import { restError } from '../errors.ts'
import { operationsOf } from '../operation.ts'
import { describeCluster, topicNeed } from '../ports.ts'
import { resourceName, segment } from '../resource-urls.ts'
import { AcceptParameter, acceptanceIn } from '../schemas/accepted-losses.ts'
import { AlterConfigsBody, SetConfigBody, TopicConfigData, TopicConfigDataList } from '../schemas/configs.ts'
import { ClusterParams, commonErrors, Flag, listOf, TopicParams } from '../schemas/envelope.ts'
import { LinkReport } from '../schemas/links.ts'
import { existingTopic } from './topics.ts'
import { warningData } from './warning-data.ts'

const operation = operationsOf('topics')
const TOPICS = '/kafka/v3/clusters/:cluster_id/topics'
const ROOT = `${TOPICS}/:topic_name/configs`
const ConfigParams = Type.Object({ ...TopicParams.properties, name: Type.String() })
const AcceptQuery = Type.Object({ accept: AcceptParameter })

export function topicConfigRoutes(app: RestApp, context: RestContext): void {
  app.get(ROOT, operation('List configs of a topic', TopicParams, TopicConfigDataList), async request => {
    const topic = request.params.topic_name
    const base = admit(context, request, topicNeed('describe_configs', topic))
    await existingTopic(context, topic)
    const data = (await context.cluster.topicConfigs(topic)).map(config =>
      topicConfigData(context, { base, topic, config }),
    )
    return listOf('KafkaTopicConfigList', `${base}/topics/${segment(topic)}/configs`, data) satisfies List
  })

  app.get(
    `${TOPICS}/-/configs`,
    operation(
      'List configs of all topics that the caller is authorized to describe',
      ClusterParams,
      TopicConfigDataList,
    ),
    async request => {
      const base = admit(context, request, [describeCluster])
      const names = (await context.cluster.topics()).map(({ name }) => name)
      admit(
        context,
        request,
        names.flatMap(name => topicNeed('describe_configs', name)),
      )
      const configsOf = async (topic: string) =>
        (await context.cluster.topicConfigs(topic)).map(config => topicConfigData(context, { base, topic, config }))
      const data = (await Promise.all(names.map(configsOf))).flat()
      return listOf('KafkaTopicConfigList', `${base}/topics/-/configs`, data) satisfies List
    },
  )

  app.get(
    `${TOPICS}/:topic_name/default-configs`,
    operation('List the default configs for a new topic with this name', TopicParams, TopicConfigDataList),
    async request => {
      const topic = request.params.topic_name
      const base = admit(context, request, topicNeed('describe_configs', topic))
      const self = `${base}/topics/${segment(topic)}/default-configs`
      const data = (await context.cluster.defaultTopicConfigs(topic)).map(config => {
        const shown = topicConfigData(context, { base, topic, config })
        return { ...shown, metadata: { ...shown.metadata, self: `${self}/${segment(config.name)}` } }
      })
      return listOf('KafkaTopicConfigList', self, data) satisfies List
    },
  )

  batchRoute(app, context)
  singleRoutes(app, context)
}

/** What every answer about a config says, whatever it is a config of. */
export const configData = (config: ConfigView) => ({
  name: config.name,
  value: config.isSensitive ? null : config.value,
  is_default: config.isDefault,
  is_read_only: config.isReadOnly,
  is_sensitive: config.isSensitive,
  source: config.source,
  synonyms: config.synonyms.map(({ name, value, source }) => ({
    name,
    value: config.isSensitive ? null : value,
    source,
  })),
})

type List = TopicConfigDataList

function batchRoute(app: RestApp, context: RestContext): void {
  app.post(
    `${ROOT}::alter`,
    {
      schema: {
        summary: 'Change topic configs atomically',
        tags: ['topics'],
        params: TopicParams,
        querystring: Type.Object({ validate_only: Flag, report: Flag }),
        body: AlterConfigsBody,
        response: { 200: LinkReport, 204: Type.Null(), ...commonErrors },
      },
    },
    async (request, reply) => {
      const { body, query } = request
      const topic = request.params.topic_name
      admit(context, request, topicNeed('alter_configs', topic))
      await existingTopic(context, topic)
      const changes = body.data.map(({ name, value, operation }) =>
        changeOf({ name, value: value ?? null, operation: operation ?? 'SET' }),
      )
      const validateOnly = query.validate_only === 'true' || body.validate_only === true
      const configs = overridesOf(changes)
      const warnings =
        query.report === 'true' && context.engine.ready ? await context.engine.previewRetention(topic, { configs }) : []
      await alterConfigs(context, topic, changes, { validateOnly, ...(body.accept && { accept: body.accept }) })
      return query.report === 'true' ? reply.send(warningData(warnings)) : reply.status(204).send(null)
    },
  )
}

function singleRoutes(app: RestApp, context: RestContext): void {
  app.get(
    `${ROOT}/:name`,
    operation('Describe one config of a topic', ConfigParams, TopicConfigData),
    async request => {
      const { topic_name: topic, name } = request.params
      const base = admit(context, request, topicNeed('describe_configs', topic))
      await existingTopic(context, topic)
      return topicConfigData(context, { base, topic, config: await existingConfig(context, topic, name) })
    },
  )

  app.put(
    `${ROOT}/:name`,
    operation('Set one config of a topic', ConfigParams, 204, { body: SetConfigBody, querystring: AcceptQuery }),
    async (request, reply) => {
      const { topic_name: topic, name } = request.params
      admit(context, request, topicNeed('alter_configs', topic))
      await existingTopic(context, topic)
      await existingConfig(context, topic, name)
      const change = changeOf({ name, operation: 'SET', value: request.body.value ?? null })
      await alterConfigs(context, topic, [change], { validateOnly: false, ...acceptanceIn(request.query) })
      return reply.status(204).send(null)
    },
  )

  app.delete(
    `${ROOT}/:name`,
    operation('Reset one config of a topic to its default', ConfigParams, 204, { querystring: AcceptQuery }),
    async (request, reply) => {
      const { topic_name: topic, name } = request.params
      admit(context, request, topicNeed('alter_configs', topic))
      await existingTopic(context, topic)
      await existingConfig(context, topic, name)
      const change: ConfigChange = { name, operation: 'DELETE', value: null }
      await alterConfigs(context, topic, [change], { validateOnly: false, ...acceptanceIn(request.query) })
      return reply.status(204).send(null)
    },
  )
}

/** The link engine keeps a mirror's own retention. Both parts of a request are validated before either changes. */
async function alterConfigs(
  context: RestContext,
  topic: string,
  changes: readonly ConfigChange[],
  options: AlterLinkOptions,
): Promise<void> {
  const { engine, cluster } = context
  const { validateOnly } = options
  const keys = engine.ownRetentionKeys(topic)
  const others = changes.filter(({ name }) => !keys.includes(name))
  if (others.length === changes.length) return await cluster.alterTopicConfigs(topic, changes, { validateOnly })
  const own = changes.filter(({ name }) => keys.includes(name))
  const retention = overridesOf(own)
  if (retention.size < own.length)
    throw restError('BODY_INVALID', { problem: 'a config may be changed only once in a request' })
  requireReady(context)
  if (others.length > 0) await cluster.alterTopicConfigs(topic, others, { validateOnly: true })
  await engine.alterOwnRetention(topic, retention, options)
  if (others.length > 0 && !validateOnly) await cluster.alterTopicConfigs(topic, others, { validateOnly })
}

/** Null resets a config. */
const overridesOf = (changes: readonly ConfigChange[]): Map<string, string | null> =>
  new Map(changes.map(({ name, operation, value }) => [name, operation === 'SET' ? value : null]))

function changeOf(change: ConfigChange): ConfigChange {
  if (change.operation === 'SET' && change.value === null)
    throw restError('BODY_INVALID', { problem: `config "${change.name}" needs a value; operation DELETE resets it` })
  return change
}

async function existingConfig(context: RestContext, topic: string, name: string): Promise<ConfigView> {
  const config = (await context.cluster.topicConfigs(topic)).find(found => found.name === name)
  if (!config) throw restError('CONFIG_NOT_FOUND', { name, of: 'topics' })
  return config
}

function topicConfigData(
  context: RestContext,
  { base, topic, config }: { base: string; topic: string; config: ConfigView },
): TopicConfigData {
  const { clusterId } = context.cluster
  return {
    kind: 'KafkaTopicConfig',
    metadata: {
      self: `${base}/topics/${segment(topic)}/configs/${segment(config.name)}`,
      resource_name: resourceName(clusterId, { topic, config: config.name }),
    },
    cluster_id: clusterId,
    topic_name: topic,
    ...configData(config),
  }
}
