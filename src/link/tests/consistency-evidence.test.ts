/** A set is consistent only on evidence, and what its definition lacks is protected as it would be without the set. */
import { deepEqual, equal, fail, match, notDeepEqual, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { SETS_KEY } from '../config/consistency-configs.ts'
import { FakeMirrorLog } from '../fakes/fake-mirror-log.ts'
import { INVOICES, ORDERS, SetFixture, withSet } from '../fakes/set-fixture.ts'
import { offsetsPlace } from '../fakes/source-writer.ts'

const ALERTS = { topic: 'alerts', partition: 1 }
const ALL = ['orders', 'invoices', 'alerts']

async function withAlerts(t: TestContext, configs: Record<string, string> = {}): Promise<SetFixture> {
  const fixture = await SetFixture.start({ 'consumer.offset.sync.ms': '2000', ...configs })
  t.after(() => fixture.engine.stop())
  await fixture.mirror('alerts')
  await fixture.pass(5)
  equal(fixture.set.state, 'CONSISTENT')
  return fixture
}

/** The job's second transaction processes 5 orders, and raises an alert for each. */
function raiseAlerts(fixture: SetFixture, { inTransaction = true, place = ALERTS } = {}): void {
  fixture.writer.write(place, 5, inTransaction ? { id: 7, epoch: 1 } : undefined)
  fixture.work(5)
  if (inTransaction) fixture.writer.mark(place, 'commit', { id: 7, epoch: 2 })
}

async function restart(fixture: SetFixture): Promise<void> {
  for (const { logs } of fixture.cluster.topics.values()) for (const log of logs) log.flushedOffset = log.logEndOffset
  await fixture.start()
}

const outcomeOf = async (fixture: SetFixture, topics = ALL) => [
  (await fixture.failOver({}, topics))[0]?.consistency?.isConsistent,
  fixture.offsetOf(),
]

for (const inTransaction of [true, false])
  for (const [seconds, isConsistent] of [
    [4, true],
    [20, false],
  ] as const)
    for (const restarts of [false, true])
      test(`output that lags outside the set for ${seconds} s is repeated (transaction: ${inTransaction}, restart: ${restarts})`, async t => {
        const fixture = await withAlerts(t)
        fixture.source.stalled.add('alerts')
        raiseAlerts(fixture, { inTransaction })
        await fixture.pass(seconds)
        equal(fixture.set.state, isConsistent ? 'CONSISTENT' : 'NO_CUT')
        fixture.source.failure = { failure: 'tcp', message: 'no connection' }
        if (restarts) await restart(fixture)
        await fixture.pass(40)
        deepEqual(await outcomeOf(fixture), [isConsistent, 10])
      })

test('a write outside the set is reported with the new entry, which brings the cut back', async t => {
  const fixture = await withAlerts(t)
  raiseAlerts(fixture)
  for (const seconds of [2, 120]) {
    await fixture.pass(seconds)
    equal(fixture.set.state, 'NO_CUT')
  }
  const [, entry] = /producer 7 also writes alerts, .* to (\{.*\})$/.exec(fixture.set.reason ?? '') ?? []
  const change = { name: SETS_KEY, operation: 'SET', value: `{"sets":[${entry}]}` } as const
  await fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false })
  await fixture.pass(10)
  deepEqual(await outcomeOf(fixture), [true, 15])
})

for (const restarts of [false, true])
  test(`a failover sees a write outside the set that arrived with the last fetch (restart: ${restarts})`, async t => {
    const fixture = await withAlerts(t)
    raiseAlerts(fixture)
    await fixture.source.deliver()
    fixture.source.failure = { failure: 'tcp', message: 'no connection' }
    if (restarts) await restart(fixture)
    deepEqual(await outcomeOf(fixture), [false, 10])
  })

test("a service that writes the set's input and another topic in one transaction is reported", async t => {
  const fixture = await withAlerts(t)
  fixture.writer.write(ALERTS, 1, { id: 30, epoch: 0 })
  await fixture.pass(3)
  fixture.writer.write(ORDERS, 1, { id: 30, epoch: 0 })
  await fixture.pass(2)
  match(fixture.set.reason ?? '', /producer 30 also writes alerts/)
})

