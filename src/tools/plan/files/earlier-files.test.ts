/** A plan replaces and deletes only what a plan has written. */
import { deepStrictEqual, rejects, strictEqual } from 'node:assert/strict'
import { mkdtemp, readdir, readFile, rm, symlink, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import type { Plan } from '../plan.ts'
import { earlierFiles, earlierNodes } from './earlier-files.ts'
import { keepingEdits } from './edited-files.ts'
import { uninstallScript } from './grant-script.ts'
import { nodeFiles } from './node-files.ts'
import { replaceFiles } from './plan-directory.ts'

const REVOCATION = '"$tool" --command-config "$SOURCE_ADMIN_FILE" --remove --force --topic orders\n'

/** Shortened files of release 0.4.0. */
const RELEASED = {
  'RUNBOOK.md':
    '# Migration from a:1 to b:1\n\nRun the commands in the directory in which you ran `lockstep plan`.\n\n' +
    'lockstep server --config ./plan/node.properties\nlockstep apply --context ./plan/context.json\n',
  'context.json': `{\n  "url": "http://h:1",\n  "password": "\${file:/plan/users:lockstep-1}",\n  "user": "lockstep-1"\n}\n`,
  'grants.sh': '#!/bin/sh\n# A grant does not override a DENY. uninstall.sh revokes these grants.\nset -e\n',
  'links.yaml': '# For lockstep apply (docs/automation.md).\n\nlinks: []\n',
  'node.properties': 'node.id=1001\nrest.users=/plan/users\nlockstep.secret.key.file=/plan/secret.key\n',
  'uninstall.sh': `#!/bin/sh\nset -e\n# The grants that this plan and earlier ones have proposed.\n${REVOCATION}`,
  'values.yaml':
    '# Values for deploy/helm/lockstep. Set image.repository, and create these Secrets first (docs/kubernetes.md):\n',
}

async function directoryWith(t: TestContext, files: Record<string, string | Buffer>): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-plan-'))
  t.after(() => rm(directory, { recursive: true }))
  for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text)
  return directory
}

const replace = async (directory: string, ...names: string[]): Promise<void> =>
  replaceFiles(directory, await earlierFiles(directory), new Map(names.map(name => [name, 'new'])))

test('the files of a released plan are replaced or deleted, but not a copy for another node', async t => {
  const directory = await directoryWith(t, { ...RELEASED, 'node-2.properties': RELEASED['node.properties'] })
  await replace(directory, 'RUNBOOK.md')
  deepStrictEqual((await readdir(directory)).sort(), ['RUNBOOK.md', 'node-2.properties'])
  strictEqual(await readFile(join(directory, 'RUNBOOK.md'), 'utf8'), 'new')
})

test("another file with the name of a plan's is neither deleted nor overwritten", async t => {
  for (const name of Object.keys(RELEASED)) {
    const directory = await directoryWith(t, { ...RELEASED, [name]: 'mine' })
    await rejects(replace(directory, name), new RegExp(`did not write.*${name}`))
    strictEqual((await readdir(directory)).length, 7)
    await replace(directory)
    strictEqual(await readFile(join(directory, name), 'utf8'), 'mine')
  }
})

/** Writes the files of two nodes. Resolves to their names. */
async function planTwoNodes(directory: string): Promise<string[]> {
  const nodes = [8090, 8190].map(restPort => ({ host: '127.0.0.1', restPort }))
  const plan = {
    nodes,
    nodeIds: [1001, 1002],
    request: { nodes: [] },
    place: { directory },
    source: { access: { security: new Map() } },
  } as unknown as Plan
  const earlier = await earlierFiles(directory)
  const runbook = RELEASED['RUNBOOK.md'].replace('node.properties', 'node-1.properties ./plan/node-2.properties')
  const planned = nodeFiles(plan).set('RUNBOOK.md', runbook)
  await replaceFiles(directory, earlier, keepingEdits(planned, new Map()).files)
  return (await readdir(directory)).filter(name => name.startsWith('node')).sort()
}

// Release 0.6.0 wrote node.properties as a copy of node-1.properties.
test('a node with two files counts as one node, and keeps one file', async t => {
  const directory = await directoryWith(t, {
    ...RELEASED,
    'RUNBOOK.md': `${RELEASED['RUNBOOK.md']}./plan/node-1.properties\n`,
    'node-1.properties': RELEASED['node.properties'],
  })
  deepStrictEqual(
    earlierNodes(await earlierFiles(directory)).map(({ id }) => id),
    [1001],
  )
  deepStrictEqual(await planTwoNodes(directory), ['node-1.properties', 'node-2.properties'])
})

test("an operator's own node.properties beside the numbered files stays, and stops no plan", async t => {
  const directory = await directoryWith(t, { 'node.properties': RELEASED['node.properties'] })
  await planTwoNodes(directory)
  await planTwoNodes(directory)
  strictEqual(await readFile(join(directory, 'node.properties'), 'utf8'), RELEASED['node.properties'])
})

test('a plan does not write through a symbolic link', async t => {
  const directory = await directoryWith(t, { shared: RELEASED['links.yaml'] })
  await symlink('shared', join(directory, 'links.yaml'))
  await rejects(replace(directory, 'links.yaml'), /did not write.*links\.yaml/)
})

test('an uninstall.sh that cannot be read is an error', async t => {
  const directory = await directoryWith(t, RELEASED)
  // Permissions would not stop root.
  await truncate(join(directory, 'uninstall.sh'), 5 * 2 ** 20)
  await rejects(earlierFiles(directory), /cannot read .*uninstall\.sh.*Make it readable/)
})

test('the revocations survive an editor', async t => {
  const text = RELEASED['uninstall.sh']
  const plan = { grants: { source: [], destination: [] } } as unknown as Plan
  const saved = [text.replaceAll('\n', ' \r\n'), text.trimEnd(), Buffer.from(`\uFEFF${text}`, 'utf16le')]
  for (const each of saved) {
    const { ofPlan } = await earlierFiles(await directoryWith(t, { 'uninstall.sh': each }))
    strictEqual(uninstallScript(plan, ofPlan.get('uninstall.sh') ?? '')?.text.endsWith(`.\n${REVOCATION}`), true)
  }
})
