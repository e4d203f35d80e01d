/**
 * The state that consumer groups (KIP-848) and share groups (KIP-932) have in common. Kafka calls both modern groups.
 */
import type { MetadataImage } from '../../metadata/metadata-image.ts'
import { metadataHashOf } from './metadata-hash.ts'
import { NO_PARTITIONS, type Partitions } from './partition-sets.ts'

export interface GroupEpoch {
  readonly epoch: number
  readonly hash: bigint
}

export interface TargetEpoch {
  readonly epoch: number
  readonly timestampMs: number | undefined
}

/** Each change is one record. An undefined `value` is a tombstone. */
export type ModernChange<Description = never, Progress = never> =
  | { readonly kind: 'epoch'; readonly value: GroupEpoch | undefined }
  | { readonly kind: 'member'; readonly memberId: string; readonly value: Description | undefined }
  | { readonly kind: 'target-epoch'; readonly value: TargetEpoch | undefined }
  | { readonly kind: 'target'; readonly memberId: string; readonly value: Partitions | undefined }
  | { readonly kind: 'progress'; readonly memberId: string; readonly value: Progress | undefined }

/** Only drafts and the replay of records change a group. */
export abstract class ModernGroup<Description = never, Progress = never> {
  readonly id: string
  epoch: number
  /** Of the subscribed topics as they were when the epoch began. */
  metadataHash: bigint
  /** Group epoch that the target was made for. */
  targetEpoch: number
  /** When the target was made, if that is known. */
  targetMs: number | undefined
  /** The topics of the cluster when the hash was last compared; not stored. */
  topicsSeen: unknown
  readonly #targets: Map<string, Partitions>

  constructor(id: string, from?: ModernGroup) {
    this.id = id
    this.epoch = from?.epoch ?? 0
    this.metadataHash = from?.metadataHash ?? 0n
    this.targetEpoch = from?.targetEpoch ?? 0
    this.targetMs = from?.targetMs
    this.topicsSeen = from?.topicsSeen
    this.#targets = new Map(from?.targets)
  }

  abstract get members(): ReadonlyMap<string, unknown>
  abstract get subscribed(): { keys(): Iterable<string> }
  protected abstract describeMember(id: string, description: Description | undefined): void
  protected abstract setProgress(id: string, progress: Progress | undefined): void

  get targets(): ReadonlyMap<string, Partitions> {
    return this.#targets
  }

  get isEmpty(): boolean {
    return this.members.size === 0
  }

  targetOf(memberId: string): Partitions {
    return this.#targets.get(memberId) ?? NO_PARTITIONS
  }

  /** True if a subscribed topic has changed in this epoch. The hash is computed only after some topic has changed. */
  topicsChanged(image: MetadataImage): boolean {
    if (this.topicsSeen === image.topics) return false
    if (metadataHashOf(image, this.subscribed.keys()) !== this.metadataHash) return true
    this.topicsSeen = image.topics
    return false
  }

  apply(change: ModernChange<Description, Progress>): void {
    switch (change.kind) {
      case 'epoch':
        this.epoch = change.value?.epoch ?? 0
        this.metadataHash = change.value?.hash ?? 0n
        return
      case 'member':
        return this.describeMember(change.memberId, change.value)
      case 'target-epoch':
        this.targetEpoch = change.value?.epoch ?? 0
        this.targetMs = change.value?.timestampMs
        return
      case 'target':
        if (change.value) this.#targets.set(change.memberId, change.value)
        else this.#targets.delete(change.memberId)
        return
      case 'progress':
        return this.setProgress(change.memberId, change.value)
    }
  }
}
