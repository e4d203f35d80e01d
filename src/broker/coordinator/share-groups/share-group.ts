/**
 * A share group (KIP-932) as its records tell: members, their target, and the partitions that have state; ShareDraft
 * changes it, and nothing else does.
 */
import { type ModernChange, ModernGroup } from '../modern-groups/modern-group.ts'
import {
  newShareMember,
  type ShareMember,
  type ShareMemberDescription,
  type ShareMemberProgress,
  withoutProgress,
} from './share-member.ts'
import { NO_STATE, type StateTopics } from './state-topics.ts'

/** As clients see them. */
export type ShareGroupState = 'Empty' | 'Stable'

export type ShareChange =
  | ModernChange<ShareMemberDescription, ShareMemberProgress>
  | { readonly kind: 'state-topics'; readonly value: StateTopics | undefined }

export class ShareGroup extends ModernGroup<ShareMemberDescription, ShareMemberProgress> {
  stateTopics: StateTopics
  readonly #members: Map<string, ShareMember>
  #subscribed: ReadonlySet<string> | undefined

  constructor(id: string, from?: ShareGroup) {
    super(id, from)
    this.stateTopics = from?.stateTopics ?? NO_STATE
    this.#members = new Map(from?.members)
  }

  copy(): ShareGroup {
    return new ShareGroup(this.id, this)
  }

  override apply(change: ShareChange): void {
    if (change.kind === 'state-topics') this.stateTopics = change.value ?? NO_STATE
    else super.apply(change)
  }

  get members(): ReadonlyMap<string, ShareMember> {
    return this.#members
  }

  get state(): ShareGroupState {
    return this.isEmpty ? 'Empty' : 'Stable'
  }

  /** Names of the topics that anybody subscribes to. */
  get subscribed(): ReadonlySet<string> {
    this.#subscribed ??= new Set([...this.#members.values()].flatMap(({ topics }) => topics))
    return this.#subscribed
  }

  protected describeMember(id: string, description: ShareMemberDescription | undefined): void {
    if (description) this.#members.set(id, { ...(this.#members.get(id) ?? newShareMember(id)), ...description, id })
    else this.#members.delete(id)
    this.#subscribed = undefined
  }

  /** undefined: the member has got nowhere. */
  protected setProgress(id: string, progress: ShareMemberProgress | undefined): void {
    const before = this.#members.get(id)
    if (progress) this.#members.set(id, { ...(before ?? newShareMember(id)), ...progress, id })
    else if (before) this.#members.set(id, withoutProgress(before))
  }
}
