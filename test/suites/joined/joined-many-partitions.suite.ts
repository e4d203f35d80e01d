/**
 * 200 mirror partitions (`LOCKSTEP_JOINED_PARTITIONS`) led by one node in an Apache Kafka cluster: created together, written
 * to, through kill -9 and a clean stop; no leader epoch changes but by the stop.
 */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { residentMib } from '../../support/hostile/node-memory.ts'
import { skipWithout } from '../../support/requirements.ts'
import { ManyMirrors } from '../../support/scenarios/many-mirrors.ts'

const skip = skipWithout('java')
const PARTITIONS = Number(process.env['LOCKSTEP_JOINED_PARTITIONS'] ?? 200)
const plan = { topics: PARTITIONS / 50, partitions: 50 }
let fixture: ManyMirrors

before(async () => {
  if (skip === false) fixture = await ManyMirrors.start(plan)
})
after(() => fixture?.close())

test('every partition is on every Java replica, keeps its leader under load, and returns to the node after kill -9 and after a stop', {
  skip,
  timeout: 240_000 + 240 * PARTITIONS,
}, async () => {
  await fixture.mirrorAll()
  // In bursts that touch every partition, and one record at a time here and there.
  for (let round = 1; round <= 3; round++) await fixture.produceToEach(round)
  await fixture.produceFor(200, 3)
  await fixture.inSync()
  await fixture.assertReplicasEqual()
  strictEqual(await fixture.epochChanges(), 0)
  const resident = (await residentMib(fixture.node.pid)) ?? 0
  ok(resident < 400 + PARTITIONS / 10, `${resident} MiB with ${PARTITIONS} partitions`)

  await fixture.node.kill()
  await fixture.produceToEach(1)
  await fixture.node.start()
  await fixture.inSync()
  strictEqual(await fixture.epochChanges(), (await fixture.placed()).size)

  await fixture.node.stop()
  await fixture.produceToEach(1)
  await fixture.node.start()
  await fixture.inSync()
  await fixture.assertReplicasEqual()
  deepStrictEqual(await fixture.failedMirrors(), [])
})
