/**
 * Another administrator sends each request that changes a topic for a mirror, with Kafka's admin client. Each is
 * refused, reverted, harmless, or reported with a remedy before a switch.
 */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { AlterConfigsApi } from '../../../src/kafka/protocol/messages/33-alter-configs.ts'
import { CreatePartitionsApi } from '../../../src/kafka/protocol/messages/37-create-partitions.ts'
import { IncrementalAlterConfigsApi } from '../../../src/kafka/protocol/messages/44-incremental-alter-configs.ts'
import { HostCluster } from '../../../src/tools/host-cluster/host-cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { kafkaSide, startClientMode } from '../../support/scenarios/both-modes.ts'
import { MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java')
const WAIT = { timeoutMs: 60_000, intervalMs: 200 }
const BROKER = 1
const TOPIC_RESOURCE = 2
const SYNCING = {
  'metadata.max.age.ms': '1000',
  'topic.config.sync.ms': '1000',
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '1000',
  'consumer.offset.group.filters': '{"groupFilters":[{"name":"app-","patternType":"PREFIXED","filterType":"INCLUDE"}]}',
}

class Site {
  readonly node: LockstepNode
  readonly here: TopicSide
  readonly there: TopicSide
  readonly link: MirrorLink
  /** For requests that an admin client sends to any broker, which may be a node that refuses them. */
  readonly broker: HostCluster

  constructor(parts: Pick<Site, 'node' | 'here' | 'there' | 'link' | 'broker'>) {
    this.node = parts.node
    this.here = parts.here
    this.there = parts.there
    this.link = parts.link
    this.broker = parts.broker
  }

  /** 100 records, and a group that has read 30 of them. */
  async mirror(topic: string): Promise<void> {
    await this.there.createTopic(topic)
    await this.there.produce(topic, { generate: { count: 100 }, batch: 10 })
    await this.commit(topic, 30)
    await this.link.mirror(topic)
    await this.hasMirrored(topic, 100)
  }

  commit(topic: string, offset: number): Promise<unknown> {
    const request = { op: 'alter-offsets', group: `app-${topic}`, offsets: { [`${topic}-0`]: offset } }
    return eventually(
      async () => deepEqual(await this.there.call('admin-groups', request), { [`${topic}-0`]: 'ok' }),
      WAIT,
    )
  }

  async hasMirrored(topic: string, end: number): Promise<void> {
    await eventually(async () => {
      const [{ partitions }, mirror] = await Promise.all([this.here.describe(topic), this.link.describe(topic)])
      equal(partitions[0]?.highWatermark, end, JSON.stringify(mirror.health_reasons))
    }, WAIT)
    await this.hasHealth(topic, [])
  }

  hasHealth(topic: string, codes: readonly string[]): Promise<string> {
    return eventually(async () => {
      const { health_reasons: reasons = [] } = await this.link.describe(topic)
      deepEqual(
        reasons.map(({ code }) => code),
        codes,
        JSON.stringify(reasons),
      )
      return reasons.map(({ message }) => message).join()
    }, WAIT)
  }

  async cli(line: string, exitCode: number): Promise<string> {
    const args = [...line.split(' '), '--link', this.link.name]
    const { code, out, err } = await lockstepAt(this.node.rest.origin, args)
    equal(code, exitCode, `${line}: ${out}${err}`)
    return (out + err).replace(/\s+/g, ' ')
  }

  /** Applies the remedy that the health names for a partition that a Kafka broker leads. */
  async moveToNode(topic: string): Promise<void> {
    const reasonsOf = async () => JSON.stringify((await this.link.describe(topic)).health_reasons)
    await eventually(async () => match(await reasonsOf(), /LED_BY_KAFKA.*lockstep mirror move/), WAIT)
    await this.cli(`mirror move ${topic} --to 1001`, 0)
  }

  async failedFindings(topic: string): Promise<string> {
    const report = JSON.parse((await this.cli(`cutover ${topic} --dry-run -o json`, 3)).replace(/[^}]*$/, ''))
    return JSON.stringify(report.checks.filter(({ status }: { status: string }) => status === 'FAILED'))
  }
}

const opened = new Opened()
const sites = new Map<string, Site>()
const siteOf = (mode: string): Site => sites.get(mode) as Site

