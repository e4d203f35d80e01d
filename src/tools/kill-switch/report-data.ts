/** The kill switch's report as `--output json` prints it. The text output is derived from the same data. */
import { AclPermission } from '../../broker/metadata/acl.ts'
import type { KillSwitchReport, TopicOutcome } from './kill-switch.ts'
import { hasOpenTransaction } from './partition-producers.ts'

export interface TopicData {
  readonly topic_name: string
  readonly status: 'PLANNED' | 'RELEASED' | 'ALREADY_WRITABLE' | 'FAILED'
  /** True if a DENY WRITE for `User:*` stays. The topic is then read-only, whatever its status. */
  readonly write_denied: boolean
  readonly error_message: string | null
  readonly replicas: readonly (readonly number[])[]
  readonly removed_replicas: readonly number[]
  readonly aborted_transactions: number
  /** The groups that return to the recovery point or to the log end, with their new offsets by partition. */
  readonly reset_groups: readonly { readonly group_id: string; readonly offsets: Readonly<Record<number, number>> }[]
  readonly deleted_acls: readonly string[]
  readonly configs: Readonly<Record<string, string | null>>
  /** An estimate. Null if it is unknown, or if the topic is not changed. */
  readonly retention_bytes_at_risk: number | null
}

export interface CollisionData {
  readonly producer_id: string
  readonly transactional_id: string | null
  readonly last_topic: string | null
  readonly last_timestamp_ms: number | null
  readonly mirror_topics: readonly string[]
}

export interface KillSwitchData {
  readonly dry_run: boolean
  readonly topics: readonly TopicData[]
  /** Null if the check failed. */
  readonly colliding_producers: readonly CollisionData[] | null
}

export function reportData({ topics, collisions }: KillSwitchReport, dryRun: boolean): KillSwitchData {
  const producers = collisions?.map(({ producerId, transaction, lastWrite, mirrorTopics }) => ({
    producer_id: String(producerId),
    transactional_id: transaction?.id ?? null,
    last_topic: lastWrite?.topic ?? null,
    last_timestamp_ms: lastWrite?.timestampMs ?? null,
    mirror_topics: mirrorTopics,
  }))
  return {
    dry_run: dryRun,
    topics: topics.map(topic => topicData(topic, dryRun)),
    colliding_producers: producers ?? null,
  }
}

function topicData(outcome: TopicOutcome, dryRun: boolean): TopicData {
  const { name, plan, error, producers } = outcome
  const removed = plan?.topic.partitions.flatMap(({ replicaNodes }, partition) =>
    replicaNodes.filter(id => !plan.replicas[partition]?.includes(id)),
  )
  return {
    topic_name: name,
    status: statusOf(outcome, dryRun),
    write_denied: outcome.keepsDeny ?? false,
    error_message: error ?? null,
    replicas: plan?.replicas ?? [],
    removed_replicas: [...new Set(removed)].sort((a, b) => a - b),
    aborted_transactions: producers.filter(hasOpenTransaction).length,
    reset_groups: (outcome.resets ?? []).map(({ group, offsets }) => ({
      group_id: group,
      offsets: Object.fromEntries(offsets.map(({ partition, offset }) => [partition, offset])),
    })),
    deleted_acls: plan?.acls.map(acl => (acl.permissionType === AclPermission.DENY ? 'DENY WRITE' : 'ALLOW ALL')) ?? [],
    configs: Object.fromEntries(plan?.configs ?? []),
    retention_bytes_at_risk: outcome.retentionBytesAtRisk ?? null,
  }
}

function statusOf({ plan, error }: TopicOutcome, dryRun: boolean): TopicData['status'] {
  if (error !== undefined) return 'FAILED'
  if (!plan) return 'ALREADY_WRITABLE'
  return dryRun ? 'PLANNED' : 'RELEASED'
}
