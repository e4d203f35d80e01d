/**
 * The proof of produce forwarding. The same producers run through every case, in order, and are never restarted. Each
 * case checks all records that they were acknowledged so far.
 */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { ConfigResourceType } from '../../../src/broker/metadata/metadata-image.ts'
import { DescribeConfigsApi } from '../../../src/kafka/protocol/messages/32-describe-configs.ts'
import type { CutoverData } from '../../../src/rest/schemas/cutover.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { withBroker } from '../../support/clients/direct.ts'
import { eventually } from '../../support/eventually.ts'
import { ForwardingLoad, readNumbered } from '../../support/forwarding/forwarding-load.ts'
import {
  aclSyncOf,
  type ForwardingSite,
  SIDE_PREFIX,
  startForwardingSite,
} from '../../support/forwarding/forwarding-site.ts'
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
/** Only the raw producer writes to this mirror. The nodes die in its retry window. */
const ABANDONED = 'abandoned'
const LOADED = [MIGRATED, FAILED_OVER]
const TOPICS = [...LOADED, GUARDED, ABANDONED]
/** This mirror is created while the link forwards. */
const LATE = `${SIDE_PREFIX}late`
const FORWARDING_KEY = 'mirror.produce.forwarding.enable'
const denyOf = (topic: string): Acl => ['TOPIC', topic, 'LITERAL', 'User:*', '*', 'WRITE', 'DENY']
const ONE_RECORD = { partition: 0, records: [{ key: 'single', value: '0' }] }
/** The source's producer ids could collide with the destination's, and would then get reset markers. */
const DIRECT_RECORD = { ...ONE_RECORD, idempotent: false }
const NOTICE = /Lockstep nodes lead .?migrated.? for up to 300 s/
const WINDOW_KEY = 'mirror.produce.forwarding.retry.window.ms'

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

