/** Builds the hints for a permission that the source denies. A DENY overrides every grant, so each considers both. */

import { listed } from '../../../core/listed.ts'
import { FIRST_ACL_WARNING } from '../../../core/vocabulary/first-acl-warning.ts'
import { aclOperations, aclPermissionTypes, aclResourceTypes, coversName, formatAcl } from '../../ports/acl-names.ts'
import type { AclBinding, SourceCluster } from '../../ports/index.ts'

/** For an unknown cause. `permissions`: for example, `READ on the source topic`. */
export const grantHint = (permissions: string): string =>
  `Grant the link's principal ${permissions}, or remove a DENY ACL that overrides the grant. ${FIRST_ACL_WARNING}.`

/**
 * Reads the source's ACLs, and resolves to a function that gives the hint for topics on which `operation` is denied.
 * It names the DENY ACLs that are sure to bind the link. Never rejects.
 */
export async function denialHints(
  source: SourceCluster,
  operation: 'READ' | 'WRITE',
  signal?: AbortSignal,
): Promise<(topics: readonly string[]) => string> {
  const denies = await source.whileResponding(() => ownDenies(source, operation, signal)).catch(() => [])
  return topics => {
    const causes = topics.map(topic => denies.filter(acl => coversName(acl, topic)))
    const named = [...new Set(causes.flat())].map(formatAcl)
    const others = topics.filter((_, index) => causes[index]?.length === 0)
    if (named.length === 0) return grantHint(`${operation} on the source topic${topics.length === 1 ? '' : 's'}`)
    const removal = `No grant overrides a DENY. To give the link access, remove from the source: ${listed(named)}.`
    return others.length === 0 ? removal : `${removal} ${grantHint(`${operation} on ${listed(others)}`)}`
  }
}

/** The link does not know the address that the source sees, so it cannot tell whether a DENY for one host binds it. */
async function ownDenies(source: SourceCluster, operation: string, signal?: AbortSignal): Promise<AclBinding[]> {
  const [found, users] = await Promise.all([source.describeAcls(signal), source.admin.ownUserNames()])
  const principals = ['*', ...users].map(user => `User:${user}`)
  return (found.kind === 'acls' ? found.acls : []).filter(
    acl =>
      aclPermissionTypes[acl.permissionType] === 'DENY' &&
      aclResourceTypes[acl.resourceType] === 'TOPIC' &&
      [operation, 'ALL'].includes(aclOperations[acl.operation] ?? '') &&
      principals.includes(acl.principal) &&
      acl.host === '*',
  )
}
