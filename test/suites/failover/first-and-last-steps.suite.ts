/** A migration that begins with a real MirrorMaker 2, and migrations that end without a trace of the nodes. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { MirrorMaker, MIRROR_MAKER_VERSION as version } from '../../../bench/mirror/mirror-maker.ts'
import { repositoryRoot } from '../../support/cache.ts'
import { runTool } from '../../support/child-process.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { startManagedDestination } from '../../support/managed/managed-destination.ts'
import { Opened } from '../../support/opened.ts'
import { writeProperties } from '../../support/properties-file.ts'
import { skipWithout } from '../../support/requirements.ts'
import { startJoinedFixture } from '../../support/scenarios/joined-fixture.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { authOf } from '../../support/security/plain-cluster.ts'
import { AUTHORIZER, allow } from '../../support/security/secured-cluster.ts'

const skip = skipWithout('java')
const WAIT = { timeoutMs: 90_000, intervalMs: 300 }

async function cli(line: string, exitCode = 0, input = ''): Promise<string> {
  const command = [join(repositoryRoot, 'src/bin/lockstep.ts'), ...line.split(' ')]
  const { status, stdout, stderr } = await runTool(process.execPath, command, { input })
  equal(status, exitCode, `${line}: ${stdout}${stderr}`)
  return line.startsWith('import mirror-maker') ? stdout : (stdout + stderr).replace(/\s+/g, ' ')
}

const endOf = async (side: TopicSide, topic: string) => (await side.describe(topic)).partitions[0]?.highWatermark
const ownTopicsOf = async (side: TopicSide) =>
  (await side.call<string[]>('admin-topics', { op: 'list' })).filter(name => name.includes('lockstep'))
const aclsOf = (side: TopicSide) => side.call<string[]>('admin-security', { op: 'acls', filter: [] })

function openedFor(t: TestContext): Opened {
  const opened = new Opened()
  t.after(() => opened.close())
  return opened
}

test('groups keep their place from MirrorMaker to client mode, which then leaves no trace', { skip }, async t => {
  const opened = openedFor(t)
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-steps-'))
  t.after(() => rm(folder, { recursive: true }))
  const driver = await opened.add(JavaDriver.start({ version }))
  const [source, destination] = await Promise.all([
    opened.add(
      KafkaCluster.start({
        version,
        properties: { 'authorizer.class.name': AUTHORIZER, 'super.users': 'User:ANONYMOUS' },
      }),
    ),
    opened.add(startManagedDestination(driver, { rules: {}, allowsEveryone: true })),
  ])
  const there = new TopicSide(driver, { bootstrap: source.bootstrap, dataDirectory: '' })
  const { here } = destination
  await there.createTopic('orders')
  await there.produce('orders', { generate: { count: 1000 } })
  await there.deleteRecords('orders', { 0: 200 })
  const admin = javaProperties(authOf('admin'))
  const mirrorMaker = await opened.add(
    MirrorMaker.start({
      source: source.bootstrap,
      target: here.bootstrap,
      topics: ['orders'],
      properties: {
        ...Object.fromEntries(Object.entries(admin).map(([key, value]) => [`target.${key}`, value])),
        'plugin.discovery': 'service_load',
        'offset.storage.partitions': '1',
        'status.storage.partitions': '1',
      },
    }),
  )
  await eventually(async () => equal(await endOf(here, 'orders'), 800), WAIT)
  const links = await cli(`import mirror-maker ${mirrorMaker.file}`)
  await mirrorMaker.close()
  await there.produce('orders', { generate: { count: 50 } })
  await there.deleteRecords('orders', { 0: 300 })
  const commit = (group: string, offset: number) =>
    here.call('admin-groups', { op: 'alter-offsets', group, offsets: { 'orders-0': offset } })
  await Promise.all([commit('middle', 600), commit('at-end', 800), commit('slow', 40)])

  await writeProperties(join(folder, 'admin.properties'), admin)
  const atTarget = `--bootstrap-server ${here.bootstrap} --command-config ${folder}/admin.properties`
  const record = (file: string) =>
    `import record-offsets ${folder}/${file} --source-bootstrap-server ${source.bootstrap} ${atTarget}`
  match(
    await cli(record('first.json'), 3),
    /orders has 100 records that the source has deleted.*"slow" has not read 60/,
  )
  await commit('slow', 100)
  await cli(record('first.json'), 2)
  match(await cli(record('offsets.json')), /Recorded 3 groups.* middle: repeats at most 0 records/)
  const commitOffsets = `import commit-offsets ${folder}/offsets.json ${atTarget}`
  match(await cli(commitOffsets, 3), /is still MirrorMaker's topic/)

  const node = await destination.startNode()
  const url = `--url ${node.rest.origin}`
  match(await cli(`apply -f - --dry-run ${url}`, 3, links), /cannot mirror orders/)
  await here.deleteTopic('orders')
  await eventually(() => cli(`apply -f - ${url}`, 0, links), WAIT)
  await eventually(async () => equal(await endOf(here, 'orders'), 1050), WAIT)
  await eventually(() => cli(commitOffsets), WAIT)
  for (const [group, offset] of Object.entries({ middle: 800, 'at-end': 1000, slow: 300 }))
    match(JSON.stringify(await here.call('admin-groups', { op: 'offsets', group })), new RegExp(`\\b${offset}\\b`))
  match(await cli(commitOffsets), /middle: committed 0 offsets/)

  await there.call('admin-security', { op: 'create-acls', acls: allow('app', ['TOPIC', '*'], 'READ', 'WRITE') })
  const filters = JSON.stringify({ aclFilters: [{ resourceFilter: { resourceType: 'topic' } }] })
  await cli(`link update source --config acl.sync.enable=true --config acl.filters=${filters} ${url}`)
  await eventually(async () => match(String(await aclsOf(here)), /__lockstep/), WAIT)
  await cli(`mirror promote orders --link source --force --wait ${url}`)
  const uninstall = `uninstall --force ${atTarget}`
  match(await cli(uninstall, 1), /a node in client mode is running/)
  await node.stop()
  match(await cli(uninstall, 1), /has these links: source/)
  await node.start()
  await eventually(() => cli(`link delete source --force ${url}`), WAIT)
  await node.stop()
  match(await cli(`uninstall --dry-run ${atTarget}`), /would remove: - Group __lockstep_nodes - ACL .* - Topic/)
  await cli(uninstall)
  await eventually(
    async () => deepEqual([await ownTopicsOf(here), await aclsOf(here)], [[], await aclsOf(there)]),
    WAIT,
  )
  match(await cli(uninstall), /nothing of Lockstep to remove/)
  await destination.application.produce('orders', { generate: { count: 1 } })
})

test('the last joined node leaves no trace', { skip }, async t => {
  const fixture = await openedFor(t).add(startJoinedFixture({ version, brokers: 1 }))
  const { here, there, cluster } = fixture
  const node = await fixture.join({ nodeId: 1001 })
  const url = `--url ${node.rest.origin}`
  const link = await eventually(() => fixture.link(node), WAIT)
  await there.createTopic('orders')
  await there.produce('orders', { generate: { count: 10 } })
  await link.mirror('orders')
  await cli(`mirror promote orders --link ${link.name} --force --wait ${url}`)
  await cli(`link delete ${link.name} --force ${url}`)
  match(await cli(`node drain 1001 --force ${url}`, 1), /stop it, and run lockstep uninstall/)
  const uninstall = `uninstall --force --bootstrap-server ${cluster.bootstrap}`
  match(await cli(uninstall, 1), /node 1001 is running/)
  const endpoints = async () => {
    const args = ['list-endpoints', '--bootstrap-server', cluster.bootstrap, '--include-fenced-brokers']
    return (await here.driver.call<{ out: string }>('run-tool', { tool: 'org.apache.kafka.tools.ClusterTool', args }))
      .out
  }
  await node.stop()
  match(await endpoints(), /^1001 /m)
  match(await cli(uninstall), /Removed: - The registration of node 1001 - Topic __lockstep_/)
  await eventually(
    async () => deepEqual([await ownTopicsOf(here), /^1001 /m.test(await endpoints())], [[], false]),
    WAIT,
  )
  equal((await here.produce('orders', { generate: { count: 1 } })).first[0], 10)
})
