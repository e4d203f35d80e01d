/** `lockstep import mirror-maker` from the installed package, beside a real MirrorMaker 2 that reads the same file. */
import { deepStrictEqual, equal, ok } from 'node:assert/strict'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { MirrorMaker, MIRROR_MAKER_VERSION as version } from '../../../bench/mirror/mirror-maker.ts'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { eventually } from '../../support/eventually.ts'
import { installedPackage } from '../../support/installed-package.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { kafkaJars } from '../../support/kafka/jars.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { compareWithClasses } from '../../support/mirror-maker/class-comparison.ts'
import { generatedNames } from '../../support/mirror-maker/generated-files.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { chosenRounds } from '../../support/scenarios/chance.ts'

const seed = chosenSeed()

/** Names on both sides of each default and each pattern below, whatever the seed generates. */
const TOPICS = [
  'orders',
  'pay.replica',
  'eu-internal',
  'mm2-x.internal',
  'eu.target.pay',
  'pay-v22',
  'heartbeats',
  'com.example.shop.region7.events',
  'com.example.shop.region8-events',
  'com.example.shop.region700.events',
]
const GROUPS = ['orders', 'connect-pay', 'console-consumer-1', '__pay', 'pay-v1']

/** As separate filters, these would exceed the limits of a link property. */
const LISTED = Array.from({ length: 700 }, (_, index) => `com.example.shop.region${index}.events`)

/** Two flows from one cluster: `source` has the default policy and filters, `same` has the identity policy. */
const flowsFrom = (bootstrap: string): Record<string, string> => ({
  clusters: 'source, same, target',
  'source->target.topics': '.*',
  'source->target.replication.policy.class': 'org.apache.kafka.connect.mirror.DefaultReplicationPolicy',
  'same.bootstrap.servers': bootstrap,
  'same->target.enabled': 'true',
  'same->target.topics': String.raw`${LISTED}, pay.*, .*[-.]v\\d+, \\p{Lower}+, (?i)ORDERS.*, .*internal`,
  'same->target.topics.exclude': String.raw`.*eu$|.*\\Qv22\\E`,
  'same->target.groups': `${LISTED}, .*pay.*, orders`,
  'same->target.groups.exclude': '.*v1',
  'emit.checkpoints.enabled': 'true',
  'sync.group.offsets.enabled': 'true',
  'emit.checkpoints.interval.seconds': '1',
  'sync.group.offsets.interval.seconds': '1',
  'offset.lag.max': '0',
  'tasks.max': '1',
  'plugin.discovery': 'service_load',
  'offset.storage.partitions': '1',
  'status.storage.partitions': '1',
})

const OWN_TOPICS = /^(__lockstep_.*|mm2-\w+\.(source|same)\.internal|(source|same)\.checkpoints\.internal)$/

/** The topics of a cluster, and each topic in which a group has an offset. */
async function contentOf(driver: JavaDriver, bootstrap: string, groups: readonly string[]): Promise<string[]> {
  const topics = await driver.call<string[]>('admin-topics', { bootstrap, op: 'list' })
  const offsets = await Promise.all(
    groups.map(async group =>
      Object.keys(await driver.call<object>('admin-groups', { bootstrap, op: 'offsets', group })).map(
        partition => `${group} reads ${partition}`,
      ),
    ),
  )
  return [...topics.filter(topic => !OWN_TOPICS.test(topic)), ...offsets.flat()].sort()
}

describe(`import mirror-maker (seed ${seed})`, { skip: skipWithout('java'), concurrency: 2 }, () => {
  test("generated files select the same names as MirrorMaker's classes", async () =>
    compareWithClasses(
      { version, classPath: join(await kafkaJars(version), '*') },
      chosenRounds(200),
      seededRandom(seed),
    ))

  test('MirrorMaker and the imported links copy the same topics and groups under the same names', async t => {
    const opened = new Opened()
    t.after(() => opened.close())
    const installed = await installedPackage()
    const [source, target, node, driver] = await opened.all<[KafkaCluster, KafkaCluster, LockstepNode, JavaDriver]>([
      KafkaCluster.start({ version }),
      KafkaCluster.start({ version }),
      LockstepNode.start({ root: installed.root }),
      JavaDriver.start({ version }),
    ])
    const { bootstrap } = source
    const random = seededRandom(seed)
    // MirrorMaker renames such topics under the identity policy, which the import reports.
    const generated = generatedNames(40, random).filter(name => !name.endsWith('heartbeats'))
    const topics = [...new Map([...generated, ...TOPICS].map(name => [name.replaceAll('.', '_'), name])).values()]
    const groups = [...new Set([...generatedNames(12, random), ...GROUPS])]
    await driver.call('create-topics', { bootstrap, topics: topics.map(name => ({ name })) })
    await Promise.all(topics.map(topic => driver.call('produce', { bootstrap, topic, records: [{ value: 'x' }] })))
    const offsets = Object.fromEntries(topics.filter(name => name !== 'heartbeats').map(name => [`${name}-0`, 1]))
    await Promise.all(
      groups.map(group => driver.call('admin-groups', { bootstrap, op: 'alter-offsets', group, offsets })),
    )

    const [mirrorMaker] = await opened.all<[MirrorMaker]>([
      MirrorMaker.start({ source: bootstrap, target: target.bootstrap, topics: [], properties: flowsFrom(bootstrap) }),
    ])
    const imported = await installed.run('lockstep', ['import', 'mirror-maker', mirrorMaker.file])
    equal(imported.status, 0, imported.stderr)
    for (const flags of [[], ['--check']]) {
      const args = ['apply', '-f', '-', '--url', node.rest.origin, ...flags]
      const applied = await installed.run('lockstep', args, { input: imported.stdout })
      equal(applied.status, 0, applied.stdout + applied.stderr)
    }

    const content = await eventually(
      async () => {
        const copied = await contentOf(driver, target.bootstrap, groups)
        const mirrored = await contentOf(driver, node.bootstrap, groups)
        // MirrorMaker creates its own heartbeats topic, and renames the source's even under the identity policy.
        deepStrictEqual(
          copied.filter(entry => !mirrored.includes(entry)),
          ['heartbeats', 'same.heartbeats'],
        )
        deepStrictEqual(
          mirrored.filter(entry => !copied.includes(entry)),
          [],
        )
        return mirrored
      },
      { timeoutMs: 90_000, intervalMs: 1000 },
    ).catch(error => Promise.reject(new Error(mirrorMaker.output.slice(-3000), { cause: error })))
    for (const entry of [
      'source.eu-internal',
      'source.heartbeats',
      'com.example.shop.region8-events',
      'orders reads source.orders-0',
      '__pay reads orders-0',
    ])
      ok(content.includes(entry), entry)
    for (const entry of ['source.pay.replica', 'source.eu.target.pay', 'pay-v22', 'connect-pay reads source.orders-0'])
      ok(!content.includes(entry), entry)
    t.diagnostic(`${content.length} topics and offsets agree`)
  })
})
