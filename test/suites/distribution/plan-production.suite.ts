/**
 * The files of `lockstep plan` in production, without an edit: the nodes start as their unit says, serve REST with TLS,
 * and Prometheus scrapes them as a user that can change nothing.
 */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { appendFile, copyFile, mkdir, stat, writeFile } from 'node:fs/promises'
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

const skip = skipWithout('java', 'helm', 'promtool', 'systemd')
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
  match(await site.read('edge/RUNBOOK.md'), /export NODE_EXTRA_CA_CERTS=\S+ca\.pem.*Follow it at https:/s)
  match(await site.read('edge/lockstep@.service'), new RegExp(`^ReadWritePaths="${pathOf('volume')}"$`, 'm'))
  ok(existsSync(pathOf('volume/data-1001/meta.properties')))
  await site.run('lockstep link list --context edge/context.json')
})

test('in client mode, both directions use TLS, and Prometheus scrapes the nodes', { skip }, async t => {
  const nodes = `${await nodeOption(2)} ${await nodeOption(1, '--source-node')}`
  await site.run(plan(`${toDestination()} --for disaster-recovery --mode client --directory pair ${TLS} ${nodes}`))
  for (const file of ['users', 'metrics.password', 'failback/users', 'failback/metrics.password'])
    strictEqual((await stat(pathOf(`pair/${file}`))).mode & 0o777, 0o600, file)
  const contexts = await Promise.all(['pair', 'pair/failback'].map(name => site.read(`${name}/context.json`)))
  deepStrictEqual(
    contexts.map(text => JSON.parse(text)).map(({ name, peer, ca }) => [name, peer, ca]),
    [
      ['destination', 'failback/context.json', pathOf('ca.pem')],
      ['source', '../context.json', pathOf('ca.pem')],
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
  await site.run('lockstep apply -f pair/failback/destination-links.yaml --context pair/context.json')
  await site.run('lockstep apply -f pair/failback/source-links.yaml --context pair/failback/context.json')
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

test("planning again keeps the passwords, the operator's own files, and edited ones", { skip }, async () => {
  const command = plan(`${toDestination()} --mode client --link other --directory again --force`).replace(
    'orders',
    'spare',
  )
  const secrets = (): Promise<string[]> =>
    Promise.all(['users', 'metrics.password'].map(name => site.read(`again/${name}`)))
  await mkdir(pathOf('again'))
  await writeFile(pathOf('again/scrape.yaml'), 'mine')
  await site.run(command)
  const first = await secrets()
  await appendFile(pathOf('again/lockstep@.service'), '# mine\n')
  await site.run(`${command} --granted-for client`)
  deepStrictEqual(await secrets(), first)
  match(await site.read('again/lockstep@.service'), /# mine/)
  strictEqual(await site.read('again/scrape.yaml'), 'mine')
})
