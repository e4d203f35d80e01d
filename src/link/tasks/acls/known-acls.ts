/**
 * Records the ACLs that both clusters have had, and that the link does not own. Only that record shows that an entry
 * which one cluster has was deleted on the other, also if this cluster was down at the time. It also records the ACLs
 * that the source no longer has.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { aclText } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'
import type { KeptAclRecord } from '../../state/records/kept-acl-record.ts'
import { commonAclStateRecord, keptAclStateRecord, tombstone } from '../../state/records/record-codec.ts'
import { commonAclKey, keptAclKey } from '../../state/records/state-key.ts'
import type { EngineParts } from '../engine-parts.ts'

interface Parts extends Pick<EngineParts, 'desired' | 'linkChanges'> {
  readonly linkId: Uuid
}

/** ACLs that are created, deleted or recorded in one step. */
const AT_ONCE = 1000

export function* portions(acls: readonly AclBinding[]): Generator<AclBinding[]> {
  for (let from = 0; from < acls.length; from += AT_ONCE) yield acls.slice(from, from + AT_ONCE)
}

export async function recordCommon(
  { desired, linkChanges, linkId }: Parts,
  acls: readonly AclBinding[],
): Promise<void> {
  for (const portion of portions(acls.filter(acl => !desired.isCommonAcl(linkId, acl))))
    await linkChanges.append(
      linkId,
      portion.map(acl => commonAclStateRecord({ linkId, acl })),
    )
}

/** Call this once neither cluster has the entries, so that a later grant counts as new. */
export async function forgetCommon({ linkChanges, linkId }: Parts, acls: readonly AclBinding[]): Promise<void> {
  for (const portion of portions(acls))
    await linkChanges.append(
      linkId,
      portion.map(acl => tombstone(commonAclKey(linkId, aclText(acl)))),
    )
}

export async function recordKept(
  { linkChanges, linkId, clock }: Parts & Pick<EngineParts, 'clock'>,
  acls: readonly AclBinding[],
  { isLost }: Pick<KeptAclRecord, 'isLost'>,
): Promise<void> {
  for (const portion of portions(acls))
    await linkChanges.append(
      linkId,
      portion.map(acl => keptAclStateRecord({ linkId, acl, isLost, timeMs: clock.nowMs() })),
    )
}

export async function forgetKept({ linkChanges, linkId }: Parts, acls: readonly AclBinding[]): Promise<void> {
  for (const portion of portions(acls))
    await linkChanges.append(
      linkId,
      portion.map(acl => tombstone(keptAclKey(linkId, aclText(acl)))),
    )
}

/** The record precedes the deletion, which the cluster may have refused. */
export function deletedAcls({
  desired,
  destination,
  linkId,
}: Omit<Parts, 'linkChanges'> & Pick<EngineParts, 'destination'>): KeptAclRecord[] {
  const here = destination.acls()
  const present = new Set(here.kind === 'acls' ? here.acls.map(aclText) : [])
  return desired.keptAcls(linkId).filter(({ acl, isLost }) => !isLost && !present.has(aclText(acl)))
}
