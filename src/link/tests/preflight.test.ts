/**
 * What is checked before a link is created, and how each failure is told: by creation, its dry run and preflights
 * alike.
 */
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { OperationalError } from '../../core/errors.ts'
import { EngineFixture, linkRequest } from '../fakes/engine-fixture.ts'
import { syncing } from '../fakes/groups-fixture.ts'
import { SourceError, type SourceFailure } from '../ports/index.ts'

async function started() {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 1)
  const preflight = async (configs: Record<string, string> = {}, name = 'west') => {
    const results = await fixture.engine.preflightLink(linkRequest(name, configs))
    const found = (check: string) => results.find(row => row.subject === check)
    return { results, found, state: (check: string) => found(check)?.status }
  }
  const create = (configs: Record<string, string> = {}) =>
    fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  return { fixture, preflight, create }
}

const code = (expected: string) => (error: unknown) => (error as OperationalError).code === expected

test('a preflight lists every check by name, changes nothing and keeps no connection', async () => {
  const { fixture, preflight } = await started()
  const effects = fixture.process.effects.length
  const { results } = await preflight()
  deepEqual(
    results.map(({ subject, status }) => `${subject} ${status}`),
    [
      'PROPERTIES PASSED',
      'DNS PASSED',
      'TCP PASSED',
      'TLS SKIPPED',
      'LOGIN SKIPPED',
      'API_VERSIONS PASSED',
      'CLUSTER_ID PASSED',
      'ADVERTISED_LISTENERS PASSED',
      'DESCRIBE_TOPICS PASSED',
      'READ_TOPICS PASSED',
      'WRITE_TOPICS SKIPPED',
      'DESCRIBE_CONFIGS PASSED',
      'STATUS_TOPIC SKIPPED',
      'PEER_LINK SKIPPED',
      'GROUPS SKIPPED',
      'ACLS SKIPPED',
      'SCHEMA_REGISTRIES SKIPPED',
    ],
  )
  equal(fixture.process.effects.length, effects)
  equal(fixture.source.openConnections, 0)
  deepEqual(fixture.engine.listLinks(), [])
  await fixture.engine.stop()
})

test('each kind of failure is the failure of its check; what comes before passed, what comes after was not asked', async () => {
  const { fixture, preflight, create } = await started()
  const reported: readonly (readonly [SourceFailure, string, string])[] = [
    ['dns', 'DNS', 'UNRESOLVABLE_BOOTSTRAP_ERROR'],
    ['tcp', 'TCP', 'BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR'],
    ['timeout', 'TCP', 'TIMEOUT_ERROR'],
    ['tls', 'TLS', 'TLS_ERROR'],
    ['login', 'LOGIN', 'AUTHENTICATION_ERROR'],
    ['secret', 'LOGIN', 'AUTHENTICATION_ERROR'],
    ['unsupported-version', 'API_VERSIONS', 'UNKNOWN'],
  ]
  for (const [failure, check, linkError] of reported) {
    fixture.source.failure = { failure, message: `it is ${failure}` }
    const { results, found } = await preflight()
    equal(found(check)?.status, 'FAILED', failure)
    equal(found(check)?.message, `It is ${failure}.`)
    ok(found(check)?.hint)
    equal(results.filter(({ status }) => status === 'FAILED').length, 1)
    equal(found('DESCRIBE_TOPICS')?.status, 'SKIPPED')
    match(found('CLUSTER_ID')?.message ?? '', /earlier check failed/)
    if (check !== 'DNS') equal(found('DNS')?.status, 'PASSED')
    await rejects(create(), (error: OperationalError) => error.message.includes(`(${linkError}): it is ${failure}`))
  }
  deepEqual(fixture.engine.listLinks(), [])
  await fixture.engine.stop()
})

