/**
 * A share group as it will be: operations change it step by step, and its changes become one write, or nothing at all.
 */
import { ModernDraft } from '../modern-groups/modern-draft.ts'
import type { StateRecord } from '../runtime/load-records.ts'
import { shareRecords } from './share-change.ts'
import type { ShareChange, ShareGroup } from './share-group.ts'
import type { ShareMember } from './share-member.ts'
import type { StateTopics } from './state-topics.ts'

export class ShareDraft extends ModernDraft<ShareGroup, ShareChange> {
  protected recordOf(change: ShareChange): StateRecord {
    return shareRecords.recordOf(this.group.id, change)
  }

  describe({ id, rackId, clientId, clientHost, topics }: ShareMember): void {
    this.apply({ kind: 'member', memberId: id, value: { rackId, clientId, clientHost, topics } })
  }

  setProgress({ id, epoch, previousEpoch, assigned }: ShareMember): void {
    this.apply({ kind: 'progress', memberId: id, value: { epoch, previousEpoch, assigned } })
  }

  setStateTopics(value: StateTopics): void {
    this.apply({ kind: 'state-topics', value })
  }

  /** Tombstones of everything. */
  removeAll(): void {
    this.dropGroup([{ kind: 'state-topics', value: undefined }])
  }
}
