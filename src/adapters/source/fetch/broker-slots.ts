/** The fetch slots of one source broker, and the assignment of partitions to them. */
import { recheckWithEpoch } from './epoch-check.ts'
import { FetchSlot, type SlotContext, type SlotOwner } from './fetch-slot.ts'
import type { PartitionFetch } from './partition-fetch.ts'
import { type Round, SlotDemand } from './slot-demand.ts'

/** With `connectionsPerBroker` 1 (automatic) a broker gets a slot per partition, up to this many. */
const AUTOMATIC_SLOTS_MAX = 4

/** Partitions stay in their slot while the slots are about evenly used, unless they are to share the first one. */
export class BrokerSlots implements SlotOwner {
  readonly brokerId: number
  readonly #context: SlotContext
  readonly #slots: FetchSlot[] = []
  readonly #slotsMax: number
  /** Undefined if the number of connections is set. */
  readonly #demand: SlotDemand | undefined

  constructor(brokerId: number, context: SlotContext) {
    this.brokerId = brokerId
    this.#context = context
    const { connectionsPerBroker } = context.settings.fetch
    this.#slotsMax = connectionsPerBroker > 1 ? connectionsPerBroker : AUTOMATIC_SLOTS_MAX
    this.#demand = connectionsPerBroker > 1 ? undefined : new SlotDemand()
  }

  get isEmpty(): boolean {
    return this.#slots.length === 0
  }

  isBusyFor(partition: PartitionFetch): boolean {
    return this.#slots.some(slot => slot.members.has(partition) && slot.isBusy)
  }

  reroute(): void {
    for (const slot of [...this.#slots]) slot.reroute()
  }

  /** Puts the partition into the next fetch of a slot. */
  enqueue(partition: PartitionFetch): void {
    recheckWithEpoch(partition)
    const current = this.#slots.find(slot => slot.members.has(partition))
    // Without epochs, a move would compare the partition's last batch with the source.
    const shared = this.#demand?.isShared && (partition.epochsMissingAt ? current : this.#slots[0])
    const best = shared || (current && this.isSettled(current) ? current : this.#leastUsed())
    if (current && current !== best) void this.remove(partition)
    best.enqueue(partition)
  }

  /** Removes the partition, and closes its slot if that is now empty. */
  async remove(partition: PartitionFetch): Promise<void> {
    const slot = this.#slots.find(found => found.members.has(partition))
    slot?.remove(partition)
    if (!slot || slot.members.size > 0) return
    this.#slots.splice(this.#slots.indexOf(slot), 1)
    slot.close()
    await slot.ended
  }

  async close(): Promise<void> {
    const slots = this.#slots.splice(0)
    for (const slot of slots) slot.close()
    await Promise.all(slots.map(slot => slot.ended))
  }

  isSettled(slot: FetchSlot): boolean {
    if (this.#demand?.isShared) return slot === this.#slots[0]
    const { size } = slot.members
    return (
      (size === 1 || this.#slots.length === this.#slotsMax) &&
      this.#slots.every(({ members }) => size <= members.size + 2)
    )
  }

  onRound(round: Round): number {
    this.#demand?.record(round, () => this.#slots.reduce((sum, slot) => sum + slot.members.size, 0))
    return this.#demand?.paceMs(round) ?? 0
  }

  /** No slot is empty, so a new one is the least used. */
  #leastUsed(): FetchSlot {
    if (this.#slots.length < this.#slotsMax) this.#slots.push(new FetchSlot(this.brokerId, this.#context, this))
    return this.#slots.reduce((least, slot) => (slot.members.size < least.members.size ? slot : least))
  }
}
