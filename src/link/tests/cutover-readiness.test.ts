/** Situations in which the readiness report said "Ready", or an action succeeded, although clients were harmed. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import { coded, textsOf } from '../../core/vocabulary/warnings.ts'
import { FORWARDING_KEY } from '../config/forwarding-configs.ts'
import { CrashingProcess } from '../fakes/crashing-process.ts'
import { makeDistant } from '../fakes/distant-source.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, here, mirroring, round, syncing } from '../fakes/groups-fixture.ts'
import { type PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'
import { autoCreating, during, report, run, selection, status } from '../fakes/readiness-fixture.ts'
import { responded, runAction, states, writable } from '../fakes/reversed-peers.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'
import { type AclBinding, SourceError } from '../ports/index.ts'
import { allowEveryone, denyWrites, markerOf } from '../ports/write-block-acls.ts'

const act = (fixture: EngineFixture, action: MirrorAction, validateOnly = false) =>
  during(fixture, fixture.engine.alterMirrors('west', action, { selection, validateOnly }))

/** Three groups are at offset 9. The link has synced an older offset of `known`, and has never seen `unseen`. */
async function withOfflineCoordinator(): Promise<EngineFixture> {
  const fixture = await mirroring()
  commitAtSource(fixture, 'known', { 'orders/0': 1 })
  await round(fixture)
  for (const group of ['known', 'unseen', 'online']) commitAtSource(fixture, group, { 'orders/0': 9 })
  for (const group of ['known', 'unseen']) fixture.source.offlineGroups.add(group)
  return fixture
}

const offsets = (fixture: EngineFixture) => ['known', 'unseen', 'online'].map(group => here(fixture, group)['orders/0'])

test('an offline group coordinator fails the check and the sync task, and a promote waits for it [promote-groups: standalone, joined, client]', async () => {
  const fixture = await withOfflineCoordinator()
  const { ready, of } = await report(fixture)
  equal(ready, false)
  match(of('groups'), /^FAILED source: .*a group coordinator is offline/)
  await round(fixture)
  deepEqual(offsets(fixture), [1, undefined, 9])
  ok(fixture.engine.describeLink('west').tasks.find(({ name }) => name === 'ConsumerOffsetSync')?.errors.length)
  const [row] = await act(fixture, 'promote')
  match(row?.partitions[0]?.waitingFor ?? '', /group offsets are unknown/)
  await run(fixture, 5)
  equal(status(fixture), 'PENDING_STOPPED')
  fixture.source.offlineGroups.clear()
  await run(fixture, 2)
  deepEqual([status(fixture), offsets(fixture)], ['STOPPED', [9, 9, 9]])
})

/** An offline coordinator may hide a group that no filter matches. */
const promoteDespiteUnknown = (fixture: EngineFixture) =>
  during(
    fixture,
    fixture.engine.alterMirrors('west', 'promote', { selection, validateOnly: false, accept: ['GROUPS_UNKNOWN'] }),
  )

const including = (name: string, patternType = 'LITERAL') => ({ name, patternType, filterType: 'INCLUDE' })

/** The link has never synced a group. The coordinator of `unseen` is offline. */
async function withFilters(groupFilters: readonly object[]): Promise<EngineFixture> {
  const fixture = await mirroring({ ...syncing, 'consumer.offset.group.filters': JSON.stringify({ groupFilters }) })
  for (const group of ['unseen', 'online']) commitAtSource(fixture, group, { 'orders/0': 9 })
  fixture.source.offlineGroups.add('unseen')
  return fixture
}

for (const [which, filters] of [
  ['is not named', [including('online'), including('absent')]],
  ['is excluded', [including('online'), including('unseen'), { ...including('unseen'), filterType: 'EXCLUDE' }]],
] as const)
  test(`with literal filters, the offline coordinator of a group that ${which} is only a loss to accept`, async () => {
    const fixture = await withFilters(filters)
    const { ready, of } = await report(fixture)
    deepEqual([ready, of('groups').match(/^FAILED \w+/gm)], [false, ['FAILED groups']])
    await promoteDespiteUnknown(fixture)
    await run(fixture, 2)
    deepEqual([status(fixture), offsets(fixture)], ['STOPPED', [undefined, undefined, 9]])
  })

