/**
 * The joined demo as a proof: old and new records are mirrored and promoted, retention runs, and every replica is
 * compared on disk. Called by scripts/kafka-demo for --once.
 */
import { join } from 'node:path'
import { byteText } from '../../src/core/byte-text.ts'
import { grouped } from '../../src/core/counted.ts'
import { durationText } from '../../src/core/duration-text.ts'
import { buildBatch } from '../../src/kafka/protocol/batches/build-batch.ts'
import { type BatchFacts, factsOnDisk, firstDifference } from '../../src/tools/demo/compare-logs.ts'
import { DemoError } from '../../src/tools/demo/demo-error.ts'
import { type DemoStage, unexpectedEnd } from '../../src/tools/demo/demo-stage.ts'
import { appendOne, caughtUp, interrupted, stopMirror } from '../../src/tools/demo/mirror-steps.ts'
import { OrderProducer } from '../../src/tools/demo/order-producer.ts'
import { TopicClient } from '../../src/tools/demo/topic-client.ts'
import { eventually } from '../../test/support/eventually.ts'
import { type JoinedSet, setUp, VERSION } from './joined-set.ts'
import { createTopic, placesOf } from './topic-places.ts'

const RECORDS_PER_REQUEST = 1000
/** The mirror is created when so much has been written: it catches up first and follows the rest. */
const WRITTEN_BEFORE = 0.75
/** Of the records written before. Both Kafka's default retention and the cluster's would delete them. */
const AGE_DAYS = 30
const AGE_MS = AGE_DAYS * 86_400_000
const LONG_WAIT = { timeoutMs: 30_000 }

/**
 * Resolves to the line with the figures. Rejects with DemoError at any difference or failure, or the signal's reason.
 */
export async function playJoinedOnce(stage: DemoStage, records: number): Promise<string> {
  const { clock } = stage
  const say = (text: string) => stage.io.err(`${text}\n`)
  const startedMs = clock.monotonicMs()
  const set = await setUp(stage)
  try {
    say(`a Lockstep node has joined an Apache Kafka ${VERSION} cluster, data in ${stage.folder}`)
    const play = async () => {
      const { endOffsets, mirroringMs } = await mirrorOrders(stage, set, records)
      say(`${grouped(records)} records written to the source and mirrored to the cluster; promoting`)
      await stopMirror(stage, set.mirror, 'promote')
      say(`promoted with records that are ${AGE_DAYS} days old; the cluster keeps 1 day by default, the source all`)
      await awaitRetention(stage, set)
      say('retention has run on every broker; comparing')
      const { batches, bytes } = await compare(set, { endOffsets, records })
      for (const [partition, expectedOffset] of endOffsets.entries())
        await eventually(() => appendToLeader(stage, set, { partition, expectedOffset }), LONG_WAIT)
      return (
        `${grouped(records)} records, ${grouped(batches)} batches, ${grouped(bytes)} bytes mirrored at ` +
        `${byteText((bytes * 1000) / mirroringMs)}/s, ${durationText(clock.monotonicMs() - startedMs)} ` +
        'in total: source and both Kafka brokers are equal'
      )
    }
    return await Promise.race([play(), unexpectedEnd(set.node), interrupted(stage.signal)])
  } finally {
    await set.close()
  }
}

/** Returns when the mirror has everything. */
async function mirrorOrders(
  stage: DemoStage,
  { node, client, mirror }: JoinedSet,
  records: number,
): Promise<{ endOffsets: readonly number[]; mirroringMs: number }> {
  const { clock, signal } = stage
  let ageMs = AGE_MS
  const producer = new OrderProducer(client, { ...stage, clock: { ...clock, nowMs: () => clock.nowMs() - ageMs } })
  const options = { perRequest: RECORDS_PER_REQUEST, signal }
  const before = Math.floor(records * WRITTEN_BEFORE)
  await producer.write(before, options)
  ageMs = 0
  const beganMs = clock.monotonicMs()
  await node.admin.createMirror(mirror.link, mirror.topic)
  await producer.write(records - before, options)
  await caughtUp(stage, mirror, producer.endOffsets)
  return { endOffsets: producer.endOffsets, mirroringMs: clock.monotonicMs() - beganMs }
}

/** Writes an equally old record to a topic with the cluster's defaults, and waits until every broker has deleted it. */
async function awaitRetention({ clock }: DemoStage, { cluster }: JoinedSet): Promise<void> {
  const topic = 'expiring'
  const anyBroker = cluster.brokers[0]?.address ?? ''
  await createTopic(anyBroker, { topic, partitions: 1, replicationFactor: cluster.brokers.length, clock })
  const batches = buildBatch({ records: [{ timestamp: BigInt(clock.nowMs() - AGE_MS), key: null, value: null }] })
  await eventually(async () => {
    const [place] = await placesOf(anyBroker, topic, clock)
    const client = await TopicClient.connect(cluster.node(place?.leaderId ?? -1).address, topic, clock)
    await client.append([{ partition: 0, batches }]).finally(() => client.close())
  }, LONG_WAIT)
  for (const { id, dataDirectory } of cluster.brokers)
    await eventually(async () => {
      const left = await factsOnDisk(join(dataDirectory, `${topic}-0`))
      if (left.length > 0) throw new DemoError(`retention has not run on broker ${id}`)
    }, LONG_WAIT)
}

/** The files of the source and of each broker. */
async function compare(
  { source, cluster, mirror }: JoinedSet,
  of: { readonly endOffsets: readonly number[]; readonly records: number },
): Promise<{ batches: number; bytes: number }> {
  const all: BatchFacts[] = []
  for (const [partition, end] of of.endOffsets.entries()) {
    const folder = `${mirror.topic}-${partition}`
    const there = await factsOnDisk(join(source.node(1).dataDirectory, folder))
    const last = there.at(-1)?.lastOffset ?? -1
    if (last + 1 !== end) throw new DemoError(`${folder} of the source ends at ${last + 1}, not at ${end}`)
    // A follower may be one fetch behind its leader.
    for (const { id, dataDirectory } of cluster.brokers)
      await eventually(async () => {
        const difference = firstDifference(there, await factsOnDisk(join(dataDirectory, folder)))
        if (difference !== undefined) throw new DemoError(`${folder} on broker ${id}: ${difference}`)
      }, LONG_WAIT)
    all.push(...there)
  }
  const records = all.reduce((sum, batch) => sum + batch.records, 0)
  if (records !== of.records) throw new DemoError(`${of.records} records were written, all sides have ${records}`)
  return { batches: all.length, bytes: all.reduce((sum, batch) => sum + batch.sizeBytes, 0) }
}

/** Brokers hear of their leadership, and of the fence that is gone, a moment after the promote. */
async function appendToLeader(
  stage: DemoStage,
  { cluster, mirror }: JoinedSet,
  at: { readonly partition: number; readonly expectedOffset: number },
): Promise<void> {
  const places = await placesOf(cluster.brokers[0]?.address ?? '', mirror.topic, stage.clock)
  const { leaderId } = places.find(({ partition }) => partition === at.partition) ?? {}
  const leader = cluster.brokers.find(({ id }) => id === leaderId)
  if (!leader) throw new DemoError(`${mirror.topic}-${at.partition} is led by ${leaderId}, not by a Kafka broker`)
  const client = await TopicClient.connect(leader.address, mirror.topic, stage.clock)
  try {
    await appendOne(stage, client, at)
  } finally {
    client.close()
  }
}
