/** Credentials, TLS, the allow-list and the limits of requests to a registry. */
import { deepStrictEqual, rejects, strictEqual } from 'node:assert/strict'
import http from 'node:http'
import { type TestContext, test } from 'node:test'
import type { Clock } from '../../core/async/clock.ts'
import { temporaryFile } from '../../kafka/client/security/fakes/credential-services.ts'
import type { LinkAccess } from '../../kafka/client/security/link-access.ts'
import { makeAuthority } from '../../kafka/network/tls/fakes/test-certificates.ts'
import { type FakeRegistryOptions, startFakeRegistry } from './fakes/fake-registry.ts'
import { settingsOf, signal } from './fakes/sync-fixture.ts'
import { RegistryHttp } from './registry-http.ts'

const TIMEOUT_MS = 30_000
const CONFIG = { compatibilityLevel: 'BACKWARD' }

async function fixture(t: TestContext, options: FakeRegistryOptions = {}) {
  const registry = await startFakeRegistry(options)
  t.after(registry.close)
  // Pauses end at once and move the time. A request times out only when the test says so.
  const time = { nowMs: 0, timeOut: () => {} }
  const clock: Clock = {
    nowMs: () => time.nowMs,
    monotonicMs: () => time.nowMs,
    after(delayMs, action) {
      if (delayMs === TIMEOUT_MS) time.timeOut = action
      else {
        time.nowMs += delayMs
        setImmediate(action)
      }
      return { cancel: () => {} }
    },
  }
  const connect = async (given: Record<string, string> = {}, access: LinkAccess = {}, aborted = signal) => {
    const properties = Object.entries({ url: registry.url, ...given }).map(([name, text]) => [`source.${name}`, text])
    const source = { prefix: 'source.', properties: Object.fromEntries(properties) }
    const settings = { ...settingsOf('', ''), source, requestTimeoutMs: TIMEOUT_MS, requestsPerSecondMax: 10 }
    const client = new RegistryHttp('source', settings, { secrets: undefined, access, clock })
    t.after(() => client.close())
    await client.open(aborted)
    return () => client.request('GET', '/config')
  }
  const get = async (...settings: Parameters<typeof connect>) => (await connect(...settings))()
  return { registry, time, connect, get }
}

test('Basic and bearer credentials are sent, also from a reference, and never shown', async t => {
  const basic = await fixture(t, { authorization: `Basic ${btoa('user:pa:ss')}` })
  deepStrictEqual(await basic.get({ 'basic.auth.user.info': 'user:pa:ss' }), CONFIG)
  await rejects(basic.get(), { failure: 'authentication', message: /HTTP 401 .*check source\.basic\.auth/ })
  basic.registry.intercept = (_, response) => !!response.writeHead(403).end('{"error_code":403,"message":"not pa:ss"}')
  await rejects(basic.get({ 'basic.auth.user.info': 'user:pa:ss' }), { message: /\(not \[hidden\]\)/ })

  const bearer = await fixture(t, { authorization: 'Bearer token' })
  const reference = { 'bearer.auth.token': `\${file:${await temporaryFile(t, 'token\n')}}` }
  deepStrictEqual(await bearer.get(reference), CONFIG)
  await rejects(bearer.get(reference, { allowedPaths: [] }), { failure: 'configuration', message: /allowed\.paths/ })
  await rejects(bearer.get({ 'bearer.auth.token': 'two\nlines' }), { failure: 'configuration' })
})

test('TLS verifies the registry and presents a client certificate', async t => {
  const { authority, issue } = makeAuthority()
  const host = issue({ name: [['CN', 'registry']], hosts: ['registry.test'] })
  const client = issue({ name: [['CN', 'link']] })
  const { get } = await fixture(t, {
    tls: {
      cert: host.certificate,
      key: host.key,
      ca: authority.certificate,
      requestCert: true,
      rejectUnauthorized: true,
    },
  })
  const trust = { 'ssl.truststore.type': 'PEM', 'ssl.truststore.certificates': authority.certificate }
  const anyHost = { ...trust, 'ssl.endpoint.identification.algorithm': '' }
  const key = {
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.key': client.key,
    'ssl.keystore.certificate.chain': client.certificate,
  }
  await rejects(get(), { message: /not trusted.*source\.ssl\.\*/ })
  await rejects(get({ ...trust, ...key }), { message: /does not match the host name/ })
  await rejects(get(anyHost), { failure: 'unavailable' })
  deepStrictEqual(await get({ ...anyHost, ...key }), CONFIG)
})

