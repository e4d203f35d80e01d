/** The records of a consumer group in `__consumer_offsets` as Kafka 4.3 writes them. */

import {
  ConsumerGroupMetadataKey,
  ConsumerGroupMetadataValue,
} from '../../../kafka/protocol/coordinator-records/group-03-consumer-group-metadata.ts'
import { ConsumerGroupPartitionMetadataKey } from '../../../kafka/protocol/coordinator-records/group-04-consumer-group-partition-metadata.ts'
import {
  ConsumerGroupMemberMetadataKey,
  ConsumerGroupMemberMetadataValue,
} from '../../../kafka/protocol/coordinator-records/group-05-consumer-group-member-metadata.ts'
import {
  ConsumerGroupTargetAssignmentMetadataKey,
  ConsumerGroupTargetAssignmentMetadataValue,
} from '../../../kafka/protocol/coordinator-records/group-06-consumer-group-target-assignment-metadata.ts'
import {
  ConsumerGroupTargetAssignmentMemberKey,
  ConsumerGroupTargetAssignmentMemberValue,
} from '../../../kafka/protocol/coordinator-records/group-07-consumer-group-target-assignment-member.ts'
import {
  ConsumerGroupCurrentMemberAssignmentKey,
  ConsumerGroupCurrentMemberAssignmentValue,
} from '../../../kafka/protocol/coordinator-records/group-08-consumer-group-current-member-assignment.ts'
import {
  ConsumerGroupRegularExpressionKey,
  ConsumerGroupRegularExpressionValue,
} from '../../../kafka/protocol/coordinator-records/group-16-consumer-group-regular-expression.ts'
import { ChangeRecords, EPOCH, recordType, TARGET, TARGET_EPOCH } from '../modern-groups/change-records.ts'
import type { GroupChange, ResolvedRegex } from './consumer-group.ts'
import { memberFromRecord, memberToRecord, progressFromRecord, progressToRecord } from './member-records.ts'

export const consumerRecords: ChangeRecords<GroupChange> = new ChangeRecords<GroupChange>({
  epoch: recordType(ConsumerGroupMetadataKey, ConsumerGroupMetadataValue, EPOCH),
  'old-metadata': { key: ConsumerGroupPartitionMetadataKey, encode: () => null, decode: () => true },
  member: recordType(ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue, {
    toRecord: memberToRecord,
    fromRecord: memberFromRecord,
  }),
  'target-epoch': recordType(
    ConsumerGroupTargetAssignmentMetadataKey,
    ConsumerGroupTargetAssignmentMetadataValue,
    TARGET_EPOCH,
  ),
  target: recordType(ConsumerGroupTargetAssignmentMemberKey, ConsumerGroupTargetAssignmentMemberValue, TARGET),
  progress: recordType(ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue, {
    toRecord: progressToRecord,
    fromRecord: progressFromRecord,
  }),
  regex: recordType(ConsumerGroupRegularExpressionKey, ConsumerGroupRegularExpressionValue, {
    toRecord: ({ topics, version, timestampMs }: ResolvedRegex) => ({
      topics: [...topics],
      version,
      timestamp: BigInt(timestampMs),
    }),
    fromRecord: ({ topics, version, timestamp }) => ({ topics, version, timestampMs: Number(timestamp) }),
  }),
})
