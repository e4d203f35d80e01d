/**
 * Durability and failover while brokers, nodes or the paths between them are down. Each case starts where the last one
 * ended.
 */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { OWN_TOPICS } from '../../../src/broker/metadata/placement/own-topics.ts'
import type { BrokerConnection } from '../../../src/kafka/network/broker-connection.ts'
import { IncrementalAlterConfigsApi } from '../../../src/kafka/protocol/messages/44-incremental-alter-configs.ts'
import { AlterPartitionReassignmentsApi } from '../../../src/kafka/protocol/messages/45-alter-partition-reassignments.ts'
import type { ClientSecurity } from '../../support/clients/client-record.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { startJoinedSite } from '../../support/degraded/joined-site.ts'
import { assertSameRecords, type Cell, createMirror, write } from '../../support/degraded/operations.ts'
import { LINK, NODE_IDS, type NodeId, type Site } from '../../support/degraded/site.ts'
import { eventually } from '../../support/eventually.ts'
import { Opened } from '../../support/opened.ts'
import { writeProperties } from '../../support/properties-file.ts'
import { skipWithout } from '../../support/requirements.ts'
import { type PartitionView, partitionsAt } from '../../support/scenarios/broker-view.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { isLockstepId, javaReplicasOf } from '../../support/scenarios/joined-mirrors.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { passwordOf } from '../../support/security/secured-cluster.ts'

const skip = skipWithout('java', 'namespaces')
const [FIRST, SECOND] = NODE_IDS
const STATE = '__lockstep_state'
const MIRRORS = ['paused', 'cut', 'restarted', 'drained']
const admin: ClientSecurity = {
  protocol: 'SASL_PLAINTEXT',
  caFile: '',
  mechanism: 'PLAIN',
  user: 'admin',
  password: passwordOf('admin'),
}
let site: Site

const cellOf = (topic: string): Cell => ({
  site,
  topic,
  node: site.nodes[FIRST],
  drained: SECOND,
  opened: new Opened(),
})
const linkAt = (id: NodeId): MirrorLink => MirrorLink.of(site.nodes[id], LINK)
const atBroker = <T>(send: (connection: BrokerConnection) => Promise<T>): Promise<T> =>
  withBroker(site.cluster.node(1).address, send, admin)

/** Waits until every partition of these topics, as broker 1 reports it, meets the condition. */
const allPartitions = (topics: readonly string[], holds: (partition: PartitionView) => boolean): Promise<void> =>
  eventually(
    async () => {
      for (const topic of topics) {
        const partitions = await partitionsAt(site.cluster.node(1).address, topic, admin)
        ok(partitions.length > 0 && partitions.every(holds), `${topic}: ${JSON.stringify(partitions)}`)
      }
    },
    { intervalMs: 200, timeoutMs: 45_000 },
  )

const withNodeOutput = (run: () => Promise<void>) => (): Promise<void> =>
  run().catch(error => {
    for (const id of NODE_IDS) process.stderr.write(`node ${id}:\n${site.nodes[id].output.slice(-8000)}\n`)
    throw error
  })

async function setCordon(isEnabled: boolean): Promise<void> {
  const configs = [{ name: 'lockstep.cordon.enable', configOperation: 0, value: String(isEnabled) }]
  const resources = [{ resourceType: 4, resourceName: '', configs }]
  const { response } = await atBroker(broker =>
    broker.send(IncrementalAlterConfigsApi, { resources, validateOnly: false }),
  )
  strictEqual(response.responses[0]?.errorCode, 0)
}

async function failOverAt(id: NodeId, topic: string): Promise<void> {
  await eventually(() => linkAt(id).must('failover', [topic]), { intervalMs: 500, timeoutMs: 45_000 })
  await linkAt(id).waitForStatus(topic, 'STOPPED')
  await write(site.here, topic)
  await assertSameRecords(cellOf(topic), 50)
}

before(async () => {
  if (skip !== false) return
  site = await startJoinedSite()
  await Promise.all(MIRRORS.map(topic => createMirror(cellOf(topic))))
  await allPartitions([...OWN_TOPICS, ...MIRRORS], ({ isr, leader }) => isr.length === 5 && isLockstepId(leader))
  // The second case reassigns by hand while the nodes are down.
  await setCordon(false)
})
after(() => site?.close())