before(async () => {
  if (skip) return
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  const startJoined = async () => {
    // The controller places a new partition on as many brokers as the mirror has replicas, which include the node.
    const cluster = await opened.add(KafkaCluster.start({ version: '4.3.1', brokers: { combined: 1, more: 1 } }))
    return { node: await opened.add(startJoinedNode(cluster)), side: kafkaSide(driver, cluster) }
  }
  const starts = [startClientMode(opened, driver), startJoined(), opened.add(LockstepNode.start({}))] as const
  await Promise.allSettled(starts)
  const [client, joined, standalone] = await Promise.all(starts)
  // The cluster of client mode is also the source of the joined node.
  for (const [mode, { node, side: here }, there, clusterId] of [
    ['client', client, new TopicSide(driver, standalone), standalone.clusterId],
    ['joined', joined, client.side, client.node.clusterId],
  ] as const) {
    const link = await MirrorLink.create(node, 'west', { bootstrap: there.bootstrap, clusterId, configs: SYNCING })
    const broker = await opened.add(Promise.resolve(new HostCluster(new Map([['bootstrap.servers', here.bootstrap]]))))
    await broker.topics([])
    sites.set(mode, new Site({ node, here, there, link, broker }))
  }
})
after(() => opened.close())

/** Every way to look at the mirror reports a purge up to offset 60, until the source has deleted those records too. */
async function reportsPurge(site: Site, topic: string): Promise<void> {
  match(
    await site.hasHealth(topic, ['RECORDS_MISSING']),
    /starts at offset 60, but the source has records from offset 0/,
  )
  match(await site.cli(`verify ${topic}`, 3), /DIFFERENT.*The group would skip offsets 30 to 59/)
  const failed = await site.failedFindings(topic)
  match(failed, /Delete the mirror and create it again/)
  match(failed, /would skip offsets 30 to 59.*GROUP_SKIPS_RECORDS/)
  match((await site.link.tryAlter('promote', [topic]))[0]?.error_message ?? '', /cannot be stopped: partition 0 starts/)
  match(await site.cli(`mirror failover ${topic} --dry-run`, 0), /would skip offsets 30 to 59/)

  await site.there.deleteRecords(topic, { 0: 60 })
  await site.cli(`verify ${topic}`, 0)
  await site.hasHealth(topic, [])
  await site.cli(`cutover ${topic} --dry-run`, 0)
}

async function reportsPartitions(site: Site, topic: string): Promise<void> {
  await site.mirror(topic)
  const topics = [{ name: topic, count: 2, assignments: null }]
  const { results } = await site.broker.send(
    BROKER,
    async to =>
      (
        await to.send(CreatePartitionsApi, {
          topics,
          timeoutMs: 30_000,
          validateOnly: false,
        })
      ).response,
  )
  equal(results[0]?.errorCode, 0)
  await eventually(
    async () => match(await site.failedFindings(topic), /the mirror has 2 partitions, but the source topic has 1/),
    WAIT,
  )
  await site.hasHealth(topic, ['PARTITIONS_ADDED'])
  await site.there.createPartitions(topic, 2)
  await site.there.produce(topic, { partition: 1, generate: { count: 5 } })
  await eventually(async () => {
    const [{ partitions }, mirror] = await Promise.all([site.here.describe(topic), site.link.describe(topic)])
    equal(partitions[1]?.highWatermark, 5, JSON.stringify({ partitions, mirror }))
  }, WAIT)
  await site.hasHealth(topic, [])
}

async function revertsConfigs(site: Site, topic: string): Promise<void> {
  await site.mirror(topic)
  const configsOf = async () => (await site.here.describe(topic)).configs
  const fenced = await configsOf()
  const resource = { resourceType: TOPIC_RESOURCE, resourceName: topic }
  const set = async (name: string, value: string) => {
    const resources = [{ ...resource, configs: [{ name, value, configOperation: 0 }] }]
    equal(
      (
        await site.broker.send(
          BROKER,
          async to => (await to.send(IncrementalAlterConfigsApi, { resources, validateOnly: false })).response,
        )
      ).responses[0]?.errorCode,
      0,
    )
  }
  // The older request replaces all overrides, including those of the write fence.
  const resources = [{ ...resource, configs: [{ name: 'message.timestamp.type', value: 'LogAppendTime' }] }]
  equal(
    (
      await site.broker.send(
        BROKER,
        async to => (await to.send(AlterConfigsApi, { resources, validateOnly: false })).response,
      )
    ).responses[0]?.errorCode,
    0,
  )
  await set('retention.ms', '999999999')
  await set('segment.index.bytes', '4096')
  await eventually(async () => deepEqual(await configsOf(), { ...fenced, 'segment.index.bytes': '4096' }), WAIT)
  await site.there.produce(topic, { generate: { count: 5 } })
  await site.hasMirrored(topic, 105)
  await site.cli(`verify ${topic}`, 0)
  match(
    await site.cli(`cutover ${topic} --dry-run -o json`, 0),
    /segment.index.bytes is 10485760 at the source and 4096/,
  )
}

