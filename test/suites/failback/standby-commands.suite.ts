/** `status`, `failover`, `switchover` and `failback` through one context, between two standalone nodes. */
import { deepEqual, doesNotMatch, equal, match, notEqual, ok } from 'node:assert/strict'
import { globSync } from 'node:fs'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { fakeTerminal } from '../../../src/cli/fakes/fake-terminal.ts'
import { Program } from '../../../src/cli/program.ts'
import { eventually } from '../../support/eventually.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import {
  administer,
  createTopic,
  fill,
  openTransaction,
  type Peer,
  type PeersFixture,
  startPeersFixture,
  valuesOf,
  visibleIn,
} from '../../support/scenarios/peers-fixture.ts'

const TOPICS = ['audit', 'clicks', 'invoices', 'orders', 'payments']
const everything = (key: string) =>
  JSON.stringify({ [key]: [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }] })
let fixture: PeersFixture
let home: string

async function lockstep(line: string, { answer }: { answer?: string } = {}) {
  const terminal = fakeTerminal({ answer, columns: 80 })
  const code = await new Program({ terminal, env: { HOME: home } }, '0').run(line.split(' '))
  const { out, err } = terminal.written
  return {
    code,
    out,
    err,
    asked: terminal.asked.join('\n').replace(/\s+/g, ' '),
    all: `${out}\n${err}`.replace(/\s+/g, ' '),
  }
}

async function json(line: string, expectedCode = 0) {
  const { code, out, all } = await lockstep(`${line} -o json`)
  equal(code, expectedCode, all)
  return JSON.parse(out)
}

const codesOf = async (): Promise<string[]> =>
  (await json('status', 3)).links[0].causes.map(({ code }: { code: string }) => code)

const protectedBy = (standby: string) =>
  eventually(async () => {
    const [{ protection, directions }] = (await json('status')).links
    deepEqual([protection, directions.length], ['PROTECTED', 1])
    deepEqual([directions[0].standby.name, directions[0].mirror_count], [standby, TOPICS.length])
  })

async function assertEqualCopies(): Promise<void> {
  for (const topic of TOPICS)
    await eventually(async () => deepEqual(await valuesOf(fixture.east, topic), await valuesOf(fixture.west, topic)))
}

const commit = (peer: Peer, offset: number) =>
  administer(peer, admin =>
    admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions: [{ partition: 0, offset: String(offset) }] }),
  )

const committedAt = async (peer: Peer): Promise<number> => {
  const [topic] = await administer(peer, admin => admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] }))
  return Number(topic?.partitions.find(({ partition }) => partition === 0)?.offset)
}

before(async () => {
  home = await mkdtemp(join(tmpdir(), 'lockstep-standby-'))
  fixture = await startPeersFixture({
    'metadata.max.age.ms': '1000',
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.sync.ms': '1000',
    'consumer.offset.group.filters': everything('groupFilters'),
  })
  const { east, west } = fixture
  await lockstep(`context create west --url ${west.node.rest.origin}`)
  await lockstep(`context create east --url ${east.node.rest.origin} --peer west`)
  for (const topic of TOPICS) await createTopic(east, topic, 2)
  await fill(east, 'orders', 'first')
  await commit(east, 4)
})
after(async () => {
  await fixture?.close()
  await rm(home, { recursive: true })
})

test('the status of a new link does not call its second half missing', async () => {
  const { east, west } = fixture
  const halfAt = ({ node }: Peer, { node: { bootstrap, clusterId } }: Peer) =>
    MirrorLink.createSide(node, 'new', { bootstrap, clusterId, configs: {} })
  await halfAt(west, east)
  await eventually(async () =>
    match(JSON.stringify(await west.node.rest.call('GET', '/links/new?include_tasks=true')), /has no link named/),
  )
  await halfAt(east, west)
  doesNotMatch((await lockstep('status --link new')).all, /has no link named/)
  for (const side of ['east', 'west']) equal((await lockstep(`link delete new --force --context ${side}`)).code, 0)
})

test('a link without mirrors protects nothing, and a standby does, through either context', async () => {
  deepEqual(await codesOf(), ['NO_STANDBY'])
  equal((await lockstep('failover --force')).code, 1)
  equal((await lockstep('failback --force')).code, 1)
  for (const topic of TOPICS) await fixture.west.link.mirror(topic)
  await protectedBy('west')
  const [ofEast, ofWest] = [await lockstep('status'), await lockstep('status --context west')]
  for (const { out } of [ofEast, ofWest]) match(out, /Protected +YES\nPrimary +"east".*\nStandby +"west".*5 mirrors/)
  match((await lockstep('drill')).all, /5 of 5 mirrors healthy/)
})

test("the primary's nodes alone cannot call it protected", async () => {
  const { links } = await json(`status --url ${fixture.east.node.rest.origin}`, 3)
  deepEqual([links[0].protection, links[0].causes[0].code], ['UNKNOWN', 'STANDBY_UNKNOWN'])
})

