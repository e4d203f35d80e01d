/** The files of a plan for disaster recovery. The suite `distribution/plan` follows them on Kafka. */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { appendFile, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import type { Plan } from '../plan.ts'
import type { NodeAddress } from '../plan-request.ts'
import { writePlan } from './plan-directory.ts'
import { openPlace } from './plan-place.ts'

const grantOn = (name: string): object[] => [{ resource: 'TOPIC', name, patternType: 'LITERAL', operations: ['READ'] }]

const nodesOf = (...addresses: string[]): NodeAddress[] =>
  addresses.map(text => ({ host: text.split(':')[0] ?? '', restPort: Number(text.split(':')[1] ?? 8090) }))

const clusterAt = (bootstrapServers: string): object => ({
  access: { bootstrapServers, security: new Map() },
  clusterId: bootstrapServers,
  principal: 'User:link',
  selected: [],
  topics: [],
})

/** It needs every step: both directions lack grants, and two nodes join brokers that hide their secrets. */
async function longestPlan(t: TestContext): Promise<Plan> {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-plan-'))
  t.after(() => rm(directory, { recursive: true }))
  const [nodes, sourceNodes] = [nodesOf('west1', 'west2'), nodesOf('east1')]
  const plan = {
    request: { purpose: 'disaster-recovery', link: 'dr', directory, nodes, sourceNodes, selection: new Map() },
    place: await openPlace(directory),
    source: clusterAt('east:9092'),
    destination: clusterAt('west:9092'),
    choice: { mode: 'joined' },
    applications: { streams: [], connectOffsets: [] },
    estimates: {},
    idBlock: 1000,
    nodes,
    nodeIds: [1001, 1002],
    grants: { source: grantOn('forth'), destination: [] },
    check: { uncopied: ['super.users'], chartProblems: [] },
    findings: [],
  }
  const swapped = {
    ...plan,
    request: { ...plan.request, directory: join(directory, 'failback'), nodes: sourceNodes },
    place: await openPlace(join(directory, 'failback')),
    source: plan.destination,
    destination: plan.source,
    choice: { mode: 'client' },
    nodes: sourceNodes,
  }
  const grants = { source: grantOn('back'), destination: grantOn('back') }
  return { ...plan, failback: { swapped, grants } } as unknown as Plan
}

/** Resolves to a function that reads a file of the plan. */
async function written(plan: Plan): Promise<(name: string) => Promise<string>> {
  await writePlan(plan, (data, comment) => `${comment.replace(/^/gm, '# ')}\n${JSON.stringify(data)}\n`)
  return name => readFile(join(plan.request.directory, name), 'utf8')
}

/** The commands before the removal of Lockstep, without their options and directories. */
const cycleOf = (runbook: string): string[] =>
  [...(runbook.split('## Remove Lockstep')[0] ?? '').matchAll(/^```sh\n(.*?)\n```$/gms)]
    .flatMap(([, text = '']) => text.split(/\n|&&|;/))
    .map(command => command.replace(/\S*lockstep-plan-\w+\//g, '').replace(/ (-|[A-Z]).*/, ''))

test('the whole cycle takes 12 commands in one runbook', async t => {
  const read = await written(await longestPlan(t))
  const commands = cycleOf(await read('RUNBOOK.md'))
  ok(commands.length <= 12, `${commands.length} commands`)
  deepStrictEqual(commands, [
    'sh grants.sh',
    'install',
    ...Array(3).fill('lockstep server'),
    'sh link-both-ways.sh',
    ...['drill', 'switchover', 'switchover', 'failover', 'failback', 'switchover'].map(verb => `lockstep ${verb}`),
  ])
})

const namesIn = async ({ request }: Plan): Promise<string[]> =>
  (await readdir(request.directory, { recursive: true })).filter(name => /grants|links|RUNBOOK|node/.test(name)).sort()

const ONE_FOR_EACH_PURPOSE = [
  'RUNBOOK.md',
  'failback/links.yaml',
  'failback/node.properties',
  'grants.sh',
  'links.yaml',
  'node-1.properties',
  'node-2.properties',
]

test('one script grants both directions, and every file with a link has a half of the bidirectional one', async t => {
  const plan = await longestPlan(t)
  const read = await written({ ...plan, request: { ...plan.request, nodes: [] } })
  deepStrictEqual(await namesIn(plan), ONE_FOR_EACH_PURPOSE)
  const topicsOf = async (name: string): Promise<string[]> => (await read(name)).match(/(?<=--topic )\w+|^exec/gm) ?? []
  deepStrictEqual(await topicsOf('grants.sh'), ['forth', 'back', 'back', 'exec'])
  deepStrictEqual(await topicsOf('uninstall.sh'), ['forth'])
  deepStrictEqual(await topicsOf('failback/uninstall.sh'), ['back', 'back'])
  for (const name of ['links.yaml', 'values.yaml']) match(await read(name), /"east:9092".*"BIDIRECTIONAL"/)
  match(await read('failback/links.yaml'), /"west:9092".*"BIDIRECTIONAL"/)
})

test('the runbook names grants.sh if either direction lacks grants', async t => {
  const plan = await longestPlan(t)
  const none = { source: [], destination: [] }
  const [ofForth, ofBack] = [{ grants: none }, { failback: { ...plan.failback, grants: none } }]
  const firstCommand = async (more: object): Promise<string | undefined> =>
    cycleOf(await (await written({ ...plan, ...more }))('RUNBOOK.md'))[0]
  strictEqual(await firstCommand(ofForth), 'sh grants.sh')
  strictEqual(await firstCommand(ofBack), 'sh grants.sh')
  strictEqual(await firstCommand({ ...ofForth, ...ofBack }), 'install')
})

test('a plan deletes the duplicate files in a directory of release 0.6.0', async t => {
  const plan = await longestPlan(t)
  const read = await written(plan)
  const pathOf = (name: string): string => join(plan.request.directory, name)
  for (const [copy, original] of Object.entries({
    'node.properties': 'node-1.properties',
    'grants-both-ways.sh': 'grants.sh',
    'failback/grants.sh': 'grants.sh',
    'failback/RUNBOOK.md': 'RUNBOOK.md',
    'failback/source-links.yaml': 'failback/links.yaml',
    'failback/destination-links.yaml': 'links.yaml',
  }))
    await writeFile(pathOf(copy), await read(original))
  await appendFile(pathOf('.checksums'), `${'0'.repeat(64)}  node.properties\n`)
  await written(plan)
  deepStrictEqual(await namesIn(plan), ONE_FOR_EACH_PURPOSE)
})

test("a second plan recognizes the source's files, and spares an operator's node.properties", async t => {
  const plan = await longestPlan(t)
  const read = await written(plan)
  const own = `${await read('node-1.properties')}# mine\n`
  await writeFile(join(plan.request.directory, 'node.properties'), own)
  await written(plan)
  strictEqual(await read('node.properties'), own)
})

test('a runbook without a way back says so below its title, and offers no command that needs one', async t => {
  const read = await written({ ...(await longestPlan(t)), failback: undefined })
  for (const name of ['links.yaml', 'values.yaml']) doesNotMatch(await read(name), /bidirectional/i)
  const runbook = await read('RUNBOOK.md')
  match(runbook, /^# .*\n\n\*\*This standby has no failback and no switchover\.\*\*/)
  deepStrictEqual(cycleOf(runbook).slice(-3), ['lockstep apply', 'lockstep drill', 'lockstep failover'])
})
