/** The comparison of access: against the authorizer for random ACLs, and rule by rule. */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { AclOperation, type AclOperationName, AclResource } from '../../broker/metadata/authorizer.ts'
import {
  arbitraryAcl,
  arbitraryRequester,
  imageWithAcls,
  numberedAcl,
} from '../../broker/metadata/fakes/random-acls.ts'
import { StandardAuthorizer } from '../../broker/metadata/standard-authorizer.ts'
import { fc } from '../../core/fakes/fast-check.ts'
import { operationWord } from '../../core/shell-words.ts'
import { acl, facts, group, topic } from '../fakes/access-facts.ts'
import type { AccessFacts, AclBinding } from '../ports/index.ts'
import { type AccessComparison, compareAccess } from './compare-access.ts'
import { allowed, EffectiveAccess, namesOf } from './effective-access.ts'

const NO_AUTHORIZER = facts({ rules: { kind: 'no-authorizer' } })

const cluster = (allowsIfNoAcl: boolean | undefined, ...acls: readonly AclBinding[]): AccessFacts =>
  facts({ rules: { kind: 'acls', acls, allowsIfNoAcl } })

const compare = (source: AccessFacts, destination: AccessFacts, more: Partial<AccessComparison> = {}) =>
  compareAccess({
    source,
    destination,
    resources: [topic('orders')],
    groupPrefix: '',
    lockout: 'FAILED',
    aclsCommand: 'kafka-acls',
    ...more,
  })

const lines = (...given: Parameters<typeof compare>): string =>
  compare(...given)
    .map(({ status, message }) => `${status} ${message}`)
    .join('\n')

const arbitraryCluster = fc.record({
  acls: fc.array(
    arbitraryAcl.map(one => ({ ...one, resourceType: AclResource.TOPIC })),
    { maxLength: 12 },
  ),
  allowIfNoAcl: fc.boolean(),
})
const TOPIC_OPERATIONS = Object.keys(AclOperation).filter(name => !/CLUSTER|IDEMPOTENT|TOKENS|PHASE/.test(name))

function authorized({ acls, allowIfNoAcl }: { acls: AclBinding[]; allowIfNoAcl: boolean }) {
  const image = imageWithAcls(acls.map(numberedAcl))
  const authorizer = new StandardAuthorizer({ superUsers: new Set(), allowIfNoAcl })
  return (requester: { principal: string; host: string }): AclOperationName[] =>
    (TOPIC_OPERATIONS as AclOperationName[]).filter(operation =>
      authorizer.allows(image, requester, { operation, resource: 'TOPIC', name: 'abc' }),
    )
}

test('the effective access is what the authorizer decides', async () => {
  const property = fc.property(arbitraryCluster, arbitraryRequester, (given, requester) => {
    const access = new EffectiveAccess({ kind: 'acls', acls: given.acls, allowsIfNoAcl: given.allowIfNoAcl })
    const names = namesOf(allowed(access.to('TOPIC', 'abc'), requester))
    deepStrictEqual(
      names.filter(name => TOPIC_OPERATIONS.includes(name)),
      authorized(given)(requester),
    )
  })
  await fc.assert(property, { numRuns: 500 })
})

test('every loss and gain that the authorizer shows is reported, and equal clusters differ in nothing', async () => {
  const seen = { lost: 0, gained: 0 }
  const property = fc.property(arbitraryCluster, arbitraryCluster, arbitraryRequester, (there, here, requester) => {
    const [source, destination] = [there, here].map(({ acls, allowIfNoAcl }) => cluster(allowIfNoAcl, ...acls))
    ok(source && destination)
    const resources = [topic('abc')]
    const isBlocked = /denies all writes/.test(lines(source, source, { resources }))
    if (isBlocked) return
    strictEqual(lines(source, source, { resources }), '')
    const text = lines(source, destination, { resources })
    const [before, after] = [authorized(there)(requester), authorized(here)(requester)]
    const reports = (verb: string, operation: string): boolean =>
      new RegExp(`(${requester.principal}|User:\\*)( from \\S+)? ${verb} [\\w, ]*${operationWord(operation)}\\b`).test(
        text,
      )
    const isOpen =
      new EffectiveAccess({ ...there, kind: 'acls', allowsIfNoAcl: there.allowIfNoAcl }).to('TOPIC', 'abc').kind ===
      'open'
    // Describe is not named beside an operation that implies it.
    for (const operation of before.filter(name => !after.includes(name) && name !== 'DESCRIBE')) {
      seen.lost++
      if (!isOpen) ok(reports('loses', operation), `${operation}\n${text}`)
      else if (operation === 'READ' || operation === 'WRITE')
        ok(reports('loses', operation) || /need no ACL/.test(text), text)
    }
    for (const operation of after.filter(name => !before.includes(name) && name !== 'DESCRIBE')) {
      seen.gained++
      ok(reports('gains', operation) || /Every client gains/.test(text), `${operation}\n${text}`)
    }
  })
  await fc.assert(property, { numRuns: 1000 })
  ok(seen.lost > 100 && seen.gained > 100, JSON.stringify(seen))
})

