/** The direct and forwarded traffic of a mirror whose partitions two nodes lead, in its view and in readiness. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { forwardedProducerId } from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import { UNKNOWN_TRAFFIC } from '../api/traffic-api.ts'
import { FORWARDING_KEY } from '../config/forwarding-configs.ts'
import { batchAt, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'
import { checkTraffic } from '../operations/cutover/forwarding-check.ts'

/** Each node leads one partition, which has a backlog of 3 direct records. */
async function mirroring(forwards: boolean): Promise<TwoNodes> {
  const nodes = new TwoNodes()
  await nodes.start()
  const request = linkRequest('west', { [FORWARDING_KEY]: String(forwards) })
  await nodes.engines[1].createLink(request, { validateOnly: false, validateLink: false })
  for (const partition of nodes.source.addTopic('orders', 2).partitions) partition.append(batchAt(0, 3))
  await nodes.engines[1].createMirror('west', mirrorRequest('orders'))
  await nodes.mirrorAll()
  return nodes
}

const viewOf = (nodes: TwoNodes) => nodes.engines[1].describeMirror('west', 'orders')

const readiness = (nodes: TwoNodes): string =>
  checkTraffic(new Map([['orders', viewOf(nodes)]]))
    .map(({ status, message }) => `${status}: ${message}`)
    .join()

async function write(nodes: TwoNodes, partition: number, batch: Buffer): Promise<void> {
  nodes.source.topics.get('orders')?.partitions[partition]?.append(batch)
  await nodes.mirrorAll()
}

test('a direct write to the partition of another node is reported, and that of another mirror too', async () => {
  const nodes = await mirroring(true)
  match(readiness(nodes), /^WARNING: It is not known/)
  const producerId = forwardedProducerId(nodes.cluster.topicNamed('orders')?.topicId ?? '', 5n) ?? 0n
  for (const partition of [0, 1]) await write(nodes, partition, batchAt(3, 60, { producerId }))
  await nodes.advance(12_000)
  match(readiness(nodes), /^INFO: 1\d(\.\d)? records\/s are forwarded\. No direct write for at least 1\d s/)
  await write(nodes, 1, batchAt(63, 7, { producerId: forwardedProducerId('another mirror', 5n) ?? 0n }))
  await nodes.advance(2000)
  match(readiness(nodes), /^WARNING: .* 0\.5\d* records\/s reached the source directly .* Move the remaining producers/)
  ok((viewOf(nodes).traffic?.directQuietMs ?? Number.NaN) <= 2000)
  await nodes.stop()
})

test('readiness names the unknown topics once, and then the latest direct write first', () => {
  const quietFor = (directQuietMs: number) => ({
    traffic: { directRecordsPerSecond: 0, forwardedRecordsPerSecond: 0, directQuietMs },
  })
  const unknown = { traffic: UNKNOWN_TRAFFIC }
  const mirrors = new Map(Object.entries({ a: quietFor(900_000), b: unknown, c: quietFor(70_000), d: unknown }))
  deepEqual(
    checkTraffic(mirrors).map(({ subject }) => subject),
    ['b, d', 'c', 'a'],
  )
})

test('the traffic is unknown while a node is silent, and is observed again after a pause', async () => {
  const nodes = await mirroring(true)
  await nodes.advance(12_000)
  equal(viewOf(nodes).traffic?.directRecordsPerSecond, 0)
  nodes.silent.add(2)
  await nodes.advance(11_000)
  deepEqual(viewOf(nodes).traffic, UNKNOWN_TRAFFIC)
  nodes.silent.clear()
  const selection = { names: ['orders'] }
  await nodes.engines[1].alterMirrors('west', 'pause', { selection, validateOnly: false })
  await nodes.advance(2000)
  deepEqual(viewOf(nodes).traffic, UNKNOWN_TRAFFIC)
  await nodes.engines[1].alterMirrors('west', 'resume', { selection, validateOnly: false })
  await nodes.mirrorAll()
  await nodes.advance(4000)
  equal(viewOf(nodes).traffic?.directRecordsPerSecond, null)
  await nodes.mirrorAll()
  ok((viewOf(nodes).traffic?.directQuietMs ?? Number.NaN) <= 4000)
  await nodes.stop()
})

test('without forwarding there is no traffic, and enabling it starts to observe an idle mirror', async () => {
  const nodes = await mirroring(false)
  await nodes.advance(12_000)
  equal('traffic' in viewOf(nodes), false)
  equal(readiness(nodes), '')
  await nodes.engines[1].alterLinkConfigs('west', [{ name: FORWARDING_KEY, operation: 'SET', value: 'true' }], {
    validateOnly: false,
  })
  await nodes.advance(4000)
  equal(viewOf(nodes).traffic?.directRecordsPerSecond, null)
  await nodes.mirrorAll()
  await nodes.advance(10_000)
  equal(viewOf(nodes).traffic?.directRecordsPerSecond, 0)
  await nodes.stop()
})