test('paused mirrors are one cause, and a switchover does not start beside them', async () => {
  await fixture.west.link.must('pause', TOPICS)
  deepEqual(await codesOf(), ['PAUSED'])
  match((await lockstep('status')).all, /5 mirrors paused.*lockstep mirror resume.*Add --context west/)
  const { code, all } = await lockstep('switchover --force --to west --timeout 10s')
  equal(code, 3, all)
  equal((await lockstep('mirror resume --pattern .* --context west')).code, 0)
  await protectedBy('west')
})

test('an existing link can be checked by its name', async () => {
  match((await lockstep('link preflight twin')).all, /PEER_LINK.*PASSED.*The link has passed its checks/)
})

test('no change runs without a consent, and a script must name the new primary', async () => {
  for (const line of ['failover', 'switchover', 'failback', 'switchover --force', 'switchover --force --to north'])
    equal((await lockstep(line)).code, 2, line)
  const declined = await lockstep('failover', { answer: 'n' })
  deepEqual([declined.code, declined.asked.includes(`"west" (cluster ${fixture.west.node.clusterId})`)], [1, true])
  match(declined.err.replace(/\s+/g, ' '), /^Warning: .*lockstep switchover instead/)
  equal((await json('switchover --dry-run')).result, 'DRY_RUN')
  await protectedBy('west')
})

test('a switchover replaces a commit at the standby, and a repeated one does not switch back', async () => {
  const { east, west } = fixture
  await eventually(async () => equal(await committedAt(west), 4))
  await commit(west, 9)
  await eventually(async () => deepEqual(await codesOf(), ['CONFLICT']))
  match((await lockstep('status')).all, /1 group not synced.*lockstep group adopt billing --link twin/)
  const { result, topics } = await json('switchover --force --to west')
  deepEqual([result, topics.toSorted(), await committedAt(west)], ['COMPLETED', TOPICS, 4])
  equal((await json('status')).protection, 'PROTECTED')
  equal((await json('switchover --force --to west')).result, 'UNCHANGED')
  await fill(west, 'orders', 'second')
  await protectedBy('east')
  const back = await lockstep('switchover', { answer: 'y' })
  equal(back.code, 0, back.all)
  match(back.all, /change their address to "east".*This one switches back/)
  await fill(east, 'payments', 'third')
  await protectedBy('west')
  await assertEqualCopies()
})

test("an old report at the primary does not pass for a failover while the standby's nodes are down", async () => {
  await fixture.west.node.stop()
  ok((await lockstep('failover --force')).code > 0)
  ok((await json('status', 3)).protection !== 'PROTECTED')
  await fixture.west.node.start()
  await protectedBy('west')
})

/** Loses the primary with records that only it has, and brings it back as the standby. */
async function disasterAndReturn([lostName, keptName]: readonly ['east' | 'west', 'east' | 'west']): Promise<void> {
  const [lost, kept] = [fixture[lostName], fixture[keptName]]
  await kept.link.must('pause', ['orders'])
  await fill(lost, 'orders', `stranded-in-${lostName}`)
  const stranded = (await valuesOf(lost, 'orders')).filter(value => value.startsWith(`stranded-in-${lostName}`))
  await lost.node.kill()
  await kept.link.must('resume', ['orders'])
  // The link's probe and each mirror notice the outage by themselves, and the resumed mirror does so last.
  await eventually(async () => notEqual((await kept.link.describeLink()).link_error, 'NO_ERROR'))
  const status = await eventually(async () => {
    const result = await lockstep('status')
    match(result.all, /5 mirrors cannot reach the source.*lockstep failover/)
    return result
  })
  deepEqual(await codesOf(), ['SOURCE_UNAVAILABLE'])
  ok(status.out.split('\n').length <= 24, status.out)

  const failedOver = await lockstep('failover', { answer: 'y' })
  equal(failedOver.code, 0, failedOver.all)
  match(failedOver.all, new RegExp(`Would fail over 5 of 5 .*Failed over 5 of 5 topics to "${keptName}"`))
  doesNotMatch(failedOver.err, /Warning/)
  const again = await json('failover --force')
  deepEqual([again.result, again.cluster_id, again.topics.length], ['COMPLETED', kept.node.clusterId, TOPICS.length])
  await fill(kept, 'orders', `after-${lostName}`)
  match((await lockstep('status')).all, new RegExp(`Protected NO Primary "${keptName}".*lockstep failback`))
  for (const command of ['failback --force', `switchover --force --to ${lostName}`]) {
    const early = await lockstep(command)
    equal(early.code, 4)
    match(early.all, new RegExp(`Hint: start the Lockstep nodes of "${lostName}"`))
  }

  await lost.node.start()
  await eventually(async () => deepEqual(await codesOf(), ['NO_STANDBY']))
  equal((await lockstep(`switchover --force --to ${lostName}`)).code, 3)
  equal((await lockstep(`failover --force --to ${lostName}`)).code, 1)
  // The likeliest mistake would export and delete what the new primary has accepted since the failover.
  equal((await lockstep(`failback --force --url ${kept.node.rest.origin}`)).code, 2)
  const dryRun = await eventually(() => json('failback --dry-run'))
  deepEqual([dryRun.cluster_id, dryRun.topics.length], [lost.node.clusterId, TOPICS.length])
  const done = await json(`failback --force --export-dir ${join(home, 'stranded')}`)
  deepEqual([done.result, done.status.directions[0].standby.name], ['COMPLETED', lostName])
  const files = globSync(join(lost.node.dataDirectory, '..', '**/orders-*-*/*/*.log'))
  const exported = visibleIn(await Promise.all(files.map(file => readFile(file)))).map(({ value }) => value)
  deepEqual(exported.toSorted(), stranded.toSorted())
  deepEqual((await json('failback --force')).topics, [])
  await protectedBy(lostName)
  await assertEqualCopies()
  ok((await valuesOf(lost, 'orders')).includes(`after-${lostName} 0 1`))
}