test('different ACLs with the same effect are no difference', () => {
  const source = cluster(false, acl('ALLOW app READ TOPIC ord*'), acl('ALLOW app DESCRIBE TOPIC orders'))
  strictEqual(lines(source, cluster(true, acl('ALLOW app READ TOPIC *'))), '')
  strictEqual(lines(cluster(true), NO_AUTHORIZER), '')
  strictEqual(lines(NO_AUTHORIZER, cluster(false, acl('ALLOW * READ TOPIC *'), acl('ALLOW * WRITE TOPIC *'))), '')
})

test('a resource that needs no ACL at the source, and admits no client at the destination, is a lockout', () => {
  const nodes = { ...cluster(false, acl('ALLOW nodes ALL TOPIC *')), ownPrincipals: ['User:nodes'] }
  for (const source of [cluster(true), NO_AUTHORIZER])
    for (const destination of [cluster(false), nodes, cluster(true, acl('ALLOW monitor DESCRIBE TOPIC *'))])
      match(
        lines(source, destination),
        /^FAILED .* topic orders, but the destination allows no client to Read or Write\..*--allow-lockout\.$/,
      )
  match(lines(cluster(true), cluster(false), { lockout: 'INFO' }), /^INFO [^\n]*access\.$/)
  match(lines(cluster(true), { ...cluster(false), usesIam: true }), /^WARNING .*\nINFO .*IAM identities .* unknown/)
  match(lines(cluster(true), { ...cluster(false), admitsAnonymous: true }), /^WARNING [^\n]*$/)
  strictEqual(lines(cluster(false), cluster(false)), '')
})

test('only what clients are known to do makes a lockout certain', () => {
  const readers = cluster(false, acl('ALLOW app READ TOPIC orders'))
  match(lines(cluster(true), readers), /^INFO .*allows only User:app to Read or Write\./)
  match(lines(cluster(true), readers, { resources: [topic('orders', 'WRITE')] }), /^FAILED .*no client to Write\./)
  const readOnly = cluster(true, acl('ALLOW * ALL TOPIC orders'), acl('DENY * WRITE TOPIC orders'))
  match(lines(cluster(true), readOnly), /^WARNING .*no client to Write\..*remove the DENY for User:\*\.$/)
  match(
    lines(cluster(true), readers, { resources: [group('live', 'READ'), group('abandoned')] }),
    /^FAILED .*group live,.*\nWARNING .*group abandoned,/,
  )
})

test('a wildcard grant at the destination does not show that the applications have access', () => {
  match(lines(cluster(true), cluster(false, acl('ALLOW ui ALL TOPIC *'))), /^WARNING .*allows only User:ui to /)
})

test('the commands name each closed resource literally, and no resource that may be open', () => {
  const resources = [topic('orders'), topic('-x'), group("it's $HOME", 'READ'), group('*', 'READ')]
  const start = `kafka-acls --add --allow-principal "\${PRINCIPAL:?}" --operation Read`
  const commandsAt = (destination: AccessFacts) =>
    compare(cluster(true), destination, { resources }).flatMap(({ commands = [] }) => commands)
  deepStrictEqual(commandsAt(cluster(false)), [
    `${start} --operation Write --topic=-x --topic orders`,
    `${start} --group 'it'\\''s $HOME'`,
  ])
  for (const allowsIfNoAcl of [true, undefined])
    deepStrictEqual(commandsAt(cluster(allowsIfNoAcl, acl('ALLOW other DESCRIBE TOPIC ord*'))), [
      `${start} --operation Write --topic orders`,
    ])
})

test('what could not be read is reported where it decides the result', () => {
  const unreadable = facts({ rules: { kind: 'unknown', reason: 'timeout' } })
  match(lines(unreadable, NO_AUTHORIZER), /^WARNING Who may use the source is unknown.*timeout\.$/)
  match(lines(NO_AUTHORIZER, unreadable), /^WARNING Who may use the destination is unknown/)
  const uncovered = cluster(undefined, acl('ALLOW app READ TOPIC audit'))
  match(lines(uncovered, cluster(false)), /^WARNING The source has no ACL .*--source-allows-everyone\.$/)
  match(lines(cluster(undefined), cluster(true)), /^INFO Every client may use .* is unknown/)
  match(lines(cluster(true), cluster(undefined)), /^WARNING .* at the destination is unknown/)
  const covered = cluster(undefined, acl('ALLOW app READ TOPIC *'))
  strictEqual(lines(covered, covered), '')
  const withGroup = cluster(false, acl('ALLOW app READ TOPIC *'), acl('ALLOW app READ GROUP billing'))
  match(lines(withGroup, covered), /^WARNING Who may use the group billing at the destination is unknown[^\n]*$/)
})

