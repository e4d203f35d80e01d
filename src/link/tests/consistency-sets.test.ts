/** Which consistency sets a link accepts, and what it reports of their cuts. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { HOLD_KEY, SETS_KEY } from '../config/consistency-configs.ts'
import { makeDistant } from '../fakes/distant-source.ts'
import { EngineFixture, linkRequest } from '../fakes/engine-fixture.ts'
import { INVOICES, ORDERS, SetFixture, storedCut, withSet } from '../fakes/set-fixture.ts'
import { OFFSETS_TOPIC, offsetsPlace } from '../fakes/source-writer.ts'

const options = { validateOnly: false, validateLink: false }
const sets = (...list: object[]) => ({ [SETS_KEY]: JSON.stringify({ sets: list }) })

const alter = (fixture: SetFixture, configs: Record<string, string>) =>
  fixture.engine.alterLinkConfigs(
    'west',
    Object.entries(configs).map(([name, value]) => ({ name, value, operation: 'SET' as const })),
    options,
  )

const codesOf = (fixture: SetFixture) =>
  fixture.engine.describeMirror('west', 'orders').health.reasons.map(({ code }) => code)

function assertNoCut(fixture: SetFixture, reason: RegExp): void {
  deepEqual([fixture.set.state, fixture.set.cutTimeMs], ['NO_CUT', null])
  match(fixture.set.reason ?? '', reason)
  ok(codesOf(fixture).includes('NO_CONSISTENT_CUT'))
  deepEqual(fixture.ends('visibleEnd'), fixture.ends('logEndOffset'))
}

/** The job keeps working for this long. */
async function run(fixture: SetFixture, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    fixture.work(1)
    await fixture.pass(1)
  }
}

test('a link refuses sets that are malformed, that overlap, or that another property makes unsafe', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  const a = { name: 'a', topics: ['shop-*'], groups: ['billing'] }
  const refusals: [Record<string, string>, RegExp][] = [
    [{ [SETS_KEY]: '{"sets":' }, /JSON/],
    [{ [SETS_KEY]: '[]' }, /list named "sets"/],
    [sets({ name: 'a', topics: [] }), /no topics in set "a"/],
    [sets({ name: 'a', topics: ['*-log'] }), /Only its last character may be \*/],
    [sets({ ...a, groups: ['bill*'] }), /List each group by its whole name/],
    [sets(a, { name: 'a', topics: ['other'] }), /two sets named "a"/],
    [sets(a, { name: 'b', topics: ['shop-orders'] }), /"shop-orders" in both "a" and "b"/],
    [sets(a, { name: 'b', topics: ['sh*'] }), /"shop-\*" in both "a" and "b"/],
    [sets(a, { name: 'b', topics: ['other'], groups: ['billing'] }), /"billing" in both/],
    [{ ...sets(a), 'mirror.produce.forwarding.enable': 'true' }, /would drop forwarded records/],
    [{ ...sets(a), 'mirror.unclean.truncation.policy': 'truncate' }, /take back a part of a cut/],
    [{ ...withSet(), 'mirror.progress.topics': 'orders' }, /has the progress topic orders/],
  ]
  for (const [configs, reason] of refusals)
    await rejects(fixture.engine.createLink(linkRequest('west', configs), options), reason)

  fixture.cluster.holds.isSupported = false
  await fixture.start()
  await rejects(fixture.engine.createLink(linkRequest('west', withSet()), options), /Use joined or standalone mode/)
  await fixture.engine.stop()
})

test('the mirrors show a transaction only when all of them have it, also after a restart', async () => {
  const fixture = await SetFixture.start()
  const { state, reason, topics, groups } = fixture.set
  deepEqual([state, reason, topics, groups], ['CONSISTENT', null, ['invoices', 'orders'], ['archive', 'billing']])
  fixture.source.stalled.add('orders')
  fixture.work(5)
  await fixture.pass(5)
  deepEqual(
    [fixture.ends('visibleEnd'), fixture.ends('logEndOffset')],
    [
      [10, 11],
      [10, 17],
    ],
  )

  for (const topic of fixture.cluster.topics.values())
    for (const log of topic.logs) log.flushedOffset = log.logEndOffset
  await fixture.start()
  await fixture.pass(3)
  deepEqual([fixture.set.state, fixture.ends('visibleEnd')], ['CONSISTENT', [10, 11]])
  const [, hidden] = fixture.engine.describeMirror('west', 'invoices').lags
  deepEqual([hidden?.lag, hidden?.lagMs, hidden?.behindMs], [6, null, 3000])
  fixture.source.stalled.clear()
  await fixture.pass(5)
  deepEqual(fixture.ends('visibleEnd'), [15, 17])
  await fixture.engine.stop()
})

