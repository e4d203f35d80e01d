/**
 * Counts the source requests and durable writes of each mirror action on 120 topics. None may cost one per topic. A
 * last failover of these topics is interrupted by a kill of the node.
 */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { after, before, type TestContext, test } from 'node:test'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { BrokerProxy } from '../../support/hostile/broker-proxy.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { ManyPartitions } from '../../support/scenarios/many-partitions.ts'
import { AT_ONCE, MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { batchesOnDisk, type Peer } from '../../support/scenarios/peers-fixture.ts'

const plan = { prefix: 'many', topics: 120, partitions: 1 }
const everything = { pattern: 'many-.*' }
const filters = [{ name: 'many-', patternType: 'PREFIXED', filterType: 'INCLUDE' }]
const opened = new Opened()
/** By API key. Status polls name none of the topics, and the fetchers use topic ids. */
const requests = new Map<string, number>()
let fixture: Readonly<Record<'east' | 'west', Peer & { readonly bootstrap: string }>>

/** Links reach the node through a proxy, which counts the requests that name the test's topics or groups. */
async function startCounted(): Promise<{ node: LockstepNode; bootstrap: string; clusterId: string }> {
  const [near = 0, far = 0] = await freePorts(2)
  await opened.add(
    BrokerProxy.start(near, far, ({ client, broker }) => {
      client.setNoDelay().pipe(broker.setNoDelay()).pipe(client)
      let pending = Buffer.alloc(0)
      client.on('data', (chunk: Buffer) => {
        pending = Buffer.concat([pending, chunk])
        while (pending.length >= 4 && pending.length >= 4 + pending.readInt32BE()) {
          const frame = pending.subarray(0, 4 + pending.readInt32BE())
          const api = `API ${frame.readInt16BE(4)}`
          if (frame.includes('many-')) requests.set(api, (requests.get(api) ?? 0) + 1)
          pending = pending.subarray(frame.length)
        }
      })
    }),
  )
  const bootstrap = `127.0.0.1:${near}`
  const properties = { listeners: `PLAINTEXT://127.0.0.1:${far}`, 'advertised.listeners': `PLAINTEXT://${bootstrap}` }
  const node = await opened.add(LockstepNode.start({ properties }))
  return { node, bootstrap, clusterId: node.clusterId }
}

before(async () => {
  const [east, west] = await Promise.all([startCounted(), startCounted()])
  const configs = {
    'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters: filters }),
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.group.filters': JSON.stringify({ groupFilters: filters }),
  }
  fixture = {
    west: { ...west, link: await MirrorLink.createSide(west.node, 'twin', { ...east, configs }) },
    east: { ...east, link: await MirrorLink.createSide(east.node, 'twin', { ...west, configs }) },
  }
  const client = await opened.add(ManyPartitions.connect(east.bootstrap, plan))
  await client.create()
  await client.produce(5)
  await eventually(() => client.commit(plan.topics, 3))
})
after(() => opened.close())

async function counts(peer: Peer): Promise<Map<string, number>> {
  const found = new Map(requests)
  for (const topic of ['__lockstep_state', '__cluster_metadata'])
    found.set(topic, (await batchesOnDisk(peer, topic, 0)).length)
  return found
}

async function assertShared(t: TestContext, peer: Peer, action: () => Promise<unknown>): Promise<void> {
  const earlier = await counts(peer)
  await action()
  const costs = [...(await counts(peer))].map(([name, count]) => [name, count - (earlier.get(name) ?? 0)] as const)
  t.diagnostic(costs.join(' '))
  for (const [name, count] of costs) ok(count <= plan.topics / 3, `${name}: ${count}`)
}

const reached = ({ node }: Peer, status: string): Promise<void> =>
  eventually(async () => {
    const { data } = (await node.rest.call('GET', `/links/twin/mirrors?mirror_status=${status}`)) as { data: unknown[] }
    strictEqual(data.length, plan.topics)
  })

test('auto-create', t =>
  assertShared(t, fixture.west, async () => {
    await fixture.west.node.rest.call('PUT', '/links/twin/configs/auto.create.mirror.topics.enable', { value: 'true' })
    await reached(fixture.west, 'ACTIVE')
  }))

for (const [action, side, status] of [
  ['promote', 'west', 'STOPPED'],
  ['truncate-and-restore', 'east', 'ACTIVE'],
  ['reverse-and-start-mirror', 'east', 'STOPPED'],
  ['failover', 'west', 'STOPPED'],
] as const)
  test(action, async t => {
    const peer = fixture[side]
    await eventually(() => peer.link.must(`${action}?validate_only=true`, everything))
    const run = (): Promise<void> =>
      assertShared(t, peer, async () => {
        await peer.link.must(action, everything, action === 'promote' ? AT_ONCE : {})
        await reached(peer, status)
      })
    if (action !== 'reverse-and-start-mirror') return await run()
    await assertShared(t, fixture.west, () => run().then(() => reached(fixture.west, 'ACTIVE')))
  })

test('a failover without the source completes after a kill of the node, and every topic continues at its end', async () => {
  const { east, west } = fixture
  const connect = ({ bootstrap }: typeof east): Promise<ManyPartitions> =>
    opened.add(ManyPartitions.connect(bootstrap, plan))
  await eventually(() => east.link.must('truncate-and-restore', everything))
  await reached(east, 'ACTIVE')
  const primary = await connect(west)
  await primary.produce(2)
  const ends = await primary.ends()
  const standby = await connect(east)
  await eventually(async () => deepStrictEqual(await standby.ends(), ends))
  await west.node.kill()

  const interrupted = east.link.tryAlter('failover', everything).catch(() => [])
  const isAccepted = async (): Promise<void> => {
    const { mirror_status: status } = await east.link.describe(`${plan.prefix}-0`)
    ok(status === 'PENDING_STOPPED' || status === 'STOPPED', status)
  }
  await eventually(isAccepted, { intervalMs: 5 })
  await east.node.kill()
  await interrupted
  await east.node.start()
  await eventually(async () => strictEqual((await east.link.describe(`${plan.prefix}-0`)).mirror_status, 'STOPPED'))
  // The node finishes what it has accepted. The second request is for the topics that the first had not reached.
  await east.link.tryAlter('failover', everything)
  await reached(east, 'STOPPED')

  const client = await connect(east)
  await client.produce(3)
  deepStrictEqual(await client.ends(), new Map([...ends].map(([partition, end]) => [partition, end + 3n])))
})
