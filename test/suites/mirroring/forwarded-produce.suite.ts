/** Producers that write to an active mirror, between two standalone nodes: clients, crashes and refusals. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import kafkajs from 'kafkajs'
import { runTool } from '../../support/child-process.ts'
import { kafkaJsWriter, retryingKafkaJs } from '../../support/clients/kafkajs.ts'
import { kcatWriter } from '../../support/clients/kcat.ts'
import { eventually } from '../../support/eventually.ts'
import { writeRaw } from '../../support/forwarding/raw-write.ts'
import {
  administer,
  batchesOnDisk,
  mirrorInWest,
  type Peer,
  type PeersFixture,
  startPeersFixture,
  valuesOf,
} from '../../support/scenarios/peers-fixture.ts'
import { OPEN_AUTHORIZER } from '../../support/ui/ui-fixture.ts'

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, ResourcePatternTypes } = kafkajs

let fixture: PeersFixture
let source: Peer
let destination: Peer

before(async () => {
  fixture = await startPeersFixture({ 'mirror.produce.forwarding.enable': 'true' }, OPEN_AUTHORIZER)
  source = fixture.east
  destination = fixture.west
})
after(() => fixture?.close())

const assertCopy = (topic: string) =>
  eventually(async () => deepEqual(await batchesOnDisk(destination, topic, 0), await batchesOnDisk(source, topic, 0)))

const numbers = (count: number): string[] => Array.from({ length: count }, (_, index) => String(index))

/** One record per request, so that many requests are in flight. */
async function pipeline(topic: string, values: readonly string[], acks: string): Promise<void> {
  const settings = [`acks=${acks}`, 'batch.num.messages=1', 'linger.ms=0'].flatMap(property => ['-X', property])
  const args = ['-b', destination.node.bootstrap, '-P', '-m', '60', '-t', topic, '-p', '0', ...settings]
  const { status, stderr } = await runTool('kcat', args, { input: `${values.join('\n')}\n` })
  equal(status, 0, stderr)
}

test('the records of every client and codec reach the source, and the mirror before their acknowledgment [forwarded-copy: standalone]', async () => {
  const topic = 'clients'
  await mirrorInWest(fixture, topic)
  const sent: string[] = []
  for (const writer of [kcatWriter, kafkaJsWriter])
    for (const [index, codec] of writer.codecs.entries()) {
      const value = `${writer.name} ${codec} `.repeat(50)
      const records = [{ key: 'key', value, headers: [], timestamp: Date.now() }]
      const { bootstrap } = destination.node
      await writer.write({ bootstrap, topic, codec, acks: 'all', idempotent: index % 2 === 0, records })
      sent.push(value)
      deepEqual(await valuesOf(destination, topic), sent)
    }
  await assertCopy(topic)
})

test('pipelined requests keep their order with every acks', async () => {
  for (const acks of ['0', '1', 'all']) {
    const topic = `acks-${acks}`
    await mirrorInWest(fixture, topic)
    await pipeline(topic, numbers(200), acks)
    await eventually(async () => deepEqual(await valuesOf(destination, topic), numbers(200)))
  }
})

test('an idempotent producer writes each record once, although both nodes are killed [forwarded-once: standalone]', async t => {
  const topic = 'killed'
  await mirrorInWest(fixture, topic)
  const retry = { retries: 600, initialRetryTime: 100, maxRetryTime: 500 }
  const options = { idempotent: true, retry, createPartitioner: kafkajs.Partitioners.DefaultPartitioner }
  const producer = retryingKafkaJs(destination.node.bootstrap, { retry }).producer(options)
  await producer.connect()
  t.after(() => producer.disconnect())
  const values: string[] = []
  let isRunning = true
  const producing = (async () => {
    while (isRunning) {
      const value = String(values.length)
      await producer.send({ topic, messages: [{ partition: 0, value }] })
      values.push(value)
    }
  })()
  const progress = (count = values.length + 10) =>
    Promise.race([producing, eventually(() => ok(values.length >= count))])
  for (const { node } of [source, destination]) {
    await progress()
    await node.kill()
    await node.start()
  }
  await progress()
  isRunning = false
  await producing
  deepEqual(await valuesOf(destination, topic), values)
  await assertCopy(topic)
})

test('a paused mirror, a transaction and a missing permission at the source each get their own error', async () => {
  const topic = 'refused'
  await mirrorInWest(fixture, topic)
  const write = (sequence: number, transactional = false) =>
    writeRaw(destination.node, topic, { sequence, transactional })
  await destination.link.must('pause', [topic])
  const paused = await write(0)
  deepEqual([paused.error, /is PAUSED/.test(paused.message)], ['NOT_ENOUGH_REPLICAS', true])
  await destination.link.must('resume', [topic])
  await eventually(async () => equal((await write(0)).offset, 0))
  match((await write(1, true)).message, /Transactions are not forwarded.*after the topic is promoted/)
  await eventually(async () => match(destination.node.output, /a batch cannot be forwarded/))
  const acl = {
    resourceType: AclResourceTypes.TOPIC,
    resourceName: topic,
    resourcePatternType: ResourcePatternTypes.LITERAL,
    principal: 'User:*',
    host: '*',
  }
  const readOnly = [
    { ...acl, operation: AclOperationTypes.ALL, permissionType: AclPermissionTypes.ALLOW },
    { ...acl, operation: AclOperationTypes.WRITE, permissionType: AclPermissionTypes.DENY },
  ]
  await administer(source, admin => admin.createAcls({ acl: readOnly }))
  const denied = await write(1)
  deepEqual([denied.error, /link's principal may not write/.test(denied.message)], ['POLICY_VIOLATION', true])
  const { health, health_reasons: reasons } = await destination.link.describe(topic)
  deepEqual([health, reasons?.[0]?.code], ['UNHEALTHY', 'FORWARDING_REFUSED'])
  await administer(destination, admin => admin.createAcls({ acl: readOnly }))
  equal((await write(1)).error, 'TOPIC_AUTHORIZATION_FAILED')
  deepEqual(await valuesOf(source, topic), ['0'])
})
