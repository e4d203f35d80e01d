/** The plain v3 topic resources: list, create, describe, add partitions, delete. */
import type { FastifyRequest } from 'fastify'
import { Type } from 'typebox'
import type { Warning } from '../../core/vocabulary/warnings.ts'
import { assertAccepted } from '../../link/api/unaccepted-loss.ts'
import { clientOf } from '../authentication.ts'
import type { CreatedTopicView, NewTopicRequest, TopicView } from '../cluster-ports.ts'
import { admit, type RestApp, type RestContext, requireReady } from '../context.ts'
import { restError } from '../errors.ts'
import { mayDeleteLastCopy } from '../forwarding.ts'
import { operationsOf } from '../operation.ts'
import { describeCluster, type Operation, topicNeed } from '../ports.ts'
import { resourceName, segment } from '../resource-urls.ts'
import { AcceptParameter, acceptanceIn } from '../schemas/accepted-losses.ts'
import { ClusterParams, commonErrors, Flag, listOf, TopicParams } from '../schemas/envelope.ts'
import { TopicDeletionReport } from '../schemas/source-topics.ts'
import { ChangeTopicBody, CreateTopicBody, TopicData, TopicDataList } from '../schemas/topics.ts'

const operation = operationsOf('topics')
const ROOT = '/kafka/v3/clusters/:cluster_id/topics'

export function topicRoutes(app: RestApp, context: RestContext): void {
  app.get(ROOT, operation('List topics', ClusterParams, TopicDataList), async request => {
    const base = admit(context, request, [describeCluster])
    const data = (await context.cluster.topics()).map(topic => topicData(context, base, viewOf(topic)))
    return listOf('KafkaTopicList', `${base}/topics`, data) satisfies TopicDataList
  })

  app.get(
    `${ROOT}/:topic_name`,
    operation('Describe a topic', TopicParams, TopicData, {
      querystring: Type.Object({ include_authorized_operations: Flag }),
    }),
    async request => {
      const name = request.params.topic_name
      const base = admit(context, request, topicNeed('describe', name))
      const data = topicData(context, base, viewOf(await existingTopic(context, name)))
      if (request.query.include_authorized_operations !== 'true') return data
      const isAllowed = (operation: Operation) =>
        context.access.firstDenied(clientOf(request), topicNeed(operation, name)) === undefined
      return { ...data, authorized_operations: TOPIC_OPERATIONS.filter(isAllowed).map(name => name.toUpperCase()) }
    },
  )

  app.post(
    ROOT,
    {
      schema: {
        summary: 'Create a topic; validate_only checks the request without creating it',
        tags: ['topics'],
        params: ClusterParams,
        body: CreateTopicBody,
        response: { 200: TopicData, 201: TopicData, ...commonErrors },
      },
    },
    async (request, reply) => {
      const { body } = request
      const base = admit(context, request, topicNeed('create', body.topic_name))
      const validateOnly = body.validate_only === true
      const created = await context.cluster.createTopic(newTopic(body), { validateOnly })
      return reply
        .status(validateOnly ? 200 : 201)
        .send(topicData(context, base, { name: body.topic_name, internal: false, ...created }))
    },
  )

  changeRoutes(app, context)
}

/** The topic of that name. Throws TOPIC_NOT_FOUND. */
export async function existingTopic(context: RestContext, name: string): Promise<TopicView> {
  const topic = await context.cluster.topic(name)
  if (!topic) throw restError('TOPIC_NOT_FOUND', { place: `topic "${name}"` })
  return topic
}

/** What an ACL on a topic can allow. */
const TOPIC_OPERATIONS: readonly Operation[] = [
  'read',
  'write',
  'create',
  'delete',
  'alter',
  'describe',
  'describe_configs',
  'alter_configs',
]

