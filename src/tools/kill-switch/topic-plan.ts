/** Decides what the kill switch does to one topic. Pure. */
import { allowAll, denyWrite, fenceConfigs, forwardingConfigs } from '../../adapters/destination/joined/fence-values.ts'
import { parsePlan } from '../../adapters/destination/joined/hand-over-plan.ts'
import { type AclEntry, aclKey } from '../../broker/metadata/acl.ts'
import type { FenceAcl } from '../../link/ports/index.ts'
import { isFenced, type PhaseFields } from '../../link/state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../link/state/records/mirror-record.ts'
import { isOrdinaryLog } from '../../link/state/records/mirror-topic-state.ts'
import type { HostTopic } from '../host-cluster/host-cluster.ts'

export interface TopicFacts {
  readonly topic: HostTopic
  /** Undefined if the link state is unavailable or does not list the topic. */
  readonly mirror: (Pick<MirrorRecord, 'linkId' | 'trueConfigs' | 'fence' | 'retryWindow'> & PhaseFields) | undefined
  readonly configs: ReadonlyMap<string, string | null>
  readonly brokerIds: readonly number[]
  /** The stopped replicas that come first in the state topic, as the nodes do. */
  readonly nodeIds?: readonly number[]
  /** The `aclKey` of every ACL that may belong to a write fence. */
  readonly acls: ReadonlySet<string>
  /** The entries that are also an operator's or synced. */
  readonly keptAcls?: readonly FenceAcl[] | undefined
  readonly keepRetention: boolean
}

export interface TopicPlan {
  readonly topic: HostTopic
  readonly mirror: TopicFacts['mirror']
  /** Indexed by partition. */
  readonly inSync: readonly (readonly number[])[]
  /** The in-sync replicas, followed by those on live brokers that are still catching up. Indexed by partition. */
  readonly replicas: readonly (readonly number[])[]
  /** False if clients of this cluster may have written to the log, so that open transactions may be theirs. */
  readonly holdsSourceProducers: boolean
  /** In the order of deletion. */
  readonly acls: readonly AclEntry[]
  /** Null deletes the override. */
  readonly configs: ReadonlyMap<string, string | null>
  /** The effective configs of the fenced topic. */
  readonly fencedConfigs: TopicFacts['configs']
  readonly warnings: readonly string[]
}

export const SIZE_LIMIT = 'max.message.bytes'

export const hasFenceLimit = (configs: TopicFacts['configs']): boolean =>
  configs.get(SIZE_LIMIT) === fenceConfigs.get(SIZE_LIMIT)

/** Returns undefined for a mirror whose fence is already removed. Throws if the topic cannot be released. */
export function planTopic(facts: TopicFacts): TopicPlan | undefined {
  const { topic, mirror, brokerIds, keptAcls: kept = [] } = facts
  const isLimited = hasFenceLimit(facts.configs)
  if (!mirror && ![...fenceConfigs].every(([key, value]) => facts.configs.get(key) === value))
    throw new Error('it is not a mirror topic')
  const entries = { deny: denyWrite(topic.name), allow: allowAll(topic.name) }
  // Only the record shows whose the ALLOW is, and deleting an operator's would lock every client out.
  const ours = (mirror ? (['deny', 'allow'] as const) : (['deny'] as const)).filter(
    name => facts.acls.has(aclKey(entries[name])) && !kept.includes(name),
  )
  // The kill switch deletes the ACLs before the size limit, so only a node's interrupted release leaves them without it.
  const isInterrupted = isBeingReleased(mirror) && ours.includes('deny')
  // A release leaves the nodes first. On a topic that is still on them, the operator has changed the size limit.
  const isOnNodes = topic.partitions.every(({ replicaNodes: [first = -1] }) => facts.nodeIds?.includes(first))
  const isUnreleased = isLimited || (mirror !== undefined && isFenced(mirror) && isOnNodes && ours.includes('deny'))
  const hasFence = mirror?.state !== 'STOPPED' && (isUnreleased || isInterrupted)
  if (!hasFence && !isLeftOnNodes(facts)) return undefined
  const offline = topic.partitions.filter(({ leaderId }) => leaderId < 0).map(({ partitionIndex }) => partitionIndex)
  if (offline.length > 0)
    throw new Error(
      `no in-sync replica of partition ${offline.join(', ')} is running. Start its broker, or accept the loss of ` +
        'records with `kafka-leader-election.sh --election-type unclean`',
    )
  const live = topic.partitions.map(({ replicaNodes, isrNodes }) => {
    const running = replicaNodes.filter(id => brokerIds.includes(id))
    return {
      inSync: running.filter(id => isrNodes.includes(id)),
      lagging: running.filter(id => !isrNodes.includes(id)),
    }
  })
  const inSync = live.map(partition => partition.inSync)
  return {
    topic,
    mirror,
    inSync,
    replicas: live.map(partition => [...partition.inSync, ...partition.lagging]),
    holdsSourceProducers: hasFence && isUnreleased && !(mirror && isOrdinaryLog(mirror.state)),
    acls: hasFence ? ours.map(name => entries[name]) : [],
    configs: hasFence && isUnreleased ? restoredConfigs(facts) : new Map(),
    fencedConfigs: facts.configs,
    warnings: [
      ...warningsOf(facts, Math.min(...inSync.map(({ length }) => length))),
      ...(isBeingReleased(mirror) && ours.includes('deny') ? [unfinishedStopText(topic.name)] : []),
    ],
  }
}

