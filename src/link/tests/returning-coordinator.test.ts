/** Node 1 becomes the link coordinator again, and must not act on what it saw before node 2's term. */

import { deepEqual, equal, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { randomUuid } from '../../core/uuid.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { createAcls, deleteAcls, hasAcl } from '../fakes/acl-notation.ts'
import { batchAt, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { syncing } from '../fakes/groups-fixture.ts'
import { type PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'
import { published } from '../fakes/published-status.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'
import type { StateRecord } from '../ports/index.ts'
import { clusterStatusRecord, mirrorStatusRecord } from '../remote/status/status-codec.ts'
import { statusTopicName } from '../remote/status/status-key.ts'

const [HOUR, MONTH] = ['3600000', '2592000000']
const OUTAGE = { failure: 'retriable', message: 'down' } as const

function withSourceTopic(retentionMs: string): TwoNodes {
  const nodes = new TwoNodes()
  nodes.source.addTopic('orders', 1).partitions[0]?.append(batchAt(0, 10))
  setRetention(nodes, retentionMs)
  return nodes
}

async function mirror(t: TestContext, nodes: TwoNodes, configs = {}): Promise<void> {
  t.after(() => nodes.stop())
  await nodes.start()
  await nodes.engines[1].createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  await nodes.engines[1].createMirror('west', mirrorRequest('orders'))
  await nodes.mirrorAll()
  await pass(nodes, 12)
}

async function pass(nodes: TwoNodes, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) await nodes.advance(1000)
}

const setRetention = ({ source }: TwoNodes, value: string) =>
  source.topics.get('orders')?.configs.set('retention.ms', { value, overridden: true })

const retentionOf = ({ cluster }: TwoNodes) => cluster.topicNamed('orders')?.configs.get('retention.ms')

const alter = (nodes: TwoNodes, action: 'failover' | 'pause', topic = 'orders') =>
  nodes.engines[1].alterMirrors('west', action, { selection: { names: [topic] }, validateOnly: false })

/** The source topic is a mirror of cluster A with a retention of an hour. It stops in node 2's term, and keeps a month. */
async function afterSourceStopped(t: TestContext) {
  const nodes = withSourceTopic('-1')
  const { source } = nodes
  const [log] = source.addTopic(statusTopicName, 1).partitions
  const publish = (record: StateRecord) =>
    log?.append(buildBatch({ baseOffset: log.batches.length, records: [{ offsetDelta: 0, timestamp: 1n, ...record }] }))
  const ofSource = {
    ...{ linkId: randomUuid(), linkName: 'up', mirrorTopic: 'orders', topicId: source.topics.get('orders')?.topicId },
    ...{ stateEpoch: 1, stateTimeMs: 1, partitions: 1, deniedWriters: [] },
    ...{ chain: [{ clusterId: 'A', topic: 'orders', topicId: randomUuid() }], chainEnd: 'origin' },
  }
  const configs = [{ name: 'retention.ms', value: HOUR, overridden: true }]
  publish(mirrorStatusRecord({ ...ofSource, state: 'ACTIVE', configs } as never))
  publish(clusterStatusRecord({ clusterId: source.clusterId, takesReverses: true, rebatches: false } as never))
  await mirror(t, nodes)
  deepEqual([retentionOf(nodes), upstreamOf(nodes)], [HOUR, ['A']])
  nodes.changeCoordinator()
  publish(mirrorStatusRecord({ ...ofSource, state: 'STOPPED', configs: [] } as never))
  setRetention(nodes, MONTH)
  await pass(nodes, 12)
  deepEqual([retentionOf(nodes), upstreamOf(nodes)], [MONTH, []])
  return nodes
}

const upstreamOf = (nodes: TwoNodes) =>
  published(nodes as never)
    .mirrorsNamed('orders')[0]
    ?.chain.slice(1)
    .map(({ clusterId }) => clusterId)

test('it does not restore the topic configs of its last term', async t => {
  const nodes = withSourceTopic(HOUR)
  nodes.cluster.fence.override(new Map([['retention.ms', '-1']]))
  await mirror(t, nodes)
  nodes.changeCoordinator()
  setRetention(nodes, MONTH)
  await pass(nodes, 6)
  const silence = Promise.withResolvers<void>()
  nodes.source.configSilence = silence.promise
  nodes.changeCoordinator()
  await pass(nodes, 1)
  const failover = alter(nodes, 'failover')
  await pass(nodes, 20)
  silence.resolve()
  await failover
  deepEqual([nodes.engines[1].describeMirror('west', 'orders').status, retentionOf(nodes)], ['STOPPED', MONTH])
})

test("it does not sync configs from the source's status of its last term", async t => {
  const nodes = await afterSourceStopped(t)
  nodes.source.offsetFailures.set(statusTopicName, 'retriable')
  nodes.changeCoordinator()
  await pass(nodes, 6)
  equal(retentionOf(nodes), MONTH)
})

test('it does not publish the chain of its last term', async t => {
  const nodes = await afterSourceStopped(t)
  nodes.source.failure = OUTAGE
  nodes.changeCoordinator()
  await pass(nodes, 25)
  deepEqual(upstreamOf(nodes), [])
})

test("it does not rewind a group, even if it was busy for all of node 2's term", async t => {
  const nodes = withSourceTopic(HOUR)
  const commit = (offset: number) => nodes.source.groups.set('billing', new Map([['orders/0', offset]]))
  commit(3)
  await mirror(t, nodes, { ...syncing, 'consumer.offset.sync.ms': '1000' })
  nodes.source.addTopic('slow', 1)
  await nodes.engines[1].createMirror('west', mirrorRequest('slow'))
  await nodes.mirrorAll()
  const slow = Promise.withResolvers<void>()
  nodes.source.slowStops.set('slow-0', slow.promise)
  const paused = Promise.allSettled([alter(nodes, 'pause', 'slow')])
  await nodes.settle()
  nodes.changeCoordinator()
  commit(8)
  await pass(nodes, 4)
  nodes.source.failure = OUTAGE
  nodes.changeCoordinator()
  await nodes.settle()
  slow.resolve()
  await paused
  await pass(nodes, 70)
  equal(nodes.cluster.groups.get('billing')?.offsets.get('orders/0')?.offset, 8)
})

test("it reports no success of a sync for the time of node 2's term", async t => {
  const nodes = withSourceTopic(HOUR)
  await mirror(t, nodes)
  const outageMs = nodes.clock.nowMs()
  nodes.source.failure = OUTAGE
  nodes.changeCoordinator()
  await pass(nodes, 20)
  nodes.changeCoordinator()
  await pass(nodes, 2)
  const task = nodes.engines[1].describeLink('west').tasks.find(({ name }) => name === 'TopicConfigsSync')
  ok(task?.lastSuccessMs && task.lastSuccessMs <= outageMs, `${task?.lastSuccessMs}`)
})

test('it does not report the stranded records of its last term', async t => {
  const nodes = withSourceTopic(HOUR)
  await mirror(t, nodes)
  const failover = alter(nodes, 'failover')
  await pass(nodes, 12)
  await failover
  const stranded = () => nodes.engines[1].describeMirror('west', 'orders').stranded
  equal(stranded()?.records, 0)
  nodes.changeCoordinator()
  nodes.source.failure = OUTAGE
  nodes.changeCoordinator()
  await pass(nodes, 2)
  equal(stranded(), null)
})

/** Returns the function that begins a new term, in which the cluster's only node stays the link coordinator. */
function withTerms({ cluster }: PeerCluster): () => void {
  const listeners = new Set<() => void>()
  const leadership = {
    ...{ term: 1, lateRequestsMs: 0, position: 0, onProposal() {}, async reached() {}, async caughtUp() {} },
    onChanged(listener: () => void) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
  }
  const stateLog = cluster.stateLog.bind(cluster)
  cluster.stateLog = process => ({ ...stateLog(process), leadership }) as never
  return () => {
    leadership.term++
    for (const listener of listeners) listener()
  }
}

const aclSync = {
  'acl.sync.enable': 'true',
  'acl.sync.scope': 'ALL',
  'acl.filters': '{"aclFilters":[{"resourceFilter":{}}]}',
}

test("an ACL round that outlasts a term does not restore a revoked grant from the standby's copy", async t => {
  const pair = new PeerFixture()
  t.after(() => pair.stop())
  const { east, west } = pair
  const beginTerm = withTerms(east)
  const gates: Partial<Record<'acls' | 'status', PromiseWithResolvers<void>>> = {}
  const open = west.asSource.open.bind(west.asSource)
  west.asSource.open = (...settings) => {
    const cluster = open(...settings)
    return {
      ...cluster,
      describeAcls: signal => cluster.describeAcls(signal).finally(() => gates.acls?.promise),
      listOffsets: (topic, ...query) =>
        cluster.listOffsets(topic, ...query).finally(() => topic === statusTopicName && gates.status?.promise),
    }
  }
  for (const side of [east, west]) {
    side.showsAcls = true
    await side.start()
  }
  await east.link('twin', { ...aclSync, 'acl.sync.ms': '1000' })
  await west.link('twin', { ...aclSync, 'acl.sync.ms': '30000' })
  east.cluster.addTopic('orders', 1)
  await west.engine.createMirror('twin', mirrorRequest('orders'))
  const grant = 'ALLOW app WRITE TOPIC orders'
  createAcls(east, grant)
  await pair.pass(37_000)
  ok(hasAcl(west, grant))
  deleteAcls(east, grant)
  gates.acls = Promise.withResolvers()
  await pair.pass(1200)
  gates.status = Promise.withResolvers()
  beginTerm()
  for (const gate of [gates.acls, gates.status]) {
    await pair.pass(100, 100)
    gate.resolve()
  }
  await pair.pass(70_000)
  deepEqual([hasAcl(east, grant), hasAcl(west, grant)], [false, false])
})

test("an ACL round that outlasts a term does not restore a revoked grant from the source's earlier response", async t => {
  const pair = new PeerFixture()
  t.after(() => pair.stop())
  const { east, west } = pair
  const beginTerm = withTerms(west)
  let responded: Promise<void> | undefined
  const open = east.asSource.open.bind(east.asSource)
  east.asSource.open = (...settings) => {
    const cluster = open(...settings)
    return { ...cluster, describeAcls: signal => cluster.describeAcls(signal).finally(() => responded) }
  }
  for (const side of [east, west]) {
    side.showsAcls = true
    await side.start()
  }
  const request = linkRequest('twin', { ...aclSync, 'acl.sync.ms': '1000' })
  await west.engine.createLink(request, { validateOnly: false, validateLink: true })
  const grant = 'ALLOW app WRITE TOPIC orders'
  createAcls(east, grant)
  await pair.pass(3000)
  ok(hasAcl(west, grant))
  const late = Promise.withResolvers<void>()
  responded = late.promise
  await pair.pass(1200)
  for (const side of [east, west]) deleteAcls(side, grant)
  beginTerm()
  await pair.pass(100, 100)
  // The next round must not get the chance to delete the grant again.
  const next = Promise.withResolvers<void>()
  responded = next.promise
  late.resolve()
  await pair.pass(100, 100)
  const isRestored = hasAcl(west, grant)
  next.resolve()
  equal(isRestored, false)
})

test('an ACL round creates nothing after a creation that has outlasted its term', async t => {
  const pair = new PeerFixture()
  t.after(() => pair.stop())
  const { east, west } = pair
  const beginTerm = withTerms(west)
  const late = Promise.withResolvers<void>()
  const created: unknown[] = []
  const destination = west.cluster.destination.bind(west.cluster)
  west.cluster.destination = (...settings) => {
    const found = destination(...settings)
    const { createAcls: create } = found
    const delayed: typeof create = acls => {
      created.push(...acls.map(({ principal }) => principal))
      return create(acls).finally(() => late.promise)
    }
    return Object.assign(found, { createAcls: delayed })
  }
  for (const side of [east, west]) {
    side.showsAcls = true
    await side.start()
  }
  const grant = 'ALLOW app WRITE TOPIC orders'
  createAcls(east, 'DENY guest WRITE TOPIC orders', grant)
  const request = linkRequest('twin', { ...aclSync, 'acl.sync.ms': '1000' })
  await west.engine.createLink(request, { validateOnly: false, validateLink: true })
  await pair.pass(3000)
  deleteAcls(east, grant)
  beginTerm()
  await pair.pass(100, 100)
  late.resolve()
  await pair.pass(3000)
  deepEqual(created, ['User:guest'])
})
