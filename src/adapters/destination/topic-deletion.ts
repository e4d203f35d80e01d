/** Interprets the controller's result for the deletion of a topic that a recopy replaces. All modes share it. */

import type { ApiError } from '../../broker/metadata/api-error.ts'
import { explained, isRefusal } from '../../broker/metadata/missing-permission.ts'
import { ErrorCode, errorName } from '../../kafka/protocol/errors.ts'
import { DeletionRefused } from '../../link/ports/index.ts'
import { requireSuccess } from './controller-batches.ts'

/** With these codes, the controller has changed nothing. After any other error, the deletion may still take effect. */
const REFUSALS: ReadonlySet<number> = new Set([
  ErrorCode.TOPIC_DELETION_DISABLED,
  ErrorCode.POLICY_VIOLATION,
  ErrorCode.INVALID_REQUEST,
])

const DISABLED = 'delete.topic.enable is false. Set it to true on the controllers, and restart them'

/**
 * DeleteTopics has no validation. The controller checks `delete.topic.enable` before it looks for the topic, so the
 * result for a random topic id shows that property.
 */
export const refusalOfProbe = (result: ApiError | undefined): string | undefined =>
  result?.errorCode === ErrorCode.TOPIC_DELETION_DISABLED ? DISABLED : undefined

/** Throws unless the topic is gone. */
export function requireDeleted(name: string, result: ApiError | undefined): void {
  if (!result) throw new Error('the controller returned no result')
  const { errorCode, errorMessage } = explained(result, { operation: 'DELETE', resource: 'TOPIC', name })
  if (isRefusal(errorCode) || REFUSALS.has(errorCode))
    throw new DeletionRefused(refusalOfProbe(result) ?? errorMessage ?? errorName(errorCode))
  if (errorCode !== ErrorCode.UNKNOWN_TOPIC_ID) requireSuccess(result, `topic ${name} could not be deleted`)
}
