/** How the routes of topics pass on the losses that a request accepts. */
import { deepEqual, match } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { FAKE_CLUSTER_ID, FakeEngine, fakeContext } from '../fakes/fake-engine.ts'
import { buildRestApplication } from '../server.ts'

const TOPICS = `/kafka/v3/clusters/${FAKE_CLUSTER_ID}/topics`
const ORDERS = `${TOPICS}/orders`

async function start(t: TestContext) {
  const engine = new FakeEngine()
  const app = await buildRestApplication(fakeContext(engine))
  t.after(() => app.close())
  await app.inject({ method: 'POST', url: TOPICS, payload: { topic_name: 'orders' } })
  return { engine, app }
}

test('the last copy is deleted only by a request that names the loss', async t => {
  const { engine, app } = await start(t)
  engine.mayBeMirror = () => true
  engine.previewDeletion = async () => [{ code: 'LAST_COPY', message: 'It is the only copy.' }]
  const remove = (query: string) => app.inject({ method: 'DELETE', url: `${ORDERS}?${query}` })
  const { warnings, loss_code: code } = (await remove('validate_only=true&report=true')).json()
  deepEqual([warnings, code], [['It is the only copy.'], 'LAST_COPY'])
  match((await remove('accept=RECORDS_DELETED')).json().message, /only copy.*--accept LAST_COPY/)
  const statuses = [await app.inject(ORDERS), await remove('accept=FILLERS,LAST_COPY'), await app.inject(ORDERS)]
  deepEqual(
    statuses.map(({ statusCode }) => statusCode),
    [200, 204, 404],
  )
})

test("every route of a mirror's retention takes the accepted losses", async t => {
  const { engine, app } = await start(t)
  engine.ownRetentionKeys = () => ['retention.ms']
  const alter = t.mock.method(engine, 'alterOwnRetention')
  const accept = ['RECORDS_DELETED']
  const url = `${ORDERS}/configs/retention.ms?accept=RECORDS_DELETED`
  const data = [{ name: 'retention.ms', value: '5' }]
  await app.inject({ method: 'POST', url: `${ORDERS}/configs:alter`, payload: { data, accept } })
  await app.inject({ method: 'PUT', url, payload: { value: '5' } })
  await app.inject({ method: 'DELETE', url })
  deepEqual(
    alter.mock.calls.map(call => call.arguments[2].accept),
    [accept, accept, accept],
  )
})