for (const [when, filter, isUnverified] of [
  ['a filter names its group', including('unseen'), false],
  ['a prefix can match its groups', including('un', 'PREFIXED'), false],
  ['a filter names its group and the list is unverified', including('unseen'), true],
] as const)
  test(`an offline coordinator fails the check and holds a promote if ${when}`, async () => {
    const fixture = await withFilters([including('online'), filter])
    fixture.source.isGroupListUnverified = isUnverified
    const { ready, of } = await report(fixture)
    equal(ready, false)
    match(of('groups'), /^FAILED source: .*a group coordinator is offline/m)
    await promoteDespiteUnknown(fixture)
    await run(fixture, 5)
    equal(status(fixture), 'PENDING_STOPPED')
    fixture.source.offlineGroups.clear()
    await run(fixture, 2)
    deepEqual([status(fixture), offsets(fixture)], ['STOPPED', [undefined, 9, 9]])
  })

test('a failover syncs the groups that it can read, and warns of the others without waiting', async () => {
  const fixture = await withOfflineCoordinator()
  match(
    textsOf((await act(fixture, 'failover', true))[0]?.warnings).join(),
    /not possible now .*coordinator is offline/,
  )
  const startMs = fixture.clock.nowMs()
  const [row] = await act(fixture, 'failover')
  match(textsOf(row?.warnings).join(), /final offset sync failed .*coordinator is offline/)
  deepEqual([status(fixture), offsets(fixture), fixture.clock.nowMs() - startMs], ['STOPPED', [1, undefined, 9], 0])
})

test('a cutover rolls back if a group coordinator goes offline while it drains', async () => {
  const fixture = await mirroring()
  await fixture.engine.cutovers.begin('west', { selection, quietPeriodMs: 2000, timeoutMs: 5000 })
  await run(fixture, 1)
  fixture.source.offlineGroups.add('unseen')
  await run(fixture, 6)
  const { state, rollbackReason } = fixture.engine.cutovers.describe('west')
  deepEqual([state, status(fixture)], ['ROLLED_BACK', 'ACTIVE'])
  match(rollbackReason ?? '', /coordinator is offline/)
})

test('a share group whose coordinator is offline is not taken for deleted', async () => {
  const fixture = await mirroring()
  fixture.source.shareGroups?.set('workers', new Map([['orders/0', 3]]))
  await round(fixture)
  fixture.source.offlineGroups.add('workers')
  await round(fixture)
  deepEqual(
    fixture.engine.listGroupOffsets('west').map(({ group, state }) => [group, state]),
    [['workers', 'STALE']],
  )
})

test('a cutover polls for new topics, and names those that stay behind', async () => {
  const fixture = await mirroring(autoCreating)
  fixture.cluster.addTopic('app-taken', 1)
  for (const topic of ['app-new', 'app-taken', 'audit', '__consumer_offsets']) fixture.source.addTopic(topic, 1)
  const { ready, topics, of } = await report(fixture)
  deepEqual([ready, topics], [true, ['app-new', 'orders']])
  equal(fixture.cluster.topicNamed('app-new'), undefined, 'the check changes nothing')
  const named = await during(fixture, fixture.engine.cutovers.check('west', { selection: { names: ['app-new'] } }))
  deepEqual([named.ready, named.topics], [true, ['app-new']])
  match(
    of('topics'),
    /^WARNING app-taken: The source topic stays behind\. .*exists.*\nINFO app-new: .*mirrors it first.*\nINFO audit: .*No INCLUDE filter[^\n]*$/,
  )
  await during(fixture, fixture.engine.cutovers.begin('west', { selection, quietPeriodMs: 1000 }))
  fixture.source.addTopic('app-late', 1)
  await run(fixture, 4)
  const { state, warnings } = fixture.engine.cutovers.describe('west')
  deepEqual([state, status(fixture, 'app-new')], ['COMPLETED', 'STOPPED'])
  match(textsOf(warnings).join(), /stay behind: app-late, app-taken, audit\./)
})

test('a topic does not stay behind while the link is creating its mirror', async () => {
  const fixture = await mirroring(autoCreating)
  fixture.cluster.beforeCreation = () => new Promise(() => {})
  fixture.source.addTopic('app-new', 1)
  fixture.engine.runTask('west', 'AutoCreateMirror')
  await run(fixture, 1)
  deepEqual(
    [fixture.engine.writeStatus('', 'app-new').kind, fixture.cluster.topicNamed('app-new')],
    ['mirror', undefined],
  )
  const { ready, topics, of } = await report(fixture, { selection: { names: ['app-new'] } })
  deepEqual([ready, topics], [true, ['app-new']])
  match(of('topics'), /^INFO app-new: .*mirrors it first[^\n]*$/)
})

