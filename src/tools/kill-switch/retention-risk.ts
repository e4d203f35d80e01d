/** Estimates how much data the retention that the kill switch restores will delete, from the Kafka brokers alone. */

import { effectiveTopicConfig } from '../../broker/metadata/config-resolution.ts'
import { topicConfigs } from '../../broker/metadata/topic-configs.ts'
import { bytesAtRisk, type RetentionLimits, retentionLimits } from '../../core/vocabulary/retention-limits.ts'
import { partitionSizes } from '../../kafka/client/partition-sizes.ts'
import { perBroker } from '../../kafka/client/shared-requests.ts'
import type { OffsetSpec } from '../../link/ports/index.ts'
import type { HostCluster } from '../host-cluster/host-cluster.ts'
import { checkCall } from '../host-cluster/host-cluster.ts'
import type { TopicPlan } from './topic-plan.ts'

/** `configs` are the topic's effective configs with the fence. Rejects if a broker cannot be queried. */
export async function retentionAtRisk(
  cluster: HostCluster,
  plan: TopicPlan,
  configs: ReadonlyMap<string, string | null>,
): Promise<number> {
  const { name, partitions } = plan.topic
  if (!configs.get('cleanup.policy')?.includes('delete')) return 0
  const limits = await restoredLimits(cluster, plan, configs)
  if (limits.retentionMs < 0 && limits.retentionBytes < 0) return 0
  const indexes = partitions.map(({ partitionIndex }) => partitionIndex)
  const offsetsAt = (spec: OffsetSpec) =>
    cluster.kafka.listOffsets(name, indexes, { spec, isolation: 'read_uncommitted' })
  const sizeOf = perBroker(cluster.kafka.connections, partitionSizes)
  const sizeAt = async ({ leaderId: leader, partitionIndex: partition }: (typeof partitions)[number]) =>
    [partition, await sizeOf(leader, { topic: name, partition, leader })] as const
  const oldestKeptMs = Date.now() - limits.retentionMs
  const [starts, kept, ends, sizes] = await Promise.all([
    offsetsAt('earliest'),
    offsetsAt(limits.retentionMs < 0 || oldestKeptMs <= 0 ? 'earliest' : { timestampMs: BigInt(oldestKeptMs) }),
    offsetsAt('latest'),
    checkCall(Promise.all(partitions.map(sizeAt)), 'describe log directories').then(all => new Map(all)),
  ])
  let bytes = 0
  for (const index of indexes) {
    const known = (values: ReadonlyMap<number, number>): number => {
      const value = values.get(index)
      if (value === undefined) throw new Error(`its leader did not describe partition ${index}`)
      return value
    }
    const offsets = { startOffset: known(starts), keptOffset: known(kept), endOffset: known(ends) }
    bytes += bytesAtRisk({ ...offsets, sizeBytes: known(sizes) }, limits)
  }
  return bytes
}

async function restoredLimits(
  cluster: HostCluster,
  { topic, configs: restored }: TopicPlan,
  configs: ReadonlyMap<string, string | null>,
): Promise<RetentionLimits> {
  const leader = topic.partitions[0]?.leaderId ?? -1
  const inherits = restored.get('retention.ms') === null || restored.get('retention.bytes') === null
  const ofBroker = inherits ? await cluster.configs(leader, 'broker', String(leader)) : []
  const file = new Map([...ofBroker].flatMap(([name, value]) => (value === null ? [] : [[name, value] as const])))
  return retentionLimits(key => {
    const config = topicConfigs.get(key)
    if (!config || !restored.has(key)) return configs.get(key)
    return restored.get(key) ?? effectiveTopicConfig(config, { broker: new Map(), defaultBroker: new Map(), file })
  })
}
