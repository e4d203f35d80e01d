/**
 * The files of `lockstep plan` in production, without an edit: the nodes start as their unit says, serve REST with TLS,
 * and Prometheus scrapes them as a user that can change nothing.
 */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { appendFile, copyFile, mkdir, stat, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { after, before, type TestContext, test } from 'node:test'
import { setDefaultCACertificates } from 'node:tls'
import { parse } from 'yaml'
import { renderChart } from '../../../scripts/chart/helm.ts'
import { runTool, startProcess } from '../../support/child-process.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { Opened, settled } from '../../support/opened.ts'
import { writeProperties } from '../../support/properties-file.ts'
import { skipWithout } from '../../support/requirements.ts'
import { nodeOption, PlanSite, WAIT } from '../../support/runbooks/plan-site.ts'
import { type KafkaSite, startKafka } from '../../support/scenarios/site.ts'
import { Credentials } from '../../support/security/credentials.ts'
import { authOf } from '../../support/security/plain-cluster.ts'
import { allow } from '../../support/security/secured-cluster.ts'

const skip = skipWithout('java', 'kcat', 'helm', 'promtool', 'systemd')
const BINARY = '/opt/lockstep/node_modules/.bin/lockstep'
const TLS = '--rest-keystore rest.pem --rest-ca ca.pem'

const opened = new Opened()
let site: PlanSite
let source: KafkaSite
let destination: KafkaSite

before(async () => {
  if (skip !== false) return
  const driver = await opened.add(JavaDriver.start({ version: '4.3.1' }))
  const start = (): Promise<KafkaSite> => startKafka(opened, driver, { security: 'SASL_PLAINTEXT' })
  ;[source, destination] = await settled([start(), start()])
  site = await opened.add(PlanSite.open(destination.cluster))
  for (const [name, user] of [
    ['admin', 'admin'],
    ['old', 'admin'],
    ['peer', 'peer'],
  ] as const)
    await writeProperties(pathOf(`${name}.properties`), javaProperties(authOf(user)))
  const credentials = await opened.add(Credentials.make())
  await copyFile(credentials.file('host.pem'), pathOf('rest.pem'))
  await copyFile(credentials.file('ca.pem'), pathOf('ca.pem'))
  setDefaultCACertificates([await site.read('ca.pem')])
  for (const topic of ['orders', 'spare']) await source.side.createTopic(topic)
})
after(() => opened.close())

const pathOf = (name: string): string => join(site.folder, name)

const plan = (options: string, sourceFile = 'old'): string =>
  `lockstep plan --sample 200ms --topics orders --groups billing --source-bootstrap-server ${source.side.bootstrap} ` +
  `--source-command-config ${sourceFile}.properties ${options}`

const toDestination = (): string =>
  `--destination-bootstrap-server ${destination.side.bootstrap} --destination-command-config admin.properties`

/** Lets systemd verify the unit, and runs its command with its CA, which systemd is not here to do. */
async function startService(t: TestContext, directory: string, instance: string): Promise<void> {
  const unit = (await site.read(`${directory}/lockstep@.service`)).replace(BINARY, pathOf('lockstep'))
  await writeFile(pathOf('lockstep@.service'), unit)
  const verified = await runTool('systemd-analyze', ['verify', pathOf(`lockstep@${instance}.service`)])
  strictEqual(verified.status, 0, verified.stderr)
  doesNotMatch(verified.stdout + verified.stderr, /lockstep@/)
  const command = /^ExecStart=(.*)/m.exec(unit)?.[1]?.replace('%i', instance)
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: /^Environment="NODE_EXTRA_CA_CERTS=(.*)"$/m.exec(unit)?.[1] }
  const node = await startProcess('sh', ['-c', `exec ${command}`], { cwd: '/', env })
  t.after(() => node.stop())
  await eventually(() => match(node.output(), /the node is ready/), { ...WAIT, intervalMs: 10 })
  // The runbook continues at this line, so the node must be able to work at once.
  const { rest } = JSON.parse(/^.*the node is ready.*$/m.exec(node.output())?.[0] ?? '')
  const readiness = await fetch(`${rest}/readyz`)
  strictEqual(readiness.status, 200, await readiness.text())
}

/** The status of a request to the first node, with the address and the credentials of the scrape config. */
async function scraperStatus(directory: string, path: string, method = 'GET'): Promise<number> {
  const [job] = parse(await site.read(`${directory}/scrape.yaml`)).scrape_configs
  const { username, password_file: file } = job.basic_auth ?? {}
  const credentials = file && btoa(`${username}:${(await site.read(`${directory}/${file}`)).trim()}`)
  const response = await fetch(`${job.scheme ?? 'http'}://${job.static_configs[0].targets[0]}${path}`, {
    method,
    headers: credentials ? { authorization: `Basic ${credentials}` } : {},
  })
  await response.arrayBuffer()
  return response.status
}

async function assertReadOnly(directory: string, { cluster }: KafkaSite): Promise<void> {
  await eventually(async () => strictEqual(await scraperStatus(directory, '/metrics'), 200), WAIT)
  for (const resource of ['links/from-source', 'topics/orders'])
    strictEqual(await scraperStatus(directory, `/kafka/v3/clusters/${cluster.clusterId}/${resource}`, 'DELETE'), 401)
}

