/**
 * Hands a mirror over to the Kafka brokers. `handOver` reassigns each partition to its in-sync brokers, which needs no
 * copy and loses nothing. JoinedFence then removes the fence, and `grow` adds the other brokers. Every step reads the
 * metadata first, so a coordinator can resume after a crash.
 */

import type { ClusterCommands, Reassignment } from '../../../broker/metadata/cluster-commands.ts'
import type { Controller } from '../../../broker/metadata/controller-port.ts'
import { ConfigResourceType, configOverrides, type TopicImage } from '../../../broker/metadata/metadata-image.ts'
import { blocksHandOver } from '../../../broker/metadata/placement/reassignment.ts'
import { isCordoned } from '../../../broker/metadata/placement/usable-brokers.ts'
import type { ReplicaSet } from '../../../broker/replica/replica-set.ts'
import { mapAll } from '../../../core/async/bounded-work.ts'
import { type Clock, sharedSleep } from '../../../core/async/clock.ts'
import { within } from '../../../core/async/time-limit.ts'
import { durationText } from '../../../core/duration-text.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { BrokerClient } from '../../../kafka/client/broker-client.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { HandOverCompletion, HandOverPreview } from '../../../link/ports/index.ts'
import { type PartitionCommand, reassignments, requireSuccess } from '../controller-batches.ts'
import { fenceConfigs } from './fence-values.ts'
import { type HandOverPlan, type PartitionStanding, parsePlan, planOf, planText, standingOf } from './hand-over-plan.ts'

export interface TopicHandOverOptions {
  readonly brokerId: number
  readonly controller: Pick<Controller, 'image'> & {
    readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments'>
  }
  readonly client: Pick<
    BrokerClient,
    'highWatermark' | 'logEnd' | 'topicConfig' | 'producerStates' | 'abortTransaction'
  >
  /** Supplies the high watermark of partitions that this node leads. */
  readonly replicas: Pick<ReplicaSet, 'lookup'>
  readonly clock: Clock
  readonly logger: Logger
}

/** How long followers have to replicate the log. Then the handover rejects, and the caller retries. */
const REPLICATED_MS = 10_000
const POLL_MS = 50
/** How long a broker's `min.insync.replicas` is cached, because a promote checks it twice a second. */
const REMEMBERED_MS = 10_000
/** Just longer than a connection attempt. On an open connection, the request's timeout would outlast a dry run. */
const CONFIG_WAIT_MS = 11_000
const PROBLEMS_MAX = 10
const MIN_ISR = 'min.insync.replicas'
const FENCE_KEY = 'max.message.bytes'

type StopAction = HandOverCompletion['action']

export class TopicHandOver {
  readonly #options: TopicHandOverOptions
  readonly #poll: () => Promise<void>
  readonly #move: PartitionCommand<Reassignment>
  readonly #minInSync = new Map<Uuid, { readonly count: number; readonly untilMs: number }>()

  constructor(options: TopicHandOverOptions) {
    this.#options = options
    this.#poll = sharedSleep(options.clock, POLL_MS)
    this.#move = reassignments(options.controller.cluster)
  }

