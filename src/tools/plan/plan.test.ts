/** The decisions of a plan that need no cluster. The suite `distribution/plan` runs the rest on Kafka. */

import { deepStrictEqual, match, strictEqual, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { grantOptions } from '../../core/grant-options.ts'
import { applicationsOf } from './applications.ts'
import { chooseMode, modeInUse, workingMode } from './choose-mode.ts'
import { dependenciesOf, identityOf, referencedSecurity, storesOf } from './client-references.ts'
import { estimate } from './estimates.ts'
import { earlierNodes } from './files/earlier-files.ts'
import { helmValues } from './files/helm-values.ts'
import { linkAllowLists, nodeProperties, propertiesText } from './files/node-properties.ts'
import { chooseNodeIds, joinedNodes } from './node-ids.ts'
import type { ClusterScan } from './scan/cluster-scan.ts'
import type { TopicInventory } from './scan/topic-inventory.ts'
import { freeIdBlock, usedIds } from './scan/used-ids.ts'

const topic = (more: Partial<TopicInventory> = {}): TopicInventory => ({
  name: 'orders',
  partitions: 1,
  bytes: 1e9,
  recordsPerSecond: 0,
  bytesPerSecond: 0,
  busyPartitions: 0,
  startOffsets: [0],
  endOffsets: [10],
  isCompacted: false,
  isTiered: false,
  isTransactional: false,
  overrides: [],
  ...more,
})

function cluster(configs: Record<string, string> = {}, more: Partial<ClusterScan> = {}): ClusterScan {
  const brokerConfig = new Map(
    Object.entries(configs).map(([name, value]) => [name, { value, isSet: true, isInFile: true }]),
  )
  return { brokerConfig, metadataVersion: 25, manager: undefined, ...more } as ClusterScan
}

const MIGRATION = { purpose: 'migration', mode: undefined } as const
const RECOVERY = { purpose: 'disaster-recovery', mode: undefined } as const
const facts = (destination: ClusterScan, selected = [topic()], fill = {}) => ({
  source: { selected },
  destination,
  fill: { startMs: 0, gapOffsets: 0, ...fill },
})

test("a migration joins the destination only if client mode would add a topic's first markers, add many, or take long", () => {
  const modes = [
    facts(cluster()),
    facts(cluster(), [topic({ isTransactional: true })], { gapOffsets: 5 }),
    facts(cluster(), [topic({ isCompacted: true, isTransactional: true })], { gapOffsets: 5 }),
    facts(cluster(), [topic(), topic({ isCompacted: true })]),
    facts(cluster(), [topic({ hasGaps: true })], { gapOffsets: 5 }),
    facts(cluster(), [topic({ isTransactional: true })], { gapOffsets: 100_001 }),
    facts(cluster(), [topic({ isTransactional: true })], { gapOffsets: undefined }),
    facts(cluster(), [topic()], { startMs: 601_000 }),
  ].map(each => chooseMode(MIGRATION, each).mode)
  deepStrictEqual(modes, ['client', 'client', 'client', 'joined', 'joined', 'joined', 'joined', 'joined'])
  strictEqual(chooseMode(RECOVERY, facts(cluster())).mode, 'joined')
})

test('a destination that no node can join gets client mode, with the reason', () => {
  for (const [destination, reason] of [
    [cluster({}, { manager: 'Amazon MSK' }), /Amazon MSK manages its brokers/],
    [cluster({}, { metadataVersion: undefined }), /does not report the metadata\.version/],
    [cluster({}, { metadataVersion: 20 }), /has the level 20/],
    [cluster({}, { brokerConfig: undefined }), /could not be read, which needs DESCRIBE_CONFIGS/],
    [cluster({ 'authorizer.class.name': 'com.example.Ranger' }), /class in authorizer\.class\.name/],
  ] as const) {
    const choice = chooseMode(RECOVERY, facts(destination))
    strictEqual(choice.mode, 'client')
    match(choice.reason, reason)
    throws(() => chooseMode({ ...RECOVERY, mode: 'joined' }, facts(destination)), /use --mode client/)
  }
})

test("a plan for joined mode does not become another because its user can no longer read the brokers' settings", () => {
  const request = { ...RECOVERY, granted: { mode: 'joined', script: '' } } as const
  throws(() => chooseMode(request, facts(cluster({}, { brokerConfig: undefined }))), /needs DESCRIBE_CONFIGS/)
})

test('a mode whose files fail gives way to the other, and a mode with grants stays while it works', async () => {
  const outcome = async (failing: readonly string[], request: object = {}) => {
    const { choice, check } = await workingMode(
      { mode: undefined, granted: undefined, ...request },
      { preferred: { mode: 'joined', reason: 'preferred' }, destination: cluster() },
      async tried => ({ choice: tried, check: { problems: failing.filter(mode => mode === tried.mode) } }),
    )
    return `${choice.mode}: ${choice.reason.slice(0, 14)} [${check.problems}]`
  }
  const granted = { granted: { mode: 'client', script: '' } }
  strictEqual(await outcome([]), 'joined: preferred []')
  strictEqual(await outcome(['joined']), 'client: joined []')
  strictEqual(await outcome(['joined', 'client']), 'joined: preferred [joined,client]')
  strictEqual(await outcome(['joined'], { mode: 'joined' }), 'joined: preferred [joined]')
  strictEqual(await outcome([], granted), 'client: The first plan []')
  strictEqual(await outcome(['client'], granted), 'joined: preferred []')
})

test('a plan that replaces another keeps the mode in which its nodes have run', () => {
  const modeWith = (names: readonly string[], request: object = {}) => {
    const destination = { topics: names.map(name => ({ name })) } as unknown as ClusterScan
    return modeInUse({ mode: undefined, replacesPlan: true, granted: undefined, ...request }, destination)
  }
  const [joined, client] = ['__lockstep_state', '__lockstep_client_state']
  deepStrictEqual([modeWith([joined]), modeWith([client]), modeWith(['orders'])], ['joined', 'client', undefined])
  strictEqual(modeWith([joined], { replacesPlan: false }), undefined)
  strictEqual(modeWith([joined, client], { mode: 'client' }), undefined)
  throws(() => modeWith([joined, client]), /Choose one with --mode/)
})

test('the nodes get ids above those of stopped brokers and of controllers', async () => {
  const blockWith = async (response: object, replicaNodes = [1]): Promise<number> => {
    const send = async () => ({ response: { brokers: [], topics: [], ...response } })
    const pool = { sendToAny: (use: (to: object) => unknown) => use({ send, versionFor: () => 2 }) }
    const seen = {
      access: { cluster: { kafka: { pool } } },
      brokers: [{ id: 1 }],
      topics: [{ partitions: [{ replicaNodes }] }],
    }
    return freeIdBlock((await usedIds(cluster({}, seen as unknown as ClusterScan))).ids)
  }
  strictEqual(await blockWith({}), 1000)
  strictEqual(await blockWith({}, [1, 1001]), 2000)
  strictEqual(await blockWith({ brokers: [{ brokerId: 2000 }] }), 3000)
  strictEqual(await blockWith({ topics: [{ partitions: [{ currentVoters: [{ replicaId: 3000 }] }] }] }), 4000)
  strictEqual(freeIdBlock([1001, 2 ** 31 - 1]), 2000)
})

test('a plan keeps the ids of the plan that it replaces, once one of its nodes has joined', () => {
  const file = (id: number, host: string) =>
    [`node-${id % 10}.properties`, `# A node\nnode.id=${id}\nlisteners=A://${host}:1,B://${host}:2\n`] as const
  const idsOf = (hosts: string, replicaNodes: number[], files = [file(1001, 'a'), file(1002, 'b')]) => {
    const scan = { topics: [{ name: '__lockstep_state', partitions: [{ replicaNodes }] }] } as unknown as ClusterScan
    const joined = joinedNodes(scan, earlierNodes({ ofPlan: new Map(files), foreign: [] }))
    const addresses = [...hosts].map(host => `${host}:1`)
    return chooseNodeIds(addresses, joined, replicaNodes).nodeIds
  }
  deepStrictEqual(idsOf('ab', [1002, 1001, 1]), [1001, 1002])
  deepStrictEqual(idsOf('b', [1002, 1001, 1]), [1002])
  deepStrictEqual(idsOf('bc', [1002, 1001, 1]), [1002, 1001])
  deepStrictEqual(idsOf('cba', [1002, 1001, 1003]), [1004, 1002, 1001])
  deepStrictEqual(idsOf('ab', [7, 1], [file(7, 'a')]), [7, 1001])
  deepStrictEqual(idsOf('ab', [2001, 1001]), [3001, 3002])
})

test('an estimate subtracts the write rate, and is unknown if a size is', () => {
  const fill = { startOffsets: 0, gapOffsets: 0, startMs: 0, ms: 0, bytes: 0 }
  const copyMs = (...selected: TopicInventory[]) =>
    estimate({ selected, line: undefined }, { mode: 'joined', fill, lineBytesPerSecond: 100e6 }).copyMs
  deepStrictEqual(
    [
      copyMs(topic({ bytesPerSecond: 50e6 })),
      copyMs(topic({ bytesPerSecond: 100e6 })),
      copyMs(topic(), topic({ bytes: undefined })),
      copyMs(topic({ isTiered: true })),
      copyMs(topic({ isTiered: undefined })),
      copyMs(topic({ bytesPerSecond: undefined })),
    ],
    [20_000, Infinity, undefined, undefined, undefined, undefined],
  )
})

test("a client file's secrets become references to it", () => {
  const given = new Map([
    ['security.protocol', 'SASL_SSL'],
    ['sasl.mechanism', 'PLAIN'],
    ['sasl.jaas.config', 'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";'],
    ['ssl.truststore.location', '/etc/ca.jks'],
    ['ssl.truststore.password', 'changeit'],
    ['acks', 'all'],
  ])
  const security = referencedSecurity('/etc/old.properties', given, given)
  const reference = (name: string) => `\${file:/etc/old.properties:${name}}`
  deepStrictEqual(Object.fromEntries(security), {
    'security.protocol': 'SASL_SSL',
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config': reference('sasl.jaas.config'),
    'ssl.truststore.location': '/etc/ca.jks',
    'ssl.truststore.password': reference('ssl.truststore.password'),
  })
  deepStrictEqual(dependenciesOf(security), { files: ['/etc/old.properties', '/etc/ca.jks'], variables: [] })
})

test("the nodes' allow-list has the stores inside a JAAS config that the plan only refers to", async t => {
  process.env['LINK_TEST_JAAS'] =
    'M required clientSecret="s" ssl.truststore.location="/etc/idp.pem" ticketCache="FILE:/run/cc";'
  t.after(() => delete process.env['LINK_TEST_JAAS'])
  const security = new Map([
    ['sasl.jaas.config', `\${env:LINK_TEST_JAAS}`],
    ['ssl.truststore.location', '/etc/ca.jks'],
  ])
  const [paths] = linkAllowLists(security, await storesOf(security))
  deepStrictEqual(paths, ['config.providers.file.param.allowed.paths', '/etc/ca.jks,/etc/idp.pem,/run/cc'])
})

test("the node files and the chart's values allow the node's identity only if the link needs it", async () => {
  const name = 'lockstep.link.allowed.identities'
  for (const [mechanism, options, expected] of [
    ['AWS_MSK_IAM', '', 'aws'],
    ['GSSAPI', 'useTicketCache=true', 'kerberos'],
    ['PLAIN', 'username="a"', undefined],
  ] as const) {
    const security = new Map([
      ['sasl.mechanism', mechanism],
      ['sasl.jaas.config', `M required ${options};`],
    ])
    const node = { host: '127.0.0.1', restPort: 8090 }
    const plan = {
      request: { link: 'west', selection: new Map(), nodes: [node] },
      place: { directory: '/plan', user: 'lockstep' },
      choice: { mode: 'standalone' },
      source: { access: { security, identity: await identityOf(security) }, selected: [] },
      estimates: {},
      nodes: [node],
      nodeIds: [1],
    } as unknown as Parameters<typeof helmValues>[0]
    const { config } = helmValues(plan).values as { config: Record<string, string> }
    deepStrictEqual([nodeProperties(plan, node).get(name), config[name]], [expected, expected])
  }
})

test("a cluster's names stay text in a script and in a properties file", () => {
  const grant = (name: string) => ({ resource: 'GROUP', name, patternType: 'LITERAL', operations: ['READ'] }) as const
  deepStrictEqual(grantOptions([grant('$(reboot) x'), grant('--cluster')]), [
    "--operation Read --group '$(reboot) x' --group=--cluster",
  ])
  strictEqual(propertiesText(new Map([['broker.rack', 'a\nsuper.users=x']])), 'broker.rack=a\\nsuper.users=x\n')
})

test('the topics of applications are recognized by their names', () => {
  const names = ['app-store-changelog', 'connect-offsets', 'connection-status', 'mm2-offsets.east.internal', 'orders']
  const selected = names.map(name => topic({ name, isCompacted: name.startsWith('conn') }))
  deepStrictEqual(applicationsOf({ selected, groups: [] }), {
    streams: ['app-store-changelog'],
    connect: ['connect-offsets'],
    connectOffsets: ['connect-offsets'],
    mirrorMaker: ['mm2-offsets.east.internal'],
  })
})

test("the chart and uninstall.sh do not take the ids of Kafka brokers, among which an operator has put the nodes'", () => {
  const idsOf = (id: number, nodeIdPrefix: number) => {
    const files = new Map([
      ['node-1.properties', `node.id=${id}\nlisteners=A://a:1\n`],
      ['values.yaml', `joined:\n  nodeIdPrefix: ${nodeIdPrefix}\n`],
    ])
    return chooseNodeIds(['a:1', 'b:1'], earlierNodes({ ofPlan: files, foreign: [] }), [1000, 1001, id])
  }
  deepStrictEqual(idsOf(1010, 200), { idBlock: 2000, nodeIds: [1010, 2001] })
  deepStrictEqual(idsOf(2001, 200), { idBlock: 2000, nodeIds: [2001, 2002] })
})

test("half of the disk limit holds 15 minutes of the sets' traffic", () => {
  const fill = { startOffsets: 0, gapOffsets: 0, startMs: 0, ms: 0, bytes: 0 }
  const gibOf = (ofSet: number | undefined, other: number | undefined, setTopics = ['events']): number[] => {
    const selected = Object.entries({ events: ofSet, other }).map(([name, mib]) =>
      topic({ name, bytesPerSecond: mib && mib * 2 ** 20 }),
    )
    const { localBytes, diskBytes = 0 } = estimate(
      { selected, line: undefined },
      { mode: 'joined', fill, lineBytesPerSecond: 1e9, setTopics },
    )
    return [localBytes / 2 ** 30, diskBytes / 2 ** 30]
  }
  deepStrictEqual(gibOf(10, 0, []), [2, 4])
  deepStrictEqual(gibOf(10, 0), [18, 36])
  deepStrictEqual(gibOf(1, 100), [13, 26])
  deepStrictEqual(gibOf(100, undefined), [176, 352])
  deepStrictEqual(gibOf(undefined, 0), [20, 40])
})
