/**
 * The proof of produce forwarding. The same producers run through every case, in order, and are never restarted. Each
 * case checks all records that they were acknowledged so far.
 */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { ConfigResourceType } from '../../../src/metadata/metadata-image.ts'
import { DescribeConfigsApi } from '../../../src/protocol/messages/32-describe-configs.ts'
import type { CutoverData } from '../../../src/rest/schemas/cutover.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import { ForwardingLoad, readNumbered } from '../../support/forwarding/forwarding-load.ts'
import { type ForwardingSite, startForwardingSite } from '../../support/forwarding/forwarding-site.ts'
import { writeRaw } from '../../support/forwarding/raw-write.ts'
import { installedPackage } from '../../support/installed-package.ts'
import { siteDefaults } from '../../support/kafka/cluster.ts'
import { Opened } from '../../support/opened.ts'
import { writeProperties } from '../../support/properties-file.ts'
import { skipWithout } from '../../support/requirements.ts'
import type { TopicSide } from '../../support/scenarios/topic-side.ts'
import type { Acl } from '../../support/security/acls-in-force.ts'
import { authOf, grant } from '../../support/security/plain-cluster.ts'

const MIGRATED = 'migrated'
const FAILED_OVER = 'failed-over'
/** The load does not write to this mirror. */
const GUARDED = 'guarded'
const LOADED = [MIGRATED, FAILED_OVER]
const TOPICS = [...LOADED, GUARDED]
const DENY: Acl = ['TOPIC', GUARDED, 'LITERAL', 'User:*', '*', 'WRITE', 'DENY']
const ONE_RECORD = { partition: 0, records: [{ key: 'single', value: '0' }] }

const skip = skipWithout('java', 'python', 'go')
const opened = new Opened()
let site: ForwardingSite
let load: ForwardingLoad

before(async () => {
  if (!skip) site = await startForwardingSite(opened, TOPICS)
})
after(() => opened.close())

function proof(name: string, body: () => Promise<void>): void {
  test(name, { skip }, () =>
    body().catch(cause => {
      throw new Error(site.nodes.map(({ output }) => output.slice(-4000)).join('\n---\n'), { cause })
    }),
  )
}

const aclsOn = async (topic: string) =>
  JSON.stringify(await site.here.call('admin-security', { op: 'acls', filter: ['TOPIC', topic, 'LITERAL'] }))

const inSync = (side: TopicSide, replicas: number) =>
  eventually(
    async () => {
      for (const topic of TOPICS)
        for (const { isr } of (await side.describe(topic)).partitions) equal(isr.length, replicas, topic)
    },
    { intervalMs: 500 },
  )

/** A node reports the intended configs, so this reads them from a Kafka broker. */
function configsAtBroker(topic: string): Promise<Record<string, string | null>> {
  const resource = { resourceType: ConfigResourceType.TOPIC, resourceName: topic }
  const request = { resources: [{ ...resource, configurationKeys: ['compression.type', 'max.message.bytes'] }] }
  return withBroker(
    site.cluster.node(1).address,
    async connection => {
      const { response } = await connection.send(DescribeConfigsApi, request)
      return Object.fromEntries(
        response.results.flatMap(({ configs }) => configs).map(({ name, value }) => [name, value]),
      )
    },
    authOf('admin'),
  )
}

const cutover = async (method: string, body?: object) =>
  (await site.nodes[0].rest.call(method, `/links/${site.link.name}/cutover`, body)) as CutoverData

const beginCutover = (more: object = {}) =>
  eventually(
    () => cutover('POST', { mirror_topic_names: [MIGRATED], block_writes: true, timeout_ms: 180_000, ...more }),
    {
      intervalMs: 1000,
    },
  )

const cutoverIn = (state: string) =>
  eventually(async () => {
    const found = await cutover('GET')
    equal(found.state, state, JSON.stringify(found))
    return found
  })

/** Sends a batch of a producer whose retries the test controls, and returns the error that the leader gives it. */
const sendRaw = (topic: string, sequence: number) =>
  eventually(async () => {
    const leader = (await site.here.describe(topic)).partitions[0]?.leader ?? -1
    const bootstrap = site.nodes[leader - 1001]?.bootstrap ?? site.cluster.node(leader).address
    const { error } = await writeRaw({ bootstrap, auth: authOf('app') }, topic, { sequence })
    match(error, /^(NONE|OUT_OF_ORDER_SEQUENCE_NUMBER)$/)
    return error
  })

