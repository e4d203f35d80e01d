/** The state writes of an offset sync do not grow with the number of groups. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { commitAtSource, here, mirroring, round } from '../../fakes/groups-fixture.ts'
import { inWaves } from '../group-waves.ts'

test('a round writes 400 groups in one append and their recovery point in another, and nothing while idle', async () => {
  const fixture = await mirroring()
  const groups = Array.from({ length: 400 }, (_, index) => `group-${index}`)
  const effectsOfRound = async (): Promise<string[]> => {
    const before = fixture.process.effects.length
    await round(fixture)
    return fixture.process.effects.slice(before)
  }
  await round(fixture)
  for (const group of groups) commitAtSource(fixture, group, { 'orders/0': 7 })
  equal((await effectsOfRound()).filter(name => name.includes('state')).length, 2)
  for (const group of groups) deepEqual(here(fixture, group), { 'orders/0': 7 })
  deepEqual(await effectsOfRound(), [])
  await fixture.engine.stop()
})

test('every group is in exactly one wave', async () => {
  const groups = Array.from({ length: 2001 }, (_, index) => index)
  const seen: number[] = []
  await inWaves(groups, async group => void seen.push(group))
  deepEqual(seen, groups)
})
