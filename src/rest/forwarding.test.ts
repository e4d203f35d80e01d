/** Tests link requests while the link coordinator changes: which ones wait, which are repeated, and for how long. */
import { deepStrictEqual, doesNotMatch, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { type TestContext, test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { FastifyInstance, InjectOptions, LightMyRequestResponse } from 'fastify'
import { ManualClock } from '../core/fakes/manual-clock.ts'
import { VERSION_HEADER } from '../core/oldest-release.ts'
import { linkError } from '../link/api/errors.ts'
import { COORDINATOR_WAIT_MS } from './coordinator-wait.ts'
import { errorResponse, restError } from './errors.ts'
import { FAKE_CLUSTER_ID, FakeEngine, fakeContext } from './fakes/fake-engine.ts'
import { FORWARDED_HEADER, type Forwarding } from './ports.ts'
import type { NodeDataList } from './schemas/clusters.ts'
import { buildRestApplication } from './server.ts'

const BASE = `/kafka/v3/clusters/${FAKE_CLUSTER_ID}`
const READ = { method: 'GET', url: `${BASE}/links` } as const
const CHANGE = { method: 'DELETE', url: `${BASE}/links/west` } as const

interface Fixture {
  readonly app: FastifyInstance
  readonly engine: FakeEngine
  readonly clock: ManualClock
  /** The other node that coordinates, if any, and the nodes to which requests were sent. */
  readonly cluster: { coordinator: number | undefined; readonly sentTo: number[] }
}

/** A node that does not coordinate. Node 1003 accepts every request, and node 1002 behaves as `send`. */
async function start(t: TestContext, send?: Forwarding['send']): Promise<Fixture> {
  const cluster: Fixture['cluster'] = { coordinator: send && 1002, sentTo: [] }
  const forwarding: Forwarding = {
    coordinator: () => (cluster.coordinator ? { nodeId: cluster.coordinator, origin: '' } : undefined),
    vouch: () => '',
    nodeOf: () => 1002,
    clientOf: () => ({ principal: { type: 'User', name: 'ANONYMOUS' }, host: '127.0.0.1', loggedIn: false }),
    problemOf: () => undefined,
    async send(url, init) {
      cluster.sentTo.push(cluster.coordinator ?? -1)
      return send && cluster.coordinator === 1002 ? await send(url, init) : Response.json({})
    },
  }
  const engine = Object.assign(new FakeEngine(), { ready: false })
  const clock = new ManualClock()
  const app = await buildRestApplication(fakeContext(engine, { forwarding, clock }))
  t.after(() => app.close())
  return { app, engine, clock, cluster }
}

/** Sends a request, and returns once it waits for a coordinator. */
async function waiting(
  { app, clock }: Fixture,
  request: InjectOptions,
): Promise<{ readonly response: Promise<LightMyRequestResponse> }> {
  let status: number | undefined
  const response = app.inject(request).then(result => {
    status = result.statusCode
    return result
  })
  while (clock.pending === 0 && status === undefined) await nextTurn()
  strictEqual(status, undefined, 'the request did not wait')
  return { response }
}

const refusingWith = (error: Error) => async (): Promise<Response> => {
  const { status, body } = errorResponse(error)
  return Response.json(body, { status })
}
const notReady = refusingWith(restError('NOT_READY', { reasons: 'group __lockstep_nodes is rebalancing' }))

/** Sends to a loopback port that is closed, or to one that resets the connection after it has received the request. */
async function failing(t: TestContext, how: 'refuses' | 'resets'): Promise<Forwarding['send']> {
  const server = createServer(socket => socket.once('data', () => socket.resetAndDestroy())).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  if (how === 'refuses') await once(server.close(), 'close')
  else t.after(() => server.close())
  return (url, init) => fetch(`http://127.0.0.1:${port}${url}`, init)
}

test('a request waits until this node has taken over, and runs once', async t => {
  const fixture = await start(t)
  const { response } = await waiting(fixture, CHANGE)
  await fixture.clock.advance(COORDINATOR_WAIT_MS - 1000)
  fixture.engine.ready = true
  await fixture.clock.advance(1000)
  ok((await response).statusCode < 300)
  deepStrictEqual(
    fixture.engine.calls.map(({ method }) => method),
    ['deleteLink'],
  )
})

test("a proxied response has the link coordinator's version, or none", async t => {
  for (const version of ['9.8.7', undefined]) {
    const { app } = await start(t, async () =>
      Response.json({}, { headers: version ? { [VERSION_HEADER]: version } : {} }),
    )
    strictEqual((await app.inject(READ)).headers[VERSION_HEADER], version)
    for (const url of ['/kafka/v3/clusters', '/readyz'])
      strictEqual((await app.inject(url)).headers[VERSION_HEADER], '1.2.3')
  }
})

test('a request goes to the next coordinator if the last one cannot have run it, or if it only reads', async t => {
  const cases = [
    [CHANGE, undefined],
    [CHANGE, notReady],
    [CHANGE, async () => Response.json({ error_name: 'NOT_READY', message: 'other words' }, { status: 503 })],
    [CHANGE, await failing(t, 'refuses')],
    [READ, await failing(t, 'resets')],
  ] as const
  for (const [request, send] of cases) {
    const fixture = await start(t, send)
    const { response } = await waiting(fixture, request)
    fixture.cluster.coordinator = 1003
    await fixture.clock.advance(1000)
    strictEqual((await response).statusCode, 200)
    deepStrictEqual(fixture.cluster.sentTo, send ? [1002, 1003] : [1003])
  }
})

test('a change whose outcome is unknown is not repeated', async t => {
  const deposed = linkError('COORDINATOR_NOT_AVAILABLE', { reason: 'the change can still take effect' })
  const cases = [
    [await failing(t, 'resets'), /node 1002, failed: .*may still have been carried out/],
    [refusingWith(deposed), /can still take effect/],
  ] as const
  for (const [send, message] of cases) {
    const { app, cluster } = await start(t, send)
    const response = await app.inject(CHANGE)
    deepStrictEqual([response.statusCode, cluster.sentTo], [503, [1002]])
    match(response.json().message, message)
  }
})

test('a change sent to a frozen coordinator fails with 503 once another node has taken over', async t => {
  const { app, cluster }: Fixture = await start(t, (_url, { signal }) => {
    cluster.coordinator = 1003
    return new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason)))
  })
  const response = await app.inject(CHANGE)
  deepStrictEqual([response.statusCode, response.json().error_code, cluster.sentTo], [503, 50003, [1002]])
  match(response.json().message, /node 1002, failed: it is no longer the coordinator/)
})

