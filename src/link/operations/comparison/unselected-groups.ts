/** Reads the groups that a link neither syncs nor excludes, for a request. */
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { Warning } from '../../../core/vocabulary/warnings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import { type OperationContext, requireLink, requireRunning } from '../../runtime/operation-context.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import {
  findUnselectedGroups,
  incomplete,
  type UnselectedGroups,
  unselectedLosses,
} from '../../tasks/groups/unselected-groups.ts'

type Context = Pick<OperationContext, 'desired' | 'runtime'>

/** Never rejects. */
export async function readUnselectedGroups(
  context: Context,
  linkId: Uuid,
  moving: readonly MirrorRecord[],
  deadline?: AbortSignal,
): Promise<UnselectedGroups> {
  try {
    const { runtime, source } = requireRunning(context, linkId)
    return await findUnselectedGroups(
      { source, configs: runtime.configs, sides: () => runtime.sides() },
      moving,
      deadline,
    )
  } catch (error) {
    return { readers: new Map(), unknown: incomplete(messageOf(error)) }
  }
}

export const lossFindings = (status: Finding['status'], losses: readonly Warning[]): Finding[] =>
  losses.map(({ code, message }) => ({ ...finding(status, 'groups', message), code }))

/** For all running mirrors of a link. Clients poll it, so it confirms nothing by partition. Throws LINK_NOT_FOUND. */
export async function checkGroupSelection(context: Context, link: string): Promise<Warning[]> {
  const { linkId } = requireLink(context, link)
  return unselectedLosses(await readUnselectedGroups(context, linkId, []), context.desired.mirrorsOf(linkId))
}