test('a new coordinator finds unfetched output of a producer that has gone quiet', async t => {
  const fixture = await withAlerts(t)
  fixture.source.stalled.add('alerts')
  for (const place of [ALERTS, INVOICES]) fixture.writer.write(place, 1, { id: 30, epoch: 0 })
  for (const place of [ALERTS, INVOICES]) fixture.writer.mark(place, 'commit', { id: 30, epoch: 1 })
  await fixture.pass(2)
  await restart(fixture)
  await fixture.pass(20)
  match(fixture.set.reason ?? '', /producer 30 also writes alerts/)
})

test("another application's open transaction delays the cut by seconds only", async t => {
  const fixture = await withAlerts(t)
  fixture.writer.log(ALERTS).transaction = { state: 'Ongoing' }
  fixture.writer.write(ALERTS, 2, { id: 30, epoch: 0 })
  fixture.work(5)
  await fixture.pass(6)
  deepEqual(await outcomeOf(fixture), [true, 15])
})

for (const hasMarker of [false, true])
  test(`a cut waits for the marker of a second producer's output (marker: ${hasMarker})`, async t => {
    const fixture = await withAlerts(t)
    fixture.writer.write(ALERTS, 5, { id: 30, epoch: 0 })
    fixture.work(5)
    if (hasMarker) fixture.writer.mark(ALERTS, 'commit', { id: 30, epoch: 1 })
    await fixture.pass(2)
    deepEqual(await outcomeOf(fixture), [true, hasMarker ? 15 : 10])
  })

for (const state of ['PrepareCommit', undefined])
  for (const seconds of [6, 30])
    test(`output whose marker is ${seconds} s late is repeated (state: ${state})`, async t => {
      const fixture = await withAlerts(t)
      fixture.writer.log(ALERTS).transaction = { state }
      fixture.writer.write(ALERTS, 5, { id: 30, epoch: 0 })
      fixture.work(5)
      await fixture.pass(seconds)
      deepEqual(await outcomeOf(fixture), [seconds < 10, 10])
    })

test('a set that fails over without a lagging mirror keeps its cut, and names its groups', async t => {
  const fixture = await withAlerts(t)
  fixture.source.stalled.add('alerts')
  raiseAlerts(fixture, { inTransaction: false })
  await fixture.pass(20)
  deepEqual(fixture.ends('visibleEnd'), [15, 17])
  const [row] = await fixture.failOver()
  deepEqual([row?.consistency?.isConsistent, fixture.offsetOf()], [true, 15])
  match(textsOf(row?.warnings).join(), /before its cut: alerts\. If the groups \(archive, billing\).*may be missing/)
})

test('the set is consistent again once the other mirror has caught up, or is beyond the rewind limit', async t => {
  for (const catchesUp of [true, false]) {
    const fixture = await withAlerts(t, { 'consumer.offset.rewind.max.ms': '30000' })
    fixture.source.stalled.add('alerts')
    raiseAlerts(fixture, { inTransaction: false })
    await fixture.pass(40)
    match(fixture.set.reason ?? '', /lacks records of alerts/)
    if (catchesUp) fixture.source.stalled.clear()
    else fixture.work(1)
    await fixture.pass(6)
    equal(fixture.set.state, 'CONSISTENT')
    const [row] = await fixture.failOver({}, ALL)
    deepEqual(
      [row?.consistency?.isConsistent, /may be missing/.test(textsOf(row?.warnings).join())],
      [true, !catchesUp],
    )
  }
})

test('a lagging mirror whose producers are unknown keeps the set from being consistent', async t => {
  const fixture = await withAlerts(t)
  fixture.source.producersError = new SourceError('authorization', 'denied')
  fixture.source.stalled.add('alerts')
  raiseAlerts(fixture)
  await fixture.pass(30)
  match(fixture.set.reason ?? '', /alerts, and the link could not check/)
  equal((await fixture.failOver())[0]?.consistency?.isConsistent, false)
})

