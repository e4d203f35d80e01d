/** Classifies the errors of a partition's log for appends and fetches. */

import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { LogError } from '../log/log-error.ts'
import { PartitionUnavailable } from './partition-unavailable.ts'

/** Returns KAFKA_STORAGE_ERROR for any error that the request did not cause. */
export function errorCodeOf(error: unknown): number {
  if (!(error instanceof LogError)) return ErrorCode.KAFKA_STORAGE_ERROR
  switch (error.kind) {
    case 'too-large':
      return ErrorCode.RECORD_LIST_TOO_LARGE
    case 'out-of-range':
      return ErrorCode.OFFSET_OUT_OF_RANGE
    case 'closed':
    case 'stale-epoch':
      return ErrorCode.NOT_LEADER_OR_FOLLOWER
    default:
      return ErrorCode.KAFKA_STORAGE_ERROR
  }
}

/** True if a compare-and-set append found another log end or a newer leader epoch, which means another writer. */
export const isAppendConflict = (error: unknown): error is LogError =>
  error instanceof LogError && (error.kind === 'conflict' || error.kind === 'stale-epoch')

/** True if the disk caused the error, and not the request. */
export const isStorageFailure = (error: unknown): boolean =>
  error instanceof LogError ? error.kind === 'storage' : !(error instanceof PartitionUnavailable)
