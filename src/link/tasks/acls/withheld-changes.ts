/**
 * Selects the changes at the source that ACL sync withholds for the sake of stopped mirrors or of the primary side,
 * and the changes that without them would grant access that neither cluster grants now.
 */

import { formatAcl } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'
import type { StoppedMirrorAccess } from './stopped-mirror-access.ts'
import { isDeny, limits } from './withheld-acls.ts'

export interface WithheldChange {
  readonly change: 'CREATE' | 'DELETE'
  readonly acl: AclBinding
  /** One of the writable topics that the change is withheld for. */
  readonly topic: string
  readonly reason: string
  /** The operator need not apply the change here, for example because it is the standby that differs. */
  readonly isUnlisted?: true
}

/** Returns the change if it does not come from the entry's primary side. */
export type AclDirection = (change: WithheldChange['change'], acl: AclBinding) => WithheldChange | undefined

/** The result of a link's last comparison on this node. It is not stored, because every round derives it again. */
export interface WithheldChanges {
  /** Undefined until this node, as the link coordinator, has read the source's ACLs. */
  latest: readonly WithheldChange[] | undefined
}

const ALLOW = 3

/** `missing`: the entries that the source has and this cluster lacks. DENY entries come first in the result. */
export function withheldCreations(
  access: StoppedMirrorAccess,
  missing: readonly AclBinding[],
  direction: AclDirection,
): WithheldChange[] {
  const asFirstAcl = (acl: AclBinding): WithheldChange | undefined => {
    const topic = access.closedBy(acl)
    if (topic === undefined) return undefined
    const reason = `It would be the first ACL on an open resource, and could lock out clients of the stopped mirror "${topic}".`
    return { change: 'CREATE', acl, topic, reason }
  }
  const denies = missing
    .filter(isDeny)
    .flatMap(acl => reducing('CREATE', acl, access) ?? direction('CREATE', acl) ?? asFirstAcl(acl) ?? [])
  const allows = missing
    .filter(acl => !isDeny(acl))
    .flatMap(acl => {
      const deny = denies.find(withheld => limits(withheld.acl, acl))
      return direction('CREATE', acl) ?? (deny ? dependent('CREATE', acl, deny) : (asFirstAcl(acl) ?? []))
    })
  return [...denies, ...allows]
}

/** `surplus`: the entries of this cluster that the link would delete. ALLOW entries come first in the result. */
export function withheldDeletions(
  access: StoppedMirrorAccess,
  surplus: readonly AclBinding[],
  creations: readonly WithheldChange[],
  direction: AclDirection,
): WithheldChange[] {
  const allows = surplus
    .filter(acl => !isDeny(acl))
    .flatMap(acl => reducing('DELETE', acl, access) ?? direction('DELETE', acl) ?? [])
  const newDenies = creations.filter(({ acl }) => isDeny(acl))
  const denies = surplus.filter(isDeny).flatMap(deny => {
    // A DENY stays while it limits an ALLOW that stays, or while the DENY that replaces it is withheld.
    const overlaps = ({ acl }: WithheldChange): boolean => limits(deny, { ...acl, permissionType: ALLOW })
    const cause = allows.find(overlaps) ?? newDenies.find(overlaps)
    return cause ? dependent('DELETE', deny, cause) : (direction('DELETE', deny) ?? [])
  })
  return [...allows, ...denies]
}

function reducing(
  change: WithheldChange['change'],
  acl: AclBinding,
  access: StoppedMirrorAccess,
): WithheldChange | undefined {
  const topic = access.governedBy(acl)
  if (topic === undefined) return undefined
  return { change, acl, topic, reason: `It could reduce access to the stopped mirror "${topic}".` }
}

const dependent = (change: WithheldChange['change'], acl: AclBinding, cause: WithheldChange): WithheldChange => ({
  change,
  acl,
  topic: cause.topic,
  reason: `It would grant too much while the ${cause.change === 'CREATE' ? 'creation' : 'deletion'} of ${formatAcl(cause.acl)} is withheld.`,
})
