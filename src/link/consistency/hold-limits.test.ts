/** When a consistency set gives up its cut, and when it must keep it. */
import assert, { deepEqual, equal } from 'node:assert/strict'
import { describe, it } from 'node:test'
import { HeldTopics } from '../../broker/replica/held-topics.ts'
import { HOLD_KEY, SETS_KEY } from '../config/consistency-configs.ts'
import { linkRequest } from '../fakes/engine-fixture.ts'
import { INVOICES, ORDERS, SetFixture, withSet } from '../fakes/set-fixture.ts'
import { Outlines } from './outlines.ts'

const alter = (fixture: SetFixture, configs: Record<string, string>) =>
  fixture.engine.alterLinkConfigs(
    'west',
    Object.entries(configs).map(([name, value]) => ({ name, operation: 'SET', value })),
    { validateOnly: false },
  )

const act = (fixture: SetFixture, action: 'pause' | 'promote', names: string[]) =>
  fixture.engine.alterMirrors('west', action, { selection: { names }, validateOnly: false })

describe('a consistency set whose mirrors lack records', () => {
  it('has no cut if a mirror begins above the log start offset of its source', async () => {
    const fixture = new SetFixture()
    await fixture.start()
    const request = linkRequest('west', { ...withSet(), 'mirror.start.offset.spec': 'latest' })
    await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
    await fixture.mirror('orders')
    fixture.source.addTopic('invoices', 2)
    fixture.work(10)
    await fixture.mirror('invoices')
    fixture.work(10)
    await fixture.pass(12)
    assert.equal(fixture.set.state, 'NO_CUT')
    assert.match(fixture.set.reason ?? '', /^invoices-1 begins at offset 11, but its source begins at 0\./)
    const rows = await fixture.failOver()
    assert.deepEqual(
      rows.map(({ consistency }) => consistency?.isConsistent),
      [false, false],
    )
  })

  it('has no cut while its own retention has deleted what a group has yet to read', async () => {
    const fixture = await SetFixture.start()
    fixture.writer.write(ORDERS, 5)
    fixture.writer.write(ORDERS, 5)
    await fixture.pass(6)
    assert.equal(fixture.set.state, 'CONSISTENT')
    const log = fixture.cluster.topicNamed('orders')?.logs[1]
    assert.ok(log)
    log.logStartOffset = 15
    await fixture.pass(2)
    assert.equal(fixture.set.state, 'NO_CUT')
    assert.match(fixture.set.reason ?? '', /^orders-1 has deleted offsets 10 to 14, which a group has yet to read/)
    const [preview] = await fixture.failOver({ validateOnly: true })
    assert.equal(preview?.consistency?.reason, fixture.set.reason)

    fixture.source.failure = undefined
    fixture.work(1)
    await fixture.pass(40)
    assert.equal(fixture.set.state, 'CONSISTENT')
  })

  it('keeps the records that the cut needs during a promote', async () => {
    const fixture = await SetFixture.start()
    await act(fixture, 'pause', ['invoices'])
    fixture.work(10)
    await fixture.pass(3)
    fixture.writer.log(ORDERS).logStartOffset = 20
    await fixture.pass(3)
    await act(fixture, 'promote', ['orders'])
    await fixture.pass(20)
    assert.equal(fixture.engine.describeMirror('west', 'orders').status, 'PENDING_STOPPED')
    assert.deepEqual(fixture.ends('logStartOffset'), [0, 0])
  })
})

