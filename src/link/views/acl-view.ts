/** Describes the ACLs that a link created or deleted, and the changes that it withholds, for REST. */

import { counted } from '../../core/counted.ts'
import type { DeletedAclView, OwnedAclView, WithheldAclChangeView } from '../api/engine-api.ts'
import { aclText, aclWords } from '../ports/acl-names.ts'
import type { AclBinding } from '../ports/index.ts'
import { type OperationContext, requireLink } from '../runtime/operation-context.ts'
import type { LinkRecord } from '../state/records/link-record.ts'
import { isRefusal } from '../tasks/acls/acl-sync.ts'
import { deletedAcls } from '../tasks/acls/known-acls.ts'
import { stoppedMirrors } from '../tasks/acls/stopped-mirrors.ts'

type Context = Pick<OperationContext, 'desired' | 'destination'>

/** Sorted by resource and principal. Throws LINK_NOT_FOUND. */
export function ownedAclViews(context: Context, link: string): OwnedAclView[] {
  const { linkId } = requireLink(context, link)
  const rows = context.desired.ownedAcls(linkId).map(acl => viewOf(context, acl))
  const sortKey = (row: OwnedAclView) =>
    JSON.stringify([row.resourceType, row.resourceName, row.principal, row.operation])
  return rows.sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))
}

/** Throws LINK_NOT_FOUND. */
export const deletedAclViews = (context: Context, link: string): DeletedAclView[] =>
  deletedAcls({ ...context, linkId: requireLink(context, link).linkId })
    .sort((a, b) => a.timeMs - b.timeMs)
    .map(({ acl, timeMs }) => ({ acl: aclWords(acl), timeMs }))

/** Undefined if the changes are unknown. Throws LINK_NOT_FOUND. */
export function withheldAclChangeViews(
  context: Context & Pick<OperationContext, 'runtime'>,
  link: string,
): WithheldAclChangeView[] | undefined {
  const { linkId, mode } = requireLink(context, link)
  const runtime = context.runtime(linkId)
  const here = context.destination.acls()
  if (mode === 'SOURCE' || here.kind !== 'acls' || runtime?.configs.must('acl.sync.enable') === false) return []
  const hasStopped = stoppedMirrors(context, linkId).length > 0
  const present = new Set(here.acls.map(aclText))
  // A change that the operator has applied leaves the list at once, even if the source cannot be read.
  const changes = runtime?.withheldAclChanges.latest
    ?.filter(({ change, acl }) => present.has(aclText(acl)) === (change === 'DELETE'))
    .map(({ change, acl, topic, reason }) => ({ change, acl: aclWords(acl), mirrorTopic: topic, reason }))
  if (!hasStopped && runtime?.sides().ofLink !== 'both') return changes ?? []
  const isFailing = runtime?.task('AclSync')?.errors.some(error => !isRefusal(error))
  // Known changes stay listed while the sync does not run, but "none" is claimed only by a sync that does.
  return changes?.length === 0 && (isFailing || runtime?.configs.must('cluster.link.paused')) ? undefined : changes
}

/** It reads the link's records, so an outage of the source does not hide them. After a failover, they need no action. */
export function lostAclsText(
  context: Pick<OperationContext, 'desired' | 'runtime'>,
  { linkId, name }: LinkRecord,
): string | undefined {
  const { length } = context.desired.keptAcls(linkId).filter(({ isLost }) => isLost)
  const runtime = context.runtime(linkId)
  if (length === 0 || !runtime?.configs.must('acl.sync.enable') || runtime.sides().ofLink === 'local') return undefined
  return (
    `the source has lost its topics, and ${counted(length, 'ACL')} with them. This cluster keeps its ACLs for a failover. ` +
    `Create them at the source again, or delete the revoked ones here. For the commands, run: lockstep acl list --link ${name} --withheld`
  )
}

function viewOf({ destination }: Context, acl: AclBinding): OwnedAclView {
  const user = /^User:(.+)$/.exec(acl.principal)?.[1]
  return { ...aclWords(acl), hasLogin: user === undefined || user === '*' ? null : destination.hasLogin(user) }
}