test('a broker that disconnects an unsecured link points to security.protocol', async () => {
  const { fixture, preflight, create } = await started()
  fixture.source.failure = {
    failure: 'tcp',
    message: 'west:9093: the broker closed the connection',
    isDisconnect: true,
  }
  match((await preflight()).found('TCP')?.hint ?? '', /security\.protocol/)
  await rejects(create(), /the listener may not accept security\.protocol=PLAINTEXT\.$/)
  await fixture.engine.stop()
})

test('bad properties are the first check, and nobody is asked', async () => {
  const { fixture, preflight, create } = await started()
  const { found, results } = await preflight({ 'acl.sync.mss': '1' })
  equal(found('PROPERTIES')?.status, 'FAILED')
  match(found('PROPERTIES')?.message ?? '', /did you mean 'acl.sync.ms'/)
  equal(results.filter(({ status }) => status === 'SKIPPED').length, results.length - 1)
  equal(fixture.source.opened.length, 0)
  await create({ 'cluster.link.prefix': 'p.' })
  match((await preflight()).found('PROPERTIES')?.message ?? '', /already exists/)
  const taken = await preflight({ 'cluster.link.prefix': 'p.' }, 'east')
  match(taken.found('PROPERTIES')?.message ?? '', /prefix 'p\.' already exists/)
  const unused = await preflight({ 'local.security.protocol': 'SSL' }, 'east')
  equal(unused.state('PROPERTIES'), 'WARNING')
  await fixture.engine.stop()
})

test('the wrong cluster, and this cluster itself, are refused', async () => {
  const { fixture, preflight, create } = await started()
  const request = { ...linkRequest('west'), sourceClusterId: 'another' }
  const wrong = await fixture.engine.preflightLink(request)
  equal(wrong.find(({ subject }) => subject === 'CLUSTER_ID')?.status, 'FAILED')
  await rejects(
    fixture.engine.createLink(request, { validateOnly: true, validateLink: true }),
    code('LINK_REMOTE_ID_MISMATCH'),
  )
  fixture.source.clusterId = fixture.cluster.clusterId
  match((await preflight()).found('CLUSTER_ID')?.message ?? '', /is this cluster itself/)
  await rejects(create(), code('LINK_REMOTE_IS_SELF'))
  await fixture.engine.stop()
})

test('a source of which no broker can be reached, or that lacks what every link needs, is refused', async () => {
  const { fixture, preflight, create } = await started()
  fixture.source.unreachable = { failure: 'advertised-listener', message: 'broker 1 is at internal:9092' }
  const hidden = await preflight()
  equal(hidden.state('ADVERTISED_LISTENERS'), 'FAILED')
  equal(hidden.state('CLUSTER_ID'), 'PASSED')
  await rejects(create(), /INVALID_BOOTSTRAP_INTERNAL_ENDPOINT_ERROR\): broker 1 is at internal:9092/)
  fixture.source.unreachable = undefined
  fixture.source.missingApis = ['ListOffsets', 'OffsetForLeaderEpoch', 'DescribeAcls']
  const old = await preflight()
  equal(old.found('API_VERSIONS')?.message, 'The remote cluster lacks APIs that the link needs: ListOffsets.')
  await rejects(create(), code('LINK_VALIDATION_FAILED'))
  await fixture.engine.stop()
})

