/** Decides the health of a mirror for REST, the CLI, the web UI, events, metrics and dry runs. Pure. */

import { durationText } from '../../core/duration-text.ts'
import { listed } from '../../core/listed.ts'
import { RETRIED_RECORDS } from '../../core/mirror-actions.ts'
import { type HealthCode, type HealthReason, healthCodes, type MirrorHealth } from '../api/health-api.ts'
import type { PartitionProgress } from '../mirror/partition/partition-metrics.ts'
import {
  type BrokerReplica,
  type PartitionReplicas,
  type RateLimit,
  REFUSAL_REMEDY,
  type RefusedConfig,
  refusalText,
} from '../ports/index.ts'

/** A mirror that keeps up with live traffic stays far below these, so its health does not flap. */
const LAGGING_MS = 30_000
const UNREPLICATED_MS = 10_000

export interface PartitionFacts {
  /** Undefined if the destination reports no replication. */
  readonly replicas: PartitionReplicas | undefined
  /** From the current leader. Undefined if it has not reported. */
  readonly report: PartitionProgress | undefined
  /** Why the last request to the leading node failed. */
  readonly leaderError: string | undefined
}

export interface MirrorFacts {
  /** `halted`: paused or failed. `changing`: in a failover, restore or reverse, and not fetched. */
  readonly activity: 'following' | 'halted' | 'changing' | 'stopped'
  /** Index = partition. */
  readonly partitions: readonly PartitionFacts[]
  /** Why this node's metadata may be outdated. */
  readonly staleReason?: string | undefined
  /** Only the link coordinator runs the tasks and receives the reports of other nodes. */
  readonly isCoordinator: boolean
  /** Why the link state cannot be written. */
  readonly stateBlocker?: string | undefined
  /** Why the mirror has failed. */
  readonly failure?: string | undefined
  /** The pending state, and what it waits for. */
  readonly transition?: string | undefined
  /** Present while the link has failed or its source is unavailable. */
  readonly linkOutage?: { readonly isFailed: boolean; readonly message: string } | undefined
  readonly sourcePartitions?: number | undefined
  readonly taskErrors: readonly { readonly task: string; readonly message: string }[]
  readonly loop?: string | undefined
  readonly tombstoneRisk?: string | undefined
  readonly fillerWarning?: string | undefined
  readonly searchWarning?: string | undefined
  /** What the destination would refuse when the mirror stops. */
  readonly refusedConfigs?: readonly RefusedConfig[] | undefined
  readonly releaseBlocker?: string | undefined
  readonly strandedRecords?: number | undefined
  readonly mayBeRetried?: boolean | undefined
}

type Finding = readonly [HealthCode, string]

export function mirrorHealth(facts: MirrorFacts): MirrorHealth {
  const found = new Map<HealthCode, HealthReason & { partitions: number[] }>()
  const add = ([code, message]: Finding): number[] => {
    const reason = found.get(code) ?? { code, level: healthCodes[code], message, partitions: [] }
    found.set(code, reason)
    return reason.partitions
  }
  // Everything else that this node knows may be outdated: it may not lead any more, and the mirror may have stopped.
  if (facts.staleReason !== undefined) add(['STALE_METADATA', facts.staleReason])
  else {
    for (const finding of topicFindings(facts)) add(finding)
    const missing = missingBrokers(facts)
    for (const [index, partition] of facts.activity === 'stopped' ? [] : facts.partitions.entries())
      for (const finding of partitionFindings(facts, partition, missing)) add(finding).push(index)
  }
  const reasons = [...found.values()].sort(bySeverity)
  return { level: reasons[0]?.level ?? (facts.activity === 'following' ? 'HEALTHY' : 'INACTIVE'), reasons }
}

const order: readonly string[] = Object.keys(healthCodes)
export const bySeverity = (a: { code: HealthCode }, b: { code: HealthCode }): number =>
  order.indexOf(a.code) - order.indexOf(b.code)

export const taskFailure = (task: string, message: string): string => `task ${task} is failing: ${message}`

