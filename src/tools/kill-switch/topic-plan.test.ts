/** What the kill switch decides for a topic, and which producers it reports. */
import { deepEqual, equal, match, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { allowAll, denyWrite, fenceConfigs, forwardingConfigs } from '../../adapters/destination/joined/fence-values.ts'
import { aclKey } from '../../broker/metadata/acl.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import { bytesAtRisk } from '../../core/vocabulary/retention-limits.ts'
import type { HostTopic } from '../host-cluster/host-cluster.ts'
import { collides, highestIssuedId } from './producer-collisions.ts'
import { planTopic, type TopicFacts } from './topic-plan.ts'

const topicLedBy = (leaderId: number) =>
  ({
    name: 'orders',
    partitions: [{ partitionIndex: 0, leaderId, replicaNodes: [1001, 1, 2, 3], isrNodes: [2] }],
  }) as HostTopic
const mirror = { linkId: ZERO_UUID, state: 'ACTIVE', trueConfigs: new Map([['retention.ms', '5000']]) } as const
const plan = (facts: Partial<TopicFacts> = {}) =>
  planTopic({
    topic: topicLedBy(2),
    mirror,
    configs: fenceConfigs,
    brokerIds: [1, 2],
    acls: new Set(),
    keepRetention: false,
    ...facts,
  })

test('stopped replicas are removed, and a lagging replica is added back after the in-sync ones', () => {
  deepEqual([plan()?.inSync, plan()?.replicas], [[[2]], [[2, 1]]])
})

test('a topic in its retry window only leaves the nodes', () => {
  const stopped = { ...mirror, state: 'STOPPED', retryWindow: { plan: '[[1,2,3]]', sinceMs: 0 } } as const
  const left = plan({ mirror: stopped, configs: new Map([['retention.ms', '-1']]) })
  deepEqual([left?.replicas, left?.configs.size, left?.holdsSourceProducers], [[[2, 1]], 0, false])
  const topic = topicLedBy(2)
  const moved = { ...topic, partitions: topic.partitions.map(of => ({ ...of, replicaNodes: [1, 2, 3] })) }
  equal(plan({ mirror: stopped, configs: new Map(), topic: moved }), undefined)
})

test('retention is restored only if it is known, wanted and unchanged by the operator', () => {
  const retention = (facts: Partial<TopicFacts>) => plan(facts)?.configs.get('retention.ms')
  equal(retention({}), '5000')
  equal(retention({ mirror: undefined }), undefined)
  equal(retention({ keepRetention: true }), undefined)
  equal(retention({ configs: new Map([...fenceConfigs, ['retention.ms', '9']]) }), undefined)
})

test('a forwarding fence gives the compression back', () => {
  const fenced = { configs: new Map([...fenceConfigs, ...forwardingConfigs]) }
  const compression = (more: Partial<NonNullable<TopicFacts['mirror']>>) =>
    plan({ ...fenced, mirror: { ...mirror, ...more } })?.configs.get('compression.type')
  equal(compression({ fence: 'forwarding' }), null)
  equal(compression({ fence: 'changing', trueConfigs: new Map([['compression.type', 'zstd']]) }), 'zstd')
  equal(compression({}), undefined, 'with the standard fence, gzip is the intended value')
  match(String(plan({ ...fenced, mirror: undefined })?.warnings), /keeps compression.type=gzip/)
})

test('the ids of forwarded producers are not skipped', () => {
  equal(highestIssuedId([3n, 1n << 62n, 9n].map(producerId => ({ producerId }))), 9n)
  equal(highestIssuedId([]), -1n)
})

test("transactions that may be the host's own are never aborted", () => {
  equal(plan()?.holdsSourceProducers, true)
  equal(plan({ mirror: { ...mirror, state: 'PENDING_MIRROR' } })?.holdsSourceProducers, false)
})

const unlimited = { configs: new Map([['retention.ms', '-1']]), acls: new Set([aclKey(denyWrite('orders'))]) }
const stopping = { action: 'failover', sinceMs: 0, keepsRetention: false, handOver: undefined } as const

test('a repeated kill switch changes neither the configs nor the ACLs of a released topic', () => {
  equal(plan(unlimited), undefined)
  equal(plan({ ...unlimited, mirror: { ...mirror, stopping } }), undefined)
})

test("a node's interrupted release loses its ACLs, and keeps its configs and transactions", () => {
  const handOver = { plan: '', endOffsets: [], warnings: [] }
  const rest = plan({ ...unlimited, mirror: { ...mirror, stopping: { ...stopping, handOver } } })
  deepEqual([rest?.acls, rest?.configs.size, rest?.holdsSourceProducers], [[denyWrite('orders')], 0, false])
  match(String(rest?.warnings), /has not finished/)
})

test('ordinary topics and offline partitions are refused, and a stopped mirror is left alone', () => {
  throws(() => plan({ mirror: undefined, configs: new Map() }), /not a mirror topic/)
  throws(() => plan({ topic: topicLedBy(-1) }), /partition 0 .* unclean/)
  equal(plan({ mirror: { ...mirror, state: 'STOPPED' } }), undefined)
})

test('too few in-sync replicas are reported', () => {
  const configs = new Map([...fenceConfigs, ['min.insync.replicas', '2']])
  match(String(plan({ configs })?.warnings), /1 in-sync replica.* is 2/)
})

test('a producer with the same id is safe only with a higher epoch and a coordinator that is not fenced', () => {
  const mirrored = { producerEpoch: 3, coordinatorEpoch: 5 }
  deepEqual(
    [2, 3, 4].map(producerEpoch => collides({ producerId: 0n, producerEpoch }, mirrored)),
    [true, true, false],
  )
  const transactional = (coordinatorEpoch: number) => ({
    producerId: 0n,
    producerEpoch: 4,
    transaction: { id: 't', coordinatorEpoch },
  })
  deepEqual(
    [4, 5].map(epoch => collides(transactional(epoch), mirrored)),
    [true, false],
  )
})

test('a retention that was never recorded stays unlimited', () => {
  equal(plan({})?.configs.has('retention.bytes'), false)
})

test('the bytes at risk are those beyond the stricter of the two limits', () => {
  const extent = { sizeBytes: 1000, startOffset: 100, keptOffset: 130, endOffset: 200 }
  equal(bytesAtRisk(extent, { retentionMs: 5, retentionBytes: -1 }), 300)
  equal(bytesAtRisk(extent, { retentionMs: 5, retentionBytes: 400 }), 600)
  equal(bytesAtRisk({ ...extent, keptOffset: 100 }, { retentionMs: 5, retentionBytes: 4000 }), 0)
})

test("a DENY that is also the operator's stays", () => {
  const acls = new Set([aclKey(denyWrite('orders'))])
  deepEqual(plan({ acls })?.acls, [denyWrite('orders')])
  const kept = plan({ acls, keptAcls: ['deny'] })
  deepEqual(kept?.acls, [])
  match(String(plan({ acls, mirror: undefined })?.warnings), /Create it again if it was yours too/)
  equal(plan({ acls, keptAcls: ['deny'], configs: new Map() }), undefined)
})

test('a mirror that is still on the nodes is released, although the operator has raised its size limit', () => {
  const configs = new Map([...fenceConfigs, ['max.message.bytes', '5000']])
  const facts = { configs, acls: new Set([aclKey(denyWrite('orders'))]) }
  const released = plan({ ...facts, nodeIds: [1001] })
  deepEqual([released?.acls, released?.replicas], [[denyWrite('orders')], [[2, 1]]])
  equal(released?.configs.has('max.message.bytes'), false)
  equal(plan({ ...facts, nodeIds: [1002] }), undefined)
})

test("without the mirror's record, an ALLOW for everyone may be the only access to the topic, and stays", () => {
  const acls = new Set([denyWrite('orders'), allowAll('orders')].map(aclKey))
  deepEqual(plan({ acls })?.acls, [denyWrite('orders'), allowAll('orders')])
  const unknown = plan({ acls, mirror: undefined })
  deepEqual(unknown?.acls, [denyWrite('orders')])
  match(String(unknown?.warnings), /keeps its ALLOW ALL/)
})