test('a lost primary is one cause, and returns as the standby', () => disasterAndReturn(['east', 'west']))

test('after a second disaster both clusters have failed over, and the later one stays the primary', () =>
  disasterAndReturn(['west', 'east']))

test('after a test failover, a failback does not fence the cluster that the clients still use', async () => {
  await json('failover --force')
  match((await lockstep('failback --force')).all, /nothing was changed\. "east" .* still responded during the failover/)
  await fill(fixture.east, 'orders', 'never-left')
  const { code, all } = await eventually(async () => {
    match((await lockstep('failback --dry-run')).all, /clients have written to orders on "east"/)
    return await lockstep('failback --force')
  })
  equal(code, 2, all)
  match(all, /have moved, add: --standby east .*only a test, add: --standby west/)
  await fill(fixture.east, 'orders', 'still-accepted')
  await json('failback --force --standby west')
  await protectedBy('west')
  await assertEqualCopies()
  ok((await valuesOf(fixture.west, 'orders')).includes('still-accepted 0 1'))
})

const selectsAll = {
  'auto.create.mirror.topics.enable': 'true',
  'auto.create.mirror.topics.filters': everything('topicFilters'),
  'auto.create.mirror.topics.interval.ms': '3600000',
  // The rounds of recovery points would find a new topic within a second.
  'consumer.offset.sync.enable': 'false',
}

test('a topic that waits for its mirror needs no action, but a failover would lose it', async () => {
  const { east, west } = fixture
  for (const { link } of [east, west]) await link.alter(selectsAll)
  const lostNow = async (): Promise<string> => (await json('status')).links[0].directions[0].lost
  // The change of the link runs the auto-creation once, and that run may find the first topic.
  let count = 0
  await eventually(async () => {
    await createTopic(east, `new-${++count}`, 2)
    match(await lostNow(), new RegExp(`^All records of \\d+ new topics? .*new-${count}`))
  })
  await lockstep('drill')
  await eventually(async () => match(await lostNow(), /^Only what the source accepted/))
})

test('a failback mirrors the topics of the outage, and passes over those that were deleted', async () => {
  const { east, west } = fixture
  await east.node.kill()
  await json('failover --force')
  await createTopic(west, 'of-outage', 2)
  await fill(west, 'of-outage', 'only-west')
  await administer(west, admin => admin.deleteTopics({ topics: ['clicks'] }))
  await east.node.start()
  const done = await json(`failback --force --export-dir ${join(home, 'stranded')}`)
  deepEqual([done.result, done.status.directions[0].standby.name], ['COMPLETED', 'east'])
  await eventually(async () => deepEqual(await valuesOf(east, 'of-outage'), await valuesOf(west, 'of-outage')))
  ok((await administer(east, admin => admin.listTopics())).includes('clicks'))
})

test('if the old primary is lost in a switchover, a failover says that the new one is writable', async () => {
  const { east, west } = fixture
  const open = await openTransaction(west, 'orders', 'holds-the-switch')
  const switching = lockstep('switchover --force --to east')
  await west.link.waitForStatus('orders', 'PENDING_MIRROR')
  await west.link.alter({ 'cluster.link.paused': 'true' })
  await open.transaction.commit().finally(open.close)
  await east.link.waitForStatus('orders', 'STOPPED')
  await west.node.kill()
  await eventually(async () => match((await lockstep('failover --force')).all, /switchover has already made "east"/))
  await west.node.start()
  await west.link.alter({ 'cluster.link.paused': 'false' })
  const { code, all } = await switching
  equal(code, 0, all)
})