test('a cut waits for output in a new partition of another topic', async t => {
  const fixture = await withAlerts(t)
  fixture.source.stalled.add('alerts')
  fixture.source.growTopic('alerts', 3)
  raiseAlerts(fixture, { place: { topic: 'alerts', partition: 2 } })
  await fixture.pass(4)
  deepEqual(await outcomeOf(fixture), [true, 10])
})

test('two sets of a link do not wait for each other', async t => {
  const { sets } = JSON.parse(withSet()[SETS_KEY])
  const fixture = await withAlerts(t, {
    [SETS_KEY]: JSON.stringify({ sets: [...sets, { name: 'alarms', topics: ['alerts'], groups: [] }] }),
  })
  raiseAlerts(fixture, { inTransaction: false })
  await fixture.pass(2)
  const rows = await fixture.failOver({}, ALL)
  deepEqual(
    rows.map(row => [row.consistency?.isConsistent, row.partitions[1]?.stopOffset]),
    [
      [true, 15],
      [true, 17],
      [true, 5],
    ],
  )
})

test('a plain commit counts until the group commits in a transaction, however old and buried it is', async t => {
  const fixture = await withAlerts(t)
  const commit = (group: string, count: number) =>
    fixture.writer.write(offsetsPlace('billing'), Array(count).fill({ ...ORDERS, group, offset: 10 }))
  commit('billing', 1)
  for (let batch = 0; batch < 7; batch++) commit('other', 500)
  for (const restarts of [false, true]) {
    if (restarts) await restart(fixture)
    await fixture.pass(100)
    equal(fixture.set.state, 'NO_CUT')
    match(fixture.set.reason ?? '', /"billing" commits offsets outside transactions/)
  }
  fixture.work(1)
  await fixture.pass(20)
  deepEqual(await outcomeOf(fixture), [true, 11])
})

test('a plain commit while no node runs ends the stored cut', async t => {
  const fixture = await withAlerts(t)
  fixture.writer.write(offsetsPlace('billing'), [{ ...ORDERS, group: 'billing', offset: 10 }])
  await restart(fixture)
  await fixture.pass(4)
  equal(fixture.set.state, 'NO_CUT')
})

test('a failover stops no topic if a set has no cut, until the request accepts the fallback', async t => {
  const fixture = await withAlerts(t)
  raiseAlerts(fixture)
  await fixture.pass(3)
  for (const validateOnly of [true, false]) {
    for (const options of [{ accept: [] }, { accept: ['RECORDS_LOST'] }, { requireCut: true }]) {
      const rows = await fixture.failOver({ ...options, validateOnly }, ALL)
      deepEqual(
        rows.map(row => [row.errorName, row.lossCode]),
        ALL.map(() => ['LOSS_NOT_ACCEPTED', 'CUT_NOT_USED']),
      )
      match(rows[0]?.errorMessage ?? '', /also writes alerts.*--accept CUT_NOT_USED/)
    }
    await rejects(fixture.engine.deleteLink('west', { force: true, validateOnly }), /also writes alerts.*CUT_NOT_USED/)
  }
  equal((await outcomeOf(fixture))[0], false)
})

for (const consents of [false, true])
  test(`an accepted failover that requires the cut waits for ${consents ? 'consent to fall back' : 'a client to leave its group'}`, async t => {
    const fixture = await withAlerts(t, { 'consumer.offset.sync.ms': '600000' })
    fixture.cluster.groups.set('billing', {
      ...fixture.cluster.groups.get('billing'),
      offsets: new Map(),
      hasMembers: true,
    })
    match((await fixture.failOver({ accept: [] }))[0]?.errorMessage ?? '', /a client has joined.*--accept CUT_NOT_USED/)
    await restart(fixture)
    await fixture.pass(20)
    equal((await fixture.failOver({ accept: [], validateOnly: true }))[0]?.lossCode, 'CUT_NOT_USED')
    if (consents) await fixture.failOver()
    else Object.assign(fixture.cluster.groups.get('billing') ?? {}, { hasMembers: false })
    await fixture.pass(20)
    deepEqual(
      fixture.engine.describeFailover('west').rows.map(row => row.consistency?.isConsistent),
      [!consents, !consents],
    )
  })

