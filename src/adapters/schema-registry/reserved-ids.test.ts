/** The preflight, the reservation of ids, and the release of subjects. */
import { deepStrictEqual, rejects, strictEqual, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { contentOf, referring, syncFixture } from './fakes/sync-fixture.ts'

test('the preflight leaves nothing behind, and removes the probe of a crashed node', async t => {
  const { source, destination, preflight } = await syncFixture(t)
  source.register('orders', 'order')
  destination.register('_lockstep-probe-1000-abcd', 'probe')
  destination.modes.set('_lockstep-probe-1000-abcd', 'IMPORT')
  await Promise.all([preflight(), preflight()])
  deepStrictEqual([destination.versionsOf(), [...destination.modes.keys()]], [[], ['']])
})

for (const fault of ['id', 'version', 'mode'] as const) {
  test(`a destination that ignores the ${fault} is refused, and keeps nothing`, async t => {
    const { source, destination, preflight, round } = await syncFixture(t)
    source.register('orders', 'order')
    if (fault !== 'mode') destination.ignored = [fault]
    else destination.intercept = ({ method }, response) => method === 'PUT' && !!response.writeHead(405).end()
    for (const call of [preflight, round]) {
      await rejects(call(), { failure: 'ids-ignored', message: /does not import schemas with their ids/ })
      deepStrictEqual([destination.versionsOf(), [...destination.modes.keys()]], [[], ['']])
    }
  })
}

test('a context is refused if the destination has none', async t => {
  const { destination, preflight } = await syncFixture(t, { context: 'eu' })
  destination.hasContexts = false
  await rejects(preflight(), { failure: 'rejected', message: /has no contexts/ })
})

test('a destination without contexts still gets the subjects of the default context', async t => {
  const { source, destination, failures } = await syncFixture(t)
  destination.hasContexts = false
  for (const subject of [':.team:orders', 'orders']) source.register(subject, subject)
  deepStrictEqual(await failures(), { ':.team:orders': 'rejected' })
  deepStrictEqual(contentOf(destination), ['orders v1 #1 orders'])
})

test('a released subject gets ids that the source does not assign, while others still sync', async t => {
  const { source, destination, failures, release } = await syncFixture(t)
  for (const subject of ['orders', 'payments', 'excluded']) source.register(subject, subject)
  const selection = { isSelected: (subject: string) => subject !== 'excluded' }
  await failures(selection)
  deepStrictEqual(await release('orders', 'never-created'), new Map())
  strictEqual(destination.register('orders', 'new order'), 100_004)
  throws(() => destination.register('payments', 'new'), /IMPORT mode/)

  source.register('orders', 'late order')
  source.register('payments', 'late payment')
  deepStrictEqual(await failures(selection), {})
  deepStrictEqual(contentOf(destination), [
    'orders v1 #1 orders',
    'orders v2 #100004 new order',
    'payments v1 #2 payments',
    'payments v2 #5 late payment',
  ])

  source.seed({ subject: 'payments', version: 3, id: 100_004, schema: 'colliding', isDeleted: false })
  deepStrictEqual(await failures(selection), { payments: 'conflict' })
  strictEqual(destination.register('orders', 'newer order'), 200_005)
})

test('a reference into a released subject is never written, and must exist', async t => {
  const { source, destination, failures, release } = await syncFixture(t)
  source.register('part', 'part')
  await failures()
  await release('part')
  destination.register('part', 'local part')
  source.register('part', 'late part')
  source.register('early', referring('early', 'part', 1))
  source.register('late', referring('late', 'part', 2))
  source.register('late', 'independent')
  deepStrictEqual(await failures(), { late: 'reference' })
  deepStrictEqual(contentOf(destination), [
    'early v1 #3 early',
    'late v2 #5 independent',
    'part v1 #1 part',
    'part v2 #100002 local part',
  ])
  strictEqual(destination.modes.get('part'), undefined)
})

test('a release needs neither the source nor an earlier round, and overrides a global IMPORT mode', async t => {
  const { source, destination, failures, release, restart } = await syncFixture(t)
  for (const subject of ['orders', 'denied']) source.register(subject, subject)
  await failures()
  source.close()
  restart()
  destination.modes.set('', 'IMPORT')
  destination.intercept = ({ url }, response) => Boolean(url?.includes('denied') && response.writeHead(403).end())
  deepStrictEqual([...(await release('orders', 'denied')).keys()], ['denied'])
  strictEqual(destination.register('orders', 'new'), 100_003)
})

test("the source's own reservation is not copied, and renews the destination's only if it is near", async t => {
  const { source, destination, failures } = await syncFixture(t)
  const subject = '_lockstep-reserved-ids'
  source.register('orders', 'order')
  source.seed({ subject, version: 7, id: 100_001, schema: 'reserved', isDeleted: true })
  await failures()
  source.seed({ subject, version: 8, id: 300_001, schema: 'reserved again', isDeleted: true })
  deepStrictEqual(await failures(), {})
  deepStrictEqual(
    destination.versionsOf(subject).map(({ id }) => id),
    [200_001],
  )
  source.seed({ subject, version: 9, id: 200_001, schema: 'reserved at the same time', isDeleted: true })
  deepStrictEqual(await failures(), {})
  strictEqual(destination.versionsOf(subject).at(-1)?.id, 400_001)
})

test('a registry that takes the mode but refuses the id cannot import, and is not full', async t => {
  const { destination, preflight } = await syncFixture(t)
  const refusal = JSON.stringify({ error_code: 42205, message: 'operation not permitted' })
  destination.intercept = ({ method }, response) => method === 'POST' && !!response.writeHead(422).end(refusal)
  await rejects(preflight(), { failure: 'ids-ignored' })
})
