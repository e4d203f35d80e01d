/** Topic configs of mirrors follow their source: set, taken back, undone when somebody else changes them. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { EngineFixture, linkRequest, mirrorRequest } from '../../fakes/engine-fixture.ts'

async function mirroring(fixture = new EngineFixture()) {
  await fixture.start()
  const source = fixture.source.addTopic('orders', 1)
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders', { 'segment.bytes': '1000' }))
  await fixture.settle()
  const configs = () => Object.fromEntries(fixture.cluster.topicNamed('orders')?.configs ?? [])
  const round = async () => {
    await fixture.clock.advance(5000)
    await fixture.settle()
  }
  const task = () => fixture.engine.describeLink('west').tasks.find(({ name }) => name === 'TopicConfigsSync')
  return { fixture, source, configs, round, task }
}

test('an owned config is set where the effective values differ, and its override goes when they do not', async () => {
  const { fixture, source, configs, round, task } = await mirroring()
  source.configs.set('retention.ms', { value: '1000', overridden: true })
  source.configs.set('min.insync.replicas', { value: '2', overridden: true })
  await round()
  deepEqual(configs(), { 'segment.bytes': '1000', 'retention.ms': '1000' })
  equal(task()?.state, 'ACTIVE')
  source.configs.set('retention.ms', { value: '604800000', overridden: false })
  await round()
  deepEqual(configs(), { 'segment.bytes': '1000' })
  await fixture.engine.stop()
})

test('a change that somebody else made here is undone', async () => {
  const { fixture, source, configs, round } = await mirroring()
  source.configs.set('cleanup.policy', { value: 'compact', overridden: true })
  await round()
  const topic = fixture.cluster.topicNamed('orders')
  if (topic) topic.configs = new Map([['cleanup.policy', 'delete']])
  await round()
  equal(configs()['cleanup.policy'], 'compact')
  await fixture.engine.stop()
})

test('a key that is unknown here is listed, and stops nothing else; a paused mirror keeps its configs', async () => {
  const { fixture, source, configs, round, task } = await mirroring()
  source.configs.set('min.compaction.lag.ms', { value: '5', overridden: true })
  source.configs.set('retention.bytes', { value: '77', overridden: true })
  await round()
  equal(configs()['retention.bytes'], '77')
  equal(task()?.state, 'IN_ERROR')
  match(task()?.errors[0]?.message ?? '', /^orders: Topic config 'min.compaction.lag.ms' is not known here/)
  await fixture.engine.alterMirrors('west', 'pause', { selection: { names: ['orders'] }, validateOnly: false })
  source.configs.set('retention.bytes', { value: '78', overridden: true })
  await round()
  equal(configs()['retention.bytes'], '77')
  await fixture.engine.stop()
})

// The mirror is then the only copy, and retention would delete the old records of a compacted topic.
test('a source topic that was deleted and created again does not give the mirror its configs', async t => {
  const { fixture, source, configs, round } = await mirroring()
  t.after(() => fixture.engine.stop())
  source.configs.set('cleanup.policy', { value: 'compact', overridden: true })
  await round()
  const before = configs()
  equal(before['cleanup.policy'], 'compact')
  const recreated = fixture.source.addTopic('orders', 1)
  recreated.configs.set('cleanup.policy', { value: 'delete', overridden: true })
  recreated.configs.set('retention.ms', { value: '1000', overridden: true })
  await round()
  deepEqual(configs(), before)
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  deepEqual(configs(), before)
})

test('a changed source topic whose id cannot be read is reported, and the other mirrors are synced', async t => {
  const { fixture, source, configs, round, task } = await mirroring()
  t.after(() => fixture.engine.stop())
  const refunds = fixture.source.addTopic('refunds', 1)
  await fixture.engine.createMirror('west', mirrorRequest('refunds'))
  source.configs.set('retention.ms', { value: '1000', overridden: true })
  await round()
  fixture.source.unreadable.add('refunds')
  refunds.configs.set('retention.ms', { value: '2000', overridden: true })
  Object.assign(fixture.cluster.topicNamed('orders') ?? {}, { configs: new Map([['retention.ms', '5']]) })
  await round()
  equal(configs()['retention.ms'], '1000')
  equal(fixture.cluster.topicNamed('refunds')?.configs.get('retention.ms'), undefined)
  deepEqual(
    task()?.errors.map(({ topic }) => topic),
    ['refunds'],
  )
})

// The values of a source that was slow to answer undid what a failover had set to keep what the topic holds.
test('a mirror that stopped while the source was asked keeps its configs', async () => {
  const { fixture, source, configs } = await mirroring()
  source.configs.set('retention.ms', { value: '1000', overridden: true })
  const silence = Promise.withResolvers<void>()
  fixture.source.configSilence = silence.promise
  await fixture.clock.advance(5000)
  await fixture.settle()
  const selection = { names: ['orders'] }
  await fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: false, keepRetention: true })
  equal(configs()['retention.ms'], '-1')
  silence.resolve()
  await fixture.settle()
  equal(configs()['retention.ms'], '-1')
  await fixture.engine.stop()
})

test('a mirror whose configs cannot be read is reported, and another with the same source configs is synced', async t => {
  const { fixture, source, round, task } = await mirroring()
  t.after(() => fixture.engine.stop())
  Object.assign(fixture.source.addTopic('refunds', 1), { configs: source.configs })
  await fixture.engine.createMirror('west', mirrorRequest('refunds'))
  fixture.cluster.unreadableConfigs.add('orders')
  source.configs.set('retention.ms', { value: '1000', overridden: false })
  await round()
  equal(fixture.cluster.topicNamed('refunds')?.configs.get('retention.ms'), '1000')
  match(
    task()
      ?.errors.map(({ message }) => message)
      .join() ?? '',
    /^orders: .*configs .* cannot be read[^:]*$/,
  )
})

test('a late response does not overwrite a config that the link has stopped syncing', async t => {
  const { fixture, source, configs, round } = await mirroring()
  t.after(() => fixture.engine.stop())
  source.configs.set('retention.ms', { value: '1000', overridden: true })
  source.configs.set('cleanup.policy', { value: 'compact', overridden: true })
  const silence = Promise.withResolvers<void>()
  fixture.source.configSilence = silence.promise
  await round()
  const change = { name: 'topic.config.sync.include', operation: 'SET', value: 'delete.retention.ms' } as const
  await fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false })
  const topic = fixture.cluster.topicNamed('orders')
  if (topic) topic.configs = new Map([...topic.configs, ['retention.ms', '864000000']])
  silence.resolve()
  await round()
  deepEqual([configs()['retention.ms'], configs()['cleanup.policy']], ['864000000', 'compact'])
})

test('a value of the fence that the cluster refuses is reported until it is set, and blocks no promote', async t => {
  const fixture = new EngineFixture()
  const { fence } = fixture.cluster
  fence.override(new Map([['max.message.bytes', '78']]))
  let permitted: string | undefined
  const follow = async (_topicId: unknown, intended: ReadonlyMap<string, string>): Promise<void> => {
    const limit = intended.get('max.message.bytes')
    if (limit?.startsWith('500') && limit !== permitted) throw new Error('max.message.bytes could not be set')
  }
  const portsOf = fence.of.bind(fence)
  t.mock.method(fence, 'of', (process: typeof fixture.process) => Object.assign(portsOf(process), { follow }))
  const { source, round, task } = await mirroring(fixture)
  const stateAfterRounds = async () => {
    for (let count = 0; count < 3; count++) await round()
    return task()?.state
  }
  source.configs.set('max.message.bytes', { value: '5000', overridden: true })
  equal(await stateAfterRounds(), 'IN_ERROR')
  match(task()?.errors[0]?.message ?? '', /^orders: max.message.bytes could not be set/)
  permitted = '5000'
  equal(await stateAfterRounds(), 'ACTIVE')
  source.configs.set('max.message.bytes', { value: '5001', overridden: true })
  equal(await stateAfterRounds(), 'IN_ERROR')
  await fixture.mirrorAll()
  await fixture.engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly: false })
  await stateAfterRounds()
  equal(fixture.cluster.topicNamed('orders')?.configs.get('max.message.bytes'), '5001')
  await fixture.engine.stop()
})

test('a segment.bytes that a node has raised for a large batch is not lowered, but any other value is', async () => {
  const fixture = new EngineFixture()
  fixture.cluster.defaultConfigs.set('segment.bytes', '1073741824')
  await fixture.start()
  const source = fixture.source.addTopic('orders', 1)
  source.configs.set('segment.bytes', { value: '1048576', overridden: true })
  const include =
    'segment.bytes,retention.ms,retention.bytes,delete.retention.ms,min.compaction.lag.ms,max.compaction.lag.ms'
  const request = linkRequest('west', { 'topic.config.sync.include': include })
  await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  const afterSync = async (bytes: number) => {
    const topic = fixture.cluster.topicNamed('orders')
    if (topic) topic.configs = new Map([['segment.bytes', String(bytes)]])
    await fixture.clock.advance(5000)
    await fixture.settle()
    return Number(fixture.cluster.topicNamed('orders')?.configs.get('segment.bytes'))
  }
  equal(await afterSync(4194304), 1048576)
  equal(await afterSync(4194305), 4194305)
  source.configs.set('segment.bytes', { value: '8388608', overridden: true })
  equal(await afterSync(4194305), 8388608)
  await fixture.engine.stop()
})