test('a member that has committed nothing does not keep a set from its cut', async t => {
  const fixture = await withAlerts(t)
  const members = [{ memberId: 'pod', clientId: 'billing', clientHost: '/10.0.0.1', instanceId: null }]
  const group = Object.assign(fixture.cluster.groups.get('billing') ?? fail(), { hasMembers: true, members })
  const before = [...group.offsets.values()]
  fixture.work(5)
  await fixture.pass(10)
  deepEqual([[...group.offsets.values()], fixture.set.state], [before, 'CONSISTENT'])
  equal((await fixture.failOver({ accept: [] }))[0]?.consistency?.isConsistent, true)
  equal(group.hasMembers, false)
  notDeepEqual([...group.offsets.values()], before)
})

function transact(fixture: SetFixture, places: readonly (typeof ALERTS)[]): void {
  for (const place of places) fixture.writer.write(place, 1, { id: 30, epoch: 0 })
  for (const place of places) fixture.writer.mark(place, 'commit', { id: 30, epoch: 1 })
}

test('a fallback long after a refusal still repeats the output that lags', async t => {
  const fixture = await withAlerts(t, { 'consumer.offset.rewind.max.ms': '60000' })
  fixture.source.stalled.add('alerts')
  raiseAlerts(fixture)
  await fixture.pass(20)
  await fixture.failOver({ requireCut: true }, ALL)
  await fixture.pass(70)
  deepEqual(await outcomeOf(fixture), [false, 10])
})

test('an aborted commit is no evidence', async t => {
  const fixture = await withAlerts(t)
  const place = offsetsPlace('billing')
  for (const producer of [undefined, { id: 40, epoch: 0 }])
    fixture.writer.write(place, [{ ...ORDERS, group: 'billing', offset: 10 }], producer)
  fixture.writer.mark(place, 'abort', { id: 40, epoch: 1 })
  await fixture.pass(75)
  match(fixture.set.reason ?? '', /"billing" commits offsets outside transactions/)
})

test('a restart does not forget the write outside the set of a producer that commits no offsets', async t => {
  const fixture = await withAlerts(t)
  transact(fixture, [ALERTS, INVOICES])
  await fixture.pass(5)
  await restart(fixture)
  for (let second = 0; second < 10; second++) {
    await fixture.pass(1)
    equal(fixture.set.state, 'NO_CUT')
  }
  match(fixture.set.reason ?? '', /producer 30 also writes alerts/)
})

test("the producers of a removed topic are no longer the set's", async t => {
  const fixture = await withAlerts(t, withSet(ALL))
  transact(fixture, [ALERTS])
  await fixture.pass(4)
  await fixture.engine.alterLinkConfigs('west', [{ name: SETS_KEY, operation: 'SET', value: withSet()[SETS_KEY] }], {
    validateOnly: false,
  })
  await fixture.pass(10)
  equal(fixture.set.state, 'CONSISTENT')
})

test('a topic that has caught up with a stalled cut causes no fallback', async t => {
  const fixture = await withAlerts(t)
  fixture.source.stalled.add('alerts')
  raiseAlerts(fixture, { inTransaction: false })
  await fixture.pass(20)
  fixture.source.stalled.add('invoices')
  fixture.work(1)
  await fixture.pass(2)
  fixture.source.stalled.delete('alerts')
  await fixture.pass(5)
  deepEqual(await outcomeOf(fixture), [true, 15])
})

test('the state of a set counts a topic that was just failed over, as a failover of the whole link does', async t => {
  const fixture = await withAlerts(t)
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['alerts'] }, validateOnly: false })
  raiseAlerts(fixture, { inTransaction: false })
  await fixture.pass(20)
  equal(fixture.set.state, 'NO_CUT')
  deepEqual(await outcomeOf(fixture), [false, 10])
})

