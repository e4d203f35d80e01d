/**
 * A consumer group of KIP-848 as its records tell: members, their target and who holds which partition; GroupDraft
 * changes it, and nothing else does.
 */

import type { Uuid } from '../../../core/uuid.ts'
import { type ModernChange, ModernGroup } from '../modern-groups/modern-group.ts'
import { eachPartition } from '../modern-groups/partition-sets.ts'
import type { ConsumerMember, MemberDescription, MemberProgress } from './consumer-member.ts'
import { newMember } from './consumer-member.ts'

/** As clients see them. */
export type ConsumerGroupState = 'Empty' | 'Assigning' | 'Reconciling' | 'Stable'

/** Topics that a regular expression has matched. */
export interface ResolvedRegex {
  readonly topics: readonly string[]
  /** Offset of the metadata that was looked at. */
  readonly version: bigint
  readonly timestampMs: number
}

export type GroupChange =
  | ModernChange<MemberDescription, MemberProgress>
  | { readonly kind: 'old-metadata'; readonly value: true | undefined }
  | { readonly kind: 'regex'; readonly regularExpression: string; readonly value: ResolvedRegex | undefined }

export class ConsumerGroup extends ModernGroup<MemberDescription, MemberProgress> {
  /** The log has a record of a type that Kafka 4.0 wrote and nobody reads any more. */
  hasOldMetadata = false
  /** The topics of the cluster when regular expressions were last tried on them, and when that was; not stored. */
  regexTopicsSeen: unknown
  regexesSeenMs = 0
  readonly #members: Map<string, ConsumerMember>
  readonly #regexes: Map<string, ResolvedRegex>
  /** Instance id → member id. */
  readonly #staticMembers: Map<string, string>
  /** Member that holds a partition or has to give it up. */
  readonly #holders: Map<Uuid, Map<number, string>>
  #subscribed: ReadonlyMap<string, number> | undefined

  constructor(id: string, from?: ConsumerGroup) {
    super(id, from)
    this.#members = new Map(from?.members)
    this.#regexes = new Map(from?.regexes)
    this.#staticMembers = new Map(from ? from.#staticMembers : [])
    this.#holders = new Map()
    for (const [topicId, held] of from ? from.#holders : []) this.#holders.set(topicId, new Map(held))
  }

  copy(): ConsumerGroup {
    const copy = new ConsumerGroup(this.id, this)
    copy.hasOldMetadata = this.hasOldMetadata
    copy.regexTopicsSeen = this.regexTopicsSeen
    copy.regexesSeenMs = this.regexesSeenMs
    return copy
  }

  override apply(change: GroupChange): void {
    if (change.kind === 'old-metadata') this.hasOldMetadata = change.value === true
    else if (change.kind === 'regex') this.#setRegex(change.regularExpression, change.value)
    else super.apply(change)
  }

  get members(): ReadonlyMap<string, ConsumerMember> {
    return this.#members
  }

  get regexes(): ReadonlyMap<string, ResolvedRegex> {
    return this.#regexes
  }

  get state(): ConsumerGroupState {
    if (this.isEmpty) return 'Empty'
    if (this.epoch > this.targetEpoch) return 'Assigning'
    for (const { state, epoch } of this.#members.values())
      if (state !== 'stable' || epoch !== this.targetEpoch) return 'Reconciling'
    return 'Stable'
  }

  staticMember(instanceId: string): ConsumerMember | undefined {
    const id = this.#staticMembers.get(instanceId)
    return id === undefined ? undefined : this.#members.get(id)
  }

  /** Who holds the partition, or has not said yet that it gave it up. */
  holderOf(topicId: Uuid, partition: number): string | undefined {
    return this.#holders.get(topicId)?.get(partition)
  }

  /** Names of the topics that the member subscribes to, by name or by regular expression. */
  subscriptionOf({ topics, regex }: Pick<ConsumerMember, 'topics' | 'regex'>): ReadonlySet<string> {
    const matched = regex === '' ? undefined : this.#regexes.get(regex)?.topics
    return new Set(matched ? [...topics, ...matched] : topics)
  }

  /** Topics that anybody subscribes to, with the number of members that do. */
  get subscribed(): ReadonlyMap<string, number> {
    if (this.#subscribed) return this.#subscribed
    const counts = new Map<string, number>()
    for (const member of this.#members.values())
      for (const topic of this.subscriptionOf(member)) counts.set(topic, (counts.get(topic) ?? 0) + 1)
    this.#subscribed = counts
    return counts
  }

  isSubscribedTo(topic: string): boolean {
    return this.subscribed.has(topic)
  }

  /** The assignor that most members ask for; undefined if nobody asks. */
  get preferredAssignor(): string | undefined {
    const votes = new Map<string, number>()
    for (const { assignor } of this.#members.values())
      if (assignor !== null) votes.set(assignor, (votes.get(assignor) ?? 0) + 1)
    let winner: [string, number] | undefined
    for (const vote of votes) if (!winner || vote[1] > winner[1]) winner = vote
    return winner?.[0]
  }

  usesRegex(regex: string): boolean {
    for (const member of this.#members.values()) if (member.regex === regex) return true
    return false
  }

  protected describeMember(id: string, description: MemberDescription | undefined): void {
    const before = this.#members.get(id)
    if (description) return this.#put({ ...(before ?? newMember(id)), ...description, id })
    if (!before) return
    this.#release(before)
    this.#members.delete(id)
    this.#subscribed = undefined
    if (before.instanceId !== null && this.#staticMembers.get(before.instanceId) === id)
      this.#staticMembers.delete(before.instanceId)
  }

  /** undefined: the member has got nowhere. */
  protected setProgress(id: string, progress: MemberProgress | undefined): void {
    const before = this.#members.get(id)
    if (progress) return this.#put({ ...(before ?? newMember(id)), ...progress, id })
    if (before) this.#put({ ...newMember(id), ...descriptionOf(before) })
  }

  #setRegex(regex: string, resolved: ResolvedRegex | undefined): void {
    if (resolved) this.#regexes.set(regex, resolved)
    else this.#regexes.delete(regex)
    this.#subscribed = undefined
  }

  #put(member: ConsumerMember): void {
    const before = this.#members.get(member.id)
    if (before) this.#release(before)
    this.#members.set(member.id, member)
    if (member.instanceId !== null) this.#staticMembers.set(member.instanceId, member.id)
    for (const held of [member.assigned, member.revoking])
      for (const [topicId, partition] of eachPartition(held)) {
        const holders = this.#holders.getOrInsertComputed(topicId, () => new Map<number, string>())
        holders.set(partition, member.id)
      }
    if (!before || before.topics !== member.topics || before.regex !== member.regex) this.#subscribed = undefined
  }

  /** What somebody else has taken since is the other's. */
  #release(member: ConsumerMember): void {
    for (const held of [member.assigned, member.revoking])
      for (const [topicId, partition] of eachPartition(held)) {
        const holders = this.#holders.get(topicId)
        if (holders?.get(partition) === member.id) holders.delete(partition)
        if (holders?.size === 0) this.#holders.delete(topicId)
      }
  }
}

export const descriptionOf = (member: MemberDescription): MemberDescription => {
  const { instanceId, rackId, clientId, clientHost, rebalanceTimeoutMs, topics, regex, assignor, classic } = member
  return { instanceId, rackId, clientId, clientHost, rebalanceTimeoutMs, topics, regex, assignor, classic }
}
