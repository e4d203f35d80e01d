/**
 * Restores that are killed at each of their effects, and long random histories of two clusters that fail over, restore
 * and crash.
 */

import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { Random } from '../../core/async/random.ts'
import { chosenSeeds } from '../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { type PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'

/** More effects than a restore has. */
const effectsMax = 40

const EITHER_SIDE = { accept: ['PRIMARY_RESTORED'] }

const request = (
  side: PeerCluster,
  action: 'failover' | 'truncate-and-restore',
  more: { accept?: readonly string[] } = {},
) => side.engine.alterMirrors('twin', action, { selection: { names: ['orders'] }, validateOnly: false, ...more })

async function mirrored(): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  await fixture.start()
  fixture.east.cluster.addTopic('orders', 1)
  fixture.east.write('orders', batchAt(0, 3))
  await fixture.west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  return fixture
}

test('sweep: a restore that is killed anywhere is finished, or was never begun', async () => {
  const reached: string[] = []
  for (const side of ['before', 'after'] as const)
    for (let at = 0; at < effectsMax; at++) {
      const fixture = await mirrored()
      const { east, west } = fixture
      await request(west, 'failover')
      await fixture.pass(500)
      east.write('orders', batchAt(3, 4, { producerId: 1n }))
      west.write('orders', batchAt(3, 2, { producerId: 2n }))
      east.process.planCrash({ at, side })
      const response = request(east, 'truncate-and-restore').catch(() => {})
      await fixture.pass(2000)
      await response
      const { killed, effects } = east.process
      const killedAt = `${side} ${at}: ${effects.at(-1)}`
      await east.start()
      await fixture.pass(16_000, 4000)
      if (east.isWritable('orders')) equal(east.end('orders'), 7, killedAt)
      else {
        equal(east.status('orders'), 'ACTIVE', killedAt)
        deepEqual(east.contents('orders'), west.contents('orders'), killedAt)
        deepEqual([...east.exported.keys()], ['orders/0/3'], killedAt)
      }
      await fixture.stop()
      if (!killed) break
      reached.push(`${side}: ${effects.at(-1)}`)
    }
  for (const effect of ['append state', 'take over', 'append status', 'export', 'truncate', 'flush'])
    for (const side of ['before', 'after']) ok(reached.includes(`${side}: ${effect}`), `${side}: ${effect}`)
})

/** One step of a random history; writers are told apart by their producer ids. */
async function step(fixture: PeerFixture, random: Random, acknowledged: bigint[]): Promise<string> {
  const side = random() < 0.5 ? fixture.east : fixture.west
  const { clusterId } = side.cluster
  const chance = random()
  if (chance < 0.4) {
    if (!side.isWritable('orders')) return `${clusterId} refuses`
    const producerId = BigInt(acknowledged.length + 100)
    side.write('orders', batchAt(side.end('orders') ?? 0, 1, { producerId }))
    acknowledged.push(producerId)
    return `${clusterId} takes ${producerId}`
  }
  if (chance < 0.8) {
    const action = chance < 0.55 ? 'failover' : 'truncate-and-restore'
    const response = request(side, action, EITHER_SIDE).catch(() => [])
    await fixture.pass(1000)
    const [row] = await response
    return `${clusterId} ${action} ${row?.errorMessage ?? row?.messagesTruncated ?? ''}`
  }
  if (chance < 0.9) await side.start()
  else await fixture.pass(3000, 1000)
  return chance < 0.9 ? `${clusterId} crashes` : 'time passes'
}

/** Producer ids of everything that is in a log, or was exported from one. */
function found({ cluster, exports }: PeerCluster): bigint[] {
  const logs = cluster.topicNamed('orders')?.logs ?? []
  const batches = [...logs.flatMap(log => log.batches), ...exports].map(({ bytes }) => bytes)
  return batches.flatMap(bytes => [...batchesIn(bytes)].map(({ producerId }) => producerId))
}

test('sweep: after any history of failovers, restores and crashes both are made the same, and nothing acknowledged is lost silently', async () => {
  // The last seed exports twice from the same offset.
  for (const seed of [...chosenSeeds(8), 169_857_417]) {
    const fixture = await mirrored()
    const { east, west } = fixture
    const acknowledged: bigint[] = []
    const random = seededRandom(seed)
    const steps: string[] = []
    for (let count = 0; count < 25; count++) steps.push(await step(fixture, random, acknowledged))
    await fixture.pass(20_000, 2000)
    const message = `seed ${seed}: ${steps.join('; ')}`
    // Whoever wants one writer gets it.
    if (!east.isWritable('orders') && !west.isWritable('orders')) await request(west, 'failover')
    if (east.isWritable('orders') && west.isWritable('orders')) {
      const [row] = await request(east, 'truncate-and-restore', EITHER_SIDE)
      equal(row?.errorMessage ?? '', '', message)
    }
    await fixture.pass(20_000, 2000)
    equal([east, west].filter(side => side.isWritable('orders')).length, 1, message)
    deepEqual(east.contents('orders'), west.contents('orders'), message)
    const kept = new Set([...found(east), ...found(west)])
    deepEqual(
      acknowledged.filter(producerId => !kept.has(producerId)),
      [],
      message,
    )
    await fixture.stop()
  }
})