test('a promote by pattern polls for new topics, and a dry run and a failover only name them', async () => {
  for (const [action, validateOnly, topics, warning] of [
    ['promote', false, ['app-new', 'orders'], /stay behind: audit\./],
    ['promote', true, ['orders'], /will be mirrored first: app-new\..*stay behind: audit\./],
    ['failover', false, ['orders'], /stay behind: app-new, audit\./],
  ] as const) {
    const fixture = await mirroring(autoCreating)
    for (const topic of ['app-new', 'audit']) fixture.source.addTopic(topic, 1)
    const rows = await act(fixture, action, validateOnly)
    deepEqual(
      rows.map(row => [row.mirrorTopicName, row.errorCode]),
      topics.map(topic => [topic, null]),
    )
    match(rows.flatMap(row => textsOf(row.warnings)).join(), warning)
  }
})

/** The group `slow` is Empty, as with assign(), and is 4,000 records behind. */
async function withBacklog(): Promise<EngineFixture> {
  const fixture = await mirroring()
  fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(10, 3990))
  await fixture.mirrorAll()
  commitAtSource(fixture, 'slow', { 'orders/0': 0 })
  fixture.source.groupStates.set('slow', 'Empty')
  return fixture
}

const consuming =
  (fixture: EngineFixture, perTick: number, ticksPerCommit = 1) =>
  (tick: number) =>
    tick % ticksPerCommit === ticksPerCommit - 1 &&
    commitAtSource(fixture, 'slow', { 'orders/0': (tick + 1) * perTick })

test('a backlog that outlasts the timeout stops a cutover before it blocks writes', async () => {
  const fixture = await withBacklog()
  const request = { selection, blockWrites: true, sourceAllowsEveryone: true }
  const begun = during(fixture, fixture.engine.cutovers.begin('west', request), consuming(fixture, 1))
  await rejects(begun, /slow: The group needs about 99\d s for its backlog of 3976 records.* timeout of 120 s/)
  deepEqual(fixture.source.admin.acls, [])
  equal((await report(fixture)).ready, true, 'the consumer has stopped')
})

test('a backlog is no failure if it ends in time, or if the group commits too rarely to delay the drain', async () => {
  const fast = await withBacklog()
  equal(
    (await report(fast, {}, consuming(fast, 50))).of('groups'),
    'INFO slow: The group is active at the source, or was in the last minute.',
  )
  const rare = await withBacklog()
  const { of } = await report(rare, { quietPeriodMs: 1000 }, consuming(rare, 1, 20))
  match(of('groups'), /^WARNING slow: .* would still consume there after the cutover/)
})

test('a Stable group that does not commit is not active, and its backlog costs no time', async () => {
  const fixture = await withBacklog()
  fixture.source.groupStates.set('slow', 'Stable')
  await round(fixture)
  await round(fixture)
  const startMs = fixture.clock.nowMs()
  match((await report(fixture)).of('groups'), /^INFO slow: The group has members at the source, but does not commit\.$/)
  equal(fixture.clock.nowMs(), startMs)
  commitAtSource(fixture, 'slow', { 'orders/0': 1 })
  match(
    textsOf((await act(fixture, 'promote', true))[0]?.warnings).join(),
    /committed at the source in the last minute: slow/,
  )
})

test('a transaction that does not end is a warning, and a failure once it hangs', async () => {
  for (const [idleMs, state, endsAtTick, expected] of [
    [0, 'Ongoing', -1, /^INFO orders-0/],
    [3_600_000, 'Ongoing', 2, /^INFO orders-0/],
    [5000, 'Ongoing', -1, /^WARNING orders-0: .*did not end within 6 s/],
    [undefined, undefined, -1, /^WARNING orders-0/],
    [5000, 'CompleteCommit', -1, /^FAILED orders-0: .*hangs/],
    [200_000, undefined, -1, /^FAILED orders-0: .*idle for 206 s/],
  ] as const) {
    const fixture = await mirroring()
    const partition = fixture.source.topics.get('orders')?.partitions[0]
    ok(partition)
    partition.openSince = 3
    partition.transaction = { state, lastWriteMs: idleMs === undefined ? undefined : fixture.clock.nowMs() - idleMs }
    const { of } = await report(
      fixture,
      {},
      tick => tick === endsAtTick && Object.assign(partition, { openSince: undefined }),
    )
    match(of('transactions'), expected)
  }
})