async function survivesReplicaRequests(site: Site, topic: string): Promise<void> {
  await site.mirror(topic)
  const { replicas = [] } = (await site.here.describe(topic)).partitions[0] ?? {}
  const partitions = { [`${topic}-0`]: replicas.toReversed() }
  deepEqual(await site.here.call('admin-cluster', { op: 'reassign', partitions }), { [`${topic}-0`]: 'ok' })
  for (const type of ['PREFERRED', 'UNCLEAN'])
    await site.here.call('admin-cluster', { op: 'elect', type, partitions: [`${topic}-0`] })
  const abort = { op: 'abort', partition: `${topic}-0`, producerId: 12_345, epoch: 0, coordinatorEpoch: 0 }
  ok(await site.here.call('admin-transactions', abort))
  await site.there.produce(topic, { generate: { count: 5 } })
}

async function reportsDeletion(site: Site, topic: string): Promise<void> {
  await site.mirror(topic)
  await site.here.deleteTopic(topic)
  await eventually(async () => match(await site.failedFindings(topic), /no such mirror topic/), WAIT)
  await eventually(() => site.here.createTopic(topic), WAIT)
  match(await site.failedFindings(topic), /no such mirror topic/)
  equal((await site.here.describe(topic)).partitions[0]?.highWatermark, 0)
}

describe('requests of another administrator', { skip, concurrency: true }, () => {
  test('client: DeleteRecords is reported, and stops a promote [comparison: client]', async () => {
    const site = siteOf('client')
    await site.mirror('purged')
    await site.cli('cutover purged --dry-run', 0)
    await site.here.deleteRecords('purged', { 0: 60 })
    await reportsPurge(site, 'purged')
  })

  test('joined: a node refuses DeleteRecords', async () => {
    const site = siteOf('joined')
    await site.mirror('kept')
    await rejects(site.here.deleteRecords('kept', { 0: 60 }), /PolicyViolation/)
    await site.cli('verify kept', 0)
  })

  for (const mode of ['client', 'joined']) {
    test(`${mode}: CreatePartitions is reported until the source has as many`, () =>
      reportsPartitions(siteOf(mode), `grown-${mode}`))
    test(`${mode}: a synced config is reverted, and another one is reported`, () =>
      revertsConfigs(siteOf(mode), `configured-${mode}`))
    test(`${mode}: DeleteTopics ends the mirror, and a new topic of its name is none`, () =>
      reportsDeletion(siteOf(mode), `deleted-${mode}`))
  }

  test('client: a reassignment and elections are harmless, and a foreign abort marker fails the mirror', async () => {
    const site = siteOf('client')
    await survivesReplicaRequests(site, 'moved-client')
    match(await site.hasHealth('moved-client', ['MIRROR_FAILED']), /Kafka cannot undo an append.*--recopy --export-dir/)
    await site.here.deleteRecords('moved-client', { 0: -1 })
    await site.there.produce('moved-client', { generate: { count: 5 } })
    await site.link.must('resume', ['moved-client'])
    await site.hasMirrored('moved-client', 110)
  })

  test('joined: a reassignment and elections are reported, and an abort marker is removed', async () => {
    const site = siteOf('joined')
    await survivesReplicaRequests(site, 'moved-joined')
    await site.moveToNode('moved-joined')
    await site.hasMirrored('moved-joined', 105)
    await site.cli('verify moved-joined', 0)
  })
})

test('joined: DeleteRecords at a Kafka leader is reported when the node is back [comparison: joined]', {
  skip,
}, async () => {
  const site = siteOf('joined')
  await site.mirror('emptied')
  await site.node.stop()
  await eventually(() => site.here.deleteRecords('emptied', { 0: 60 }), WAIT)
  await site.node.start()
  await reportsPurge(site, 'emptied')
})