const inSync = (side: TopicSide, replicas: number, topics = TOPICS) =>
  eventually(
    async () => {
      for (const topic of topics)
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

/** Sends a batch of a producer whose retries the test controls, and returns its offset or the leader's error. */
const sendRaw = (topic: string, sequence: number) =>
  eventually(async () => {
    const leader = (await site.here.describe(topic)).partitions[0]?.leader ?? -1
    const bootstrap = site.nodes[leader - 1001]?.bootstrap ?? site.cluster.node(leader).address
    const { error, offset } = await writeRaw({ bootstrap, auth: authOf('app') }, topic, { sequence })
    match(error, /^(NONE|OUT_OF_ORDER_SEQUENCE_NUMBER)$/)
    return error === 'NONE' ? offset : error
  })

const rawRecords = async (topic: string) =>
  (await readNumbered(site.here, topic))[0]?.filter(({ name }) => name === 'raw')

/** The producer has sent the sequence numbers 0 to 6 through the mirror, and resends those that can be in flight. */
async function assertRetriesAreRecognized(topic: string): Promise<void> {
  const before = await rawRecords(topic)
  for (const sequence of [2, 3, 4, 5, 6]) equal(await sendRaw(topic, sequence), before?.[sequence]?.offset)
  equal(await sendRaw(topic, 8), 'OUT_OF_ORDER_SEQUENCE_NUMBER')
  deepEqual(await rawRecords(topic), before)
}

/** Stores the raw producer's next batches. */
async function sendNext(topic: string, ...sequences: number[]): Promise<void> {
  for (const sequence of sequences) equal(typeof (await sendRaw(topic, sequence)), 'number')
}

/** Every offset holds a producer's record, so the log has neither an empty batch nor a marker. */
async function assertPlain(topic: string): Promise<void> {
  for (const records of await readNumbered(site.here, topic))
    equal(
      records.find(({ offset }, index) => offset !== index),
      undefined,
      `${topic} has an offset gap`,
    )
}

/** Waits until the partitions from `first` on have only the Kafka brokers as replicas. */
const onBrokers = (topic: string, first = 0) =>
  eventually(async () => {
    for (const { replicas } of (await site.here.describe(topic)).partitions.slice(first))
      deepEqual(replicas.toSorted(), [1, 2, 3])
  })

/** The node that leads the raw producer's partition. */
async function leadingNode(topic: string) {
  const id = (await site.here.describe(topic)).partitions[0]?.leader ?? -1
  const node = site.nodes[id - 1001]
  ok(node, `broker ${id} leads ${topic}`)
  return { id, node }
}

proof('a mirror rejects producers until its link forwards, and then has no fence ACL', async () => {
  await inSync(site.here, 5)
  await rejects(site.application.produce(GUARDED, { ...ONE_RECORD, idempotent: false }), /Authorization/)
  await site.link.alter({ [FORWARDING_KEY]: 'true' })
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
  await grant(cluster, here, [denyOf(GUARDED)])
  await eventually(() => rejects(application.produce(GUARDED, ONE_RECORD), /TopicAuthorization/))
})

proof("a promote removes the fence's DENY, and keeps an operator's under either fence", async () => {
  const { cluster, source, here, there, visitor, nodes } = site
  /** A name says where the operator's DENY comes from, and when the mirror is promoted. */
  const named = (stage: string, ...origins: string[]) => origins.map(origin => `${SIDE_PREFIX}${origin}-${stage}`)
  const beforeForwarding = named('before', 'synced', 'earlier', 'none')
  const whileForwarding = named('while', 'synced', 'earlier', 'added', 'none')
  const afterForwarding = named('after', 'synced', 'earlier', 'added', 'none')
  const all = [...beforeForwarding, ...whileForwarding, ...afterForwarding]
  const withOrigin = (...origins: string[]) => all.filter(topic => origins.some(name => topic.includes(`-${name}-`)))
  const assertDenied = (expected: readonly string[]) =>
    eventually(async () => {
      const acls = await here.call<string[]>('admin-security', { op: 'acls', filter: [] })
      const denied = all.filter(topic => acls.some(acl => acl.includes(`name=${topic},`) && acl.includes('DENY')))
      deepEqual(denied.toSorted(), expected.toSorted())
    })
  await there.call('create-topics', { topics: all.map(name => ({ name })) })
  await grant(source, there, withOrigin('synced').map(denyOf))
  await grant(cluster, here, withOrigin('earlier').map(denyOf))
  const link = await site.addLink('denies', {})
  const promote = async (topics: readonly string[]) => {
    await eventually(() => link.must('promote?validate_only=true', topics), { intervalMs: 500 })
    await link.promoteAtOnce(topics)
    for (const topic of topics) await link.waitForStatus(topic, 'STOPPED')
  }
  await Promise.all(all.map(topic => eventually(() => link.mirror(topic), { intervalMs: 500 })))
  await assertDenied(all)
  // The sync finds an equal ACL at the destination, which is the fence's.
  await link.alter(aclSyncOf('User:*'))
  await eventually(async () => {
    const synced = JSON.stringify(await nodes[0].rest.call('GET', `/links/${link.name}/acls`))
    for (const topic of withOrigin('synced')) ok(synced.includes(topic), synced)
  })
  await promote(beforeForwarding)

  await link.alter({ [FORWARDING_KEY]: 'true' })
  await assertDenied(withOrigin('synced', 'earlier'))
  await grant(cluster, here, withOrigin('added').map(denyOf))
  await promote(whileForwarding)

  const operators = withOrigin('synced', 'earlier', 'added')
  await link.alter({ [FORWARDING_KEY]: 'false' })
  await assertDenied([...operators, ...named('after', 'none')])
  await promote(afterForwarding)

  await nodes[0].rest.call('DELETE', `/links/${link.name}`)
  await assertDenied(operators)
  for (const topic of operators) await rejects(visitor.produce(topic, DIRECT_RECORD), /TopicAuthorization/)
  for (const topic of withOrigin('none')) deepEqual((await visitor.produce(topic, DIRECT_RECORD)).first, { 0: 0 })
  await here.call('admin-topics', { op: 'delete', topics: all })
  await there.call('admin-topics', { op: 'delete', topics: all })
})

proof('producers that wait for a topic get no error when its mirror is created', async () => {
  const { here, there, visitor, link } = site
  const ids = Array.from({ length: 8 }, (_, index) => `waiting-${index}`)
  // They ask for metadata so often that they write as soon as a broker knows the topic.
  const properties = { 'retry.backoff.ms': '20', 'retry.backoff.max.ms': '20', 'linger.ms': '0' }
  for (const id of ids) await visitor.call('producer', { id, op: 'open', properties })
  for (const id of ids) await visitor.call('producer', { id, op: 'partitions', topic: MIGRATED })
  const send = (id: string) =>
    visitor.call<unknown[]>('producer', { id, op: 'send', topic: LATE, records: [{ key: id, value: '0' }] })
  const create = () => there.createTopic(LATE).then(() => eventually(() => link.mirror(LATE), { intervalMs: 500 }))
  const [outcomes] = await Promise.all([Promise.all(ids.map(send)), create()])
  for (const id of ids) await visitor.call('producer', { id, op: 'close' })
  for (const side of [there, here]) {
    const [records = []] = await readNumbered(side, LATE)
    const stored = ids.map(id => records.filter(({ name }) => name === id).map(({ offset }) => [0, offset]))
    deepEqual(outcomes, stored)
  }
})

proof('every client writes through the mirrors, beside a producer at the source [forwarded-copy: joined]', async () => {
  const { cluster, here, there } = site
  const place = { bootstrap: cluster.bootstrap, auth: authOf('app') }
  load = await ForwardingLoad.start(opened, {
    ...place,
    topics: LOADED,
    read: topic => readNumbered(here, topic),
    // Below the 1.5 s for which the source is frozen, so that every producer has a batch in flight then. A much
    // shorter period takes most of a core, and the nodes then miss their heartbeats beside another suite.
    periodMs: 1400,
  })
  await load.progress()
  for (const topic of [...LOADED, ABANDONED]) await sendNext(topic, 0, 1, 2, 3, 4, 5, 6)
  const { first } = await there.produce(MIGRATED, DIRECT_RECORD)
  await load.check()
  const mirrored = await readNumbered(here, MIGRATED)
  equal(mirrored[0]?.find(({ offset }) => offset === first[0])?.name, 'single')
  for (const [partition, records] of (await readNumbered(there, MIGRATED)).entries())
    deepEqual(records.slice(0, mirrored[partition]?.length), mirrored[partition])
})

for (const index of [0, 1] as const)
  proof(
    `the producers continue when node ${1001 + index} dies with batches in flight, and leads again [forwarded-once: joined]`,
    async () => {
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
    },
  )

proof('the producers continue while a node is stopped and started', async () => {
  await site.nodes[0].stop()
  await site.nodes[0].start()
  await inSync(site.here, 5)
  await load.check()
})

proof("the producers continue when the source's leaders change [forwarded-once: joined]", async () => {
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
  await site.there.produce(MIGRATED, DIRECT_RECORD)
  await load.progress()
  await beginCutover({ quiet_period_ms: 60_000 })
  await cutoverIn('DRAINING')
  await cutover('DELETE')
  await cutoverIn('ROLLED_BACK')
  await load.check()
  equal((await site.link.describe(MIGRATED)).mirror_status, 'ACTIVE')
})

proof(
  'a cutover that waits for an open transaction holds no producer, and rolls back at its timeout [rollback: joined] [forwarded-once: joined]',
  async () => {
    const { here, there, link } = site
    const producer = (op: string, args: object = {}) => there.call('producer', { id: 'open-at-source', op, ...args })
    await producer('open', { properties: { 'transactional.id': 'open-at-source', 'transaction.timeout.ms': '600000' } })
    await producer('init')
    await producer('begin')
    const request = { mirror_topic_names: [MIGRATED, LATE], block_writes: true, quiet_period_ms: 1000 }
    // The readiness check refuses a transaction that has been idle for longer than the timeout.
    const begin = (timeoutMs: number) =>
      eventually(async () => {
        await producer('send', { topic: LATE, ...ONE_RECORD })
        await cutover('POST', { ...request, timeout_ms: timeoutMs })
      })
    const assertWaits = async () => {
      const { state, waiting_for: blocker } = await cutover('GET')
      match(`${state}: ${blocker}`, /^PREPARING: .*late-0 has an open transaction/)
    }
    await begin(600_000)
    await eventually(assertWaits)
    await load.progress()
    await here.produce(LATE, ONE_RECORD)
    await assertWaits()
    await cutover('DELETE')
    await cutoverIn('ROLLED_BACK')

    await begin(8000)
    match(
      (await cutoverIn('ROLLED_BACK')).rollback_reason ?? '',
      /^It timed out in PREPARING: .*late-0 has an open transaction/,
    )
    await producer('abort')
    await producer('close')
    await load.check()
    for (const topic of request.mirror_topic_names) equal((await link.describe(topic)).mirror_status, 'ACTIVE')
    await site.nodes[0].rest.call('DELETE', `/topics/${LATE}`)
  },
)

proof('the producers run through a cutover, and the topic gets its configs back [forwarded-once: joined]', async () => {
  await beginCutover()
  const { stranded_records: stranded, warnings } = await cutoverIn('COMPLETED')
  equal(stranded, 0)
  match(warnings.join(), NOTICE)
  await load.check()
  await assertRetriesAreRecognized(MIGRATED)
  const { 'compression.type': compression, 'max.message.bytes': limit } = await configsAtBroker(MIGRATED)
  deepEqual([compression, limit], ['producer', siteDefaults['message.max.bytes']])
  await onBrokers(MIGRATED, 1)
})

proof(
  'the nodes lead a partition until its last producer can no longer retry, also if the leader dies [forwarded-handover: joined]',
  async () => {
    match(JSON.stringify(await site.link.describe(MIGRATED)), NOTICE)
    const { node } = await leadingNode(MIGRATED)
    await node.kill()
    await assertRetriesAreRecognized(MIGRATED)
    await node.start()
    await sendNext(MIGRATED, 7, 8, 9, 10, 11)
    await onBrokers(MIGRATED)
    await load.check()
    await assertPlain(MIGRATED)
    await inSync(site.here, 5, [FAILED_OVER, GUARDED, ABANDONED])
  },
)

proof(
  'the producers run through the loss of the source, and a failover loses nothing with acks=all [forwarded-acks: joined] [forwarded-once: joined]',
  async () => {
    await Promise.all(site.source.nodes.map(broker => broker.kill()))
    // The producers meet the outage, and retry.
    await delay(3000)
    await site.link.failOver([FAILED_OVER])
    await load.check({ mayLoseAcksOne: true })
    await assertRetriesAreRecognized(FAILED_OVER)
    await assertPlain(FAILED_OVER)
  },
)

proof('a transaction commits in the retry window, and the operator can end the window', async () => {
  const { here, link } = site
  await here.produce(FAILED_OVER, { ...ONE_RECORD, transaction: { id: 'in-window', end: 'commit' } })
  await leadingNode(FAILED_OVER)
  await link.alter({ [WINDOW_KEY]: '0' })
  await onBrokers(FAILED_OVER)
  await link.alter({ [WINDOW_KEY]: '300000' })
  // The broker has no state for this producer.
  await sendNext(FAILED_OVER, 7, 8, 9, 10, 11)
  await load.check()
  ok((await readNumbered(here, FAILED_OVER))[0]?.some(({ name }) => name === 'single'))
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
    equal(await sendRaw(topic, 11), before?.at(-1)?.offset)
    deepEqual(await rawRecords(topic), before)
    await sendNext(topic, 12)
    equal((await rawRecords(topic))?.at(-1)?.number, 12)
  }
})

proof('a drain in the retry window leaves the partition on the other node', async () => {
  await site.link.failOver([ABANDONED])
  const { id, node } = await leadingNode(ABANDONED)
  await node.rest.call('POST', `/nodes/${id}:drain`)
  await eventually(async () => ok(!(await site.here.describe(ABANDONED)).partitions[0]?.replicas.includes(id)))
  await assertRetriesAreRecognized(ABANDONED)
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
  const { stdout, stderr } = await (await installedPackage()).run('lockstep', ['kill-switch', '--all', ...flags])
  match(stdout + stderr, /is now writable/)
  equal((await configsAtBroker(GUARDED))['compression.type'], 'producer')
  await here.produce(GUARDED, ONE_RECORD)
  match(await aclsOn(GUARDED), /DENY/, "the operator's DENY stays")
  await onBrokers(ABANDONED)
  await sendNext(ABANDONED, 7)
  await assertPlain(ABANDONED)
})
