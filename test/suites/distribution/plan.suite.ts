/**
 * `lockstep plan` between two Kafka clusters with TLS, SCRAM and an authorizer, and the runbooks that it writes, run as
 * written. The source allows access without an ACL, and the destination denies it.
 */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { parse } from 'yaml'
import { renderChart } from '../../../scripts/chart/helm.ts'
import type { ReadinessData } from '../../../src/rest/schemas/cutover.ts'
import { readCommitted } from '../../support/client-mode/committed-records.ts'
import type { ClientSecurity } from '../../support/clients/client-record.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { Opened } from '../../support/opened.ts'
import { writeProperties } from '../../support/properties-file.ts'
import { skipWithout } from '../../support/requirements.ts'
import { nodeOption, PlanSite } from '../../support/runbooks/plan-site.ts'
import { tracesAt } from '../../support/scenarios/drills.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { changeAccess } from '../../support/security/changed-access.ts'
import { Credentials } from '../../support/security/credentials.ts'
import { allow, SCRAM_USERS, scramAuth, securedProperties } from '../../support/security/secured-cluster.ts'

const skip = skipWithout('java', 'helm')
const version = '4.3.1'
const SHOP = Array.from({ length: 20 }, (_, index) => `shop.topic-${index}`)
const APP = ['app.orders', 'app.count-store-changelog', 'app.connect-offsets']

const opened = new Opened()
let source: KafkaCluster
let destination: KafkaCluster
let there: TopicSide
let here: TopicSide
let sideAs: (cluster: KafkaCluster, user: string) => TopicSide
let authOf: (user: string) => ClientSecurity
let site: PlanSite
let folder: string

before(async () => {
  if (skip !== false) return
  const credentials = await opened.add(Credentials.make())
  const properties = securedProperties(credentials, { user: 'broker' })
  const start = async (more: object) => {
    const [port = 0] = await freePorts(1)
    const listeners = { CLIENTS: port }
    return KafkaCluster.start({ version, listeners, properties: { ...properties, ...more }, format: SCRAM_USERS })
  }
  const started = await opened.all([
    start({ 'allow.everyone.if.no.acl.found': 'true' }),
    start({ 'delegation.token.secret.key': 'token-key' }),
    JavaDriver.start({ version }),
  ] as const)
  ;[source, destination] = started
  authOf = user => scramAuth(credentials, user)
  sideAs = ({ bootstrap }, user) => new TopicSide(started[2], { bootstrap, dataDirectory: '', auth: authOf(user) })
  ;[there, here] = [sideAs(source, 'admin'), sideAs(destination, 'admin')]

  site = await opened.add(PlanSite.open(destination, { PRINCIPAL: 'User:bob' }))
  folder = site.folder
  const clientOf = (user: string) => {
    const { 'ssl.truststore.certificates': _, ...others } = javaProperties(scramAuth(credentials, user))
    return { ...others, 'ssl.truststore.location': credentials.file('ca.pem') }
  }
  await writeProperties(join(folder, 'admin.properties'), clientOf('admin'))
  await writeProperties(join(folder, 'new.properties'), { ...clientOf('lockstep'), acks: 'all' })
  await writeProperties(join(folder, 'old.properties'), {
    'security.protocol': 'sasl_ssl',
    'sasl.mechanisms': 'SCRAM-SHA-256',
    'sasl.username': 'carol',
    'sasl.password': 'carol-s3cret',
    'ssl.ca.location': credentials.file('ca.pem'),
  })

  const topics = [...SHOP, ...APP].map(name => ({
    name,
    partitions: 2,
    replicationFactor: 1,
    configs: name.startsWith('app.co') ? { 'cleanup.policy': 'compact' } : { 'segment.ms': '86400000' },
  }))
  await eventually(() => there.call('create-topics', { topics }))
  for (const topic of [SHOP[0], SHOP[19], ...APP])
    await there.produce(topic ?? '', { generate: { count: 30, keys: 5 } })
  await there.produce('app.orders', { records: [{ value: 'aborted' }], transaction: { id: 'writer', end: 'abort' } })
  await there.deleteRecords('shop.topic-0', { 0: 10 })
  await there.call('admin-groups', { op: 'alter-offsets', group: 'billing', offsets: { 'shop.topic-0-0': 12 } })
  const acls = [...allow('alice', ['TOPIC', 'shop.topic-19'], 'READ'), ...allow('alice', ['GROUP', 'billing'], 'READ')]
  await there.call('admin-security', { op: 'create-acls', acls })
})
after(() => opened.close())

