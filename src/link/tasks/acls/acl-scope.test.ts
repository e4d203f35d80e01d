/** Which principals of a link serve only Lockstep, so that their ACLs are neither synced nor compared. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { AclPattern, AclPermission } from '../../../broker/metadata/acl.ts'
import { AclOperation, AclResource } from '../../../broker/metadata/authorizer.ts'
import { linkOnlyPrincipals } from './acl-scope.ts'

const allow = (type: keyof typeof AclResource, resourceName: string, operation: keyof typeof AclOperation) => ({
  resourceType: AclResource[type],
  resourceName,
  patternType: resourceName === '*' ? AclPattern.LITERAL : AclPattern.PREFIXED,
  principal: 'User:link',
  host: '*',
  operation: AclOperation[operation],
  permissionType: AclPermission.ALLOW,
})

// A synced grant on `*` would be the first ACL of every topic at a destination that allows access without one.
test("a link's principal may also be that of the nodes at the source, but not that of an application", () => {
  const writes = [allow('TOPIC', '*', 'READ'), allow('TOPIC', '*', 'WRITE'), allow('GROUP', '*', 'READ')]
  const isOwn = (acls: typeof writes): boolean => linkOnlyPrincipals(['link'], acls, false).has('User:link')
  equal(isOwn(writes), false)
  equal(isOwn([...writes, allow('TRANSACTIONAL_ID', 'billing', 'WRITE')]), false)
  equal(isOwn([...writes, allow('TRANSACTIONAL_ID', '__lockstep', 'WRITE')]), true)
})
