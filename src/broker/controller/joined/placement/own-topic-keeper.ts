/**
 * Keeps Lockstep's own topics on the Lockstep nodes that there are: nodes that come get a replica, nodes that leave
 * lose theirs. A joined node runs one.
 */
import type { Clock } from '../../../../core/async/clock.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Logger } from '../../../../core/logger.ts'
import { ErrorCode, errorName } from '../../../../kafka/protocol/errors.ts'
import type { ClusterCommands } from '../../../metadata/cluster-commands.ts'
import type { Controller, ImageSubscriber } from '../../../metadata/controller-port.ts'
import { topicByName } from '../../../metadata/metadata-image.ts'
import { OWN_TOPICS, ownTopicTarget } from '../../../metadata/placement/own-topics.ts'
import { usableLockstepNodes } from '../../../metadata/placement/usable-brokers.ts'
import { CheckLoop } from './check-loop.ts'
import { type ReplicaTarget, replaceReassignments } from './replace-reassignments.ts'

export interface OwnTopicKeeperOptions {
  readonly brokerId: number
  readonly controller: Pick<Controller, 'image'> & {
    readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments'>
  }
  readonly clock: Clock
  readonly logger: Logger
}

const RETRY_MS = 5000

/** To be subscribed to the controller. */
export class OwnTopicKeeper implements ImageSubscriber {
  readonly name = 'internal topic placement'
  readonly #options: OwnTopicKeeperOptions
  readonly #loop: CheckLoop
  #nextMs = 0

  constructor(options: OwnTopicKeeperOptions) {
    this.#options = options
    const { clock, logger } = options
    const failed = (error: unknown) =>
      logger.warn("could not reassign Lockstep's internal topics", { reason: messageOf(error) })
    this.#loop = new CheckLoop({ clock, check: () => this.#check(), failed })
  }

  onImage(): void {
    this.#loop.wake()
  }

  /** Begins to act. Idempotent. */
  start(): void {
    this.#loop.start()
  }

  close(): Promise<void> {
    return this.#loop.close()
  }

  async #check(): Promise<boolean> {
    const { controller, brokerId, clock, logger } = this.#options
    const { image } = controller
    // One node acts.
    if (usableLockstepNodes(image)[0]?.brokerId !== brokerId || clock.monotonicMs() < this.#nextMs) return false
    const requested = OWN_TOPICS.flatMap((topic): ReplicaTarget[] => {
      const placed = topicByName(image, topic)?.partitions[0]
      const replicas = placed && ownTopicTarget(image, placed)
      return replicas ? [{ topic, partition: 0, replicas }] : []
    })
    if (requested.length === 0) return false
    this.#nextMs = clock.monotonicMs() + RETRY_MS
    for (const { topic, errorCode, errorMessage } of await replaceReassignments(controller, requested))
      if (errorCode !== ErrorCode.NONE)
        logger.warn('could not reassign an internal topic of Lockstep', {
          topic,
          error: errorMessage ?? errorName(errorCode),
        })
    return false
  }
}
