/** Replaces two nodes of client mode. All their state is in the destination, except the secret key. */

import { deepStrictEqual, doesNotMatch, ok, rejects, strictEqual } from 'node:assert/strict'
import { repositoryRoot } from '../cache.ts'
import { APPLICATION_PERMISSIONS, clientNodeProperties, NODE_PERMISSIONS } from '../client-mode/client-fixture.ts'
import { assertHoldsExactly, readCommitted } from '../client-mode/committed-records.ts'
import { SMALL_SEGMENTS } from '../client-mode/late-history.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-port.ts'
import { JavaDriver } from '../java/driver.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import { passwordLinkConfigs, passwordListener } from '../security/password-source.ts'
import { authOf, grant, securityOf } from '../security/plain-cluster.ts'
import { writeSecretKey } from '../security/secret-key-file.ts'
import { allow } from '../security/secured-cluster.ts'
import { DatedFillers } from './dated-fillers.ts'
import { isBefore, isRolling, type Release } from './previous-release.ts'
import { promoteAtOnce } from './promote-at-once.ts'
import { missingFrom, servedSurface } from './public-surface.ts'
import { StoredRecoveryPoint } from './stored-recovery-point.ts'

const WAIT = { intervalMs: 200 }
const START_OFFSET = 1000
/** The older nodes fill 1,000 offsets a second, so they are upgraded long before they reach this one. */
const DISTANT_START_OFFSET = 300_000
const SLOW_FILL = { 'lockstep.client.fill.offsets.per.second': '1000' }
const RETENTION_MS = String(30 * 86_400_000)
const ONE_RECORD = { partition: 0, idempotent: false, records: [{ key: 'k', value: 'v' }] }
const RESOURCES = ['', '/nodes', '/links', ...['', '/configs', '/mirrors'].map(path => `/links/main${path}`)]
/** With several partitions, both nodes write. */
const PARTITIONS = [0, 1, 2, 3]
const TOPICS = ['active', 'paused', 'promoted']
const ON_SOME_TOPICS = ['active', 'promoted'].flatMap(topic => [
  ...allow('lockstep', ['TOPIC', topic], 'CREATE', 'READ', 'WRITE', 'DELETE', 'ALTER', 'ALTER_CONFIGS'),
  ...allow('app', ['TOPIC', topic], 'READ', 'WRITE'),
])

interface Site {
  readonly there: TopicSide
  readonly here: TopicSide
  readonly application: TopicSide
  /** The source's listener that requires a password. */
  readonly bootstrap: string
  readonly startNode: (root: string, properties?: Readonly<Record<string, string>>) => Promise<LockstepNode>
}

export async function assertClientModeUpgrade(opened: Opened, root: string, release: Release): Promise<void> {
  const isOpen = !isBefore(release, '0.4.0')
  const site = await startSite(opened, isOpen)
  const { there, here, startNode } = site
  const aclsBefore = await aclsOf(here)
  const [first, second] = await Promise.all([startNode(root, SLOW_FILL), startNode(root, SLOW_FILL), fillSource(there)])
  const [datedFillers, point] = await Promise.all([
    release === '0.3.0' ? DatedFillers.create(site, first) : undefined,
    isBefore(release, '0.4.0') ? undefined : StoredRecoveryPoint.create(site, first),
    populate(site, first),
  ])
  await beginFill(site, first)
  const released = await eventually(() => snapshot(site, [first, second]), WAIT)
  strictEqual(
    released.some(item => /paused.*User:lockstep/.test(item)),
    isOpen,
  )

  await first.stop()
  if (!isRolling(release)) await second.stop()
  const upgraded = await startNode(repositoryRoot)
  await assertRunning(site)
  doesNotMatch(second.output, /state record cannot be read/)
  if (isRolling(release)) await second.stop()
  const nodes = [upgraded, await startNode(repositoryRoot)]
  await assertRunning(site)
  await assertMirrored(site, 'filling')
  await eventually(async () => deepStrictEqual(missingFrom(await snapshot(site, nodes), released), []), WAIT)

  await Promise.all([
    assertOperable(site, upgraded),
    datedFillers?.assertDetectedAndRemedied(upgraded),
    point?.assertFailoverRewinds(upgraded),
  ])
  deepStrictEqual(await aclsOf(here), aclsBefore)
}

/** Promotes every mirror, which must then be equal to its source and writable. */
async function assertOperable(site: Site, node: LockstepNode): Promise<void> {
  const { there, here, application } = site
  const link = MirrorLink.of(node, 'main')
  await transact(there, 'paused')
  await link.must('resume', ['paused'])
  const mirrors = ['active', 'paused', 'filling']
  await eventually(() => promoteAtOnce(link, mirrors), WAIT)
  for (const topic of mirrors) await link.waitForStatus(topic, 'STOPPED')
  for (const topic of [...mirrors, 'promoted']) {
    await assertMirrored(site, topic)
    strictEqual((await here.describe(topic)).configs['retention.ms'], RETENTION_MS)
    const end = (await there.describe(topic)).partitions[0]?.highWatermark
    strictEqual((await application.produce(topic, ONE_RECORD)).first[0], end)
  }
}

/**
 * `isOpen` allows access without an ACL. Since 0.4.0, the nodes then fence a mirror that has no ACL by granting
 * themselves access. They fence the others with a DENY, as on any cluster.
 */
