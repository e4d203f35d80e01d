/** The names of the numeric codes in ACLs, as Kafka's tools write them. Filters and listings use them. */

import type { AclWords } from '../../core/acl-command.ts'
import type { AclBinding } from './acl-ports.ts'

/** ANY is valid only in filters. */
export const aclResourceTypes: Readonly<Record<number, string>> = {
  1: 'ANY',
  2: 'TOPIC',
  3: 'GROUP',
  4: 'CLUSTER',
  5: 'TRANSACTIONAL_ID',
  6: 'DELEGATION_TOKEN',
  7: 'USER',
}

export const aclPatternTypes: Readonly<Record<number, string>> = { 1: 'ANY', 3: 'LITERAL', 4: 'PREFIXED' }

export const aclOperations: Readonly<Record<number, string>> = {
  1: 'ANY',
  2: 'ALL',
  3: 'READ',
  4: 'WRITE',
  5: 'CREATE',
  6: 'DELETE',
  7: 'ALTER',
  8: 'DESCRIBE',
  9: 'CLUSTER_ACTION',
  10: 'DESCRIBE_CONFIGS',
  11: 'ALTER_CONFIGS',
  12: 'IDEMPOTENT_WRITE',
  13: 'CREATE_TOKENS',
  14: 'DESCRIBE_TOKENS',
  15: 'TWO_PHASE_COMMIT',
}

export const aclPermissionTypes: Readonly<Record<number, string>> = { 1: 'ANY', 2: 'DENY', 3: 'ALLOW' }

/** The wildcard of every numeric field of a filter. */
export const ANY = 1

/** The identity of a binding as text, for map keys and for the key of its state record. */
export const aclText = (acl: AclBinding): string =>
  JSON.stringify([
    acl.resourceType,
    acl.patternType,
    acl.resourceName,
    acl.principal,
    acl.host,
    acl.operation,
    acl.permissionType,
  ])

/** Formats an entry for an error message. */
export const formatAcl = (acl: AclBinding): string =>
  `${aclPermissionTypes[acl.permissionType]} ${aclOperations[acl.operation]} for ${acl.principal} from ${acl.host} ` +
  `on ${aclResourceTypes[acl.resourceType]} '${acl.resourceName}'`

export const coversName = (
  { patternType, resourceName }: Pick<AclBinding, 'patternType' | 'resourceName'>,
  name: string,
): boolean =>
  aclPatternTypes[patternType] === 'PREFIXED'
    ? name.startsWith(resourceName)
    : resourceName === '*' || resourceName === name

export function aclWords(acl: AclBinding): AclWords {
  const word = (words: Readonly<Record<number, string>>, number: number) => words[number] ?? String(number)
  return {
    resourceType: word(aclResourceTypes, acl.resourceType),
    resourceName: acl.resourceName,
    patternType: word(aclPatternTypes, acl.patternType),
    principal: acl.principal,
    host: acl.host,
    operation: word(aclOperations, acl.operation),
    permission: word(aclPermissionTypes, acl.permissionType),
  }
}