const run = (text: string): Promise<string> => site.run(text)

const planCommand = (options: string): string =>
  `lockstep plan --source-bootstrap-server ${source.bootstrap} --source-command-config old.properties --sample 200ms ${options}`

const toDestination = (file: string): string =>
  `--destination-bootstrap-server ${destination.bootstrap} --destination-command-config ${file}`

const nodeOptions = async (): Promise<string> => `${await nodeOption()} ${await nodeOption(1, '--source-node')}`

const isAccessStep = (command: string): boolean => command.startsWith('kafka-acls')

/**
 * Runs the blocks in order. `before` can act ahead of a command. Of a standby's runbook, it runs the cycle and not the
 * removal. The count includes the plan itself.
 */
async function follow(directory: string, before: (command: string) => Promise<unknown>): Promise<void> {
  const runbook = () => site.read(`${directory}/RUNBOOK.md`)
  const [firstStep = ''] = (await runbook()).split('## 2.')
  const plansAgain = firstStep.includes('Continue with the new runbook')
  if (plansAgain) {
    const output = await run(site.commandsOf(directory)[0] ?? '')
    doesNotMatch(output, /Size +unknown|complete inventory|Missing permissions/)
  }
  const isMigration = firstStep.startsWith('# Migration')
  const commands = isMigration ? site.commandsOf(directory) : site.cycleOf(directory)
  // The applications need their grants only because the two clusters have different defaults.
  const count = (plansAgain ? 2 : 1) + commands.filter(command => !isAccessStep(command)).length
  ok(count <= (isMigration ? 8 : 12), `${count} commands`)
  for (const command of commands) {
    await before(command)
    await site.perform(command)
  }
}

async function assertFiles(directory: string): Promise<void> {
  const read = (name: string) => readFile(join(folder, directory, name), 'utf8')
  for (const name of await readdir(join(folder, directory), { recursive: true }))
    if (name !== 'failback') doesNotMatch(await read(name), /s3cret/, name)
  const values = parse(await read('values.yaml'))
  match(JSON.stringify(renderChart({ values })), /\$\{file:\/etc\/lockstep-links\/\d-old\.properties:sasl\.password\}/)
  doesNotMatch(JSON.stringify(values), new RegExp(tmpdir()))
}

const stateOf = (side: TopicSide) => side.call('admin-security', { op: 'acls', filter: [] })

/** `bob` uses the topics without an ACL at the source, until the runbook's step grants it access at the destination. */
function accessChecks(mode: 'client' | 'joined', directory: string, mirror: string) {
  const cutover = `lockstep cutover --link from-source --source-allows-everyone true --context ${directory}/context.json`
  const report = async (): Promise<string> => {
    const { checks }: ReadinessData = JSON.parse(await run(`${cutover} --dry-run -o json 2> /dev/null || true`))
    const findings = checks.flatMap(check => check.findings)
    return findings.map(({ status, subject, message }) => `${status} ${subject}: ${message}`).join('\n')
  }
  const bob = { side: sideAs(destination, 'bob'), auth: authOf('bob') }
  return {
    async refusesLockout(): Promise<void> {
      const acls = await stateOf(there)
      const output = await run(`${cutover} --block-writes --force || echo "exit $?"`)
      match(output, /acls +FAILED +topics: Clients need no ACL.*^kafka-acls .*--topic \S.*exit 3/ms)
      deepStrictEqual(await stateOf(there), acls)
    },
    changeAccess: () => changeAccess({ mode, mirror, here, bob, report }),
    async admitsApplication(): Promise<void> {
      await bob.side.produce(mirror, { records: [{ key: 'k', value: 'bob' }] })
      deepStrictEqual(await bob.side.consume(mirror), await here.consume(mirror))
    },
  }
}