test('the report names the transactional ids of a topic, or says that they are unknown', async () => {
  const fixture = await mirroring()
  equal((await report(fixture)).of('transactions'), '')
  fixture.source.addTopic('payments', 5)
  await fixture.engine.createMirror('west', mirrorRequest('payments'))
  for (const [index, partition] of fixture.source.topics.get('payments')?.partitions.entries() ?? [])
    partition.transactionalId = index === 0 ? 'billing-1' : `flink-sink-0-${index}`
  const [consequence, ...named] = (await report(fixture)).of('transactions').split('\n')
  match(consequence ?? '', /^INFO .*Flink.*InvalidPidMappingException/)
  deepEqual(named, ['INFO payments: Written by the transactional ids "billing-1", "flink-sink-*" (4 ids).'])
  fixture.source.producersError = new SourceError('authorization', 'DescribeProducers is denied')
  match((await report(fixture)).of('transactions'), /\nINFO orders, payments: .* is unknown.*is denied/)
})

test("the destination's warnings about a handover reach both dry runs and the report", async () => {
  const fixture = await mirroring()
  const { cluster } = fixture
  const destination = cluster.destination(new CrashingProcess())
  cluster.destination = () => destination
  await fixture.start()
  await run(fixture, 1)
  const { handOver } = destination
  const { previewLogs } = handOver
  handOver.preview = async () => ({
    blockers: new Map(),
    warnings: coded('BROKER_UNAVAILABLE', 'A broker is out of sync'),
  })
  handOver.previewLogs = async (...of) => ({
    ...(await previewLogs(...of)),
    warnings: coded('CONTROL_BATCHES', 'Markers remain'),
  })
  for (const action of ['promote', 'failover'] as const)
    match(textsOf((await act(fixture, action, true))[0]?.warnings).join(), /A broker is out of sync,Markers remain/)
  equal(
    (await report(fixture)).of('mirrors'),
    'WARNING orders: A broker is out of sync\nWARNING orders: Markers remain',
  )
  handOver.previewLogs = () => Promise.reject(new Error('no leader'))
  match((await report(fixture)).of('mirrors'), /WARNING orders: The markers of the handover are unknown: no leader/)
})

test("the link's own user passes a strict check, unless applications share it", async () => {
  const fixture = await mirroring()
  fixture.cluster.deniesWithoutAcl = true
  const read = { ...allowEveryone('orders'), principal: 'User:link', operation: 3 }
  const alter = { ...read, resourceType: 4, resourceName: 'kafka-cluster', operation: 7 }
  fixture.source.acls = {
    kind: 'acls',
    acls: [read, alter, { ...read, resourceType: 3, resourceName: '*', operation: 8 }],
  }
  Object.assign(fixture.source.admin, { users: ['link'], ownUsers: ['link'] })
  const own = await report(fixture, { strict: true })
  deepEqual([own.ready, own.of('acls')], [true, ''])
  match(own.of('users'), /^INFO User:link: The link authenticates as this user/)
  fixture.source.acls = { kind: 'acls', acls: [read, { ...read, operation: 4 }] }
  match((await report(fixture)).of('acls', 'users'), /User:link loses Read, Write .*WARNING User:link: .*SCRAM/s)
})

test('a link that forwards is expected to have WRITE at the source, and is reported without it', async () => {
  const fixture = await mirroring()
  fixture.cluster.deniesWithoutAcl = true
  const enable = [{ name: FORWARDING_KEY, operation: 'SET' as const, value: 'true' }]
  await fixture.engine.alterLinkConfigs('west', enable, { validateOnly: false })
  fixture.source.acls = { kind: 'acls', acls: [{ ...allowEveryone('orders'), principal: 'User:link', operation: 4 }] }
  Object.assign(fixture.source.admin, { users: ['link'], ownUsers: ['link'] })
  await run(fixture, 12)
  const granted = await report(fixture, { strict: true })
  deepEqual([granted.ready, granted.of('acls')], [true, ''])
  fixture.source.unwritable.add('orders')
  match((await report(fixture)).of('forwarding'), /^WARNING orders: The source rejects forwarded records. Grant/)
})

