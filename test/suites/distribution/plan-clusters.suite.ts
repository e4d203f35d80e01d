/** `lockstep plan` on clusters whose settings differ from those of the other suites. Its files work, or it says why not. */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { appendFile, copyFile, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { parse } from 'yaml'
import { renderChart } from '../../../scripts/chart/helm.ts'
import { makeAuthority } from '../../../src/kafka/network/tls/fakes/test-certificates.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { HiddenApisProxy } from '../../support/hostile/hidden-apis-proxy.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { classArchive, quickJvm } from '../../support/kafka/class-archive.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { Opened } from '../../support/opened.ts'
import { writeProperties } from '../../support/properties-file.ts'
import { skipWithout } from '../../support/requirements.ts'
import { nodeOption, PlanSite } from '../../support/runbooks/plan-site.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { Credentials } from '../../support/security/credentials.ts'
import { AUTHORIZER } from '../../support/security/secured-cluster.ts'

const skip = skipWithout('java', 'helm')
const version = '4.3.1'
const [MUTUAL = 0, MAPPED = 0, USERS = 0, KERBEROS = 0, HUB = 0, hubPort = 0] = await freePorts(6)
const PLAIN_USERS = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_app="app-s3cret";'
/** DeleteRecords, WriteTxnMarkers, the three ACL APIs, and those of KIP-664. */
const HIDDEN_APIS = [21, 27, 29, 30, 31, 61, 65, 66]

const opened = new Opened()
let site: PlanSite
/** Kafka 3.9 with a dynamic quorum, the controller 1001, and no `listener.security.protocol.map`. */
let bare: KafkaCluster
/** Denies access without an ACL, has two listeners with mutual TLS, and takes its PLAIN users from a JAAS file. */
let secured: KafkaCluster
/** Has a Kerberos listener and one that lacks APIs, and forgets producers after a second. */
let kerberized: KafkaCluster
let sideOf: (cluster: KafkaCluster) => TopicSide

before(async () => {
  if (skip !== false) return
  const files = await opened.add(Credentials.make())
  const { authority, host, issue } = makeAuthority()
  const client = issue({
    name: [
      ['EMAIL', 'link@example.com'],
      ['CN', 'link'],
    ],
  })
  const stores = async (name: string, { key, certificate }: typeof host) => ({
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': await files.write(name, key + certificate),
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': await files.write('ca.pem', authority.certificate),
  })
  const jaasFile = await files.write('jaas.conf', `KafkaServer { ${PLAIN_USERS} };`)
  const jvmArguments = [
    '-Xmx512m',
    ...quickJvm,
    ...(await classArchive(version)),
    '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
    `-Djava.security.auth.login.config=${jaasFile}`,
  ]
  const started = await opened.all([
    KafkaCluster.start({
      version: '3.9.2',
      brokers: 1,
      quorum: 'dynamic',
      firstControllerId: 1001,
      unset: ['listener.security.protocol.map', 'inter.broker.listener.name'],
    }),
    KafkaCluster.start({
      version,
      listeners: { MUTUAL, MAPPED, USERS },
      jvmArguments,
      properties: {
        'listener.security.protocol.map':
          'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,MUTUAL:SSL,MAPPED:SSL,USERS:SASL_PLAINTEXT',
        ...(await stores('host.pem', host)),
        'ssl.client.auth': 'required',
        'listener.name.mapped.ssl.principal.mapping.rules': 'RULE:^CN=([^,]*),.*$/mapped-$1/',
        'sasl.enabled.mechanisms': 'PLAIN',
        'authorizer.class.name': AUTHORIZER,
        'super.users': 'User:ANONYMOUS',
      },
    }),
    KafkaCluster.start({
      version,
      listeners: { KERBEROS, HUB },
      advertised: { HUB: `127.0.0.1:${hubPort}` },
      properties: {
        'listener.security.protocol.map':
          'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,KERBEROS:SASL_PLAINTEXT,HUB:PLAINTEXT',
        'sasl.enabled.mechanisms': 'GSSAPI',
        'sasl.kerberos.service.name': 'kafka',
        // An acceptor needs neither a KDC nor its keys until a client connects.
        'listener.name.kerberos.gssapi.sasl.jaas.config': `com.sun.security.auth.module.Krb5LoginModule required isInitiator=false useKeyTab=true storeKey=true keyTab="${files.file('none.keytab')}" principal="kafka/localhost@EXAMPLE.COM";`,
        'producer.id.expiration.ms': '1000',
        'producer.id.expiration.check.interval.ms': '500',
      },
    }),
    JavaDriver.start({ version }),
  ] as const)
  ;[bare, secured, kerberized] = started
  sideOf = ({ bootstrap }) => new TopicSide(started[3], { bootstrap, dataDirectory: '' })
  const newest = Array.from({ length: 100 }, (_, key) => (HIDDEN_APIS.includes(key) ? -1 : 99))
  await opened.add(HiddenApisProxy.start(hubPort, HUB, newest))

  site = await opened.add(PlanSite.open(secured))
  await writeFile(join(site.folder, 'admin.properties'), '')
  const tls = { 'security.protocol': 'SSL', ...(await stores('link.pem', client)) }
  await writeProperties(join(site.folder, 'link.properties'), tls)
  const create = (cluster: KafkaCluster, ...names: string[]) =>
    eventually(() =>
      sideOf(cluster).call('create-topics', {
        topics: names.map(name => ({ name, partitions: 1, replicationFactor: 1 })),
      }),
    )
  await create(secured, 'payments')
  await create(kerberized, 'orders', 'ledger')
  await create(bare, 'events', 'kminion-end-to-end')
  await sideOf(kerberized).produce('orders', { generate: { count: 30 } })
  const transaction = { records: [{ value: 'a' }], transaction: { id: 'writer', end: 'commit' } } as const
  await sideOf(kerberized).produce('ledger', transaction)
  await sideOf(secured).produce('payments', transaction)
})
after(() => opened.close())

const from = (address: string, topics: string): string =>
  `lockstep plan --sample 200ms --source-bootstrap-server ${address} --topics ${topics}`
const to = (address: string): string => `--destination-bootstrap-server ${address}`

/** The output in one line, which ends with the exit code. */
const outcome = async (command: string): Promise<string> =>
  (await site.run(`${command} && echo "exit 0" || echo "exit $?"`)).replace(/\s+/g, ' ').trim()

async function assertAccepted(directory: string, file = 'node.properties'): Promise<void> {
  await site.run(`lockstep server --config ${directory}/${file} --check`)
  match(JSON.stringify(renderChart({ values: parse(await site.read(`${directory}/values.yaml`)) })), /StatefulSet/)
}

test("a Kafka 3.9 cluster without a protocol map is joined, under ids that are not a controller's", {
  skip,
}, async () => {
  const options = `--mode joined --directory bare ${await nodeOption()}`
  const report = await outcome(`${from(kerberized.bootstrap, 'orders')} ${to(bare.bootstrap)} ${options}`)
  match(await site.read('bare/node.properties'), /^node\.id=2001$/m)
  await assertAccepted('bare')
  match(report, /Checks The files have passed .*exit 0$/)
})

test('a plan writes as many nodes as it states', { skip }, async () => {
  for (const [purpose, count, files] of [
    ['migration', 1, ['node.properties']],
    ['disaster-recovery', 2, ['node-1.properties', 'node-2.properties']],
  ] as const) {
    const options = `--for ${purpose} --directory ${purpose} -o json 2> /dev/null`
    const plan = JSON.parse(await site.run(`${from(kerberized.bootstrap, 'orders')} ${to(bare.bootstrap)} ${options}`))
    const names = await readdir(join(site.folder, purpose))
    const { replicas } = parse(await site.read(`${purpose}/values.yaml`))[plan.mode]
    deepStrictEqual(
      [plan.nodes.count, names.filter(name => /^node/.test(name)).sort(), replicas],
      [count, files, count],
    )
  }
})

test('a plan writes values.yaml even if the chart would refuse it, and warns', { skip }, async t => {
  const [port = 0] = await freePorts(1)
  const name = 'A_LISTENER_WITH_A_LONG_NAME'
  const properties = { 'listener.security.protocol.map': `CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,${name}:PLAINTEXT` }
  const cluster = await KafkaCluster.start({ version, listeners: { [name]: port }, properties })
  t.after(() => cluster.close())
  const options = `--mode joined --directory long ${await nodeOption()}`
  const report = await outcome(`${from(kerberized.bootstrap, 'orders')} ${to(cluster.bootstrap)} ${options}`)
  match(report, /The Helm chart would refuse the plan's values\.yaml: listeners.*exit 0$/)
  match(await site.read('long/values.yaml'), new RegExp(name))
})

test('a Kerberos listener leads to client mode, and fails a plan for joined mode', { skip }, async () => {
  const command = `${from(bare.bootstrap, 'events')} ${to(kerberized.bootstrap)} --for disaster-recovery`
  match(await outcome(`${command} --directory kerberos`), /Mode client\. .*GSSAPI is not supported.*exit 0$/)
  await assertAccepted('kerberos', 'node-1.properties')
  match(await outcome(`${command} --directory kerberos --force --mode joined`), /FAILED [^F]*GSSAPI.*exit 3$/)
})

test("PLAIN users in the JVM's JAAS file lead to client mode, until broker.properties has them", { skip }, async () => {
  const options = `--for disaster-recovery --directory jaas --force ${await nodeOption()}`
  const command = `${from(kerberized.bootstrap, 'orders')} ${to(secured.bootstrap)} ${options}`
  const key = 'listener.name.users.plain.sasl.jaas.config'
  match(await outcome(command), new RegExp(`Mode client\\. .*${key}.*JAAS file.*broker\\.properties.*exit 0$`))
  const copy = join(site.folder, 'jaas/broker.properties')
  await copyFile(join(secured.node(1).dataDirectory, '../server.properties'), copy)
  await appendFile(copy, `${key}=${PLAIN_USERS}\n`)
  match(await outcome(command), /Mode joined\..*Checks The files have passed .*exit 0$/)
  ok(!site.commandsOf('jaas').some(each => each.startsWith('install')), 'the runbook would replace the copy')
  await assertAccepted('jaas')
})

test('a destination that lacks APIs is not offered client mode', { skip }, async () => {
  const report = await outcome(`${from(bare.bootstrap, 'events')} ${to(`127.0.0.1:${hubPort}`)} --directory lacking`)
  match(report, /FAILED [^F]*client mode: the destination lacks .*DeleteRecords.*exit 3$/)
})

test('a source without the ACL APIs is mirrored', { skip }, async t => {
  t.after(() => site.stopNodes())
  const options = `--mode standalone --directory hub ${await nodeOption()}`
  match(await outcome(`${from(`127.0.0.1:${hubPort}`, 'orders')} ${options}`), /Topics 1, .* ACLs unknown .*exit 0$/)
  doesNotMatch(await site.read('hub/links.yaml'), /acl\.sync/)
  for (const command of site.commandsOf('hub')) {
    await site.perform(command)
    if (command.startsWith('lockstep apply')) await site.awaitHealthy('hub', 1)
  }
})

test('transactions that Kafka has forgotten are found in the log, and one marker keeps client mode', {
  skip,
}, async () => {
  const options = `${to(bare.bootstrap)} --directory forgotten -o json 2> /dev/null`
  const plan = JSON.parse(await site.run(`${from(kerberized.bootstrap, 'ledger,orders')} ${options}`))
  deepStrictEqual(
    [plan.mode, ...plan.topics.map(({ transactional }: { transactional: boolean }) => transactional)],
    ['client', true, false],
  )
  ok(plan.first_copy.extra_bytes > 0)
})

const overTls = (port: number, directory: string): string =>
  `${from(`127.0.0.1:${port}`, 'payments')} --source-command-config link.properties --mode standalone --directory ${directory}`

/** Runs the script against the listener without TLS, on which everyone is a super user. */
async function grant(directory: string): Promise<string> {
  const script = await site.read(`${directory}/grants.sh`)
  const edited = script.replace(/^("\$tool" --bootstrap-server) \S+/gm, `$1 ${secured.bootstrap}`)
  await writeFile(join(site.folder, 'script.sh'), edited)
  return await outcome('sh script.sh admin.properties')
}

test('a certificate with an e-mail address is granted what the link needs, and edited files stay', {
  skip,
}, async () => {
  await site.run(overTls(MUTUAL, 'email'))
  await appendFile(join(site.folder, 'email/node.properties'), 'lockstep.log.level=debug\n')
  await appendFile(join(site.folder, 'email/links.yaml'), '# mine\n')
  const report = await grant('email')
  match(report, /Topics 1, .* Transactional 1: payments .*exit 0$/)
  doesNotMatch(report, /Missing permissions|transactional ids .* are unknown/)
  match(await site.read('email/uninstall.sh'), /--operation Describe --transactional-id '\*'/)
  match(await site.read('email/node.properties'), /level=debug/)
  match(await site.read('email/links.yaml'), /# mine/)
})

test('grants to a principal that the brokers map to another name fail the plan, until it is named', {
  skip,
}, async () => {
  await site.run(overTls(MAPPED, 'mapped'))
  const report = await grant('mapped')
  match(report, /FAILED The grants to User:CN=link,\S+ at the source had no effect.*--source-principal.*exit 3$/)
  doesNotMatch(report, /Missing permissions/)
  await site.run(`${overTls(MAPPED, 'mapped')} --force --source-principal User:mapped-link`)
  const granted = await grant('mapped')
  match(granted, /Topics 1, .*exit 0$/)
  strictEqual(granted.includes('Missing permissions'), false)
})
