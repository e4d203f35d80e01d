/**
 * Client mode with topics as users have them: they start above offset 0, span several segments and hold old records.
 * Kafka's Java clients check searches by time, retention, and what a running consumer receives.
 */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { assertHoldsExactly, readCommitted } from '../../support/client-mode/committed-records.ts'
import {
  DAY_MS,
  HISTORY_START,
  SMALL_SEGMENTS,
  searchHistory,
  writeHistory,
} from '../../support/client-mode/late-history.ts'
import { retryingKafkaJs } from '../../support/clients/kafkajs.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { NEWEST_KAFKA as version } from '../../support/kafka/jars.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { verifyMirrors } from '../../support/scenarios/verification.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const WAIT = { timeoutMs: 90_000, intervalMs: 200 }
const MARKERS_PER_SECOND = 1000

const opened = new Opened()
let destination: KafkaCluster
let there: TopicSide
let here: TopicSide
let node: LockstepNode
let link: MirrorLink
/** It does not sync retention. */
let independent: MirrorLink

function present<T>(value: T | null | undefined): T {
  ok(value !== undefined && value !== null)
  return value
}

const partitionOf = async (side: TopicSide, topic: string, partition = 0) =>
  present((await side.describe(topic)).partitions[partition])

const offsetsOf = async (side: TopicSide, topic: string, partition = 0): Promise<[number, number]> => {
  const { logStart, highWatermark } = await partitionOf(side, topic, partition)
  return [logStart, highWatermark]
}

const healthOf = async (topic: string, through = link) => {
  const { health, health_reasons = [] } = await through.describe(topic)
  return { health, text: health_reasons.map(({ code, message }) => `${code}: ${message}`).join('\n') }
}

const caughtUp = (topic: string, through = link) =>
  eventually(async () => {
    strictEqual((await offsetsOf(here, topic))[1], (await offsetsOf(there, topic))[1])
    deepStrictEqual(await healthOf(topic, through), { health: 'HEALTHY', text: '' })
  }, WAIT)

async function cli(line: string): Promise<{ code: number; text: string }> {
  const { code, out, err } = await lockstepAt(node.rest.origin, line.split(' '), { answer: 'y' })
  return { code, text: (out + err).replace(/\s+/g, ' ') }
}

async function createWithAbortedOffsets(topic: string): Promise<void> {
  await there.createTopic(topic)
  const old = { count: 2, timestamp: Date.now() - 6 * DAY_MS, timestampStep: 1 }
  await there.produce(topic, { generate: old, transaction: { id: topic, end: 'abort' } })
  await eventually(async () => strictEqual((await offsetsOf(there, topic))[1], 3))
}

/** Three aborted offsets before six days of records: the only markers are in the first segment. */
async function writeMarkedHistory(topic: string): Promise<number[]> {
  await createWithAbortedOffsets(topic)
  return await writeHistory(there, topic, { startsLate: false })
}

