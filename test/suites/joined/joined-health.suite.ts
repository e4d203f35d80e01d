/** The status of a mirror is what the Kafka brokers hold: with single network paths cut, and with a wrong clock. */
import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { NetworkPaths } from '../../support/degraded/network-paths.ts'
import { endsOnBrokers } from '../../support/degraded/truthful-status.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import type { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { type MirrorData, MirrorLink } from '../../support/scenarios/mirror-link.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'

const skip = skipWithout('java', 'namespaces')
const LINK = 'west'
const SKEWED = { NODE_OPTIONS: '--import=data:text/javascript,Date.now=(now=>()=>now()+300000)(Date.now)' }
const opened = new Opened()
let paths: NetworkPaths
let cluster: KafkaCluster
let there: TopicSide
/** The link coordinator. */
let first: LockstepNode
/** Its clock is five minutes ahead in all tests. */
let second: LockstepNode

const portsOf = (addresses: string): number[] => addresses.split(',').map(each => Number(each.split(':').at(-1)))
const codesOf = ({ health, health_reasons = [] }: MirrorData) => [health, ...health_reasons.map(({ code }) => code)]
const describe = (node: LockstepNode, topic = 'orders') => MirrorLink.of(node, LINK).describe(topic)
const metricsOf = async ({ rest }: LockstepNode) => String((await rest.request('GET', '/metrics')).body)
const write = (count: number, topic = 'orders') =>
  Promise.all([0, 1].map(partition => there.produce(topic, { partition, generate: { count } })))

const isHealthy = (topic = 'orders'): Promise<void> =>
  eventually(async () => {
    const mirror = await describe(first, topic)
    deepStrictEqual([codesOf(mirror), mirror.max_lag], [['HEALTHY'], 0], JSON.stringify(mirror))
  })

async function mirror(topic: string): Promise<void> {
  await there.createTopic(topic, { partitions: 2 })
  await write(100, topic)
  await MirrorLink.of(first, LINK).mirror(topic)
  await isHealthy(topic)
}

before(async () => {
  if (skip !== false) return
  paths = await opened.add(NetworkPaths.open())
  const version = '4.3.1'
  const [destination, source, driver] = await opened.all<[KafkaCluster, KafkaCluster, JavaDriver]>([
    KafkaCluster.start({ version, host: paths.hostOf('brokers') }),
    KafkaCluster.start({ version, host: paths.hostOf('source') }),
    JavaDriver.start({ version }),
  ])
  cluster = destination
  there = new TopicSide(driver, { bootstrap: source.bootstrap, dataDirectory: source.node(1).dataDirectory })
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-key-'))
  await opened.add(Promise.resolve({ close: () => rm(folder, { recursive: true, force: true }) }))
  const keyFile = join(folder, 'secret.key')
  await writeFile(keyFile, `${randomBytes(32).toString('base64')}\n`)
  const properties = { 'lockstep.secret.key.file': keyFile, 'rest.allow.anonymous': 'true' }
  first = await opened.add(startJoinedNode(cluster, { nodeId: 1001, host: paths.hostOf('1001'), properties }))
  second = await opened.add(
    startJoinedNode(cluster, { nodeId: 1002, host: paths.hostOf('1002'), properties, env: SKEWED }),
  )
  await MirrorLink.create(first, LINK, { bootstrap: source.bootstrap, clusterId: source.clusterId })
  await mirror('orders')
})
after(() => opened.close())

test('a mirror on a cluster with one broker stays healthy under load', { skip }, async () => {
  const untilMs = performance.now() + 5000
  while (performance.now() < untilMs) {
    const [, shown] = await Promise.all([write(2000), describe(first)])
    deepStrictEqual(codesOf(shown), ['HEALTHY'], JSON.stringify(shown))
  }
  await isHealthy()
})

test('a node with a wrong clock is unhealthy as seen by both nodes, and does not block a failover', {
  skip,
}, async () => {
  for (const { rest } of [first, second]) {
    const { data } = (await rest.call('GET', '/nodes')) as {
      data: { health: string; health_message: string; mirror_partitions_led: number }[]
    }
    deepStrictEqual(
      data.map(({ health }) => health),
      ['HEALTHY', 'UNHEALTHY'],
    )
    match(data[1]?.health_message ?? '', /clock is 30\d s ahead of the active controller/)
  }
  strictEqual((await second.rest.request('GET', '/readyz')).status, 200)
  await mirror('payments')
  match(await metricsOf(second), /^lockstep_mirror_lag_records\{link="west",topic="payments"/m, 'it leads a partition')
  await MirrorLink.of(second, LINK).failOver(['payments'])
  deepStrictEqual(codesOf(await MirrorLink.of(second, LINK).waitForStatus('payments', 'STOPPED')), ['INACTIVE'])
})

test('records that the broker cannot fetch from the nodes are lag, and the mirror is unhealthy [status-healthy: joined]', {
  skip,
}, async t => {
  t.after(() => paths.heal())
  const held = () => endsOnBrokers({ there, brokers: cluster.brokers }, 'orders', 2)
  const before = await held()
  paths.cut('brokers', portsOf(`${first.bootstrap},${second.bootstrap}`))
  // A fetch that already waits at the node still gets its response.
  await write(1)
  await write(1000)
  const shown = await eventually(async () => {
    const found = await describe(second)
    deepStrictEqual(codesOf(found).slice(0, 2), ['UNHEALTHY', 'NOT_REPLICATED'], JSON.stringify(found))
    return found
  })
  match(shown.reason ?? '', /broker 1 .* node 100[12]/)
  const missing = (await held()).map((end, partition) => (before[partition] ?? 0) + 1001 - end)
  ok(
    shown.mirror_lags.every(({ lag }, partition) => (lag ?? 0) >= (missing[partition] ?? 0) && (lag ?? 0) <= 1001),
    JSON.stringify({ shown, missing }),
  )
  ok(Math.max(...missing) > 0)
  const metrics = await metricsOf(first)
  match(metrics, /^lockstep_mirror_health\{link="west",topic="orders",health="UNHEALTHY"\} 1$/m)
  match(metrics, /^lockstep_mirror_lag_seconds\{link="west",topic="orders",partition="\d"\} (9|\d\d)/m)
  paths.heal()
  await isHealthy()
})

test('a node that is cut off from the controller shows no lag and an unknown health', { skip }, async () => {
  paths.cut('1001', portsOf(cluster.controllerAddresses))
  const shown = await eventually(async () => {
    const found = await describe(first)
    deepStrictEqual(codesOf(found), ['UNKNOWN', 'STALE_METADATA'], JSON.stringify(found))
    return found
  })
  match(shown.reason ?? '', /^node 1001 is cut off from the controller/)
  deepStrictEqual([shown.max_lag, ...shown.mirror_lags.map(({ lag }) => lag)], [null, null, null])
  strictEqual(/^lockstep_mirror_lag_\w+\{link="west",topic="orders"/m.test(await metricsOf(first)), false)
  await rejects(first.rest.call('GET', '/placement'), /503.*cut off from the controller/)
})
