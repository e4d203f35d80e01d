/** Lists the groups of the destination that have offsets, at every broker that can coordinate some. */

import { listGroups } from '../../../kafka/client/group-requests.ts'
import type { Connections } from '../../../kafka/client/shared-requests.ts'
import { commitsOffsets, isShareGroup } from '../../../link/ports/index.ts'
import type { ClusterView } from '../cluster-view.ts'

/** Groups that commit what they have read, or share groups, which have start offsets. */
export type ListedKind = 'committing' | 'share'

const isOf = { committing: commitsOffsets, share: isShareGroup } as const

/** Rejects if a broker is unreachable or loading, because the list could then be incomplete. */
export async function listGroupIds(
  { cluster, kind }: { readonly cluster: Pick<ClusterView, 'kafkaBrokers'>; readonly kind: ListedKind },
  brokers: Connections,
): Promise<readonly string[]> {
  const active = cluster.kafkaBrokers()
  const groups = (await Promise.all(active.map(async ({ id }) => listGroups(await brokers.to(id), id)))).flat()
  return [...new Set(groups.filter(isOf[kind]).map(({ groupId }) => groupId))]
}
