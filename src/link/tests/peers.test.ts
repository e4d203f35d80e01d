/**
 * Mirrors whose partitions two nodes lead: what the link coordinator decides reaches both, and what both know is told.
 */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { batchAt, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { FakeMirrorLog } from '../fakes/fake-mirror-log.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'
import { MirrorLogConflict } from '../ports/index.ts'

/** A mirror of two partitions, one on each node, with 3 records each. */
async function mirroring(): Promise<TwoNodes> {
  const nodes = new TwoNodes()
  await nodes.start()
  await nodes.engines[1].createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  const { partitions } = nodes.source.addTopic('orders', 2)
  for (const partition of partitions) partition.append(batchAt(0, 3))
  await nodes.engines[1].createMirror('west', mirrorRequest('orders'))
  await nodes.mirrorAll()
  return nodes
}

const append = (nodes: TwoNodes, offset: number) => {
  for (const partition of nodes.source.topics.get('orders')?.partitions ?? []) partition.append(batchAt(offset, 2))
}

const ends = (nodes: TwoNodes) => nodes.cluster.topicNamed('orders')?.logs.map(({ logEndOffset }) => logEndOffset)

const alter = (nodes: TwoNodes, action: 'failover' | 'promote' | 'pause' | 'resume', validateOnly = false) =>
  nodes.engines[1].alterMirrors('west', action, { selection: { names: ['orders'] }, validateOnly })

const mirrorOf = (nodes: TwoNodes) => ({
  linkId: nodes.engines[1].describeLink('west').linkId,
  mirrorTopic: 'orders',
  topicId: nodes.cluster.topicNamed('orders')?.topicId ?? nodes.engines[1].describeLink('west').linkId,
})

test('the coordinator tells what the other node says of its partitions, for as long as that is fresh', async () => {
  const nodes = await mirroring()
  const lags = (node: 1 | 2 = 1) =>
    nodes.engines[node].describeMirror('west', 'orders').lags.map(({ lag, logEndOffset }) => [lag, logEndOffset])
  await nodes.advance(2000)
  deepEqual(lags(), [
    [0, 3],
    [0, 3],
  ])
  deepEqual(
    nodes.engines[2].describeMirror('west', 'orders').lags.map(({ isLedHere }) => isLedHere),
    [false, true],
  )
  nodes.silent.add(2)
  await nodes.advance(11_000)
  deepEqual(lags(), [
    [0, 3],
    [null, null],
  ])
  equal(nodes.engines[1].describeMirror('west', 'orders').lagMs, null)
  nodes.silent.clear()
  await nodes.advance(2000)
  deepEqual(lags()[1], [0, 3])
  await nodes.stop()
})

test('the lag of a node that stops responding is unknown from the first failed request on', async () => {
  const nodes = await mirroring()
  await nodes.advance(2000)
  nodes.silent.add(2)
  await nodes.advance(2000)
  deepEqual(
    nodes.engines[1].describeMirror('west', 'orders').lags.map(({ lag }) => lag),
    [0, null],
  )
  await nodes.stop()
})

test('a mirror and its link show that a leading node does not respond, until it does', async () => {
  const nodes = await mirroring()
  const shown = () => [
    nodes.engines[1].describeMirror('west', 'orders').reason,
    nodes.engines[1].describeLink('west').troubledMirrors,
  ]
  deepEqual(shown(), [null, 0])
  nodes.silent.add(2)
  await nodes.advance(2000)
  const [reason, troubled] = shown()
  match(String(reason), /^the state of a partition is unknown: .*node 2/)
  equal(troubled, 1)
  const { health, lagMax, lagMsMax } = nodes.engines[1].describeLink('west')
  deepEqual([health.level, health.reasons[0]?.code, lagMax, lagMsMax], ['UNKNOWN', 'NODE_UNREACHABLE', null, null])
  nodes.silent.clear()
  await nodes.advance(2000)
  deepEqual(shown(), [null, 0])
  await nodes.stop()
})

// The other node would have gone on for as long as it had not read that the mirror stops, behind the recorded stop
// point.
test('a failover waits until the other node has heard of it, and records what that has mirrored until then', async () => {
  const nodes = await mirroring()
  nodes.behind.add(2)
  const failedOver = alter(nodes, 'failover')
  await nodes.settle()
  append(nodes, 3)
  await nodes.mirrorAll()
  deepEqual(ends(nodes), [3, 5])
  nodes.catchUp(2)
  const [row] = await failedOver
  equal(row?.errorCode, null)
  append(nodes, 5)
  await nodes.mirrorAll()
  deepEqual(ends(nodes), [3, 5])
  const { status, stopPoints } = nodes.engines[1].describeMirror('west', 'orders')
  deepEqual([status, stopPoints.map(({ stopOffset }) => stopOffset)], ['STOPPED', [3, 5]])
  await nodes.stop()
})

test('a promote ends where it was checked, also on a node that replays its decision late', async () => {
  const nodes = await mirroring()
  nodes.source.afterListOffsets = () => {
    if (nodes.calls.includes('2 hold')) nodes.behind.add(2)
  }
  await alter(nodes, 'promote')
  await nodes.advance(1000)
  ok(nodes.calls.includes('2 release'))
  append(nodes, 3)
  await nodes.mirrorAll()
  nodes.catchUp(2)
  await nodes.advance(1000)
  const { status, stopPoints } = nodes.engines[1].describeMirror('west', 'orders')
  deepEqual([status, stopPoints.map(({ stopOffset }) => stopOffset)], ['STOPPED', [3, 3]])
  await nodes.stop()
})

test('a failover takes over the partitions of a node that it cannot reach', async () => {
  const nodes = await mirroring()
  nodes.silent.add(2)
  const [row] = await alter(nodes, 'failover')
  deepEqual([row?.errorMessage, row?.partitions.map(({ stopOffset }) => stopOffset)], [null, [3, 3]])
  deepEqual(nodes.leaders, [1, 1])
  await nodes.stop()
})

test('the dry run of a failover warns of a leading node that does not respond, and is not refused', async () => {
  const nodes = await mirroring()
  nodes.silent.add(2)
  const [row] = await alter(nodes, 'failover', true)
  equal(row?.errorCode, null)
  match(textsOf(row?.warnings).join(), /unknown, because node 2 is not responding\. The failover takes over/)
  deepEqual(nodes.leaders, [])
  await nodes.stop()
})

test('a failover that can neither reach nor replace the other node says so and goes on when it can', async () => {
  const nodes = await mirroring()
  nodes.silent.add(2)
  nodes.canElect = false
  const [row] = await alter(nodes, 'failover')
  match(row?.errorMessage ?? '', /stop fetching.*node 2 does not answer/)
  nodes.silent.clear()
  await nodes.advance(1000)
  equal(nodes.engines[1].describeMirror('west', 'orders').status, 'STOPPED')
  await nodes.stop()
})

/** Reading the transactions of partition 1 fails this often, as if its leader had changed. */
function changeLeader(nodes: TwoNodes, times: number): void {
  const log = nodes.cluster.topicNamed('orders')?.logs[1]
  ok(log)
  let left = times
  log.openTransactions = () => {
    if (left-- > 0) throw new MirrorLogConflict('orders-1 is led by 1 now')
    return []
  }
}

test('a failover succeeds if a partition changes its leader meanwhile', async () => {
  const nodes = await mirroring()
  changeLeader(nodes, 2)
  const failedOver = alter(nodes, 'failover')
  for (let poll = 0; poll < 2; poll++) await nodes.advance(50)
  const [row] = await failedOver
  equal(row?.errorMessage, null)
  equal(nodes.engines[1].describeMirror('west', 'orders').status, 'STOPPED')
  await nodes.stop()
})

test('a failover reports a leader conflict that lasts', async () => {
  const nodes = await mirroring()
  changeLeader(nodes, Number.POSITIVE_INFINITY)
  const failedOver = alter(nodes, 'failover')
  await nodes.advance(3000)
  const [row] = await failedOver
  match(row?.errorMessage ?? '', /accepted but has not finished.*orders-1 is led by 1 now/)
  const { level, reasons } = nodes.engines[1].describeMirror('west', 'orders').health
  deepEqual([level, reasons[0]?.code], ['UNHEALTHY', 'STOP_BLOCKED'])
  changeLeader(nodes, 0)
  await nodes.advance(1000)
  equal(nodes.engines[1].describeMirror('west', 'orders').status, 'STOPPED')
  await nodes.stop()
})

test('a promote holds the other node while it looks, and lets go where something is missing', async () => {
  const nodes = await mirroring()
  append(nodes, 3)
  await alter(nodes, 'promote')
  await nodes.advance(1000)
  equal(nodes.engines[1].describeMirror('west', 'orders').status, 'PENDING_STOPPED')
  await nodes.mirrorAll()
  nodes.calls.length = 0
  await nodes.advance(1000)
  const { status, stopPoints } = nodes.engines[1].describeMirror('west', 'orders')
  deepEqual([status, stopPoints.map(({ stopOffset }) => stopOffset)], ['STOPPED', [5, 5]])
  deepEqual(
    nodes.calls.filter(call => !call.endsWith('reports')),
    ['2 hold', '2 release', '2 stop'],
  )
  await nodes.stop()
})

test('a promote does not rely on a check that has outlasted the hold of the other node', async t => {
  const nodes = await mirroring()
  const slowDisk = Promise.withResolvers<void>()
  t.mock.method(FakeMirrorLog.prototype, 'flush', () => slowDisk.promise)
  await alter(nodes, 'promote')
  await nodes.advance(1000)
  ok(nodes.calls.includes('2 hold'))
  await nodes.advance(60_000)
  // The other node fetches again. A stop would now abort this transaction, which the source can still commit.
  const partition = nodes.source.topics.get('orders')?.partitions[1]
  ok(partition)
  partition.append(batchAt(3, 1, { producerId: 9n, transactional: true }))
  partition.openSince = 3
  await nodes.mirrorAll()
  deepEqual(ends(nodes), [3, 4])
  slowDisk.resolve()
  await nodes.advance(2000)
  const { status, reason } = nodes.engines[1].describeMirror('west', 'orders')
  equal(status, 'PENDING_STOPPED')
  match(reason ?? '', /transaction at the source/)
  await nodes.stop()
})

test('a promote waits for the forwarded writes that the other node has in flight', async t => {
  const nodes = await mirroring()
  const change = { name: 'mirror.produce.forwarding.enable', operation: 'SET', value: 'true' } as const
  await nodes.engines[1].alterLinkConfigs('west', [change], { validateOnly: false })
  await nodes.mirrorAll()
  const inFlight = Promise.withResolvers<void>()
  t.mock.method(nodes.engines[2].forwarding, 'drain', () => inFlight.promise)
  await alter(nodes, 'promote')
  await nodes.advance(2000)
  equal(nodes.engines[2].forwarding.route(mirrorOf(nodes).topicId)?.kind, 'held')
  append(nodes, 3)
  inFlight.resolve()
  await nodes.mirrorAll()
  // The fake's batch counts as a direct write, so the promote releases the hold, and waits for its producer.
  await nodes.advance(8000)
  const { status, stopPoints } = nodes.engines[1].describeMirror('west', 'orders')
  deepEqual([status, stopPoints.map(({ stopOffset }) => stopOffset)], ['STOPPED', [5, 5]])
  await nodes.stop()
})

test('a hold ends when it is released by its own name, when its time is over, and when another node coordinates', async () => {
  const nodes = await mirroring()
  const service = nodes.engines[2].nodeService
  const mirror = mirrorOf(nodes)
  const hold = (id: string) => service.freezeFetching(mirror, 0, { id, leaseMs: 60_000 })
  const grows = async (offset: number) => {
    append(nodes, offset)
    await nodes.mirrorAll()
    return ends(nodes)?.[1] === offset + 2
  }
  await hold('a')
  equal(await grows(3), false)
  await service.unfreezeFetching(mirror, 'b', 0)
  await nodes.mirrorAll()
  equal(ends(nodes)?.[1], 3)
  await service.unfreezeFetching(mirror, 'a', 0)
  await nodes.mirrorAll()
  equal(ends(nodes)?.[1], 5)
  await hold('c')
  await hold('d')
  await service.unfreezeFetching(mirror, 'c', 0)
  equal(await grows(5), false)
  await nodes.advance(60_000)
  await nodes.mirrorAll()
  equal(ends(nodes)?.[1], 7)
  await hold('e')
  equal(await grows(7), false)
  nodes.changeCoordinator()
  await nodes.mirrorAll()
  equal(ends(nodes)?.[1], 9)
  await nodes.stop()
})

test('a hold covers a link that the node has not started yet', async () => {
  const nodes = new TwoNodes()
  await nodes.start()
  nodes.behind.add(2)
  await nodes.engines[1].createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  nodes.source.addTopic('orders', 2)
  await nodes.engines[1].createMirror('west', mirrorRequest('orders'))
  await nodes.engines[2].nodeService.freezeFetching(mirrorOf(nodes), 0, { id: 'a', leaseMs: 60_000 })
  nodes.catchUp(2)
  append(nodes, 0)
  await nodes.mirrorAll()
  deepEqual(ends(nodes), [2, 0])
  await nodes.engines[2].nodeService.unfreezeFetching(mirrorOf(nodes), 'a', 0)
  await nodes.mirrorAll()
  deepEqual(ends(nodes), [2, 2])
  await nodes.stop()
})

test('a hold that is in flight when the coordinator changes fails, and leaves the node fetching', async () => {
  for (const microtasks of [0, 1, 2]) {
    const nodes = await mirroring()
    const hold = nodes.engines[2].nodeService.freezeFetching(mirrorOf(nodes), 0, { id: 'a', leaseMs: 60_000 })
    for (let count = 0; count < microtasks; count++) await Promise.resolve()
    nodes.changeCoordinator()
    await rejects(hold, /the link coordinator changed/)
    append(nodes, 3)
    await nodes.mirrorAll()
    deepEqual(ends(nodes), [5, 5])
    await nodes.stop()
  }
})

test('a pause answers when the other node has stopped; a resume lets both go on', async () => {
  const nodes = await mirroring()
  const [paused] = await alter(nodes, 'pause')
  deepEqual(
    paused?.partitions.map(({ endOffset }) => endOffset),
    [3, 3],
  )
  append(nodes, 3)
  await nodes.mirrorAll()
  deepEqual(ends(nodes), [3, 3])
  await alter(nodes, 'resume')
  await nodes.mirrorAll()
  deepEqual(ends(nodes), [5, 5])
  await nodes.stop()
})

test('a node does not say that it stopped what it is to fetch, nor ends a mirror that it does not know to stop', async () => {
  const nodes = await mirroring()
  const service = nodes.engines[2].nodeService
  const mirror = mirrorOf(nodes)
  await rejects(service.stopFetching(mirror, 0), /is still being mirrored/)
  match(service.endingProblem(mirror.topicId) ?? '', /not yet applied/)
  nodes.behind.add(2)
  const late = service.stopFetching(mirror, Number.MAX_SAFE_INTEGER)
  await Promise.all([rejects(late, /behind/), nodes.advance(8000)])
  nodes.catchUp(2)
  await alter(nodes, 'failover')
  match(service.endingProblem(mirror.topicId) ?? '', /not yet applied/)
  await nodes.stop()
})