async function startSite(opened: Opened, isOpen: boolean): Promise<Site> {
  const [port = 0] = await freePorts(1)
  const [cluster, source, driver] = await opened.all<[KafkaCluster, LockstepNode, JavaDriver]>([
    KafkaCluster.start({
      version: '4.3.1',
      brokers: { combined: 1, more: 1 },
      properties: { ...securityOf('broker'), ...SMALL_SEGMENTS, 'allow.everyone.if.no.acl.found': String(isOpen) },
    }),
    LockstepNode.start(passwordListener(port)),
    JavaDriver.start({ version: '4.3.1' }),
  ])
  const { bootstrap, clusterId } = cluster
  const sideOf = (user: 'admin' | 'app') =>
    new TopicSide(driver, { bootstrap, dataDirectory: cluster.node(1).dataDirectory, auth: authOf(user) })
  await grant(cluster, sideOf('admin'), isOpen ? ON_SOME_TOPICS : [...NODE_PERMISSIONS, ...APPLICATION_PERMISSIONS])
  const shared = clientNodeProperties(cluster, 'lockstep', await writeSecretKey(opened))
  return {
    there: new TopicSide(driver, source),
    here: sideOf('admin'),
    application: sideOf('app'),
    bootstrap: `127.0.0.1:${port}`,
    startNode: (root, more) => opened.add(LockstepNode.start({ root, clusterId, properties: { ...shared, ...more } })),
  }
}

async function fillSource(there: TopicSide): Promise<void> {
  const create = async (topic: string, partitions: readonly number[], start: number): Promise<void> => {
    await there.createTopic(topic, { partitions: partitions.length, configs: { 'retention.ms': RETENTION_MS } })
    for (const partition of partitions)
      await there.produce(topic, { partition, codec: 'lz4', generate: { count: start + 5, valueBytes: 0 } })
    await there.deleteRecords(topic, Object.fromEntries(partitions.map(partition => [partition, start])))
    await transact(there, topic)
  }
  for (const topic of TOPICS) await create(topic, PARTITIONS, START_OFFSET)
  await create('filling', [0], DISTANT_START_OFFSET)
}

/** Leaves offset gaps, which the nodes fill with markers. */
async function transact(there: TopicSide, topic: string): Promise<void> {
  for (const end of ['abort', 'commit'] as const)
    await there.produce(topic, { transaction: { id: topic, end }, generate: { count: 20, keys: 20 } })
}

async function populate(site: Site, node: LockstepNode): Promise<void> {
  const remote = { bootstrap: site.bootstrap, configs: passwordLinkConfigs }
  const link = await eventually(() => MirrorLink.create(node, 'main', remote), WAIT)
  for (const topic of TOPICS) await link.mirror(topic)
  for (const topic of TOPICS) await assertMirrored(site, topic)
  await link.must('pause', ['paused'])
  await promoteAtOnce(link, ['promoted'])
  await link.waitForStatus('promoted', 'STOPPED')
}

/** Comes last, because it takes the nodes' whole fill rate. */
async function beginFill(site: Site, node: LockstepNode): Promise<void> {
  await MirrorLink.of(node, 'main').mirror('filling')
  await eventually(async () => {
    const [[, end = 0] = []] = await rangesOf(site.here, 'filling')
    ok(end > 0 && end < DISTANT_START_OFFSET, `the fillers end at ${end}`)
  }, WAIT)
}

/** What an upgrade must keep: the nodes' surface, the mirrors' histories, and the fence's ACLs and configs. */
async function snapshot({ here }: Site, nodes: readonly LockstepNode[]): Promise<string[]> {
  const items = await aclsOf(here)
  for (const node of nodes) {
    items.push(...(await servedSurface(node, RESOURCES)))
    for (const topic of TOPICS) {
      const history = await MirrorLink.of(node, 'main').history(topic)
      items.push(...history.map(entry => `${topic} ${entry.event} ${entry.mirror_status} ${entry.reason}`))
    }
  }
  for (const topic of TOPICS)
    items.push(...Object.entries((await here.describe(topic)).configs).map(entry => `${topic} ${entry.join('=')}`))
  // Responses have these fields only while a mirror is unhealthy, as during its fill.
  return items.filter(item => !/^(GET|lockstep_).*(health_reason|mirror_problems)/.test(item))
}

/** New records arrive, which requires the stored password, and the fence holds. */
async function assertRunning(site: Site): Promise<void> {
  await transact(site.there, 'active')
  await assertMirrored(site, 'active')
  for (const topic of ['active', 'paused', 'filling'])
    await rejects(site.application.produce(topic, ONE_RECORD), { javaClass: 'TopicAuthorizationException' })
}

async function assertMirrored({ there, here }: Site, topic: string): Promise<void> {
  await eventually(async () => deepStrictEqual(await rangesOf(here, topic), await rangesOf(there, topic)), WAIT)
  await assertHoldsExactly(here, topic, await readCommitted(there, topic))
}

const aclsOf = (side: TopicSide): Promise<string[]> => side.call('admin-security', { op: 'acls', filter: [] })

const rangesOf = async (side: TopicSide, topic: string): Promise<number[][]> =>
  (await side.describe(topic)).partitions.map(({ logStart, highWatermark }) => [logStart, highWatermark])