describe('the hold of a consistency set', () => {
  it('ends when the set no longer selects any mirror', async () => {
    const fixture = await SetFixture.start()
    await alter(fixture, withSet(['refunds']))
    fixture.work(5)
    await fixture.pass(5)
    assert.deepEqual(fixture.ends('visibleEnd'), [15, 17])
  })

  it('outlasts its time limit while a node comes and goes, and no record arrives', async t => {
    const fixture = await SetFixture.start({ [HOLD_KEY]: '10000' })
    fixture.source.failure = { failure: 'tcp', message: 'no connection' }
    for (let round = 0; round < 10; round++) {
      const silence = t.mock.method(Outlines.prototype, 'collect', async () => [])
      await fixture.pass(3)
      assert.equal(fixture.set.state, 'UNKNOWN')
      silence.mock.restore()
      await fixture.pass(3)
      assert.equal(fixture.set.state, 'CONSISTENT')
    }
  })

  it('outlasts the disk limit while the listing of a large source spaces its cuts', async () => {
    const small = new SetFixture()
    small.cluster.holds.bytesMax = 2
    small.source.addTopic('other', 10_000)
    const fixture = await SetFixture.start(withSet(['orders', 'invoices*']), small)
    for (let second = 0; second < 15; second++) {
      fixture.work(1)
      await fixture.pass(1)
    }
    assert.equal(fixture.set.state, 'CONSISTENT')
  })

  it('ends at the disk limit if the source refuses to describe its first topic', async () => {
    const small = new SetFixture()
    small.cluster.holds.bytesMax = 2
    const fixture = await SetFixture.start({}, small)
    fixture.source.requestFailure = { failure: 'authorization', message: 'denied' }
    fixture.work(1)
    await fixture.pass(30)
    assert.deepEqual([fixture.set.state, fixture.ends('visibleEnd')], ['NO_CUT', [11, 13]])
  })

  it('outlasts the disk limit while the source is down, and when it returns', async () => {
    for (const returns of [false, true]) {
      const small = new SetFixture()
      small.cluster.holds.bytesMax = 2
      const fixture = await SetFixture.start({}, small)
      fixture.source.stalled.add('orders')
      fixture.work(1)
      await fixture.pass(1)
      fixture.source.failure = { failure: 'tcp', message: 'no connection' }
      await fixture.pass(120)
      assert.deepEqual(
        [fixture.ends('visibleEnd'), fixture.ends('logEndOffset')],
        [
          [10, 11],
          [10, 13],
        ],
      )
      if (returns) {
        fixture.source.failure = undefined
        await fixture.pass(3)
        fixture.source.stalled.clear()
        await fixture.pass(10)
      }
      const [row] = await fixture.failOver()
      assert.deepEqual([row?.consistency?.isConsistent, fixture.offsetOf()], [true, returns ? 11 : 10])
    }
  })

  it('ends at the disk limit only for the set that takes the room', async () => {
    const small = new SetFixture()
    small.cluster.holds.bytesMax = 2000
    const sets = [
      { name: 'shop', topics: ['orders', 'invoices'], groups: ['billing'] },
      { name: 'bulk', topics: ['large', 'slow'], groups: [] },
    ]
    const fixture = await SetFixture.start({ [SETS_KEY]: JSON.stringify({ sets }) }, small)
    for (const topic of ['large', 'slow']) await fixture.mirror(topic)
    await fixture.pass(12)
    const states = () => fixture.engine.describeLink('west').consistencySets?.map(({ state }) => state)
    assert.deepEqual(states(), ['CONSISTENT', 'CONSISTENT'])
    for (const topic of ['orders', 'slow']) fixture.source.stalled.add(topic)
    for (const topic of ['large', 'slow']) fixture.writer.write({ topic, partition: 0 }, 500)
    fixture.work(1)
    await fixture.pass(50)
    assert.deepEqual(states(), ['CONSISTENT', 'NO_CUT'])
  })

  it('lasts for its time limit if the sets of other links fill the node, and then names them', async t => {
    const fixture = await SetFixture.start({ [HOLD_KEY]: '120000' })
    t.mock.method(HeldTopics.prototype, 'shareWhenFull', () => 0.003)
    fixture.source.stalled.add('orders')
    fixture.work(1)
    await fixture.pass(110)
    assert.equal(fixture.set.state, 'CONSISTENT')
    await fixture.pass(15)
    assert.equal(fixture.set.state, 'NO_CUT')
    assert.match(fixture.set.reason ?? '', /other sets on the node hide most of them/)
  })

  it('ends at the disk limit only if the cut has stalled', async () => {
    const small = new SetFixture()
    small.cluster.holds.bytesMax = 2
    const fixture = await SetFixture.start({}, small)
    for (let round = 0; round < 10; round++) {
      fixture.work(1)
      await fixture.pass(1)
      assert.equal(fixture.set.state, 'CONSISTENT')
    }
    await act(fixture, 'pause', ['orders'])
    fixture.work(1)
    await fixture.pass(6)
    assert.equal(fixture.set.state, 'NO_CUT')
    assert.match(fixture.set.reason ?? '', /took half of lockstep\.log\.local\.max\.bytes.*orders is paused/)
    assert.equal(fixture.ends('visibleEnd')[1], fixture.writer.log(INVOICES).highWatermark)
  })
})

it('reports the outage that a set survives as unknown until its traffic is measured, and while its cut stalls', async t => {
  const fixture = await SetFixture.start()
  deepEqual(fixture.set.outage, { maxMs: null, holdMaxMs: 900_000 })
  const measured = t.mock.method(HeldTopics.prototype, 'fillPerMs')
  for (const [fill, maxMs] of [
    [undefined, undefined],
    [1 / 65_536, 65_536],
  ]) {
    measured.mock.mockImplementation(() => fill)
    await fixture.pass(2)
    equal(fixture.set.outage?.maxMs, maxMs)
  }
  fixture.source.stalled.add('invoices')
  fixture.work(1)
  await fixture.pass(35)
  equal(fixture.set.outage, undefined)
  await fixture.engine.stop()
})
