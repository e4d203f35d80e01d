/**
 * A consumer group as it will be: operations change it step by step, and its changes become one write, or nothing at
 * all.
 */

import type { MetadataImage } from '../../metadata/metadata-image.ts'
import { ModernDraft } from '../modern-groups/modern-draft.ts'
import type { StateRecord } from '../runtime/load-records.ts'
import type { ConsumerGroup, GroupChange } from './consumer-group.ts'
import { descriptionOf } from './consumer-group.ts'
import type { ConsumerMember } from './consumer-member.ts'
import { consumerRecords } from './group-change.ts'

export class GroupDraft extends ModernDraft<ConsumerGroup, GroupChange> {
  protected recordOf(change: GroupChange): StateRecord {
    return consumerRecords.recordOf(this.group.id, change)
  }

  setProgress(member: ConsumerMember): void {
    const { epoch, previousEpoch, state, assigned, revoking } = member
    const value = { epoch, previousEpoch, state, assigned, revoking }
    this.apply({ kind: 'progress', memberId: member.id, value })
  }

  describe(member: ConsumerMember): void {
    this.apply({ kind: 'member', memberId: member.id, value: descriptionOf(member) })
  }

  removeMember({ id, regex }: ConsumerMember): void {
    this.dropMember(id)
    this.forgetUnusedRegex(regex)
  }

  forgetUnusedRegex(regex: string): void {
    if (regex === '' || this.group.usesRegex(regex) || !this.group.regexes.has(regex)) return
    this.apply({ kind: 'regex', regularExpression: regex, value: undefined })
  }

  override bumpEpoch(image: MetadataImage): void {
    if (this.group.hasOldMetadata) this.apply({ kind: 'old-metadata', value: undefined })
    super.bumpEpoch(image)
  }

  /** Tombstones of everything. */
  removeAll(): void {
    const { regexes, hasOldMetadata } = this.group
    const tombstones = [...regexes.keys()].map(
      (regex): GroupChange => ({ kind: 'regex', regularExpression: regex, value: undefined }),
    )
    if (hasOldMetadata) tombstones.push({ kind: 'old-metadata', value: undefined })
    this.dropGroup(tombstones)
  }
}
