/**
 * Records the ACLs that both clusters have had, and that the link does not own. Only that record shows that an entry
 * which one cluster has was deleted on the other, also if this cluster was down at the time.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { aclText } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'
import { commonAclStateRecord, tombstone } from '../../state/records/record-codec.ts'
import { commonAclKey } from '../../state/records/state-key.ts'
import type { EngineParts } from '../engine-parts.ts'
import { isDeny } from './withheld-acls.ts'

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

/** The nodes and the peer's link. Each cluster grants them what they need there, whatever the other one grants. */
export const lockstepPrincipals = (acls: readonly AclBinding[]): Set<string> =>
  new Set(
    acls
      .filter(acl => /^__lockstep(_|_status)?$/.test(acl.resourceName) && acl.principal !== 'User:*' && !isDeny(acl))
      .map(({ principal }) => principal),
  )
