/**
 * Mirrors a transactional, a compacted and an old topic into Apache Kafka through its client port, promotes them, and
 * compares their records and searches by time.
 */

import { grouped } from '../../src/core/counted.ts'
import { durationText } from '../../src/core/duration-text.ts'
import { DemoError } from '../../src/tools/demo/demo-error.ts'
import { type DemoStage, unexpectedEnd } from '../../src/tools/demo/demo-stage.ts'
import { caughtUp, interrupted, stopMirror } from '../../src/tools/demo/mirror-steps.ts'
import type { NodeProcess } from '../../src/tools/demo/node-process.ts'
import { assertHoldsExactly, readCommitted } from '../../test/support/client-mode/committed-records.ts'
import {
  HISTORY_START,
  SMALL_SEGMENTS,
  searchHistory,
  writeHistory,
} from '../../test/support/client-mode/late-history.ts'
import { eventually } from '../../test/support/eventually.ts'
import { JavaDriver } from '../../test/support/java/driver.ts'
import { KafkaCluster } from '../../test/support/kafka/cluster.ts'
import { kafkaJars, NEWEST_KAFKA } from '../../test/support/kafka/jars.ts'
import { Opened } from '../../test/support/opened.ts'
import { eagerCleaner, fillCompacted } from '../../test/support/scenarios/compacted-topic.ts'
import { TopicSide } from '../../test/support/scenarios/topic-side.ts'
import { writeSecretKey } from '../../test/support/security/secret-key-file.ts'

const LINK = 'west'
const TRANSACTIONAL = 'orders'
const COMPACTED = 'customers'
const OLD = 'clicks'
const TOPICS = [TRANSACTIONAL, COMPACTED, OLD]
const PARTITIONS = 4
const TRANSACTIONS = 12
const RECORDS_PER_TRANSACTION = 1000
const START_OFFSET = 100
const LONG_WAIT = { timeoutMs: 30_000 }

interface Deployment {
  readonly source: TopicSide
  readonly destination: TopicSide
  readonly node: NodeProcess
}

/** Resolves to the summary line. Rejects at any difference or failure, or with the signal's reason. */
export async function playClientOnce(stage: DemoStage): Promise<string> {
  const startedMs = stage.clock.monotonicMs()
  const opened = new Opened()
  try {
    const deployment = await deploy(stage, opened)
    const ends = [unexpectedEnd(deployment.node), interrupted(stage.signal)]
    const { records, offsets } = await Promise.race([migrate(stage, deployment), ...ends])
    return (
      `${grouped(records)} committed records in ${grouped(offsets)} offsets, ` +
      `${durationText(stage.clock.monotonicMs() - startedMs)} in total: every record is at its source offset`
    )
  } finally {
    await opened.close()
  }
}

async function deploy(stage: DemoStage, opened: Opened): Promise<Deployment> {
  const version = NEWEST_KAFKA
  stage.io.err(`Starting Apache Kafka ${version}. The first run takes longer, because Maven downloads it.\n`)
  await kafkaJars(version)
  const [source, destination, driver] = await opened.all<[KafkaCluster, KafkaCluster, JavaDriver]>([
    KafkaCluster.start({ version, properties: eagerCleaner }),
    KafkaCluster.start({ version, properties: SMALL_SEGMENTS }),
    JavaDriver.start({ version }),
  ])
  stage.signal.throwIfAborted()
  const node = await stage.startNode('lockstep', 1, {
    clusterId: destination.clusterId,
    properties: {
      'destination.bootstrap.servers': destination.bootstrap,
      'lockstep.secret.key.file': await writeSecretKey(opened),
    },
  })
  // The node stops first, so that it can leave its group.
  await opened.add(Promise.resolve({ close: () => node.stop(stage.clock, 1000) }))
  const link = { configs: { 'bootstrap.servers': source.bootstrap }, sourceClusterId: source.clusterId }
  await eventually(() => node.admin.createLink(LINK, link), LONG_WAIT)
  const sideOf = (cluster: KafkaCluster) =>
    new TopicSide(driver, { bootstrap: cluster.bootstrap, dataDirectory: cluster.node(1).dataDirectory })
  return { source: sideOf(source), destination: sideOf(destination), node }
}

async function migrate(stage: DemoStage, deployment: Deployment): Promise<{ records: number; offsets: number }> {
  const { source, destination, node } = deployment
  const say = (text: string) => stage.io.err(`${text}\n`)
  say(`a Lockstep node without a disk is a client of the destination cluster (${destination.bootstrap})`)
  await source.createTopic(OLD)
  const [times] = await Promise.all([writeHistory(source, OLD), writeTransactional(source), writeCompacted(source)])
  say(`${OLD} starts at offset ${grouped(HISTORY_START)}, and holds six days of records in several segments`)
  say(`${TRANSACTIONAL} has aborted transactions and starts at offset ${START_OFFSET}; ${COMPACTED} is compacted`)
  for (const topic of TOPICS) await node.admin.createMirror(LINK, topic)
  for (const topic of TOPICS) {
    const mirror = { node, link: LINK, topic }
    const { partitions } = await source.describe(topic)
    const endOffsets = partitions.map(({ lastStable }) => lastStable)
    await caughtUp(stage, mirror, endOffsets)
    await stopMirror(stage, mirror, 'promote')
  }
  say("the topics are mirrored and promoted; comparing with Kafka's Java consumer at both isolation levels")
  const [expected, found] = await Promise.all([
    searchHistory(source, OLD, times),
    searchHistory(destination, OLD, times),
  ])
  if (String(found) !== String(expected))
    throw new DemoError(`searches by time in ${OLD} return the offsets ${found}, but ${expected} at the source`)
  say(`${times.length} searches by time in ${OLD} return the source's offsets, from ${found[0]} to ${found.at(-1)}`)
  const total = { records: 0, offsets: 0 }
  for (const topic of TOPICS) {
    const committed = await readCommitted(source, topic)
    await assertHoldsExactly(destination, topic, committed)
    for (const [partition, { start, end, records }] of Object.entries(committed)) {
      const next = { partition: Number(partition), records: [{ key: 'local', value: 'written after the promote' }] }
      const offset = (await destination.produce(topic, next)).first[partition]
      if (offset !== end) throw new DemoError(`${topic}-${partition} continues at offset ${offset}, not at ${end}`)
      total.records += records.length
      total.offsets += end - start
    }
  }
  return total
}

/** Every third transaction is aborted, the last one too. */
async function writeTransactional(source: TopicSide): Promise<void> {
  await source.createTopic(TRANSACTIONAL, { partitions: PARTITIONS })
  for (let seed = 1; seed <= TRANSACTIONS; seed++)
    await source.produce(TRANSACTIONAL, {
      transaction: { id: 'checkout', end: seed % 3 === 0 ? 'abort' : 'commit' },
      codec: 'lz4',
      generate: { count: RECORDS_PER_TRANSACTION, keys: RECORDS_PER_TRANSACTION, headers: 2, seed },
    })
  const starts = Array.from({ length: PARTITIONS }, (_, partition) => [partition, START_OFFSET])
  await source.deleteRecords(TRANSACTIONAL, Object.fromEntries(starts))
}

async function writeCompacted(source: TopicSide): Promise<void> {
  const configs = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.001', 'segment.ms': '1000' }
  await source.createTopic(COMPACTED, { configs })
  await fillCompacted(source, COMPACTED)
}
