/**
 * Tells the controller which log directory holds our replicas, where it has another one noted (AssignReplicasToDirs,
 * KIP-858): without that a node whose directory was lost is never elected. A joined node runs one.
 */
import type { Clock } from '../../../core/async/clock.ts'
import { sleep } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { AssignReplicasToDirsApi } from '../../../kafka/protocol/messages/73-assign-replicas-to-dirs.ts'
import type { ImageSubscriber } from '../../metadata/controller-port.ts'
import type { MetadataDelta } from '../../metadata/metadata-delta.ts'
import type { MetadataImage, TopicImage } from '../../metadata/metadata-image.ts'
import type { ControllerRequests } from './controller-requests.ts'
import { REPEATABLE } from './controller-requests.ts'
import { CheckLoop } from './placement/check-loop.ts'

export interface DirectoryAssignmentsOptions {
  readonly brokerId: number
  /** Of the directory that this node has. */
  readonly directoryId: Uuid
  /** Of our registration; −1 = none at present. */
  readonly brokerEpoch: () => number
  readonly controllerRequests: Pick<ControllerRequests, 'send'>
  readonly clock: Clock
  readonly logger: Logger
}

/** Kafka's bound of a request. */
const PARTITIONS_MAX = 2000
const FLUSH_MS = 10_000
const POLL_MS = 20

/** To be subscribed to the controller. */
export class DirectoryAssignments implements ImageSubscriber {
  readonly name = 'directory assignments'
  readonly #options: DirectoryAssignmentsOptions
  readonly #loop: CheckLoop
  /** Topics with replicas of ours of which the controller may have another directory noted. */
  readonly #topics = new Map<Uuid, TopicImage>()

  constructor(options: DirectoryAssignmentsOptions) {
    this.#options = options
    const failed = (error: unknown) =>
      options.logger.warn('could not send directory assignments to the controller', { reason: messageOf(error) })
    this.#loop = new CheckLoop({ clock: options.clock, check: () => this.#check(), failed })
  }

  onImage(_image: MetadataImage, delta: MetadataDelta): void {
    for (const id of delta.deletedTopics.keys()) this.#topics.delete(id)
    for (const { after } of delta.changedTopics.values()) {
      if (this.#misplaced(after).length > 0) this.#topics.set(after.id, after)
      else this.#topics.delete(after.id)
    }
    if (this.#topics.size > 0) this.#loop.wake()
  }

  /** Begins to act. Idempotent. */
  start(): void {
    this.#loop.start()
  }

  /**
   * Call this before the node is unfenced. The controller elects leaders at that moment, and not after an assignment, so
   * a partition whose last in-sync replica was on a lost volume would stay offline. Gives up after a few seconds.
   */
  async flush(): Promise<void> {
    const { clock } = this.#options
    const untilMs = clock.monotonicMs() + FLUSH_MS
    this.#loop.wake()
    while (this.#topics.size > 0 && clock.monotonicMs() < untilMs) await sleep(clock, POLL_MS)
  }

  close(): Promise<void> {
    return this.#loop.close()
  }

  async #check(): Promise<boolean> {
    const { brokerId, directoryId, brokerEpoch, controllerRequests, logger } = this.#options
    const topics = this.#request()
    if (topics.length === 0 || brokerEpoch() < 0) return false
    const { response } = await controllerRequests.send(
      AssignReplicasToDirsApi,
      { brokerId, brokerEpoch: BigInt(brokerEpoch()), directories: [{ id: directoryId, topics }] },
      REPEATABLE,
    )
    const codes = response.directories.flatMap(({ topics }) =>
      topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode)),
    )
    const refused = [response.errorCode, ...codes].find(code => code !== ErrorCode.NONE)
    const partitions = topics.reduce((sum, topic) => sum + topic.partitions.length, 0)
    if (refused === undefined) logger.info('sent directory assignments to the controller', { directoryId, partitions })
    else logger.warn('the controller rejected directory assignments', { error: errorName(refused), partitions })
    return false
  }

  #request(): { readonly topicId: Uuid; readonly partitions: { readonly partitionIndex: number }[] }[] {
    const topics: { topicId: Uuid; partitions: { partitionIndex: number }[] }[] = []
    let left = PARTITIONS_MAX
    for (const topic of this.#topics.values()) {
      const partitions = this.#misplaced(topic).slice(0, left)
      left -= partitions.length
      if (partitions.length > 0)
        topics.push({ topicId: topic.id, partitions: partitions.map(partitionIndex => ({ partitionIndex })) })
    }
    return topics
  }

  #misplaced({ partitions }: TopicImage): number[] {
    const { brokerId, directoryId } = this.#options
    return partitions.flatMap(({ replicas, directories }, index) => {
      const at = replicas.indexOf(brokerId)
      return at < 0 || directories[at] === directoryId ? [] : [index]
    })
  }
}
