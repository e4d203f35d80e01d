/** A plan's grants, against a broker in memory with Kafka's rules of authorization. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { allow } from '../../../adapters/destination/client/fence/fence-rules.ts'
import { AclPattern } from '../../../broker/metadata/acl.ts'
import { AclOperation, AclResource } from '../../../broker/metadata/authorizer.ts'
import { StandardAuthorizer } from '../../../broker/metadata/standard-authorizer.ts'
import { clientOf, TestNode } from '../../../broker/server/fakes/test-node.ts'
import type { Acl } from '../../../kafka/protocol/admin-entries.ts'
import type { Api } from '../../../kafka/protocol/schema/message.ts'
import { allowsEveryone } from '../make-plan.ts'
import { deniesAnyTopic, groupGrants, sourceGrants } from './missing-grants.ts'
import type { SourceScan } from './source-scan.ts'

const aclsOn = (resourceName: string, patternType: number): Acl[] =>
  [AclResource.TOPIC, AclResource.GROUP].map(resourceType =>
    allow({ resourceType, resourceName, patternType }, 'User:app', AclOperation.READ),
  )

/** Every name that a topic can have after `start` is closed, except for those that continue with a dot. */
const crowded = (start: string): Acl[] =>
  [...'0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-'].flatMap(next =>
    aclsOn(start + next, AclPattern.PREFIXED),
  )

async function sourceWith(t: TestContext, allowIfNoAcl: boolean, acls: Acl[], selection = '*'): Promise<SourceScan> {
  const node = await TestNode.start({ authorizer: new StandardAuthorizer({ superUsers: new Set(), allowIfNoAcl }) })
  t.after(() => node.close())
  await node.controller.acls.createAcls(acls)
  const versionFor = (key: number) => node.broker.served.get(key)?.max ?? 0
  const send = async (api: Api<unknown, unknown, unknown, unknown>, request: unknown) => ({
    response: await node.call(api, request, { version: versionFor(api.key), client: clientOf('link') }),
  })
  const pool = { sendToAny: (use: (to: object) => unknown) => use({ versionFor, send }) }
  const timeout = { run: (work: () => unknown) => work() }
  const filters = [{ name: selection, patternType: selection === '*' ? 'LITERAL' : 'PREFIXED', filterType: 'INCLUDE' }]
  const selected = { topicFilters: filters, groupFilters: filters, selected: [] }
  return {
    access: { cluster: { kafka: { pool, timeout } } },
    acls,
    operations: -1,
    ...selected,
  } as unknown as SourceScan
}

const grantedNames = async (source: SourceScan): Promise<string[]> =>
  (await sourceGrants(source, false)).map(({ resource, name }) => `${resource} ${name}`)

for (const selection of ['*', 'shop'])
  test(`longer prefixes never lead to a grant on ${selection} at an open source`, async t => {
    const start = selection === '*' ? '' : selection
    const source = await sourceWith(t, true, [...crowded(start), ...aclsOn('shop', AclPattern.LITERAL)], selection)
    for (const acls of [source.acls, undefined]) {
      const wide = (await sourceGrants({ ...source, acls }, false)).filter(
        ({ name, patternType }) => name === selection && (name === '*' || patternType === 'PREFIXED'),
      )
      deepStrictEqual([wide, await deniesAnyTopic({ ...source, acls })], [[], false])
    }
  })

test('a pattern that is closed as a whole gets one grant', async t => {
  const all = ['TOPIC *', 'GROUP *']
  deepStrictEqual(await grantedNames(await sourceWith(t, false, crowded(''))), [...all, 'TRANSACTIONAL_ID *'])
  deepStrictEqual(await grantedNames(await sourceWith(t, true, aclsOn('*', AclPattern.LITERAL))), all)
  const underShorterPrefix = await sourceWith(t, true, aclsOn('sh', AclPattern.PREFIXED), 'shop')
  deepStrictEqual(await grantedNames(underShorterPrefix), ['TOPIC shop', 'GROUP shop'])
})

test('the grants include what the readiness report asks for', async t => {
  const closed = await grantedNames(await sourceWith(t, false, [], 'shop'))
  deepStrictEqual(closed, [
    'TOPIC shop',
    'TOPIC __lockstep_status',
    'TOPIC __consumer_offsets',
    'GROUP shop',
    'GROUP *',
    'TRANSACTIONAL_ID *',
  ])
  const onIds = ['billing', 'lockstep-cutover:orders'].map(resourceName =>
    allow(
      { resourceType: AclResource.TRANSACTIONAL_ID, resourceName, patternType: AclPattern.LITERAL },
      'User:app',
      AclOperation.WRITE,
    ),
  )
  const open = await sourceWith(t, true, onIds)
  const withTopic = (isTransactional: boolean) =>
    ({ ...open, selected: [{ name: 'orders', isTransactional }] }) as unknown as SourceScan
  deepStrictEqual(await grantedNames(withTopic(true)), ['TRANSACTIONAL_ID billing'])
  deepStrictEqual(await grantedNames(withTopic(false)), [])
})

test('a link that may describe the selected groups still gets DESCRIBE on the others', async t => {
  const groups = { resourceType: AclResource.GROUP, resourceName: 'shop', patternType: AclPattern.PREFIXED }
  const acls = [AclOperation.DESCRIBE, AclOperation.DESCRIBE_CONFIGS].map(each => allow(groups, 'User:link', each))
  const source = await sourceWith(t, false, acls, 'shop')
  deepStrictEqual(
    (await grantedNames(source)).filter(name => name.startsWith('GROUP')),
    ['GROUP *'],
  )
})

test('nodes get ALTER_CONFIGS on closed groups whose configs their principal may describe for a link', async t => {
  const groups = { resourceType: AclResource.GROUP, resourceName: 'shop', patternType: AclPattern.PREFIXED }
  const source = await sourceWith(t, false, [allow(groups, 'User:link', AclOperation.DESCRIBE_CONFIGS)], 'shop')
  deepStrictEqual(
    (await groupGrants(source, source)).map(({ name, operations }) => `${name} ${operations}`),
    ['shop READ,ALTER_CONFIGS,DELETE', '__lockstep READ'],
  )
})

test('only a denial leads to a grant on the cluster, and a failed request does not', async t => {
  const source = { ...(await sourceWith(t, true, [])), acls: undefined, operations: undefined }
  deepStrictEqual(await grantedNames({ ...source, deniesAcls: false }), [])
  deepStrictEqual(await grantedNames({ ...source, deniesAcls: true }), ['CLUSTER kafka-cluster'])
})

test('a denial that a wildcard ACL may have caused says nothing about the default', async t => {
  const source = await sourceWith(t, true, aclsOn('*', AclPattern.LITERAL))
  strictEqual(allowsEveryone(source, true), undefined)
  strictEqual(allowsEveryone({ ...source, acls: undefined }, true), undefined)
  strictEqual(allowsEveryone({ ...source, acls: [], brokerConfig: new Map() }, false), undefined)
  strictEqual(allowsEveryone({ ...source, acls: [] }, true), false)
})
