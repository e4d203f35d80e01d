/**
 * Every kind of batch that Lockstep writes into a mirror, under Kafka's log cleaner and across broker restarts. The
 * batches are placed in a broker's segments while the topics are not compacted yet, as after a promote.
 */
import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { cleanBatch } from '../../../src/broker/log/cleaner/clean-batch.ts'
import { readBatchHeader } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { type BatchInput, buildBatch } from '../../../src/kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../../src/kafka/protocol/batches/control-batch.ts'
import { forwardedProducerId } from '../../../src/kafka/protocol/batches/forwarded-producer-id.ts'
import { buildResetMarker } from '../../../src/kafka/protocol/batches/reset-marker.ts'
import { fillGaps } from '../../../src/link/mirror/gaps/fill-gaps.ts'
import { repositoryRoot } from '../../support/cache.ts'
import { runTool } from '../../support/child-process.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster, shortSession } from '../../support/kafka/cluster.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { produceBatch } from '../../support/scenarios/colliding-producers.ts'
import { eagerCleaner } from '../../support/scenarios/compacted-topic.ts'
import { isResetMarker } from '../../support/scenarios/handed-over.ts'
import { batchField, dumpLog } from '../../support/scenarios/logs.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'

const timestamp = BigInt(Date.now())
const place = { timestamp, leaderEpoch: 0 }
const producer = { producerId: 7000n, producerEpoch: 5, baseSequence: 0 }
const transaction = { ...producer, transactional: true }

function data(baseOffset: number, key: string, more: Partial<BatchInput> = {}): Buffer {
  const records = [{ timestamp, key: Buffer.from(key), value: Buffer.from(`${key}@${baseOffset}`) }]
  return buildBatch({ baseOffset, leaderEpoch: 0, records, ...more })
}

const marker = (type: 'abort' | 'commit', offset: number): Buffer =>
  buildEndMarker({ ...place, ...producer, type, offset, coordinatorEpoch: 0 })

const reset = (offset: number, at = timestamp): Buffer =>
  buildResetMarker({ ...place, producerId: producer.producerId, offset, timestamp: at })

const resetOfEarlierRelease = (offset: number): Buffer =>
  buildEndMarker({ ...place, ...producer, type: 'abort', offset, producerEpoch: -1, coordinatorEpoch: -1 })

/** What Lockstep's cleaner leaves of a batch that it may discard, if the batch is the last of its pass. */
function cleaned(batch: Buffer, nowMs = Date.now()): Buffer {
  const header = readBatchHeader(batch, 0)
  const { bytes } = cleanBatch(batch, header, {
    map: { latestOffset: header.lastOffset, offsetOf: () => -1 },
    transactions: { mayDiscard: () => true },
    lastRecords: new Map(),
    firstUncleanableOffset: header.lastOffset + 1,
    deleteRetentionMs: 0,
    nowMs,
  })
  ok(bytes)
  return bytes
}

function repaired(from: number, batches: readonly Buffer[], lost: { abort?: true; keys?: string[] }): Buffer {
  const aborts = lost.abort ? [{ ...producer, firstOffset: 0, coordinatorEpoch: -1 }] : []
  const keys = (lost.keys ?? []).map(key => Buffer.from(key))
  return fillGaps(Buffer.concat(batches), from, { aborts, keys, timestamp })
}

/** A batch of the source's producer, one of a forwarded producer with the same local id, and that id's reset. */
function forwarded(): Buffer[] {
  const producerId = forwardedProducerId('a mirror topic id', producer.producerId)
  ok(producerId)
  return [data(0, 'a', producer), data(1, 'a', { producerId, producerEpoch: 0, baseSequence: 8 }), reset(2)]
}

const CENTURY_AGO = timestamp - 100n * 365n * 24n * 3_600_000n