  plan(topicId: Uuid): string {
    const topic = this.#topic(topicId)
    return topic ? planText(planOf(this.#options.controller.image, topic)) : ''
  }

  async preview(topicId: Uuid, action: StopAction): Promise<HandOverPreview> {
    const topic = this.#topic(topicId)
    if (!topic) return { blockers: new Map(), warnings: [] }
    const { image } = this.#options.controller
    const standings = this.#standings(topic, planOf(image, topic)).filter(({ isOurs }) => isOurs)
    const unreachable: string[] = []
    const minIsr = await this.#minIsr(topic, action, error =>
      unreachable.push(`the failover may have to wait, because no Kafka broker responds to this node: ${error}`),
    )
    const blockers = new Map(
      standings.flatMap(standing => {
        const blocker = blockerOf(standing, action, minIsr)
        return blocker === undefined ? [] : [[standing.partition, blocker]]
      }),
    )
    // Without a broker in sync, the blocker names the remedy, and no broker can report `min.insync.replicas`.
    const movable = standings.filter(({ inSync }) => inSync.length > 0)
    const unwritable = action === 'failover' ? minIsrWarnings(topic, movable, minIsr) : []
    return {
      blockers,
      warnings: [...coded('BROKER_UNAVAILABLE', ...unreachable), ...unwritable, ...missingWarnings(movable)],
    }
  }

  /**
   * Resolves to warnings for the operator, once Kafka brokers lead all but the kept partitions in new leader epochs.
   * `unfence` runs when the brokers have the whole log, before those that it is given begin to lead.
   */
  async handOver(
    request: HandOverCompletion,
    unfence?: (topic: TopicImage, leaders: readonly number[]) => Promise<void>,
  ): Promise<readonly Warning[]> {
    const { topicId, action, plan: text, endOffsets, keptPartitions } = request
    const isMoved = ({ partition }: PartitionStanding): boolean => !keptPartitions?.has(partition)
    const topic = this.#topic(topicId)
    if (!topic) return []
    const plan = parsePlan(text)
    const minIsr = await this.#minIsr(topic, action)
    const replicated = this.#standings(topic, plan)
      .filter(({ isOurs }) => isOurs)
      .map(({ partition }) => this.#replicated(topic, { partition, plan }, endOffsets[partition] ?? -1))
    const ours = await Promise.all(replicated)
    for (const standing of ours) {
      const blocker = blockerOf(standing, action, minIsr)
      if (blocker !== undefined) throw new Error(`partition ${standing.partition}: ${blocker}`)
    }
    const remaining = await this.#cancelCopies(this.#topic(topicId) ?? topic, ours.filter(isMoved))
    await unfence?.(
      topic,
      remaining.flatMap(({ inSync }) => inSync.slice(0, 1)),
    )
    const cordoned = await this.#moveToBrokers(topic, remaining, action)
    const standings = this.#standings(this.#topic(topicId) ?? topic, plan)
    const pending = standings.filter(isMoved).filter(({ isOurs }) => isOurs)
    if (pending.length > 0)
      throw new Error(`${pending.length} of ${topic.partitions.length} partitions are waiting for their new replicas`)
    const mirrored = standings.filter(isMoved).filter(({ partition }) => (endOffsets[partition] ?? -1) >= 0)
    const unsettled = mirrored.filter(
      ({ partition, inSync }) => inSync.length < minIsr || request.withOpenTransactions?.has(partition),
    )
    const problems = await Promise.all(
      unsettled.map(standing => this.#commitTail(topic, standing, unfence && endOffsets[standing.partition])),
    )
    const unwritable = cordoned.length === 0 ? minIsrWarnings(topic, standings, minIsr) : []
    return [
      ...unwritable,
      ...missingWarnings(ours),
      ...coded('BROKER_UNAVAILABLE', ...cordoned, ...problems.flat().slice(0, PROBLEMS_MAX)),
    ]
  }

  /**
   * A reassignment that only removes replicas inherits the adding replicas of a pending one, and the controller can
   * wait for them. So copies that the handover does not need are cancelled first, such as an unfinished one to a node.
   * Resolves to the standings without the brokers whose copies were cancelled with them. `grow` adds those again.
   */
  async #cancelCopies(
    { name: topic, partitions }: TopicImage,
    standings: readonly PartitionStanding[],
  ): Promise<PartitionStanding[]> {
    const addingTo = (partition: number): readonly number[] => partitions[partition]?.addingReplicas ?? []
    const copying = new Set(standings.filter(({ partition, inSync }) => blocksHandOver(addingTo(partition), inSync)))
    await this.#reassign([...copying].map(({ partition }) => ({ topic, partition, replicas: null })))
    return standings.map(standing => {
      const cancelled = copying.has(standing) ? addingTo(standing.partition) : []
      return { ...standing, inSync: standing.inSync.filter(id => !cancelled.includes(id)) }
    })
  }

  /**
   * Kafka 4.3.2 and later reject an assignment that names a cordoned broker. A failover then leaves that broker out.
   */
  async #moveToBrokers(
    { name: topic }: TopicImage,
    standings: readonly PartitionStanding[],
    action: StopAction,
  ): Promise<string[]> {
    const movesWithout = (brokers: readonly number[]) =>
      standings.map(({ partition, inSync }) => ({
        topic,
        partition,
        replicas: inSync.filter(id => !brokers.includes(id)),
      }))
    try {
      await this.#reassign(movesWithout([]))
      return []
    } catch (error) {
      const targets = new Set(standings.flatMap(({ inSync }) => inSync))
      const brokers = [...this.#options.controller.image.brokers.values()]
      const cordoned = brokers.filter(broker => targets.has(broker.id) && isCordoned(broker)).map(({ id }) => id)
      const moves = movesWithout(cordoned)
      const isRejected = error instanceof Error && error.cause === ErrorCode.INVALID_REPLICA_ASSIGNMENT
      const canAvoid = cordoned.length > 0 && moves.every(({ replicas }) => replicas.length > 0)
      if (action !== 'failover' || !isRejected || !canAvoid) throw error
      await this.#reassign(moves)
      return cordoned.map(
        id =>
          `broker ${id} is cordoned and has lost its replicas. ` +
          `Reassign topic '${topic}' to restore its replication factor`,
      )
    }
  }

  /**
   * Kafka caps `min.insync.replicas` at the number of replicas. Until `grow` adds the missing brokers again, the leader
   * therefore accepts ABORT markers and advances its high watermark over all mirrored records. Resolves to warnings.
   * `clientsFrom` is the offset from which the log belongs to clients, if the fence was removed first.
   */
  async #commitTail(
    { name: topic }: TopicImage,
    { partition, leader }: PartitionStanding,
    clientsFrom: number | undefined,
  ): Promise<string[]> {
    const { clock, client } = this.#options
    // An earlier attempt has removed the fence, so open transactions belong to clients.
    if (clientsFrom === undefined && this.#override(topic, FENCE_KEY) !== fenceConfigs.get(FENCE_KEY)) return []
    const deadline = clock.monotonicMs() + REPLICATED_MS
    let problem = 'the high watermark is below the log end'
    for (; clock.monotonicMs() < deadline; await this.#poll()) {
      try {
        for (const producer of await client.producerStates(leader, topic, partition))
          if (producer.transactionStart !== undefined && producer.transactionStart < (clientsFrom ?? Infinity))
            await client.abortTransaction(leader, { topic, partition, producer })
        const end = clientsFrom ?? (await client.logEnd(leader, topic, partition))
        if ((await client.highWatermark(leader, topic, partition)) >= end) return []
      } catch (error) {
        problem = messageOf(error)
      }
    }
    return [
      `consumers may not be able to read all of ${topic}-${partition}: ${problem}. ` +
        'Check its ISR, and run kafka-transactions.sh find-hanging',
    ]
  }

  /** Adds the planned brokers that were out of sync. It does not wait for them, because they may stay down for long. */
  async grow({ topicId, plan: text }: HandOverCompletion): Promise<void> {
    const topic = this.#topic(topicId)
    if (!topic) return
    const plan = parsePlan(text)
    const requested = this.#standings(topic, plan)
      .filter(({ isOurs, missing }) => !isOurs && missing.length > 0)
      .flatMap(({ partition }) => {
        const replicas = plan.replicas[partition]?.filter(id => this.#options.controller.image.brokers.has(id)) ?? []
        const present = topic.partitions[partition]?.replicas ?? []
        // The operator may have moved a partition that left the nodes earlier in a retry window.
        return present.length < replicas.length ? [{ topic: topic.name, partition, replicas }] : []
      })
    try {
      await this.#reassign(requested)
    } catch (error) {
      const reason = messageOf(error)
      this.#options.logger.warn('could not restore the replication factor of a topic', { topic: topic.name, reason })
    }
  }

  #topic(topicId: Uuid): TopicImage | undefined {
    return this.#options.controller.image.topics.get(topicId)
  }

  #standings(topic: TopicImage, plan: HandOverPlan): PartitionStanding[] {
    const { image } = this.#options.controller
    return [...topic.partitions.keys()].map(partition => standingOf(image, { topic, partition, plan }))
  }

  #override(topic: string, key: string): string | undefined {
    return configOverrides(this.#options.controller.image, { type: ConfigResourceType.TOPIC, name: topic }).get(key)
  }

  /** The default can come from a broker's own file. A failover does not depend on a broker reporting it. */
  async #minIsr(topic: TopicImage, action: StopAction, onUnknown?: (error: string) => void): Promise<number> {
    const { clock, client } = this.#options
    const override = this.#override(topic.name, MIN_ISR)
    if (override !== undefined) return Number(override)
    const nowMs = clock.monotonicMs()
    const known = this.#minInSync.get(topic.id)
    if (known && known.untilMs > nowMs) return known.count
    const brokers = [...new Set(this.#standings(topic, { replicas: [] }).flatMap(({ inSync }) => inSync))]
    if (brokers.length === 0) return 1
    const silence = (): string =>
      `no response from broker ${brokers.join(', ')} of this cluster in ${durationText(CONFIG_WAIT_MS)}`
    try {
      const first = Promise.any(brokers.map(id => client.topicConfig(id, topic.name, MIN_ISR)))
      const value = await within(first, clock, CONFIG_WAIT_MS, silence)
      const count = Math.max(1, Number(value ?? 1))
      this.#minInSync.set(topic.id, { count, untilMs: nowMs + REMEMBERED_MS })
      return count
    } catch (error) {
      const first: unknown = error instanceof AggregateError ? error.errors[0] : error
      if (action !== 'failover') throw first
      onUnknown?.(messageOf(first))
      return 1
    }
  }

  /** Resolves to a standing whose in-sync brokers all have the log up to `endOffset`. */
  async #replicated(
    topic: TopicImage,
    { partition, plan }: { readonly partition: number; readonly plan: HandOverPlan },
    endOffset: number,
  ): Promise<PartitionStanding> {
    const { clock, controller, client } = this.#options
    const deadline = clock.monotonicMs() + REPLICATED_MS
    for (;;) {
      const highWatermark = await this.#highWatermark(topic, partition).catch(() => -1)
      const standing = standingOf(controller.image, { topic: this.#topic(topic.id) ?? topic, partition, plan })
      if (highWatermark >= endOffset) return standing
      // Below min.insync.replicas the high watermark does not advance, although the followers keep fetching.
      const end = Math.min(...(await Promise.all(standing.inSync.map(id => client.logEnd(id, topic.name, partition)))))
      if (end >= endOffset) return standing
      if (clock.monotonicMs() >= deadline)
        throw new Error(`partition ${partition}: the ISR has replicated up to offset ${end} of ${endOffset}`)
      await this.#poll()
    }
  }

  async #highWatermark(topic: TopicImage, partition: number): Promise<number> {
    const { brokerId, replicas, client } = this.#options
    const leader = this.#topic(topic.id)?.partitions[partition]?.leader ?? -1
    if (leader < 0) throw new Error(`partition ${partition} has no leader`)
    if (leader === brokerId) return replicas.lookup(topic.id, partition).highWatermark
    return await client.highWatermark(leader, topic.name, partition)
  }

  async #reassign(all: readonly Reassignment[]): Promise<void> {
    for (const result of await mapAll(all, this.#move))
      requireSuccess(result, `partition ${result.partition} could not be reassigned`)
  }
}

/** Kafka caps `min.insync.replicas` at the replication factor. */
const requiredInSync = ({ inSync, missing }: PartitionStanding, minIsr: number): number =>
  Math.min(minIsr, inSync.length + missing.length)

/** A promote needs `min.insync.replicas` Kafka brokers in the ISR. A failover needs one. */
function blockerOf(standing: PartitionStanding, action: StopAction, minIsr: number): string | undefined {
  const { leader, inSync, missing } = standing
  if (leader < 0) return 'the partition has no leader'
  if (inSync.length === 0) return `no Kafka broker is in sync. Restart broker ${missing.join(' or ')}`
  const required = requiredInSync(standing, minIsr)
  if (action === 'failover' || inSync.length >= required) return undefined
  return (
    `the ISR has ${inSync.length} of the ${required} Kafka brokers that ${MIN_ISR} requires. ` +
    `${remedyFor([standing])} or lower ${MIN_ISR}`
  )
}

function remedyFor(standings: readonly PartitionStanding[]): string {
  const running = new Set(standings.flatMap(({ catchingUp }) => catchingUp))
  const stopped = new Set(standings.flatMap(({ missing }) => missing).filter(id => !running.has(id)))
  return stopped.size > 0
    ? `Restart broker ${[...stopped].join(', ')}`
    : `Wait for broker ${[...running].join(', ')} to catch up`
}

function minIsrWarnings(
  { name, partitions }: TopicImage,
  standings: readonly PartitionStanding[],
  minIsr: number,
): Warning[] {
  const short = standings.filter(standing => standing.inSync.length < requiredInSync(standing, minIsr))
  if (short.length === 0) return []
  const fewest = Math.max(1, Math.min(...short.map(({ inSync }) => inSync.length)))
  return coded(
    'WRITES_REFUSED',
    `${short.length} of ${partitions.length} partitions of '${name}' have too few in-sync brokers ` +
      `for ${MIN_ISR}=${minIsr}. ` +
      'After the failover, writes with acks=all fail with NOT_ENOUGH_REPLICAS, and consumers see no new records. ' +
      `${remedyFor(short)}, or accept fewer copies: kafka-configs.sh --bootstrap-server BROKER --alter ` +
      `--topic ${name} --add-config ${MIN_ISR}=${fewest}`,
  )
}

function missingWarnings(standings: readonly PartitionStanding[]): Warning[] {
  const missing = new Map<number, number>()
  for (const standing of standings)
    for (const broker of standing.missing) missing.set(broker, (missing.get(broker) ?? 0) + 1)
  return [...missing].flatMap(([broker, count]) =>
    coded(
      'BROKER_UNAVAILABLE',
      `broker ${broker} is out of sync for ${count} of its partitions and will catch up when it returns`,
    ),
  )
}
