/** Competing, frozen and deposed nodes, against the group and transaction coordinators of a broker in memory. */
import { deepEqual, equal, match, notEqual, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { AclAction, Authorizer } from '../../../../broker/metadata/authorizer.ts'
import { type Uuid, uuidFromBytes } from '../../../../core/uuid.ts'
import { ProduceApi } from '../../../../kafka/protocol/messages/00-produce.ts'
import { FetchApi } from '../../../../kafka/protocol/messages/01-fetch.ts'
import { HeartbeatApi } from '../../../../kafka/protocol/messages/12-heartbeat.ts'
import { DeleteTopicsApi } from '../../../../kafka/protocol/messages/20-delete-topics.ts'
import { EndTxnApi } from '../../../../kafka/protocol/messages/26-end-txn.ts'
import { TxnOffsetCommitApi } from '../../../../kafka/protocol/messages/28-txn-offset-commit.ts'
import { NotLinkCoordinator, type StateProposal, type StateRecord } from '../../../../link/ports/index.ts'
import type { GroupNode } from './assignment.ts'
import { clientNodePlacement } from './client-node-placement.ts'
import { type BenchNode, MembersBench } from './fakes/members-bench.ts'
import { clientStateTopicName } from './names.ts'
import { NodeGroup } from './node-group.ts'
import { lostNodes, recordDeparture } from './roster.ts'

const topicId: Uuid = uuidFromBytes(Buffer.alloc(16, 7))
const partitions = Array.from({ length: 12 }, (_, partition) => partition)
const ownedBy = ({ membership }: BenchNode): number[] => partitions.filter(one => membership.owns(topicId, one))
const writableBy = (node: BenchNode): number[] => (node.membership.hasLease() ? ownedBy(node) : [])
const tenuresOf = ({ membership }: BenchNode, of: readonly number[]) => of.map(one => membership.tenureOf(topicId, one))
const record = (text: string): StateRecord => ({ key: Buffer.from(text), value: Buffer.from(text) })
const lost = (): Promise<never> => Promise.reject(new Error('the connection was reset'))

/** The first node is the link coordinator. */
async function twoNodes(t: TestContext): Promise<{ bench: MembersBench; first: BenchNode; second: BenchNode }> {
  const bench = await MembersBench.start(t)
  const first = await bench.join(1)
  const second = await bench.join(2)
  await bench.until(() => first.membership.hasLease())
  return { bench, first, second }
}

/** The keys that the node's engine receives, from the first on. */
async function replayedBy(bench: MembersBench, node: BenchNode): Promise<string[]> {
  const keys: string[] = []
  await bench.settled(node.stateLog.open(records => keys.push(...records.map(({ key }) => key.toString()))))
  return keys
}

test('a new node takes its partitions after a drain, and the others keep their tenures and the term', async t => {
  const bench = await MembersBench.start(t)
  const first = await bench.join(9)
  const before = tenuresOf(first, partitions)
  const version = first.membership.tenuresVersion()
  const { term } = first.stateLog.leadership
  const leadershipChanged = t.mock.fn()
  first.stateLog.leadership.onChanged(leadershipChanged)
  const drained = Promise.withResolvers<boolean>()
  const leasesAtDrain: boolean[] = []
  first.membership.onDrain(() => {
    leasesAtDrain.push(first.membership.hasLease())
    return drained.promise
  })
  const second = await bench.open(2)
  const started = second.start('http://second')
  await bench.pass(3000)
  deepEqual([leasesAtDrain, writableBy(first), writableBy(second)], [[false], [], []])
  drained.resolve(true)
  await bench.settled(started)
  const [kept, moved] = [writableBy(first), writableBy(second)]
  ok(kept.length > 0 && moved.length > 0)
  deepEqual(new Set([...kept, ...moved]), new Set(partitions))
  equal(kept.length + moved.length, partitions.length)
  notEqual(first.membership.tenuresVersion(), version)
  deepEqual(
    tenuresOf(first, partitions),
    partitions.map(one => (kept.includes(one) ? before[one] : undefined)),
  )
  ok(tenuresOf(second, moved).every(tenure => tenure?.isClean))
  deepEqual([first.stateLog.leadership.term, second.stateLog.leadership.term], [term, undefined])
  equal(leadershipChanged.mock.callCount(), 0)
  deepEqual([second.membership.coordinatorId(), first.membership.restUrlOf(2)], [9, 'http://second'])
})

for (const [how, drain] of Object.entries({
  fails: async (): Promise<boolean> => false,
  hangs: () => new Promise<boolean>(() => {}),
}))
  test(`if a drain ${how}, the successor's tenures are not clean`, async t => {
    const bench = await MembersBench.start(t)
    const first = await bench.join(1)
    first.membership.onDrain(drain)
    const second = await bench.join(2)
    deepEqual(new Set(tenuresOf(second, ownedBy(second)).map(tenure => tenure?.isClean)), new Set([false]))
    deepEqual(second.membership.liveNodes(), [1, 2])
  })

for (const leaver of ['first', 'second'] as const)
  test(`the ${leaver} node stops, and hands over cleanly without a session timeout`, async t => {
    const nodes = await twoNodes(t)
    const stays = leaver === 'first' ? nodes.second : nodes.first
    await nodes.bench.settled(nodes[leaver].close())
    await nodes.bench.pass(1500)
    deepEqual(writableBy(stays), partitions)
    ok(tenuresOf(stays, partitions).every(tenure => tenure?.isClean))
    notEqual(stays.stateLog.leadership.term, undefined)
  })

test('the tenures of a deleted topic are forgotten, and those of other topics stay', async t => {
  const { membership } = await (await MembersBench.start(t)).join(1)
  const otherId = uuidFromBytes(Buffer.alloc(16, 8))
  const [ofDeleted, ofOther] = [membership.tenureOf(topicId, 0), membership.tenureOf(otherId, 0)]
  const version = membership.tenuresVersion()
  membership.forget(topicId)
  notEqual(membership.tenuresVersion(), version)
  notEqual(membership.tenureOf(topicId, 0)?.id, ofDeleted?.id)
  equal(membership.tenureOf(otherId, 0), ofOther)
})

test('a restart is clean after a stop, and after a crash only once the old requests must have ended', async t => {
  const bench = await MembersBench.start(t)
  await bench.settled((await bench.join(1)).close())
  const second = await bench.join(1)
  equal(second.membership.tenureOf(topicId, 0)?.isClean, true)
  second.process.freeze()
  const third = await bench.join(1)
  equal(third.membership.tenureOf(topicId, 0)?.isClean, false)
  await bench.clock.advance(301_000)
  await bench.settled(third.store.refresh())
  equal(third.membership.tenureOf(topicId, 1)?.isClean, true)
})

test('a frozen node loses its lease before another takes over, and returns with new tenures', async t => {
  const { bench, first, second } = await twoNodes(t)
  const before = tenuresOf(first, ownedBy(first))
  const taken = ownedBy(first)
  first.process.freeze()
  await bench.until(() => !first.membership.hasLease())
  equal(first.stateLog.leadership.term, undefined)
  await bench.pass(2500)
  ok(taken.every(partition => !second.membership.owns(topicId, partition)))
  await bench.until(() => writableBy(second).length === partitions.length)
  ok(tenuresOf(second, taken).every(tenure => tenure?.isClean === false))
  first.process.thaw()
  await bench.until(() => first.membership.hasLease())
  deepEqual(ownedBy(first), taken)
  ok(tenuresOf(first, taken).every(tenure => !before.some(old => old?.id === tenure?.id)))
  equal(first.membership.coordinatorId(), 2)
})

test('a lease counts from the sending of a heartbeat, not from its response', async t => {
  const bench = await MembersBench.start(t)
  const node = await bench.join(1)
  let sentMs: number | undefined
  const late = Promise.withResolvers<void>()
  node.process.intercept(HeartbeatApi, async deliver => {
    sentMs = bench.clock.monotonicMs()
    const response = await deliver()
    await late.promise
    return response
  })
  await bench.until(() => sentMs !== undefined)
  await bench.pass(2500)
  node.process.intercept(HeartbeatApi, () => new Promise(() => {}))
  late.resolve()
  await bench.until(() => !node.membership.hasLease())
  equal(Math.round((bench.clock.monotonicMs() - (sentMs ?? 0)) / 500) * 500, node.membership.leaseMs)
  match(node.membership.leaseFault() ?? '', /heartbeats of this node .* are late/)
})

test('a removed node does not trust the heartbeat response of a group coordinator that is still loading', async t => {
  const { bench, first, second } = await twoNodes(t)
  second.process.intercept(FetchApi, () => new Promise(() => {}))
  await bench.pass(1000)
  second.process.freeze()
  await bench.until(() => writableBy(first).length === partitions.length)
  second.process.intercept(HeartbeatApi, async () => ({ errorCode: 0 }))
  second.process.thaw()
  await bench.pass(200)
  equal(second.membership.hasLease(), false)
})

test('a node whose clock has stood still loses its lease when it reads a newer roster', async t => {
  const { bench, first, second } = await twoNodes(t)
  second.process.freeze({ stopsClock: true })
  await bench.until(() => writableBy(first).length === partitions.length)
  second.process.intercept(HeartbeatApi, () => new Promise(() => {}))
  second.process.thaw()
  await bench.pass(200)
  equal(second.membership.hasLease(), false)
})

test('a node whose machine was suspended has no lease when it resumes, because the wall clock has moved on', async t => {
  const { bench, first, second } = await twoNodes(t)
  second.process.freeze({ stopsClock: true })
  await bench.until(() => writableBy(first).length === partitions.length)
  second.process.thaw()
  equal(second.membership.hasLease(), false)
})

test('a node that returns has no lease until it has replayed what was decided without it', async t => {
  const { bench, first, second } = await twoNodes(t)
  const replayed = await replayedBy(bench, second)
  const slow = Promise.withResolvers<void>()
  second.process.intercept(FetchApi, deliver => slow.promise.then(deliver))
  await bench.pass(1000)
  second.process.freeze()
  await bench.until(() => first.membership.liveNodes().length === 1)
  await bench.settled(first.stateLog.append([record('stop')]))
  second.process.thaw()
  await bench.until(() => first.membership.liveNodes().length === 2)
  await bench.pass(2000)
  match(second.membership.leaseFault() ?? '', /waiting for node 1/)
  slow.resolve()
  await bench.until(() => second.membership.hasLease())
  deepEqual(replayed, ['stop'])
})

for (const [step, api] of Object.entries({
  Produce: ProduceApi,
  TxnOffsetCommit: TxnOffsetCommitApi,
  EndTxn: EndTxnApi,
}))
  test(`a coordinator whose clock stops before ${step} commits nothing, and does not block its successor`, async t => {
    const { bench, first, second } = await twoNodes(t)
    const resumed = Promise.withResolvers<void>()
    first.process.intercept(api, deliver => {
      first.process.freeze({ stopsClock: true })
      return resumed.promise.then(deliver)
    })
    const refused = rejects(first.stateLog.append([record('deposed')]), NotLinkCoordinator)
    await bench.until(() => second.stateLog.leadership.term !== undefined && second.membership.hasLease())
    await bench.settled(second.stateLog.append([record('before')]))
    // The node keeps its belief, and takes the transactional id back.
    first.process.intercept(HeartbeatApi, () => new Promise(() => {}))
    first.process.thaw()
    resumed.resolve()
    await bench.settled(refused)
    await bench.settled(second.stateLog.append([record('after')]))
    deepEqual(await replayedBy(bench, await bench.open(3)), ['before', 'after'])
  })

for (const [step, api] of Object.entries({ Produce: ProduceApi, EndTxn: EndTxnApi }))
  for (const part of ['request', 'response'])
    test(`an append takes effect once if the ${step} ${part} is lost`, async t => {
      const bench = await MembersBench.start(t)
      const node = await bench.join(1)
      const replayed = await replayedBy(bench, node)
      node.process.intercept(api, deliver => (part === 'request' ? lost() : deliver().then(lost)))
      await bench.settled(node.stateLog.append([record('a')]))
      await bench.settled(node.stateLog.append([record('b')]))
      deepEqual(replayed, ['a', 'b'])
    })

test("a new coordinator's append is rejected if it had not replayed its predecessor's last records", async t => {
  const { bench, first, second } = await twoNodes(t)
  const slow = Promise.withResolvers<void>()
  second.process.intercept(FetchApi, deliver => slow.promise.then(deliver))
  await bench.pass(1000)
  await bench.settled(first.stateLog.append([record('last')]))
  await bench.settled(first.close())
  await bench.until(() => second.stateLog.leadership.term !== undefined)
  const refused = rejects(second.stateLog.append([record('stale')]), /changed concurrently/)
  await bench.pass(500)
  slow.resolve()
  await bench.settled(refused)
  await bench.until(() => second.membership.hasLease())
  deepEqual(await replayedBy(bench, second), ['last'])
  ok(second.membership.tenureOf(topicId, 0)?.isClean)
})

for (const isDrained of [true, false])
  test(`a coordinator waits for late requests unless its predecessor has drained: ${isDrained}`, async t => {
    const { bench, first, second } = await twoNodes(t)
    await bench.settled(first.stateLog.append([record('a')]))
    equal(first.stateLog.leadership.lateRequestsMs, 0)
    const { term = -1 } = first.stateLog.leadership
    equal(second.membership.refusal({ nodeId: 1, term }), undefined)
    first.membership.onDrain(async () => isDrained)
    await bench.settled(first.close())
    await bench.until(() => second.stateLog.leadership.term !== undefined && second.membership.hasLease())
    await bench.settled(second.stateLog.append([record('b')]))
    equal(second.stateLog.leadership.lateRequestsMs, isDrained ? 0 : 10_000)
    match(second.membership.refusal({ nodeId: 1, term }) ?? '', /of node 1 has ended/)
  })

test('any node writes the store, which the engine does not see', async t => {
  const { bench, first, second } = await twoNodes(t)
  const replayed = await replayedBy(bench, first)
  const keys = Array.from({ length: 1200 }, (_, index) => `producer/${index}`)
  second.process.sent.length = 0
  await bench.settled(Promise.all(keys.map(key => second.store.put(key, Buffer.alloc(100, key)))))
  equal(second.process.sent.filter(key => key === ProduceApi.key).length, 1)
  await bench.settled(first.store.put('producer/0', null))
  const restarted = await bench.open(3)
  deepEqual(restarted.store.keys('producer/'), keys.slice(1))
  deepEqual(restarted.store.get('producer/7'), Buffer.alloc(100, 'producer/7'))
  deepEqual(replayed, [])
})

test('of competing puts, one wins and the others are rejected', async t => {
  const { bench, first, second } = await twoNodes(t)
  const puts = [second, first, first].map(({ store }, index) => store.put('key', Buffer.from([index])))
  const results = await bench.settled(Promise.allSettled(puts))
  deepEqual(
    results.map(({ status }) => status),
    ['rejected', 'fulfilled', 'rejected'],
  )
  await bench.pass(5000)
  deepEqual([first.store.get('key'), second.store.get('key')], [Buffer.from([1]), Buffer.from([1])])
})

test("the coordinator's engine decides on proposals, and knows the sender's partitions", async t => {
  const { bench, first, second } = await twoNodes(t)
  const replayed = await replayedBy(bench, second)
  const proposals: StateProposal[] = []
  first.stateLog.leadership.onProposal(proposal => {
    proposals.push(proposal)
    ok(proposal.isCurrent())
    return first.stateLog.append(proposal.records)
  })
  await bench.settled(second.stateLog.leadership.propose([record('epoch')], () => undefined))
  deepEqual(replayed, ['epoch'])
  deepEqual(
    partitions.filter(one => proposals[0]?.leads(topicId, one)),
    ownedBy(second),
  )
  equal(proposals[0]?.isCurrent(), false)
})

test('a node with the id of a live node, or with another key, is refused and gets nothing', async t => {
  const bench = await MembersBench.start(t)
  const first = await bench.join(1)
  const tenure = first.membership.tenureOf(topicId, 0)
  await rejects(bench.join(1), /the node at http:\/\/node-1 already has id 1/)
  await rejects(bench.join(2, 'other'), /group __lockstep_nodes have .*use the same lockstep.secret.key.file/)
  await bench.pass(2000)
  deepEqual([writableBy(first), first.membership.liveNodes()], [partitions, [1]])
  equal(first.membership.tenureOf(topicId, 0), tenure)
})

test('a state topic with retention is refused', async t => {
  const bench = await MembersBench.start(t)
  await bench.broker.createTopic(clientStateTopicName)
  await rejects(bench.open(1), /has cleanup.policy=delete, so it can lose records/)
})

test('a state topic that was recreated is neither read nor written', async t => {
  const bench = await MembersBench.start(t)
  const node = await bench.join(1)
  await bench.broker.call(DeleteTopicsApi, { topicNames: [clientStateTopicName], timeoutMs: 1000 }, { version: 4 })
  await bench.broker.createTopic(clientStateTopicName, { configs: { 'cleanup.policy': 'compact' } })
  await bench.pass(5000)
  match(node.stateLog.leadership.readError ?? '', /was deleted and recreated: restart this node/)
  await rejects(bench.settled(node.stateLog.append([record('a')])), /has lost records that this node has read/)
})

/** Allows exactly the documented permissions, except one. As in Kafka, READ and WRITE imply DESCRIBE. */
function allowingAllBut(denied?: Omit<AclAction, 'name'>): Authorizer {
  const granted: Record<string, readonly string[]> = {
    TOPIC: ['CREATE', 'READ', 'WRITE', 'DESCRIBE_CONFIGS', 'DESCRIBE'],
    GROUP: ['READ', 'DESCRIBE'],
    TRANSACTIONAL_ID: ['WRITE', 'DESCRIBE'],
  }
  const allows = ({ operation, resource }: Omit<AclAction, 'name'>): boolean =>
    granted[resource]?.includes(operation) === true &&
    !(denied?.operation === operation && denied.resource === resource)
  return {
    allows: (_image, _requester, action) => action.name.startsWith('__lockstep_') && allows(action),
    allowsSome: (_image, _requester, action) => allows(action),
  }
}

test('the documented permissions suffice', async t => {
  const bench = await MembersBench.start(t, { authorizer: allowingAllBut() })
  await bench.join(1)
  const { store } = await bench.join(2)
  await bench.settled(store.put('key', Buffer.from('value')))
  equal(store.get('key')?.toString(), 'value')
})

for (const [operation, resource, what] of [
  ['CREATE', 'TOPIC', 'topic __lockstep_client_'],
  ['READ', 'TOPIC', 'topic __lockstep_client_state'],
  ['WRITE', 'TOPIC', 'topic __lockstep_client_state'],
  ['READ', 'GROUP', 'group __lockstep_nodes'],
  ['WRITE', 'TRANSACTIONAL_ID', 'transactional id __lockstep_state'],
] as const)
  test(`the start fails with the remedy if ${operation} on ${resource} is missing`, async t => {
    const bench = await MembersBench.start(t, { authorizer: allowingAllBut({ operation, resource }) })
    await rejects(bench.join(1), new RegExp(`lacks ${operation} on the ${what}`))
    ok(bench.clock.monotonicMs() < 5000)
  })

test('writes that wait behind a failing one end at their own deadline', async t => {
  const bench = await MembersBench.start(t)
  const node = await bench.join(1)
  const refuse = () => {
    node.process.intercept(ProduceApi, refuse)
    return lost()
  }
  node.process.intercept(ProduceApi, refuse)
  const beganMs = bench.clock.monotonicMs()
  const writes = ['a', 'b', 'c'].map(key => rejects(node.stateLog.append([record(key)]), /cannot be written/))
  await bench.settled(Promise.all(writes))
  ok(bench.clock.monotonicMs() - beganMs < 20_000)
})

// The node waited for a minute, and then exited with nothing but INVALID_TIMESTAMP.
test('a node whose clock is two hours ahead does not start, and names its clock', async t => {
  const bench = await MembersBench.start(t)
  const node = await bench.open(1)
  t.mock.method(node.process.clock, 'nowMs', () => bench.clock.nowMs() + 2 * 3_600_000)
  await rejects(bench.settled(node.start('http://node')), {
    name: 'Refused',
    message: /the node's clock .* is ahead of the broker's by 3600 s more than message.timestamp.after.max.ms/,
  })
})

test('a lost node stays listed until it is replaced or unregistered, and a stopped one does not', async t => {
  const bench = await MembersBench.start(t)
  const { store, membership } = await bench.join(1)
  const lose = async (nodeId: number) => {
    ;(await bench.join(nodeId)).process.freeze()
    await bench.until(() => membership.hasLease() && lostNodes(store).some(node => node.nodeId === nodeId))
  }
  await bench.settled((await bench.join(2)).close())
  await lose(3)
  await lose(4)
  const [lost, ...others] = lostNodes(store)
  deepEqual([lost?.nodeId, others], [4, []])
  if (lost) await bench.settled(recordDeparture(store, lost))
  deepEqual(lostNodes(store), [])
})

/** Moves every partition of the first node to the second one, and checks that no two nodes may ever write to one. */
async function afterMove(t: TestContext) {
  const { bench, first, second } = await twoNodes(t)
  const placement = clientNodePlacement(first.membership, () => partitions.length)
  const [moved, kept] = [ownedBy(first), ownedBy(second)]
  const before = { tenures: tenuresOf(second, kept), term: first.stateLog.leadership.term }
  const moving = placement.advance(moved.map(partition => ({ topicId, partition, role: 'leader', to: 2 })))
  await bench.until(() => {
    ok(writableBy(first).every(partition => !writableBy(second).includes(partition)))
    return writableBy(second).length === partitions.length
  })
  await bench.settled(moving)
  deepEqual({ tenures: tenuresOf(second, kept), term: first.stateLog.leadership.term }, before)
  return { bench, first, second, placement, moved }
}

test('moved partitions get clean tenures, and keep their owner across a restart of all nodes', async t => {
  const { bench, first, second, placement, moved } = await afterMove(t)
  ok(tenuresOf(second, moved).every(tenure => tenure?.isClean))
  deepEqual([ownedBy(first), await placement.blocker()], [[], undefined])
  await bench.settled(second.close())
  await bench.until(() => writableBy(first).length === partitions.length)
  await bench.settled(first.close())
  await bench.join(1)
  deepEqual(writableBy(await bench.join(2)), partitions)
})

/** The next node that starts sends these fields in place of its release. */
function startNextAs(t: TestContext, release: Pick<GroupNode, 'signsState' | 'readsExceptions'>): void {
  const { start } = NodeGroup.prototype
  function startAs(this: NodeGroup, prepare: () => Promise<GroupNode>): void {
    start.call(this, async () => {
      const { nodeId, restUrl, incarnation } = await prepare()
      return { nodeId, restUrl, incarnation, ...release }
    })
  }
  t.mock.method(NodeGroup.prototype, 'start', startAs, { times: 1 })
}

test('a node of 0.6.0 is admitted', async t => {
  const { bench } = await afterMove(t)
  startNextAs(t, { signsState: true, readsExceptions: true })
  deepEqual((await bench.join(3)).membership.liveNodes(), [1, 2, 3])
})

test('a node of 0.5.0 is not admitted, and the members keep their partitions', async t => {
  const { bench, first, second } = await afterMove(t)
  startNextAs(t, { signsState: true })
  await rejects(bench.join(3), { name: 'Refused' })
  await bench.until(() => writableBy(second).length === partitions.length)
  deepEqual(first.membership.liveNodes(), [1, 2])
})
