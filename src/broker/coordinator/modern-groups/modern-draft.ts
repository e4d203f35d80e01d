/** Collects the changes of a request on a copy of the group. They become one write, or are dropped together. */
import type { MetadataImage } from '../../metadata/metadata-image.ts'
import type { StateRecord } from '../runtime/load-records.ts'
import { metadataHashOf } from './metadata-hash.ts'
import type { ModernChange, ModernGroup } from './modern-group.ts'

export abstract class ModernDraft<
  Group extends ModernGroup & { copy(): Group; apply(change: Change | ModernChange): void },
  Change,
> {
  readonly #records: StateRecord[] = []
  #group: Group

  constructor(group: Group) {
    this.#group = group
  }

  protected abstract recordOf(change: Change | ModernChange): StateRecord

  /** The group with all changes so far. Before the first change, it is the original. */
  get group(): Group {
    return this.#group
  }

  get records(): readonly StateRecord[] {
    return this.#records
  }

  apply(change: Change | ModernChange): void {
    if (this.#records.length === 0) this.#group = this.#group.copy()
    this.#group.apply(change)
    this.#records.push(this.recordOf(change))
  }

  /** Begins the next group epoch with the current topics, which needs a new target assignment. */
  bumpEpoch(image: MetadataImage): void {
    const hash = metadataHashOf(image, this.#group.subscribed.keys())
    this.apply({ kind: 'epoch', value: { epoch: this.#group.epoch + 1, hash } })
    this.#group.topicsSeen = image.topics
  }

  dropMember(memberId: string): void {
    for (const kind of ['progress', 'target', 'member'] as const) this.apply({ kind, memberId, value: undefined })
  }

  /** Writes the tombstones of the whole group in Kafka's order, with those of its group type before the last. */
  protected dropGroup(tombstones: readonly Change[]): void {
    const members = [...this.#group.members.keys()]
    for (const kind of ['progress', 'target'] as const)
      for (const memberId of members) this.apply({ kind, memberId, value: undefined })
    this.apply({ kind: 'target-epoch', value: undefined })
    for (const memberId of members) this.apply({ kind: 'member', memberId, value: undefined })
    for (const tombstone of tombstones) this.apply(tombstone)
    this.apply({ kind: 'epoch', value: undefined })
  }
}