test('a promote waits for a conflict that would rewind a group, but not for a group that has moved here', async () => {
  const fixture = await mirroring()
  commitAtSource(fixture, 'late', { 'orders/0': 1 })
  commitAtSource(fixture, 'moved', { 'orders/0': 1 })
  await round(fixture)
  commitAtSource(fixture, 'late', { 'orders/0': 5 })
  await round(fixture)
  // The late commit repeats the offset that the link replaced.
  fixture.cluster.commit('late', [{ topic: 'orders', partition: 0, offset: 1, metadata: '' }])
  fixture.cluster.commit('moved', [{ topic: 'orders', partition: 0, offset: 8, metadata: '' }])
  match((await report(fixture)).of('groups'), /^FAILED late: .*rewound from 5 to 1 in orders-0/)
  match((await act(fixture, 'promote'))[0]?.partitions[0]?.waitingFor ?? '', /"late" would be rewound/)
  await run(fixture, 3)
  equal(status(fixture), 'PENDING_STOPPED')
  await fixture.engine.adoptGroup('west', 'late')
  await run(fixture, 2)
  deepEqual(
    [status(fixture), here(fixture, 'late'), here(fixture, 'moved')],
    ['STOPPED', { 'orders/0': 5 }, { 'orders/0': 8 }],
  )
})

const commit = ({ cluster }: PeerCluster, offset: number) =>
  cluster.commit('billing', [{ topic: 'orders', partition: 0, offset, metadata: '', leaderEpoch: 1 }])

async function reversedPeers(): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  await fixture.start(syncing)
  fixture.east.cluster.addTopic('orders', 1)
  fixture.east.write('orders', batchAt(0, 1000))
  commit(fixture.east, 90)
  await fixture.west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  await responded(fixture, runAction(fixture.west, 'reverse-and-start-mirror'))
  await fixture.pass(6000)
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
  return fixture
}

// The reverse back once succeeded with offset 100, which the other side then copied over its 500.
test('a reverse is refused while a running consumer at the old source would rewind a group', async () => {
  const fixture = await reversedPeers()
  const { east, west } = fixture
  commit(east, 100)
  commit(west, 500)
  const group = east.cluster.groups.get('billing')
  ok(group)
  group.hasMembers = true
  for (const validateOnly of [true, false]) {
    const row = await responded(fixture, runAction(east, 'reverse-and-start-mirror', { validateOnly }))
    match(row?.errorMessage ?? '', /"billing" would be rewound from 500 to 100.*lockstep group adopt billing/)
  }
  group.hasMembers = false
  await responded(fixture, runAction(east, 'reverse-and-start-mirror'))
  await fixture.pass(40_000)
  deepEqual(states(fixture), ['ACTIVE', 'STOPPED'])
  deepEqual(
    [east, west].map(({ cluster }) => cluster.groups.get('billing')?.offsets.get('orders/0')?.offset),
    [500, 500],
  )
})

test('a reverse leaves the source writable while one of its group coordinators is offline', async () => {
  const fixture = await reversedPeers()
  fixture.west.asSource.offlineGroups.add('unseen')
  const row = await responded(fixture, runAction(fixture.east, 'reverse-and-start-mirror'))
  match(row?.errorMessage ?? '', /cannot be reversed: .*coordinator is offline/)
  await fixture.pass(3000)
  deepEqual(writable(fixture), [true, false])
})

test('a blocker of the handover fails the check only if it lasts', async () => {
  const fixture = new EngineFixture()
  fixture.cluster.fence.override(new Map([['retention.ms', '-1']]))
  await mirroring(syncing, fixture)
  const { blockers } = fixture.cluster.fence
  blockers.set(0, 'the log is being filled')
  match((await report(fixture)).of('mirrors'), /^FAILED orders: A promote would wait: the log is being filled/m)
  equal((await report(fixture, {}, tick => tick === 6 && blockers.clear())).of('mirrors'), '')
})

/** The last run of every sync task has failed, and the next one is 5 seconds away. */
async function afterFailedSyncs(): Promise<EngineFixture> {
  const fixture = await mirroring()
  commitAtSource(fixture, 'known', { 'orders/0': 1 })
  await round(fixture)
  fixture.source.requestFailure = { failure: 'tcp', message: 'the tunnel was closed' }
  await round(fixture)
  fixture.source.requestFailure = undefined
  return fixture
}

