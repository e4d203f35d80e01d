/** A plan replaces and deletes only what a plan has written. */
import { deepStrictEqual, rejects, strictEqual } from 'node:assert/strict'
import { mkdtemp, readdir, readFile, rm, symlink, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import type { Plan } from '../plan.ts'
import { earlierFiles } from './earlier-files.ts'
import { uninstallScript } from './grant-script.ts'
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
