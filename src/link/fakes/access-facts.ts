/** Short forms of the facts that the comparison of access takes. */
import { AclPattern, AclPermission, ALL_OPERATIONS } from '../../broker/metadata/acl.ts'
import {
  AclOperation,
  type AclOperationName,
  AclResource,
  type AclResourceName,
} from '../../broker/metadata/authorizer.ts'
import type { UsedResource } from '../comparison/compare-access.ts'
import type { AccessFacts, AclBinding } from '../ports/index.ts'

/** From `ALLOW app READ TOPIC orders`. A name such as `ord*` is a prefix. */
export function acl(text: string): AclBinding {
  const [permission, user, operation, type, name = ''] = text.split(' ')
  const isPrefixed = name.length > 1 && name.endsWith('*')
  return {
    resourceType: AclResource[type as AclResourceName],
    resourceName: isPrefixed ? name.slice(0, -1) : name,
    patternType: isPrefixed ? AclPattern.PREFIXED : AclPattern.LITERAL,
    principal: `User:${user}`,
    host: '*',
    operation: operation === 'ALL' ? ALL_OPERATIONS : AclOperation[operation as AclOperationName],
    permissionType: permission === 'DENY' ? AclPermission.DENY : AclPermission.ALLOW,
  }
}

export const facts = (given: Partial<AccessFacts>): AccessFacts => ({
  rules: { kind: 'no-authorizer' },
  scramUsers: new Map(),
  quotas: [],
  ownPrincipals: [],
  usesIam: false,
  ...given,
})

export const topic = (name: string, ...uses: UsedResource['uses']): UsedResource => ({
  type: 'TOPIC',
  sourceName: name,
  name,
  uses,
})

export const group = (name: string, ...uses: UsedResource['uses']): UsedResource => ({
  ...topic(name, ...uses),
  type: 'GROUP',
})
