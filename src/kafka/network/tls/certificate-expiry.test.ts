/** Which certificate of a key store and a trust store decides their expiry. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { expiryMsOf } from './certificate-expiry.ts'
import { makeCertificate, type TestIdentity } from './fakes/test-certificates.ts'

const make = (days: number, issuer?: TestIdentity) =>
  makeCertificate({ name: [['CN', `of ${days} days`]], days, isAuthority: true, ...(issuer && { issuer }) })

function daysOf(chain: TestIdentity[], trusted: TestIdentity[]) {
  const [cert, ca] = [chain, trusted].map(all => all.map(({ certificate }) => certificate).join(''))
  return Math.round(((expiryMsOf({ cert, ca }) ?? 0) - Date.now()) / 86_400_000)
}

test('an intermediate and the issuer in use count, but an unused authority does not', () => {
  const [root, expired, lasting] = [make(20), make(-1), make(3000)]
  const intermediate = make(5, root)
  const trusted = [expired, root, lasting]
  deepEqual(
    [daysOf([make(100, intermediate), intermediate], []), daysOf([make(100, root)], trusted), daysOf([], trusted)],
    [5, 20, 3000],
  )
})
