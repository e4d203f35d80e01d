/** The states in which `uninstall` refuses. The first-and-last-steps suite runs it against Kafka. */
import { deepEqual, doesNotThrow, rejects, throws } from 'node:assert/strict'
import { test } from 'node:test'
import type { Uuid } from '../../core/uuid.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { StateRecord } from '../../link/ports/index.ts'
import { DesiredState } from '../../link/state/desired-state.ts'
import { versioned } from '../../link/state/records/keyed-record.ts'
import { coordinatorStateRecord, decodeStateRecord, tombstone } from '../../link/state/records/record-codec.ts'
import { encodeStateKey, linkKey } from '../../link/state/records/state-key.ts'
import { checkResult, type HostCluster } from '../host-cluster/host-cluster.ts'
import { findTraces, removeTraces, requireNoLinks } from './uninstall.ts'

function check(...records: StateRecord[]): void {
  const state = new DesiredState()
  for (const record of [coordinatorStateRecord(), ...records]) state.apply(decodeStateRecord(record))
  requireNoLinks(state)
}

const KEY = linkKey('AQAAAAAAAAAAAAAAAAAAAA' as Uuid)
const link = (version: number): StateRecord => ({
  key: encodeStateKey(KEY),
  value: versioned(version, Buffer.alloc(0)),
})

test('an unreadable record may be a link, unless it has been deleted', () => {
  throws(() => check(link(99)), /has version 99.*Run this command with the Lockstep version that wrote the record/)
  throws(() => check(link(0)), /whether the cluster has a link: its state record is unreadable/)
  throws(() => check({ key: Buffer.from('x'), value: Buffer.from('y') }), /a record key of 1 bytes is unreadable/)
  doesNotThrow(() => check(link(99), tombstone(KEY)))
})

/** Brokers 1 and 2 run. ACLs hide every topic but the state topic, which is empty. */
function clusterWith(replicaNodes: readonly number[], errorCode: number = ErrorCode.NONE): HostCluster {
  const partitions = [{ replicaNodes, isrNodes: [1, 2], leaderId: 1 }]
  const kafka = {
    listOffsets: async () => new Map(),
    readBatches: async () => ({ records: Buffer.alloc(0) }),
    describeAcls: async () => [],
  }
  const cluster = {
    kafka,
    brokerIds: [1, 2],
    send: async () => ({ topics: [{ errorCode }] }),
    topics: async () => [{ name: '__lockstep_state', partitions }],
    configs: async () => new Map(),
    groups: async () => [],
    retrying: (work: () => unknown) => work(),
  }
  return cluster as unknown as HostCluster
}

test('topics that ACLs hide are unknown, and a stopped Kafka broker is not taken for a node', async () => {
  deepEqual((await findTraces(clusterWith([1001, 1, 2]))).nodes, [1001])
  await rejects(findTraces(clusterWith([1001, 1, 2], ErrorCode.TOPIC_AUTHORIZATION_FAILED)), /cannot list all topics/)
  for (const replicas of [
    [1001, 1, 3, 2],
    [1001, 3, 1, 2],
  ])
    await rejects(findTraces(clusterWith(replicas)), /broker 3 is not running/)
})

test('several stopped nodes are unregistered only if the operator names them', async () => {
  const cluster = clusterWith([1001, 1002, 1, 2])
  await rejects(findTraces(cluster), /broker 1002 is not running.*--node-ids/)
  deepEqual((await findTraces(cluster, [1000, 1001, 1002, 2])).nodes, [1001, 1002])
})

test("a user's topic or group with Lockstep's prefix is not a trace", async () => {
  const own = ['__lockstep_check_0123456789ab_state', '__lockstep_client_status', '__lockstep_status']
  const traces = await findTraces(
    Object.assign(clusterWith([]), {
      topics: async () => [...own, '__lockstep_state_backup'].map(name => ({ name, partitions: [] })),
      groups: async () => ['__lockstep_nodes', '__lockstep_monitor'],
    }),
  )
  deepEqual(
    [traces.topics, traces.groups, traces.otherNames],
    [own, ['__lockstep_nodes'], ['__lockstep_state_backup', '__lockstep_monitor']],
  )
})

test('nothing is removed if a node has started while the operator read the prompt', async () => {
  const cluster = clusterWith([1001, 1, 2])
  const traces = await findTraces(cluster)
  const configs = async (id: number) => new Map(id === 1001 ? [['link', 'INFO']] : [])
  Object.assign(cluster, { brokerIds: [1, 2, 1001], configs })
  await rejects(removeTraces(cluster, traces), /node 1001 is running. Stop all Lockstep nodes first/)
})

test('a broker that cannot describe its loggers is recognized by its configs', async () => {
  const cluster = clusterWith([1001, 1, 2])
  const configs = async (id: number, owner: string) => {
    if (owner === 'logger') checkResult({ errorCode: -1 }, 'describe configs')
    return new Map([[id === 1001 ? 'rest.advertised.listeners' : 'listeners', null]])
  }
  Object.assign(cluster, { configs })
  const traces = await findTraces(cluster)
  Object.assign(cluster, { brokerIds: [1, 2, 1001] })
  await rejects(removeTraces(cluster, traces), /node 1001 is running/)
})