test('the errors of an outage that has just ended do not fail the check', async () => {
  const fixture = await afterFailedSyncs()
  await fixture.source.deliver()
  const { ready, of } = await report(fixture)
  deepEqual([of('mirrors'), ready], ['', true])
})

test('the error of a sync task stands while its next run has no response', async () => {
  const fixture = await afterFailedSyncs()
  fixture.source.configSilence = new Promise(() => {})
  const { ready, of } = await report(fixture)
  equal(ready, false)
  match(of('mirrors'), /^FAILED TopicConfigsSync: the tunnel was closed$/m)
})

test('a group passes the check as soon as its members have left the destination', async () => {
  const fixture = await mirroring()
  commitAtSource(fixture, 'early', { 'orders/0': 1 })
  await round(fixture)
  const group = fixture.cluster.groups.get('early')
  ok(group)
  group.hasMembers = true
  commitAtSource(fixture, 'early', { 'orders/0': 2 })
  await round(fixture)
  match((await report(fixture)).of('groups'), /^FAILED early: .*has members at the destination/m)
  group.hasMembers = false
  await fixture.mirrorAll()
  const { ready, of } = await report(fixture)
  equal(ready, true, of('groups'))
})

test('the check waits for a mirror that is about to fetch again', async () => {
  const fixture = await mirroring()
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await run(fixture, 15)
  fixture.source.failure = undefined
  const afterOutage = await report(fixture)
  deepEqual([afterOutage.of('mirrors', 'lag'), afterOutage.ready], ['', true])
  const changes = [{ name: 'socket.connection.setup.timeout.ms', value: '12000', operation: 'SET' }] as const
  await fixture.engine.alterLinkConfigs('west', changes, { validateOnly: false })
  const afterReconnect = await report(fixture)
  deepEqual([afterReconnect.of('mirrors', 'lag'), afterReconnect.ready], ['', true])
})

for (const [fault, cause, expected] of [
  ['may not be read', ({ source }) => source.withoutRead.add('orders'), /may no longer read source topic "orders"/],
  ['was recreated', ({ source }) => source.addTopic('orders', 2), /"orders" was deleted and recreated/],
] satisfies [string, (fixture: EngineFixture) => unknown, RegExp][])
  test(`a source topic that ${fault} fails the check, whatever lag is allowed`, async () => {
    const fixture = await mirroring()
    cause(fixture)
    const { ready, of } = await report(fixture, { maxLagMs: 600_000 })
    equal(ready, false)
    match(of('mirrors'), expected)
  })

test('the lag check does not pass while the source is frozen', async () => {
  const fixture = await mirroring()
  equal((await report(fixture)).of('lag'), '')
  fixture.source.silence = new Promise(() => {})
  match((await report(fixture)).of('lag'), /^(FAILED|WARNING) /)
})

const SILENT = /the source has not responded for 10 s/

/** Freezes the source while `work` runs, which must end within 15 s of the manual clock. */
async function whileFrozen<T>(fixture: EngineFixture, work: () => Promise<T>): Promise<T> {
  const thaw = Promise.withResolvers<void>()
  fixture.source.frozen = thaw.promise
  const startMs = fixture.clock.monotonicMs()
  try {
    return await during(fixture, work())
  } finally {
    const waitedMs = fixture.clock.monotonicMs() - startMs
    fixture.source.frozen = undefined
    thaw.resolve()
    ok(waitedMs >= 10_000 && waitedMs <= 15_000, `${waitedMs} ms`)
  }
}

test('the report of a frozen source fails within 15 s, names it, and passes no check that needs it', async () => {
  for (const chosen of [selection, { names: ['orders'] }]) {
    const fixture = await mirroring({ ...syncing, [FORWARDING_KEY]: 'true' })
    const request = { selection: chosen, blockWrites: true }
    const { ready, checks } = await whileFrozen(fixture, () => fixture.engine.cutovers.check('west', request))
    equal(ready, false)
    const others = checks.filter(({ findings }) => !SILENT.test(findings[0]?.message ?? ''))
    // A selection by name cannot leave a topic out.
    deepEqual(
      others.map(({ name }) => name),
      'names' in chosen ? ['topics'] : [],
    )
    equal(SILENT.test((await report(fixture)).of('mirrors', 'lag')), false)
    await fixture.engine.stop()
  }
})

