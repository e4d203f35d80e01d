/**
 * Lifts the cordon (KIP-1066) of Lockstep nodes for a replica assignment that names them. Used by forwarded commands.
 *
 * A node cordons its log directory to keep ordinary topics away. Kafka 4.3.2 and later reject every manual assignment
 * that names a cordoned broker, even one that only reorders the current replicas. Only a heartbeat changes a cordon,
 * and an assignment may name a node that is down, so the assigning node sends one heartbeat for each named node.
 *
 * A running node restores its cordon with its own next heartbeat. `CordonRestore` decides when this node does that for
 * one that may be down. The evictor moves away whatever the controller places on a node in the meantime.
 */
import { type Clock, sleep } from '../../../core/async/clock.ts'
import { SerialQueue } from '../../../core/async/serial-queue.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { BrokerHeartbeatApi } from '../../../kafka/protocol/messages/63-broker-heartbeat.ts'
import type { ApiError } from '../../metadata/controller-port.ts'
import { isLockstepNode } from '../../metadata/lockstep-nodes.ts'
import type { BrokerImage } from '../../metadata/metadata-image.ts'
import { isCordoned } from '../../metadata/placement/usable-brokers.ts'
import type { ControllerRequests } from './controller-requests.ts'
import { REPEATABLE } from './controller-requests.ts'
import { CordonRestore } from './cordon-restore.ts'
import type { MetadataObserver } from './metadata-observer.ts'

export interface CordonLiftOptions {
  readonly brokerId: number
  readonly clock: Clock
  readonly observer: Pick<MetadataObserver, 'image' | 'reached'>
  readonly controllerRequests: Pick<ControllerRequests, 'send'>
  /** Sends this node's own heartbeat now, which restores its cordon. */
  readonly beatSoon: () => void
}

/** Describes a request that assigns replicas. It must be safe to send again after a rejection. */
export interface Assignment<R> {
  readonly brokerIds: readonly number[]
  readonly errorsOf: (response: R) => readonly ApiError[]
}

/** A node's own heartbeat can restore the cordon between the lift and the request. */
const ATTEMPTS_MAX = 10
const CHECK_MS = 1000

export class CordonLift {
  readonly #options: CordonLiftOptions
  /** Keeps each request directly behind its lift. */
  readonly #queue = new SerialQueue()
  readonly #restore: CordonRestore
  /** The other nodes that the assignments in flight have uncordoned. */
  readonly #lifted = new Set<number>()
  #inFlight = 0
  /** Learned from the first rejection, because Kafka 4.3.1 and 4.3.2 have the same metadata.version. */
  #isEnforced = false

  constructor(options: CordonLiftOptions) {
    this.#options = options
    this.#restore = new CordonRestore(options.clock)
  }

  /** Cordons fenced nodes that were left uncordoned, until `signal` aborts. Never rejects. */
  async keepDeadNodesCordoned(signal: AbortSignal): Promise<void> {
    const { clock, observer } = this.#options
    while (!signal.aborted) {
      if (this.#inFlight === 0) await this.#cordon(this.#restore.overdue(observer.image))
      await sleep(clock, CHECK_MS, signal)
    }
  }

  /** Returns the last response. The cordon of a Kafka broker is the operator's decision and is never lifted. */
  async around<R>(send: () => Promise<R>, { brokerIds, errorsOf }: Assignment<R>): Promise<R> {
    const { observer } = this.#options
    if (!brokerIds.some(id => isLockstepNode(observer.image, id))) return await send()
    this.#inFlight++
    try {
      for (let attempt = 1; ; attempt++) {
        const response = await this.#queue.run(async () => {
          if (this.#isEnforced) await Promise.all(this.#cordoned(brokerIds).nodes.map(node => this.#lift(node)))
          return await send()
        })
        if (attempt === ATTEMPTS_MAX || !errorsOf(response).some(isCordonRejection)) return response
        this.#isEnforced = true
        await observer.reached()
        const { nodes, kafkaBrokers } = this.#cordoned(brokerIds)
        if (nodes.length === 0 && kafkaBrokers.length > 0) return response
      }
    } finally {
      this.#inFlight--
      if (this.#isEnforced && this.#inFlight === 0) this.#restoreLifted()
    }
  }

  #restoreLifted(): void {
    const { observer, beatSoon } = this.#options
    beatSoon()
    void this.#cordon(this.#restore.afterAssignment(observer.image, [...this.#lifted]))
    this.#lifted.clear()
  }

  /** Never rejects. The periodic check repeats a restore that has failed. */
  async #cordon(nodes: readonly BrokerImage[]): Promise<void> {
    if (nodes.length === 0) return
    await this.#queue
      .run(async () => {
        await Promise.all(nodes.map(node => this.#heartbeat(node, node.logDirs)))
        // The next assignment must see these cordons, or it would not lift them.
        await this.#options.observer.reached()
      })
      .catch(() => {})
  }

  #cordoned(brokerIds: readonly number[]): { nodes: BrokerImage[]; kafkaBrokers: BrokerImage[] } {
    const { image } = this.#options.observer
    const cordoned = [...new Set(brokerIds)].flatMap(id => image.brokers.get(id) ?? []).filter(isCordoned)
    return {
      nodes: cordoned.filter(({ id }) => isLockstepNode(image, id)),
      kafkaBrokers: cordoned.filter(({ id }) => !isLockstepNode(image, id)),
    }
  }

  #lift(node: BrokerImage): Promise<void> {
    if (node.id !== this.#options.brokerId) this.#lifted.add(node.id)
    return this.#heartbeat(node, [])
  }

  /**
   * This heartbeat neither fences nor unfences: the controller unfences only a broker that has read its own
   * registration, and the broker epoch is the offset of that record. A failed lift shows as another rejection.
   */
  async #heartbeat({ id, epoch }: BrokerImage, cordoned: BrokerImage['logDirs']): Promise<void> {
    const heartbeat = {
      brokerId: id,
      brokerEpoch: BigInt(epoch),
      currentMetadataOffset: BigInt(epoch - 1),
      wantFence: false,
      wantShutDown: false,
      cordonedLogDirs: [...cordoned],
    }
    await this.#options.controllerRequests.send(BrokerHeartbeatApi, heartbeat, REPEATABLE)
  }
}

export const isCordonRejection = ({ errorCode, errorMessage }: ApiError): boolean =>
  errorCode === ErrorCode.INVALID_REPLICA_ASSIGNMENT && /cordon/i.test(errorMessage ?? '')
