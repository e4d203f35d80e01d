/** Which entries are in the scope of a link, and how they are narrowed. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { AclPattern, AclPermission } from '../../../broker/metadata/acl.ts'
import { AclOperation, AclResource } from '../../../broker/metadata/authorizer.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { parse } from '../../fakes/acl-notation.ts'
import { aclsInScope, linkOnlyPrincipals } from './acl-scope.ts'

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

const filter = (filterType: string, text: string) => ({
  filterType,
  patternType: text.startsWith('/') ? 'REGEX' : text.length > 1 && text.endsWith('*') ? 'PREFIXED' : 'LITERAL',
  name: text === '*' ? text : text.replace(/^\/|\*$/g, ''),
})

for (const [included, excluded, atSource, expected] of [
  ['shop.* web', '', 'ALLOW *', 'ALLOW shop.*, ALLOW web, ALLOW manual'],
  ['shop.* web', '', 'ALLOW s*, ALLOW shop.a*, ALLOW hr.*', 'ALLOW shop.*, ALLOW shop.a*'],
  ['*', '', 'ALLOW *, DENY s*', 'ALLOW *, DENY s*'],
  ['*', 'hr.*', 'ALLOW *, ALLOW shop.*, ALLOW hr.a*', 'ALLOW shop.a, ALLOW manual, ALLOW shop.*'],
  ['shop.*', 'shop.secret', 'ALLOW shop.*', 'ALLOW shop.a'],
  ['shop.*', '/.*secret', 'ALLOW shop.*', 'ALLOW shop.a'],
  ['/shop\\..+', '', 'ALLOW *', 'ALLOW shop.a, ALLOW manual'],
  // The prefix also matches topics that have no mirror yet.
  ['shop.*', 'shop.secret', 'ALLOW shop.b*, DENY s*', 'ALLOW shop.b*, DENY shop.a, DENY shop.b*'],
] as const)
  test(`with the selection ${included} without "${excluded}", ${atSource} becomes ${expected}`, () => {
    const filtersOf = (type: string, texts: string) =>
      texts.split(' ').flatMap(text => (text ? filter(type, text) : []))
    const topicFilters = [...filtersOf('INCLUDE', included), ...filtersOf('EXCLUDE', excluded)]
    const configs = new LinkConfigs(new Map([['auto.create.mirror.topics.filters', JSON.stringify({ topicFilters })]]))
    const acls = (texts: string) => texts.split(', ').map(text => parse(text.replace(' ', ' app READ TOPIC ')))
    deepEqual(aclsInScope(acls(atSource), { configs, mirrored: ['shop.a', 'manual'], users: [] }), acls(expected))
  })
