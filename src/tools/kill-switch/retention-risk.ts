/** Estimates how much data the retention that the kill switch restores will delete, from the Kafka brokers alone. */

import { effectiveTopicConfig } from '../../broker/metadata/config-resolution.ts'
import { topicConfigs } from '../../broker/metadata/topic-configs.ts'
import { messageOf } from '../../core/errors.ts'
import {
  bytesAtRisk,
  expiringBeforeMs,
  RETENTION_KEYS,
  type RetentionLimits,
  retentionLimits,
} from '../../core/vocabulary/retention-limits.ts'
import { partitionSizes } from '../../kafka/client/partition-sizes.ts'
import { perBroker } from '../../kafka/client/shared-requests.ts'
import type { OffsetSpec } from '../../link/ports/index.ts'
import type { DesiredState } from '../../link/state/desired-state.ts'
import type { HostCluster } from '../host-cluster/host-cluster.ts'
import { checkCall } from '../host-cluster/host-cluster.ts'
import type { Rewind } from './rewind-points.ts'
import type { TopicPlan } from './topic-plan.ts'

interface Release {
  readonly plan: TopicPlan
  readonly state: DesiredState
  readonly rewinds: readonly Rewind[]
}

interface RetentionPlan {
  /** Undefined if it is unknown. */
  readonly bytesAtRisk: number | undefined
  /** The retention stays unlimited, because a synced group may still need records that it would delete. */
  readonly mustKeep: boolean
  readonly warnings: readonly string[]
}

/** Never rejects. */
export async function planRetention(cluster: HostCluster, release: Release): Promise<RetentionPlan> {
  const { topic, configs } = release.plan
  const unread = firstUnread(release)
  const { bytes, unreadBytes, problem } = await retentionAtRisk(cluster, release.plan, unread).then(
    found => ({ ...found, problem: undefined }),
    error => ({ bytes: undefined, unreadBytes: unread.size, problem: messageOf(error) }),
  )
  const restored = RETENTION_KEYS.filter(key => configs.has(key))
  if (unreadBytes > 0 && restored.length > 0) {
    const limits = restored.map(key => `${key}=${configs.get(key) ?? 'the broker default'}`).join(' and ')
    const kept =
      `"${topic.name}" keeps unlimited retention, because its own could delete records that a synced group has not ` +
      `read. When the groups have caught up, set ${limits} with kafka-configs.sh.`
    return { bytesAtRisk: 0, mustKeep: true, warnings: [kept] }
  }
  const unknown = `The data that retention will delete from "${topic.name}" is unknown: ${problem}. Use --keep-retention to keep all of it.`
  return { bytesAtRisk: bytes, mustKeep: false, warnings: problem === undefined ? [] : [unknown] }
}

/** By partition, the lowest offset at which a synced group resumes. */
function firstUnread({ plan: { topic, mirror }, state, rewinds }: Release): Map<number, number> {
  const written = mirror
    ? state.groupsWrittenBy(mirror.linkId).flatMap(group => state.groupOffsets(mirror.linkId, group))
    : []
  const lowest = new Map<number, number>()
  for (const { topic: name, partition, offset } of [
    ...written,
    ...rewinds.map(({ own, offset }) => ({ ...own, offset })),
  ])
    if (name === topic.name && offset >= 0) lowest.set(partition, Math.min(offset, lowest.get(partition) ?? offset))
  return lowest
}

/** Rejects if a broker cannot be queried. */
async function retentionAtRisk(
  cluster: HostCluster,
  plan: TopicPlan,
  unread: ReadonlyMap<number, number>,
): Promise<{ bytes: number; unreadBytes: number }> {
  const { name, partitions } = plan.topic
  const configs = plan.fencedConfigs
  const risk = { bytes: 0, unreadBytes: 0 }
  if (!configs.get('cleanup.policy')?.includes('delete')) return risk
  const limits = await restoredLimits(cluster, plan, configs)
  if (limits.retentionMs < 0 && limits.retentionBytes < 0) return risk
  const indexes = partitions.map(({ partitionIndex }) => partitionIndex)
  const offsetsAt = (spec: OffsetSpec) =>
    cluster.kafka.listOffsets(name, indexes, { spec, isolation: 'read_uncommitted' })
  const sizeOf = perBroker(cluster.kafka.connections, partitionSizes)
  const sizeAt = async ({ leaderId: leader, partitionIndex: partition }: (typeof partitions)[number]) =>
    [partition, await sizeOf(leader, { topic: name, partition, leader })] as const
  const offsetsFrom = (timeMs: number) =>
    offsetsAt(limits.retentionMs < 0 || timeMs <= 0 ? 'earliest' : { timestampMs: BigInt(timeMs) })
  const [starts, kept, lasting, ends, sizes] = await Promise.all([
    offsetsAt('earliest'),
    offsetsFrom(Date.now() - limits.retentionMs),
    offsetsFrom(expiringBeforeMs(limits.retentionMs, Date.now())),
    offsetsAt('latest'),
    checkCall(Promise.all(partitions.map(sizeAt)), 'describe log directories').then(all => new Map(all)),
  ])
  for (const index of indexes) {
    const known = (values: ReadonlyMap<number, number>): number => {
      const value = values.get(index)
      if (value === undefined) throw new Error(`its leader did not describe partition ${index}`)
      return value
    }
    const offsets = { startOffset: known(starts), keptOffset: known(kept), endOffset: known(ends) }
    risk.bytes += bytesAtRisk({ ...offsets, sizeBytes: known(sizes) }, limits)
    const { startOffset, endOffset } = offsets
    const from = Math.max(startOffset, unread.get(index) ?? endOffset)
    if (from >= endOffset) continue
    const sizeBytes = (known(sizes) * (endOffset - from)) / (endOffset - startOffset)
    risk.unreadBytes += bytesAtRisk({ startOffset: from, keptOffset: known(lasting), endOffset, sizeBytes }, limits)
  }
  return risk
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