test('a change outlasts a moment in which this node knows no coordinator', async t => {
  t.mock.timers.enable({ apis: ['setInterval'] })
  for (const [unknownMs, status] of [
    [3000, 200],
    [3500, 503],
  ] as const) {
    const { app, cluster }: Fixture = await start(t, async (_url, { signal }) => {
      cluster.coordinator = undefined
      t.mock.timers.tick(unknownMs)
      signal?.throwIfAborted()
      return Response.json({})
    })
    strictEqual((await app.inject(CHANGE)).statusCode, status)
  }
})

test('without a coordinator, a request ends with a 503 that names the reason', async t => {
  const cases = [
    [undefined, /not ready for link requests: the link state is being replayed/],
    [notReady, /not ready for link requests: group __lockstep_nodes is rebalancing/],
    [await failing(t, 'refuses'), /node 1002, failed: connect ECONNREFUSED/],
  ] as const
  for (const [send, message] of cases) {
    const fixture = await start(t, send)
    const pending = await waiting(fixture, CHANGE)
    fixture.clock.skip(COORDINATOR_WAIT_MS / 2)
    await fixture.clock.advance(0)
    while (fixture.clock.pending === 0) await nextTurn()
    fixture.clock.skip(COORDINATOR_WAIT_MS / 2)
    await fixture.clock.advance(0)
    const response = await pending.response
    deepStrictEqual([response.statusCode, response.json().error_code], [503, 50003])
    match(response.json().message, message)
    doesNotMatch(response.json().message, /carried out/)
  }
})

