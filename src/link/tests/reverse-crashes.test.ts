/** Reverses that are killed at each of their effects, and long random histories of two clusters that change roles. */

import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { chosenSeeds } from '../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { batchAt } from '../fakes/engine-fixture.ts'
import type { PeerFixture } from '../fakes/peer-clusters.ts'
import { mirroredPeers, responded, runAction, states, writable } from '../fakes/reversed-peers.ts'

/** More effects than either side has in a reverse. */
const effectsMax = 60

test('sweep: a reverse that is killed anywhere at either side is driven to its end, and never are both writable', async () => {
  const reached = new Set<string>()
  for (const name of ['east', 'west'] as const)
    for (const side of ['before', 'after'] as const)
      for (let at = 0; at < effectsMax; at++) {
        const fixture = await mirroredPeers()
        const { east, west } = fixture
        east.write('orders', batchAt(3, 2))
        const { process } = fixture[name]
        process.planCrash({ at, side })
        const response = runAction(west, 'reverse-and-start-mirror').catch(() => [])
        for (let round = 0; round < 8; round++) {
          await fixture.pass(1000)
          ok(writable(fixture).filter(Boolean).length <= 1)
        }
        const [row] = await response
        const { killed, effects } = process
        const killedAt = `${name} ${side} ${at}: ${effects.at(-1)}`
        if (killed) {
          reached.add(`${name} ${side}: ${effects.at(-1)}`)
          await fixture[name].start()
          for (let round = 0; round < 8; round++) {
            await fixture.pass(1000)
            ok(writable(fixture).filter(Boolean).length <= 1, killedAt)
          }
        }
        // What was not accepted has not begun.
        const [, ofEast] = states(fixture)
        if (row?.errorCode !== null && ofEast === undefined) deepEqual(writable(fixture), [false, true], killedAt)
        else deepEqual(states(fixture), ['STOPPED', 'ACTIVE'], killedAt)
        deepEqual(east.contents('orders'), west.contents('orders'), killedAt)
        await fixture.stop()
        if (!killed) break
      }
  for (const effect of [
    'east before: take over',
    'east after: append state',
    'west before: hand over',
    'west after: flush',
  ])
    ok(reached.has(effect), effect)
})

/** One step of a random history; writers are told apart by their producer ids. */
async function step(fixture: PeerFixture, random: () => number, acknowledged: bigint[]): Promise<string> {
  const side = random() < 0.5 ? fixture.east : fixture.west
  const { clusterId } = side.cluster
  const chance = random()
  if (chance < 0.35) {
    if (!side.isWritable('orders')) return `${clusterId} refuses`
    const producerId = BigInt(acknowledged.length + 100)
    side.write('orders', batchAt(side.end('orders') ?? 0, 1, { producerId }))
    acknowledged.push(producerId)
    return `${clusterId} takes ${producerId}`
  }
  if (chance < 0.75) {
    const actions = ['reverse-and-start-mirror', 'failover', 'truncate-and-restore'] as const
    const action = chance < 0.6 ? actions[0] : chance < 0.67 ? actions[1] : actions[2]
    const row = await responded(
      fixture,
      runAction(side, action, action === actions[2] ? { accept: ['PRIMARY_RESTORED'] } : {}),
    ).catch(() => undefined)
    return `${clusterId} ${action} ${row?.errorMessage ?? ''}`
  }
  if (chance < 0.85) await side.start()
  else await fixture.pass(3000, 1000)
  return chance < 0.85 ? `${clusterId} crashes` : 'time passes'
}

test('sweep: after any history of reverses, failovers, restores and crashes there is a way to one writer, and nothing is lost silently', async () => {
  for (const seed of chosenSeeds(10)) {
    const fixture = await mirroredPeers()
    const { east, west } = fixture
    const acknowledged: bigint[] = []
    const random = seededRandom(seed)
    const steps: string[] = []
    for (let count = 0; count < 25; count++) steps.push(await step(fixture, random, acknowledged))
    await fixture.pass(20_000, 1000)
    const message = `seed ${seed}: ${steps.join('; ')}`
    if (writable(fixture).every(is => !is)) {
      const row = await responded(fixture, runAction(west, 'failover'))
      equal(row?.errorMessage ?? '', '', message)
    }
    await fixture.pass(8000, 1000)
    const isDone = () => writable(fixture).filter(Boolean).length === 1 && states(fixture).includes('ACTIVE')
    if (!isDone()) {
      const loser = east.isWritable('orders') && !west.isWritable('orders') ? west : east
      const row = await responded(fixture, runAction(loser, 'truncate-and-restore', { accept: ['PRIMARY_RESTORED'] }))
      equal(row?.errorMessage ?? '', '', `${message} | ${states(fixture)} ${writable(fixture)}`)
      await fixture.pass(20_000, 1000)
    }
    equal(writable(fixture).filter(Boolean).length, 1, message)
    deepEqual(east.contents('orders'), west.contents('orders'), message)
    await fixture.stop()
  }
})