test('the report has what is there, and calls unknown what the principal cannot read', { skip }, async () => {
  const acls = await Promise.all([there, here].map(stateOf))
  const plan = JSON.parse(
    await run(`${planCommand(toDestination('admin.properties'))} --directory all -o json 2> /dev/null`),
  )
  const topic = (name: string) => plan.topics.find((each: { name: string }) => each.name === name)
  deepStrictEqual(
    APP.map(name => [topic(name).compacted, topic(name).transactional, topic(name).application]),
    [
      [false, true, null],
      [true, false, 'streams'],
      [true, false, 'connect'],
    ],
  )
  deepStrictEqual([topic('shop.topic-19'), topic('shop.topic-1').bytes], [undefined, 0])
  ok(topic('shop.topic-0').bytes > 300)
  deepStrictEqual([plan.topics_complete, plan.first_copy.bytes, plan.first_copy.ms], [false, null, null])
  deepStrictEqual([plan.mode, plan.nodes.count, plan.source.acls], ['joined', 1, 2])
  match(JSON.stringify(plan.findings), /For a complete inventory.*not synced: segment\.ms/)
  deepStrictEqual(
    plan.missing_permissions.map(({ command }: { command: string }) => command.replace(/.* User:carol /, '')),
    [
      '--operation Read --operation DescribeConfigs --topic shop.topic-19',
      '--operation Describe --operation DescribeConfigs --group billing',
    ],
  )
  deepStrictEqual(await Promise.all([there, here].map(stateOf)), acls)
  match(await run(`${planCommand('--mode standalone')} --directory all || echo "exit $?"`), /earlier plan.*exit 2/s)
})

// Each prefix closes its own names only. A grant on `*` would be the first ACL of all other topics and groups.
test('prefixed ACLs at an open source lead to no wider grant, and --force spares a foreign file', {
  skip,
}, async () => {
  const starts = [...'0123456789abcdefQ']
  const acls = starts.flatMap(start =>
    ['TOPIC', 'GROUP'].flatMap(type => allow('alice', [type, start, 'PREFIXED'], 'READ')),
  )
  await there.call('admin-security', { op: 'create-acls', acls })
  try {
    await eventually(async () => match(JSON.stringify(await stateOf(there)), /GROUP, name=Q,/))
    await run(`${planCommand('--mode standalone')} --directory all --force`)
    const grants = await readFile(join(folder, 'all/grants.sh'), 'utf8')
    match(grants, /--topic a .*--resource-pattern-type prefixed/)
    doesNotMatch(grants, /\*/)
    await writeFile(join(folder, 'all/grants.sh'), 'echo mine\n')
    const refused = await run(`${planCommand('--mode standalone')} --directory all --force || echo "exit $?"`)
    match(refused, /did not write.*grants\.sh.*exit 2/s)
    strictEqual(await readFile(join(folder, 'all/grants.sh'), 'utf8'), 'echo mine\n')
  } finally {
    await there.call('admin-security', { op: 'delete-acls', filters: acls })
    // Until the broker has applied that, the prefix `a` hides the topics of the next test.
    await eventually(async () => doesNotMatch(JSON.stringify(await stateOf(there)), /GROUP, name=Q,/))
  }
})

