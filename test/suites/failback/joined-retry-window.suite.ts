/** Reverse, restore and link deletion while a joined node still leads a stopped mirror for its forwarded producer. */

import { deepEqual, equal, match } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { eventually } from '../../support/eventually.ts'
import { readNumbered } from '../../support/forwarding/forwarding-load.ts'
import { writeRaw } from '../../support/forwarding/raw-write.ts'
import { skipWithout } from '../../support/requirements.ts'
import { javaOf } from '../../support/scenarios/joined-copies.ts'
import { type JoinedPeersFixture, startJoinedPeers } from '../../support/scenarios/joined-peers-fixture.ts'
import { AT_ONCE } from '../../support/scenarios/mirror-link.ts'

const skip = skipWithout('java')
const REVERSE = 'reverse-and-start-mirror'
let fixture: JoinedPeersFixture

before(async () => {
  if (skip) return
  fixture = await startJoinedPeers()
  await fixture.original.link.alter({ 'mirror.produce.forwarding.enable': 'true' })
})
after(() => fixture?.close())

/** Writes to the joined node, and expects this offset. */
async function send(topic: string, sequence: number, expected = sequence): Promise<void> {
  const offset = await eventually(async () => {
    const response = await writeRaw(fixture.original.node, topic, { sequence })
    equal(response.error, 'NONE', response.message)
    return response.offset
  })
  equal(offset, expected)
}

/** Forwards batch 0, stops the mirror, and then retries that batch and writes batch 1. */
async function openWindow(topic: string, action: string): Promise<void> {
  const { link } = fixture.original
  await fixture.there.createTopic(topic, { partitions: 1 })
  await eventually(() => link.mirror(topic))
  await send(topic, 0)
  await eventually(() => link.must(action, [topic], AT_ONCE))
  await link.waitForStatus(topic, 'STOPPED')
  await send(topic, 0)
  await send(topic, 1)
}

const numbersOf = async (topic: string) => (await readNumbered(javaOf(fixture), topic))[0]?.map(({ number }) => number)

test('a reverse takes the topic over, and the producer is forwarded again', { skip }, async () => {
  const topic = 'reversed'
  await openWindow(topic, REVERSE)
  await fixture.survivor.link.waitForStatus(topic, 'ACTIVE')
  await eventually(() => fixture.survivor.link.must(REVERSE, [topic]))
  await fixture.original.link.waitForStatus(topic, 'ACTIVE')
  await send(topic, 2)
  deepEqual(await numbersOf(topic), [0, 1, 2])
})

test('a restore truncates what the producer wrote in the window, and forwards it again', { skip }, async () => {
  const topic = 'restored'
  await openWindow(topic, 'failover')
  await eventually(async () => equal((await fixture.original.link.restore(topic))?.error_message, null))
  await fixture.original.link.waitForStatus(topic, 'ACTIVE')
  await send(topic, 2, 1)
  deepEqual(await numbersOf(topic), [0, 2])
})

test('the deletion of the link gives the topic to the brokers, with a warning', { skip }, async () => {
  const topic = 'unlinked'
  await openWindow(topic, 'promote')
  const response = await fixture.original.node.rest.call('DELETE', '/links/twin?force=true&report=true')
  match(JSON.stringify(response), /ends the retry window of .*unlinked/)
  await eventually(async () => {
    for (const name of ['reversed', 'restored', topic])
      deepEqual((await javaOf(fixture).describe(name)).partitions[0]?.replicas.toSorted(), [1, 2])
  })
  deepEqual(await numbersOf(topic), [0, 1])
})
