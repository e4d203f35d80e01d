/** Tests which ALLOW entries a DENY limits. */
import { strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { AclBinding } from '../../ports/index.ts'
import { limits } from './withheld-acls.ts'

const allow: AclBinding = {
  resourceType: 2,
  resourceName: 'orders',
  patternType: 3,
  principal: 'User:app',
  host: '*',
  operation: 3,
  permissionType: 3,
}
const deny: AclBinding = { ...allow, host: '10.0.0.0/8', permissionType: 2 }

test('a DENY limits an ALLOW if resource, principal, operation and host all overlap', () => {
  const cases: readonly (readonly [Partial<AclBinding>, Partial<AclBinding>, boolean])[] = [
    [{}, { resourceName: '*' }, true],
    [{}, { resourceName: 'ord', patternType: 4 }, true],
    [{ resourceName: 'ord', patternType: 4 }, {}, true],
    [{}, { resourceName: 'orders-', patternType: 4 }, false],
    [{}, { resourceType: 3 }, false],
    [{}, { principal: 'User:*' }, true],
    [{ principal: 'User:*' }, {}, true],
    [{}, { principal: 'User:other' }, false],
    [{}, { operation: 2 }, true],
    [{ operation: 8 }, {}, true],
    [{}, { operation: 8 }, false],
    [{}, { host: '10.9.9.9' }, true],
    [{}, { host: '11.0.0.0' }, false],
  ]
  for (const [ofDeny, ofAllow, expected] of cases)
    strictEqual(limits({ ...deny, ...ofDeny }, { ...allow, ...ofAllow }), expected, JSON.stringify([ofDeny, ofAllow]))
})