test('requests fail at once during a long outage, and wait again at the next change', async t => {
  const fixture = await start(t)
  const { app, clock, engine } = fixture
  const assertWaitsInVain = async (): Promise<void> => {
    const { response } = await waiting(fixture, READ)
    await clock.advance(COORDINATOR_WAIT_MS)
    strictEqual((await response).statusCode, 503)
  }
  await assertWaitsInVain()
  strictEqual((await app.inject(READ)).statusCode, 503)
  engine.ready = true
  strictEqual((await app.inject(READ)).statusCode, 200)
  engine.ready = false
  await assertWaitsInVain()
  // No request has seen whether there was a coordinator in between.
  await clock.advance(COORDINATOR_WAIT_MS)
  await assertWaitsInVain()
})

test('probes, metrics, the node list and forwarded requests never wait', async t => {
  const { app } = await start(t)
  const statuses: number[] = []
  for (const url of ['/healthz', '/readyz', '/metrics', `${BASE}/nodes`])
    statuses.push((await app.inject(url)).statusCode)
  statuses.push((await app.inject({ ...READ, headers: { [FORWARDED_HEADER]: 'signed' } })).statusCode)
  deepStrictEqual(statuses, [200, 503, 200, 200, 503])
})

test('a request is dropped if its client disconnects during the wait', async t => {
  const { app, clock, engine } = await start(t)
  const origin = await app.listen({ port: 0, host: '127.0.0.1' })
  const client = new AbortController()
  const sent = fetch(`${origin}${CHANGE.url}`, { method: CHANGE.method, signal: client.signal })
  while (clock.pending === 0) await nextTurn()
  engine.ready = true
  client.abort()
  await rejects(sent)
  while (clock.pending > 0) await nextTurn()
  await clock.advance(1000)
  deepStrictEqual(engine.calls, [])
})

test("of the changes of topic configs, only those of a mirror's own retention go to the coordinator", async t => {
  const { app, engine, cluster } = await start(t, async () => new Response(null, { status: 204 }))
  engine.ownRetentionKeys = topic => (topic === 'orders' ? ['retention.ms'] : [])
  const isSent = async (method: 'GET' | 'POST' | 'PUT' | 'DELETE', path: string, payload?: object) => {
    await app.inject({ method, url: `${BASE}/topics/${path}`, ...(payload && { payload }) })
    return cluster.sentTo.splice(0).length > 0
  }
  const setting = (name: string) => ({ data: [{ name, value: '5' }] })
  ok(await isSent('POST', 'orders/configs:alter', setting('retention.ms')))
  ok(await isSent('PUT', 'orders/configs/retention.ms', { value: '5' }))
  ok(await isSent('DELETE', 'orders/configs/retention.ms'))
  ok(!(await isSent('GET', 'orders/configs/retention.ms')))
  ok(!(await isSent('POST', 'orders/configs:alter', setting('segment.ms'))))
  ok(!(await isSent('POST', 'plain/configs:alter', setting('retention.ms'))))
})

test('the deletion of a mirror goes to the coordinator, unless it accepts the loss of the last copy', async t => {
  const { app, engine, cluster } = await start(t, async () => new Response(null, { status: 204 }))
  engine.mayBeMirror = topic => topic === 'orders'
  const sent: number[] = []
  for (const path of ['orders', 'orders?accept=LAST_COPY', 'plain']) {
    await app.inject({ method: 'DELETE', url: `${BASE}/topics/${path}` })
    sent.push(cluster.sentTo.splice(0).length)
  }
  deepStrictEqual(sent, [1, 0, 0])
})

test('the node list takes the traffic from the coordinator, and shows it as unknown without that node', async t => {
  const ratesAt = async ({ app }: Fixture, headers = {}): Promise<unknown[]> =>
    (await app.inject({ url: `${BASE}/nodes?include_traffic=true`, headers }))
      .json<NodeDataList>()
      .data.map(node => node.mirrored_bytes_per_second)
  const coordinator = await start(t)
  Object.assign(coordinator.engine, { ready: true, nodeTraffic: () => 500 })
  const other = await start(t, async url => new Response((await coordinator.app.inject(url)).body))
  deepStrictEqual(await ratesAt(other), [500, 500])
  deepStrictEqual(await ratesAt(other, { [FORWARDED_HEADER]: 'signed' }), [null, null])
  for (const send of [undefined, notReady, await failing(t, 'refuses')])
    deepStrictEqual(await ratesAt(await start(t, send)), [null, null])
})
