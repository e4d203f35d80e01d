/** A request that deletes a mirror, or shortens its retention, learns of the records that only the mirror has. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { RecoveryFixture } from '../fakes/recovery-fixture.ts'

const INCLUDE = 'topic.config.sync.include'
const OWN_RETENTION = { [INCLUDE]: 'delete.retention.ms' }

/** The second partition of `invoices` has two batches, and ends at offset 150. */
async function start(t: TestContext, configs: Record<string, string> = {}) {
  const fixture = await RecoveryFixture.start(configs)
  t.after(() => fixture.engine.stop())
  fixture.work(50)
  await fixture.pass(35)
  const loss = async () => (await fixture.engine.previewDeletion('invoices')).map(({ message }) => message).join()
  return { fixture, loss }
}

test('a mirror is no last copy while the source has its records, or is about to be followed', async t => {
  const { fixture, loss } = await start(t)
  equal(await loss(), '')
  fixture.partition('invoices').logStartOffset = 100
  equal(await loss(), '')
})

test('a mirror is the last copy of what its own retention keeps, and of what the source has lost', async t => {
  const { fixture, loss } = await start(t, OWN_RETENTION)
  equal(await loss(), '')
  fixture.partition('invoices').logStartOffset = 100
  match(await loss(), /the source lacks 100 offsets/)
  fixture.partition('invoices').truncateTo(100)
  match(await loss(), /the source lacks 150 offsets/)
})

test('a mirror is the last copy of a source topic that was deleted, recreated or cannot be read', async t => {
  const { fixture, loss } = await start(t)
  fixture.source.topics.delete('invoices')
  match(await loss(), /the source no longer has the topic/)
  fixture.source.addTopic('invoices', 2)
  match(await loss(), /the source no longer has the topic/)
  fixture.loseSource()
  match(await loss(), /could not be compared with its source/)
})

test('a stopped mirror is an ordinary topic', async t => {
  const { fixture, loss } = await start(t)
  fixture.loseSource()
  equal(fixture.engine.mayBeMirror('invoices'), true)
  await fixture.failOver()
  deepEqual([fixture.engine.mayBeMirror('invoices'), await loss()], [false, ''])
})

const REFUSAL = { code: 'LOSS_NOT_ACCEPTED', message: /deletes about \d+ records.*--accept RECORDS_DELETED/ }
const ACCEPTED = { validateOnly: false, accept: ['RECORDS_DELETED'] }

test("a link update that ends the mirrors' own retention must accept the deletion", async t => {
  const { fixture } = await start(t, OWN_RETENTION)
  for (const topic of ['orders', 'invoices']) fixture.partition(topic).logStartOffset = 100
  const reset = (options: { validateOnly: boolean }) =>
    fixture.engine.alterLinkConfigs('west', [{ name: INCLUDE, operation: 'DELETE', value: null }], options)
  equal((await reset({ validateOnly: true })).warnings.filter(({ code }) => code === 'RECORDS_DELETED').length, 2)
  await rejects(reset({ validateOnly: false }), { ...REFUSAL, message: /1 more mirror\..*RECORDS_DELETED/ })
  await fixture.pass(35)
  deepEqual(fixture.boundsOf('invoices'), [0, 150])
  await reset(ACCEPTED)
  await fixture.pass(35)
  deepEqual(fixture.boundsOf('invoices'), [100, 150])
})

test("a shorter limit of a mirror's own must accept the deletion", async t => {
  const { fixture } = await start(t, OWN_RETENTION)
  const limit = (ms: number, options = { validateOnly: false }) =>
    fixture.engine.alterOwnRetention('invoices', new Map([['retention.ms', `${ms}`]]), options)
  const value = () => fixture.cluster.topicNamed('invoices')?.configs.get('retention.ms')
  await limit(-1)
  const log = fixture.cluster.topicNamed('invoices')?.logs[1]
  if (log) log.bytesAtRisk = 1000
  await limit(1000, { validateOnly: true })
  await rejects(limit(1000), REFUSAL)
  equal(value(), '-1')
  await limit(1000, ACCEPTED)
  equal(value(), '1000')
})