test('options that cannot work are refused before anything is written', { skip }, async () => {
  for (const [options, problem] of [
    ['--rest-ca ca.pem', /--rest-ca needs --rest-keystore/],
    ['--rest-keystore rest.pem', /--rest-keystore needs --node/],
    ['--node a --rest-keystore rest.pem --rest-ca absent.pem', /cannot read \S+absent\.pem/],
    ['--node a --rest-keystore rest.pem --rest-ca old.properties', /has no certificate/],
    ['--for disaster-recovery --source-node a', /would listen only on loopback/],
    ['--data-directory a,b', /the path of --data-directory must not contain/],
  ] as const) {
    const output = await site.run(`${plan(`--mode standalone --directory refused ${options}`)} || echo "exit $?"`)
    match(output.replace(/\s+/g, ' '), new RegExp(`${problem.source}.*exit 2`))
  }
  ok(!existsSync(pathOf('refused')))
})

test('a standalone node has no authorizer, and its metrics password still opens nothing else', { skip }, async t => {
  const options = `--mode standalone --directory edge ${TLS} ${await nodeOption()}`
  await site.run(`${plan(options, 'peer')} --data-directory volume`)
  // The script plans again, and must pass the options on.
  await site.run('sh edge/grants.sh admin.properties')
  doesNotMatch(await site.read('edge/users'), /metrics/)
  await startService(t, 'edge', 'node')
  strictEqual(await scraperStatus('edge', '/metrics'), 200)
  strictEqual(await scraperStatus('edge', '/kafka/v3/clusters'), 401)
  match(await site.read('edge/RUNBOOK.md'), /^NODE_EXTRA_CA_CERTS=\S+ca\.pem lockstep server.*Follow it at https:/ms)
  match(await site.read('edge/lockstep@.service'), new RegExp(`^ReadWritePaths="${pathOf('volume')}"$`, 'm'))
  ok(existsSync(pathOf('volume/data-1001/meta.properties')))
  await site.run('lockstep link list --context edge/context.json')
})

test('without --node, a standalone node listens only on loopback', { skip }, async () => {
  await site.run(plan('--mode standalone --directory local'))
  deepStrictEqual((await site.read('local/node.properties')).match(/(?<=listeners=).*/g), [
    'PLAINTEXT://127.0.0.1:8091',
    'http://127.0.0.1:8090',
  ])
})

test('a standalone node on a host name admits only the users of the source, and has a way back', { skip }, async t => {
  t.after(() => site.stopNodes())
  const kafka = await startKafka(opened, source.side.driver, { security: 'SASL_PLAINTEXT' })
  await kafka.side.createTopic('orders')
  await kafka.side.produce('orders', { records: [{ value: 'restricted' }] })
  const acls = [...allow('alice', ['TOPIC', 'orders'], 'READ'), ...allow('alice', ['GROUP', 'billing'], 'READ')]
  await kafka.side.call('admin-security', { op: 'create-acls', acls })
  const nodes = `${await nodeOption(1, '--node', hostname())} ${await nodeOption(1, '--source-node', hostname())}`
  const options = `--for disaster-recovery --mode standalone --directory reachable ${nodes}`
  await site.run(plan(options, 'peer').replace(source.side.bootstrap, kafka.side.bootstrap))
  await site.run(site.commandsOf('reachable')[0] ?? '')
  doesNotMatch(await site.read('reachable/RUNBOOK.md'), /Revoke that|--accept CREDENTIALS/)
  const commands = site.cycleOf('reachable')
  for (const command of commands.splice(
    0,
    commands.findIndex(each => each.startsWith('lockstep drill')),
  ))
    await site.perform(command)
  await site.awaitHealthy('reachable', 1)

  const [address = ''] = /(?<=SASL_SSL:\/\/).*/.exec(await site.read('reachable/node.properties')) ?? []
  const asAdmin = `--bootstrap-server ${address} --command-config reachable/standalone-admin.properties`
  const consume = async (...properties: string[]): Promise<string> => {
    const settings = properties.flatMap(each => ['-X', each])
    const args = ['-C', '-b', address, '-t', 'orders', '-o', 'beginning', '-e', '-m', '2', ...settings]
    const { stdout, stderr } = await runTool('kcat', args)
    return stdout + stderr
  }
  const consumeAs = async (user: string): Promise<string> => {
    await site.run(`kafka-configs ${asAdmin} --alter --user ${user} --add-config 'SCRAM-SHA-512=[password=s3cret]'`)
    const tls = ['security.protocol=SASL_SSL', `ssl.ca.location=${pathOf('reachable/tls-ca.pem')}`]
    return await consume(...tls, 'sasl.mechanism=SCRAM-SHA-512', `sasl.username=${user}`, 'sasl.password=s3cret')
  }
  match(await consumeAs('alice'), /^restricted/)
  match(await consumeAs('bob'), /^% ERROR.*authorization failed/)
  match(await consume(), /Failed to query metadata/)
  // The drill and the switchover, which verify both clusters' certificates.
  for (const command of commands.slice(0, 2)) await site.perform(command)
})