function* topicFindings(facts: MirrorFacts): Generator<Finding> {
  const { activity, linkOutage, sourcePartitions = 0, strandedRecords = 0, partitions } = facts
  if (strandedRecords > 0)
    yield [
      'STRANDED_RECORDS',
      `the old source has ${counted(strandedRecords, 'record')} that this cluster lacks. ` +
        'Move the remaining producers to this cluster, then copy the records' +
        (facts.mayBeRetried ? `. ${RETRIED_RECORDS}` : ''),
    ]
  if (facts.searchWarning !== undefined) yield ['TIME_SEARCH_FAILS', facts.searchWarning]
  if (activity === 'stopped') return
  if (facts.failure !== undefined) yield ['MIRROR_FAILED', facts.failure]
  if (facts.transition !== undefined) yield ['IN_TRANSITION', facts.transition]
  if (facts.tombstoneRisk !== undefined) yield ['TOMBSTONES_AT_RISK', facts.tombstoneRisk]
  if (facts.fillerWarning !== undefined) yield ['VISIBLE_FILLERS', facts.fillerWarning]
  if (facts.refusedConfigs?.length)
    yield ['CONFIG_REFUSED', `${refusalText(facts.refusedConfigs, 'would stop with')}. ${REFUSAL_REMEDY}`]
  if (facts.releaseBlocker !== undefined) yield ['FENCE_NOT_REMOVABLE', facts.releaseBlocker]
  if (facts.stateBlocker !== undefined)
    yield ['LINK_STATE_BLOCKED', `mirror actions cannot be recorded: ${facts.stateBlocker}`]
  if (!facts.isCoordinator)
    yield [
      'NO_COORDINATOR',
      'no link coordinator has taken over, so syncs and mirror actions do not run. ' +
        'Check the nodes with "lockstep node list"',
    ]
  if (activity !== 'following') return
  if (linkOutage) yield [linkOutage.isFailed ? 'LINK_FAILED' : 'SOURCE_UNAVAILABLE', linkOutage.message]
  if (facts.loop !== undefined) yield ['MIRROR_LOOP', facts.loop]
  const [taskError] = facts.taskErrors
  if (sourcePartitions > partitions.length) {
    const cause = facts.taskErrors.find(({ task }) => task === 'PartitionSync')?.message
    yield [
      'PARTITIONS_MISSING',
      `the source topic has ${sourcePartitions} partitions, but the mirror has ${partitions.length}. ` +
        (cause === undefined ? 'The link is adding the others' : `The link cannot add the others: ${cause}`),
    ]
  }
  if (taskError) yield ['TASK_FAILING', taskFailure(taskError.task, taskError.message)]
}

/** One reason stands for many partitions, so its remedy names the brokers that any of them lacks. */
function missingBrokers({ partitions }: MirrorFacts): BrokerReplica[] {
  const missing = new Map<number, BrokerReplica>()
  for (const { replicas } of partitions)
    for (const broker of replicas?.brokers ?? []) if (!broker.isInSync) missing.set(broker.id, broker)
  return [...missing.values()].sort((a, b) => a.id - b.id)
}

function* partitionFindings(
  mirror: MirrorFacts,
  partition: PartitionFacts,
  allMissing: readonly BrokerReplica[],
): Generator<Finding> {
  const { replicas } = partition
  if (replicas && !replicas.leader) {
    const ids = [...replicas.nodes, ...replicas.brokers.map(({ id }) => id)]
    return yield [
      'WITHOUT_LEADER',
      'no replica is the leader, so records can be neither read nor mirrored. ' +
        `Start the replica that was last in sync, among ${listed(ids.map(String))}`,
    ]
  }
  // A handover moves leaders and replicas on purpose.
  if (mirror.activity === 'changing') return
  const { reasonKind, reason, retentionRefusal } = partition.report ?? {}
  if (reasonKind === 'loss' && reason) return yield ['NO_BROKER_IN_SYNC', reason]
  if (replicas) yield* replicaFindings(replicas, allMissing)
  if (retentionRefusal !== undefined) yield ['RETENTION_REFUSED', retentionRefusal]
  if (mirror.activity !== 'following') return
  if (replicas?.leader?.kind === 'kafka') {
    const remedy =
      replicas.nodes.length > 0
        ? `Check ${named('node', replicas.nodes, 'or')} with "lockstep node list", ` +
          'or move the topic to a running node with "lockstep mirror move"'
        : 'Move the topic back to a node with "lockstep mirror move"'
    return yield [
      'LED_BY_KAFKA',
      `Kafka broker ${replicas.leader.id} is the leader, so no records are mirrored. ${remedy}`,
    ]
  }
  const refusal = partition.report?.forwardingRefusal
  if (refusal !== undefined) yield ['FORWARDING_REFUSED', `forwarded records fail, because ${refusal}`]
  yield* progressFindings(mirror, partition)
}

function* replicaFindings(
  { brokers, leader }: PartitionReplicas,
  allMissing: readonly BrokerReplica[],
): Generator<Finding> {
  const missing = brokers.filter(({ isInSync }) => !isInSync)
  if (brokers.length === 0)
    yield [
      'NO_BROKER_IN_SYNC',
      'no Kafka broker is a replica, so a failover is impossible. Reassign the partition to add one',
    ]
  else if (missing.length === brokers.length)
    yield [
      'NO_BROKER_IN_SYNC',
      `no Kafka broker is in the ISR, so new records do not reach the cluster. ${outOfSync(allMissing, leader)}`,
    ]
  else if (missing.length > 0)
    yield [
      'BROKER_OUT_OF_SYNC',
      `the ISR has ${brokers.length - missing.length} of the ${brokers.length} Kafka replicas. ` +
        `${outOfSync(allMissing, leader)}`,
    ]
}

