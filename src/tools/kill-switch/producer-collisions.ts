/**
 * Finds the host cluster's producers whose id a mirror also holds for a source producer.
 *
 * A failover resets such state with a marker. The kill switch cannot, because Kafka accepts that marker only through
 * replication. It can only keep new producers away from these ids, and name the existing producers that are at risk.
 */
import { partitionForKey } from '../../broker/coordinator/runtime/key-partition.ts'
import { messageOf } from '../../core/errors.ts'
import { initProducerId, over } from '../../kafka/client/transaction-requests.ts'
import { describeTransactions, findTransactions } from '../../kafka/client/unfinished-transactions.ts'
import { isControl } from '../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { isForwardedProducerId } from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import type { DesiredState } from '../../link/state/desired-state.ts'
import { checkResult, type HostCluster, type HostTopic } from '../host-cluster/host-cluster.ts'
import { describeProducers, type PartitionProducer } from './partition-producers.ts'
import { hasFenceLimit } from './topic-plan.ts'

interface HostProducer {
  readonly producerId: bigint
  readonly producerEpoch: number
  /** Absent for an idempotent producer. */
  readonly transaction?: { readonly id: string; readonly coordinatorEpoch: number }
  /** Absent for a transactional producer. */
  readonly lastWrite?: { readonly topic: string; readonly timestampMs: number }
}

export interface ProducerCollision extends HostProducer {
  readonly mirrorTopics: readonly string[]
}

const TOPICS_PER_REQUEST = 200
const SCAN_BYTES = 8 * 1024 * 1024
/** A broker holds two blocks of 1,000 ids. The rest covers ids that were mirrored just before the last node died. */
const SKIPPED_IDS_MAX = 20_000
const IDS_IN_FLIGHT = 50

/** A higher producer epoch replaces the mirrored state, but a marker with a lower coordinator epoch is still fenced. */
export function collides(
  host: HostProducer,
  mirrored: Pick<PartitionProducer, 'producerEpoch' | 'coordinatorEpoch'>,
): boolean {
  if (host.producerEpoch <= mirrored.producerEpoch) return true
  return host.transaction !== undefined && host.transaction.coordinatorEpoch < mirrored.coordinatorEpoch
}

/** -1 if there is none. The ids of forwarded producers lie above all that a cluster issues, so they cannot collide. */
export const highestIssuedId = (producers: readonly Pick<PartitionProducer, 'producerId'>[]): bigint =>
  producers.reduce((highest, { producerId: id }) => (id > highest && !isForwardedProducerId(id) ? id : highest), -1n)

/** Changes nothing. `mirrored` is the producer state of the mirrors that are about to become writable. */
export async function findCollisions(
  cluster: HostCluster,
  state: DesiredState,
  mirrored: readonly PartitionProducer[],
): Promise<ProducerCollision[]> {
  if (mirrored.length === 0) return []
  const byId = Map.groupBy(mirrored, ({ producerId }) => producerId)
  const ids = new Set(byId.keys())
  const topics = await cluster.topics()
  const transactional = await transactionalProducers(cluster, topics, ids)
  for (const { producerId } of transactional) ids.delete(producerId)
  const mirrors = new Set(mirrored.map(({ topic }) => topic))
  const others = topics.filter(({ name, isInternal }) => !isInternal && !mirrors.has(name))
  const idempotent = await idempotentProducers(cluster, state, { topics: others, ids })
  return [...transactional, ...idempotent]
    .sort((a, b) => Number(a.producerId - b.producerId))
    .flatMap(host => {
      const affected = (byId.get(host.producerId) ?? []).filter(source => collides(host, source))
      return affected.length === 0 ? [] : [{ ...host, mirrorTopics: [...new Set(affected.map(({ topic }) => topic))] }]
    })
}

async function transactionalProducers(
  cluster: HostCluster,
  topics: readonly HostTopic[],
  ids: ReadonlySet<bigint>,
): Promise<HostProducer[]> {
  const statePartitions = topics.find(({ name }) => name === '__transaction_state')?.partitions
  const byBroker = cluster.brokerIds.map(async broker => {
    const listed = await cluster.send(broker, to => findTransactions(to, { producerIdFilters: [...ids] }))
    checkResult(listed, `list the transactions of broker ${broker}`)
    const transactionalIds = listed.transactionStates.map(({ transactionalId }) => transactionalId)
    const transactionStates = await cluster.send(broker, to => describeTransactions(to, transactionalIds))
    return transactionStates.map(result => {
      checkResult(result, 'describe a transactional id')
      const { transactionalId: id, producerId, producerEpoch } = result
      const coordinatorEpoch = statePartitions?.[partitionForKey(id, statePartitions.length)]?.leaderEpoch ?? 0
      return { producerId, producerEpoch, transaction: { id, coordinatorEpoch } }
    })
  })
  return (await Promise.all(byBroker)).flat()
}