test('rights that are missing are warnings with what to grant, and creation passes them on', async () => {
  const { fixture, preflight } = await started()
  fixture.source.unreadable.add('orders')
  fixture.source.unreadable.add('__lockstep_status')
  fixture.source.missingApis = ['DescribeAcls', 'ListGroups']
  const configs = {
    'acl.sync.enable': 'true',
    'acl.filters': JSON.stringify({ aclFilters: [{ resourceFilter: { resourceType: 'topic' } }] }),
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.group.filters': '{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}',
  }
  const { found, state, results } = await preflight(configs)
  equal(state('DESCRIBE_TOPICS'), 'WARNING')
  match(found('DESCRIBE_TOPICS')?.hint ?? '', /Grant the link's principal DESCRIBE and READ/)
  match(found('DESCRIBE_TOPICS')?.hint ?? '', /allow\.everyone\.if\.no\.acl\.found=true.*locks out other clients/)
  match(found('STATUS_TOPIC')?.message ?? '', /is not authorized to describe topic __lockstep_status/)
  match(found('GROUPS')?.message ?? '', /lacks ListGroups/)
  match(found('ACLS')?.message ?? '', /lacks DescribeAcls/)
  equal(results.filter(row => row.status === 'FAILED').length, 0)
  const { warnings } = await fixture.engine.createLink(linkRequest('west', configs), {
    validateOnly: true,
    validateLink: true,
  })
  equal(warnings.length, 4)
  await fixture.engine.stop()
})

test('the syncs that a link asks for are tried', async () => {
  const { fixture, preflight } = await started()
  fixture.source.groups.set('app', new Map())
  const acls = { 'acl.sync.enable': 'true', 'acl.filters': '' }
  const { state, found } = await preflight({ ...acls, 'consumer.offset.sync.enable': 'true' })
  equal(state('GROUPS'), 'PASSED')
  equal(found('ACLS')?.message, 'The link found 0 ACL(s).')
  fixture.source.deniedGroups.add('app')
  match((await preflight(syncing)).found('GROUPS')?.message ?? '', /not authorized to read the offsets of 1 group.*app/)
  fixture.source.acls = { kind: 'security-disabled' }
  equal((await preflight(acls)).state('ACLS'), 'WARNING')
  await fixture.engine.stop()
})

test('a source without groups gets a warning only if it may hide them from the link', async () => {
  const { fixture, preflight } = await started()
  equal((await preflight(syncing)).state('GROUPS'), 'PASSED')
  Object.defineProperty(fixture.source, 'acls', {
    get: () => {
      throw new SourceError('authorization', 'not authorized for the cluster')
    },
  })
  match((await preflight(syncing)).found('GROUPS')?.hint ?? '', /DESCRIBE on the groups or on the cluster/)
  await fixture.engine.stop()
})

test("a link can copy another link's connection, but cannot send its credentials elsewhere", async () => {
  const { fixture, create } = await started()
  const security = { 'security.protocol': 'SSL', 'ssl.keystore.location': '/etc/lockstep/links/client.pem' }
  await create({ ...security, 'request.timeout.ms': '7000', 'mirror.keep.retention.on.failover': 'true' })
  const copy = (configs: Record<string, string>, connectionFrom = 'west') =>
    fixture.engine.createLink(
      { ...linkRequest('clone'), configs: new Map(Object.entries(configs)), connectionFrom },
      { validateOnly: false, validateLink: true },
    )
  for (const configs of [
    { 'metadata.broker.list': 'other:9092' },
    { 'ssl.endpoint.identification.algorithm': '' },
    { 'link.mode': 'BIDIRECTIONAL', 'remote.rest.servers': 'other:8090' },
  ])
    await rejects(copy(configs), code('LINK_CONNECTION_NOT_COPIED'))
  await rejects(copy({}, 'absent'), code('LINK_NOT_FOUND'))
  const original = fixture.source.opened.at(-1)
  await copy({ 'cluster.link.prefix': 'clone.' })
  const copied = fixture.source.opened.at(-1)
  deepEqual([copied?.linkName, copied?.security], ['clone', original?.security])
  deepEqual(
    [...fixture.engine.describeDefinition('clone').configs.keys()],
    ['bootstrap.servers', 'cluster.link.prefix', 'request.timeout.ms', ...Object.keys(security).sort()],
  )
  await fixture.engine.stop()
})

test('no secret is in any message of a preflight', async () => {
  const { fixture, preflight } = await started()
  fixture.source.failure = { failure: 'login', message: 'the source says: invalid credentials' }
  const jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="geheim'
  for (const text of [jaas, `${jaas}";`]) {
    const { results } = await preflight({
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.mechanism': 'PLAIN',
      'sasl.jaas.config': text,
    })
    doesNotMatch(JSON.stringify(results), /geheim/)
  }
  await fixture.engine.stop()
})
