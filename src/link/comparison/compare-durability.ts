/** Finds the mirrors that have fewer replicas than their source topics, or a lower `min.insync.replicas`. */

import { mapAll } from '../../core/async/bounded-work.ts'
import { listed } from '../../core/listed.ts'
import { finding } from '../../core/vocabulary/findings.ts'
import { VALIDATION_TOPIC } from '../../core/vocabulary/validation-topic.ts'
import type { Finding } from '../api/cutover-api.ts'
import type { LinkConfigs } from '../config/link-configs.ts'
import type { Destination, SourceCluster } from '../ports/index.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { type Durability, durabilityOf, MIN_ISR, withDurability } from './durability.ts'

interface Parts {
  readonly source: Pick<SourceCluster, 'describeTopics' | 'describeTopicConfigs' | 'replicationFactor'>
  readonly destination: Destination
  readonly configs: LinkConfigs
  readonly signal: AbortSignal
}

interface Shortfall {
  readonly mirror: MirrorRecord
  readonly there: Durability
  readonly here: Durability
}

/** The finding fails if the operator can remove the difference. Rejects if a cluster cannot be read. */
export async function compareDurability(parts: Parts, mirrors: readonly MirrorRecord[]): Promise<Finding[]> {
  // A reverse or a restore has made a mirror of the original topic, whose replicas are still those that its owner chose.
  const copies = mirrors.filter(({ convertedMs }) => convertedMs === undefined)
  const same = Map.groupBy(await shortfalls(parts, copies), differenceText)
  const findings: Finding[] = []
  for (const [difference, topics] of same) {
    const remedy = topics[0] && (await remedyOf(parts, topics[0]))
    const subject = listed(topics.map(({ mirror }) => mirror.mirrorTopic))
    const advice = remedy
      ? `${remedy} A cutover proceeds only with --accept LESS_DURABLE.`
      : "This cluster, or the link's mirror.replication.factor, allows no more."
    findings.push({
      ...finding(remedy ? 'FAILED' : 'WARNING', subject, `${difference} ${advice}`),
      code: 'LESS_DURABLE',
    })
  }
  return findings
}

async function shortfalls(
  { source, destination, signal }: Parts,
  mirrors: readonly MirrorRecord[],
): Promise<Shortfall[]> {
  if (mirrors.length === 0) return []
  const described = await source.describeTopics([...new Set(mirrors.map(({ sourceTopic }) => sourceTopic))], signal)
  const factors = await mapAll(described, async topic => [topic.name, await source.replicationFactor(topic)] as const)
  const replicated = new Map(factors.filter(([, factor]) => factor > 1))
  if (replicated.size === 0) return []
  const compared = mirrors.filter(({ sourceTopic }) => replicated.has(sourceTopic))
  const [configs] = await Promise.all([
    source.describeTopicConfigs([...replicated.keys()], signal, [MIN_ISR]),
    destination.refreshTopics(),
    ...compared.map(({ topicId }) => destination.refreshTopicConfigs(topicId)),
  ])
  return compared.flatMap(mirror => {
    const { topicId, sourceTopic, mirrorTopic } = mirror
    const factor = replicated.get(sourceTopic)
    const replicas = destination.replicaRules ? destination.replicaRules.replicasOf(topicId) : 1
    if (!factor || replicas === undefined) throw new Error(`the replicas of ${mirrorTopic} are unknown`)
    const there = durabilityOf(factor, configs.get(sourceTopic)?.get(MIN_ISR)?.value)
    const here = durabilityOf(replicas, destination.topicConfig(topicId, MIN_ISR)?.value)
    return here.replicas < there.replicas || here.minIsr < there.minIsr ? [{ mirror, there, here }] : []
  })
}

const differenceText = ({ there, here }: Shortfall): string =>
  `The mirror is less durable than its source topic, so the loss of a broker can lose more records. ` +
  `The replication factor is ${here.replicas} here and ${there.replicas} at the source, ` +
  `and ${MIN_ISR} is ${here.minIsr} here and ${there.minIsr} at the source.`

/** Undefined if a new mirror would be no more durable. */
async function remedyOf(
  { destination, configs }: Parts,
  { mirror, there, here }: Shortfall,
): Promise<string | undefined> {
  const chosen = configs.must('mirror.replication.factor')
  const wanted = { ...there, replicas: chosen === -1 ? there.replicas : Math.min(chosen, there.replicas) }
  const present = { name: VALIDATION_TOPIC, partitions: mirror.startOffsets.length, replicationFactor: here.replicas }
  const best = await withDurability(destination, present, wanted)
  const { replicationFactor: factor } = best
  const attainable = durabilityOf(factor, best.minIsr?.toString() ?? destination.defaultTopicConfig(MIN_ISR))
  const minIsr = Math.min(there.minIsr, attainable.minIsr)
  const steps = [
    factor > here.replicas && `reassign its partitions to ${factor} brokers`,
    minIsr > here.minIsr && `set ${MIN_ISR}=${minIsr}`,
  ].filter(step => step !== false)
  return steps.length > 0 ? `Delete the mirror and create it again, or ${steps.join(' and ')}.` : undefined
}