/** By topic: its batches, and the values that a read_committed consumer gets after compaction. */
const LOGS: Record<string, readonly [batches: readonly Buffer[], values: readonly string[]]> = {
  reset: [[data(0, 'a', producer), data(1, 'a'), reset(2)], ['a@1']],
  'abort-and-reset': [[data(0, 'a'), data(1, 'a', transaction), marker('abort', 2), reset(3)], ['a@0']],
  'commit-and-reset': [[data(0, 'a'), data(1, 'a', transaction), marker('commit', 2), reset(3)], ['a@1']],
  'reset-past-horizon': [[data(0, 'a', producer), reset(1, CENTURY_AGO)], ['a@0']],
  forwarded: [forwarded(), ['a@1']],
  'repair-marker': [[data(0, 'a', transaction), repaired(1, [data(3, 'b')], { abort: true })], ['b@3']],
  'repair-in-empty-marker': [
    [data(0, 'a', transaction), repaired(1, [cleaned(cleaned(marker('abort', 1), 0)), data(2, 'b')], { abort: true })],
    ['b@2'],
  ],
  'repair-tombstone': [[data(0, 'a'), repaired(1, [data(5, 'b')], { keys: ['a'] })], ['b@5']],
  'repair-in-batch': [
    [
      data(0, 'a'),
      repaired(1, [data(1, 'b', { ...transaction, lastOffsetDelta: 2, compression: 'lz4' })], { keys: ['a'] }),
      marker('commit', 4),
    ],
    ['b@1'],
  ],
  'repair-in-empty-batch': [[data(0, 'a'), repaired(1, [cleaned(data(1, 'b', producer))], { keys: ['a'] })], []],
  emptied: [[cleaned(data(0, 'a', producer)), cleaned(reset(1, CENTURY_AGO)), data(2, 'b')], ['b@2']],
  'earlier-reset-cleaned-by-node': [[data(0, 'a', producer), cleaned(resetOfEarlierRelease(1))], ['a@0']],
  'earlier-reset': [[data(0, 'a', producer), data(1, 'a'), resetOfEarlierRelease(2)], ['a@1']],
}
const TOPICS = Object.keys(LOGS)
const STUCK = 'earlier-reset'

