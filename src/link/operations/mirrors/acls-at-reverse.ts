/** A reverse makes this cluster's ACLs the primary's, which would undo every revocation that it lacks. So does a promote. */
import { withDeadline } from '../../../core/async/time-limit.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { type Acceptance, accepts } from '../../../core/vocabulary/losses.ts'
import type { Warning } from '../../../core/vocabulary/warnings.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { accessFindings } from '../comparison/read-access.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'runtime' | 'clock' | 'undisturbed'>

const SYNC_MS = 5000
const COMPARISON_MS = 15_000

/**
 * Syncs the ACLs once more, and resolves to why the action would still undo a revocation. Never rejects. The comparison
 * of the clusters reports ACLs that cannot be read.
 */
export async function aclBlocker(
  context: Context,
  linkId: Uuid,
  { topics, validateOnly, accept }: Acceptance & { readonly topics: readonly string[]; readonly validateOnly: boolean },
): Promise<Warning | undefined> {
  const { clock, desired } = context
  const runtime = context.runtime(linkId)
  const task = runtime?.task('AclSync')
  const mirrors = topics.flatMap(topic => desired.mirror(linkId, topic) ?? [])
  // The topics of an interrupted request may be read-only on both clusters until the others follow.
  if (mirrors.some(({ state }) => state === 'PENDING_SYNCHRONIZE')) return undefined
  if (!task?.isConfigured && runtime?.sides().peer?.aclFilters === undefined) return undefined
  if (task?.isConfigured && !validateOnly) {
    // A round keeps a DENY while a deposed coordinator may be creating the ALLOW that it limits.
    await context.undisturbed().catch(() => {})
    await withDeadline(clock, SYNC_MS, () => task.runNow()).catch(() => {})
  }
  if (accepts({ accept }, 'ACCESS_REVOKED')) return undefined
  const found = await withDeadline(clock, COMPARISON_MS, signal =>
    accessFindings(context, linkId, mirrors, { signal }),
  ).catch(() => undefined)
  const code = 'ACCESS_REVOKED'
  if (!found) return { code, message: 'The ACLs of the two clusters could not be compared in time. Try again.' }
  if (!found.revoked.some(one => one.code === code)) return undefined
  const message =
    'This cluster has ACLs that the source has revoked. lockstep drill prints the commands that delete them.'
  return { code, message }
}
