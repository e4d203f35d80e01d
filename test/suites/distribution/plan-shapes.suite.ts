/**
 * The files of `lockstep plan` start nodes without an edit, in joined and in client mode. The version matrix runs this
 * for each version, shape and security of the destination.
 */
import { deepStrictEqual, doesNotMatch, match, strictEqual } from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { parse } from 'yaml'
import { renderChart } from '../../../scripts/chart/helm.ts'
import { javaProperties } from '../../support/clients/client-security.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { sourceVersion } from '../../support/kafka/jars.ts'
import { Opened } from '../../support/opened.ts'
import { writeProperties } from '../../support/properties-file.ts'
import { skipWithout } from '../../support/requirements.ts'
import { nodeOption, PlanSite } from '../../support/runbooks/plan-site.ts'
import { chosenDestination, startCluster } from '../../support/scenarios/destination.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { secureDestination } from '../../support/security/secured-destination.ts'

const skip = skipWithout('java', 'helm')
const shape = chosenDestination() ?? { version: '4.4.0' }

const opened = new Opened()
let site: PlanSite
let clusters: string
let there: TopicSide
let here: TopicSide

before(async () => {
  if (skip !== false) return
  const { security = 'PLAINTEXT' } = shape
  const secured = security === 'PLAINTEXT' ? undefined : await opened.add(secureDestination(security))
  const [source, destination, java] = await opened.all([
    KafkaCluster.start({ version: sourceVersion() }),
    startCluster(shape, secured, {}),
    JavaDriver.start({ version: '4.3.1' }),
  ] as const)
  site = await opened.add(PlanSite.open(destination))
  const client = Object.entries(javaProperties(secured?.auth)).map(([name, value]) => [
    name,
    value.replaceAll('\n', '\\n'),
  ])
  await writeProperties(join(site.folder, 'admin.properties'), Object.fromEntries(client))
  clusters =
    `--source-bootstrap-server ${source.bootstrap} --destination-bootstrap-server ${destination.bootstrap} ` +
    '--destination-command-config admin.properties --sample 200ms'
  there = new TopicSide(java, { bootstrap: source.bootstrap, dataDirectory: '' })
  here = new TopicSide(java, { bootstrap: destination.bootstrap, dataDirectory: '', auth: secured?.auth })
  const topics = ['joined', 'client'].map(name => ({ name, partitions: 1, replicationFactor: 1 }))
  await eventually(() => there.call('create-topics', { topics }))
  for (const { name } of topics) await there.produce(name, { generate: { count: 30 } })
  await eventually(() => here.call('create-topics', { topics: [{ name: 'own', partitions: 1, replicationFactor: 2 }] }))
})
after(() => opened.close())

const RUNS = [
  {
    mode: 'joined',
    nodes: 2,
    sourceNodes: 1,
    options: `--for disaster-recovery ${await nodeOption(1, '--source-node')}`,
  },
  { mode: 'client', nodes: 1, sourceNodes: 0, options: '--for migration' },
]

for (const { mode, nodes, sourceNodes, options } of RUNS)
  test(`the runbook for ${mode} mode runs to its last step`, { skip }, async t => {
    t.after(() => site.stopNodes())
    const plan = `lockstep plan ${clusters} ${options} --topics ${mode} --directory ${mode} ${await nodeOption(nodes)}`
    const report = await site.run(plan)
    match(report, new RegExp(`^Mode +${mode}\\..*^Nodes +${nodes},`, 'ms'))
    if (mode === 'joined') {
      match(report, /kminion/)
      strictEqual(/message\s+formats/.test(report), shape.version.startsWith('3.'))
    }
    match(JSON.stringify(renderChart({ values: parse(await site.read(`${mode}/values.yaml`)) })), /StatefulSet/)
    // The applications' access is the subject of the suite `plan`.
    const commands = site.commandsOf(mode).filter(command => !command.startsWith('kafka-acls'))
    strictEqual(commands.filter(command => /^lockstep server \S+ \S+$/.test(command)).length, nodes + sourceNodes)
    match(commands.at(-1) ?? '', /uninstall/)
    for (const command of commands) {
      if (/^lockstep server \S+ \S+\/node(-1)?\.properties$/.test(command)) await site.run(`${command} --check`)
      await site.perform(
        command
          .replace(/^lockstep cutover.*/, '$& --allow-lockout')
          // The source keeps running, so the operator must choose.
          .replace(/^lockstep failback.*/, '$& --standby source')
          .replace(/^lockstep (drill|switchover).*/, '$& --accept LOCKOUT,ACCESS_UNKNOWN'),
      )
      if (!/^lockstep apply|link-both-ways/.test(command)) continue
      await site.awaitHealthy(mode, 1)
      // A plan beside its running link neither fails nor moves to another mode.
      match(await site.run(`${plan} --force`), new RegExp(`^Mode +${mode}\\..*may\\s+be\\s+mirrors`, 'ms'))
    }
    deepStrictEqual((await here.consume(mode))[0]?.records, (await there.consume(mode))[0]?.records)
    await here.produce(mode, { records: [{ value: 'new' }] })
    const again = await site.run(`${commands.at(-1)} --dry-run`)
    match(again, /nothing of Lockstep to remove/)
    doesNotMatch(again, /Warning/)
  })
