/** Which SCRAM users and client quotas the comparison names. */
import { deepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { acl, facts, topic } from '../fakes/access-facts.ts'
import type { AccessFacts, ClientQuota } from '../ports/index.ts'
import { compareUnmoved, revokedUsers } from './compare-unmoved.ts'

const acls = ['app', 'tls', 'link'].map(user => acl(`ALLOW ${user} READ TOPIC orders`))
const rules = { kind: 'acls', acls: [...acls, acl('ALLOW other READ TOPIC audit')], allowsIfNoAcl: true } as const
const UNKNOWN = { kind: 'unknown', reason: 'denied' } as const

const lines = (source: Partial<AccessFacts>, destination: Partial<AccessFacts>, name = 'orders'): string[] =>
  compareUnmoved({
    source: facts({ rules, ownPrincipals: ['User:link'], ...source }),
    destination: facts(destination),
    resources: [topic(name)],
  }).map(({ status, subject, message }) => `${status} ${subject}: ${message}`)

const scram = (users: Record<string, number[]>) => ({ scramUsers: new Map(Object.entries(users)) })

const quota = (entity: Record<string, string | null>, values: Record<string, number>): ClientQuota => ({
  entity: Object.entries(entity).map(([type, name]) => ({ type, name })),
  values: new Map(Object.entries(values)),
})

test('the users of the resources are named, and so is a user without ACLs, who may be a super user', () => {
  const source = scram({ app: [1], link: [1], other: [1], root: [2] })
  deepStrictEqual(lines(source, {}), [
    'WARNING User:app: The user has SCRAM credentials only at the source. Create them at the destination with kafka-configs.',
    'INFO User:link: The link authenticates as this user. The destination does not need it.',
    'WARNING User:root: The user has SCRAM credentials only at the source. Create them at the destination with kafka-configs.',
    'INFO User:tls: The user does not use SCRAM. Test its authentication at the destination.',
  ])
  deepStrictEqual(lines(source, scram({ app: [1], link: [1], root: [2] }), 'without-acl'), [
    'WARNING User:other: The user has SCRAM credentials only at the source. Create them at the destination with kafka-configs.',
    'INFO User:tls: The user does not use SCRAM. Test its authentication at the destination.',
  ])
})

test('credentials of another mechanism do not count', () => {
  deepStrictEqual(lines(scram({ app: [2], root: [1, 2] }), scram({ app: [1], root: [2], tls: [1], link: [1] })), [
    'WARNING User:app: The user has SCRAM-SHA-512 credentials only at the source.',
    'INFO User:root: The user has SCRAM-SHA-256 credentials only at the source.',
  ])
})

test('the quotas that apply to these users are compared, and those of other users and of the link are not', () => {
  const rate = { producer_byte_rate: 100 }
  const same = quota({ 'client-id': 'same' }, rate)
  const quotas = ['app', 'other', 'link'].map(user => quota({ 'client-id': null, user }, rate))
  const here = [same, quota({ user: null }, { consumer_byte_rate: 5 })]
  deepStrictEqual(
    lines({ quotas: [...quotas, same] }, { quotas: here }).filter(line => line.startsWith('INFO quotas')),
    [
      'INFO quotas: For the default user, consumer_byte_rate is not set at the source and 5 at the destination. Set quotas with kafka-configs.',
      'INFO quotas: For user "app" with the default client-id, producer_byte_rate is 100 at the source and not set at the destination. Set quotas with kafka-configs.',
    ],
  )
})

test('users and quotas that could not be read are unknown, and not missing', () => {
  const unread = { scramUsers: UNKNOWN, quotas: UNKNOWN }
  deepStrictEqual(
    [...lines(unread, {}), ...lines(scram({ app: [1] }), unread)],
    [
      'WARNING source: The SCRAM users of the source are unknown: denied.',
      'INFO client quotas: The client quotas of the source are unknown: denied.',
      'WARNING destination: The SCRAM users of the destination are unknown: denied.',
      'INFO client quotas: The client quotas of the destination are unknown: denied.',
    ],
  )
})

test('a user without ACLs is uncertain, and a user with ACLs that only the destination has is revoked', () => {
  const comparison = {
    source: facts({ rules, ...scram({ link: [1], root: [1] }) }),
    destination: facts(scram({ app: [1], other: [1], local: [1] })),
    resources: [topic('orders')],
  }
  deepStrictEqual(
    compareUnmoved(comparison).flatMap(({ subject, uncertain }) => (uncertain ? subject : [])),
    ['User:root'],
  )
  deepStrictEqual(
    revokedUsers(comparison).map(({ subject }) => subject),
    ['User:app'],
  )
})

test('a missing user of a topic in use blocks a cutover, unless the destination has no SCRAM users', () => {
  const statusOf = (users: Record<string, number[]>, lockout: 'FAILED' | 'INFO') =>
    compareUnmoved({
      source: facts({ rules, ...scram({ app: [1] }) }),
      destination: facts(scram(users)),
      resources: [{ ...topic('orders'), uses: ['READ'] }],
      lockout,
    })[0]?.status
  deepStrictEqual(
    [statusOf({ node: [1] }, 'FAILED'), statusOf({ node: [1] }, 'INFO'), statusOf({}, 'FAILED')],
    ['FAILED', 'WARNING', 'WARNING'],
  )
})

test('a user that only the destination has is named if everyone may read the topic', () => {
  const source = facts({ rules: { ...rules, acls: [acl('ALLOW * READ TOPIC orders')] }, ...scram({ app: [1] }) })
  const found = revokedUsers({
    source,
    destination: facts(scram({ app: [1], leaver: [1] })),
    resources: [topic('orders')],
  })
  deepStrictEqual(
    found.map(({ subject, uncertain }) => [subject, uncertain]),
    [['User:leaver', true]],
  )
})
