/**
 * The share groups of a shard that is served: their writes, their timers, and how members go; the operations of this
 * folder work through it.
 */

import { messageOf } from '../../../core/errors.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { MemberTimer } from '../modern-groups/member-timers.ts'
import {
  type GroupTimings,
  type ModernContext,
  ModernMembership,
  RETRY_MS,
} from '../modern-groups/modern-membership.ts'
import { CoordinatorError } from '../runtime/coordinator-error.ts'
import type { SharePersister } from '../share-state/share-persister.ts'
import { ShareDraft } from './share-draft.ts'
import { ShareGroup } from './share-group.ts'
import type { ShareGroupSettings } from './share-settings.ts'

export interface ShareContext extends ModernContext<ShareGroup> {
  readonly settings: { readonly share: ShareGroupSettings }
  readonly persister: SharePersister
}

export class ShareMembership extends ModernMembership<ShareGroup, ShareContext> {
  /** Throws CoordinatorError GROUP_ID_NOT_FOUND. */
  present(groupId: string): ShareGroup {
    const group = this.get(groupId)
    if (group) return group
    const { isTaken } = this.context
    throw new CoordinatorError(
      ErrorCode.GROUP_ID_NOT_FOUND,
      isTaken(groupId) ? `${groupId} is not a share group` : `group ${groupId} does not exist`,
    )
  }

  /**
   * The group, or a new one, which exists when its first change is committed. Throws CoordinatorError
   * GROUP_ID_NOT_FOUND.
   */
  presentOrNew(groupId: string): ShareGroup {
    if (!this.get(groupId) && !this.context.isTaken(groupId)) return new ShareGroup(groupId)
    return this.present(groupId)
  }

  settingsOf(groupId: string): GroupTimings {
    return this.timingsOf(groupId, 'share', this.context.settings.share)
  }

  /** After loading: everybody has a session to show up again. */
  resume(): void {
    for (const group of this.context.groups.all())
      for (const memberId of group.members.keys()) this.restartSession(group.id, memberId)
  }

  restartSession(groupId: string, memberId: string): void {
    this.timers.start({ kind: 'session', groupId, memberId }, this.settingsOf(groupId).sessionTimeoutMs)
  }

  /** Removes the member. Throws CoordinatorError. */
  fence(group: ShareGroup, memberId: string): void {
    const draft = new ShareDraft(group)
    draft.dropMember(memberId)
    draft.bumpEpoch(this.context.image())
    this.commit(draft)
    this.timers.cancelMember(group.id, memberId)
  }

  /** Forgets a group without members. Throws CoordinatorError. */
  remove(group: ShareGroup): void {
    const draft = new ShareDraft(group)
    draft.removeAll()
    this.commit(draft)
    this.context.groups.remove(group.id)
  }

  protected expired(timer: MemberTimer): void {
    const { groupId, memberId } = timer
    const group = this.get(groupId)
    if (!group?.members.has(memberId)) return
    const { logger } = this.context
    logger.info('removing a share group member whose session timed out', {
      group: groupId,
      member: memberId,
    })
    try {
      this.fence(group, memberId)
    } catch (error) {
      logger.warn('could not remove a share group member', { group: groupId, error: messageOf(error) })
      this.timers.start(timer, RETRY_MS)
    }
  }
}
