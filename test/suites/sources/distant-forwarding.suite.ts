/** Producers that keep many forwarded batches in flight to a distant Kafka, whose mirror must stay an exact copy. */
import { equal } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../../support/eventually.ts'
import { ForwardingLoad, PARTITIONS, readNumbered } from '../../support/forwarding/forwarding-load.ts'
import type { Line } from '../../support/hostile/slow-line.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { startDistantSource } from '../../support/scenarios/distant-source.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { verifyMirrors } from '../../support/scenarios/verification.ts'

const TOPIC = 'orders'
const skip = skipWithout('java', 'python')
const opened = new Opened()
const line: Line = { roundTripMs: 60, bytesPerSecond: 125_000_000 }
let source: Awaited<ReturnType<typeof startDistantSource>>
let node: LockstepNode
let there: TopicSide
let link: MirrorLink
let load: ForwardingLoad

before(async () => {
  if (skip) return
  source = await startDistantSource(opened, line)
  node = await opened.add(LockstepNode.start())
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  const here = new TopicSide(driver, node)
  there = new TopicSide(driver, { bootstrap: source.cluster.bootstrap, dataDirectory: '' })
  await there.createTopic(TOPIC, { partitions: PARTITIONS })
  const configs = { 'mirror.produce.forwarding.enable': 'true' }
  link = await MirrorLink.create(node, 'far', { bootstrap: source.bootstrap, configs })
  await link.mirror(TOPIC)
  await eventually(async () => equal((await link.describe(TOPIC)).health, 'HEALTHY'))
  load = await ForwardingLoad.start(opened, {
    bootstrap: node.bootstrap,
    topics: [TOPIC],
    clients: ['java', 'librdkafka'],
    periodMs: 40,
    read: topic => readNumbered(here, topic),
  })
})
after(() => opened.close())

async function assertCopy(): Promise<void> {
  await load.check({ mayLoseAcksOne: true })
  equal((await verifyMirrors(node, 'far', [TOPIC])).outcome, 'EQUAL')
}

test('beside small, large and transactional writes at the source', { skip }, async () => {
  await load.progress()
  for (let partition = 0; partition < PARTITIONS; partition++) {
    await there.produce(TOPIC, { partition, batch: 1, generate: { count: 20, valueBytes: 20 } })
    await there.produce(TOPIC, { partition, generate: { count: 20, valueBytes: 20_000 } })
    const transaction = { id: 'direct', end: partition === 0 ? 'abort' : 'commit' } as const
    await there.produce(TOPIC, { partition, transaction, generate: { count: 5 } })
  }
  await load.check()
  await assertCopy()
})

test('through a restart of the source, a kill of the node, and a pause', { skip }, async () => {
  // The source stores batches whose responses are lost. After its restart, it recognizes only each producer's last one.
  line.isOneWay = true
  await sleep(500)
  await source.cluster.node(1).stop()
  line.isOneWay = false
  await source.cluster.node(1).start()
  await load.progress()
  await node.kill()
  await node.start()
  await load.progress()
  for (const action of ['pause', 'resume'] as const) await link.must(action, [TOPIC])
  await assertCopy()
})

test('through a promote', { skip }, async () => {
  await link.promoteAtOnce([TOPIC])
  await link.waitForStatus(TOPIC, 'STOPPED')
  await load.check()
})
