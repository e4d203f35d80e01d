import type { Uuid } from '../../../core/uuid.ts'

/** The response to ConsumerGroupHeartbeat and ShareGroupHeartbeat. */
export interface HeartbeatResponse {
  readonly errorCode: number
  readonly errorMessage: string | null
  readonly memberId: string | null
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: number
  /** Null if it is unchanged. */
  readonly assignment: { readonly topicPartitions: { topicId: Uuid; partitions: number[] }[] } | null
}

export const heartbeatFailure = (errorCode: number, errorMessage: string | null): HeartbeatResponse => ({
  errorCode,
  errorMessage,
  memberId: null,
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
  assignment: null,
})
