/** The configs of a mirror in client mode, on a cluster whose policy refuses some of them. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ConfigResourceType, configOverrides } from '../../../../broker/metadata/metadata-image.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import { IncrementalAlterConfigsApi } from '../../../../kafka/protocol/messages/44-incremental-alter-configs.ts'
import { ClientBench, createMirror, release } from '../fakes/client-bench.ts'

type Rule = (key: string, value: string | null, present: string | undefined) => boolean

const MIB = 1 << 20
const UNLIMITED = '9223372036854775807'
const mapOf = (configs: Record<string, string>) => new Map(Object.entries(configs))
const capped: Rule = (key, value) => key === 'max.message.bytes' && Number(value) > 8 * MIB
const noDirectStep: Rule = (key, value, present) =>
  key === 'cleanup.policy' && present === 'delete' && value === 'compact,delete'

async function start(t: TestContext) {
  const bench = await ClientBench.start(t)
  const destination = await bench.open()
  const overrides = (): Record<string, string> =>
    Object.fromEntries(configOverrides(bench.node.controller.image, { type: ConfigResourceType.TOPIC, name: 'orders' }))
  const refuse = (rule: Rule, errorCode: number = ErrorCode.POLICY_VIOLATION): void => {
    bench.policy = configs => {
      const key = [...configs].find(([name, value]) => rule(name, value, overrides()[name]))?.[0]
      return key === undefined ? undefined : { errorCode, errorMessage: `no such ${key}` }
    }
  }
  return { bench, destination, overrides, refuse }
}

test('a mirror does without the configs that are right already, or that it does not need', async t => {
  const { destination, overrides, refuse } = await start(t)
  const fixed = /^(compression\.type|retention\.bytes|message\.timestamp\.(before|after).*)$/
  refuse((key, ...rest) => fixed.test(key) || capped(key, ...rest))
  const intended = {
    'compression.type': 'producer',
    'max.message.bytes': String(8 * MIB - 10),
    'message.timestamp.after.max.ms': UNLIMITED,
    'retention.bytes': '-1',
  }
  const topicId = await createMirror(destination, 'orders', intended)
  deepEqual(overrides(), {
    'cleanup.policy': 'delete',
    'max.message.bytes': String(8 * MIB),
    'message.timestamp.type': 'CreateTime',
    'retention.ms': '-1',
  })
  deepEqual(await destination.fence?.restore(topicId), [])
  const [warning, ...others] = await release(destination, topicId, intended)
  match(warning ?? '', /so the topic keeps message\.timestamp\.after\.max\.ms=3600000\. To set/)
  deepEqual([others, overrides()], [[], { 'max.message.bytes': intended['max.message.bytes'] }])
})

test('a mirror is not created if its retention cannot be turned off, or its size limit is refused', async t => {
  const { destination, refuse } = await start(t)
  refuse((key, value) => key === 'retention.ms' && value === '-1')
  await rejects(createMirror(destination, 'orders'), /no such retention\.ms/)
  refuse(capped)
  await rejects(createMirror(destination, 'orders', { 'max.message.bytes': '10485760' }), /no such max\.message/)
})

test('a size limit above the cap is predicted, and the release keeps the cap', async t => {
  const { bench, destination, overrides, refuse } = await start(t)
  refuse(capped)
  const topicId = await createMirror(destination, 'orders')
  const intended = { 'max.message.bytes': '10485760', 'retention.ms': '1000' }
  await destination.fence?.follow(topicId, mapOf(intended))
  const refused = [
    { key: 'max.message.bytes', wanted: '10485760', kept: '8388608', reason: 'no such max.message.bytes' },
  ]
  deepEqual(await destination.fence?.releases.check(topicId, mapOf(intended)), { refused, blocker: undefined })
  equal(overrides()['retention.ms'], '-1')
  bench.sent.length = 0
  await destination.fence?.follow(topicId, mapOf(intended))
  await destination.fence?.releases.check(topicId, mapOf(intended))
  ok(!bench.sent.includes(IncrementalAlterConfigsApi.key))
  deepEqual(await release(destination, topicId, intended), [
    'the destination refuses max.message.bytes=10485760 (no such max.message.bytes), so the topic keeps ' +
      'max.message.bytes=8388608. To set the rest once the destination accepts it, use kafka-configs.sh or run: ' +
      'lockstep topic update orders --config max.message.bytes=10485760',
  ])
  deepEqual(overrides(), { 'max.message.bytes': '8388608', 'retention.ms': '1000' })
})

test('a refused retention becomes the shortest longer one, and never a shorter one', async t => {
  for (const [wanted, kept] of [
    ['21600000', '86400000'],
    ['999999999999', '-1'],
  ] as const) {
    const { destination, overrides, refuse } = await start(t)
    const topicId = await createMirror(destination, 'orders')
    const isAllowed = (ms: number): boolean => ms === -1 || (ms >= 86_400_000 && ms <= 864_000_000)
    refuse((key, value) => key === 'retention.ms' && !isAllowed(Number(value)), ErrorCode.INVALID_CONFIG)
    await release(destination, topicId, { 'retention.ms': wanted })
    deepEqual(overrides(), { 'retention.ms': kept })
  }
})

test('the policy goes from delete to compact,delete through compact, while mirroring and at the release', async t => {
  const intended = { 'cleanup.policy': 'compact,delete' }
  for (const step of ['follow', 'release']) {
    const { destination, overrides, refuse } = await start(t)
    refuse(noDirectStep)
    const topicId = await createMirror(destination, 'orders')
    deepEqual((await destination.fence?.releases.check(topicId, mapOf(intended)))?.refused, [])
    if (step === 'follow') await destination.fence?.follow(topicId, mapOf(intended))
    else deepEqual(await release(destination, topicId, intended), [])
    equal(overrides()['cleanup.policy'], 'compact,delete')
  }
})

test('a mirror whose policy cannot become compact,delete keeps delete, and reports that', async t => {
  const { destination, overrides, refuse } = await start(t)
  const topicId = await createMirror(destination, 'orders')
  refuse((_, value) => value === 'compact,delete')
  await rejects(async () => destination.fence?.follow(topicId, mapOf({ 'cleanup.policy': 'compact' })), /refuses/)
  equal(overrides()['cleanup.policy'], 'delete')
})

test('a topic that must keep the policy delete does not get the retention of a compacted source', async t => {
  const { destination, overrides, refuse } = await start(t)
  const intended = { 'cleanup.policy': 'compact', 'retention.ms': '1000' }
  const topicId = await createMirror(destination, 'orders', intended)
  refuse(key => key === 'cleanup.policy')
  match(
    String(await release(destination, topicId, intended)),
    /--config cleanup.policy=compact --config retention.ms=1000$/,
  )
  deepEqual(overrides(), { 'cleanup.policy': 'compact,delete', 'retention.ms': '-1', 'retention.bytes': '-1' })
})

test('a release finishes without the permission to change configs, and waits for an outage', async t => {
  const { bench, destination, overrides, refuse } = await start(t)
  const topicId = await createMirror(destination, 'orders')
  const before = overrides()
  for (const errorCode of [ErrorCode.REQUEST_TIMED_OUT, ErrorCode.UNKNOWN_SERVER_ERROR]) {
    bench.policy = () => ({ errorCode, errorMessage: 'outage' })
    await rejects(release(destination, topicId), /outage/)
  }
  refuse(() => true, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  match(String(await release(destination, topicId)), /lacks ALTER_CONFIGS on the topic orders/)
  deepEqual(overrides(), before)
})

test('a policy that fails on the deletion of an override gets the default as a value', async t => {
  const { destination, overrides, refuse } = await start(t)
  const topicId = await createMirror(destination, 'orders')
  refuse((key, value) => key === 'retention.ms' && value === null, ErrorCode.UNKNOWN_SERVER_ERROR)
  deepEqual([await release(destination, topicId), overrides()], [[], { 'retention.ms': '604800000' }])
})

test('the fence of release 0.3.0, which overrides every key, is removed', async t => {
  const { destination, overrides } = await start(t)
  const topicId = await createMirror(destination, 'orders')
  const older = { 'compression.type': 'producer', 'message.timestamp.before.max.ms': UNLIMITED }
  await destination.alterTopicConfigs(topicId, mapOf(older))
  deepEqual([await release(destination, topicId), overrides()], [[], {}])
})