test('a failover warns of the topics of another set whose cut has stalled', async t => {
  const { sets } = JSON.parse(withSet()[SETS_KEY])
  const fixture = await withAlerts(t, {
    [SETS_KEY]: JSON.stringify({ sets: [...sets, { name: 'alarms', topics: ['alerts', 'pages'], groups: [] }] }),
  })
  await fixture.mirror('pages')
  await fixture.pass(10)
  fixture.source.stalled.add('pages')
  fixture.writer.write({ topic: 'pages', partition: 0 }, 1)
  await fixture.pass(20)
  raiseAlerts(fixture, { inTransaction: false })
  await fixture.pass(6)
  const [row, , ofAlerts] = await fixture.failOver({}, [...ALL, 'pages'])
  deepEqual([ofAlerts?.consistency?.exportedRecords, ofAlerts?.consistency?.exports?.canWriteBack], [5, true])
  match(textsOf(row?.warnings).join(), /before its cut: pages, alerts\. If the groups/)
})

test("another cluster's producer with the same id is no write outside the set, and hides none", async t => {
  const fixture = await withAlerts(t)
  transact(fixture, [ALERTS])
  fixture.source.producersFrom.set('alerts', 2)
  transact(fixture, [INVOICES])
  await fixture.pass(10)
  equal(fixture.set.state, 'CONSISTENT')
  fixture.writer.write(ALERTS, 1, { id: 30, epoch: 1 })
  await fixture.pass(3)
  match(fixture.set.reason ?? '', /producer 30 also writes alerts/)
})

test('the loss of the source does not hide why a set has had no cut', async t => {
  const fixture = await withAlerts(t)
  fixture.writer.write(offsetsPlace('billing'), [{ ...ORDERS, group: 'billing', offset: 10 }])
  await fixture.pass(3)
  await restart(fixture)
  await fixture.pass(3)
  fixture.source.failure = { failure: 'tcp', message: 'no connection' }
  await fixture.pass(30)
  match((await fixture.failOver())[0]?.consistency?.reason ?? '', /commits offsets outside transactions/)
})

for (const hidesShortOnes of [false, true])
  test(`long transactions of many other producers, which end in turn, cause no lag (short ones without a state: ${hidesShortOnes})`, async t => {
    const fixture = await withAlerts(t)
    const { source, writer, clock } = fixture
    const producers = 80
    source.addTopic('ledger', producers + 1)
    await fixture.mirror('ledger')
    const renew = (partition: number, epoch: number, state: string | undefined): void => {
      const [place, producer] = [
        { topic: 'ledger', partition },
        { id: 100 + partition, epoch },
      ]
      writer.log(place).transaction = { state }
      if (epoch > 0) writer.mark(place, 'commit', producer)
      writer.write(place, 1, producer)
    }
    for (let step = 0; step < 3 * producers; step++) {
      await source.deliver()
      renew(step % producers, Math.floor(step / producers), 'Ongoing')
      if (hidesShortOnes && step % 12 === 0) renew(producers, step / 12, undefined)
      await clock.advance(250)
      ok(fixture.set.state === 'CONSISTENT' && (fixture.set.cutAgeMs ?? 0) < 6000, JSON.stringify(fixture.set))
    }
  })

for (const isReplicated of [false, true])
  test(`a marker behind an ongoing transaction counts only once it is replicated (replicated: ${isReplicated})`, async t => {
    const fixture = await withAlerts(t)
    const { writer } = fixture
    const { state } = FakeMirrorLog.prototype
    // Only the log of the alerts reaches this offset. Its followers lack the marker, or just the newest record.
    const marker = 2000
    t.mock.method(FakeMirrorLog.prototype, 'state', function (this: FakeMirrorLog) {
      const found = state.call(this)
      if (found.logEndOffset <= marker) return found
      return { ...found, highWatermark: isReplicated ? found.logEndOffset - 1 : marker }
    })
    writer.log(ALERTS).transaction = { state: 'Ongoing' }
    for (const id of [30, 31]) writer.write(ALERTS, marker / 2, { id, epoch: 0 })
    fixture.work(5)
    await fixture.clock.advance(2000)
    writer.mark(ALERTS, 'commit', { id: 31, epoch: 1 })
    for (let second = 0; second < 6; second++) {
      await fixture.pass(1)
      writer.write(ALERTS, 1, { id: 30, epoch: 0 })
    }
    equal(fixture.ends('visibleEnd')[0], isReplicated ? 15 : 10)
  })
