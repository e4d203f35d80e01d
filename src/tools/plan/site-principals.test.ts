/** A plan lists a principal as one site's only if the other site has its counterpart. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { acl } from '../../link/fakes/access-facts.ts'
import { sitePrincipals } from './site-principals.ts'

const appOf = (user: string): string[] => [`ALLOW ${user} READ TOPIC shop.*`, `ALLOW ${user} READ GROUP billing`]

function found(atSource: readonly string[], atDestination: readonly string[]): ReturnType<typeof sitePrincipals> {
  const plan = {
    request: { purpose: 'disaster-recovery' },
    syncsAcls: true,
    source: { acls: atSource.map(acl), selected: [{ name: 'shop.orders' }] },
    destination: { acls: atDestination.map(acl) },
  }
  return sitePrincipals(plan as unknown as Parameters<typeof sitePrincipals>[0])
}

test('principals with the same permissions are paired, unless both sites know them', () => {
  const atSource = [...appOf('east'), ...appOf('both'), 'ALLOW writer WRITE TOPIC shop.orders']
  deepEqual(found(atSource, [...appOf('west'), ...appOf('both')]), { paired: ['User:east', 'User:west'], others: [] })
})

test("the standby's analyst is no counterpart of an application, and its tools are not mentioned", () => {
  const atDestination = ['ALLOW analyst READ TOPIC shop.*', 'ALLOW monitor DESCRIBE TOPIC *']
  deepEqual(found(appOf('app'), atDestination), { paired: [], others: ['User:app', 'User:analyst'] })
})