for (const version of ['4.4.0', '3.9.2'] as const)
  describe(`Kafka ${version}`, { skip: skipWithout('java') }, () => {
    const opened = new Opened()
    let cluster: KafkaCluster
    let side: TopicSide
    const broker = () => cluster.node(1)
    const directoryOf = (topic: string) => join(broker().dataDirectory, `${topic}-0`)
    const firstSegmentOf = (topic: string) => join(directoryOf(topic), `${'0'.repeat(20)}.log`)
    const write = (topic: string, key: string, value: Buffer | null, more: Partial<BatchInput> = {}) => {
      const records = [{ timestamp: BigInt(Date.now()), key: Buffer.from(key), value }]
      return produceBatch(broker().address, topic, buildBatch({ records, ...more }))
    }
    const roll = (topic: string) => write(topic, 'filler', Buffer.from('rolls the segment'))
    const repair = (...flags: string[]) => {
      const command = ['repair-reset-markers', ...TOPICS.map(directoryOf), '--output', 'json', ...flags]
      return runTool(process.execPath, [join(repositoryRoot, 'src/bin/lockstep.ts'), ...command])
    }

    /** Removing a tombstone takes two passes over the whole log, so two of them in a row outlast any marker. */
    async function assertCompacts(topic: string): Promise<void> {
      for (const key of ['first tombstone', 'second tombstone']) {
        await eventually(() => write(topic, key, null))
        const isGone = async () => {
          await roll(topic)
          const segments = await Promise.all((await side.files(topic, 0, ['.log'])).map(file => readFile(file)))
          ok(!Buffer.concat(segments).includes(key), `${topic} is not compacted:\n${broker().output.slice(-3000)}`)
        }
        await eventually(isGone, { intervalMs: 500, timeoutMs: 60_000 })
      }
      const consumed = await side.consume(topic, { isolation: 'read_committed', content: true })
      const rows = consumed[0]?.records.filter(row => row[6] !== 'filler')
      deepStrictEqual(
        rows?.map(row => row[7]),
        LOGS[topic]?.[1],
        topic,
      )
    }

    before(async () => {
      const properties = { ...eagerCleaner, ...shortSession, 'log.segment.delete.delay.ms': '0' }
      const started = await opened.all<[KafkaCluster, JavaDriver]>([
        KafkaCluster.start({ version, properties }),
        JavaDriver.start({ version: '4.3.1' }),
      ])
      cluster = started[0]
      side = new TopicSide(started[1], { bootstrap: cluster.bootstrap, dataDirectory: broker().dataDirectory })
      const configs = { 'retention.ms': '-1', 'segment.ms': '100', 'delete.retention.ms': '1' }
      await side.call('create-topics', { topics: TOPICS.map(name => ({ name, configs })) })
      for (const topic of TOPICS) await eventually(() => readFile(firstSegmentOf(topic)))
      // After a kill, the broker rebuilds indexes and producer state from the segments.
      await broker().kill()
      for (const [topic, [batches]] of Object.entries(LOGS))
        await writeFile(firstSegmentOf(topic), Buffer.concat(batches))
      await broker().start()
      for (const topic of TOPICS)
        await side.alterConfigs(topic, { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' })
    })
    after(() => opened.close())

    test('the cleaner compacts every log, and keeps a reset marker until its horizon', async () => {
      await Promise.all(TOPICS.filter(topic => topic !== STUCK).map(assertCompacts))
      const recordCounts = async (topic: string) =>
        (await eventually(() => dumpLog(side, topic))).filter(isResetMarker).map(batch => batchField(batch, 'count'))
      for (const topic of ['reset', 'abort-and-reset', 'commit-and-reset'])
        deepStrictEqual(await recordCounts(topic), ['1'], topic)
      ok(!(await recordCounts('reset-past-horizon')).includes('1'))
    })

    test('control: the marker of an earlier release stops the cleaner', async () => {
      await eventually(
        async () => {
          await roll(STUCK)
          match(broker().output, new RegExp(`${STUCK}-0.* as uncleanable`))
        },
        { intervalMs: 200, timeoutMs: 30_000 },
      )
      match(broker().output, /Invalid negative producer epoch/)
    })

    const affected = () => [{ partition_directory: directoryOf(STUCK), markers: 1, first_offset: 2 }]

    test('while the broker runs, a dry run finds that marker and the repair is refused', async () => {
      await eventually(async () => deepStrictEqual(JSON.parse((await repair('--dry-run')).stdout), affected()))
      const { status, stderr } = await repair()
      strictEqual(status, 1)
      match(stderr, /in use by a Kafka broker/)
    })

    test('after the repair and a clean restart, the cleaner compacts every log', async () => {
      await broker().stop()
      const { stdout, stderr } = await repair()
      deepStrictEqual(JSON.parse(stdout || 'null'), affected(), stderr)
      await broker().start()
      await Promise.all(TOPICS.map(assertCompacts))
    })

    test('after a crash, the producer is still reset: its id is accepted with a lower epoch', async () => {
      await broker().kill()
      await broker().start()
      for (const topic of ['reset', 'abort-and-reset', 'commit-and-reset', STUCK]) {
        await eventually(() => roll(topic))
        await write(topic, 'local', Buffer.from('local'), { ...producer, producerEpoch: 0, baseSequence: 3 })
      }
    })

    test('after compaction and restarts, a forwarded producer continues under its own id', async () => {
      const send = (value: string, baseSequence: number) =>
        write('forwarded', value, Buffer.from(value), { ...producer, producerEpoch: 0, baseSequence })
      await eventually(() => roll('forwarded'))
      await send('next', 9)
      await rejects(send('skipped', 11), { actual: 45 })
      const values = (await side.consume('forwarded', { content: true }))[0]?.records.filter(row => row[6] !== 'filler')
      deepStrictEqual(
        values?.map(row => row[7]),
        ['a@1', 'next'],
      )
    })
  })
