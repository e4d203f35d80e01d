/** No route changes anything for a request with `validate_only`. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { ZERO_UUID } from '../core/uuid.ts'
import { FAKE_CLUSTER_ID, FakeEngine, fakeContext, fakeLink } from './fakes/fake-engine.ts'
import { buildRestApplication } from './server.ts'

const BASE = `/kafka/v3/clusters/${FAKE_CLUSTER_ID}`

test("the query parameter makes a mirror's creation a dry run", async t => {
  const engine = new FakeEngine()
  engine.links.push(fakeLink('west', ZERO_UUID))
  const app = await buildRestApplication(fakeContext(engine))
  t.after(() => app.close())
  const createMirror = t.mock.method(engine, 'createMirror')
  for (const validateOnly of [true, false]) {
    const url = `${BASE}/links/west/mirrors?validate_only=${validateOnly}`
    equal((await app.inject({ method: 'POST', url, payload: { source_topic_name: 'orders' } })).statusCode, 204)
    deepEqual(createMirror.mock.calls.at(-1)?.arguments.at(-1), { validateOnly })
  }
})

test('every route that could change something takes validate_only, or refuses the request', async t => {
  const engine = new FakeEngine()
  const app = await buildRestApplication(fakeContext(engine))
  t.after(() => app.close())
  const { paths = {} } = app.swagger()
  let refused = 0
  for (const [path, operations] of Object.entries(paths))
    for (const method of ['post', 'put', 'patch', 'delete'] as const) {
      const operation = operations?.[method]
      if (!operation || /:(check|preflight)$/.test(path) || JSON.stringify(operation).includes('"validate_only"'))
        continue
      const url = path.replace('{cluster_id}', FAKE_CLUSTER_ID).replace(/\{\w+\}/g, '1')
      for (const request of [{ url: `${url}?validate_only=true` }, { url, payload: { validate_only: true } }]) {
        const response = await app.inject({ method, ...request })
        match(`${response.statusCode} ${response.body}`, /^400 .*validate_only is not supported/, `${method} ${url}`)
        refused++
      }
    }
  ok(refused >= 30, String(refused))
  deepEqual(engine.calls, [])
})
