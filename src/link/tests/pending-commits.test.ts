/**
 * A transaction's commit returns before its marker reaches `__consumer_offsets`. A final sync that copied the commit
 * before it made an exactly-once job produce its last outputs twice.
 */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import type { EngineFixture } from '../fakes/engine-fixture.ts'
import { commitAtSource, here, mirroring, round } from '../fakes/groups-fixture.ts'

/** Group `job` has committed 5, and a later commit waits for its marker. */
async function pending(t: TestContext): Promise<EngineFixture> {
  const fixture = await mirroring()
  t.after(() => fixture.engine.stop())
  commitAtSource(fixture, 'job', { 'orders/0': 5 })
  fixture.source.pendingCommits?.set('job', ['orders/0'])
  await round(fixture)
  return fixture
}

function writeMarker(fixture: EngineFixture, group = 'job'): void {
  commitAtSource(fixture, group, { 'orders/0': 9 })
  fixture.source.pendingCommits?.delete(group)
}

async function pass(fixture: EngineFixture, durationMs: number): Promise<void> {
  for (let ms = 0; ms < durationMs; ms += 50) {
    await fixture.mirrorAll(1)
    await fixture.clock.advance(50)
  }
}

async function alter(fixture: EngineFixture, action: MirrorAction, validateOnly = false) {
  const rows = fixture.engine.alterMirrors('west', action, { selection: { pattern: '.*' }, validateOnly })
  await pass(fixture, 1000)
  const [row] = await rows
  ok(row)
  equal(row.errorMessage, null)
  return row
}

const status = (fixture: EngineFixture) => fixture.engine.listMirrors({ link: 'west', status: undefined })[0]?.status

test('a periodic sync copies the last stable commit, and a promote waits for the marker', async t => {
  const fixture = await pending(t)
  deepEqual([here(fixture, 'job'), fixture.engine.listGroupOffsets('west')[0]?.state], [{ 'orders/0': 5 }, 'SYNCED'])
  const { warnings } = await alter(fixture, 'promote', true)
  match(textsOf(warnings).join(), /waits for group job: its last commit in orders-0 belongs to a transaction.*abort/)
  await alter(fixture, 'promote')
  await pass(fixture, 3000)
  equal(status(fixture), 'PENDING_STOPPED')
  writeMarker(fixture)
  await pass(fixture, 2000)
  deepEqual([status(fixture), here(fixture, 'job')], ['STOPPED', { 'orders/0': 9 }])
})

for (const others of [0, 30_000])
  test(`a promote waits for a group's first commit among ${others} other groups`, async t => {
    const fixture = await pending(t)
    fixture.source.groups.set('job', new Map())
    for (let index = 0; index < others; index++) commitAtSource(fixture, `other-${index}`, { 'clicks/0': 1 })
    const { warnings } = await alter(fixture, 'promote', true)
    match(textsOf(warnings).join(), /waits for group job/)
  })

test('a failover waits briefly for the marker', async t => {
  const fixture = await pending(t)
  fixture.clock.after(200, () => writeMarker(fixture))
  const { groupOffsets } = await alter(fixture, 'failover')
  deepEqual([groupOffsets?.map(({ state }) => state), here(fixture, 'job')], [['SYNCED'], { 'orders/0': 9 }])
})

test('a failover that cannot wait syncs the last stable commit, and names the groups', async t => {
  const fixture = await pending(t)
  commitAtSource(fixture, 'job', { 'orders/0': 7 })
  commitAtSource(fixture, 'plain', { 'orders/0': 2 })
  commitAtSource(fixture, 'new', {})
  fixture.source.pendingCommits?.set('new', ['orders/1'])
  for (const validateOnly of [true, false]) {
    const { warnings } = await alter(fixture, 'failover', validateOnly)
    match(textsOf(warnings).join(), /may repeat their last transaction.*: job, new\./)
  }
  deepEqual([here(fixture, 'job'), here(fixture, 'plain')], [{ 'orders/0': 7 }, { 'orders/0': 2 }])
})

test('a group does not move before its marker', async t => {
  const fixture = await pending(t)
  const refused = rejects(fixture.engine.moveGroup('west', 'job'), { code: 'GROUP_NOT_READY', message: /transaction/ })
  await pass(fixture, 1000)
  await refused
  writeMarker(fixture)
  await fixture.engine.moveGroup('west', 'job')
  deepEqual(here(fixture, 'job'), { 'orders/0': 9 })
})

test('a promote warns of a source that cannot report pending commits, and completes', async t => {
  const fixture = await pending(t)
  fixture.source.pendingCommits = undefined
  match(textsOf((await alter(fixture, 'promote')).warnings).join(), /before Kafka 2\.5/)
  await pass(fixture, 2000)
  equal(status(fixture), 'STOPPED')
})

test('at a source that cannot report pending commits, a strict cutover is ready once its groups have stopped', async t => {
  const fixture = await pending(t)
  fixture.source.pendingCommits = undefined
  const check = async () => {
    await fixture.mirrorAll()
    const checking = fixture.engine.cutovers.check('west', { selection: { pattern: '.*' }, strict: true })
    const [{ ready, checks }] = await Promise.all([checking, fixture.clock.advance(7000)])
    const unknown = checks.flatMap(({ findings }) => findings).find(({ code }) => code === 'GROUP_COMMITS_UNKNOWN')
    return [ready, unknown?.status]
  }
  writeMarker(fixture)
  deepEqual(await check(), [false, 'WARNING'])
  await pass(fixture, 60_000)
  deepEqual(await check(), [true, 'INFO'])
})
