/** Lists the groups of the destination that have offsets. */

import type { GroupLister } from '../../../kafka/client/group-listing.ts'
import { commitsOffsets, isShareGroup } from '../../../link/ports/index.ts'

/** Groups that commit what they have read, or share groups, which have start offsets. */
export type ListedKind = 'committing' | 'share'

const isOf = { committing: commitsOffsets, share: isShareGroup } as const

/** Rejects if a coordinator is offline, unreachable or loading, because the list could then be incomplete. */
export async function listGroupIds(lister: GroupLister, kind: ListedKind): Promise<readonly string[]> {
  const { groups, problem } = await lister.list()
  if (problem) throw problem
  return [...new Set(groups.filter(isOf[kind]).map(({ groupId }) => groupId))]
}