/** A broker that the controller considers alive can be out of the ISR only because it does not keep up. */
function outOfSync(missing: readonly BrokerReplica[], leader: PartitionReplicas['leader']): string {
  const down = missing.filter(({ isActive }) => !isActive).map(({ id }) => id)
  const running = missing.filter(({ isActive }) => isActive).map(({ id }) => id)
  const sentences: string[] = []
  if (down.length > 0) sentences.push(`Restart ${named('broker', down)}, which ${down.length > 1 ? 'are' : 'is'} down`)
  if (running.length > 0) sentences.push(checkReplication(running, leader))
  return sentences.join('. ')
}

const checkReplication = (brokers: readonly number[], leader: PartitionReplicas['leader']): string =>
  `Check that ${named('broker', brokers)} can reach and authenticate to the inter-broker listener of ` +
  `${leaderName(leader)}`

function* progressFindings(mirror: MirrorFacts, { replicas, report, leaderError }: PartitionFacts): Generator<Finding> {
  const leader = leaderName(replicas?.leader)
  if (!report) {
    if (leaderError !== undefined) yield ['NODE_UNREACHABLE', `the state of a partition is unknown: ${leaderError}`]
    else if (mirror.isCoordinator) yield ['LAG_UNKNOWN', `the lag is unknown, because ${leader} has not reported it`]
    return
  }
  const { lag, lagMs, behindMs, unreplicatedMs = 0, commitBlocker, reason, reasonKind, silentMs } = report
  if (reason !== null) {
    if (reasonKind === 'audit') yield ['AUDITING', reason]
    else if (reasonKind === 'fill') yield ['NOT_CAUGHT_UP', reason]
    else if (reasonKind === 'min-isr') yield ['UNDER_MIN_ISR', reason]
    else if (silentMs !== null) yield ['SOURCE_UNAVAILABLE', reason]
    else yield ['PARTITION_BLOCKED', reason]
  }
  const inSync = replicas?.brokers.filter(({ isInSync }) => isInSync).map(({ id }) => id)
  if (inSync?.length === 0) return
  // The leader keeps the last Kafka brokers in the ISR, so the metadata does not show that they have stopped fetching.
  if (commitBlocker !== undefined && reasonKind !== 'min-isr') return yield ['NOT_REPLICATED', commitBlocker]
  // The lag is then an effect, and its remedies would mislead.
  if (reason !== null || mirror.linkOutage) return
  const lagRemedy = report.limitedBy ? limitRemedies[report.limitedBy] : otherLagRemedy
  if (inSync && unreplicatedMs >= UNREPLICATED_MS)
    yield [
      'BROKERS_BEHIND',
      `no Kafka broker has the records that ${leader} mirrored ${durationText(unreplicatedMs)} ago. ` +
        `Check the load of ${named('broker', inSync)}, replication throttles, and the network path to ${leader}`,
    ]
  else if (lag === null)
    yield ['LAG_UNKNOWN', `the lag is unknown, because ${leader} has not fetched from the source yet`]
  else if (lagMs === null)
    yield [
      'NOT_CAUGHT_UP',
      `a partition is ${counted(lag, 'record')} behind, ` +
        `and has not caught up ${behindMs ? `in ${durationText(behindMs)}` : 'yet'}. ${lagRemedy}`,
    ]
  else if (lagMs >= LAGGING_MS && lag === 0)
    yield ['LAGGING', `a partition has not been fetched for ${durationText(lagMs)}, and may be behind. ${lagRemedy}`]
  else if (lagMs >= LAGGING_MS)
    yield ['LAGGING', `a partition is ${counted(lag, 'record')} and ${durationText(lagMs)} behind. ${lagRemedy}`]
}

const otherLagRemedy = 'If the lag does not shrink, check bandwidth, throttles and source quotas'
const limitRemedies: Record<RateLimit, string> = {
  LINK_RATE_LIMIT: 'The link is at its rate limit. To catch up faster, raise mirror.max.bytes.per.second',
  SOURCE_QUOTA: "The source throttles the link. To catch up faster, raise the link's client quota at the source",
}

const leaderName = (leader: PartitionReplicas['leader']): string =>
  leader ? `${leader.kind === 'node' ? 'node' : 'broker'} ${leader.id}` : 'the node'

function named(kind: string, ids: readonly number[], conjunction: 'and' | 'or' = 'and'): string {
  if (ids.length === 1) return `${kind} ${ids[0]}`
  return `${kind}${conjunction === 'and' ? 's' : ''} ${ids.slice(0, -1).join(', ')} ${conjunction} ${ids.at(-1)}`
}

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`