describe('client mode with old topics', { skip: skipWithout('java'), concurrency: true }, () => {
  before(async () => {
    // The brokers do not remove segments during the run, so deleted batches stay in them.
    const properties = {
      ...SMALL_SEGMENTS,
      'log.retention.check.interval.ms': '3600000',
      'log.initial.task.delay.ms': '3600000',
    }
    const [source, cluster, driver] = await opened.all<[KafkaCluster, KafkaCluster, JavaDriver]>([
      KafkaCluster.start({ version, properties }),
      KafkaCluster.start({ version, properties, brokers: { combined: 1, more: 1 } }),
      JavaDriver.start({ version }),
    ])
    destination = cluster
    const sideOf = (one: KafkaCluster) =>
      new TopicSide(driver, { bootstrap: one.bootstrap, dataDirectory: one.node(1).dataDirectory })
    there = sideOf(source)
    here = sideOf(destination)
    node = await opened.add(
      LockstepNode.start({
        clusterId: destination.clusterId,
        properties: {
          'destination.bootstrap.servers': destination.bootstrap,
          'lockstep.secret.key.file': await writeSecretKey(opened),
          'lockstep.client.markers.per.second': String(MARKERS_PER_SECOND),
          'lockstep.client.session.timeout.ms': '30000',
        },
      }),
    )
    const remote = { bootstrap: source.bootstrap, clusterId: source.clusterId }
    const fast = { 'metadata.max.age.ms': '1000' }
    link = await MirrorLink.create(node, 'west', { ...remote, configs: fast })
    const configs = { 'topic.config.sync.include': 'segment.ms' }
    independent = await MirrorLink.create(node, 'archive', { ...remote, configs })
  })

  after(() => opened.close())

  // Fillers with the current time made every search beyond the first segment return no offset.
  test("a search by time returns the source's offset, before and after a promote", async () => {
    await there.createTopic('late')
    const times = await writeHistory(there, 'late')
    await link.mirror('late')
    await caughtUp('late')
    const { leader } = await partitionOf(here, 'late')
    const { dataDirectory } = destination.node(leader)
    const segments = await new TopicSide(here.driver, { ...here, dataDirectory }).files('late', 0, ['.log'])
    ok(segments.length > 3, `${segments}`)
    const expected = await searchHistory(there, 'late', times)
    deepStrictEqual(await searchHistory(here, 'late', times), expected)
    const [promoted] = await link.promoteAtOnce(['late'])
    deepStrictEqual(present(promoted).warnings ?? [], [])
    await link.waitForStatus('late', 'STOPPED')
    deepStrictEqual(await searchHistory(here, 'late', times), expected)
    deepStrictEqual(await offsetsOf(here, 'late'), await offsetsOf(there, 'late'))
  })

  // That missing result was taken for the log end, and all records were deleted.
  test('independent retention deletes only expired records, and verify notices any other loss', async () => {
    await there.createTopic('kept')
    await writeHistory(there, 'kept')
    await independent.mirror('kept', { 'retention.ms': String(3 * DAY_MS) })
    await caughtUp('kept', independent)
    const start = await eventually(async () => {
      const [logStart] = await offsetsOf(here, 'kept')
      ok(logStart > HISTORY_START + 10_000, `the log starts at ${logStart}`)
      return logStart
    }, WAIT)
    const [firstKept = -1] = await searchHistory(there, 'kept', [Date.now() - 3 * DAY_MS])
    ok(start <= firstKept, `${start} is above the first offset within the retention, ${firstKept}`)
    strictEqual((await verifyMirrors(node, 'archive', ['kept'])).outcome, 'EQUAL')
    const { body } = await node.rest.request('GET', '/metrics')
    match(String(body), /^lockstep_deleted_offsets_total\{reason="retention_time"\} [1-9]/m)

    await here.deleteRecords('kept', { 0: -1 })
    strictEqual((await verifyMirrors(node, 'archive', ['kept'])).outcome, 'INCOMPLETE')
    await there.produce('kept', { generate: { count: 5 } })
    await eventually(async () => {
      strictEqual((await offsetsOf(here, 'kept'))[1], (await offsetsOf(there, 'kept'))[1])
      const { health, text } = await healthOf('kept', independent)
      match(`${health} ${text}`, /^DEGRADED RECORDS_DELETED_EARLY: partition 0 starts at offset 23000/)
    }, WAIT)
    const { code, text } = await cli('verify kept --link archive')
    ok(code !== 0)
    match(text, /deleted records that are within its retention\.ms/)
  })

  test('a log start offset that would pass the last marker of old records stays at the markers', async () => {
    const times = await writeMarkedHistory('marked')
    match((await cli('mirror create marked --link west --dry-run')).text, /kafka-go.*search by time.*earlier offset/)
    await link.mirror('marked')
    await caughtUp('marked')
    await there.deleteRecords('marked', { 0: HISTORY_START })
    await there.produce('marked', { generate: { count: 1, timestamp: present(times.at(-1)) } })
    await caughtUp('marked')
    // The log start offset follows after the append.
    await there.produce('marked', { generate: { count: 1, timestamp: present(times.at(-1)) } })
    await caughtUp('marked')
    const found = await searchHistory(here, 'marked', times)
    ok(
      found.every(offset => offset >= 0 && offset < 3),
      `${found}`,
    )
    match((await cli('mirror promote marked --link west --dry-run')).text, /markers have filled.*kafka-go/)

    // A later marker in the same segment makes the earlier ones unnecessary.
    await there.produce('marked', { generate: { count: 2 }, transaction: { id: 'marked', end: 'commit' } })
    const [, end] = await offsetsOf(there, 'marked')
    await there.deleteRecords('marked', { 0: end - 3 })
    await there.produce('marked', { generate: { count: 1 } })
    await eventually(
      async () => deepStrictEqual(await offsetsOf(here, 'marked'), await offsetsOf(there, 'marked')),
      WAIT,
    )
  })

  test('searches work after retention has overtaken a mirror with markers, and older records follow', async () => {
    await createWithAbortedOffsets('skipped')
    await link.mirror('skipped')
    await caughtUp('skipped')
    await link.must('pause', ['skipped'])
    await there.produce('skipped', { generate: { count: 10 } })
    const times = await writeHistory(there, 'skipped', { startsLate: false })
    await there.deleteRecords('skipped', { 0: 13 })
    strictEqual((await cli('mirror resume skipped --link west --accept-fillers')).code, 0)
    await eventually(async () => strictEqual((await offsetsOf(here, 'skipped'))[1], 23_013), WAIT)
    deepStrictEqual(new Set(await searchHistory(here, 'skipped', times)), new Set([12]))
    await caughtUp('skipped')
    await assertHoldsExactly(here, 'skipped', await readCommitted(there, 'skipped'))
  })

  // A marker has the current time. It must not roll the segment, which would then hold only the deleted fillers.
  for (const [end, segmentMs] of [
    ['abort', DAY_MS],
    ['commit', 600_000],
  ] as const)
    test(`a search for an early time works in a mirror that starts with an old transaction (${end})`, async () => {
      const [topic, sixDaysAgo] = [`${end}-first`, Date.now() - 6 * DAY_MS]
      await there.createTopic(topic)
      await there.produce(topic, { generate: { count: 10, timestamp: sixDaysAgo, timestampStep: 1 } })
      const generate = { count: 2, timestamp: sixDaysAgo + 100, timestampStep: 1 }
      await there.produce(topic, { generate, transaction: { id: topic, end } })
      await there.produce(topic, { generate })
      await there.deleteRecords(topic, { 0: 10 })
      await link.mirror(topic, { 'segment.ms': String(segmentMs) })
      await caughtUp(topic)
      deepStrictEqual(await searchHistory(here, topic, [0, 2, sixDaysAgo + 100]), [10, 10, 10])
    })

  test('a search works in a mirror that starts at a marker, which is newer than the records after it', async () => {
    const [topic, sixDaysAgo] = ['marker-first', Date.now() - 6 * DAY_MS]
    await createWithAbortedOffsets(topic)
    await there.produce(topic, { generate: { count: 2, timestamp: sixDaysAgo + 100, timestampStep: 1 } })
    await there.deleteRecords(topic, { 0: 2 })
    // The mirror's marker rolls the segment of the fillers.
    await link.mirror(topic, { 'segment.ms': '1' })
    await caughtUp(topic)
    deepStrictEqual(await searchHistory(here, topic, [2, sixDaysAgo + 100]), [2, 2])
  })

  test('the health of a promoted topic names failing searches until its replica is replaced', async () => {
    const times = await writeMarkedHistory('hidden')
    await link.mirror('hidden')
    await caughtUp('hidden')
    await link.promoteAtOnce(['hidden'])
    await link.waitForStatus('hidden', 'STOPPED')
    await here.deleteRecords('hidden', { 0: HISTORY_START })
    strictEqual((await searchHistory(here, 'hidden', times)).at(-1), -1)
    await eventually(async () => match((await healthOf('hidden')).text, /TIME_SEARCH_FAILS.*kafka-reassign/), WAIT)

    const { leader } = await partitionOf(here, 'hidden')
    await here.call('admin-cluster', { op: 'reassign', partitions: { 'hidden-0': [3 - leader] } })
    await eventually(async () => strictEqual((await healthOf('hidden')).text, ''), WAIT)
    const { records } = present((await here.consume('hidden'))[0])
    strictEqual(records[0]?.[0], HISTORY_START)
    const expected = times.map(time => records.find(([, timestamp]) => timestamp >= time)?.[0])
    deepStrictEqual(await searchHistory(here, 'hidden', times), expected)
  })

  // The consumer received an empty record for each offset that the source had deleted.
  test('a mirror that retention has overtaken writes fillers only with consent, each time', async () => {
    await there.createTopic('overtaken')
    await there.produce('overtaken', { generate: { count: 10 } })
    await there.deleteRecords('overtaken', { 0: 5 })
    await link.mirror('overtaken')
    await caughtUp('overtaken')
    const overtake = async () => {
      await there.produce('overtaken', { generate: { count: 2990, valueBytes: 1 } })
      // A log that starts inside the next batch would return that batch whole, and need no fillers.
      const { first } = await there.produce('overtaken', { generate: { count: 10 } })
      await there.deleteRecords('overtaken', { 0: present(first[0]) })
    }
    const received: string[] = []
    const consumer = retryingKafkaJs(here.bootstrap).consumer({ groupId: 'reader', maxWaitTimeInMs: 200 })
    await consumer.connect()
    try {
      await consumer.subscribe({ topic: 'overtaken', fromBeginning: true })
      await consumer.run({ eachMessage: async ({ message }) => void received.push(message.offset) })
      await eventually(() => strictEqual(received.length, 5), WAIT)
      await link.must('pause', ['overtaken'])
      await overtake()
      match((await cli('mirror resume overtaken --link west')).text, /2990 offsets.*--accept-fillers/)
      match((await cli('mirror promote overtaken --link west --dry-run')).text, /2990 offsets.*--accept-fillers/)
      strictEqual((await link.describe('overtaken')).mirror_status, 'PAUSED')
      deepStrictEqual(
        [received, await offsetsOf(here, 'overtaken')],
        [
          ['5', '6', '7', '8', '9'],
          [5, 10],
        ],
      )
    } finally {
      await consumer.disconnect()
    }
    strictEqual((await cli('mirror resume overtaken --link west --accept-fillers')).code, 0)
    // The operator starts consumers at the first HEALTHY, so the fillers must be gone by then.
    await eventually(async () => strictEqual((await healthOf('overtaken')).health, 'HEALTHY'), { intervalMs: 1 })
    deepStrictEqual(await offsetsOf(here, 'overtaken').then(([logStart]) => logStart), 3000)
    await caughtUp('overtaken')
    await assertHoldsExactly(here, 'overtaken', await readCommitted(there, 'overtaken'))

    await link.must('pause', ['overtaken'])
    await overtake()
    ok((await cli('mirror resume overtaken --link west')).code !== 0)
  })

  test('an active mirror fails before it writes fillers, also in a new partition, and reports its lag', async () => {
    await there.createTopic('active')
    await there.produce('active', { generate: { count: 10 } })
    const own = await MirrorLink.create(node, 'pausable', {
      bootstrap: there.bootstrap,
      configs: { 'metadata.max.age.ms': '1000' },
    })
    await own.mirror('active')
    await caughtUp('active', own)
    const overtake = async (partition: number) => {
      await own.alter({ 'cluster.link.paused': 'true' })
      await own.waitForStatus('active', 'LINK_PAUSED')
      if (partition > 0) await there.createPartitions('active', partition + 1)
      const { last } = await there.produce('active', { partition, batch: 10, generate: { count: 100 } })
      await there.deleteRecords('active', { [partition]: present(last[partition]) })
      await own.alter({ 'cluster.link.paused': 'false' })
      const failed = await eventually(() => own.waitForStatus('active', 'FAILED'), WAIT)
      match(failed.reason ?? '', /running consumers can receive.*--accept-fillers/)
      strictEqual(failed.mirror_lags[partition]?.lag, 100)
    }
    for (const [partition, untouched] of [
      [0, 10],
      [0, 0],
    ].entries()) {
      await overtake(partition)
      deepStrictEqual(await offsetsOf(here, 'active', partition), untouched)
      strictEqual((await cli('mirror resume active --link pausable --accept-fillers')).code, 0)
      await caughtUp('active', own)
    }
    await assertHoldsExactly(here, 'active', await readCommitted(there, 'active'))
  })

  // Kafka Streams purges right behind its consumer, and the mirror failed whenever it was a moment late.
  test('an overtaken mirror of a repartition topic continues without consent', async () => {
    const topic = 'app-words-repartition'
    await there.createTopic(topic)
    await link.mirror(topic)
    for (const start of [90, 190]) {
      await link.must('pause', [topic])
      await there.produce(topic, { batch: 10, generate: { count: 100 } })
      await there.deleteRecords(topic, { 0: start })
      await link.must('resume', [topic])
      await eventually(async () => deepStrictEqual(await offsetsOf(here, topic), [start, start + 10]), WAIT)
      await assertHoldsExactly(here, topic, await readCommitted(there, topic))
    }
  })

  test('a mirror with independent retention keeps its records, and needs consent for the markers', async () => {
    await there.createTopic('archived')
    await there.produce('archived', { generate: { count: 10 } })
    await independent.mirror('archived')
    await caughtUp('archived', independent)
    await independent.must('pause', ['archived'])
    await there.produce('archived', { batch: 10, generate: { count: 100 } })
    await there.deleteRecords('archived', { 0: 100 })
    match((await cli('mirror resume archived --link archive')).text, /90 offsets.*kafka-go.*--accept-fillers/)
    deepStrictEqual(await offsetsOf(here, 'archived'), [0, 10])
    strictEqual((await cli('mirror resume archived --link archive --accept-fillers')).code, 0)
    await caughtUp('archived', independent)
    deepStrictEqual(await offsetsOf(here, 'archived'), [0, 110])
  })

  test('the lag shows while a long offset gap is filled, and in the result of a failover', async () => {
    const gap = 300 * MARKERS_PER_SECOND
    await there.createTopic('gap')
    await there.produce('gap', { generate: { count: 1 } })
    await independent.mirror('gap')
    await caughtUp('gap', independent)
    const generate = { count: gap, valueBytes: 0 }
    await there.produce('gap', { generate, codec: 'zstd', transaction: { id: 'gap', end: 'abort' } })
    await eventually(async () => {
      const { lag, reason } = present((await independent.describe('gap')).mirror_lags[0])
      match(reason ?? '', /filling offsets/)
      ok(present(lag) > gap / 2, `the lag is ${lag}`)
    }, WAIT)
    const [row] = await independent.must('failover', ['gap'])
    const stopped = present(row?.partitions?.[0])
    strictEqual(stopped.last_known_lag, gap + 2 - present(stopped.stop_offset))
  })
})
