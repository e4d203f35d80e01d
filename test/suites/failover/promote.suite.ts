/**
 * Promotes of mirrors of a real Kafka: under load, with an open transaction, together, through kill -9; and configs
 * that follow.
 */

import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { after, before, type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { eventually } from '../../support/eventually.ts'
import { siteTopicConfigs } from '../../support/kafka/cluster.ts'
import { sourceVersion } from '../../support/kafka/jars.ts'
import { skipWithout } from '../../support/requirements.ts'
import { integerBelow } from '../../support/scenarios/chance.ts'
import { waitUntilInSync } from '../../support/scenarios/equality.ts'
import { assertEqualReadsAfterStop, assertHandedOver } from '../../support/scenarios/handed-over.ts'
import { Load } from '../../support/scenarios/load.ts'
import { type MirrorFixture, startMirrorFixture } from '../../support/scenarios/mirror-fixture.ts'

const skip = skipWithout('java')
let fixture: MirrorFixture

before(async () => {
  if (skip === false) fixture = await startMirrorFixture(sourceVersion(), { link: { 'metadata.max.age.ms': '1000' } })
})
after(() => fixture?.close())

async function mirrored(...topics: string[]): Promise<void> {
  for (const topic of topics) {
    await fixture.sides.source.createTopic(topic, { partitions: 2 })
    await fixture.link.mirror(topic)
  }
}

test('a promote waits for an open transaction and says so, then the mirror is written on', { skip }, async () => {
  const { sides, link } = fixture
  await mirrored('orders')
  await sides.source.produce('orders', { generate: { count: 50 } })
  await sides.source.produce('orders', { generate: { count: 10 }, transaction: { id: 'slow', end: 'open' } })
  await waitUntilInSync(sides, 'orders')
  await link.must('promote', ['orders'])
  await eventually(async () => {
    const { mirror_status: status, reason } = await link.describe('orders')
    strictEqual(status, 'PENDING_STOPPED')
    match(reason ?? '', /a transaction at the source \(transactional id 'slow'\) is open since offset/)
  })
  await sides.source.endTransaction('slow', 'commit')
  await link.waitForStatus('orders', 'STOPPED')
  await assertEqualReadsAfterStop(sides, 'orders')
  await assertHandedOver(fixture, 'orders')
  await sides.mirror.produce('orders', { generate: { count: 5 }, properties: { 'enable.idempotence': 'true' } })
})

test('topics that are promoted together while they are written end with everything, through kills of the node', {
  skip,
}, async (t: TestContext) => {
  const { sides, link, node } = fixture
  const topics = ['left', 'right']
  await mirrored(...topics)
  const seed = chosenSeed()
  t.diagnostic(`LOCKSTEP_SEED=${seed}`)
  const random = seededRandom(seed)
  // However slowly is written, there is something to wait for.
  await sides.source.produce('left', { generate: { count: 10 }, transaction: { id: 'lasting', end: 'open' } })
  const load = new Load(sides.source, { topics, partitions: 2, random: seededRandom(seed + 1) })
  await node.rest.call('POST', `/links/${link.name}/mirrors:promote`, { mirror_topic_names: topics, together: true })
  for (let kill = 0; kill < 3; kill++) {
    // Not waiting for something: this is the moment.
    await delay(integerBelow(500, random))
    await node.crash()
  }
  // A node that has just started first reads the state of its links.
  const statuses = () =>
    eventually(() => Promise.all(topics.map(async topic => (await link.describe(topic)).mirror_status)))
  deepStrictEqual([...new Set(await statuses())], ['PENDING_STOPPED'], 'a source that is written to is waited for')
  await load.stop()
  await sides.source.endTransaction('lasting', 'commit')
  for (const topic of topics) await link.waitForStatus(topic, 'STOPPED')
  for (const topic of topics) await assertEqualReadsAfterStop(sides, topic)
  for (const topic of topics) await assertHandedOver(fixture, topic)
  for (const topic of topics) await sides.mirror.produce(topic, { generate: { count: 5 } })
})

const kafkaDefaults = {
  'max.compaction.lag.ms': '9223372036854775807',
  'message.timestamp.before.max.ms': '9223372036854775807',
  'message.timestamp.type': 'CreateTime',
  'min.compaction.lag.ms': '0',
  'retention.ms': '604800000',
}

/** Overrides that hold, or will once a write fence is gone. */
async function meantConfigs(topic: string): Promise<Record<string, string>> {
  const { 'message.timestamp.after.max.ms': _ofKafka3, ...rest } = fixture.joined
    ? await overridesInRest(topic)
    : (await fixture.sides.mirror.describe(topic)).configs
  return rest
}

async function overridesInRest(topic: string): Promise<Record<string, string>> {
  const { data } = (await fixture.node.rest.call('GET', `/topics/${topic}/configs`)) as {
    data: { name: string; value: string; source: string }[]
  }
  const overrides = data.filter(({ source }) => source === 'DYNAMIC_TOPIC_CONFIG')
  return Object.fromEntries(overrides.map(({ name, value }) => [name, value]))
}

/** What a Kafka broker lets somebody change is taken back, and told. */
async function assertTakenBack(topic: string, change: Readonly<Record<string, string>>): Promise<void> {
  const before = await meantConfigs(topic)
  const changed = await fixture.sides.mirror.alterConfigs(topic, change).then(
    () => true,
    error => {
      match(String(error), /PolicyViolation/)
      return false
    },
  )
  await eventually(async () => deepStrictEqual(await meantConfigs(topic), before))
  if (!changed) return
  await eventually(async () => {
    const [newest] = await fixture.link.history(topic)
    deepStrictEqual([newest?.event, newest?.reason], ['config_changed', `restored: ${Object.keys(change).join(', ')}`])
  })
}

test('configs that change at the source change at the mirror, and changes made at the mirror are refused', {
  skip,
}, async () => {
  const { sides, link } = fixture
  await mirrored('configured')
  await sides.source.alterConfigs('configured', { 'retention.ms': '7200000', 'cleanup.policy': 'compact' })
  // A joined node overrides every synced config, because the brokers' defaults can differ from its own.
  const { 'retention.ms': _altered, ...ofSite } = siteTopicConfigs
  const expected = { ...(fixture.joined ? kafkaDefaults : {}), ...ofSite, 'cleanup.policy': 'compact' }
  await eventually(async () =>
    deepStrictEqual(await meantConfigs('configured'), { ...expected, 'retention.ms': '7200000' }),
  )
  await sides.source.alterConfigs('configured', { 'retention.ms': '604800000' })
  await eventually(async () => deepStrictEqual(await meantConfigs('configured'), expected))
  const change = { 'cleanup.policy': 'delete' }
  if (fixture.joined) await assertTakenBack('configured', change)
  else {
    const refused = await sides.mirror.alterConfigs('configured', change).catch(error => error)
    match(String(refused), /PolicyViolation/)
  }
  await link.must('promote', ['configured'])
  await link.waitForStatus('configured', 'STOPPED')
  await assertHandedOver(fixture, 'configured')
  await sides.mirror.alterConfigs('configured', change)
  await eventually(async () => ok((await sides.mirror.describe('configured')).configs['cleanup.policy'] !== 'compact'))
})