test('a promote, its dry run and a new mirror are refused within 15 s if the source is frozen', async () => {
  for (const validateOnly of [true, false]) {
    const fixture = await mirroring()
    const { engine, source } = fixture
    const [row] = await whileFrozen(fixture, () => engine.alterMirrors('west', 'promote', { selection, validateOnly }))
    match(String(row?.errorMessage), SILENT)
    source.addTopic('payments', 1)
    await run(fixture, 2)
    await rejects(
      whileFrozen(fixture, () => engine.createMirror('west', mirrorRequest('payments'), { validateOnly })),
      SILENT,
    )
    await run(fixture, 2)
    deepEqual([status(fixture), fixture.cluster.topicNamed('payments')], ['ACTIVE', undefined])
    await engine.stop()
  }
})

test('a source whose every request takes longer than the limit on silence is not cut off', async () => {
  const fixture = await mirroring()
  const line = { roundTripMs: 0 }
  makeDistant(fixture.source, fixture.clock, line)
  await fixture.start()
  await fixture.mirrorAll()
  line.roundTripMs = 11_000
  const request = { selection, validateOnly: true }
  const [row] = await during(fixture, fixture.engine.alterMirrors('west', 'promote', request))
  deepEqual([row?.errorMessage, textsOf(row?.warnings).filter(text => /could not be listed/.test(text))], [null, []])
})

const EITHER = /Grant the link's principal \w+ on .*, or remove a DENY ACL that overrides the grant/
const denyAll = { ...denyWrites('ord'), patternType: 4, operation: 2, principal: 'User:link' }
const denials: [string, 'READ' | 'WRITE', AclBinding[], RegExp][] = [
  ['a read-only topic', 'WRITE', [denyWrites('orders')], /remove .*: DENY WRITE for User:\* from \* on TOPIC 'orders'/],
  [
    "a prefixed DENY for the link's user",
    'READ',
    [denyAll],
    /remove .*: DENY ALL for User:link from \* on TOPIC 'ord'/,
  ],
  ['a DENY of another operation', 'READ', [denyWrites('orders')], EITHER],
  [
    'a DENY for another user or one host',
    'WRITE',
    [
      { ...denyAll, principal: 'User:app' },
      { ...denyAll, host: '10.0.0.1' },
    ],
    EITHER,
  ],
  ['ACLs that the link cannot see', 'WRITE', [], EITHER],
]

for (const [cause, operation, acls, advice] of denials)
  test(`the advice for a denied ${operation} fits ${cause}`, async () => {
    const forwards = { [FORWARDING_KEY]: 'true' }
    const fixture = await mirroring({ ...syncing, ...forwards })
    const { source, engine } = fixture
    const refused = () => {
      throw new SourceError('authorization', 'the link may not describe ACLs')
    }
    const denied = operation === 'READ' ? source.withoutRead : source.unwritable
    denied.add('orders')
    source.admin.ownUsers = ['link']
    Object.defineProperty(source, 'acls', { get: acls.length > 0 ? () => ({ kind: 'acls', acls }) : refused })
    const preflight = await engine.preflightLink(linkRequest('new', forwards))
    const texts = [
      (await report(fixture)).of('mirrors', 'forwarding'),
      preflight.find(({ subject }) => subject === `${operation}_TOPICS`)?.hint,
    ]
    if (operation === 'READ') {
      const { conditions } = await engine.topics.explain('west', { sourceTopic: 'orders' })
      texts.push(conditions.find(({ name }) => name === 'SOURCE_TOPIC_READABLE')?.hint ?? undefined)
    }
    for (const text of texts) {
      match(String(text), advice)
      equal(String(text).includes('Grant'), advice === EITHER, String(text))
    }
  })

test('a lockout stops a cutover before it blocks writes, unless the operator accepts it', async () => {
  const fixture = await mirroring()
  fixture.cluster.deniesWithoutAcl = true
  commitAtSource(fixture, 'billing', { 'orders/0': 10 })
  const request = { selection, blockWrites: true, sourceAllowsEveryone: true, quietPeriodMs: 1000 }
  await rejects(during(fixture, fixture.engine.cutovers.begin('west', request)), /need no ACL .* topic orders/)
  deepEqual(fixture.source.admin.acls, [])
  match((await report(fixture, request)).of('acls'), /^FAILED topics: .*\n\w+ groups: .* the group billing,/)
  await during(fixture, fixture.engine.cutovers.begin('west', { ...request, allowLockout: true }))
  await run(fixture, 4)
  equal(status(fixture), 'STOPPED')
})

