/** Source-initiated links between standalone nodes: authentication, status, kills, failback and the allow-list. */

import { deepStrictEqual, match, rejects, strictEqual } from 'node:assert/strict'
import { once } from 'node:events'
import { request } from 'node:http'
import { after, before, type TestContext, test } from 'node:test'
import { WebSocket, WebSocketServer } from 'ws'
import { InboundTunnel } from '../../../src/adapters/tunnel/inbound-tunnel.ts'
import { systemClock as clock } from '../../../src/core/async/clock.ts'
import { BrokerConnection } from '../../../src/kafka/network/broker-connection.ts'
import { makeAuthority } from '../../../src/kafka/network/tls/fakes/test-certificates.ts'
import { errorName } from '../../../src/kafka/protocol/errors.ts'
import { ProduceApi } from '../../../src/kafka/protocol/messages/00-produce.ts'
import { FetchApi } from '../../../src/kafka/protocol/messages/01-fetch.ts'
import { MetadataApi } from '../../../src/kafka/protocol/messages/03-metadata.ts'
import { CreateAclsApi } from '../../../src/kafka/protocol/messages/30-create-acls.ts'
import { DeleteAclsApi } from '../../../src/kafka/protocol/messages/31-delete-acls.ts'
import { eventually } from '../../support/eventually.ts'
import { writeRaw } from '../../support/forwarding/raw-write.ts'
import { freePorts } from '../../support/free-port.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { createTopic, fill, type Peer, valuesOf } from '../../support/scenarios/peers-fixture.ts'
import {
  becomeEqual,
  type Configs,
  createLink,
  jaasOf,
  reaches,
  type TunnelSecurity,
  tunnelSecurity,
} from '../../support/scenarios/tunnel-links.ts'

const opened = new Opened()
const [sourcePort = 0, destinationPort = 0, unusedPort = 0] = await freePorts(3)
let security: TunnelSecurity
let source: { node: LockstepNode }
let relays: [LockstepNode, LockstepNode]
let inbound: Peer
let sourceSide: Configs

before(async () => {
  security = await opened.add(tunnelSecurity())
  const authorizer = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS;User:admin;User:tunnel;User:reader;User:CN=broker',
  }
  const [node, destination, ...others] = await opened.all<[LockstepNode, LockstepNode, LockstepNode, LockstepNode]>([
    LockstepNode.start({
      listeners: { SECURE: sourcePort },
      properties: { ...security.listener('reader'), ...authorizer },
    }),
    LockstepNode.start({
      ...security.node,
      listeners: { SECURE: destinationPort },
      properties: {
        ...security.node.properties,
        ...security.listener('tunnel'),
        'listener.name.rest.ssl.truststore.location': security.caFile,
        'listener.name.rest.ssl.client.auth': 'requested',
        ...authorizer,
      },
    }),
    LockstepNode.start(),
    LockstepNode.start(),
  ])
  source = { node }
  relays = others
  sourceSide = security.sourceSide(destination.rest.origin, `127.0.0.1:${sourcePort}`)
  inbound = await createLink(destination, 'site', { 'connection.mode': 'INBOUND' })
  await createTopic(source, 'orders', 2)
})
after(() => opened.close())

async function mirrorsMore(id: string): Promise<void> {
  await fill(source, 'orders', id)
  await becomeEqual(source, inbound, 'orders')
}

