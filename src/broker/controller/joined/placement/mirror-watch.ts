/**
 * Watches who leads the mirrors: tells when a Java broker does, and brings the leadership back to the Lockstep node
 * that is in sync. A joined node runs one.
 */
import type { Clock } from '../../../../core/async/clock.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Logger } from '../../../../core/logger.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { ErrorCode, errorName } from '../../../../kafka/protocol/errors.ts'
import type { ClusterCommands, NamedPartition } from '../../../metadata/cluster-commands.ts'
import type { Controller, ImageSubscriber } from '../../../metadata/controller-port.ts'
import { javaBrokers } from '../../../metadata/lockstep-nodes.ts'
import type { MetadataDelta } from '../../../metadata/metadata-delta.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../../../metadata/metadata-image.ts'
import { withPreferredLeader } from '../../../metadata/placement/reassignment.ts'
import { isCordoned, javaReplicas } from '../../../metadata/placement/usable-brokers.ts'
import { isCordonRejection } from '../cordon-lift.ts'
import { CheckLoop } from './check-loop.ts'
import { conditionOf, type MirrorCondition, type MirrorConditionName } from './mirror-conditions.ts'
import type { TopicOwner } from './topic-owner.ts'

export interface MirrorWatchOptions {
  readonly brokerId: number
  readonly controller: Pick<Controller, 'image'> & {
    readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments' | 'electLeaders'>
  }
  readonly ownerOf: (topic: TopicImage) => TopicOwner
  /** May this node lead the partition again, after others led it? Why not, else undefined. */
  readonly leadingProblem: (topicId: Uuid, partition: number) => string | undefined
  readonly clock: Clock
  readonly logger: Logger
}

/** A partition of a mirror, or of Lockstep's own topics, that is not led as it should be. */
export interface MisplacedPartition {
  readonly topic: string
  readonly partition: number
  readonly condition: MirrorConditionName
  readonly replicas: readonly number[]
  readonly leader: number
  /** When this node saw it first, ms since 1970. */
  readonly sinceMs: number
  /** Why it is not brought back now; null where nothing is in the way, or it is the operator's decision. */
  readonly reason: string | null
}

/**
 * How long a leadership is left where it is before it is brought back: a restart is over by then, and elections do not
 * chase each other.
 */
const GRACE_MS: Readonly<Record<MirrorConditionName, number>> = {
  LED_BY_KAFKA: 500,
  LED_BY_STAND_IN: 3000,
  WITHOUT_LEADER: 0,
  OFF_LOCKSTEP: 0,
  NOT_PREFERRED: 0,
}
const RETRY_MS = 2000
/** What lasts so long is logged: restarts and promotes are over sooner. */
const ALARM_MS = 5000
const BATCH_MAX = 200
/** Partitions named in the log at a time. */
const ALARMS_MAX = 10

interface Watched {
  readonly condition: MirrorConditionName
  readonly sinceMs: number
  /** Of the monotonic clock. */
  readonly fromMs: number
  /** Nothing is done before, of the same clock. */
  nextMs: number
  alarmed: boolean
  reason: string | null
}

interface Finding {
  readonly key: string
  readonly topic: TopicImage
  readonly partition: number
  readonly placed: PartitionImage
  readonly condition: MirrorCondition
}

/** To be subscribed to the controller. */
export class MirrorWatch implements ImageSubscriber {
  readonly name = 'mirror leadership'
  readonly #options: MirrorWatchOptions
  readonly #loop: CheckLoop
  /** Topics that are mirrors, ours, or not known to be neither. */
  readonly #topics = new Set<Uuid>()
  readonly #watched = new Map<string, Watched>()
  /** Leaderships brought back, and conditions of each kind that began, since the start. */
  returnedTotal = 0
  readonly begunTotal = new Map<MirrorConditionName, number>()
  /** The topics without a finding, and the brokers for which that was checked. */
  readonly #wellPlaced = new WeakMap<TopicImage, MetadataImage['brokers']>()