const rawRecords = async (topic: string) =>
  (await readNumbered(site.here, topic))[0]?.filter(({ name }) => name === 'raw')

/** The producer has sent the sequence numbers 0 to 6 through the mirror, and resends those that can be in flight. */
async function assertRetriesAreRecognized(topic: string): Promise<void> {
  const before = await rawRecords(topic)
  for (const sequence of [2, 3, 4, 5, 6]) equal(await sendRaw(topic, sequence), 'NONE')
  equal(await sendRaw(topic, 8), 'OUT_OF_ORDER_SEQUENCE_NUMBER')
  deepEqual(await rawRecords(topic), before)
}

proof('a mirror rejects producers until its link forwards, and then has no fence ACL', async () => {
  await inSync(site.here, 5)
  await rejects(site.application.produce(GUARDED, { ...ONE_RECORD, idempotent: false }), /Authorization/)
  await site.link.alter({ 'mirror.produce.forwarding.enable': 'true' })
  await eventually(async () => {
    for (const topic of TOPICS) {
      const acls = await aclsOn(topic)
      ok(acls.includes('User:app') && !acls.includes('DENY'), acls)
    }
  })
  deepEqual(await configsAtBroker(GUARDED), { 'compression.type': 'gzip', 'max.message.bytes': '78' })
  deepEqual((await eventually(() => site.application.produce(GUARDED, ONE_RECORD))).first, { 0: 0 })
})

proof("the intended size limit and an operator's DENY apply, and transactions are refused", async () => {
  const { here, application, cluster } = site
  const ofSize = (valueBytes: number) => application.produce(GUARDED, { generate: { count: 1, valueBytes } })
  await ofSize(500_000)
  await rejects(ofSize(2_000_000), /RecordTooLarge/)
  const transaction = { id: 'early', end: 'commit' } as const
  await rejects(here.produce(GUARDED, { ...ONE_RECORD, transaction }), /Transactions are not forwarded.*promoted/)
  await grant(cluster, here, [DENY])
  await eventually(() => rejects(application.produce(GUARDED, ONE_RECORD), /TopicAuthorization/))
})

proof('every client writes through the mirrors, beside a producer at the source', async () => {
  const { cluster, here, there } = site
  const place = { bootstrap: cluster.bootstrap, auth: authOf('app') }
  load = await ForwardingLoad.start(opened, {
    ...place,
    topics: LOADED,
    read: topic => readNumbered(here, topic),
  })
  await load.progress()
  for (const topic of LOADED)
    for (let sequence = 0; sequence < 7; sequence++) equal(await sendRaw(topic, sequence), 'NONE')
  const { first } = await there.produce(MIGRATED, ONE_RECORD)
  await load.check()
  const mirrored = await readNumbered(here, MIGRATED)
  equal(mirrored[0]?.find(({ offset }) => offset === first[0])?.name, 'single')
  for (const [partition, records] of (await readNumbered(there, MIGRATED)).entries())
    deepEqual(records.slice(0, mirrored[partition]?.length), mirrored[partition])
})

for (const index of [0, 1] as const)
  proof(`the producers continue when node ${1001 + index} dies with batches in flight, and leads again`, async () => {
    const { source, nodes } = site
    // The source stores these batches after the node's death, so the producers resend them through the standby.
    for (const broker of source.nodes) broker.freeze()
    await delay(1500)
    await nodes[index].kill()
    for (const broker of source.nodes) broker.thaw()
    await load.check()
    await nodes[index].start()
    await inSync(site.here, 5)
    await load.check()
  })

proof('the producers continue while a node is stopped and started', async () => {
  await site.nodes[0].stop()
  await site.nodes[0].start()
  await inSync(site.here, 5)
  await load.check()
})

proof("the producers continue when the source's leaders change", async () => {
  const { source, there } = site
  await source.node(2).stop()
  await load.check({ mayLoseAcksOne: true })
  await source.node(2).start()
  await inSync(there, 2)
  for (const topic of LOADED) await there.electLeaders(topic, 'preferred')
  await load.check({ mayLoseAcksOne: true })
})

