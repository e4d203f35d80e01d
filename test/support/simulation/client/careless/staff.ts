/** The users of one history with administrators, and the rules that each of them can get. */
import type { Rule } from '../../../careless/access-law.ts'
import { pick } from '../../../scenarios/chance.ts'
import type { Administration } from './plan.ts'

/** Both clusters have these topics, and the link selects neither. */
export const OTHER_TOPICS = ['hr.salaries', 'shopfloor.shifts'] as const
/** Its owner may delete it, and then revokes its only reader. */
export const RETIRED = { topic: 'shop.payments', user: 'refunds' } as const

type Grant = readonly [Rule['operation'], Rule['resource'], pattern: string]

const GRANTS: Readonly<Record<string, readonly Grant[]>> = {
  reporting: [
    ['READ', 'TOPIC', '*'],
    ['READ', 'GROUP', '*'],
  ],
  search: [
    ['READ', 'TOPIC', 'shop*'],
    ['READ', 'GROUP', 'shop-web'],
  ],
  checkout: [
    ['ALL', 'TOPIC', 'shop.*'],
    ['READ', 'GROUP', 'shop-*'],
  ],
  support: [
    ['READ', 'TOPIC', 'shop.orders'],
    ['READ', 'GROUP', 'shop-web'],
  ],
  // An ACL on the nodes' prefix does not make the user of `tail produce` a node.
  replay: [
    ['READ', 'TOPIC', 'shop.orders'],
    ['WRITE', 'TOPIC', 'shop.orders'],
    ['READ', 'GROUP', 'shop-web'],
    ['WRITE', 'TRANSACTIONAL_ID', '__lockstep*'],
  ],
  [RETIRED.user]: [['READ', 'TOPIC', RETIRED.topic]],
}

const USER_SHARE = 0.5

/** The oracle sees a change arrive only by its effect, so each user always gets the same rules. */
export interface User {
  readonly name: string
  readonly grants: readonly Rule[]
  /** It takes `shop.orders` away again. */
  readonly deny: Rule | undefined
}

export const allow = (user: string, [operation, resource, pattern]: Grant): Rule => ({
  user,
  kind: 'ALLOW',
  operation,
  resource,
  pattern,
})

/** With `hostBound`, the grants apply only to the first of these hosts. */
export const HOSTS = ['10.0.0.1', '10.0.0.2'] as const

/** A DENY for all users would keep the nodes out. */
const EVERYONE: User = { name: '*', grants: [allow('*', ['READ', 'TOPIC', 'shop.o*'])], deny: undefined }

export function drawUsers(plan: Administration): User[] {
  const { random } = plan
  const from = plan.is('hostBound') && { host: HOSTS[0] }
  const users = Object.entries(GRANTS)
    .filter(() => random() < USER_SHARE)
    .map(([name, grants]): User => {
      const pattern = pick(['shop.orders', 'shop.orders', 'shop.o*', '*'], random)
      const deny: Rule = { ...allow(name, [pick(['READ', 'ALL'], random), 'TOPIC', pattern]), kind: 'DENY' }
      const rules = grants.map(grant => ({ ...allow(name, grant), ...from }))
      return { name, grants: rules, deny: name === RETIRED.user ? undefined : deny }
    })
  // The public grant would hide from the oracle whether another grant on that topic has arrived.
  const isPublic = plan.is('publicTopic') && !plan.is('sitePrincipals')
  return isPublic ? [EVERYONE, ...users.filter(({ name }) => name === RETIRED.user)] : users
}
