/**
 * Refuses a failover that would leave a group without offsets, or move it past records that the mirror lacks, while the
 * operator can still prevent that. Only a source that shows the group within the source timeout causes a refusal.
 */
import { withDeadline } from '../../../../core/async/time-limit.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { type Acceptance, accepts } from '../../../../core/vocabulary/losses.ts'
import type { WarningCode } from '../../../../core/vocabulary/warning-codes.ts'
import type { Warning } from '../../../../core/vocabulary/warnings.ts'
import { UnacceptedLoss } from '../../../api/unaccepted-loss.ts'
import { sourceTimeoutMs } from '../../../config/recovery-configs.ts'
import type { OperationContext } from '../../../runtime/operation-context.ts'
import { cutOfMirror } from '../../../state/cut-visibility.ts'
import { hasSourceOffsets } from '../../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import { unselectedLosses } from '../../../tasks/groups/unselected-groups.ts'
import { readListedGroups, readSkippingGroups } from '../../comparison/unselected-groups.ts'

interface Request extends Acceptance {
  readonly topics: readonly string[]
  readonly isDrill?: boolean
  /** The caller runs or previews the final offset sync meanwhile, which waits even for a source that seems lost. */
  readonly hasFinalSync: boolean
}

/**
 * Never rejects. Resolves to undefined if the request may proceed. The guard throws for the topics without such a group
 * too, because an application that had only some of its topics here could run on neither cluster.
 */
export async function groupsGuard(
  context: Pick<OperationContext, 'desired' | 'destination' | 'runtime' | 'clock'>,
  linkId: Uuid,
  request: Request,
): Promise<((record: MirrorRecord) => void) | undefined> {
  const { desired, runtime, clock } = context
  const { configs, health } = runtime(linkId) ?? {}
  // No sync can help a topic that is only being freed, or whose failover, or that of its set, has been accepted.
  const isRefusable = (record: MirrorRecord): boolean =>
    hasSourceOffsets(record) && cutOfMirror(desired, record)?.phase !== 'ended'
  const mirrors = request.topics.flatMap(topic => desired.mirror(linkId, topic) ?? []).filter(isRefusable)
  if (!configs || mirrors.length === 0) return undefined
  const isLost = health?.state === 'FAILED' || health?.state === 'UNAVAILABLE'
  if (isLost && !(request.hasFinalSync && configs.must('consumer.offset.sync.enable'))) return undefined
  const find = async (code: WarningCode, read: (signal: AbortSignal) => Promise<Warning[]>): Promise<Warning[]> => {
    if (accepts(request, code)) return []
    const losses = await withDeadline(clock, sourceTimeoutMs(configs, request), read).catch(() => [])
    return losses.filter(loss => loss.code === code)
  }
  const found = await Promise.all([
    find('GROUPS_NOT_SELECTED', async signal =>
      unselectedLosses(await readListedGroups(context, linkId, mirrors, signal), mirrors),
    ),
    find('GROUP_SKIPS_RECORDS', signal => readSkippingGroups(context, linkId, mirrors, signal)),
  ])
  const [loss] = found.flat()
  if (!loss) return undefined
  return record => {
    if (isRefusable(record))
      throw new UnacceptedLoss({ ...loss, message: `The failover has changed nothing. ${loss.message}` })
  }
}
