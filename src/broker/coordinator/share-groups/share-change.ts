/** The records of a share group in `__consumer_offsets` as Kafka 4.3 writes them. */

import {
  ShareGroupMemberMetadataKey,
  ShareGroupMemberMetadataValue,
} from '../../../kafka/protocol/coordinator-records/group-10-share-group-member-metadata.ts'
import {
  ShareGroupMetadataKey,
  ShareGroupMetadataValue,
} from '../../../kafka/protocol/coordinator-records/group-11-share-group-metadata.ts'
import {
  ShareGroupTargetAssignmentMetadataKey,
  ShareGroupTargetAssignmentMetadataValue,
} from '../../../kafka/protocol/coordinator-records/group-12-share-group-target-assignment-metadata.ts'
import {
  ShareGroupTargetAssignmentMemberKey,
  ShareGroupTargetAssignmentMemberValue,
} from '../../../kafka/protocol/coordinator-records/group-13-share-group-target-assignment-member.ts'
import {
  ShareGroupCurrentMemberAssignmentKey,
  ShareGroupCurrentMemberAssignmentValue,
} from '../../../kafka/protocol/coordinator-records/group-14-share-group-current-member-assignment.ts'
import {
  ShareGroupStatePartitionMetadataKey,
  ShareGroupStatePartitionMetadataValue,
} from '../../../kafka/protocol/coordinator-records/group-15-share-group-state-partition-metadata.ts'
import { sortedNames } from '../consumer-groups/consumer-member.ts'
import { ChangeRecords, EPOCH, recordType, TARGET, TARGET_EPOCH } from '../modern-groups/change-records.ts'
import { partitionsOf, topicPartitions } from '../modern-groups/partition-sets.ts'
import type { ShareChange } from './share-group.ts'
import type { ShareMemberDescription, ShareMemberProgress } from './share-member.ts'
import { stateTopicsFromRecord, stateTopicsToRecord } from './state-topics-record.ts'

/** "Stable" in records: members of share groups are in no other state. */
const STABLE = 0

export const shareRecords: ChangeRecords<ShareChange> = new ChangeRecords<ShareChange>({
  epoch: recordType(ShareGroupMetadataKey, ShareGroupMetadataValue, EPOCH),
  member: recordType(ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue, {
    toRecord: ({ topics, ...client }: ShareMemberDescription) => ({ ...client, subscribedTopicNames: [...topics] }),
    fromRecord: ({ rackId, clientId, clientHost, subscribedTopicNames }) => ({
      rackId,
      clientId,
      clientHost,
      topics: sortedNames(subscribedTopicNames),
    }),
  }),
  'target-epoch': recordType(
    ShareGroupTargetAssignmentMetadataKey,
    ShareGroupTargetAssignmentMetadataValue,
    TARGET_EPOCH,
  ),
  target: recordType(ShareGroupTargetAssignmentMemberKey, ShareGroupTargetAssignmentMemberValue, TARGET),
  progress: recordType(ShareGroupCurrentMemberAssignmentKey, ShareGroupCurrentMemberAssignmentValue, {
    toRecord: ({ epoch, previousEpoch, assigned }: ShareMemberProgress) => ({
      memberEpoch: epoch,
      previousMemberEpoch: previousEpoch,
      state: STABLE,
      assignedPartitions: topicPartitions(assigned),
    }),
    fromRecord: ({ memberEpoch, previousMemberEpoch, assignedPartitions }) => ({
      epoch: memberEpoch,
      previousEpoch: previousMemberEpoch,
      assigned: partitionsOf(assignedPartitions),
    }),
  }),
  'state-topics': recordType(ShareGroupStatePartitionMetadataKey, ShareGroupStatePartitionMetadataValue, {
    toRecord: stateTopicsToRecord,
    fromRecord: stateTopicsFromRecord,
  }),
})