test('the first cut waits for the first copy, and for a transaction from before the set', async () => {
  const fixture = await SetFixture.start({ [SETS_KEY]: '' })
  fixture.source.stalled.add('invoices')
  fixture.writer.write(INVOICES, 3, { id: 9, epoch: 4 })
  await alter(fixture, withSet())
  await fixture.pass(5)
  assertNoCut(fixture, /invoices-1 is 3 offsets behind the source/)
  fixture.source.stalled.clear()
  await fixture.pass(5)
  assertNoCut(fixture, /producer 9 is open in invoices-1 since offset 11/)
  fixture.writer.mark(INVOICES, 'abort', { id: 9, epoch: 5 })
  await fixture.pass(10)
  equal(fixture.set.state, 'CONSISTENT')
  await fixture.engine.stop()
})

for (const topics of [
  ['orders', 'invoices', 'internal-log'],
  ['orders', 'in*'],
])
  test(`a set of ${topics.join(', ')} has no cut while one of its topics has no mirror`, async () => {
    const fixture = await SetFixture.start()
    fixture.source.addTopic('internal-log', 1)
    await alter(fixture, withSet(topics))
    await run(fixture, 7)
    assertNoCut(fixture, /does not mirror these source topics of the set: internal-log\./)
    await fixture.mirror('internal-log')
    await run(fixture, 10)
    deepEqual([fixture.set.state, fixture.set.topics], ['CONSISTENT', ['internal-log', 'invoices', 'orders']])
    await fixture.engine.stop()
  })

const unfit: Record<string, readonly [(fixture: SetFixture) => void, RegExp]> = {
  'a producer with transaction version 1': [
    ({ writer }) => {
      writer.write(ORDERS, 1, { id: 9, epoch: 0 })
      writer.mark(ORDERS, 'commit', { id: 9, epoch: 0 })
    },
    /producer 9 writes to orders-1 with transaction version 1/,
  ],
  'a commit outside a transaction': [
    ({ writer }) => writer.write(offsetsPlace('billing'), [{ group: 'billing', ...ORDERS, offset: 10 }]),
    /"billing" commits offsets outside transactions/,
  ],
  'a commit for a topic outside the set': [
    ({ writer }) =>
      writer.write(offsetsPlace('billing'), [{ group: 'billing', topic: 'rates', partition: 0, offset: 1 }]),
    /"billing" reads the topic rates, which is not a mirror in the set/,
  ],
}
for (const [name, [cause, reason]] of Object.entries(unfit))
  test(`${name} ends the cut for a minute`, async () => {
    const fixture = await SetFixture.start()
    cause(fixture)
    fixture.work(1)
    await fixture.pass(55)
    assertNoCut(fixture, reason)
    await fixture.pass(20)
    equal(fixture.set.state, 'CONSISTENT')
    await fixture.engine.stop()
  })

