/** Reads the groups that a link neither syncs nor excludes, or that lie below a mirror's start, for a request. */
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import { type OperationContext, requireLink, requireRunning } from '../../runtime/operation-context.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { hiddenGroups } from '../../tasks/groups/hidden-groups.ts'
import { skipFinder } from '../../tasks/groups/skipping-groups.ts'
import {
  findUnselectedGroups,
  incomplete,
  type UnselectedGroups,
  unselectedLosses,
} from '../../tasks/groups/unselected-groups.ts'

type Context = Pick<OperationContext, 'desired' | 'runtime'>

/** Never rejects. The groups that the link selects but cannot find are unknown too. */
export async function readUnselectedGroups(
  context: Context,
  linkId: Uuid,
  moving: readonly MirrorRecord[],
): Promise<UnselectedGroups> {
  const { source, configs, health } = context.runtime(linkId) ?? {}
  // An outage of the link is a cause of its own.
  const isActive = source && configs && health?.state === 'ACTIVE'
  const [{ readers, unknown }, hidden] = await Promise.all([
    readListedGroups(context, linkId, moving),
    isActive ? hiddenGroups({ source, configs }).catch(error => [incomplete(messageOf(error))]) : [],
  ])
  return { readers, unknown: [...new Set([unknown ?? [], hidden].flat())].join(' ') || undefined }
}

/** Never rejects. It judges only the groups that the source lists, because an unknown group refuses no failover. */
export async function readListedGroups(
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

/** Rejects if the link does not run, or a cluster cannot be read. */
export async function readSkippingGroups(
  context: Context & Pick<OperationContext, 'destination'>,
  linkId: Uuid,
  mirrors: readonly MirrorRecord[],
  deadline?: AbortSignal,
): Promise<Warning[]> {
  const { runtime, source } = requireRunning(context, linkId)
  const skipsOf = skipFinder({ source, destination: context.destination, configs: runtime.configs }, mirrors)
  return await source.whileResponding(() => skipsOf(mirrors, deadline))
}

export const lossFindings = (status: Finding['status'], losses: readonly Warning[]): Finding[] =>
  losses.map(({ code, message }) => ({ ...finding(status, 'groups', message), code }))

/** For all running mirrors of a link. Clients poll it, so it confirms no unselected group by partition. Throws LINK_NOT_FOUND. */
export async function checkGroupSelection(
  context: Context & Pick<OperationContext, 'destination'>,
  link: string,
): Promise<Warning[]> {
  const { linkId } = requireLink(context, link)
  const mirrors = context.desired.mirrorsOf(linkId)
  // An outage of the link is a cause of its own.
  const isActive = context.runtime(linkId)?.health.state === 'ACTIVE'
  const [unselected, skips] = await Promise.all([
    readUnselectedGroups(context, linkId, []),
    isActive
      ? readSkippingGroups(context, linkId, mirrors).catch(error =>
          coded('GROUPS_UNKNOWN', `Whether a group is below a mirror's start offset is unknown: ${messageOf(error)}.`),
        )
      : [],
  ])
  return [...unselectedLosses(unselected, mirrors), ...skips]
}