test("a lockout fails without the source's default, if the topic is in use or the source has no ACLs", () => {
  const failed = /^FAILED The source has no ACL .*--allow-lockout\. .*--source-allows-everyone\.$/
  match(lines(cluster(undefined), cluster(false)), failed)
  const uncovered = cluster(undefined, acl('ALLOW app READ TOPIC audit'))
  const resources = [{ ...topic('orders'), uses: ['WRITE'] as const }]
  match(lines(uncovered, cluster(false), { resources }), failed)
  match(lines(uncovered, cluster(false), { resources, lockout: 'INFO' }), /^INFO [^\n]*$/)
})

test('a gain is a warning, unless the principal belongs to the destination alone', () => {
  const read = acl('ALLOW app READ TOPIC orders')
  const source = cluster(false, read, acl('ALLOW audit READ TOPIC other'))
  match(lines(source, NO_AUTHORIZER), /^WARNING Every client gains access to the topic orders[^\n]*$/)
  match(
    lines(source, cluster(false, read, acl('ALLOW audit READ TOPIC *'), acl('ALLOW ops ALTER TOPIC *'))),
    /^WARNING User:audit gains Read on the topic orders.*\nINFO User:ops gains Alter on [^\n]*$/,
  )
})

test('hosts are compared, also blocks within blocks and blocks that the brokers ignore', () => {
  const from = (host: string) => cluster(false, { ...acl('ALLOW app READ TOPIC orders'), host })
  match(lines(from('10.0.0.0/8'), from('10.0.0.0/16')), /^WARNING User:app from 10\.0\.0\.0\/8 loses Read[^\n]*$/)
  match(lines(from('10.1.2.3'), from('10.0.0.0/8')), /^WARNING User:app from 10\.0\.0\.0\/8 gains Read[^\n]*$/)
  const { rules } = from('10.0.0.0/8')
  ok(rules.kind === 'acls')
  match(lines(from('10.0.0.0/8'), facts({ rules: { ...rules, ignoresCidr: true } })), /loses Read/)
})

test("a link's prefix changes which ACLs of the destination apply", () => {
  const source = cluster(false, acl('ALLOW app READ TOPIC orders'), acl('ALLOW app READ GROUP shop*'))
  const prefixed = { resources: [{ ...topic('orders'), name: 'west.orders' }], groupPrefix: 'west.' }
  match(
    lines(source, source, prefixed),
    /loses Read on the topic west\.orders .*\n.*loses Read on the group west\.shop\* /,
  )
  const destination = cluster(false, acl('ALLOW app READ TOPIC west.*'), acl('ALLOW app READ GROUP west.*'))
  strictEqual(lines(source, destination, prefixed), '')
})

test("the ACLs of the topics' users stand in for transactional ids that the link cannot see", () => {
  const write = acl('ALLOW app WRITE TOPIC orders')
  const others = [
    'app WRITE TRANSACTIONAL_ID pay*',
    'other WRITE TRANSACTIONAL_ID pay*',
    'app CREATE CLUSTER kafka-cluster',
  ]
  match(
    lines(cluster(false, write, ...others.map(text => acl(`ALLOW ${text}`))), cluster(false, write)),
    /^WARNING User:app loses Write on the transactional id pay\* .*\nWARNING User:app loses Create on the cluster [^\n]*$/,
  )
})

test("an operator's own write block at the source is one finding, and no gain of the producers", () => {
  const write = acl('ALLOW app ALL TOPIC orders')
  match(
    lines(cluster(false, write, acl('DENY * WRITE TOPIC orders')), cluster(false, write)),
    /^WARNING A source ACL denies all writes to the topic orders\.[^\n]*$/,
  )
})

test('the loss of a permission that is in use is a lockout', () => {
  const source = cluster(false, acl('ALLOW app WRITE TOPIC orders'))
  const statusOf = (more: Partial<AccessComparison>) => compare(source, cluster(false), more)[0]?.status
  const resources = [topic('orders', 'WRITE')]
  deepStrictEqual(
    [statusOf({ resources }), statusOf({ resources, lockout: 'INFO' }), statusOf({})],
    ['FAILED', 'WARNING', 'WARNING'],
  )
})

test('an ACL on unused, unselected groups is a detail', () => {
  const ofTopic = acl('ALLOW app READ TOPIC orders')
  const source = cluster(false, ofTopic, acl('ALLOW app READ GROUP console-*'), acl('ALLOW app READ GROUP live'))
  const text = lines(source, cluster(false, ofTopic), {
    isUnusedGroup: (name, isPrefix) => isPrefix && name === 'console-',
  })
  match(text, /^INFO .* console-\* .*\nWARNING .* live /)
})
