/** `lockstep tail produce` against a standalone node, whose log is read from its disk. */
import { deepEqual } from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { after, before, test } from 'node:test'
import { Partitioners } from 'kafkajs'
import { descriptionOf, descriptionPath } from '../../../src/cli/commands/tail/export-layout.ts'
import { openExport } from '../../../src/cli/commands/tail/exported-records.ts'
import { isControl } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { crc32c } from '../../../src/kafka/protocol/batches/crc32c.ts'
import { buildRawBatch } from '../../../src/kafka/protocol/batches/raw-records.ts'
import { recordsOf } from '../../../src/kafka/protocol/batches/records-of.ts'
import { recordGroups } from '../../../src/tools/tail-produce/export-file.ts'
import { retryingKafkaJs } from '../../support/clients/kafkajs.ts'
import { freePorts } from '../../support/free-port.ts'
import { HoldingProxy } from '../../support/hostile/holding-proxy.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { awaitSegments } from '../../support/node-journal.ts'
import { Opened } from '../../support/opened.ts'
import { administer } from '../../support/scenarios/peers-fixture.ts'
import {
  batch,
  exportOf,
  marker,
  of,
  type ReadRecord,
  type TailSite,
  TIME_MS,
  tailProduce,
  tailProduceTests,
} from '../../support/scenarios/tail-produce.ts'

const opened = new Opened()
let site: TailSite
let node: LockstepNode

before(async () => {
  const [port = 0] = await freePorts(1)
  const bootstrap = `127.0.0.1:${port}`
  node = await opened.add(LockstepNode.start({ properties: { 'advertised.listeners': `PLAINTEXT://${bootstrap}` } }))
  site = {
    bootstrap,
    proxy: await opened.add(HoldingProxy.start(port, Number(node.bootstrap.split(':').at(-1)))),
    exportDirectory: join(node.dataDirectory, 'exports'),
    createTopic(topic, configs = {}) {
      const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }))
      return administer({ node }, admin => admin.createTopics({ topics: [{ topic, numPartitions: 2, configEntries }] }))
    },
    async write(topic, values) {
      const producer = retryingKafkaJs(bootstrap).producer({ createPartitioner: Partitioners.DefaultPartitioner })
      const messages = values.map((value, at) => ({ partition: 0, key: value, value, timestamp: `${TIME_MS + at}` }))
      await producer.connect()
      await producer.send({ topic, messages }).finally(() => producer.disconnect())
    },
    deleteAllRecords: topic =>
      administer({ node }, async admin => {
        // KafkaJS deletes only with the metadata that this call loads.
        await admin.fetchTopicOffsets(topic)
        await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '-1' }] })
      }),
    read: (topic, partition = 0) => readFromDisk(node, topic, partition),
  }
})

after(() => opened.close())

async function readFromDisk(node: LockstepNode, topic: string, partition: number): Promise<ReadRecord[]> {
  const offsets = await administer({ node }, admin => admin.fetchTopicOffsets(topic))
  const start = Number(offsets.find(found => found.partition === partition)?.low)
  const path = join(node.dataDirectory, `${topic}-${partition}`, `${'0'.repeat(20)}.log`)
  await awaitSegments(dirname(path))
  const log = await readFile(path).catch(error => (error.code === 'ENOENT' ? Buffer.alloc(0) : Promise.reject(error)))
  return [...batchesIn(log)]
    .flatMap(header => (isControl(header) || header.lastOffset < start ? [] : recordsOf(log, header)))
    .map(({ timestamp, key, value, headers }) => ({
      timestamp: Number(timestamp),
      key: key?.toString() ?? null,
      value: value?.toString() ?? null,
      headers: headers.map(header => [header.key, header.value?.toString() ?? null] as const),
    }))
}

tailProduceTests(() => site)

test('the cluster that made an export recognizes its records without a journal, as after they were mirrored back', async () => {
  await site.createTopic('back')
  await site.write('back', ['common'])
  const exportBy = async (clusterId: string, values: string[]) => {
    const path = await exportOf(site.exportDirectory, 'back', [batch(1, values)])
    const origin = { clusterId, topicId: `of-${clusterId}`, topic: 'back', partition: 0, fromOffset: 1 }
    await writeFile(descriptionPath(path), descriptionOf({ ...origin, toOffset: 1 + values.length }))
    return path
  }
  deepEqual((await tailProduce(site.bootstrap, [await exportBy(node.clusterId, ['a', 'b'])])).counts, [[2, 0, 0]])
  await administer({ node }, admin => admin.deleteTopics({ topics: ['__lockstep_tail_produced'] }))
  const both = [await exportBy(node.clusterId, ['a', 'b', 'c']), await exportBy('other', ['d'])]
  deepEqual((await tailProduce(site.bootstrap, both)).counts, [
    [1, 2, 0],
    [1, 0, 0],
  ])
  const values = (await site.read('back')).map(({ value }) => value)
  deepEqual(values, ['common', 'a', 'b', 'c', 'd'])
})

async function producedFrom(path: string) {
  const { value: produced } = await recordGroups(await openExport(path), 1000).next()
  const bytes = buildRawBatch(produced, 'none')
  bytes.writeUInt32BE(crc32c(bytes.subarray(21)), 17)
  return bytes
}

test('records that were produced from an export, and then stranded and exported again, are written once', async () => {
  for (const [topic, runs] of Object.entries({ together: [[0, 1]], apart: [[0], [1]] })) {
    await site.createTopic(topic)
    const first = await exportOf(site.exportDirectory, topic, [batch(0, ['a', 'b'])])
    const second = await exportOf(site.exportDirectory, topic, [await producedFrom(first), batch(2, ['c'])])
    for (const run of [...runs, [0, 1]]) {
      const paths = run.map(index => [first, second][index] ?? '')
      const { code, err } = await tailProduce(site.bootstrap, paths)
      deepEqual(code, 0, err)
    }
    const values = (await site.read(topic)).map(({ value }) => value)
    deepEqual(values, ['a', 'b', 'c'], topic)
  }
})

test('a record that --skip-transactions skips in one export is written from a later one that has it without a transaction', async () => {
  await site.createTopic('skipped')
  const batches = [batch(0, ['a'], of(7n)), batch(1, ['b']), marker(2, 7n, 'commit')]
  const first = await exportOf(site.exportDirectory, 'skipped', batches)
  const second = await exportOf(site.exportDirectory, 'skipped', [await producedFrom(first)])
  const { code, err } = await tailProduce(site.bootstrap, [first, second, '--skip-transactions'])
  deepEqual(code, 0, err)
  const values = (await site.read('skipped')).map(({ value }) => value)
  deepEqual(values, ['b', 'a'])
})