  constructor(options: MirrorWatchOptions) {
    this.#options = options
    const { clock, logger } = options
    const failed = (error: unknown) =>
      logger.warn('could not regain the leadership of mirror partitions', { reason: messageOf(error) })
    const idleTopics = (): number => (this.#watched.size > 0 ? 0 : this.#topics.size)
    this.#loop = new CheckLoop({ clock, check: () => this.#check(), failed, idleTopics })
  }

  onImage(_image: MetadataImage, delta: MetadataDelta): void {
    for (const id of delta.deletedTopics.keys()) this.#topics.delete(id)
    for (const id of delta.changedTopics.keys()) this.#topics.add(id)
    this.#loop.onDelta(delta)
  }

  /** Begins to act. Idempotent. */
  start(): void {
    this.#loop.start()
  }

  misplacedPartitions(): MisplacedPartition[] {
    const { controller, clock } = this.#options
    return [...this.#findings(controller.image)].map(({ key, topic, partition, placed, condition }) => {
      const watched = this.#watched.get(key)
      return {
        topic: topic.name,
        partition,
        condition: condition.name,
        replicas: placed.replicas,
        leader: placed.leader,
        sinceMs: watched?.sinceMs ?? clock.nowMs(),
        reason: watched?.reason ?? null,
      }
    })
  }

  close(): Promise<void> {
    return this.#loop.close()
  }

  *#findings(image: MetadataImage): Generator<Finding> {
    for (const id of this.#topics) {
      const topic = image.topics.get(id)
      const owner = topic && this.#options.ownerOf(topic)
      if (owner === 'foreign') this.#topics.delete(id)
      if (!topic || (owner !== 'mirror' && owner !== 'own')) continue
      if (this.#wellPlaced.get(topic) === image.brokers) continue
      const conditions = topic.partitions.map(placed => conditionOf(image, placed))
      if (!conditions.some(Boolean)) this.#wellPlaced.set(topic, image.brokers)
      for (const [partition, placed] of topic.partitions.entries()) {
        const condition = conditions[partition]
        if (condition) yield { key: `${id}-${partition}`, topic, partition, placed, condition }
      }
    }
  }

  async #check(): Promise<boolean> {
    const { controller, clock, brokerId } = this.#options
    const findings = [...this.#findings(controller.image)]
    this.#remember(findings)
    const nowMs = clock.monotonicMs()
    const due = findings.filter(({ key, topic, partition, condition }) => {
      const watched = this.#watched.get(key)
      // A pending reassignment is no reason to wait: it may last as long as a broker is down.
      if (!watched || condition.returnsTo !== brokerId || watched.nextMs > nowMs) return false
      watched.reason = this.#options.leadingProblem(topic.id, partition) ?? null
      return watched.reason === null
    })
    if (due.length > 0) await this.#bringBack(due.slice(0, BATCH_MAX))
    return due.length > BATCH_MAX
  }

  #remember(findings: readonly Finding[]): void {
    const { clock } = this.#options
    const nowMs = clock.monotonicMs()
    const seen = new Set<string>()
    const alarming: Finding[] = []
    for (const finding of findings) {
      const { key, condition } = finding
      seen.add(key)
      const known = this.#watched.get(key)
      if (known?.condition !== condition.name) {
        const sinceMs = clock.nowMs()
        const nextMs = nowMs + GRACE_MS[condition.name]
        const begun = { condition: condition.name, sinceMs, fromMs: nowMs, nextMs, alarmed: false, reason: null }
        this.#watched.set(key, begun)
        this.begunTotal.set(condition.name, (this.begunTotal.get(condition.name) ?? 0) + 1)
      } else if (!known.alarmed && nowMs - known.fromMs >= ALARM_MS && condition.name !== 'LED_BY_STAND_IN') {
        known.alarmed = true
        alarming.push(finding)
      }
    }
    for (const key of this.#watched.keys()) if (!seen.has(key)) this.#watched.delete(key)
    this.#alarm(alarming)
  }