async function idempotentProducers(
  cluster: HostCluster,
  state: DesiredState,
  { topics, ids }: { readonly topics: readonly HostTopic[]; readonly ids: ReadonlySet<bigint> },
): Promise<HostProducer[]> {
  const newest = new Map<bigint, PartitionProducer>()
  const mirroredEpochs = lastMirroredEpochs(state, topics)
  const fenced = new Map<string, boolean>()
  const isMirror = async (topic: string): Promise<boolean | undefined> => {
    if (!fenced.has(topic)) fenced.set(topic, hasFenceLimit(await cluster.configs('any', 'topic', topic)))
    return fenced.get(topic)
  }
  for (let first = 0; first < topics.length; first += TOPICS_PER_REQUEST) {
    for (const producer of await describeProducers(cluster, topics.slice(first, first + TOPICS_PER_REQUEST))) {
      const known = newest.get(producer.producerId)
      if (!ids.has(producer.producerId) || (known && known.lastTimestamp >= producer.lastTimestamp)) continue
      if (await isMirror(producer.topic)) continue
      const epoch = mirroredEpochs.get(`${producer.topic}-${producer.partition}`)
      if (epoch === undefined || (await wroteAfterEpoch(cluster, producer, epoch)))
        newest.set(producer.producerId, producer)
    }
  }
  return [...newest.values()].map(({ producerId, producerEpoch, topic, lastTimestamp }) => ({
    producerId,
    producerEpoch,
    lastWrite: { topic, timestampMs: Number(lastTimestamp) },
  }))
}

/** For each partition of a current or former mirror, the last leader epoch in which it was mirrored. */
function lastMirroredEpochs(state: DesiredState, topics: readonly HostTopic[]): Map<string, number> {
  const epochs = new Map<string, number>()
  for (const { name, topicId } of topics) {
    for (const { partition, name: sourceClusterId } of state.epochKeysOf(topicId)) {
      const key = `${name}-${partition}`
      const last = state.ledEpochs(topicId, partition, sourceClusterId).at(-1) ?? -1
      if (last > (epochs.get(key) ?? -1)) epochs.set(key, last)
    }
  }
  return epochs
}

/** A former mirror holds producers of both clusters. Only the host's have a data batch after the mirrored ones. */
async function wroteAfterEpoch({ kafka }: HostCluster, producer: PartitionProducer, epoch: number): Promise<boolean> {
  const { topic, partition, producerId, lastTimestamp } = producer
  const mirroredEnd = await kafka.endOfEpoch(topic, partition, { epoch })
  const spec = { timestampMs: lastTimestamp < 0n ? 0n : lastTimestamp }
  const nearLastWrite = await kafka.listOffsets(topic, [partition], { spec, isolation: 'read_uncommitted' })
  const offset = Math.max(mirroredEnd?.endOffset ?? 0, nearLastWrite.get(partition) ?? 0)
  const { records: bytes } = await kafka.readBatches(topic, partition, { offset, maxBytes: SCAN_BYTES })
  return [...batchesIn(bytes)].some(
    batch => batch.producerId === producerId && batch.leaderEpoch > epoch && !isControl(batch),
  )
}

/** Uses up the ids up to `highest` that brokers still hold, so that new producers get higher ones. Returns warnings. */
export async function skipProducerIds(cluster: HostCluster, highest: bigint): Promise<string[]> {
  if (highest < 0n) return []
  const byBroker = cluster.brokerIds.map(async broker => {
    const risk = `Broker ${broker} may give new producers an id that the source used (up to ${highest})`
    try {
      for (let skipped = 0; skipped < SKIPPED_IDS_MAX; skipped += IDS_IN_FLIGHT) {
        const ids = await Promise.all(Array.from({ length: IDS_IN_FLIGHT }, () => takeProducerId(cluster, broker)))
        if (ids.some(id => id > highest)) return []
      }
      return [`${risk}, although ${SKIPPED_IDS_MAX} ids were skipped. The risk ends after producer.id.expiration.ms.`]
    } catch (error) {
      return [`${risk}: ${messageOf(error)}. Restart the broker before you start producers.`]
    }
  })
  return (await Promise.all(byBroker)).flat()
}

function takeProducerId(cluster: HostCluster, broker: number): Promise<bigint> {
  return cluster.retrying(async () => {
    const response = await cluster.send(broker, to => initProducerId(over(to), null, -1))
    checkResult(response, 'allocate a producer id')
    return response.producerId
  })
}
