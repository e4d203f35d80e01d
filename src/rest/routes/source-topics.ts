/** Why topics of a link's source are, or are not, mirrored (our own additions). */

import { Type } from 'typebox'
import type { TopicExplanation } from '../../link/api/engine-api.ts'
import { admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { fromView, resource } from '../from-view.ts'
import { operationsOf } from '../operation.ts'
import { describeCluster } from '../ports.ts'
import { segment } from '../resource-urls.ts'
import { LinkParams, listOf, MirrorParams } from '../schemas/envelope.ts'
import { MirrorExplanation, SourceTopicData, SourceTopicDataList } from '../schemas/source-topics.ts'

const operation = operationsOf('links')
const LINK = '/kafka/v3/clusters/:cluster_id/links/:link_name'

export function sourceTopicRoutes(app: RestApp, context: RestContext): void {
  app.get(
    `${LINK}/source-topics`,
    operation(
      'List source topics by name, with the reason why each is or is not mirrored',
      LinkParams,
      SourceTopicDataList,
    ),
    async request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const link = request.params.link_name
      const self = `${base}/links/${segment(link)}/source-topics`
      const data = (await context.engine.topics.list(link)).map(topic =>
        fromView(SourceTopicData, { ...topic, ...resource('KafkaSourceTopicData', self), linkName: link }),
      )
      return listOf('KafkaSourceTopicDataList', self, data) satisfies SourceTopicDataList
    },
  )

  explainRoutes(app, context)
}

function explainRoutes(app: RestApp, context: RestContext): void {
  app.get(
    `${LINK}/explain`,
    operation(
      'Explain why a source topic is or is not mirrored, with the result of each check',
      LinkParams,
      MirrorExplanation,
      { querystring: Type.Object({ topic: Type.String({ minLength: 1 }) }) },
    ),
    async request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const { link_name: link } = request.params
      const { topic } = request.query
      const self = `${base}/links/${segment(link)}/explain?topic=${encodeURIComponent(topic)}`
      return explanationData(await context.engine.topics.explain(link, { sourceTopic: topic }), self)
    },
  )

  app.get(
    `${LINK}/mirrors/:mirror_topic_name/explain`,
    operationsOf('mirrors')(
      'Explain why a mirror topic does or does not exist, and whether it is active',
      MirrorParams,
      MirrorExplanation,
    ),
    async request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const { link_name: link, mirror_topic_name: mirrorTopic } = request.params
      const self = `${base}/links/${segment(link)}/mirrors/${segment(mirrorTopic)}/explain`
      return explanationData(await context.engine.topics.explain(link, { mirrorTopic }), self)
    },
  )
}

const explanationData = (explained: TopicExplanation, self: string): MirrorExplanation =>
  fromView(MirrorExplanation, { ...explained, ...resource('KafkaMirrorExplanation', self) })