test('20 topics migrate in client mode with 8 commands, and no other client is locked out', { skip }, async () => {
  const options = `--topics 'shop.*' --source-allows-everyone true --directory migration ${await nodeOption()}`
  const report = await run(planCommand(`${toDestination('new.properties')} ${options}`))
  match(report, /Topics +at least 19\n.*Size +unknown.*Mode +client/s)
  await assertFiles('migration')
  const access = accessChecks('client', 'migration', 'shop.topic-1')
  await follow('migration', async command => {
    if (isAccessStep(command)) await access.refusesLockout()
    if (command.startsWith('lockstep cutover')) await access.changeAccess()
  })
  match(await site.read('migration/RUNBOOK.md'), /Finish.*The write block stays at the source.*--unblock.*link delete/s)
  await access.admitsApplication()
  for (const topic of ['shop.topic-0', 'shop.topic-19'])
    deepStrictEqual(await here.consume(topic), await there.consume(topic))
  for (const topic of SHOP) await here.produce(topic, { records: [{ value: 'new' }] })
  const offsets = await here.call<Record<string, number[]>>('admin-groups', { op: 'offsets', group: 'billing' })
  strictEqual(offsets['shop.topic-0-0']?.[0], 12)
  for (const [user, topic] of [
    ['bob', 'shop.topic-0'],
    ['alice', 'shop.topic-19'],
  ] as const)
    deepStrictEqual(await sideAs(source, user).consume(topic), await there.consume(topic))
  for (const side of [there, here]) doesNotMatch(JSON.stringify(await stateOf(side)), /User:(carol|lockstep),/)
  const again = `${planCommand(`${toDestination('admin.properties')} ${options} --force`)} || echo "exit $?"`
  match(await run(again), /FAILED +The destination already has shop\.topic-0,.*exit 3/s)
})

test('one runbook leads to the standby and back, with client mode at both clusters', {
  skip,
}, async t => {
  t.after(() => site.stopNodes())
  const topics = ['twin.calm', 'twin.stranded']
  for (const topic of topics) {
    await there.createTopic(topic)
    await eventually(() => there.produce(topic, { generate: { count: 10 } }))
  }
  await there.call('admin-groups', { op: 'alter-offsets', group: 'twins', offsets: { 'twin.calm-0': 4 } })
  // This group is not selected, which must neither keep a canary from finding its own nor prevent the switchover.
  await here.createTopic('own')
  await eventually(() => here.call('admin-groups', { op: 'alter-offsets', group: 'others', offsets: { 'own-0': 0 } }))
  const nodes = await nodeOptions()
  const options = `--for disaster-recovery --mode client --topics 'twin.*' --groups twins,billing --directory twin ${nodes}`
  match(await run(planCommand(`${toDestination('new.properties')} ${options}`)), /^Way back +by failback, with 1 node/m)
  await run(site.commandsOf('twin')[0] ?? '')
  await assertFiles('twin')
  doesNotMatch(await site.read('twin/RUNBOOK.md'), /Revoke that/)
  for (const name of ['links.yaml', 'values.yaml']) match(await site.read(`twin/${name}`), /BIDIRECTIONAL/)
  match(await site.read('twin/context.json'), /"name": "destination",\s+"peer": "failback\/context\.json"/)
  match(await site.read('twin/failback/context.json'), /"name": "source",\s+"peer": "\.\.\/context\.json"/)
  const commands = site.commandsOf('twin')
  /** Runs the next blocks, up to the one that contains `last`. */
  const performTo = async (last: string): Promise<void> => {
    const count = commands.findIndex(command => command.includes(last)) + 1
    ok(count > 0, last)
    for (const command of commands.splice(0, count))
      await site.perform(command.startsWith('lockstep drill') ? `${command} --canary twin.calm` : command)
  }
  const valuesAt = async (side: TopicSide) => await Promise.all(topics.map(topic => readCommitted(side, topic)))
  for (const directory of ['twin', 'twin/failback'])
    await run(`lockstep server --config ${directory}/node.properties --check`)
  await performTo('link-both-ways.sh')
  await site.awaitHealthy('twin', topics.length)
  await performTo('lockstep failover')
  const [drill] = (await readdir(join(folder, 'twin/drills'))).toSorted().slice(-1)
  match(await site.read(`twin/drills/${drill}`), /^\*\*PASSED\./m)
  deepStrictEqual((await tracesAt(here)).names, [])
  await there.produce('twin.stranded', { records: [{ value: 'stranded' }] })
  for (const topic of topics) await here.produce(topic, { records: [{ value: 'after the failover' }] })
  // The source has kept running, so the operator must choose.
  const failback = commands.shift()
  match(await run(`${failback} --force || true`), /If the clients have moved, add: --standby source/)
  await site.perform(`${failback} --standby source`)
  await performTo('lockstep switchover')
  match(await run('lockstep tail read twin/failback/stranded/*/*/*.log'), /stranded/)
  for (const topic of topics) await there.produce(topic, { records: [{ value: 'back' }] })
  await eventually(async () => deepStrictEqual(await valuesAt(here), await valuesAt(there)))
  await performTo('twin/uninstall.sh')
  deepStrictEqual(commands, [])
  doesNotMatch(JSON.stringify(await stateOf(there)), /User:(carol|lockstep),/)
  // At this open source, `carol` looks like an application, and a deleted link keeps the ACLs that it has synced.
  doesNotMatch(JSON.stringify(await stateOf(here)), /User:lockstep,/)
})