proof('a cutover that is rolled back resumes forwarding', async () => {
  // Only a recent direct write keeps the cutover in its quiet period, with the forwarded requests held.
  await site.there.produce(MIGRATED, ONE_RECORD)
  await load.progress()
  await beginCutover({ quiet_period_ms: 60_000 })
  await cutoverIn('DRAINING')
  await cutover('DELETE')
  await cutoverIn('ROLLED_BACK')
  await load.check()
  equal((await site.link.describe(MIGRATED)).mirror_status, 'ACTIVE')
})

proof('the producers run through a cutover, and the topic gets its configs back', async () => {
  await beginCutover()
  equal((await cutoverIn('COMPLETED')).stranded_records, 0)
  await load.check()
  await assertRetriesAreRecognized(MIGRATED)
  const { 'compression.type': compression, 'max.message.bytes': limit } = await configsAtBroker(MIGRATED)
  deepEqual([compression, limit], ['producer', siteDefaults['message.max.bytes']])
  for (const { replicas } of (await site.here.describe(MIGRATED)).partitions) deepEqual(replicas.toSorted(), [1, 2, 3])
})

proof('the producers run through the loss of the source, and a failover loses nothing with acks=all', async () => {
  await Promise.all(site.source.nodes.map(broker => broker.kill()))
  // The producers meet the outage, and retry.
  await delay(3000)
  await site.link.failOver([FAILED_OVER])
  await load.check({ mayLoseAcksOne: true })
  await assertRetriesAreRecognized(FAILED_OVER)
})

proof('the promoted topics are compacted, and the producers continue while the brokers restart', async () => {
  const { cluster, here } = site
  for (const topic of LOADED) {
    const ends = (await here.describe(topic)).partitions.map(({ highWatermark }) => highWatermark)
    await here.alterConfigs(topic, {
      'cleanup.policy': 'compact',
      'min.cleanable.dirty.ratio': '0',
      'segment.ms': '2000',
    })
    const compacted = async () => {
      for (const [partition, records] of (await readNumbered(here, topic)).entries()) {
        const keys = records.filter(({ offset }) => offset < (ends[partition] ?? 0)).map(({ name }) => name)
        equal(keys.length, new Set(keys).size, `${topic}-${partition} is not compacted`)
      }
    }
    await eventually(compacted, { intervalMs: 1000 })
  }
  for (const broker of cluster.nodes) {
    await broker.stop()
    await broker.start()
    await eventually(async () => {
      for (const topic of LOADED) for (const { isr } of (await here.describe(topic)).partitions) equal(isr.length, 3)
    })
  }
  await load.progress()
  for (const topic of LOADED) {
    const before = await rawRecords(topic)
    // Kafka's snapshots keep only a producer's last batch.
    equal(await sendRaw(topic, 6), 'NONE')
    deepEqual(await rawRecords(topic), before)
    equal(await sendRaw(topic, 7), 'NONE')
    equal((await rawRecords(topic))?.at(-1)?.number, 7)
  }
})

proof('with both nodes dead, a Kafka leader stores no record of any size, until the kill switch', async () => {
  const { cluster, here, nodes } = site
  await Promise.all(nodes.map(node => node.kill()))
  const ends = async () => {
    const { partitions } = await here.describe(GUARDED)
    ok(partitions.every(({ leader, isr }) => leader >= 1 && isr.every(id => id <= 3)))
    return partitions.map(({ highWatermark }) => highWatermark)
  }
  const before = await eventually(ends, { intervalMs: 500 })
  const smallest = { partition: 0, records: [{ key: null, value: null }], idempotent: false }
  for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const) {
    await here.produce(GUARDED, { ...smallest, codec, acks: '0' })
    for (const acks of ['1', 'all'] as const)
      await rejects(here.produce(GUARDED, { ...smallest, codec, acks }), /RecordTooLarge/)
  }
  deepEqual(await ends(), before)

  const file = join(nodes[0].dataDirectory, 'admin.properties')
  await writeProperties(file, javaProperties(authOf('admin')))
  const flags = ['--bootstrap-server', cluster.bootstrap, '--command-config', file, '--force']
  const { stdout, stderr } = await (await installedPackage()).run('lockstep', ['kill-switch', GUARDED, ...flags])
  match(stdout + stderr, /is now writable/)
  equal((await configsAtBroker(GUARDED))['compression.type'], 'producer')
  await here.produce(GUARDED, ONE_RECORD)
  match(await aclsOn(GUARDED), /DENY/, "the operator's DENY stays")
})
