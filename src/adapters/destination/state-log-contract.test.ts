/** What the link engine relies on in every StateLog, run against each adapter and the fake. */

import { deepEqual, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { joinedImage, lockstepBroker, partitionOn } from '../../broker/metadata/fakes/joined-images.ts'
import { PartitionBench } from '../../broker/replica/fakes/open-partition.ts'
import { TestNode } from '../../broker/server/fakes/test-node.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { silentLogger } from '../../core/logger.ts'
import { CrashingProcess } from '../../link/fakes/crashing-process.ts'
import { FakeCluster } from '../../link/fakes/fake-cluster.ts'
import { NotLinkCoordinator, type StateLog, type StateRecord } from '../../link/ports/index.ts'
import { MembersBench } from './client/members/fakes/members-bench.ts'
import { NetworkTopicLog } from './internal-topics/network-topic-log.ts'
import { FakeLeaderLog } from './joined/fakes/fake-leader-log.ts'
import { JoinedStateTopic } from './joined/joined-state-topic.ts'
import { OwnTopic } from './joined/own-topic.ts'
import { StateTopic, stateTopicName } from './state-topic.ts'

/** Creates an empty topic. Each call of the result returns a new StateLog on it, as a restarted process has. */
type Storage = (t: TestContext) => Promise<() => StateLog>

const unused = () => Promise.reject(new Error('not part of the contract'))
const shared = { clock: new ManualClock(), random: seededRandom(1), logger: silentLogger }
const assignment = { leader: 1, leaderEpoch: 1 }
const controller = {
  image: joinedImage({ brokers: [lockstepBroker(1)], topics: { [stateTopicName]: [partitionOn([1], assignment)] } }),
  createTopics: unused,
  cluster: { alterPartitionReassignments: unused, electLeaders: unused },
}
const topic = new OwnTopic({ ...shared, name: stateTopicName, configs: new Map(), controller })

const stateLogs: Record<string, Storage> = {
  async StateTopic(t) {
    const node = await TestNode.start()
    t.after(() => node.close())
    return () => new StateTopic({ ...shared, controller: node.controller, replicas: node.replicas })
  },
  async JoinedStateTopic(t) {
    const bench = new PartitionBench()
    t.after(() => bench.close())
    const partition = await bench.open({ topic: stateTopicName, assignment })
    return () =>
      new JoinedStateTopic({
        ...shared,
        brokerId: 1,
        state: topic,
        inbox: {
          topic,
          writer: { append: unused },
          reader: { start: () => {}, stop: async () => {} },
          signatures: { sign: () => Buffer.alloc(32), isGenuine: () => true },
        },
        controller,
        replicas: { lookup: () => partition, storageFailed: () => {} },
        connections: { open: unused },
      })
  },
  async 'the state log of client mode'(t) {
    const bench = await MembersBench.start(t)
    return () => bench.nextCoordinator('stateLog')
  },
  async 'the fake'() {
    const cluster = new FakeCluster()
    return () => cluster.stateLog(new CrashingProcess())
  },
}

const stateAndStatusLogs: Record<string, Storage> = {
  ...stateLogs,
  async 'the status log of client mode'(t) {
    const bench = await MembersBench.start(t)
    return () => bench.nextCoordinator('statusLog')
  },
  async NetworkTopicLog() {
    const leader = new FakeLeaderLog()
    const writer = { append: async (records: readonly StateRecord[]) => leader.append(...records) }
    return () => new NetworkTopicLog({ ...shared, topic, connections: leader, writer })
  },
}

interface OpenedLog {
  readonly log: StateLog
  /** The records of each call of `onRecords`. */
  readonly batches: readonly (readonly StateRecord[])[]
}

function each(
  storages: Record<string, Storage>,
  rule: string,
  check: (open: () => Promise<OpenedLog>) => Promise<void>,
): void {
  for (const [name, storage] of Object.entries(storages))
    test(`${name} ${rule}`, async t => {
      const create = await storage(t)
      await check(async () => {
        const log = create()
        t.after(() => log.close())
        const batches: StateRecord[][] = []
        await log.open(records => void batches.push(records.map(({ key, value }) => ({ key, value }))))
        return { log, batches }
      })
    })
}

const put: StateRecord = { key: Buffer.from('a'), value: Buffer.from('1') }
const empty: StateRecord = { key: Buffer.from('b'), value: Buffer.alloc(0) }
const tombstone: StateRecord = { key: put.key, value: null }

each(stateAndStatusLogs, 'delivers an append as one batch before it resolves', async open => {
  const { log, batches } = await open()
  deepEqual(batches, [])
  await log.append([put, empty])
  deepEqual(batches, [[put, empty]])
})

each(stateAndStatusLogs, 'replays values and tombstones in order before open resolves', async open => {
  const { log } = await open()
  await log.append([put, empty])
  await log.append([tombstone])
  await log.close()
  deepEqual((await open()).batches.flat(), [put, empty, tombstone])
})

each(stateLogs, 'rejects an append that was decided without the records of another coordinator', async open => {
  const deposed = await open()
  const successor = await open()
  await successor.log.append([put])
  await rejects(deposed.log.append([tombstone]), NotLinkCoordinator)
  deepEqual((await open()).batches.flat(), [put])
})