test('a set has no cut if its group is not synced, or if the link may not read the commits', async () => {
  const fixture = await SetFixture.start()
  const { warnings } = await alter(fixture, { 'consumer.offset.sync.enable': 'false' })
  match(textsOf(warnings).join(), /"shop" will have no cut/)
  await fixture.pass(2)
  assertNoCut(fixture, /does not sync the group "archive"/)
  fixture.source.unreadable.add(OFFSETS_TOPIC)
  await alter(fixture, withSet())
  await fixture.pass(5)
  assertNoCut(fixture, /Grant the link's principal READ/)
  await fixture.engine.stop()
})

test('a set keeps its cut and names the permission if the source revokes it during a search', async () => {
  const fixture = await SetFixture.start()
  fixture.source.unreadable.add(OFFSETS_TOPIC)
  await run(fixture, 35)
  equal(fixture.set.state, 'CONSISTENT')
  match(fixture.set.reason ?? '', /Grant the link's principal READ/)
  await fixture.engine.stop()
})

test('a busy set stores one cut in each round, without waiting a round for its last records', async () => {
  const fixture = await SetFixture.start()
  const times = new Set()
  let oldestMs = 0
  for (let passedMs = 0; passedMs < 7500; passedMs += 50) {
    await fixture.source.deliver()
    fixture.work(1)
    await fixture.clock.advance(50)
    times.add(fixture.set.cutTimeMs)
    oldestMs = Math.max(oldestMs, fixture.set.cutAgeMs ?? Infinity)
  }
  ok(times.size <= 11 && oldestMs <= 850, `${times.size} cuts were up to ${oldestMs} ms old`)
  await fixture.engine.stop()
})

test('verify compares the records below the cut, or the hidden ones if the source has purged those', async () => {
  const fixture = await SetFixture.start()
  const verify = async () => {
    const { id } = fixture.engine.verifications.begin('west', { selection: { names: ['orders'] } } as never)
    await fixture.pass(3)
    const { outcome, topics } = fixture.engine.verifications.describe('west', id)
    return [outcome, topics[0]?.partitions[1]?.fromOffset, topics[0]?.partitions[1]?.toOffset]
  }
  fixture.source.stalled.add('invoices')
  fixture.work(5)
  await fixture.pass(1)
  deepEqual(await verify(), ['EQUAL', 0, 10])
  fixture.writer.log(ORDERS).logStartOffset = 10
  deepEqual(await verify(), ['EQUAL', 10, 15])
  await fixture.engine.stop()
})

test("a failover's marker in the backlog, which keeps the epoch of its records, delays the first cut by 10 seconds", async () => {
  const fixture = await SetFixture.start({ [SETS_KEY]: '' })
  const producer = { id: 8, epoch: 3 }
  fixture.writer.write(INVOICES, 1, producer)
  await fixture.pass(1)
  fixture.source.stalled.add('invoices')
  fixture.writer.mark(INVOICES, 'abort', producer)
  await alter(fixture, withSet())
  await fixture.pass(3)
  fixture.source.stalled.clear()
  await fixture.pass(3)
  match(fixture.set.reason ?? '', /If you have just restored the topic, wait 10 seconds/)
  await fixture.pass(11)
  equal(fixture.set.state, 'CONSISTENT', fixture.set.reason ?? '')
  await fixture.engine.stop()
})

test('a cut that does not advance is reported after 30 seconds, and given up at the limit', async () => {
  const fixture = await SetFixture.start({ [HOLD_KEY]: '40000' })
  fixture.source.stalled.add('orders')
  await run(fixture, 25)
  deepEqual([fixture.set.state, fixture.set.reason], ['CONSISTENT', null])
  await run(fixture, 10)
  match(fixture.set.reason ?? '', /because orders-1 is 35 offsets behind the source/)
  deepEqual([codesOf(fixture).includes('CUT_STALLED'), fixture.ends('visibleEnd')], [true, [10, 11]])
  match(JSON.stringify(fixture.engine.describeMirror('west', 'invoices').health), /records beyond the stalled cut/)
  await run(fixture, 10)
  assertNoCut(fixture, /did not advance for 40 s \(mirror.consistency.hold.max.ms\)/)
  fixture.source.stalled.clear()
  await fixture.pass(70)
  equal(fixture.set.state, 'CONSISTENT')
  await fixture.engine.stop()
})

test('the first cut waits until the hold survives a restart', async () => {
  const fixture = await SetFixture.start({ [SETS_KEY]: '' })
  fixture.process.failNext('store held topics', new Error('the disk has failed'))
  await alter(fixture, withSet())
  await fixture.pass(10)
  assertNoCut(fixture, /a node has not begun to hold the mirrors back/)
  fixture.process.failNext('store held topics', undefined)
  await fixture.pass(8)
  equal(fixture.set.state, 'CONSISTENT')
  await fixture.engine.stop()
})

test('after an offset gap, the cut waits for the open transactions, whose markers may have been in it', async () => {
  const fixture = await SetFixture.start()
  fixture.writer.write(ORDERS, 1, { id: 9, epoch: 0 })
  await fixture.pass(5)
  deepEqual(fixture.ends('visibleEnd'), [11, 11])
  fixture.work(5)
  fixture.writer.log(INVOICES).batches.splice(2, 1)
  await fixture.pass(10)
  deepEqual([fixture.set.state, fixture.ends('visibleEnd')], ['CONSISTENT', [11, 11]])
  fixture.writer.mark(ORDERS, 'commit', { id: 9, epoch: 1 })
  await fixture.pass(5)
  deepEqual(fixture.ends('visibleEnd'), [17, 17])
  await fixture.engine.stop()
})

test('a set has no cut with a misspelled group, or with a prefix that matches nothing', async () => {
  const fixture = await SetFixture.start()
  await alter(fixture, withSet(['orders', 'invoices'], ['biling']))
  await run(fixture, 10)
  assertNoCut(fixture, /^the group "biling" has no offsets in the set's topics/)
  await alter(fixture, withSet(['orders', 'invoices.*']))
  await run(fixture, 10)
  assertNoCut(fixture, /does not mirror these source topics of the set: invoices\.\*\./)
  await fixture.engine.stop()
})

test('a prefix needs the topic of a stopped mirror only while the source has it', async () => {
  const fixture = await SetFixture.start(withSet(['orders', 'in*']))
  await fixture.mirror('internal-log')
  await run(fixture, 10)
  const selection = { names: ['internal-log'] }
  await fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: false, useLatestOffsets: true })
  await run(fixture, 10)
  assertNoCut(fixture, /does not mirror these source topics of the set: internal-log\./)
  fixture.source.topics.delete('internal-log')
  await run(fixture, 75)
  deepEqual([fixture.set.state, fixture.set.topics], ['CONSISTENT', ['invoices', 'orders']])
  await fixture.engine.stop()
})

test('a change that gives up a cut warns, and is refused while the source is down', async () => {
  const fixture = await SetFixture.start()
  const changes = [{ [SETS_KEY]: '' }, withSet(['orders']), { 'consumer.offset.sync.enable': 'false' }]
  fixture.source.failure = { failure: 'tcp', message: 'no connection' }
  await fixture.pass(65)
  for (const change of changes) await rejects(alter(fixture, change), /would lose the cut of "shop" with this change/)
  deepEqual((await alter(fixture, withSet(['invoices', 'ord*']))).warnings, [])
  await fixture.pass(3)
  equal(fixture.set.state, 'CONSISTENT')
  fixture.source.failure = undefined
  await fixture.pass(65)
  match(textsOf((await alter(fixture, { [SETS_KEY]: '' })).warnings).join(), /gives up the cut of "shop"/)
  await fixture.engine.stop()
})

test('an outage of the source does not end the cut', async () => {
  const fixture = await SetFixture.start({ [HOLD_KEY]: '5000' })
  fixture.work(5)
  await fixture.source.deliver()
  fixture.source.failure = { failure: 'tcp', message: 'no connection' }
  await fixture.pass(60)
  deepEqual([fixture.set.state, fixture.ends('visibleEnd')], ['CONSISTENT', [10, 11]])
  fixture.source.failure = undefined
  await fixture.pass(10)
  deepEqual([fixture.set.state, fixture.set.reason, fixture.ends('visibleEnd')], ['CONSISTENT', null, [15, 17]])
  await fixture.engine.stop()
})

test('hidden records that take half of the disk limit end the cut', async () => {
  const limited = new SetFixture()
  limited.cluster.holds.bytesMax = 2000
  const fixture = await SetFixture.start({}, limited)
  fixture.source.stalled.add('orders')
  await run(fixture, 3)
  equal(fixture.set.state, 'CONSISTENT')
  await run(fixture, 6)
  assertNoCut(fixture, /took half of lockstep.log.local.max.bytes/)
  await fixture.engine.stop()
})

test('a power loss tears the cut, until the source has supplied the records again', async () => {
  const fixture = await SetFixture.start()
  fixture.source.stalled.add('orders')
  await fixture.start()
  await fixture.pass(3)
  assertNoCut(fixture, /the cut is torn: orders-1 ends at offset 0 instead of 10/)
  fixture.source.stalled.clear()
  await fixture.pass(3)
  equal(fixture.set.state, 'CONSISTENT')
  await fixture.engine.stop()
})

for (const loss of ['compacted', 'deleted'])
  test(`a torn cut is given up if the source has ${loss} its records`, async () => {
    const fixture = await SetFixture.start()
    const flush = (topic: string) => {
      for (const log of fixture.cluster.topicNamed(topic)?.logs ?? []) log.flushedOffset = log.logEndOffset
    }
    flush('invoices')
    fixture.work(5)
    await fixture.pass(5)
    flush('orders')
    fixture.work(3)
    if (loss === 'compacted') fixture.writer.log(INVOICES).batches.splice(2, 1)
    else fixture.writer.log(INVOICES).logStartOffset = 17
    fixture.source.stalled.add('orders')
    await fixture.start()
    await fixture.pass(8)
    deepEqual([fixture.set.state, fixture.ends('visibleEnd')], ['NO_CUT', [15, 21]])
    fixture.source.stalled.clear()
    await fixture.pass(10)
    deepEqual([fixture.set.state, fixture.ends('visibleEnd')], ['CONSISTENT', [18, 21]])
    await fixture.engine.stop()
  })

test('a client that commits for a group of the set on this cluster ends the promise', async () => {
  const fixture = await SetFixture.start({ 'consumer.offset.sync.ms': '1000' })
  fixture.cluster.commit('billing', [{ ...ORDERS, offset: 3, metadata: '' }])
  await fixture.pass(3)
  assertNoCut(fixture, /cannot set the offsets of the group "billing"/)
  const [row] = await fixture.failOver()
  match(row?.consistency?.reason ?? '', /reset it with kafka-consumer-groups: orders-1 to 10/)
  deepEqual([row?.consistency?.isConsistent, fixture.offsetOf()], [false, 3])
  await fixture.engine.stop()
})

test('a mirror deletes only what the source had deleted before the cut', async () => {
  const fixture = await SetFixture.start({
    'consumer.offset.sync.enable': 'false',
    ...sets({ name: 'shop', topics: ['orders', 'invoices'] }),
  })
  fixture.source.stalled.add('invoices')
  fixture.work(5)
  await fixture.pass(1)
  fixture.writer.log(ORDERS).logStartOffset = 15
  await fixture.pass(5)
  deepEqual(fixture.ends('logStartOffset'), [0, 0])
  fixture.source.stalled.clear()
  await fixture.pass(5)
  deepEqual(fixture.ends('logStartOffset'), [15, 0])
  await fixture.engine.stop()
})

test('the removal of a set shows its hidden records, and deletes its cut', async () => {
  const fixture = await SetFixture.start()
  fixture.source.stalled.add('orders')
  await run(fixture, 2)
  await alter(fixture, { [SETS_KEY]: '' })
  await fixture.pass(2)
  deepEqual([fixture.ends('visibleEnd'), storedCut(fixture.cluster)], [[10, 15], undefined])
  equal(fixture.engine.describeLink('west').consistencySets, undefined)
  await fixture.engine.stop()
})

for (const roundTripMs of [150, 400, 1500])
  test(`a source with a round trip of ${roundTripMs} ms gets cuts, although its readings outlast their rounds`, async t => {
    const [fixture, line] = [new SetFixture(), { roundTripMs: 0 }]
    makeDistant(fixture.source, fixture.clock, line)
    await SetFixture.start({ [SETS_KEY]: '' }, fixture)
    t.after(() => fixture.engine.stop())
    await alter(fixture, withSet(['ord*', 'invoices']))
    line.roundTripMs = roundTripMs
    await run(fixture, 90)
    deepEqual([fixture.set.state, fixture.set.reason], ['CONSISTENT', null])
  })

test('slow readings do not hide what the first cut waits for', async t => {
  const [fixture, line] = [new SetFixture(), { roundTripMs: 0 }]
  makeDistant(fixture.source, fixture.clock, line)
  await SetFixture.start({ [SETS_KEY]: '' }, fixture)
  t.after(() => fixture.engine.stop())
  fixture.source.stalled.add('orders')
  await alter(fixture, withSet())
  line.roundTripMs = 400
  await run(fixture, 20)
  for (let second = 0; second < 10; second++) {
    await run(fixture, 1)
    match(fixture.set.reason ?? '', /orders-1 is .* behind the source/)
  }
  line.roundTripMs = 20_000
  await run(fixture, 15)
  match(fixture.set.reason ?? '', /the source has not reported the end offsets/)
  line.roundTripMs = 0
  await fixture.pass(45)
})

test('a fallback names why the cut was lost, and not only the outage that followed', async t => {
  const fixture = await SetFixture.start({ [HOLD_KEY]: '40000' })
  t.after(() => fixture.engine.stop())
  fixture.source.stalled.add('orders')
  await run(fixture, 50)
  fixture.source.failure = { failure: 'tcp', message: 'no connection' }
  await fixture.pass(70)
  const [preview] = await fixture.failOver({ validateOnly: true })
  match(preview?.consistency?.reason ?? '', /lost its last cut because the cut did not advance.*no connection/)
  await fixture.start()
  await fixture.pass(5)
  const [row] = await fixture.failOver()
  match(row?.consistency?.reason ?? '', /^it has no stored cut\. It has no new one because .*no connection/)
})
