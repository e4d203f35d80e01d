/** The admin client's behaviour when a node fails, stalls or restarts. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type TestContext, test } from 'node:test'
import { OLDEST_RELEASE, VERSION_HEADER } from '../core/oldest-release.ts'
import { AdminClient } from './index.ts'

const json =
  (body: object, status = 200, version: string | null = '1.2.3'): RequestListener =>
  (_request, response) =>
    response.writeHead(status, version === null ? {} : { [VERSION_HEADER]: version }).end(JSON.stringify(body))
const cluster = json({ data: [{ cluster_id: 'c' }] })
const notReady = json({ error_code: 50003, message: 'not ready', hint: 'retry' }, 503)
const mirrors = (statuses: Record<string, string>): RequestListener =>
  json({ data: Object.entries(statuses).map(([name, status]) => ({ mirror_topic_name: name, mirror_status: status })) })

/** A server that handles each request with the next handler, and stalls after the last. */
async function listen(t: TestContext, handlers: RequestListener[]): Promise<string> {
  const server = createServer((request, response) => handlers.shift()?.(request, response)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
}

const scripted = async (t: TestContext, handlers: RequestListener[], timeoutMs?: number): Promise<AdminClient> =>
  new AdminClient({ url: await listen(t, handlers), timeoutMs })

test('a client whose first request failed works once the node is ready', async t => {
  const admin = await scripted(t, [notReady, cluster, json({ data: [] })])
  await rejects(admin.listLinks(), { name: 'RestFailure', status: 503, errorCode: 50003, hint: 'retry' })
  deepEqual(await admin.listLinks(), [])
})

test("a proxy's HTML page is not taken for a successful change", async t => {
  const admin = await scripted(t, [cluster, (_request, response) => response.end('<html>Sign in</html>')])
  await rejects(admin.deleteLink('west'), { name: 'RestFailure', status: 502 })
})

const unversioned = json({ data: [{ cluster_id: 'c' }] }, 200, null)
const apiOf = (version: string): RequestListener => json({ info: { version } }, 200, null)

test('a node that is too old gets no request, and the error has the upgrade step', async t => {
  const refusal = { status: 426, message: /runs release 0\.5\.0.*upgrade to \d\S+ first/ }
  const unsent = json({})
  for (const handlers of [
    [unversioned, apiOf('0.5.0'), unsent],
    [json({ data: [{ cluster_id: 'c' }] }, 200, '0.5.0'), unsent],
  ]) {
    await rejects((await scripted(t, handlers)).deleteLink('west'), refusal)
    deepEqual(handlers, [unsent])
  }
})

test('a failover reaches a node of the previous release, and a node whose release is unknown', async t => {
  for (const api of [apiOf(OLDEST_RELEASE), json({}, 404, null)]) {
    const admin = await scripted(t, [unversioned, api, json({ data: [{ error_code: null }] }, 200, null)])
    equal((await admin.alterMirrors('west', 'failover', ['a'])).length, 1)
  }
})

test('only a link coordinator of the previous release gets the upgrade step for an unknown request', async t => {
  const unknown = { error_code: 400, message: '"accept" is not known' }
  const missing = { error_code: 40403, message: 'no such link' }
  const admin = await scripted(t, [cluster, json(unknown, 400, null), json(unknown, 400), json(missing, 404, null)])
  await rejects(admin.listLinks(), { status: 400, message: /^"accept" is not known\. .*upgrade all nodes first/ })
  await rejects(admin.listLinks(), { message: unknown.message })
  await rejects(admin.listLinks(), { message: missing.message })
})

test('a stalled node is unreachable after the timeout', async t => {
  await rejects((await scripted(t, [], 20)).listLinks(), { name: 'NodeUnreachable', message: /within 0.02 s$/ })
})

test('waiting outlasts a restart of the node', async t => {
  const admin = await scripted(t, [cluster, mirrors({ a: 'PENDING_STOPPED' }), notReady, mirrors({ a: 'STOPPED' })])
  const [mirror] = await admin.waitForMirrors('west', 'promote', ['a'], { pollIntervalMs: 1 })
  equal(mirror?.mirror_status, 'STOPPED')
})

test('a timeout separates pending topics from failed and deleted ones', async t => {
  const admin = await scripted(t, [cluster, mirrors({ a: 'STOPPED', b: 'PENDING_STOPPED', c: 'FAILED' })])
  const waiting = admin.waitForMirrors('west', 'promote', ['a', 'b', 'c', 'd'], { timeoutMs: 0 })
  await rejects(waiting, { name: 'MirrorWaitFailed', pending: ['b'], failed: ['c', 'd'] })
})

test('a promote that the node has withdrawn fails at once', async t => {
  const admin = await scripted(t, [cluster, mirrors({ a: 'PENDING_STOPPED' }), mirrors({ a: 'ACTIVE' })], 500)
  const waiting = admin.waitForMirrors('west', 'promote', ['a'], { pollIntervalMs: 1, timeoutMs: 2000 })
  await rejects(waiting, { name: 'MirrorWaitFailed', pending: [], failed: ['a'] })
})

test('a signal ends the waiting while a request is in flight', async t => {
  const stop = new AbortController()
  const admin = await scripted(t, [cluster, () => stop.abort(new Error('enough'))])
  await rejects(admin.waitForMirrors('west', 'promote', ['a'], { signal: stop.signal }), { message: 'enough' })
})

test('a stream that breaks before its first event reconnects and learns of the gap', async t => {
  const admin = await scripted(t, [
    cluster,
    (_request, response) => response.write(': open\n\n', () => response.destroy()),
    ({ headers }, response) => response.write(`data: {"type":"${headers['last-event-id'] ? 'missed' : 'lag'}"}\n\n`),
  ])
  const events = admin.events()
  deepEqual((await events.next()).value, { type: 'missed' })
  await events.return(undefined)
})

test('an action and its wait continue at the next URL when a node dies', async t => {
  const dies: RequestListener = (_request, response) => response.destroy()
  const accepted = json({ data: [{ mirror_topic_name: 'a', error_code: null, warning_codes: [] }] })
  const first = await listen(t, [cluster, dies])
  const second = await listen(t, [accepted, json({}, 502), mirrors({ a: 'STOPPED' })])
  const admin = new AdminClient({ url: `${first}, ${second}` })
  equal((await admin.alterMirrors('west', 'failover', ['a'], { retryTimeoutMs: 10_000 })).length, 1)
  equal((await admin.waitForMirrors('west', 'failover', ['a'], { pollIntervalMs: 1 })).length, 1)
})

test('an action is not retried if no node has ever responded', async t => {
  const admin = await scripted(t, [(_request, response) => response.destroy(), cluster])
  await rejects(admin.alterMirrors('west', 'failover', ['a'], { retryTimeoutMs: 10_000 }), { name: 'NodeUnreachable' })
})

test('waiting for a cutover outlasts a restart, and succeeds only if that cutover completes', async t => {
  const cutover = (state: string, startMs = 1) =>
    json({ link_name: 'west', state, start_time_ms: startMs, rollback_reason: 'timeout' })
  const responses = [cutover('DRAINING'), notReady, cutover('PROMOTING'), cutover('COMPLETED')]
  const admin = await scripted(t, [cluster, ...responses, cutover('ROLLED_BACK'), cutover('COMPLETED', 2)])
  const started = await admin.startCutover('west')
  equal((await admin.waitForCutover(started, { pollIntervalMs: 1 })).state, 'COMPLETED')
  await rejects(admin.waitForCutover(started), { name: 'CutoverFailed', message: /rolled back: timeout/ })
  await rejects(admin.waitForCutover(started), { name: 'CutoverFailed', message: /a later cutover/ })
})

test('waiting for a verification ends with its signal, or when the node has lost it', async t => {
  const running = json({ link_name: 'west', verification_id: 'v', state: 'RUNNING' })
  const admin = await scripted(t, [cluster, running, running, json({}, 404)])
  const started = await admin.startVerification('west', ['a'])
  const stop = new AbortController()
  const onProgress = (): void => stop.abort(new Error('enough'))
  await rejects(admin.waitForVerification(started, { signal: stop.signal, onProgress }), { message: 'enough' })
  await rejects(admin.waitForVerification(started), { name: 'RestFailure', status: 404 })
})