test('without a certificate, both directions use generated ones, and Prometheus scrapes the nodes', {
  skip,
}, async t => {
  const nodes = `${await nodeOption(2, '--node', hostname())} ${await nodeOption(1, '--source-node', hostname())}`
  await site.run(plan(`${toDestination()} --for disaster-recovery --mode client --directory pair ${nodes}`))
  setDefaultCACertificates(
    await Promise.all(['', 'pair/tls-', 'pair/failback/tls-'].map(at => site.read(`${at}ca.pem`))),
  )
  for (const file of ['users', 'metrics.password', 'failback/users', 'failback/metrics.password'])
    strictEqual((await stat(pathOf(`pair/${file}`))).mode & 0o777, 0o600, file)
  const contexts = await Promise.all(['pair', 'pair/failback'].map(name => site.read(`${name}/context.json`)))
  deepStrictEqual(
    contexts.map(text => JSON.parse(text)).map(({ name, peer, ca }) => [name, peer, ca]),
    [
      ['destination', 'failback/context.json', pathOf('pair/tls-ca.pem')],
      ['source', '../context.json', pathOf('pair/failback/tls-ca.pem')],
    ],
  )
  const values = await site.read('pair/values.yaml')
  match(JSON.stringify(renderChart({ values: parse(values) })), /rest\.listeners=https:/)
  const helmPassword = await site.run(`echo ${/LOCKSTEP_PASSWORD=(.*)/.exec(values)?.[1]}`)
  strictEqual(helmPassword.trim(), /: (.*)/.exec(await site.read('pair/users'))?.[1])

  await startService(t, 'pair', 'node-1')
  await startService(t, 'pair', 'node-2')
  await site.run('promtool check config pair/scrape.yaml pair/failback/scrape.yaml')
  const [port] = await freePorts(1)
  const prometheus = await startProcess('prometheus', [
    `--config.file=${pathOf('pair/scrape.yaml')}`,
    `--storage.tsdb.path=${pathOf('series')}`,
    `--web.listen-address=127.0.0.1:${port}`,
  ])
  t.after(() => prometheus.stop())
  await startService(t, 'pair/failback', 'node')
  await site.run('lockstep apply -f pair/links.yaml --context pair/context.json')
  await site.run('lockstep apply -f pair/failback/links.yaml --context pair/failback/context.json')
  // A node that does not hold the mirror asks the other one, whose certificate it must trust.
  for (const url of JSON.parse(contexts[0] ?? '').url.split(','))
    await eventually(async () => {
      match(await site.run(`lockstep mirror list --context pair/context.json --url ${url} -o json`), /"HEALTHY"/)
    }, WAIT)
  await assertReadOnly('pair', destination)
  await assertReadOnly('pair/failback', source)
  const query = encodeURIComponent(`sum(up{job="lockstep",cluster="${destination.side.bootstrap}"})`)
  await eventually(async () => {
    match(await (await fetch(`http://127.0.0.1:${port}/api/v1/query?query=${query}`)).text(), /,"2"\]/)
  }, WAIT)
})

test('in joined mode, the metrics password needs no ACL', { skip }, async t => {
  // The nodes of the previous test own the status topic of the destination.
  const joined = await startKafka(opened, source.side.driver, { security: 'SASL_PLAINTEXT' })
  await mkdir(pathOf('joined'))
  await copyFile(join(joined.side.dataDirectory, '../server.properties'), pathOf('joined/broker.properties'))
  const to = toDestination().replace(destination.side.bootstrap, joined.side.bootstrap)
  await site.run(plan(`${to} --mode joined --directory joined --data-directory disk ${TLS} ${await nodeOption()}`))
  await startService(t, 'joined', 'node')
  await site.run('promtool check config joined/scrape.yaml')
  await assertReadOnly('joined', joined)
})

test('the certificate of --rest-keystore serves both directions', { skip }, async () => {
  const options = `--for disaster-recovery --mode client --link own --directory own ${TLS} --node a,b --source-node c`
  await site.run(plan(`${toDestination()} ${options}`).replace('orders', 'spare'))
  for (const directory of ['own', 'own/failback']) {
    strictEqual(JSON.parse(await site.read(`${directory}/context.json`)).ca, pathOf('ca.pem'))
    ok(!existsSync(pathOf(`${directory}/tls-ca.pem`)))
  }
})

test("planning again keeps the passwords, the operator's own files, and edited ones", { skip }, async () => {
  const command = plan(`${toDestination()} --mode client --link other --directory again --force`).replace(
    'orders',
    'spare',
  )
  const secrets = (): Promise<string[]> =>
    Promise.all(['users', 'metrics.password'].map(name => site.read(`again/${name}`)))
  await site.run(command)
  const first = await secrets()
  await appendFile(pathOf('again/lockstep@.service'), '# mine\n')
  await site.run(`${command} --granted-for client`)
  deepStrictEqual(await secrets(), first)
  match(await site.read('again/lockstep@.service'), /# mine/)
})