test('only allow-listed URLs are called, and a redirect is not followed', async t => {
  const { registry, get } = await fixture(t)
  const other = await fixture(t)
  const access = { allowedRegistryUrls: [`${registry.url}/`] }
  for (const url of [other.registry.url, `${registry.url}/path`])
    await rejects(get({ url }, access), { failure: 'configuration', message: /schema\.registry\.allowed\.urls/ })
  await rejects(get({ url: registry.url.replace('//', '//user:secret@') }), { message: /must have the form/ })
  deepStrictEqual(await get({}, access), CONFIG)
  registry.intercept = (_, response) => !!response.writeHead(307, { location: other.registry.url }).end()
  await rejects(get({}, access), { failure: 'configuration', message: /redirects are not followed/ })
  deepStrictEqual([registry.requests.length, other.registry.requests.length], [2, 0])
})

test('requests use the proxy that NODE_USE_ENV_PROXY=1 gives the global agent', async t => {
  const { registry, get } = await fixture(t)
  const { registry: proxy } = await fixture(t)
  const { globalAgent } = http
  http.globalAgent = new http.Agent({ proxyEnv: { http_proxy: proxy.url } })
  t.after(() => Object.assign(http, { globalAgent }))
  deepStrictEqual(await get(), CONFIG)
  deepStrictEqual([proxy.requests, registry.requests], [[`GET ${registry.url}/config`], []])
})

test('requests keep to the rate limit', async t => {
  const { time, connect } = await fixture(t)
  const get = await connect()
  for (let count = 0; count < 11; count++) await get()
  strictEqual(time.nowMs, 1000)
})

test('Retry-After is obeyed, and a long pause fails requests without sending them', async t => {
  const { registry, time, connect } = await fixture(t)
  const get = await connect()
  const pauses = ['2', new Date(7000).toUTCString(), undefined, '120']
  registry.intercept = (_, response) => {
    const pause = pauses.shift()
    return pause !== undefined && !!response.writeHead(429, { 'retry-after': pause }).end()
  }
  deepStrictEqual([await get(), time.nowMs], [CONFIG, 7000])
  for (const _ of [1, 2]) await rejects(get(), { failure: 'unavailable', message: /requested a pause/ })
  strictEqual(registry.requests.length, 4)
  time.nowMs += 120_000
  deepStrictEqual(await get(), CONFIG)
})

test('an overloaded registry and a closed connection are retried a few times', async t => {
  const { registry, get } = await fixture(t)
  registry.intercept = (_, response) => !!response.writeHead(503).end('<html>internal page</html>')
  await rejects(get(), { failure: 'unavailable', message: 'the source registry returned HTTP 503 for GET /config' })
  strictEqual(registry.requests.length, 4)
  registry.intercept = ({ socket }) => registry.requests.length === 5 && !!socket.destroy()
  deepStrictEqual(await get(), CONFIG)
})

test('a response that stalls or is too large ends the request, as does the signal', async t => {
  const { registry, time, get } = await fixture(t)
  registry.intercept = (_, response) => !!response.writeHead(200).write('[', () => setImmediate(time.timeOut))
  await rejects(get(), { failure: 'unavailable', message: /no response within 30 s/ })
  registry.intercept = (_, response) => !!response.end(Buffer.alloc(33 * 1024 * 1024))
  await rejects(get(), { failure: 'rejected', message: /larger than 32 MiB/ })
  const stopping = new AbortController()
  registry.intercept = () => {
    stopping.abort(new Error('stopped'))
    return true
  }
  await rejects(get({}, {}, stopping.signal), { message: 'stopped' })
})
