/** The users of one history with administrators, and the rules that each of them can get. */
import type { Random } from '../../../../../src/core/async/random.ts'
import type { Rule } from '../../../careless/access-law.ts'
import { pick } from '../../../scenarios/chance.ts'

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

export function drawUsers(random: Random): User[] {
  return Object.entries(GRANTS)
    .filter(() => random() < USER_SHARE)
    .map(([name, grants]) => {
      const pattern = pick(['shop.orders', 'shop.orders', 'shop.o*', '*'], random)
      const deny: Rule = { ...allow(name, [pick(['READ', 'ALL'], random), 'TOPIC', pattern]), kind: 'DENY' }
      return { name, grants: grants.map(grant => allow(name, grant)), deny: name === RETIRED.user ? undefined : deny }
    })
}