// The ISR shrank to the two nodes, which acknowledged a pause. When they died, no broker could be elected.
test(
  'nodes that the brokers cannot reach acknowledge nothing, and a broker leads when they die',
  { skip },
  withNodeOutput(async () => {
    const link = linkAt(FIRST)
    await link.must('pause', ['paused'])
    for (const id of NODE_IDS) site.cut('brokers', id)
    await write(site.there, 'cut')
    const pause = (topic: string): Promise<string> => link.must('pause', [topic]).then(() => 'acknowledged', String)
    const blocker = /no Kafka broker is replicating __lockstep_state-0.*can reach the inter-broker listener/
    for (const [topic, limitMs] of [
      ['cut', 20_000],
      ['restarted', 5000],
    ] as const) {
      const startedMs = performance.now()
      match(await pause(topic), blocker)
      ok(performance.now() - startedMs < limitMs, `the refusal took longer than ${limitMs} ms`)
    }
    // Together with the first refusal, this is longer than an ISR takes to shrink.
    await delay(3000)
    await allPartitions([STATE, 'cut'], ({ isr }) => isr.some(id => !isLockstepId(id)))
    await Promise.all([site.cluster.node(3), ...Object.values(site.nodes)].map(each => each.kill()))
    const isLedByBroker = ({ leader, isr }: PartitionView): boolean => leader > 0 && isr.every(id => id < 3)
    await allPartitions([STATE, ...MIRRORS], isLedByBroker)
    await assertSameRecords(cellOf('cut'), 50)
  }),
)

test(
  'a node takes over although an earlier release left its removal from the state topic pending',
  { skip },
  withNodeOutput(async () => {
    const topics = OWN_TOPICS.map(name => ({ name, partitions: [{ partitionIndex: 0, replicas: [FIRST, 1, 2, 3] }] }))
    const { response } = await atBroker(broker =>
      broker.send(AlterPartitionReassignmentsApi, { timeoutMs: 30_000, topics }),
    )
    for (const { partitions } of response.responses) strictEqual(partitions[0]?.errorCode, 0, JSON.stringify(response))
    await allPartitions(OWN_TOPICS, ({ replicas }) => replicas.at(-1) === SECOND)
    await setCordon(true)
    site.healPaths()
    await site.nodes[SECOND].start()
    await allPartitions([STATE], ({ leader }) => leader === SECOND)
    // The acknowledged pause has survived the nodes, and the refused one was never appended.
    await linkAt(SECOND).waitForStatus('paused', 'PAUSED')
    await linkAt(SECOND).waitForStatus('restarted', 'ACTIVE')
    await failOverAt(SECOND, 'paused')
  }),
)

// A node in controlled shutdown was reassigned off the state topic, which waited for the dead broker.
test(
  'with a broker down, a node that was restarted fails over when the other node dies',
  { skip },
  withNodeOutput(async () => {
    const hasBothNodes = ({ isr }: PartitionView): boolean => NODE_IDS.every(id => isr.includes(id))
    await site.nodes[FIRST].start()
    await allPartitions([STATE, 'restarted'], hasBothNodes)
    await site.nodes[SECOND].stop()
    await site.nodes[SECOND].start()
    await allPartitions([STATE, 'restarted'], hasBothNodes)
    await site.nodes[FIRST].kill()
    await allPartitions([STATE], ({ leader }) => leader === SECOND)
    await failOverAt(SECOND, 'restarted')
  }),
)

test(
  'with a broker down, a dead node is drained and removed, and the broker keeps its replicas',
  { skip },
  withNodeOutput(async () => {
    const { rest } = site.nodes[SECOND]
    const topics = [...OWN_TOPICS, 'cut', 'drained']
    await rest.call('POST', `/nodes/${FIRST}:drain`)
    await allPartitions(topics, partition => {
      const { leader, replicas } = partition
      return leader === SECOND && !replicas.includes(FIRST) && javaReplicasOf(partition).length === 3
    })
    await eventually(() => rest.call('DELETE', `/nodes/${FIRST}`), { intervalMs: 500, timeoutMs: 20_000 })
    await failOverAt(SECOND, 'drained')
    const { data } = (await rest.call('GET', '/nodes')) as { data: { node_id: number }[] }
    deepStrictEqual(
      data.map(({ node_id: id }) => id),
      [SECOND],
    )
  }),
)

// The drain has left the addition of the dead broker pending, which a reassignment to the running brokers inherits.
test(
  'the kill switch releases a mirror whose reassignment waits for a dead broker',
  { skip },
  withNodeOutput(async () => {
    const node = site.nodes[SECOND]
    await node.stop()
    const file = join(node.dataDirectory, '..', 'admin.properties')
    await writeProperties(file, javaProperties(admin))
    const connection = ['--bootstrap-server', site.cluster.node(1).address, '--command-config', file]
    const { status, stdout, stderr } = await lockstep(node, ['kill-switch', 'cut', ...connection])
    strictEqual(status, 0, `${stdout}${stderr}`)
    await allPartitions(['cut'], ({ replicas }) => replicas.length === 2 && !replicas.some(isLockstepId))
    await write(site.here, 'cut')
    await assertSameRecords(cellOf('cut'), 50)
  }),
)
