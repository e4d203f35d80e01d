/**
 * How far consumer groups are behind: `lags`, each lag, `lag-summary`. Topics that the caller may not describe are left
 * out.
 */
import { Type } from 'typebox'
import { clientOf } from '../authentication.ts'
import type { GroupLagView } from '../cluster-ports.ts'
import { admit, type RestApp, type RestContext } from '../context.ts'
import { restError } from '../errors.ts'
import { operationsOf } from '../operation.ts'
import { topicNeed } from '../ports.ts'
import { segment } from '../resource-urls.ts'
import { ConsumerGroupLagSummaryData, ConsumerLagData, ConsumerLagDataList } from '../schemas/consumer-groups.ts'
import { GroupParams, listOf, PathNumber } from '../schemas/envelope.ts'
import { existingGroup, groupNeed, groupPlace } from './consumer-groups.ts'

const operation = operationsOf('consumer groups')
const ROOT = '/kafka/v3/clusters/:cluster_id/consumer-groups/:consumer_group_id'
const LagParams = Type.Object({ ...GroupParams.properties, topic_name: Type.String(), partition_id: PathNumber })

/** A lag whose log end is known: the rows of v3 cannot express the others. */
type KnownLag = GroupLagView & { readonly logEndOffset: number }

export function consumerLagRoutes(app: RestApp, context: RestContext): void {
  app.get(
    `${ROOT}/lags`,
    operation('List committed offsets, log end offsets and lags of a consumer group', GroupParams, ConsumerLagDataList),
    async request => {
      const id = request.params.consumer_group_id
      const base = admit(context, request, groupNeed(id))
      const isVisible = (topic: string) =>
        context.access.firstDenied(clientOf(request), topicNeed('describe', topic)) === undefined
      const lags = (await context.groups.lags(await existingGroup(context, id))).filter(({ topic }) => isVisible(topic))
      const place = groupPlace(context, base, id)
      const data = lags.filter(isKnown).map(lag => lagData(place, lag))
      return {
        ...listOf('KafkaConsumerLagList', `${place.self}/lags`, data),
        ...unknownLags(lags),
      } satisfies ConsumerLagDataList
    },
  )

  app.get(
    `${ROOT}/lags/:topic_name/partitions/:partition_id`,
    operation('Describe the lag of a consumer group in one partition', LagParams, ConsumerLagData),
    async request => {
      const { consumer_group_id: id, topic_name: topic, partition_id: partition } = request.params
      const base = admit(context, request, [...groupNeed(id), ...topicNeed('describe', topic)])
      const lags = await knownLags(context, id)
      const lag = lags.find(found => found.topic === topic && found.partition === Number(partition))
      if (!lag) throw restError('GROUP_NOT_FOUND', { what: `lag of consumer group "${id}" in "${topic}-${partition}"` })
      return lagData(groupPlace(context, base, id), lag)
    },
  )

  summaryRoute(app, context)
}

function summaryRoute(app: RestApp, context: RestContext): void {
  app.get(
    `${ROOT}/lag-summary`,
    operation(
      'Get the maximum and total lag of a consumer group; 404 if it has no committed offsets',
      GroupParams,
      ConsumerGroupLagSummaryData,
    ),
    async request => {
      const id = request.params.consumer_group_id
      const base = admit(context, request, groupNeed(id))
      const isVisible = (topic: string) =>
        context.access.firstDenied(clientOf(request), topicNeed('describe', topic)) === undefined
      const all = (await context.groups.lags(await existingGroup(context, id))).filter(({ topic }) => isVisible(topic))
      const lags = all.filter(isKnown)
      const [first, ...others] = lags
      if (!first) throw restError('GROUP_NOT_FOUND', { what: `lag of consumer group "${id}"` })
      const largest = others.reduce((max, lag) => (lagOf(lag) > lagOf(max) ? lag : max), first)
      const { self, fields, nameOf } = groupPlace(context, base, id)
      const { topic, partition, member } = largest
      return {
        kind: 'KafkaConsumerGroupLagSummary',
        metadata: { self: `${self}/lag-summary`, resource_name: `${nameOf({})}/lag-summary` },
        ...fields,
        max_lag_consumer_id: member?.memberId ?? '',
        max_lag_instance_id: member?.instanceId ?? null,
        max_lag_client_id: member?.clientId ?? '',
        max_lag_topic_name: topic,
        max_lag_partition_id: partition,
        max_lag: lagOf(largest),
        total_lag: lags.reduce((sum, lag) => sum + lagOf(lag), 0),
        max_lag_consumer: { related: `${self}/consumers/${segment(member?.memberId ?? '')}` },
        max_lag_partition: { related: `${base}/topics/${segment(topic)}/partitions/${partition}` },
        ...unknownLags(all),
      } satisfies ConsumerGroupLagSummaryData
    },
  )
}

async function knownLags(context: RestContext, groupId: string): Promise<KnownLag[]> {
  const lags = await context.groups.lags(await existingGroup(context, groupId))
  return lags.filter(isKnown)
}

function unknownLags(lags: readonly GroupLagView[]): Pick<ConsumerLagDataList, 'unknown_lags'> {
  const unknown = lags
    .filter(lag => lag.logEndOffset === null)
    .map(lag => ({ topic_name: lag.topic, partition_id: lag.partition, current_offset: lag.currentOffset }))
  return unknown.length > 0 ? { unknown_lags: unknown } : {}
}

const isKnown = (lag: GroupLagView): lag is KnownLag => lag.logEndOffset !== null

/** Commit and log end are not read at one moment: a commit that is ahead is no negative lag. */
const lagOf = ({ currentOffset, logEndOffset }: KnownLag): number => Math.max(0, logEndOffset - currentOffset)

function lagData({ self, fields, nameOf }: ReturnType<typeof groupPlace>, lag: KnownLag): ConsumerLagData {
  const { topic, partition, member } = lag
  return {
    kind: 'KafkaConsumerLag',
    metadata: {
      self: `${self}/lags/${segment(topic)}/partitions/${partition}`,
      resource_name: nameOf({ lag: topic, partition }),
    },
    ...fields,
    topic_name: topic,
    partition_id: partition,
    current_offset: lag.currentOffset,
    log_end_offset: lag.logEndOffset,
    lag: lagOf(lag),
    consumer_id: member?.memberId ?? '',
    instance_id: member?.instanceId ?? null,
    client_id: member?.clientId ?? '',
  }
}