  /**
   * `lockstep node placement` lists them all; a node with thousands of partitions that comes back late must not fill
   * its log.
   */
  #alarm(findings: readonly Finding[]): void {
    const { logger } = this.#options
    for (const { key, topic, partition, placed, condition } of findings.slice(0, ALARMS_MAX)) {
      const { leader, replicas } = placed
      const why = this.#watched.get(key)?.reason ?? null
      const about = { topic: topic.name, partition, condition: condition.name, leader, replicas, why }
      logger.warn('a mirror partition is not led by a Lockstep node', about)
    }
    const more = findings.length - ALARMS_MAX
    if (more > 0) logger.warn('more mirror partitions are not led by a Lockstep node', { more })
  }

  /** The partitions are those that this node can lead. */
  async #bringBack(due: readonly Finding[]): Promise<void> {
    const { controller, brokerId, clock, logger } = this.#options
    for (const { key } of due) {
      const watched = this.#watched.get(key)
      if (watched) watched.nextMs = clock.monotonicMs() + RETRY_MS
    }
    // Only who is first can be elected.
    const behind = due.filter(({ placed }) => placed.replicas[0] !== brokerId)
    if (behind.length > 0) await this.#becomePreferred(behind)
    const partitions = due.map(({ topic, partition }) => ({ topic: topic.name, partition }))
    const responses = await controller.cluster.electLeaders('preferred', partitions)
    this.#report(responses, due)
    const returned = responses.filter(({ errorCode }) => errorCode === ErrorCode.NONE)
    this.returnedTotal += returned.length
    for (const { topic, partition } of returned.slice(0, ALARMS_MAX))
      logger.info('regained the leadership of a mirror partition', { topic, partition })
    const more = returned.length - ALARMS_MAX
    if (more > 0) logger.info('regained the leadership of more mirror partitions', { more })
  }

  /**
   * Kafka 4.3.2 and later reject even a change of order that names a cordoned broker. A failover needs a link
   * coordinator, so Lockstep's own topics then give up that replica if another Kafka broker is in sync.
   */
  async #becomePreferred(findings: readonly Finding[]): Promise<void> {
    const { controller, brokerId, ownerOf, logger } = this.#options
    const { image, cluster } = controller
    const requestOf = ({ topic, partition, placed }: Finding) => ({
      topic: topic.name,
      partition,
      replicas: withPreferredLeader(image, placed, brokerId),
    })
    const results = await cluster.alterPartitionReassignments(findings.map(requestOf))
    this.#report(results, findings)
    const rejected = new Set(results.filter(isCordonRejection).map(({ topic }) => topic))
    const cordoned = javaBrokers(image).flatMap(broker => (isCordoned(broker) ? broker.id : []))
    const retried = findings
      .filter(
        ({ topic, condition }) =>
          rejected.has(topic.name) && ownerOf(topic) === 'own' && condition.name === 'LED_BY_KAFKA',
      )
      .filter(({ placed }) => javaReplicas(image, placed.isr).some(id => !cordoned.includes(id)))
      .map(requestOf)
      .filter(({ replicas }) => replicas.some(id => cordoned.includes(id)))
      .map(request => ({ ...request, replicas: request.replicas.filter(id => !cordoned.includes(id)) }))
    if (retried.length === 0) return
    const topics = retried.map(({ topic }) => topic)
    logger.warn('removing cordoned brokers from internal topics, so that this node can lead', { topics, cordoned })
    this.#report(await cluster.alterPartitionReassignments(retried), findings)
  }

  #report(
    responses: readonly (NamedPartition & { readonly errorCode: number; readonly errorMessage: string | null })[],
    due: readonly Finding[],
  ): void {
    for (const { topic, partition, errorCode, errorMessage } of responses) {
      if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.ELECTION_NOT_NEEDED) continue
      const finding = due.find(one => one.topic.name === topic && one.partition === partition)
      const watched = finding && this.#watched.get(finding.key)
      if (watched) watched.reason = errorMessage ?? errorName(errorCode)
    }
  }
}
