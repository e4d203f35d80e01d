/** A share group with `share.isolation.level=read_committed` was SYNCED without that config, and read aborted records. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { LinkConfigs } from '../config/link-configs.ts'
import type { EngineFixture } from '../fakes/engine-fixture.ts'
import { commitAtSource, here, mirroring, round, syncing } from '../fakes/groups-fixture.ts'
import { readGroupConfigs } from '../operations/comparison/read-group-configs.ts'

const ISOLATION = 'share.isolation.level'
const SESSION = 'share.session.timeout.ms'
const committed = { [ISOLATION]: 'read_committed' }

async function started(t: TestContext, configs: Record<string, string> = syncing) {
  const fixture = await mirroring(configs)
  t.after(() => fixture.engine.stop())
  fixture.source.shareGroups?.set('workers', new Map([['orders/0', 5]]))
  const [there, local] = [fixture.source.groupConfigs, fixture.cluster.groupConfigs]
  there.overrides.set('workers', committed)
  return { fixture, there, local }
}

function rowOf(fixture: EngineFixture): string {
  const [row] = fixture.engine.listGroupOffsets('west')
  return `${row?.state}: ${row?.reason}`
}

test('configs are set under the prefixed id before the offsets, and follow changes and deletions', async t => {
  const prefixed = { ...syncing, 'cluster.link.prefix': 'w.', 'consumer.group.prefix.enable': 'true' }
  const { fixture, there, local } = await started(t, prefixed)
  await round(fixture)
  deepEqual([[...local.overrides], rowOf(fixture)], [[['w.workers', committed]], 'SYNCED: null'])
  const { effects } = fixture.process
  ok(effects.indexOf('alter group configs') < effects.indexOf('set share group offsets'))
  for (const next of [{ ...committed, [SESSION]: '50000' }, { [SESSION]: '55000' }, {}]) {
    there.overrides.set('workers', next)
    await round(fixture)
    deepEqual([local.overrides.get('w.workers'), rowOf(fixture)], [next, 'SYNCED: null'])
  }
})

test("a deleted config is restored, and another administrator's value stays until the group is adopted", async t => {
  const { fixture, local } = await started(t)
  await round(fixture)
  local.overrides.delete('workers')
  await round(fixture)
  deepEqual(local.overrides.get('workers'), committed)
  const foreign = { [ISOLATION]: 'read_uncommitted', [SESSION]: '50000' }
  local.overrides.set('workers', foreign)
  await round(fixture)
  deepEqual(local.overrides.get('workers'), foreign)
  match(rowOf(fixture), /^INCOMPLETE: .*read_committed at the source and read_uncommitted at the destination.*Adopt/)
  await rejects(fixture.engine.moveGroup('west', 'workers'), { code: 'GROUP_NOT_MOVABLE', message: /isolation/ })
  await fixture.engine.adoptGroup('west', 'workers')
  await fixture.settle()
  deepEqual([local.overrides.get('workers'), rowOf(fixture)], [committed, 'SYNCED: null'])
})

test('a config that the source deletes while no node runs is deleted too', async t => {
  const { fixture, there, local } = await started(t)
  await round(fixture)
  there.overrides.delete('workers')
  await fixture.start()
  await round(fixture)
  deepEqual(local.overrides.get('workers'), {})
})

test('a group with members here keeps its configs', async t => {
  const { fixture, local } = await started(t)
  fixture.cluster.shareGroups.set('workers', { offsets: new Map(), hasMembers: true })
  await round(fixture)
  equal(local.overrides.size, 0)
})

test('a refused value is reported, and holds up neither the other configs nor a move', async t => {
  const { fixture, there, local } = await started(t)
  there.overrides.set('workers', { ...committed, [SESSION]: '1' })
  local.refusedKeys.add(SESSION)
  await round(fixture)
  deepEqual(local.overrides.get('workers'), committed)
  match(rowOf(fixture), /^SYNCED: .*share.session.timeout.ms is 1 .*refused it: the value is out of range/)
  match((await fixture.engine.moveGroup('west', 'workers')).configWarning ?? '', /out of range/)
})

for (const action of ['promote', 'failover'] as const)
  test(`the final sync of a ${action} copies a config that has just changed`, async t => {
    const { fixture, there, local } = await started(t)
    await round(fixture)
    there.overrides.set('workers', { [SESSION]: '50000' })
    await fixture.engine.alterMirrors('west', action, { selection: { pattern: '.*' }, validateOnly: false })
    await fixture.mirrorAll()
    deepEqual(local.overrides.get('workers'), { [SESSION]: '50000' })
  })

for (const side of ['source', 'cluster'] as const)
  test(`without the permission at the ${side}, offsets are synced and a promote completes`, async t => {
    const { fixture } = await started(t)
    fixture[side].groupConfigs.result = { kind: 'denied' }
    await round(fixture)
    match(rowOf(fixture), /^SYNCED: .*are unknown\. Grant .*Configs on the group/)
    await fixture.engine.alterMirrors('west', 'promote', { selection: { pattern: '.*' }, validateOnly: false })
    await round(fixture)
    equal(fixture.engine.listMirrors({ link: 'west', status: 'STOPPED' }).length, 1)
  })

test('a round at rest reads a bounded number of groups, and fewer while they are refused', async t => {
  const { fixture, there, local } = await started(t)
  fixture.source.shareGroups?.clear()
  for (let index = 0; index < 600; index++) commitAtSource(fixture, `g${index}`, { 'orders/0': 1 })
  const readsOfRound = async (): Promise<number> => {
    there.reads = 0
    await round(fixture)
    return there.reads
  }
  there.result = { kind: 'denied' }
  deepEqual([await readsOfRound(), await readsOfRound(), here(fixture, 'g599')], [600, 5, { 'orders/0': 1 }])
  there.result = undefined
  deepEqual([await readsOfRound(), await readsOfRound(), await readsOfRound()], [5, 600, 250])
  there.overrides.set('g599', { 'consumer.session.timeout.ms': '50000' })
  for (let rounds = 0; rounds < 3; rounds++) await round(fixture)
  deepEqual([...local.overrides.keys()], ['g599'])
})

test('the comparison fails for configs that change the delivered records, and merges equal findings', async t => {
  const { fixture, there, local } = await started(t)
  const compare = async (...groupIds: string[]) => {
    const [source, destination] = [there, local].map(side => ({
      groupConfigs: async (ids: readonly string[]) => side.read(ids),
    }))
    ok(source && destination)
    const configs = new LinkConfigs(new Map())
    const findings = await readGroupConfigs({ source, destination, configs, groupIds, signal: t.signal })
    return findings.map(({ status, subject, message }) => `${status} ${subject}: ${message}`).join('\n')
  }
  there.overrides.set('others', committed).set('tuned', { [SESSION]: '50000', [ISOLATION]: 'read_uncommitted' })
  match(
    await compare('workers', 'others', 'plain'),
    /^FAILED others, workers: .*read_committed at the source and not set[^\n]*$/,
  )
  match(await compare('tuned'), /^WARNING tuned: .*share.session.timeout.ms[^\n]*$/)
  await round(fixture)
  equal(await compare('workers'), '')
  local.result = { kind: 'unsupported' }
  match(await compare('workers', 'plain'), /^FAILED workers: .*need Kafka 4.0[^\n]*$/)
  local.result = { kind: 'denied' }
  match(await compare('workers'), /^WARNING workers: .*AlterConfigs.*not synced share.isolation.level=read_committed/)
  local.result = {
    kind: 'configs',
    overrides: new Map([['streams.num.standby.replicas', '1']]),
    ignored: ['streams.num.standby.replicas'],
  }
  there.overrides.set('words', { 'streams.num.standby.replicas': '1' })
  match(await compare('words'), /^WARNING words: .*stores streams.num.standby.replicas, but ignores/)
})

// The grants of 0.4.0 do not cover group configs, so every strict cutover failed after an upgrade.
for (const side of ['source', 'cluster'] as const)
  test(`configs that the ${side} denies fail a strict cutover only if they may matter`, async t => {
    const { fixture, there } = await started(t)
    there.overrides.clear()
    commitAtSource(fixture, 'billing', { 'orders/0': 1 })
    const report = async (): Promise<string[]> => {
      await round(fixture)
      await fixture.mirrorAll()
      const checking = fixture.engine.cutovers.check('west', { selection: { pattern: '.*' }, strict: true })
      const [{ ready, checks }] = await Promise.all([checking, fixture.clock.advance(7000)])
      const unknown = checks.flatMap(({ findings }) => findings).filter(({ code }) => code === 'GROUP_CONFIGS_UNKNOWN')
      return [ready ? 'ready' : 'not ready', ...unknown.map(({ status, subject }) => `${status} ${subject}`)]
    }
    deepEqual(await report(), ['ready'])
    fixture[side].groupConfigs.result = { kind: 'denied' }
    deepEqual(await report(), ['not ready', 'WARNING workers', 'INFO billing'])
    fixture.source.shareGroups?.clear()
    deepEqual(await report(), ['ready', 'INFO billing'])
    fixture[side].groupConfigs.result = { kind: 'unknown', message: 'timeout' }
    deepEqual(await report(), ['not ready', 'WARNING billing'])
    fixture[side].groupConfigs.result = { kind: 'denied' }
    there.overrides.set('billing', { 'consumer.session.timeout.ms': '50000' })
    deepEqual(await report(), side === 'source' ? ['ready', 'INFO billing'] : ['not ready', 'WARNING billing'])
  })