test("a link's property accepts a lockout for the requests that do not decide that", async () => {
  const fixture = await mirroring()
  fixture.cluster.deniesWithoutAcl = true
  const request = { selection, sourceAllowsEveryone: true, strict: true, quietPeriodMs: 1000 }
  await rejects(during(fixture, fixture.engine.cutovers.begin('west', request)), /--allow-lockout/)
  const allow = [{ name: 'cutover.allow.lockout', operation: 'SET' as const, value: 'true' }]
  await fixture.engine.alterLinkConfigs('west', allow, { validateOnly: false })
  await run(fixture, 2)
  match((await report(fixture, request)).of('acls'), /^INFO topics: Clients need no ACL/)
  match((await report(fixture, { ...request, allowLockout: false })).of('acls'), /^FAILED topics: /)
  await during(fixture, fixture.engine.cutovers.begin('west', request))
  await run(fixture, 4)
  equal(status(fixture), 'STOPPED')
})

test("neither the write block nor the fence's ACLs count as access", async () => {
  const fixture = new EngineFixture()
  fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  await mirroring(syncing, fixture)
  const both = [allowEveryone('orders'), denyWrites('orders')]
  fixture.cluster.acls = { kind: 'acls', acls: both }
  fixture.source.acls = { kind: 'acls', acls: [...both, ...both.map(markerOf)] }
  equal((await report(fixture, { sourceAllowsEveryone: true })).of('acls'), '')
  // With another ACL, the topic is no longer open once the fence has gone.
  fixture.cluster.acls = {
    kind: 'acls',
    acls: [...both, { ...allowEveryone('orders'), principal: 'User:ui', operation: 8 }],
  }
  match((await report(fixture, { sourceAllowsEveryone: true })).of('acls'), /^FAILED topics: /)
})

test('access at a source that is down is unknown', async () => {
  const fixture = await mirroring()
  fixture.source.failure = { failure: 'tcp', message: 'refused' }
  match((await report(fixture)).of('acls'), /^WARNING source: Who may use the source is unknown.*refused\.$/)
})

test('a link that is no super user, and reads a topic without an ACL, shows that the source is open', async () => {
  const fixture = await mirroring()
  const { source } = fixture
  fixture.cluster.deniesWithoutAcl = true
  source.admin.ownUsers = ['link']
  const statusNow = async () => (await report(fixture)).of('acls').split(' ')[0]
  equal(await statusNow(), 'FAILED', 'the source has no ACLs')
  source.acls = { kind: 'acls', acls: [allowEveryone('audit')] }
  equal(await statusNow(), 'WARNING', 'the link may be a super user')
  source.admin.hasAlter = false
  equal(await statusNow(), 'FAILED')
  source.admin.hasAlter = true
  source.acls = { kind: 'acls', acls: [{ ...allowEveryone('audit'), principal: 'User:link', operation: 3 }] }
  equal(await statusNow(), 'FAILED')
  equal((await report(fixture, { sourceAllowsEveryone: false })).of('acls'), '')
  source.unreadable.add('orders')
  equal(await statusNow(), 'WARNING', 'the source denies the topic')
})

test("a mirror that has caught up on another node since that node's last report passes the lag check", async t => {
  const nodes = new TwoNodes()
  await nodes.start()
  t.after(() => nodes.stop())
  const engine = nodes.engines[1]
  await engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: false })
  const remote = nodes.source.addTopic('orders', 2).partitions[1]
  ok(remote)
  remote.batchesMax = 1
  for (let offset = 0; offset < 5; offset++) remote.append(batchAt(offset, 1))
  await engine.createMirror('west', mirrorRequest('orders'))
  await nodes.mirrorAll()
  await nodes.advance(2000)
  await nodes.mirrorAll()
  equal(engine.describeMirror('west', 'orders').lagMs, null)
  const [{ checks }] = await Promise.all([engine.cutovers.check('west', { selection }), nodes.advance(10_000)])
  equal(checks.find(({ name }) => name === 'lag')?.status, 'PASSED')
})