/** True from the moment when a node may have begun to remove the fence, until it has recorded the end of the mirror. */
const isBeingReleased = (mirror: TopicFacts['mirror']): boolean =>
  mirror !== undefined && mirror.state !== 'STOPPED' && !isFenced(mirror)

const unfinishedStopText = (topic: string): string =>
  `A node has not finished releasing "${topic}". Until one has, a DENY WRITE for User:* on the topic is taken for ` +
  "the fence's, and deleted. Create your own afterwards."

/** True for a writable topic that still has replicas on the nodes, because they have died in its retry window. */
function isLeftOnNodes({ topic, mirror, brokerIds }: TopicFacts): boolean {
  if (!mirror?.retryWindow) return false
  const brokers = new Set([...brokerIds, ...parsePlan(mirror.retryWindow.plan).replicas.flat()])
  return topic.partitions.some(({ replicaNodes }) => replicaNodes.some(id => !brokers.has(id)))
}

/**
 * A value that an operator has already changed stays. Unknown retention stays unlimited, so that no data is deleted.
 */
function restoredConfigs({ mirror, configs, keepRetention }: TopicFacts): Map<string, string | null> {
  const keys = keepRetention || !mirror ? [SIZE_LIMIT] : [...fenceConfigs.keys()]
  // The brokers' default may be shorter than the retention of the source.
  const isUnknown = (key: string) => key !== SIZE_LIMIT && !mirror?.trueConfigs.has(key)
  const fenced = keys.filter(key => configs.get(key) === fenceConfigs.get(key) && !isUnknown(key))
  const ofForwarding = [...forwardingConfigs].filter(([key, value]) => mirror?.fence && configs.get(key) === value)
  return new Map(
    [...fenced, ...ofForwarding.map(([key]) => key)].map(key => [key, mirror?.trueConfigs.get(key) ?? null]),
  )
}

function warningsOf({ topic: { name }, mirror, configs, acls }: TopicFacts, inSyncMin: number): string[] {
  const warnings: string[] = []
  if (!mirror)
    warnings.push(
      `The original configs of "${name}" are unknown. ` +
        `Retention stays unlimited, and ${SIZE_LIMIT} becomes the broker default.`,
    )
  else if (mirror.state.startsWith('PENDING_') && mirror.state !== 'PENDING_STOPPED')
    warnings.push(`"${name}" is ${mirror.state}. The other cluster may accept writes to this topic too.`)
  if (!mirror && acls.has(aclKey(denyWrite(name))))
    warnings.push(
      `The DENY WRITE for User:* on "${name}" is taken for the fence's. Create it again if it was yours too.`,
    )
  if (!mirror && acls.has(aclKey(allowAll(name))))
    warnings.push(`"${name}" keeps its ALLOW ALL for User:*. Delete it with kafka-acls.sh unless you have created it.`)
  if (!mirror && [...forwardingConfigs].every(([key, value]) => configs.get(key) === value))
    warnings.push(`"${name}" keeps compression.type=gzip. Delete that config if its link forwarded produce requests.`)
  const minIsr = Number(configs.get('min.insync.replicas'))
  if (inSyncMin < minIsr)
    warnings.push(
      `"${name}" has a partition with ${inSyncMin} in-sync replica(s), but min.insync.replicas is ${minIsr}. ` +
        'Writes with acks=all may fail or be less durable until you add replicas.',
    )
  return warnings
}
