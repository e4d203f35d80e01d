/** A promote warns of recent writes, and records that reach the old source afterwards are reported as stranded. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt, type EngineWorld } from '../fakes/engine-world.ts'
import { mirroring, round } from '../fakes/groups-world.ts'
import { ask, mirroredPeers } from '../fakes/reversed-peers.ts'

async function promote(world: EngineWorld, validateOnly: boolean) {
  const [row] = await world.engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly })
  return row
}

const write = (world: EngineWorld, partition: number, batch: Buffer) =>
  world.source.topics.get('orders')?.partitions[partition]?.append(batch)
const stranded = (world: EngineWorld) => world.engine.describeMirror('west', 'orders').stranded

test('a promote warns for a minute after a write, whatever the timestamps of the records', async () => {
  const world = await mirroring({})
  await round(world)
  deepEqual((await promote(world, true))?.warnings, [])
  write(world, 0, batchAt(10, 1))
  match((await promote(world, true))?.warnings?.join() ?? '', /"orders" received writes in the last 1 s/)
  await world.mirrorAll()
  await round(world)
  equal((await promote(world, true))?.sourceLastWriteAgeMs, 30_000)
  await world.clock.advance(31_000)
  deepEqual((await promote(world, true))?.warnings, [])
  await world.engine.stop()
})

test('stranded records are counted in old and new partitions, through a restart and an outage', async () => {
  const world = await mirroring({})
  equal(stranded(world), null)
  await promote(world, false)
  await round(world)
  equal(stranded(world)?.records, 0)
  write(world, 0, batchAt(10, 900))
  world.source.growTopic('orders', 3)
  write(world, 2, batchAt(0, 7))
  await world.start()
  await round(world)
  deepEqual(stranded(world)?.partitions, [
    { partition: 0, startOffset: 10, endOffset: 910 },
    { partition: 2, startOffset: 0, endOffset: 7 },
  ])
  world.source.failure = { failure: 'tcp', message: 'connection refused' }
  await round(world)
  deepEqual([stranded(world)?.records, world.engine.describeLink('west').strandedMirrors], [907, 1])
  const { warnings } = await world.engine.deleteLink('west', { force: false, validateOnly: true })
  match(warnings.join(), /Records of orders are stranded at the source/)
  await world.engine.stop()
})

test('deleting the source topic clears the count, and a producer that recreates it strands every record', async () => {
  const world = await mirroring({})
  await promote(world, false)
  await round(world)
  write(world, 0, batchAt(10, 1))
  await round(world)
  equal(stranded(world)?.records, 1)
  world.source.topics.delete('orders')
  await round(world)
  equal(stranded(world)?.records, 0)
  world.source.addTopic('orders', 1)
  write(world, 0, batchAt(0, 3))
  await round(world)
  equal(stranded(world)?.records, 3)
  await world.engine.stop()
})

test('records that the old source mirrors back are not stranded, but its own later records are', async () => {
  const world = await mirroredPeers()
  const { east, west } = world
  const count = () => west.engine.describeMirror('twin', 'orders').stranded?.records
  await ask(west, 'reverse-and-start-mirror')
  await world.pass(8000)
  west.write('orders', batchAt(3, 4))
  await world.pass(8000)
  equal(count(), 0)
  await ask(east, 'failover')
  east.write('orders', batchAt(7, 2))
  await world.pass(8000)
  equal(count(), 2)
  await world.stop()
})
