/** A reverse or a promote makes this cluster's ACLs the primary's, which would undo every change that they lack. */
import { withDeadline } from '../../../core/async/time-limit.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { type Acceptance, accepts } from '../../../core/vocabulary/losses.ts'
import type { Warning } from '../../../core/vocabulary/warnings.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import { type AccessFindings, accessFindings, locksOut, syncsAcls } from '../comparison/read-access.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'runtime' | 'clock' | 'undisturbed'>

const SYNC_MS = 5000
const COMPARISON_MS = 15_000
const NOT_COMPARED = 'The ACLs of the two clusters could not be compared in time. Try again.'
const LOCKOUT =
  'Clients use a topic or a group at the source without an ACL, and this cluster would deny them access. ' +
  'lockstep drill prints the commands that grant it.'

interface AclRequest extends Acceptance {
  readonly topics: readonly string[]
  readonly validateOnly: boolean
  readonly reverses: boolean
}

/** Syncs the ACLs once more, and resolves to why the action could still undo a revocation or lock out a user. */
export async function aclBlocker(context: Context, linkId: Uuid, request: AclRequest): Promise<Warning | undefined> {
  const { clock, desired } = context
  const runtime = context.runtime(linkId)
  const mirrors = request.topics.flatMap(topic => desired.mirror(linkId, topic) ?? [])
  // The topics of an interrupted request may be read-only on both clusters until the others follow.
  if (mirrors.some(({ state }) => state === 'PENDING_SYNCHRONIZE')) return undefined
  if (!runtime || !syncsAcls(runtime.configs, runtime.sides())) return undefined
  // Revoking access at the source is a normal step of a migration.
  const isSwitch = request.reverses || runtime.sides().isFormerPrimary
  const checksRevoked = isSwitch && !accepts(request, 'ACCESS_REVOKED')
  const movesClients = mirrors.some(hasRemotePrimary)
  const checksLost = movesClients && !accepts(request, 'ACCESS_LOST')
  const checksLockout = movesClients && !accepts(request, 'LOCKOUT') && !runtime.configs.must('cutover.allow.lockout')
  const compare = async (): Promise<Warning | undefined> => {
    if (!checksRevoked && !checksLost && !checksLockout) return undefined
    const found = await withDeadline(clock, COMPARISON_MS, signal =>
      accessFindings(context, linkId, mirrors, { signal, lockout: 'WARNING' }),
    ).catch(() => undefined)
    if (!found && checksRevoked) return { code: 'ACCESS_REVOKED', message: NOT_COMPARED }
    if (!found) return checksLost ? { code: 'ACCESS_LOST', message: NOT_COMPARED } : undefined
    const blocker = (checksRevoked ? revocationIn(found) : undefined) ?? (checksLost ? lossIn(found) : undefined)
    return blocker ?? (checksLockout && found.hasLockout() ? { code: 'LOCKOUT', message: LOCKOUT } : undefined)
  }
  const task = runtime.task('AclSync')
  if (!task?.isConfigured || request.validateOnly) return await compare()
  // In a migration, a needless round could copy the DENY with which the operator has just stopped the producers.
  if (!isSwitch && !(await compare())) return undefined
  // A round keeps a DENY while a deposed coordinator may be creating the ALLOW that it limits.
  await context.undisturbed().catch(() => {})
  await withDeadline(clock, SYNC_MS, () => task.runNow()).catch(() => {})
  return await compare()
}

function revocationIn({ revoked, uncompared }: AccessFindings): Warning | undefined {
  if (uncompared) return { code: 'ACCESS_REVOKED', message: uncompared.message }
  const message =
    'This cluster has ACLs that the source has revoked. lockstep drill prints the commands that delete them.'
  return revoked.some(({ code }) => code === 'ACCESS_REVOKED') ? { code: 'ACCESS_REVOKED', message } : undefined
}

function lossIn({ acls }: AccessFindings): Warning | undefined {
  const [first, second] = acls.filter(locksOut)
  const others = second ? ' lockstep drill lists the other losses.' : ''
  return first && { code: 'ACCESS_LOST', message: first.message + others }
}