test('the runbook for a standalone node fails over and back', { skip }, async t => {
  t.after(() => site.stopNodes())
  await there.createTopic('edge')
  await eventually(() => there.produce('edge', { generate: { count: 30 } }))
  await there.produce('edge', { records: [{ value: 'aborted' }], transaction: { id: 'edge', end: 'abort' } })
  const options = `--for disaster-recovery --mode standalone --topics edge --directory edge ${await nodeOptions()}`
  await run(planCommand(options))
  await assertFiles('edge')
  await follow('edge', async command => {
    await awaitCopy('edge', 1)(command)
    if (command.startsWith('lockstep failover')) await source.node(1).kill()
    if (!command.startsWith('lockstep failback')) return
    match(await run('lockstep mirror list --context edge/context.json'), /edge +STOPPED/)
    await source.node(1).start()
  })
  await site.awaitHealthy('edge', 1)
  // The next plan has its own nodes at the source.
  for (const command of site.commandsOf('edge').slice(site.cycleOf('edge').length)) await site.perform(command)
})

/** An operator runs the drill before the source is lost. */
const awaitCopy = (directory: string, topics: number) => async (command: string) => {
  if (command.startsWith('lockstep drill')) await site.awaitHealthy(directory, topics)
}

test('a lost source fails over in joined mode, and returns, with 12 commands', { skip }, async () => {
  for (const side of [there, here]) await side.createTopic('app.connect-status')
  const options = `--for disaster-recovery --topics 'app.*' --directory standby ${await nodeOptions()}`
  const report = await run(planCommand(`${toDestination('admin.properties')} ${options}`))
  await assertFiles('standby')
  match(await readFile(join(folder, 'standby/values.yaml'), 'utf8'), /nodeIdPrefix: 100$/m)
  match(await readFile(join(folder, 'standby/links.yaml'), 'utf8'), /mirror\.progress\.topics: app\.connect-offsets/)
  match(
    await readFile(join(folder, 'standby/links.yaml'), 'utf8'),
    /app\.connect-status, patternType: LITERAL, filterType: EXCLUDE/,
  )
  const expected = await Promise.all(APP.map(topic => there.consume(topic)))
  match(report, /WARNING +The source has no ACL for the topics app\./)
  const access = accessChecks('joined', 'standby', 'app.orders')
  await follow('standby', async command => {
    if (command.endsWith('standby/node.properties')) await run(`${command} --check`)
    if (isAccessStep(command)) await access.refusesLockout()
    await awaitCopy('standby', APP.length)(command)
    if (command.startsWith('lockstep drill')) await access.changeAccess()
    if (command.startsWith('lockstep failover')) await source.node(1).kill()
    if (!command.startsWith('lockstep failback')) return
    for (const [index, topic] of APP.entries()) {
      deepStrictEqual((await here.consume(topic))[0]?.records, expected[index]?.[0]?.records)
      await here.produce(topic, { records: [{ key: 'k', value: 'new' }] })
    }
    await access.admitsApplication()
    await source.node(1).start()
  })
  for (const topic of APP) {
    await there.produce(topic, { records: [{ key: 'k', value: 'back' }] })
    await eventually(async () => deepStrictEqual(await readCommitted(here, topic), await readCommitted(there, topic)))
  }
})
