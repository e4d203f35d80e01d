/** Counts the requests between two nodes during each action on many topics. */
import { ok, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { eventually } from '../../eventually.ts'
import { ManyPartitions } from '../../scenarios/many-partitions.ts'
import { type Peer, startPeersWorld } from '../../scenarios/peers-world.ts'

const plan = { prefix: 'many', topics: 250, partitions: 1 }
const ALL = [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }]
const POLL = { timeoutMs: 120_000, intervalMs: 300 }

/** Fetches are left out, because their number depends on time. */
async function requestsOf({ node }: Peer) {
  const { body } = await node.rest.request('GET', '/metrics')
  return Number(/^lockstep_source_request_seconds_count\{link="twin",request="other"\} (\d+)/m.exec(String(body))?.[1])
}

const allBecome = ({ node }: Peer, status: string) =>
  eventually(async () => {
    const { data } = (await node.rest.call('GET', `/links/twin/mirrors?mirror_status=${status}`)) as { data: unknown[] }
    strictEqual(data.length, plan.topics)
  }, POLL)

test('create, reverse, failover, restore and promote send no request per topic', async t => {
  const { east, west, close } = await startPeersWorld(
    {
      'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters: ALL }),
      'consumer.offset.group.filters': JSON.stringify({ groupFilters: ALL }),
      'consumer.offset.sync.enable': 'true',
    },
    { 'log.retention.ms': '-1' },
  )
  t.after(close)
  const client = await ManyPartitions.connect(east.node.bootstrap, plan)
  t.after(() => client.close())
  await client.create()
  await client.produce(5)
  await eventually(() => client.commit(plan.topics, 3), POLL)

  const total = async () => (await requestsOf(east)) + (await requestsOf(west))
  const counted = async (name: string, work: () => Promise<void>) => {
    const before = await total()
    const beganMs = performance.now()
    await work()
    // During a reverse, both sides poll each other for as long as it takes.
    const polls = name.startsWith('reverse') ? (performance.now() - beganMs) / 80 : 0
    const requests = (await total()) - before
    t.diagnostic(`${name}: ${requests} requests`)
    ok(requests > 0 && requests < plan.topics + polls, `${name} took ${requests} requests`)
  }
  await counted('auto-create', async () => {
    await west.node.rest.call('PUT', '/links/twin/configs/auto.create.mirror.topics.enable', { value: 'true' })
    await allBecome(west, 'ACTIVE')
  })
  const topics = { pattern: 'many-.*' }
  for (const [action, at, observed, status] of [
    ['reverse-and-start-mirror', west, east, 'ACTIVE'],
    ['failover', east, east, 'STOPPED'],
    ['truncate-and-restore', west, west, 'ACTIVE'],
    ['promote', west, west, 'STOPPED'],
  ] as const) {
    // Each side learns of the previous action from the other's status topic.
    await eventually(() => at.link.must(`${action}?validate_only=true`, topics), POLL)
    await counted(action, async () => {
      await at.link.must(action, topics)
      await allBecome(observed, status)
    })
  }
})
