/**
 * Nodes share the work by themselves while records flow. Both modes run side by side on two Kafka clusters: joined nodes
 * mirror in one direction, and nodes in client mode in the other.
 */
import { deepStrictEqual, doesNotMatch, ok } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import type { NodeData, NodeDataList } from '../../../src/rest/schemas/clusters.ts'
import { assertHoldsExactly, readCommitted } from '../../support/client-mode/committed-records.ts'
import { eventually } from '../../support/eventually.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { MirrorLink, type Remote } from '../../support/scenarios/mirror-link.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const skip = skipWithout('java')
const POLL = { intervalMs: 500 }
const PARTITIONS = [0, 1, 2, 3, 4, 5]
const opened = new Opened()
let fixture: JoinedFixture

before(async () => {
  if (skip === false) fixture = await opened.add(startJoinedFixture({ brokers: 1 }))
})
after(() => opened.close())

interface Site {
  readonly from: TopicSide
  readonly to: TopicSide
  readonly source: Remote
  /** Only the first topic has traffic. */
  readonly topics: readonly [string, string]
  readonly start: (index: number) => Promise<LockstepNode>
}
type Nodes = readonly [LockstepNode, LockstepNode, LockstepNode]

const listAt = async ({ rest }: LockstepNode): Promise<NodeData[]> =>
  ((await rest.call('GET', '/nodes?include_traffic=true')) as NodeDataList).data

const awaitCounts = (node: LockstepNode, expected: readonly number[]): Promise<void> =>
  eventually(
    async () =>
      deepStrictEqual(
        (await listAt(node)).map(one => one.mirror_partitions_led),
        expected,
      ),
    POLL,
  )

async function underLoad<T>({ from, to, topics: [busy] }: Site, run: () => Promise<T>): Promise<T> {
  let isRunning = true
  const produce = async (): Promise<void> => {
    for (; isRunning; await delay(200))
      await Promise.all(PARTITIONS.map(partition => from.produce(busy, { partition, generate: { count: 2 } })))
  }
  const running = run().finally(() => {
    isRunning = false
  })
  const [result] = await Promise.all([running, produce()])
  const committed = await readCommitted(from, busy)
  await eventually(() => assertHoldsExactly(to, busy, committed), POLL)
  return result
}

async function addThirdNode(site: Site): Promise<Nodes> {
  const { from, source, topics, start } = site
  const created = topics.map(topic => from.createTopic(topic, { partitions: PARTITIONS.length }))
  const [first, second] = await Promise.all([start(0), start(1), ...created])
  const link = await MirrorLink.create(first, 'west', { bootstrap: source.bootstrap })
  await Promise.all(topics.map(topic => link.mirror(topic)))
  return await underLoad(site, async () => {
    // The link coordinator has then seen the mirrors on two nodes.
    await eventually(async () => ok((await listAt(first)).some(node => node.mirrored_bytes_per_second !== 0)), POLL)
    const third = await start(2)
    await awaitCounts(third, [4, 4, 4])
    await eventually(async () => {
      const rates = (await listAt(third)).map(node => node.mirrored_bytes_per_second ?? Number.NaN)
      const mean = rates.reduce((sum, rate) => sum + rate) / rates.length
      ok(mean > 0 && Math.max(...rates) <= 1.3 * mean, String(rates))
    }, POLL)
    for (const { output } of [first, second, third]) doesNotMatch(output, /could not balance|gives up its lease/)
    return [first, second, third]
  })
}

/** Each node returns to the same partitions, so the balancer has nothing to do. */
async function restartInTurn(nodes: Nodes, counts: readonly number[]): Promise<void> {
  for (const node of nodes) {
    await node.stop()
    await node.start()
    await awaitCounts(node, counts)
  }
  for (const { output } of nodes) doesNotMatch(output, /moving partitions to balance/)
}

describe('side by side', { skip, concurrency: true }, () => {
  test('joined mode: a third node takes a third of the partitions and of the traffic', async t => {
    const { there: from, here: to, source } = fixture
    const properties = { 'lockstep.log.local.max.bytes': String(64 * 1024 * 1024) }
    const site: Site = {
      from,
      to,
      source,
      topics: ['orders', 'returns'],
      start: index => fixture.join({ nodeId: 1001 + index, properties }),
    }
    const nodes = await addThirdNode(site)
    const [, , third] = nodes
    const move = (node: number | 'any'): Promise<unknown> =>
      MirrorLink.of(third, 'west').tryAlter('move', ['returns'], { node_id: node })

    await t.test('afterwards, a pin survives restarts and the drain of another node, until it is removed', () =>
      underLoad(site, async () => {
        await move(1003)
        await awaitCounts(third, [2, 2, 8])
        await restartInTurn(nodes, [2, 2, 8])
        await eventually(() => third.rest.call('POST', '/nodes/1001:drain'), POLL)
        await awaitCounts(third, [0, 3, 9])
        await eventually(() => move('any'), POLL)
        await third.rest.call('POST', '/nodes/1001:resume')
        await awaitCounts(third, [4, 4, 4])
      }),
    )
  })

  test('client mode: a third node takes a third of the partitions and of the traffic', async t => {
    const {
      here: from,
      there: to,
      cluster: source,
      source: { bootstrap, clusterId },
    } = fixture
    const properties = {
      'destination.bootstrap.servers': bootstrap,
      'lockstep.secret.key.file': await writeSecretKey(opened),
    }
    const site: Site = {
      from,
      to,
      source,
      topics: ['clicks', 'views'],
      start: () => opened.add(LockstepNode.start({ clusterId, properties })),
    }
    const nodes = await addThirdNode(site)

    await t.test('afterwards, the shares survive restarts, and a promote finds the new owners', async () => {
      await underLoad(site, () => restartInTurn(nodes, [4, 4, 4]))
      const link = MirrorLink.of(nodes[2], 'west')
      await link.promoteAtOnce(site.topics)
      for (const topic of site.topics) await link.waitForStatus(topic, 'STOPPED')
    })
  })
})
