/** The case of many topics: the node's memory while it creates and mirrors them, and the time to promote half. */
import { deepStrictEqual, ok, partialDeepStrictEqual, strictEqual } from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { mapBounded } from '../../src/core/async/bounded-work.ts'
import { eventually } from '../../test/support/eventually.ts'
import { peakWhile } from '../../test/support/hostile/node-memory.ts'
import type { LockstepNode } from '../../test/support/lockstep-process.ts'
import { Opened } from '../../test/support/opened.ts'
import { ManyPartitions } from '../../test/support/scenarios/many-partitions.ts'
import { assertSameRecords } from './same-records.ts'
import { type Result, type Site, timesText } from './site.ts'

const RECORDS = 5
/** A new link coordinator waits this long before it stops a mirror. */
const IDLE_MS = 10_000
const MEMORY_MIB_MAX = 1024
const PROMOTE_SECONDS = 5
const POLL = { timeoutMs: 180_000, intervalMs: 200 }

/** Each topic has one partition and one group. */
export async function manyTopics(site: Site, count: number): Promise<Result[]> {
  const plan = { prefix: site.unique('many'), topics: count, partitions: 1, together: 500 }
  const topics = Array.from({ length: count }, (_, index) => `${plan.prefix}-${index}`)
  const opened = new Opened()
  try {
    const source = await opened.add(ManyPartitions.connect(site.near.bootstrap, plan))
    const mirrors = await opened.add(ManyPartitions.connect(site.destination.cluster.bootstrap, plan))
    await source.create()
    await eventually(() => source.ends(), POLL)
    await source.produce(RECORDS)
    await eventually(() => source.commit(count, RECORDS - 2), POLL)
    const [peakMib, results] = await site.withNode(node =>
      peakWhile(node.pid, () => operate(site, node, { prefix: plan.prefix, topics, mirrors })),
    )
    await mapBounded(topics, 20, topic => assertSameRecords(site, { topic, mirror: topic }))
    return [...results, ['Peak memory', `${peakMib} MiB`, `< ${MEMORY_MIB_MAX} MiB`, peakMib < MEMORY_MIB_MAX]]
  } finally {
    await opened.close()
  }
}

async function operate(
  site: Site,
  node: LockstepNode,
  { prefix, topics, mirrors }: { prefix: string; topics: readonly string[]; mirrors: ManyPartitions },
): Promise<Result[]> {
  const { rest } = node
  const rows = async (method: string, path: string, body?: object): Promise<Record<string, unknown>[]> =>
    ((await rest.call(method, `/links/${prefix}${path}`, body)) as { data: Record<string, unknown>[] }).data
  const listed = (path: string, count: number): Promise<void> =>
    eventually(async () => strictEqual((await rows('GET', path)).length, count), POLL)
  const filters = [{ name: prefix, patternType: 'PREFIXED', filterType: 'INCLUDE' }]
  const configs = Object.entries({
    'bootstrap.servers': site.near.bootstrap,
    'auto.create.mirror.topics.enable': 'true',
    'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters: filters }),
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.group.filters': JSON.stringify({ groupFilters: filters }),
  }).map(([name, value]) => ({ name, value }))

  const creating = await site.timed('creating', node, async () => {
    const link = { source_cluster_id: site.near.clusterId, configs }
    await eventually(() => rest.call('POST', `/links?link_name=${prefix}`, link))
    await eventually(async () => ok((await mirrors.ends()).values().every(end => end === BigInt(RECORDS))), POLL)
  })
  const idling = await site.timed('idling', node, () => pause(IDLE_MS))

  const names = topics.slice(0, topics.length / 2)
  const promoting = await site.timed('promoting', node, async () => {
    const results = await rows('POST', '/mirrors:promote', { mirror_topic_names: names, accept: ['SOURCE_WRITES'] })
    deepStrictEqual(results.flatMap(({ error_message }) => error_message ?? []).slice(0, 3), [])
    // Polling the whole list would take a large share of the node's CPU time.
    const last = () => rest.call('GET', `/links/${prefix}/mirrors/${names.at(-1)}`)
    await eventually(async () => partialDeepStrictEqual(await last(), { mirror_status: 'STOPPED' }))
    await listed('/mirrors?mirror_status=STOPPED', names.length)
  })
  const isFast = promoting.seconds <= 1.1 * PROMOTE_SECONDS
  return [
    [`Create and copy ${topics.length}`, timesText(creating)],
    ['Idle CPU', `${((100 * idling.nodeCpu) / idling.seconds).toFixed(0)}%`],
    [`Promote ${names.length}`, timesText(promoting), `about ${PROMOTE_SECONDS} s`, isFast],
  ]
}
