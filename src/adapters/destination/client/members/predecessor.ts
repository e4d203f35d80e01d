/**
 * A rebalance waits for every member, and no node writes meanwhile. A node that restarts after a crash would therefore
 * pause all others until its previous session has expired. It waits for that outside the group instead.
 */
import { sleep } from '../../../../core/async/clock.ts'
import { describeClassicGroups } from '../../../../kafka/client/group-members.ts'
import type { SendInVersions } from '../../../../kafka/client/transaction-requests.ts'
import type { ProposalSignatures } from '../../internal-topics/proposal-codec.ts'
import { decodeSigned } from './assignment.ts'
import { CoordinatorConnection, groupPermission } from './coordinator-connection.ts'
import type { Environment } from './environment.ts'

export interface PredecessorOptions extends Environment {
  readonly nodeId: number
  readonly signatures: ProposalSignatures
}

const POLL_MS = 250
const TIMEOUT_MS = 3000

/** Never rejects. A member that outlasts `waitMs` is a live node with the same id, which JoinGroup then reports. */
export async function awaitPredecessor(
  options: PredecessorOptions,
  { waitMs, signal }: { readonly waitMs: number; readonly signal: AbortSignal },
): Promise<void> {
  const { clock, nodeId, signatures } = options
  const permission = groupPermission(options.names)
  const connection = new CoordinatorConnection(options, permission)
  const wouldPauseOthers = async (): Promise<boolean> => {
    const send: SendInVersions = (api, request, range) =>
      connection.send(api, request, { ...range, timeoutMs: TIMEOUT_MS })
    const [group] = (await describeClassicGroups(send, [permission.name])).groups
    if (group?.groupState !== 'Stable' || group.members.length < 2) return false
    return group.members.some(one => decodeSigned('subscription', one.memberMetadata, signatures)?.nodeId === nodeId)
  }
  const untilMs = clock.monotonicMs() + waitMs
  while (!signal.aborted && clock.monotonicMs() < untilMs && (await wouldPauseOthers().catch(() => false)))
    await sleep(clock, POLL_MS, signal)
  connection.close()
}
