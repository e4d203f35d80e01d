/** The files of a plan for disaster recovery. The suite `distribution/plan` follows them on Kafka. */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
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
    'sh grants-both-ways.sh',
    'install',
    ...Array(3).fill('lockstep server'),
    'sh link-both-ways.sh',
    ...['drill', 'switchover', 'switchover', 'failover', 'failback', 'switchover'].map(verb => `lockstep ${verb}`),
  ])
  deepStrictEqual(cycleOf(await read('failback/RUNBOOK.md')), [])
})

test('the files of release 0.5.0 keep their grants and their links', async t => {
  const read = await written(await longestPlan(t))
  const granted = async (name: string): Promise<string[]> => (await read(name)).match(/(?<=--topic )\w+|^exec/gm) ?? []
  deepStrictEqual(await granted('grants.sh'), ['forth', 'exec'])
  deepStrictEqual(await granted('failback/grants.sh'), ['back', 'back'])
  deepStrictEqual(await granted('grants-both-ways.sh'), ['forth', 'back', 'back', 'exec'])
  for (const name of ['links.yaml', 'values.yaml']) {
    doesNotMatch(await read(name), /BIDIRECTIONAL/)
    match(await read(name), /^# The link in this file is one-way/m)
  }
})

test('the runbook names the script of the only direction that lacks grants', async t => {
  const plan = await longestPlan(t)
  const none = { source: [], destination: [] }
  const runbookOf = async (more: object): Promise<string> => (await written({ ...plan, ...more }))('RUNBOOK.md')
  const ofBack = await runbookOf({ grants: none })
  strictEqual(cycleOf(ofBack)[0], 'sh failback/grants.sh')
  doesNotMatch(ofBack, /plans again/)
  strictEqual(cycleOf(await runbookOf({ failback: { ...plan.failback, grants: none } }))[0], 'sh grants.sh')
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
  const runbook = await (await written({ ...(await longestPlan(t)), failback: undefined }))('RUNBOOK.md')
  match(runbook, /^# .*\n\n\*\*This standby has no failback and no switchover\.\*\*/)
  deepStrictEqual(cycleOf(runbook).slice(-3), ['lockstep apply', 'lockstep drill', 'lockstep failover'])
})
