/** ACLs of a source that only keep clients out of its mirrors. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { fenceAllowOf } from '../../ports/index.ts'
import { withoutFenceAcls } from './fence-acls.ts'

const acl = (change: object = {}) => ({
  resourceType: 2,
  resourceName: 'mirror',
  patternType: 3,
  principal: 'User:*',
  host: '*',
  operation: 4,
  permissionType: 2,
  ...change,
})

test('the ACLs of a fence are left out where the topic is a mirror, and nothing else', () => {
  const fence = [acl(), acl({ operation: 2, permissionType: 3 }), acl({ principal: 'User:app' })]
  const own = [
    acl({ resourceName: 'plain' }),
    acl({ principal: 'User:alice' }),
    acl({ operation: 3, permissionType: 3 }),
    acl({ principal: 'User:app', operation: 2, permissionType: 3 }),
    acl({ patternType: 4 }),
    acl({ resourceType: 3 }),
    acl({ host: '10.0.0.1' }),
  ]
  deepEqual(
    withoutFenceAcls([...fence, ...own], topic => (topic === 'mirror' ? ['User:app'] : undefined)),
    own,
  )
})

test('the ALLOW entries of a fence are left out if the source names them', () => {
  const allow = (principal: string, operation: number) => acl({ principal, operation, permissionType: 3 })
  const own = [allow('User:node', 3), allow('User:app', 2)]
  const named = ['User:*', 'User:node'].map(fenceAllowOf)
  deepEqual(
    withoutFenceAcls([allow('User:*', 3), allow('User:node', 2), ...own], () => named),
    own,
  )
})
