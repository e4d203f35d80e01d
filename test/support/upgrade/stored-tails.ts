/**
 * Mirrors with their own retention, of which a joined node of a release has dropped segments. 0.4.0 did not record
 * the timestamps of what it dropped.
 */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { DAY_MS } from '../client-mode/late-history.ts'
import { eventually } from '../eventually.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import { assertEqualTopics, waitUntilInSync } from '../scenarios/equality.ts'
import type { JoinedFixture } from '../scenarios/joined-fixture.ts'
import { dumpLog, tailStartOf } from '../scenarios/logs.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import type { GenerateArgs, TopicSide } from '../scenarios/topic-side.ts'

const WAIT = { intervalMs: 300 }
const TOPICS = ['compacted', 'half-expired', 'expired', 'oversized'] as const
type Topic = (typeof TOPICS)[number]
const RECORDS = 600
const BATCH = 10
const VALUE_BYTES = 1000
/** With the record's own fields and its share of the batch header. */
const RECORD_BYTES_MAX = 1050
const RETENTION_MS = 3 * DAY_MS
const RETENTION_BYTES = 300_000
const COMPACTED = { 'cleanup.policy': 'compact,delete', 'min.compaction.lag.ms': String(DAY_MS) }
const BY_TIME = { 'retention.ms': String(RETENTION_MS) }
const MIRROR_CONFIGS: Readonly<Record<Topic, Readonly<Record<string, string>>>> = {
  compacted: {
    ...BY_TIME,
    'min.compaction.lag.ms': String(DAY_MS),
    'segment.bytes': String(2 ** 20),
    'min.cleanable.dirty.ratio': '0.01',
  },
  'half-expired': BY_TIME,
  expired: BY_TIME,
  oversized: { 'retention.bytes': String(RETENTION_BYTES) },
}
/** More than a segment of the broker. */
const OVERWRITES = 1100
/** More than the node's disk limit, and so more than any range that it has dropped. */
const SLACK = 100

export class StoredTails {
  readonly #fixture: JoinedFixture
  readonly #node: LockstepNode

  private constructor(fixture: JoinedFixture, node: LockstepNode) {
    this.#fixture = fixture
    this.#node = node
  }

  /** The node must not apply retention before its upgrade. */
  static async create(fixture: JoinedFixture, node: LockstepNode): Promise<StoredTails> {
    const { there, here } = fixture
    await Promise.all(TOPICS.map(topic => fill(there, topic)))
    const configs = { 'topic.config.sync.include': 'segment.ms' }
    const link = await MirrorLink.create(node, 'archive', { bootstrap: there.bootstrap, configs })
    for (const topic of TOPICS) await link.mirror(topic, MIRROR_CONFIGS[topic])
    for (const topic of TOPICS) {
      await waitUntilInSync({ source: there, mirror: here }, topic)
      await eventually(async () => ok((await tailStartOf(node, `${topic}-0`)) >= RECORDS - SLACK), WAIT)
    }
    return new StoredTails(fixture, node)
  }

  /** The node still has only a tail, and serves the records below it. */
  async assertServed(): Promise<void> {
    const { there, copies } = this.#fixture
    const mirror = copies(this.#node)
    await eventually(async () => strictEqual((await mirror.describe('compacted')).partitions[0]?.leader, 1001), WAIT)
    ok((await tailStartOf(this.#node, 'compacted-0')) > OVERWRITES + RECORDS)
    await assertEqualTopics({ source: there, mirror }, 'compacted')
  }

  /** Retention deletes what has expired, and nothing else. */
  async assertRetained(): Promise<void> {
    const { there, here } = this.#fixture
    await write(there, 'compacted', { count: BATCH, keys: BATCH })
    await waitUntilInSync({ source: there, mirror: here }, 'compacted')
    // The broker's cleaner empties the first segment. A search by time then finds a record only in the node's tail.
    await this.#node.rest.call('PUT', '/topics/compacted/configs/min.compaction.lag.ms', { value: '0' })
    await eventually(
      async () => ok((await dumpLog(here, 'compacted')).length < (RECORDS + 2 * OVERWRITES) / BATCH),
      WAIT,
    )
    // The deletion that these records cause shows that retention has run since the compaction.
    await write(there, 'oversized', { count: 2 * SLACK })
    const bySize = RECORDS + 2 * SLACK - Math.floor(RETENTION_BYTES / RECORD_BYTES_MAX)
    // Compaction has removed the first records of its topic, so the log may start behind them.
    const deletable = { compacted: OVERWRITES, 'half-expired': RECORDS / 2, expired: RECORDS, oversized: bySize }
    for (const topic of TOPICS.filter(name => name !== 'compacted'))
      await eventually(async () => {
        const start = await this.#startOf(topic)
        ok(
          start >= deletable[topic] - SLACK,
          `${topic} starts at ${start}, but ${deletable[topic]} records have expired`,
        )
      }, WAIT)
    for (const topic of TOPICS) {
      const start = await this.#startOf(topic)
      ok(start <= deletable[topic], `${topic} starts at ${start}, above ${deletable[topic]}`)
      const from = deletable[topic]
      deepStrictEqual(await latestOf(here, topic, from), await latestOf(there, topic, from), topic)
    }
  }

  async #startOf(topic: Topic): Promise<number> {
    return (await this.#fixture.here.describe(topic)).partitions[0]?.logStart ?? Number.NaN
  }
}

async function write(source: TopicSide, topic: Topic, generate: GenerateArgs): Promise<void> {
  await source.produce(topic, { generate: { valueBytes: VALUE_BYTES, random: true, ...generate }, batch: BATCH })
}

async function fill(source: TopicSide, topic: Topic): Promise<void> {
  await source.createTopic(topic, { configs: { 'retention.ms': '-1', ...(topic === 'compacted' && COMPACTED) } })
  if (topic === 'compacted') {
    await write(source, topic, { count: OVERWRITES, keys: 10, keyPrefix: 'overwritten' })
    await write(source, topic, { count: RECORDS, keys: RECORDS })
    await write(source, topic, { count: 2 * OVERWRITES, keys: 10, keyPrefix: 'overwritten' })
    return
  }
  const old = { timestamp: Date.now() - 2 * RETENTION_MS, timestampStep: 1 }
  await write(source, topic, { count: RECORDS / 2, ...(topic !== 'oversized' && old) })
  await write(source, topic, { count: RECORDS / 2, ...(topic === 'expired' && old) })
}

/** The offset and value of each key's last record. A record without a key counts by itself. */
async function latestOf(side: TopicSide, topic: string, from: number): Promise<Map<unknown, string>> {
  const { records = [] } = (await side.consume(topic, { from }))[0] ?? {}
  const isKeyed = topic === 'compacted'
  return new Map(records.map(([offset, , , key, value]) => [isKeyed ? key : offset, `${offset} ${value}`]))
}
