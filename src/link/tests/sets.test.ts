/** Actions on many topics: their cost in state writes, the isolation of a bad topic, and units. */

import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { batchAt, EngineFixture, linkRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, here, syncing } from '../fakes/groups-fixture.ts'
import { sampleMirror } from '../fakes/sample-records.ts'
import { syncUnits } from '../tasks/promotion/final-syncs.ts'
import { promotionUnits } from '../tasks/promotion/promotion-units.ts'

const namesOf = (count: number): string[] => Array.from({ length: count }, (_, index) => `t${1000 + index}`)

async function mirroring(names: readonly string[]): Promise<EngineFixture> {
  const fixture = new EngineFixture()
  await fixture.start()
  for (const name of names) fixture.source.addTopic(name, 2).partitions[0]?.append(batchAt(0, 3, { producerId: 9n }))
  const topicFilters = [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }]
  const request = linkRequest('west', {
    ...syncing,
    'auto.create.mirror.topics.enable': 'true',
    'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters }),
  })
  await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
  await fixture.settle()
  return fixture
}

async function run(
  fixture: EngineFixture,
  action: MirrorAction,
  { names, together = false }: { names: string[]; together?: boolean },
): Promise<void> {
  await fixture.engine.alterMirrors('west', action, { selection: { names }, validateOnly: false, together })
  await fixture.clock.advance(1000)
  await fixture.settle()
}

const statuses = (fixture: EngineFixture, names: readonly string[]): string[] =>
  names.map(name => fixture.engine.describeMirror('west', name).status)

const count = (fixture: EngineFixture, effect: string): number =>
  fixture.process.effects.filter(name => name === effect).length

for (const [action, together] of [
  ['promote', false],
  ['promote', true],
  ['failover', false],
] as const)
  test(`auto-create and ${action} (together: ${together}) write as often for 120 topics as for 3`, async () => {
    const costOf = async (names: string[]): Promise<object> => {
      const fixture = await mirroring(names)
      const creating = count(fixture, 'append state')
      await fixture.mirrorAll()
      commitAtSource(fixture, 'all', Object.fromEntries(names.map(name => [`${name}/0`, 2])))
      const before = count(fixture, 'append state')
      await run(fixture, action, { names, together })
      deepStrictEqual(new Set(statuses(fixture, names)), new Set(['STOPPED']))
      strictEqual(Object.keys(here(fixture, 'all')).length, names.length)
      strictEqual(count(fixture, 'commit group offsets'), 1)
      await fixture.engine.stop()
      ok(creating > 0)
      const recordBytes = Math.max(
        ...fixture.cluster.stateRecords.slice(-names.length * 4).map(({ value }) => value?.length ?? 0),
      )
      return { creating, stopping: count(fixture, 'append state') - before, recordBytes }
    }
    deepStrictEqual(await costOf(namesOf(120)), await costOf(namesOf(3)))
  })

test('a topic that lags holds up no other topic of the request', async () => {
  const names = ['a', 'b', 'c']
  const fixture = await mirroring(names)
  await fixture.mirrorAll()
  fixture.source.topics.get('b')?.partitions[0]?.append(batchAt(3, 1))
  await run(fixture, 'promote', { names: [...names, 'missing'] })
  deepStrictEqual(statuses(fixture, names), ['STOPPED', 'PENDING_STOPPED', 'STOPPED'])
  await fixture.engine.stop()
})

test('a failed member blocks its unit after both its neighbours were failed over', async () => {
  const names = ['a', 'b', 'c', 'd']
  const fixture = await mirroring(names)
  await fixture.mirrorAll()
  fixture.source.topics.get('c')?.partitions[0]?.append(batchAt(3, 1).fill(0, 17, 21))
  await run(fixture, 'promote', { names, together: true })
  await fixture.mirrorAll()
  await run(fixture, 'failover', { names: ['b', 'd'] })
  deepStrictEqual(statuses(fixture, names), ['PENDING_STOPPED', 'STOPPED', 'FAILED', 'STOPPED'])
  match(fixture.engine.describeMirror('west', 'a').reason ?? '', /'c'.* is FAILED/)
  await run(fixture, 'failover', { names: ['c'] })
  deepStrictEqual(statuses(fixture, ['a']), ['STOPPED'])
  await fixture.engine.stop()
})

test('a unit that was stored as lists of topics stays a unit', () => {
  const pending = { state: 'PENDING_STOPPED', stopping: undefined } as const
  const records = [
    sampleMirror({ ...pending, mirrorTopic: 'a', together: ['b'] }),
    sampleMirror({ ...pending, mirrorTopic: 'b', together: ['a'] }),
  ]
  deepStrictEqual(promotionUnits(records), [{ records, blockedBy: undefined }])
})

test('an error of the final sync blocks the topic that it names, or all topics if it names none', async () => {
  const units = ['a', 'b'].map(name => [sampleMirror({ mirrorTopic: name, sourceTopic: name })])
  const blocked = async (topic?: string): Promise<number[]> => {
    const errors = await syncUnits(
      {
        finalSyncs: async records =>
          records.some(({ mirrorTopic }) => mirrorTopic === 'b')
            ? [{ code: 'INTERNAL_ERROR', message: 'b: refused', ...(topic && { topic }) }]
            : [],
      },
      units,
    )
    return errors.map(({ length }) => length)
  }
  deepStrictEqual(await blocked('b'), [0, 1])
  deepStrictEqual(await blocked(), [1, 1])
  deepStrictEqual(await blocked('a'), [1, 1])
})

test('a request with together changes nothing if a name is wrong or a source topic is missing', async () => {
  const fixture = await mirroring(['a', 'b'])
  await fixture.mirrorAll()
  for (const action of ['promote', 'failover'] as const)
    await run(fixture, action, { names: ['a', 'typo'], together: true })
  deepStrictEqual(statuses(fixture, ['a']), ['ACTIVE'])
  fixture.source.topics.delete('b')
  await run(fixture, 'promote', { names: ['a', 'b'], together: true })
  deepStrictEqual(statuses(fixture, ['a']), ['ACTIVE'])
  await fixture.engine.stop()
})

test('a failover and its dry run warn that the lag of a paused mirror is out of date', async () => {
  const fixture = await mirroring(['a', 'b'])
  await run(fixture, 'pause', { names: ['a'] })
  for (const validateOnly of [true, false]) {
    const rows = await fixture.engine.alterMirrors('west', 'failover', { selection: { pattern: '.' }, validateOnly })
    deepStrictEqual(
      rows.map(({ warnings }) => /was paused/.test(String(textsOf(warnings)))),
      [true, false],
    )
  }
  await fixture.engine.stop()
})
