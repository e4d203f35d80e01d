/** Decides which ALLOW entries ACL sync withholds because a DENY that limits them is not in force on this cluster. */
import { isCidr, parseCidr } from '../../../core/cidr.ts'
import { aclOperations, aclPermissionTypes, coversName } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'

/** No client connects from this address. */
const NO_HOST = '0.0.0.0'

/** The operations whose ALLOW also allows the key. */
const impliedBy: Readonly<Record<string, readonly string[]>> = {
  DESCRIBE: ['READ', 'WRITE', 'DELETE', 'ALTER'],
  DESCRIBE_CONFIGS: ['ALTER_CONFIGS'],
}

export const isDeny = (acl: AclBinding): boolean => aclPermissionTypes[acl.permissionType] === 'DENY'

/**
 * The entry that replaces a withheld one. It matches no client, but the resource still has an ACL. Without it,
 * allow.everyone.if.no.acl.found would open the resource to every client.
 */
export const placeholderOf = (acl: AclBinding): AclBinding => ({ ...acl, host: NO_HOST })

export const isPlaceholder = (acl: AclBinding): boolean => acl.host === NO_HOST

/** True if some request matches both entries. */
export const limits = (deny: AclBinding, allow: AclBinding): boolean =>
  !isDeny(allow) &&
  sharesResource(deny, allow) &&
  (deny.principal === allow.principal || deny.principal === 'User:*' || allow.principal === 'User:*') &&
  operationsOverlap(aclOperations[deny.operation] ?? 'ALL', aclOperations[allow.operation] ?? 'ALL') &&
  (coversHost(deny.host, allow.host) || coversHost(allow.host, deny.host))

export const sharesResource = (left: AclBinding, right: AclBinding): boolean =>
  left.resourceType === right.resourceType &&
  (coversName(left, right.resourceName) || coversName(right, left.resourceName))

const operationsOverlap = (denied: string, allowed: string): boolean =>
  denied === allowed || denied === 'ALL' || allowed === 'ALL' || impliedBy[denied]?.includes(allowed) === true

/** To be safe, a CIDR block is assumed to cover any other block, and every host if it cannot be parsed. */
function coversHost(host: string, other: string): boolean {
  if (!isCidr(host)) return host === '*' || host === other
  return isCidr(other) || (parseCidr(host)?.contains(other) ?? true)
}
