/**
 * Nodes of both modes in a cluster with one Kafka broker and a `controller_mutation_rate` quota. Kafka charges
 * validations to that quota, so they used it up before each creation, and no large mirror was created.
 */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { AlterClientQuotasApi } from '../../../src/kafka/protocol/messages/49-alter-client-quotas.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import { NEWEST_KAFKA } from '../../support/kafka/jars.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { type JoinedFixture, startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import type { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const skip = skipWithout('java')
const WAIT = { timeoutMs: 60_000, intervalMs: 200 }
const opened = new Opened()
const nodes = new Map<string, LockstepNode>()
let fixture: JoinedFixture

before(async () => {
  if (skip) return
  // The burst is then two seconds of the rate, and not eleven.
  const properties = { 'controller.quota.window.num': '2' }
  fixture = await opened.add(startJoinedFixture({ version: NEWEST_KAFKA, brokers: 1, properties }))
  nodes.set('joined', await fixture.join())
})
after(() => opened.close())

/** Each client id has its own quota of that many partitions per second. */
const setQuota = (rate: number): Promise<void> =>
  withBroker(fixture.cluster.node(1).address, async connection => {
    const ops = [{ key: 'controller_mutation_rate', value: rate, remove: false }]
    const entries = [{ entity: [{ entityType: 'client-id', entityName: null }], ops }]
    const { response } = await connection.send(AlterClientQuotasApi, { entries, validateOnly: false })
    equal(response.entries[0]?.errorCode, 0)
  })

const partitionsOf = async (topic: string): Promise<number> => (await fixture.here.describe(topic)).partitions.length

async function reasonsOf(link: MirrorLink): Promise<string> {
  const { health_reasons: reasons } = (await link.describeLink()) as { health_reasons?: object[] }
  return JSON.stringify(reasons)
}

test('a node in client mode starts beside a joined node, which is no broker for its topics', { skip }, async () => {
  await setQuota(0.5)
  const properties = {
    'destination.bootstrap.servers': fixture.cluster.bootstrap,
    'lockstep.secret.key.file': await writeSecretKey(opened),
    'lockstep.client.status.topic': '__lockstep_client_status',
  }
  nodes.set('client', await opened.add(LockstepNode.start({ clusterId: fixture.cluster.clusterId, properties })))
  for (const topic of ['__lockstep_client_state', '__lockstep_client_inbox'])
    deepEqual((await fixture.here.describe(topic)).partitions[0]?.replicas, [1])
})

for (const mode of ['joined', 'client'])
  describe(`${mode} mode`, { skip }, () => {
    const [large, small] = [`${mode}-large`, [1, 2, 3, 4].map(index => `${mode}-small-${index}`)]
    let node: LockstepNode
    let link: MirrorLink

    before(async () => {
      node = nodes.get(mode) as LockstepNode
      await setQuota(10)
      await fixture.there.createTopic(large, { partitions: 30 })
      for (const topic of small) await fixture.there.createTopic(topic, { partitions: 6 })
      link = await fixture.link(node, { 'metadata.max.age.ms': '1000' })
    })

    test('a mirror with more partitions than the burst is created, also after its dry run', async () => {
      await node.rest.call('POST', `/links/${link.name}/mirrors`, { source_topic_name: large, validate_only: true })
      await link.mirror(large)
      await eventually(async () => equal(await partitionsOf(large), 30))
    })

    test('auto-creation waits for the quota, which the link names meanwhile', async () => {
      const topicFilters = [{ name: `${mode}-small`, patternType: 'PREFIXED', filterType: 'INCLUDE' }]
      await setQuota(2)
      await link.alter({
        'auto.create.mirror.topics.enable': 'true',
        'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters }),
      })
      await eventually(async () => match(await reasonsOf(link), /CREATION_THROTTLED.*controller_mutation_rate/))
      await setQuota(10)
      await eventually(async () => {
        for (const topic of small) equal((await link.describe(topic)).mirror_status, 'ACTIVE')
        ok(!(await reasonsOf(link)).includes('CREATION_THROTTLED'))
      }, WAIT)
    })

    test('the topic routes wait for the quota', async () => {
      const topic = `${mode}-ordinary`
      await node.rest.call('POST', '/topics', { topic_name: topic, partitions_count: 21 })
      await node.rest.call('PATCH', `/topics/${topic}`, { partitions_count: 22 })
      await node.rest.call('DELETE', `/topics/${topic}`)
    })

    // Kafka reads nothing from a connection while it is throttled.
    test('a long throttle is named, and delays no failover, which cancels a waiting creation', async () => {
      const [grown = '', stopped = ''] = small
      await setQuota(0.001)
      let attempt = 0
      const create = () =>
        node.rest.call('POST', '/topics', { topic_name: `${mode}-${attempt++}`, partitions_count: 1 })
      await eventually(() => rejects(create(), /503.*controller_mutation_rate/))
      await fixture.there.createPartitions(grown, 7)
      await eventually(async () => match(await reasonsOf(link), /cannot add.*controller_mutation_rate/), WAIT)
      await link.failOver([stopped])
      const late = `${mode}-late`
      await fixture.there.createTopic(late)
      await eventually(() => rejects(link.mirror(late), /controller_mutation_rate.*keeps trying/))
      const [refused] = await link.tryAlter('failover', { pattern: '.*-late' })
      match(refused?.error_message ?? '', /has cancelled its creation/)
      await setQuota(1000)
      await eventually(async () => equal(await partitionsOf(grown), 7), WAIT)
      await fixture.here.createTopic(late)
      await eventually(() => fixture.here.produce(late, { records: [{ value: 'new' }] }))
    })
  })