test('creating the source side names what is wrong, and neither a failure nor a dry run connects', async () => {
  const stranger = await security.write('stranger.pem', makeAuthority().authority.certificate)
  const cases: [Configs, RegExp][] = [
    [{ 'sasl.jaas.config': jaasOf('tunnel', 'wrong') }, /AUTHENTICATION_ERROR.*wrong user or password/],
    [{ 'security.protocol': 'SSL' }, /AUTHENTICATION_ERROR.*HTTP 401/],
    [{ 'sasl.jaas.config': jaasOf('guest') }, /AUTHORIZATION_ERROR.*User:guest/],
    [{ 'ssl.truststore.location': stranger }, /TLS_ERROR.*not trusted/],
    [
      { 'bootstrap.servers': inbound.node.rest.origin.replace('127.0.0.1', 'localhost') },
      /does not match the host name/,
    ],
    [{ 'bootstrap.servers': `127.0.0.1:${destinationPort}` }, /check that this is the REST listener/],
    [{ 'bootstrap.servers': `127.0.0.1:${unusedPort}` }, /ECONNREFUSED/],
    [{ 'local.sasl.jaas.config': jaasOf('reader', 'wrong') }, /AUTHENTICATION_ERROR.*local\.\* properties/],
    [{ 'local.sasl.mechanism': 'OAUTHBEARER' }, /local.sasl.oauthbearer.token.endpoint.url' is required/],
    [{ 'sasl.mechanism': 'GSSAPI' }, /must be PLAIN or SCRAM/],
    [{ 'connection.mode': 'INBOUND' }, /must be OUTBOUND/],
  ]
  for (const [configs, error] of cases)
    await rejects(createLink(relays[0], 'site', { ...sourceSide, ...configs }), error)
  await rejects(createLink(relays[0], 'other', sourceSide), /has no link .*other.* with connection.mode=INBOUND/)
  await createLink(relays[0], 'site', sourceSide, '&validate_only=true')
  strictEqual((await inbound.link.describeLink()).link_state, 'UNAVAILABLE')
  await rejects(inbound.link.mirror('orders'), /no node at the source site is connected/)
})

test('two source-side nodes cover for each other, and the status follows every kill', async () => {
  const first = await createLink(relays[0], 'site', sourceSide)
  await reaches(inbound, 'ACTIVE')
  await inbound.link.mirror('orders')
  await rejects(first.link.mirror('orders'), /has link.mode SOURCE/)
  await mirrorsMore('first')
  const ownCluster = { 'local.bootstrap.servers': relays[1].bootstrap, 'local.security.protocol': 'PLAINTEXT' }
  const second = await createLink(relays[1], 'site', { ...sourceSide, ...ownCluster }, '&validate_link=false')
  await reaches(second, 'FAILED', /but this link serves cluster/)
  await second.link.alter({ ...sourceSide, 'security.protocol': 'SSL', 'ssl.keystore.location': security.keyStore })
  await reaches(second, 'ACTIVE')

  await Promise.all([mirrorsMore('second'), first.node.kill()])
  await reaches(inbound, 'ACTIVE')
  await second.link.alter({ 'cluster.link.paused': 'true' })
  await reaches(inbound, 'UNAVAILABLE', /no node at the source site is connected/)
  strictEqual((await inbound.link.describe('orders')).mirror_status, 'SOURCE_UNAVAILABLE')
  await first.node.start()
  await reaches(inbound, 'ACTIVE')

  await inbound.node.kill()
  await reaches(first, 'UNAVAILABLE', /tunnel to/)
  await Promise.all([mirrorsMore('destination restarted'), inbound.node.start()])

  await source.node.kill()
  for (const side of [first, inbound]) await reaches(side, 'UNAVAILABLE', /cannot use the source cluster/)
  await source.node.start()
  await mirrorsMore('source restarted')
  for (const side of [first, inbound]) await reaches(side, 'ACTIVE')

  await inbound.node.rest.call('DELETE', '/links/site?force=true')
  await reaches(first, 'UNAVAILABLE', /has no link "site"/)
})

test('a bidirectional link with one dialling side reverses a mirror and reverses it back', async () => {
  const open = await createLink(inbound.node, 'twin', { 'link.mode': 'BIDIRECTIONAL', 'connection.mode': 'INBOUND' })
  const dialling = await createLink(source.node, 'twin', {
    'link.mode': 'BIDIRECTIONAL',
    'remote.link.connection.mode': 'INBOUND',
    'bootstrap.servers': `127.0.0.1:${destinationPort}`,
    'remote.rest.servers': open.node.rest.origin,
    ...security.client('tunnel'),
    ...security.client('reader', 'local.'),
  })
  await createTopic(dialling, 'stock', 2)
  await reaches(open, 'ACTIVE')
  await open.link.mirror('stock')
  for (const [writer, mirror] of [
    [dialling, open],
    [open, dialling],
  ] as const) {
    await fill(writer, 'stock', writer.node.clusterId)
    await becomeEqual(writer, mirror, 'stock')
    await eventually(() => mirror.link.must('reverse-and-start-mirror', ['stock']))
    await mirror.link.waitForStatus('stock', 'STOPPED')
    await writer.link.waitForStatus('stock', 'ACTIVE')
  }
})

test('records are forwarded only after the source side has opted in', async () => {
  const configs = { 'connection.mode': 'INBOUND', 'mirror.produce.forwarding.enable': 'true' }
  const destination = await createLink(inbound.node, 'forward', configs)
  const { link } = await createLink(relays[1], 'forward', sourceSide)
  await createTopic(source, 'payments', 2)
  await reaches(destination, 'ACTIVE')
  await destination.link.mirror('payments')
  const write = () => writeRaw(destination.node, 'payments', { sequence: 0 })
  await eventually(async () => match((await write()).message, /tunnel.allow.produce=true/))
  await link.alter({ 'tunnel.allow.produce': 'true' })
  await eventually(async () => deepStrictEqual(await write(), { error: 'NONE', offset: 0, message: '' }))
  for (const side of [source, destination]) deepStrictEqual(await valuesOf(side, 'payments'), ['0'])
})

test('a cutover blocks writes only after the source side has opted in', async () => {
  const destination = await createLink(inbound.node, 'move', { 'connection.mode': 'INBOUND' })
  const { link } = await createLink(relays[1], 'move', sourceSide)
  await createTopic(source, 'invoices', 2)
  await fill(source, 'invoices', 'all')
  await reaches(destination, 'ACTIVE')
  await destination.link.mirror('invoices')
  await becomeEqual(source, destination, 'invoices')
  const env = { ...security.node.env, LOCKSTEP_USER: 'admin', LOCKSTEP_PASSWORD: 'admin-s3cret' }
  const args = 'cutover --link move --block-writes --source-allows-everyone false --max-lag 2m --force'.split(' ')
  const refused = await lockstep(destination.node, args, env)
  strictEqual(refused.status, 1)
  match(refused.stdout + refused.stderr, /tunnel.allow.write.block=true/)
  strictEqual((await destination.link.describe('invoices')).mirror_status, 'ACTIVE')
  // The opt-in reopens the tunnel, which fails any sync that runs just then. The pause makes sure that one does.
  await link.alter({ 'cluster.link.paused': 'true' })
  await reaches(destination, 'UNAVAILABLE', /no node at the source site is connected/)
  await destination.node.rest.call('POST', '/links/move/tasks/TopicConfigsSync:run')
  await eventually(async () => {
    const { tasks } = (await destination.node.rest.call('GET', '/links/move?include_tasks=true')) as {
      tasks: { task_name: string; errors: unknown[] }[]
    }
    strictEqual(tasks.find(({ task_name: name }) => name === 'TopicConfigsSync')?.errors.length, 1)
  })
  await link.alter({ 'tunnel.allow.write.block': 'true', 'cluster.link.paused': 'false' })
  await fill(source, 'invoices', 'more')
  await becomeEqual(source, destination, 'invoices')
  await reaches(destination, 'ACTIVE')
  const { status, stdout, stderr } = await lockstep(destination.node, args, env)
  strictEqual(status, 0, stdout + stderr)
  await destination.link.waitForStatus('invoices', 'STOPPED')
})

/** Makes this process the destination of a link, and returns a function that connects through the tunnel. */
async function actAsDestination(
  t: TestContext,
  configs: Configs = {},
): Promise<(port?: number) => Promise<BrokerConnection>> {
  const [port = 0] = await freePorts(1)
  const connected = Promise.withResolvers<void>()
  const tunnel = new InboundTunnel(
    {
      remoteClusterId: () => undefined,
      acceptClusterId: async () => {},
      report: failure => failure ?? connected.resolve(),
    },
    { clock, clusterId: () => 'test', nodes: () => [] },
  )
  const server = new WebSocketServer({ host: '127.0.0.1', port }).on('connection', (socket, { url }) => {
    const ticket = url?.split('ticket=')[1]
    if (ticket) tunnel.acceptData(socket, ticket)
    else tunnel.acceptControl(socket, () => true)
  })
  t.after(() => {
    tunnel.close()
    server.close()
  })
  const remote = { 'bootstrap.servers': `127.0.0.1:${port}`, 'security.protocol': 'PLAINTEXT' }
  await createLink(relays[1], `test-${port}`, { ...sourceSide, ...remote, ...configs })
  await connected.promise
  const options = { host: '127.0.0.1', clientId: 'test', connectTimeoutMs: 60_000, requestTimeoutMs: 60_000, clock }
  return (target = sourcePort) => BrokerConnection.connect({ ...options, port: target, dial: to => tunnel.dial(to) })
}

test('only the brokers of the source and the requests of a link are reachable', async t => {
  const connect = await actAsDestination(t)
  for (const { bootstrap } of [source.node, relays[1]])
    await rejects(connect(Number(bootstrap.split(':')[1])), /is not a broker of the source cluster/)
  const metadata = { topics: [{ name: 'new' }], allowAutoTopicCreation: false }
  strictEqual((await (await connect()).send(MetadataApi, metadata)).response.clusterId, source.node.clusterId)
  const fetch = { maxWaitMs: 0, minBytes: 0, topics: [], forgottenTopicsData: [] }
  const refused: [string, (connection: BrokerConnection) => Promise<unknown>][] = [
    ['Produce', broker => broker.send(ProduceApi, { acks: 1, timeoutMs: 1000, topicData: [] })],
    ['Automatic topic creation', broker => broker.send(MetadataApi, { ...metadata, allowAutoTopicCreation: true })],
    ['Fetch as a replica', broker => broker.send(FetchApi, { ...fetch, replicaId: 2 }, { version: 12 })],
    ['Fetch as a replica', broker => broker.send(FetchApi, { ...fetch, replicaState: { replicaId: 2 } })],
  ]
  for (const [what, send] of refused)
    await rejects(send(await connect()), new RegExp(`${what} is not allowed through a source-initiated link`))
})

test('ACLs can be changed only after an opt-in, and only to block writes', async t => {
  const deny = {
    resourceType: 2,
    resourceName: 'orders',
    principal: 'User:*',
    host: '*',
    operation: 4,
    permissionType: 2,
  }
  const outcomes = async (broker: BrokerConnection, acl: typeof deny): Promise<string[]> => {
    const filter = {
      ...acl,
      resourceTypeFilter: acl.resourceType,
      resourceNameFilter: null,
      principalFilter: null,
      hostFilter: null,
    }
    const created = await broker.send(CreateAclsApi, { creations: [acl] })
    const deleted = await broker.send(DeleteAclsApi, { filters: [filter] })
    return [...created.response.results, ...deleted.response.filterResults].map(({ errorCode }) => errorName(errorCode))
  }
  const refused = ['POLICY_VIOLATION', 'POLICY_VIOLATION']
  const readOnly = await (await actAsDestination(t))()
  deepStrictEqual(await outcomes(readOnly, deny), refused)
  const { response } = await readOnly.send(CreateAclsApi, { creations: [deny] })
  match(response.results[0]?.errorMessage ?? '', /set tunnel.allow.write.block=true at the source site/)
  const optedIn = await (await actAsDestination(t, { 'tunnel.allow.write.block': 'true' }))()
  deepStrictEqual(await outcomes(optedIn, deny), ['NONE', 'NONE'])
  for (const other of [{ permissionType: 3 }, { operation: 3 }, { resourceType: 4 }, { resourceType: 5 }])
    deepStrictEqual(await outcomes(optedIn, { ...deny, ...other }), refused)
})

test('a web page cannot open a tunnel, and a request that offers h2c keeps its body', async () => {
  const { rest, clusterId } = relays[1]
  const headers = { connection: 'Upgrade', upgrade: 'h2c', 'content-type': 'application/json' }
  const creation = request(`${rest.origin}/kafka/v3/clusters/${clusterId}/links?link_name=page`, {
    method: 'POST',
    headers,
  })
  creation.end(JSON.stringify({ configs: [{ name: 'connection.mode', value: 'INBOUND' }] }))
  const [response] = await once(creation, 'response')
  strictEqual(response.resume().statusCode, 204)
  const socket = new WebSocket(`${rest.origin}/lockstep/v1/tunnels/page`, { origin: 'https://example.org' })
  await rejects(once(socket, 'open'), /Unexpected server response: 403/)
})
