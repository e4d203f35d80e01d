/** Outgoing connections of standalone nodes and clients: to a distant dual-stack name, and through tinyproxy. */
import { doesNotMatch, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { after, before, type TestContext, test } from 'node:test'
import { openWebSocket } from '../../../src/adapters/tunnel/open-websocket.ts'
import { systemClock as clock } from '../../../src/core/async/clock.ts'
import { startFormEndpoint } from '../../../src/kafka/client/security/fakes/credential-services.ts'
import { SourceSecurity } from '../../../src/kafka/client/security/source-security.ts'
import { makeAuthority } from '../../../src/kafka/network/tls/fakes/test-certificates.ts'
import type { OutboundSettings } from '../../../src/link/ports/index.ts'
import { type RunningProcess, runTool, startProcess } from '../../support/child-process.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { createTopic, fill, type Peer } from '../../support/scenarios/peers-fixture.ts'
import {
  becomeEqual,
  type Configs,
  createLink,
  reaches,
  type TunnelSecurity,
  tunnelSecurity,
} from '../../support/scenarios/tunnel-links.ts'

const DISTANT = { NODE_OPTIONS: `--import ${import.meta.resolve('../../support/hostile/distant-host.ts')}` }
const skip = skipWithout('tinyproxy')
const opened = new Opened()
const [proxyPort = 0, unusedPort = 0] = await freePorts(2)
const proxyUrl = (credentials: string, port = proxyPort): string => `http://${credentials}@127.0.0.1:${port}`
let security: TunnelSecurity
let destination: LockstepNode
let distant: LockstepNode
let proxied: LockstepNode
let proxy: RunningProcess
let port: string

before(async () => {
  security = await opened.add(tunnelSecurity(['127.0.0.1', 'distant.test']))
  ;[destination, distant, proxied] = await opened.all<[LockstepNode, LockstepNode, LockstepNode]>([
    LockstepNode.start(security.node),
    LockstepNode.start({ env: DISTANT }),
    LockstepNode.start({
      env: { https_proxy: '', HTTPS_PROXY: proxyUrl('site:proxy-s3cret'), no_proxy: 'example.org' },
    }),
  ])
  port = new URL(destination.rest.origin).port
  if (skip !== false) return
  const lines = [`Port ${proxyPort}`, 'Listen 127.0.0.1', 'BasicAuth site proxy-s3cret', `ConnectPort ${port}`]
  proxy = await startProcess('tinyproxy', ['-d', '-c', await security.write('tinyproxy.conf', `${lines.join('\n')}\n`)])
  await eventually(() => match(proxy.output(), /Accepting connections/))
})
after(() => Promise.all([proxy?.kill(), opened.close()]))

/** Offers the cluster of `node` to the destination. Resolves to the destination's side. */
async function tunnelFrom(node: LockstepNode, name: string, host: string): Promise<Peer> {
  const inbound = await createLink(destination, name, { 'connection.mode': 'INBOUND' })
  const local = { 'local.bootstrap.servers': node.bootstrap }
  const remote = { 'bootstrap.servers': `${host}:${port}`, ...security.client('tunnel') }
  await createLink(node, name, { 'link.mode': 'SOURCE', ...remote, ...local })
  await reaches(inbound, 'ACTIVE')
  return inbound
}

test('a dual-stack name at 600 ms RTT', { concurrency: true }, async t => {
  const env = { ...process.env, no_proxy: '*', ...DISTANT, ...security.node.env }
  const url = `https://distant.test:${port}`
  const script = (text: string) => runTool(process.execPath, ['--input-type=module', '-e', text], { env })
  await Promise.all([
    t.test("fails with Node's defaults", async () => {
      match((await script(`await fetch('${url}/readyz')`)).stderr, /ETIMEDOUT/)
    }),
    t.test('is reached by the tunnel', async () => void (await tunnelFrom(distant, 'far', 'distant.test'))),
    t.test('is reached by the CLI', async () => {
      const cli = [new URL('../../../src/bin/lockstep.ts', import.meta.url).pathname, 'link', 'list', '--url', url]
      const auth = { LOCKSTEP_USER: 'admin', LOCKSTEP_PASSWORD: 'admin-s3cret' }
      const { status, stderr } = await runTool(process.execPath, cli, { env: { ...env, ...auth } })
      strictEqual(status, 0, stderr)
    }),
    t.test("is reached by the admin client, which leaves its host's default alone", async () => {
      const { stdout, stderr } = await script(`
        import { getDefaultAutoSelectFamilyAttemptTimeout as attemptMs } from 'node:net'
        const before = attemptMs()
        const { AdminClient } = await import('${import.meta.resolve('../../../src/admin/index.ts')}')
        await new AdminClient({ url: '${url}', user: 'admin', password: 'admin-s3cret' }).listLinks()
        console.log(attemptMs() - before)`)
      strictEqual(stdout.trim(), '0', stderr)
    }),
    t.test('is reached by fetch in a binary, as JWKS requests and calls between nodes are', async () => {
      const { stdout, stderr } = await script(`
        const { launch } = await import('${import.meta.resolve('../../../src/bin/launch.ts')}')
        await launch(async () => console.log((await fetch('${url}/readyz')).status))`)
      strictEqual(stdout.trim(), '200', stderr)
    }),
  ])
})

test('a tunnel mirrors through HTTPS_PROXY, and the node never logs its password', { skip }, async () => {
  await createTopic({ node: proxied }, 'orders', 2)
  await fill({ node: proxied }, 'orders', 'all')
  const inbound = await tunnelFrom(proxied, 'site', '127.0.0.1')
  await inbound.link.mirror('orders')
  await becomeEqual({ node: proxied }, inbound, 'orders')
  match(proxy.output(), new RegExp(`CONNECT 127.0.0.1:${port} `))
  doesNotMatch(proxied.output, /s3cret/)
})

/** Opens a control connection of the link `probe` from this process. */
async function probe(
  t: TestContext,
  env: Configs,
  { server = `127.0.0.1:${port}`, connectTimeoutMs = 10_000, configs = {} } = {},
): Promise<void> {
  const variables = t.mock.property(process, 'env', env)
  const settings = { linkName: 'probe', remote: { connectTimeoutMs } } as OutboundSettings
  const credentials = new SourceSecurity({ ...security.client('tunnel'), ...configs }, { secrets: undefined, clock })
  try {
    const socket = await openWebSocket(server, { settings, security: credentials, signal: t.signal })
    socket.terminate()
  } finally {
    variables.mock.restore()
  }
}

test('a failure at the proxy names its cause and remedy, without credentials', { skip }, async t => {
  await createLink(destination, 'probe', { 'connection.mode': 'INBOUND' })
  const https_proxy = proxyUrl('site:proxy%2Ds3cret')
  await probe(t, { https_proxy })
  const refused = proxyUrl('site:proxy-s3cret', unusedPort)
  await probe(t, { https_proxy: refused, NO_PROXY: '127.0.0.0/8' })
  for (const [url, options, expected] of [
    [
      `127.0.0.1:${proxyPort}`,
      {},
      /through the proxy http:\/\/127.0.0.1:\d+: .*HTTP 407; set a valid user and password/,
    ],
    [proxyUrl('site:wrong-s3cret'), {}, /HTTP 40[17]; set a valid user and password/],
    [https_proxy, { server: `127.0.0.1:${unusedPort}` }, /HTTP 403; allow CONNECT/],
    [refused, {}, /cannot connect to the proxy \(ECONNREFUSED\); check HTTPS_PROXY/],
    [https_proxy, { server: `localhost:${port}` }, /does not match the host name/],
    [
      https_proxy,
      { configs: { 'ssl.truststore.certificates': makeAuthority().authority.certificate } },
      /not trusted.*add its CA to ssl.truststore.location/,
    ],
  ] as const)
    await rejects(probe(t, { https_proxy: url }, options), (error: Error) => {
      match(error.message, expected)
      doesNotMatch(error.message, /s3cret|site/)
      return true
    })
})

test('a proxy that stalls before or after CONNECT leaves no connection open', async t => {
  for (const response of ['', 'HTTP/1.1 200 OK\r\n\r\n']) {
    const sockets: Socket[] = []
    const server = createServer(socket => sockets.push(socket.once('data', () => socket.write(response))))
    t.after(() => server.close())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const https_proxy = `127.0.0.1:${(server.address() as AddressInfo).port}`
    await rejects(probe(t, { https_proxy }, { connectTimeoutMs: 500 }), /through the proxy .*timed out/)
    await eventually(() => ok(sockets.length === 1 && sockets[0]?.closed), { timeoutMs: 5000 })
  }
})

test('token requests use HTTPS_PROXY only with NODE_USE_ENV_PROXY=1', { skip }, async t => {
  const { authority, host } = makeAuthority()
  const endpoint = await startFormEndpoint(t, { key: host.key, cert: host.certificate })
  const request = `
    const { postTokenRequest } = await import('${import.meta.resolve('../../../src/kafka/client/security/oauth/token-endpoint.ts')}')
    const { systemClock: clock } = await import('${import.meta.resolve('../../../src/core/async/clock.ts')}')
    const options = new Map([['ssl.truststore.certificates', process.env.CA]])
    await postTokenRequest(new URL('${endpoint.url}'), { form: new URLSearchParams() }, { properties: {}, options, clock })`
  const run = (env: Configs) =>
    runTool(process.execPath, ['--input-type=module', '-e', request], {
      env: { CA: authority.certificate, HTTPS_PROXY: proxyUrl('site:proxy-s3cret'), ...env },
    })
  const [direct, throughProxy] = await Promise.all([run({}), run({ NODE_USE_ENV_PROXY: '1' })])
  strictEqual(direct.status, 0, direct.stderr)
  // The proxy allows only the destination's port.
  match(throughProxy.stderr, /the proxy returned HTTP 403/)
  doesNotMatch(throughProxy.stderr, /s3cret/)
  strictEqual(endpoint.requests.length, 1)
})
