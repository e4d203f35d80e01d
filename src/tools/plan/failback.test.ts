/** When the way back of a plan may sync ACLs. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from '../../link/fakes/acl-notation.ts'
import { isClosed } from './failback.ts'

test('a source with an ACL on all topics counts as closed only on further evidence', () => {
  const withWildcards = (...types: string[]) => ({ acls: types.map(type => parse(`ALLOW monitor DESCRIBE ${type} *`)) })
  const denied = [{ resource: 'GROUP', name: 'billing' }] as const
  equal(isClosed(withWildcards('TOPIC'), denied), true)
  equal(isClosed(withWildcards('TOPIC', 'GROUP'), denied), false)
  equal(isClosed(withWildcards('TOPIC', 'GROUP', 'TRANSACTIONAL_ID'), denied), true)
  equal(isClosed({ acls: undefined }, denied), false)
})
