/** A plan compares the source with the destination as it will be once the link has synced the ACLs. */
import { doesNotMatch, match, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { LinkConfigs } from '../../link/config/link-configs.ts'
import { acl } from '../../link/fakes/access-facts.ts'
import { accessFindings } from './access-findings.ts'

type Facts = Parameters<typeof accessFindings>[0]

function lines(source: object, destination: object, more: Partial<Facts> = {}): string {
  const cluster = { acls: [], scramUsers: new Map(), quotas: [], access: { bootstrapServers: 'new:9092' } }
  const selection = {
    configs: new LinkConfigs(new Map()),
    selected: [{ name: 'orders' }],
    transactionalIds: [],
    readingGroups: [],
  }
  const plan = {
    source: { ...cluster, ...selection, principal: 'User:link', ...source },
    destination: { ...cluster, principal: 'User:nodes', ...destination },
    request: { purpose: 'migration' },
    nodes: [],
    choice: { mode: 'client' },
    syncsAcls: true,
    sourceAllowsEveryone: true,
    destinationAllowsEveryone: false,
    ...more,
  }
  return accessFindings(plan as unknown as Facts)
    .flatMap(({ status, message, commands = [] }) => [`${status} ${message}`, ...commands])
    .join('\n')
}

test("a lockout is a warning with commands, and the nodes' own grants do not hide it", () => {
  match(
    lines({}, { acls: [acl('ALLOW nodes ALL TOPIC *')] }),
    /^WARNING .* no client to Read or Write\. .*\nkafka-acls --bootstrap-server new:9092 .* --topic orders$/,
  )
})

test('the ACLs that the link would sync count at the destination', () => {
  const source = { acls: [acl('ALLOW app READ TOPIC orders'), acl('ALLOW link READ TOPIC orders')] }
  const known = { scramUsers: new Map([['app', [1]]]) }
  strictEqual(lines(source, known), '')
  match(lines(source, known, { syncsAcls: false }), /^WARNING User:app loses Read on the topic orders [^\n]*$/)
})

test('a synced wildcard that closes an open destination is no difference, and a missing user is', () => {
  const scramUsers = new Map(['a', 'b', 'link'].map(user => [user, [1]]))
  const acls = ['a', 'b'].map(user => acl(`ALLOW ${user} READ TOPIC *`))
  strictEqual(
    lines({ acls, scramUsers }, {}, { destinationAllowsEveryone: undefined }),
    'WARNING User:a, User:b: The user has SCRAM credentials only at the source. Create them at the destination with kafka-configs.',
  )
})

test('ACLs that the principal may not read are unknown', () => {
  match(lines({}, { acls: undefined, deniesAcls: true }), /^WARNING Who may use the destination is unknown.*Describe/)
})

test('only the groups that read the selection get a grant', () => {
  const groups = [{ groupId: 'billing' }, { groupId: 'other-team' }]
  match(lines({ groups, readingGroups: ['billing'] }, {}), /--operation Read --group billing$/)
  match(lines({ groups, readingGroups: undefined }, {}), /--topic orders\nWARNING The groups .* are unknown[^\n]*$/)
})

// The way back reads a joined standby as the destination's user. Without its grants, a switchover is refused.
test('the grants for the way back are not reported as access to revoke', () => {
  const ofWayBack = ['READ TOPIC orders', 'DESCRIBE GROUP billing'].map(grant => acl(`ALLOW nodes ${grant}`))
  const source = { readingGroups: ['billing'] }
  const standby = { request: { purpose: 'disaster-recovery' }, choice: { mode: 'joined' }, sourceAllowsEveryone: false }
  strictEqual(lines(source, { acls: ofWayBack }, standby as Partial<Facts>), '')
  const acls = [...ofWayBack, acl('ALLOW other READ TOPIC orders')]
  match(lines(source, { acls }, standby as Partial<Facts>), /^INFO User:other gains Read on the topic orders [^\n]*$/)
})

test("an open source's clients need grants at a standalone node that other hosts can reach", () => {
  const linesAt = (host: string): string => {
    const nodes = [{ host, restPort: 8090 }]
    const plan = { request: { mode: 'standalone', nodes }, nodes, destination: undefined }
    return lines({}, {}, plan as unknown as Partial<Facts>)
  }
  match(linesAt('edge'), /^WARNING .* no client to Read or Write\. .*\nkafka-acls --bootstrap-server edge:8091 /)
  strictEqual(linesAt('127.0.0.1'), '')
})

test('a wildcard on groups that the link narrows is no loss, unless the link has nothing to narrow it to', () => {
  const groupFilters = [{ name: 'billing', patternType: 'LITERAL', filterType: 'INCLUDE' }]
  const configs = new LinkConfigs(new Map([['consumer.offset.group.filters', JSON.stringify({ groupFilters })]]))
  const source = {
    acls: [acl('ALLOW app READ TOPIC orders'), acl('ALLOW app READ GROUP *')],
    activeGroups: ['billing'],
  }
  const closed = { sourceAllowsEveryone: false }
  doesNotMatch(lines({ ...source, configs, readingGroups: ['billing'] }, {}, closed), /WARNING/)
  match(lines(source, {}, closed), /^WARNING User:app loses Read on the group \*/)
})
