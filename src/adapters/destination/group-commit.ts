/** Interprets the responses to an offset commit by a non-member and to a change of group configs, in every mode. */

import type { ApiError } from '../../broker/metadata/api-error.ts'
import { isRefusal, missingPermission } from '../../broker/metadata/missing-permission.ts'
import { ErrorCode, errorName, errorOf } from '../../kafka/protocol/errors.ts'
import type { GroupCommit, GroupFailure, GroupOffset } from '../../link/ports/index.ts'

/**
 * `commit` sends the offsets and resolves to the error code of each. An offset whose metadata exceeds this cluster's
 * limit is committed without it, because it would otherwise fail on every sync.
 */
export async function commitWithoutMember(
  { groupId, offsets }: { readonly groupId: string; readonly offsets: readonly GroupOffset[] },
  commit: (offsets: readonly GroupOffset[]) => Promise<readonly number[]>,
): Promise<GroupCommit> {
  const codes = await commit(offsets)
  const refused = codes.find(code => code !== ErrorCode.NONE)
  if (refused === undefined) return { kind: 'committed' }
  const tooLong = offsets.filter((offset, index) => codes[index] === METADATA_TOO_LONG && offset.metadata !== '')
  if (tooLong.length > 0) {
    // Offsets that were refused for another reason are sent again too, so that their error is not lost.
    const again = offsets
      .filter((_, index) => codes[index] !== ErrorCode.NONE)
      .map(offset => (tooLong.includes(offset) ? { ...offset, metadata: '' } : offset))
    const result = await commitWithoutMember({ groupId, offsets: again }, commit)
    return result.kind === 'committed' ? { ...result, withoutMetadata: tooLong } : result
  }
  if (IN_USE.has(refused)) return { kind: 'in-use' }
  if (OTHER_TYPE.has(refused))
    return {
      kind: 'other-type',
      message: `group '${groupId}' has a different type on this cluster (${errorName(refused)})`,
    }
  const topic = offsets[codes.indexOf(refused)]?.topic
  return { kind: 'failed', errorCode: refused, ...failureOf(refused, { groupId, topic }) }
}

/**
 * If the cluster refuses the deletion, a commit of -1 serves consumers as well, and needs no DELETE on the group. Java's
 * admin client returns null for such an offset, which some tools do not expect.
 */
export const isDeletion = (offsets: readonly GroupOffset[]): boolean =>
  offsets.length > 0 && offsets.every(({ offset }) => offset < 0)

/** Names the missing permission for an authorization error, and otherwise the error code. */
export function failureOf(
  errorCode: number,
  { groupId, topic }: { readonly groupId: string; readonly topic?: string | undefined },
): GroupFailure {
  if (!isRefusal(errorCode)) return { message: errorName(errorCode) }
  const message =
    errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED && topic !== undefined
      ? missingPermission({ operation: 'READ', resource: 'TOPIC', name: topic })
      : missingPermission({ operation: 'READ', resource: 'GROUP', name: groupId })
  return { message, isDenied: true }
}

/** Why the cluster has refused a change of group configs, if it has. Throws if a later attempt may succeed. */
export function configRefusal(groupId: string, { errorCode, errorMessage }: ApiError): string | undefined {
  if (errorCode === ErrorCode.NONE) return undefined
  if (isRefusal(errorCode)) return missingPermission({ operation: 'ALTER_CONFIGS', resource: 'GROUP', name: groupId })
  const message = errorMessage || errorName(errorCode)
  if (errorOf(errorCode)?.retriable) throw new Error(message)
  return message
}

const METADATA_TOO_LONG = ErrorCode.OFFSET_METADATA_TOO_LARGE

const IN_USE: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.ILLEGAL_GENERATION,
])

const OTHER_TYPE: ReadonlySet<number> = new Set([
  ErrorCode.GROUP_ID_NOT_FOUND,
  ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
  ErrorCode.STALE_MEMBER_EPOCH,
])
