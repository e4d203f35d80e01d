/** When the link coordinator moves partitions. The placement only records the steps, so the nodes stay uneven. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { batchAt, linkRequest, mirrorRequest } from '../../fakes/engine-fixture.ts'
import { TwoNodes } from '../../fakes/two-nodes.ts'
import type { PartitionMove } from '../../ports/index.ts'
import { DesiredState } from '../../state/desired-state.ts'

const idOf = ({ cluster }: TwoNodes, name: string) =>
  cluster.topics.values().find(topic => topic.name === name)?.topicId
const only = (topic: string) => ({ selection: { names: [topic] }, validateOnly: false })

async function setUp(t: TestContext, nodes = [1, 2]) {
  const fixture = new TwoNodes()
  const engine = fixture.engines[1]
  const cluster = { nodes, drained: 0, blocker: undefined as string | undefined, step: async (): Promise<void> => {} }
  const steps: (readonly PartitionMove[])[] = []
  engine.balancer.use({
    nodes: () => cluster.nodes,
    drainedCount: () => cluster.drained,
    placesOf: () => [1, 2, 1].map(leader => ({ leader, state: 'movable' })),
    blocker: async () => cluster.blocker,
    advance(moves) {
      steps.push(moves)
      return cluster.step()
    },
  })
  await fixture.start()
  t.after(() => fixture.stop())
  await engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  const orders = fixture.source.addTopic('orders', 3)
  fixture.source.addTopic('clicks', 3)
  for (const topic of ['orders', 'clicks']) await engine.createMirror('west', mirrorRequest(topic))
  /** Resolves to the number of steps in that time. */
  const pass = async (seconds: number, { delivers = true } = {}): Promise<number> => {
    const before = steps.length
    for (let second = 0; second < seconds; second += 2) {
      if (delivers) await fixture.source.deliver()
      await fixture.advance(2000)
    }
    return steps.length - before
  }
  await pass(12)
  return { fixture, engine, cluster, steps, pass, orders }
}
type Setup = Awaited<ReturnType<typeof setUp>>

for (const [what, change] of Object.entries({ added: { nodes: [1, 2, 3] }, drained: { drained: 1 } }))
  test(`the moves begin ten seconds after a node is ${what}`, async t => {
    const { cluster, pass } = await setUp(t)
    Object.assign(cluster, change)
    deepEqual([await pass(10), await pass(2)], [0, 1])
  })

test('a new coordinator, and a node that leaves or returns, cause no move for five minutes', async t => {
  const { cluster, pass } = await setUp(t, [1, 2, 3])
  for (const nodes of [
    [1, 2, 3],
    [1, 2],
    [1, 2, 3],
  ]) {
    cluster.nodes = nodes
    equal(await pass(280), 0)
  }
  equal(await pass(22), 1)
})

const blockers: Record<string, (setup: Setup) => unknown> = {
  'a node is unhealthy': ({ cluster }) => Object.assign(cluster, { blocker: 'node 3 is not healthy' }),
  'a node does not report': ({ fixture }) => fixture.silent.add(2),
  'the coordinator is deposed': ({ fixture }) => fixture.changeCoordinator(),
  'the source is lost': ({ fixture }) =>
    fixture.source.reportError({ kind: 'unreachable', failure: 'timeout', message: 'timed out' }),
  'the link is paused': ({ engine }) =>
    engine.alterLinkConfigs('west', [{ name: 'cluster.link.paused', operation: 'SET', value: 'true' }], {
      validateOnly: false,
    }),
  'another mirror is being promoted': async ({ engine, orders }) => {
    orders.partitions[0]?.append(batchAt(0, 1))
    await engine.alterMirrors('west', 'promote', only('orders'))
  },
  'a request runs': ({ engine }) => void engine.balancer.between(() => new Promise(() => {})),
}
for (const [when, cause] of Object.entries<(setup: Setup) => unknown>({ nothing: () => {}, ...blockers }))
  test(when === 'nothing' ? 'a batch continues without a blocker' : `a batch stops while ${when}`, async t => {
    const setup = await setUp(t)
    setup.cluster.nodes = [1, 2, 3]
    equal(await setup.pass(12), 1)
    await cause(setup)
    equal(await setup.pass(14, { delivers: false }), when === 'nothing' ? 7 : 0)
  })

for (const action of ['pause', 'failover'] as const)
  test(`after a ${action} of one mirror, only the others move`, async t => {
    const { fixture, engine, cluster, steps, pass } = await setUp(t)
    await engine.alterMirrors('west', action, only('orders'))
    cluster.nodes = [1, 2, 3]
    equal(await pass(12), 1)
    ok(steps.flat().every(({ topicId }) => topicId === idOf(fixture, 'clicks')))
  })

test('the partitions of a consistency set stay', async t => {
  const { fixture, cluster, steps, pass } = await setUp(t)
  const held = idOf(fixture, 'orders')
  const cut = { set: 'bank', phase: 'cut', topics: [{ topicId: held, partitions: [] }], groups: [], commits: [] }
  t.mock.method(DesiredState.prototype, 'cutsOf', () => [cut])
  cluster.nodes = [1, 2, 3]
  equal(await pass(12), 1)
  ok(steps.flat().every(({ topicId }) => topicId !== held))
})

test('a request waits at most five seconds for a step, and a failed step is retried after five minutes', async t => {
  const { engine, cluster, pass } = await setUp(t)
  const step = Promise.withResolvers<void>()
  Object.assign(cluster, { nodes: [1, 2, 3], step: () => step.promise })
  await pass(12)
  const request = t.mock.fn(async () => {})
  void engine.balancer.between(request)
  deepEqual([await pass(4), request.mock.callCount(), await pass(2), request.mock.callCount()], [0, 0, 0, 1])
  step.reject(new Error('refused'))
  deepEqual([await pass(290), await pass(20)], [0, 1])
})

test('the traffic of a node is that of its partitions, and unknown while it does not report', async t => {
  const { fixture, engine, orders, pass } = await setUp(t)
  orders.partitions[1]?.append(batchAt(0, 10))
  await pass(4)
  deepEqual([engine.nodeTraffic(1), engine.nodeTraffic(2)], [0, Math.round(batchAt(0, 10).length / 4)])
  fixture.silent.add(2)
  await pass(4)
  deepEqual([engine.nodeTraffic(1), engine.nodeTraffic(2), fixture.engines[2].nodeTraffic(1)], [0, null, null])
})
