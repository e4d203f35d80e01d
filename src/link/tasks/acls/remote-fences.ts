/** Finds the write fences at a link's source, whose ACLs must not be synced. */
import type { Uuid } from '../../../core/uuid.ts'
import type { AclBinding } from '../../ports/index.ts'
import { fencedWritersOf, isOutage, type SourceStatusView } from '../../remote/status/source-chain.ts'
import type { SourceStatus } from '../../remote/status/source-status.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import { type FenceOf, fenceEntryOf } from './fence-acls.ts'

/**
 * Call this with the status from before the source's ACLs are read, and its result with these ACLs.
 *
 * A client-mode peer publishes the principals of a fence only after it has created their ACLs. While it sets or removes
 * a fence, every new ACL of the topic therefore counts as the fence's. A synced DENY would keep clients out of the
 * writable topic, and a synced ALLOW for everyone would open it.
 */
export function remoteFences(
  desired: Pick<DesiredState, 'link' | 'mirror' | 'ownsAcl'>,
  { linkId, status }: { readonly linkId: Uuid; readonly status: Pick<SourceStatus, 'newest'> },
  before: SourceStatusView,
): (acls: readonly AclBinding[]) => Promise<FenceOf> {
  const contents = before.kind === 'read' || before.kind === 'failed' ? before.contents : undefined
  if (desired.link(linkId)?.mode !== 'BIDIRECTIONAL' || !contents?.cluster?.rebatches)
    return async () => topic => fencedWritersOf(before, topic)
  // The next read changes these contents.
  const earlier = new Map(contents.mirrorsOfLink(linkId).map(mirror => [mirror.mirrorTopic, mirror]))
  return async acls => {
    const after = await status.newest()
    if (isOutage(after)) throw after.error
    const view = after.kind === 'read' ? after : before
    const later = view.kind === 'read' ? view.contents : contents
    const byName = Map.groupBy(acls, ({ resourceName }) => resourceName)
    return topic => {
      const published = fencedWritersOf(view, topic)
      const now = later.mirrorsNamed(topic).find(mirror => mirror.linkId === linkId)
      const isChanging =
        desired.mirror(linkId, topic)?.state === 'PENDING_SYNCHRONIZE' ||
        now?.state === 'PENDING_MIRROR' ||
        now?.state === 'PENDING_SETUP_FOR_RESTORE' ||
        now?.stateEpoch !== earlier.get(topic)?.stateEpoch
      if (!isChanging) return published
      const added = (byName.get(topic) ?? []).filter(acl => !desired.ownsAcl(linkId, acl))
      return [...(published ?? []), ...added.map(fenceEntryOf)]
    }
  }
}
