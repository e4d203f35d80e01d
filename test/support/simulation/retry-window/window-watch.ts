/**
 * The producers of a stopped mirror, and the rules of its retry window. The model knows which producers may still retry
 * a forwarded batch, and judges each reassignment to the Kafka brokers when it happens.
 */
import type { Uuid } from '../../../../src/core/uuid.ts'
import { buildBatch } from '../../../../src/kafka/protocol/batches/build-batch.ts'
import { isForwardedProducerId, localProducerId } from '../../../../src/kafka/protocol/batches/forwarded-producer-id.ts'
import type { FakePartition } from '../../../../src/link/fakes/fake-mirror-log.ts'
import type { SimulationFixture } from '../fixture.ts'

interface Producer {
  readonly producerId: bigint
  epoch: number
  /** The batches that it has written under its own id. */
  batches: number
}

interface WritablePartition {
  readonly name: string
  readonly topicId: Uuid
  readonly index: number
  readonly log: FakePartition
  /** Those with a forwarded batch in the log. */
  readonly producers: readonly Producer[]
  /** When the nodes began to lead it as a writable partition. */
  readonly sinceMs: number
  isReassigned: boolean
  /** Since when nothing has kept it on the nodes, and no fault has been in the way. */
  dueSinceMs?: number | undefined
}

/** `max.in.flight.requests.per.connection` of an idempotent producer is at most this. */
const IN_FLIGHT_MAX = 5
const DELETION_WAIT_MS = 10_000
/** Covers the longest backoff of the reconciler after a fault. */
const REASSIGNMENT_MS_MAX = 40_000
/** How long a node without faults may take to replay the state. */
const REPLAY_MS = 1000

const mayRetry = ({ epoch, batches }: Producer): boolean => epoch === 0 && batches < IN_FLIGHT_MAX

export class WindowWatch {
  /** When the operator first requested the deletion of the link. */
  deletionMs = Number.POSITIVE_INFINITY
  readonly partitions: WritablePartition[] = []
  readonly #fixture: SimulationFixture
  readonly #windowMs: number

  constructor(fixture: SimulationFixture, windowMs: number) {
    this.#fixture = fixture
    this.#windowMs = windowMs
    fixture.cluster.fence.onKept = (topicId, kept) => this.#onKept(topicId, kept)
  }

  /** A producer writes under its own id, once the topic accepts that. */
  write(): void {
    const fixture = this.#fixture
    const partition = fixture.pick(this.partitions.filter(({ topicId }) => fixture.witness.isStopped(topicId)))
    const producer = partition && fixture.pick(partition.producers)
    if (!partition || !producer) return
    if (fixture.random() < 0.08) producer.epoch++
    const { log, name } = partition
    const { producerId, epoch: producerEpoch } = producer
    for (let count = 1 + fixture.below(2); count > 0; count--) {
      const records = [{ timestamp: 0n, key: null, value: null }]
      const baseSequence = ++producer.batches
      log.append(buildBatch({ records, baseOffset: log.logEndOffset, producerId, producerEpoch, baseSequence }))
    }
    log.flushedOffset = log.logEndOffset
    fixture.note(`producer ${producerId} has written ${producer.batches} batches to ${name}, in epoch ${producerEpoch}`)
  }

  /** `isSound` is false while a fault may delay the link coordinator. */
  *problems(isSound: boolean): Generator<string> {
    const { witness, nodes, cluster } = this.#fixture
    for (const partition of this.partitions) {
      const { name, topicId, index, log, producers } = partition
      if (partition.isReassigned) continue
      const [record] = witness.durable.mirrorsOfTopic(topicId)
      if (!record || (record.state === 'STOPPED' && !record.retryWindow))
        yield `${name} stays on the nodes, although its retry window has ended`
      if (record?.state !== 'STOPPED') continue
      const stoppedMs = this.#fixture.clock.nowMs() - record.stateTimeMs
      const { engine } = nodes.leaderOf(topicId, index)
      if (isSound && stoppedMs > REPLAY_MS && engine.forwarding.keyInRetryWindow(topicId) === undefined)
        yield `the leader of ${name} would not recognize a retry`
      const isReadable = cluster.topics.get(topicId)?.logs.every(each => !each.isUnreachable)
      const isDue = stoppedMs >= this.#windowMs || (isReadable && (log.isLedByKafka || !producers.some(mayRetry)))
      partition.dueSinceMs = isDue && isSound ? (partition.dueSinceMs ?? witness.nowMs) : undefined
      if (witness.nowMs - (partition.dueSinceMs ?? witness.nowMs) > REASSIGNMENT_MS_MAX)
        yield `${name} has stayed on the nodes without a reason since ${partition.dueSinceMs} ms`
    }
  }

  #onKept(topicId: Uuid, kept: readonly number[]): void {
    const fixture = this.#fixture
    const { name: topic, logs = [] } = fixture.cluster.topics.get(topicId) ?? {}
    for (const [index, log] of logs.entries()) {
      const name = `${topic}-${index}`
      const partition = this.partitions.find(each => each.log === log) ?? this.#release({ name, topicId, index, log })
      if (!partition.isReassigned && !kept.includes(index)) this.#reassign(partition)
    }
  }

  #release(place: Pick<WritablePartition, 'name' | 'topicId' | 'index' | 'log'>): WritablePartition {
    const ids = new Set(place.log.batches.map(({ header }) => header.producerId).filter(isForwardedProducerId))
    const producers = [...ids].map(id => ({ producerId: localProducerId(id), epoch: 0, batches: 0 }))
    const partition = { ...place, producers, sinceMs: this.#fixture.witness.nowMs, isReassigned: false }
    this.partitions.push(partition)
    return partition
  }

  #reassign(partition: WritablePartition): void {
    const fixture = this.#fixture
    const reason = this.#reasonToReassign(partition)
    fixture.note(`the Kafka brokers take over ${partition.name}: ${reason}`)
    fixture.witness.demand(reason !== undefined, () => `a Kafka broker would store a retry in ${partition.name} twice`)
    fixture.count(reason ?? '')
    partition.isReassigned = true
    partition.log.isLedByKafka = true
  }

  #reasonToReassign({ log, producers, sinceMs }: WritablePartition): string | undefined {
    const { nowMs } = this.#fixture.witness
    if (producers.length === 0) return 'noProducers'
    if (!producers.some(mayRetry)) return producers.some(({ epoch }) => epoch > 0) ? 'newEpochs' : 'fiveBatches'
    if (log.isLedByKafka) return 'brokerLeaders'
    if (nowMs >= sinceMs + this.#windowMs) return 'expiredWindows'
    return nowMs >= this.deletionMs + DELETION_WAIT_MS ? 'deletedLinks' : undefined
  }
}
