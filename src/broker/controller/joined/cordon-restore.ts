/**
 * Restores the cordon (KIP-1066) of other Lockstep nodes, which cannot do so themselves while they are down. Without
 * it, the controller would place ordinary partitions on a dead node.
 *
 * Only a heartbeat changes a cordon, and every heartbeat renews the broker session. Unlimited restores would keep a
 * dead node unfenced, or keep its next incarnation from registering, so they are limited until the session has had time
 * to end.
 */
import type { Clock } from '../../../core/async/clock.ts'
import { isLockstepNode } from '../../metadata/lockstep-nodes.ts'
import type { BrokerImage, MetadataImage } from '../../metadata/metadata-image.ts'
import { isCordoned, nodesWantCordon, supportsCordon } from '../../metadata/placement/usable-brokers.ts'

/** Longer than a usual `broker.session.timeout.ms`. */
const PAUSE_MS = 60_000
/** A running node restores its own cordon, and a dead one has to be fenced soon. */
const UNFENCED_RESTORES_MAX = 1
const FENCED_RESTORES_MAX = 10

/** Decides which nodes get a cordoning heartbeat. The cordon lift sends it. */
export class CordonRestore {
  readonly #clock: Clock
  readonly #restores = new Map<number, { readonly count: number; readonly lastMs: number }>()
  #suspects: ReadonlySet<number> = new Set()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The nodes to cordon right after an assignment, out of those that it has uncordoned. */
  afterAssignment(image: MetadataImage, lifted: readonly number[]): BrokerImage[] {
    const nodes = nodesWantCordon(image) ? lifted.flatMap(id => image.brokers.get(id) ?? []) : []
    return nodes.filter(node => this.#admit(node))
  }

  /**
   * The fenced nodes that were uncordoned at the previous check too, for example because the assigning node crashed.
   * Waiting for the second check lets an assignment of another node through.
   */
  overdue(image: MetadataImage): BrokerImage[] {
    const brokers = supportsCordon(image) && nodesWantCordon(image) ? [...image.brokers.values()] : []
    const open = brokers.filter(broker => broker.fenced && isLockstepNode(image, broker.id) && !isCordoned(broker))
    const previous = this.#suspects
    this.#suspects = new Set(open.map(({ id }) => id))
    return open.filter(node => previous.has(node.id) && this.#admit(node))
  }

  #admit({ id, fenced }: BrokerImage): boolean {
    const nowMs = this.#clock.monotonicMs()
    const last = this.#restores.get(id)
    const count = last && nowMs - last.lastMs < PAUSE_MS ? last.count : 0
    if (count >= (fenced ? FENCED_RESTORES_MAX : UNFENCED_RESTORES_MAX)) return false
    this.#restores.set(id, { count: count + 1, lastMs: nowMs })
    return true
  }
}
