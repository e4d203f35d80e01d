/** Routes about where partitions live in a joined cluster; every answer is held against the OpenAPI document. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { InjectOptions } from 'fastify'
import { FAKE_CLUSTER_ID, FakeEngine, fakeContext, fakeMirror } from './fakes/fake-engine.ts'
import { OpenApiResponses } from './fakes/openapi-responses.ts'
import { buildRestApplication } from './server.ts'

test('mirrors are moved, nodes drained and resumed, and what is out of place is told', async t => {
  const engine = new FakeEngine()
  engine.mirrors = [fakeMirror('orders', { linkName: 'west' })]
  const app = await buildRestApplication(fakeContext(engine))
  t.after(() => app.close())
  const document = new OpenApiResponses(app.swagger())
  const send = async (method: 'GET' | 'POST', path: string, more: InjectOptions = {}) => {
    const url = `/kafka/v3/clusters/${FAKE_CLUSTER_ID}${path}`
    const { statusCode: status, body: text } = await app.inject({ method, url, ...more })
    deepStrictEqual(document.problems(method, url.split('?')[0] ?? '', { status, text }), [])
    return { status, body: text === '' ? undefined : JSON.parse(text) }
  }
  const { body: placement } = await send('GET', '/placement')
  deepStrictEqual(
    [placement.foreign_partitions[0].state, placement.misplaced_partitions[0].condition],
    ['waiting', 'LED_BY_KAFKA'],
  )
  const payload = { mirror_topic_names: ['orders'], node_id: 1002 }
  const moved = await send('POST', '/links/west/mirrors:move?validate_only=true', { payload })
  deepStrictEqual([moved.status, moved.body.data[0].target_replicas], [200, [1002, 1001, 1]])
  const moveTo = (node: unknown) => send('POST', '/links/west/mirrors:move', { payload: { ...payload, node_id: node } })
  deepStrictEqual([(await moveTo('any')).body.data, (await moveTo('none')).status], [[], 400])
  const drained = await send('POST', '/nodes/1001:drain', { payload: {} })
  deepStrictEqual([drained.status, drained.body.node_id, drained.body.data.length], [200, 1001, 1])
  strictEqual((await send('POST', '/nodes/1001:resume', { payload: {} })).status, 204)
  strictEqual((await send('POST', '/links/west/mirrors:move', { payload: { node_id: 1002 } })).status, 400)
})