function newTopic(body: CreateTopicBody): NewTopicRequest {
  const assignments = Object.entries(body.replicas_assignments ?? {}).map(([partition, brokers]) => {
    if (!/^\d{1,9}$/.test(partition))
      throw restError('BODY_INVALID', { problem: `replicas_assignments: "${partition}" is not a partition` })
    return [Number(partition), brokers] as const
  })
  return {
    name: body.topic_name,
    partitions: body.partitions_count ?? undefined,
    replicationFactor: body.replication_factor ?? undefined,
    assignments: new Map(assignments),
    configs: new Map((body.configs ?? []).map(entry => [entry.name, entry.value ?? null])),
  }
}

function changeRoutes(app: RestApp, context: RestContext): void {
  app.patch(
    `${ROOT}/:topic_name`,
    operation('Increase the number of partitions of a topic', TopicParams, TopicData, { body: ChangeTopicBody }),
    async request => {
      const name = request.params.topic_name
      const base = admit(context, request, topicNeed('alter', name))
      await existingTopic(context, name)
      await context.cluster.createPartitions(name, request.body.partitions_count)
      return topicData(context, base, viewOf(await existingTopic(context, name)))
    },
  )

  app.delete(
    `${ROOT}/:topic_name`,
    {
      schema: {
        summary: 'Delete a topic and end its mirror, if any. The report warns if auto-creation will recreate it',
        tags: ['topics'],
        params: TopicParams,
        querystring: Type.Object({ report: Flag, validate_only: Flag, accept: AcceptParameter }),
        response: { 200: TopicDeletionReport, 204: Type.Null(), ...commonErrors },
      },
    },
    async (request, reply) => {
      const name = request.params.topic_name
      admit(context, request, topicNeed('delete', name))
      await existingTopic(context, name)
      const isChecked = mayDeleteLastCopy(request, context.engine)
      if (isChecked) requireReady(context)
      const losses = isChecked ? await context.engine.previewDeletion(name) : []
      const report = deletionReport(context, request, { topic: name, losses })
      if (request.query.validate_only !== 'true') {
        assertAccepted(acceptanceIn(request.query), losses)
        await context.cluster.deleteTopic(name)
      }
      return request.query.report === 'true' ? reply.send(report) : reply.status(204).send(null)
    },
  )
}

/** Names of links are told only to those who may see links. */
function deletionReport(
  context: RestContext,
  request: FastifyRequest,
  { topic, losses }: { readonly topic: string; readonly losses: readonly Warning[] },
): TopicDeletionReport {
  const maySee = context.access.firstDenied(clientOf(request), [describeCluster]) === undefined
  const returning = maySee && context.engine.ready ? context.engine.topics.returning(topic) : []
  const ofLinks = returning.map(({ linkName, withinMs }) => {
    const seconds = Math.ceil(withinMs / 1000)
    return (
      `Link '${linkName}' will recreate the mirror topic within ${seconds} s. ` +
      'To prevent that, exclude it in auto.create.mirror.topics.filters.'
    )
  })
  return {
    warnings: [...losses.map(({ message }) => message), ...ofLinks],
    ...(losses[0] && { loss_code: losses[0].code }),
    comes_back: returning.map(({ linkName, sourceTopicName, withinMs }) => {
      return { link_name: linkName, source_topic_name: sourceTopicName, within_ms: withinMs }
    }),
  }
}

type ShownTopic = Pick<TopicView, 'name' | 'internal'> & CreatedTopicView

const viewOf = (topic: TopicView): ShownTopic => ({ ...topic, partitionsCount: topic.partitions.length })

function topicData(context: RestContext, base: string, topic: ShownTopic): TopicData {
  const self = `${base}/topics/${segment(topic.name)}`
  const { clusterId } = context.cluster
  return {
    kind: 'KafkaTopic',
    metadata: { self, resource_name: resourceName(clusterId, { topic: topic.name }) },
    cluster_id: clusterId,
    topic_name: topic.name,
    topic_id: topic.topicId,
    is_internal: topic.internal,
    replication_factor: topic.replicationFactor,
    partitions_count: topic.partitionsCount,
    partitions: { related: `${self}/partitions` },
    configs: { related: `${self}/configs` },
    partition_reassignments: { related: `${self}/partitions/-/reassignment` },
  }
}
