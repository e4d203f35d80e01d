/** The error for a partition that this node cannot serve, with the Kafka error code for the response. */
import { ErrorCode } from '../../kafka/protocol/errors.ts'

export class PartitionUnavailable extends Error {
  readonly errorCode: number

  constructor(errorCode: number, message: string) {
    super(message)
    this.name = 'PartitionUnavailable'
    this.errorCode = errorCode
  }
}

export const ledElsewhere = (name: string, leader: number): PartitionUnavailable =>
  new PartitionUnavailable(ErrorCode.NOT_LEADER_OR_FOLLOWER, `${name} is led by ${leader < 0 ? 'nobody' : leader} now`)

/** The error code makes clients forget a deleted topic, or find the new leader of a moved partition. */
export const removedReplica = (name: string, why: 'deleted' | 'moved'): PartitionUnavailable =>
  why === 'deleted'
    ? new PartitionUnavailable(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `${name} was deleted`)
    : new PartitionUnavailable(ErrorCode.NOT_LEADER_OR_FOLLOWER, `${name} no longer has a replica on this node`)
