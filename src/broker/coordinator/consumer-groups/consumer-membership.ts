/**
 * The consumer groups of a shard that is served: their writes, their timers, and how members go; the operations of this
 * folder work through it.
 */

import { messageOf } from '../../../core/errors.ts'
import type { ClassicGroup } from '../groups/classic-group.ts'
import type { MemberTimer } from '../modern-groups/member-timers.ts'
import {
  type GroupTimings,
  type ModernContext,
  ModernMembership,
  RETRY_MS,
} from '../modern-groups/modern-membership.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import type { ConsumerMember } from './consumer-member.ts'
import type { ConsumerGroupSettings } from './consumer-settings.ts'
import { downgraded } from './downgrade.ts'
import { GroupDraft } from './group-draft.ts'

export interface ConsumerContext extends ModernContext<ConsumerGroup> {
  /** The classic groups beside them. */
  readonly classicGroups: Map<string, ClassicGroup>
  readonly settings: { readonly consumer: ConsumerGroupSettings; readonly membersMax: number }
  /** Serves a classic group that a consumer group has become. */
  adopt(group: ClassicGroup): void
}

export class ConsumerMembership extends ModernMembership<ConsumerGroup, ConsumerContext> {
  /** With members of either protocol. */
  hasMembers(groupId: string): boolean {
    return this.get(groupId)?.isEmpty === false
  }

  settingsOf(groupId: string): GroupTimings {
    return this.timingsOf(groupId, 'consumer', this.context.settings.consumer)
  }

  /** After loading: everybody has a session to show up again, and as long as before to give up partitions. */
  resume(): void {
    for (const group of this.context.groups.all())
      for (const member of group.members.values()) {
        this.restartSession(group.id, member)
        this.watchRevocation(group.id, member)
      }
  }

  restartSession(groupId: string, { id: memberId, classic }: ConsumerMember): void {
    const timeoutMs = classic?.sessionTimeoutMs ?? this.settingsOf(groupId).sessionTimeoutMs
    this.timers.start({ kind: 'session', groupId, memberId }, timeoutMs)
  }

  /** Once for each epoch. Members of the classic protocol join again for it, which has a time of its own. */
  watchRevocation(groupId: string, member: ConsumerMember, before?: ConsumerMember): void {
    const timer = { kind: 'revocation', groupId, memberId: member.id } as const
    if (member.state !== 'unrevoked' || member.classic) return this.timers.cancel(timer)
    const isSame = before?.state === 'unrevoked' && before.epoch === member.epoch
    if (!isSame) this.timers.start(timer, Math.max(0, member.rebalanceTimeoutMs))
  }

  /**
   * Removes the member. The last one of the consumer protocol leaves a classic group behind. Throws CoordinatorError.
   */
  fence(group: ConsumerGroup, member: ConsumerMember): void {
    const { context } = this
    const classic = this.#mayDowngrade(group, member)
      ? downgraded(group, { without: member.id, ...this.#now() })
      : undefined
    const draft = new GroupDraft(group)
    if (classic) {
      this.becomeClassic(draft, classic)
    } else {
      draft.removeMember(member)
      draft.bumpEpoch(context.image())
      this.commit(draft)
      this.timers.cancelMember(group.id, member.id)
    }
  }

  /** Replaces the group of the draft. Throws CoordinatorError. */
  becomeClassic(draft: GroupDraft, classic: ReturnType<typeof downgraded>): void {
    const { context, timers } = this
    draft.removeAll()
    this.commit(draft, { after: [classic.record] })
    timers.cancelGroup(draft.group.id)
    context.groups.remove(draft.group.id)
    context.adopt(classic.group)
    context.logger.info('downgraded a consumer group to a classic group', { group: draft.group.id })
  }

  /** Would the group without that member be one of the classic protocol only? */
  #mayDowngrade({ members }: ConsumerGroup, { id, classic }: ConsumerMember): boolean {
    const { consumer, membersMax } = this.context.settings
    if (classic || members.size < 2 || !consumer.mayDowngrade || members.size - 1 > membersMax) return false
    return [...members.values()].every(member => member.id === id || member.classic !== null)
  }

  #now() {
    return { image: this.context.image(), nowMs: this.nowMs }
  }

  protected expired(timer: MemberTimer): void {
    const { groupId, memberId, kind } = timer
    const group = this.get(groupId)
    const member = group?.members.get(memberId)
    if (!group || !member) return
    const { logger } = this.context
    logger.info('removing a consumer group member', { group: groupId, member: memberId, reason: reasons[kind] })
    try {
      this.fence(group, member)
    } catch (error) {
      logger.warn('could not remove a consumer group member', { group: groupId, error: messageOf(error) })
      this.timers.start(timer, RETRY_MS)
    }
  }
}

const reasons: Readonly<Record<MemberTimer['kind'], string>> = {
  session: 'its session timed out',
  revocation: 'it did not revoke its partitions in time',
  join: 'it did not rejoin in time',
  sync: 'it did not send SyncGroup in time',
}
