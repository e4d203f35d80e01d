/** Decides the health of a mirror for REST, the CLI, the web UI, events, metrics and dry runs. Pure. */

import { durationText } from '../../core/duration-text.ts'
import { enumerated, listed } from '../../core/listed.ts'
import { type Condition, type HealthCode, healthReasons } from '../../core/vocabulary/health-reasons.ts'
import type { HealthReason, MirrorHealth } from '../api/health-api.ts'
import type { PartitionProgress } from '../mirror/partition/partition-metrics.ts'
import type { BrokerReplica, PartitionReplicas, RateLimit } from '../ports/index.ts'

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
  /** What holds for the topic or the cluster. A row's `appliesTo` decides whether this mirror shows it. */
  readonly conditions: readonly Condition[]
  /** Only the link coordinator runs the tasks and receives the reports of other nodes. */
  readonly isCoordinator: boolean
  /** The link has failed, or its source is unavailable. */
  readonly hasLinkOutage: boolean
}

type Finding = readonly [HealthCode, string]

export function mirrorHealth(facts: MirrorFacts): MirrorHealth {
  const found = new Map<HealthCode, HealthReason & { partitions: number[] }>()
  const add = ([code, message]: Finding): number[] => {
    const reason = found.getOrInsertComputed(code, () => ({
      code,
      level: healthReasons[code].level,
      message,
      partitions: [],
    }))
    return reason.partitions
  }
  // Everything else that this node knows may be outdated: it may not lead any more, and the mirror may have stopped.
  const stale = facts.conditions.find(({ code }) => code === 'STALE_METADATA')
  if (stale) add([stale.code, stale.message])
  else {
    for (const { code, message, partitions = [] } of facts.conditions)
      if (applies(code, facts.activity)) add([code, message]).push(...partitions)
    const missing = missingBrokers(facts)
    for (const [index, partition] of facts.activity === 'stopped' ? [] : facts.partitions.entries())
      for (const finding of partitionFindings(facts, partition, missing)) add(finding).push(index)
  }
  const reasons = [...found.values()].sort(bySeverity)
  return { level: reasons[0]?.level ?? (facts.activity === 'following' ? 'HEALTHY' : 'INACTIVE'), reasons }
}

const order: readonly string[] = Object.keys(healthReasons)
export const bySeverity = (a: { code: HealthCode }, b: { code: HealthCode }): number =>
  order.indexOf(a.code) - order.indexOf(b.code)

export const taskFailure = (task: string, message: string): string => `task ${task} is failing: ${message}`

function applies(code: HealthCode, activity: MirrorFacts['activity']): boolean {
  const { appliesTo } = healthReasons[code]
  return appliesTo === 'any' || (appliesTo === 'unstopped' ? activity !== 'stopped' : activity === 'following')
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
  if (reason !== null || mirror.hasLinkOutage) return
  const lagRemedy = report.limitedBy ? limitRemedies[report.limitedBy] : otherLagRemedy(mirror)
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

const otherLagRemedy = ({ conditions }: MirrorFacts): string =>
  conditions.some(({ code }) => code === 'CUT_STALLED')
    ? 'The lag includes the records beyond the stalled cut of its consistency set'
    : 'If the lag does not shrink, check bandwidth, throttles and source quotas'
const limitRemedies: Record<RateLimit, string> = {
  LINK_RATE_LIMIT: 'The link is at its rate limit. To catch up faster, raise mirror.max.bytes.per.second',
  SOURCE_QUOTA: "The source throttles the link. To catch up faster, raise the link's client quota at the source",
}

const leaderName = (leader: PartitionReplicas['leader']): string =>
  leader ? `${leader.kind === 'node' ? 'node' : 'broker'} ${leader.id}` : 'the node'

function named(kind: string, ids: readonly number[], conjunction: 'and' | 'or' = 'and'): string {
  if (ids.length === 1) return `${kind} ${ids[0]}`
  return `${kind}${conjunction === 'and' ? 's' : ''} ${enumerated(ids, conjunction)}`
}

export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`
