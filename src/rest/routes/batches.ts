/** Returns the record batches of a local topic, for the export before a recopy. No other route returns records. */
import { admitWhenReady, type RestApp, type RestContext } from '../context.ts'
import { operationsOf } from '../operation.ts'
import { alterCluster, describeCluster, topicNeed } from '../ports.ts'
import { BatchesData, BatchesParams, BatchesQuery } from '../schemas/recopy.ts'

const operation = operationsOf('mirrors')

export function batchRoutes(app: RestApp, context: RestContext): void {
  // Below a link, so that any node proxies it to the link coordinator, which also compares the logs.
  app.get(
    '/kafka/v3/clusters/:cluster_id/links/:link_name/mirrors/:mirror_topic_name/partitions/:partition_id/batches',
    operation(
      'Read record batches of a topic of this cluster, to export them before a recopy; to_offset is exclusive',
      BatchesParams,
      BatchesData,
      { querystring: BatchesQuery },
    ),
    async (request, reply) => {
      const { link_name: link, mirror_topic_name: topic, partition_id: partition } = request.params
      const { topic_id: topicId, from_offset: from, to_offset: to } = request.query
      // Those of the restore, and those of a consumer.
      const ofTopic = (['describe', 'alter', 'read'] as const).flatMap(name => topicNeed(name, topic))
      const base = admitWhenReady(context, request, [describeCluster, alterCluster, ...ofTopic])
      const range = { topic, topicId, partition: Number(partition), fromOffset: Number(from), toOffset: Number(to) }
      const view = await context.engine.readBatches(link, range)
      reply.header('cache-control', 'no-store')
      return {
        kind: 'KafkaRecordBatchesData',
        metadata: {
          self: `${base}/links/${link}/mirrors/${topic}/partitions/${partition}/batches`,
          resource_name: null,
        },
        batches: view.batches.toString('base64'),
        next_offset: view.nextOffset,
        log_start_offset: view.logStartOffset,
        log_end_offset: view.logEndOffset,
      } satisfies BatchesData
    },
  )
}
