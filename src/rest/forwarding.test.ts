/** Tests a forwarded request whose coordinator never responds. */
import { deepStrictEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import { FakeEngine, fakeContext } from './fakes/fake-engine.ts'
import type { Forwarding } from './ports.ts'
import { buildRestApplication } from './server.ts'

test('a request to a frozen coordinator fails with 503 once another node has taken over', async t => {
  let nodeId = 1002
  const forwarding: Forwarding = {
    coordinator: () => ({ nodeId, origin: '' }),
    vouch: () => '',
    nodeOf: () => undefined,
    clientOf: () => undefined,
    problemOf: () => undefined,
    send(_url, { signal }) {
      nodeId = 1003
      return new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason)))
    },
  }
  const context = fakeContext(Object.assign(new FakeEngine(), { ready: false }), { forwarding })
  const app = await buildRestApplication(context)
  t.after(() => app.close())
  const response = await app.inject({ url: `/kafka/v3/clusters/${context.cluster.clusterId}/links` })
  deepStrictEqual([response.statusCode, response.json().error_code], [503, 50003])
  match(response.json().message, /node 1002, failed: it is no longer the coordinator/)
})
