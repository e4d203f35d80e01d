/**
 * The package as it would be published: packed and installed as docs/production.md says, into an empty folder, and
 * used from there alone.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { repositoryRoot } from '../../support/cache.ts'
import { type RunningProcess, runTool, startProcess } from '../../support/child-process.ts'
import { blocksOf } from '../../support/documents/command-blocks.ts'
import { DocumentShell } from '../../support/documents/document-shell.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { installedPackage } from '../../support/installed-package.ts'
import { writeProperties } from '../../support/properties-file.ts'

const folder = mkdtempSync(join(tmpdir(), 'lockstep-package-'))
const { root: unpacked, project, env } = await installedPackage({ fromCheckout: false })
const binary = join(project, 'node_modules/.bin/lockstep')
const manifest = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8'))

const lockstep = (args: readonly string[], more: NodeJS.ProcessEnv = {}) =>
  runTool(binary, args, { env: { ...env, ...more } })

after(() => rmSync(folder, { recursive: true, force: true }))

test('the example configuration of the manual can be used', async t => {
  const [configure, ...more] = blocksOf('docs/reference/running-a-node.md').filter(({ flags }) =>
    flags.includes('package'),
  )
  ok(configure)
  deepEqual(more, [])
  const shell = await DocumentShell.open(folder, env)
  t.after(() => shell.close())
  const commands = configure.text
    .replaceAll('/etc/lockstep', join(folder, 'etc'))
    .replace('--check', `--check --set log.dirs=${join(folder, 'data')}`)
  const text = `cd '${unpacked}'\n${commands}`
  const { failed, output } = await shell.run({ ...configure, text })
  equal(failed, '', output)
  match(output, /^The configuration is valid\.$/m)
})

test('the package holds the emitted product, its licence and its documents, and no test', () => {
  deepEqual(readdirSync(unpacked).sort(), [
    'CHANGELOG.md',
    'LICENSE',
    'README.md',
    'deploy',
    'dist',
    'docs',
    'package.json',
  ])
  const files = readdirSync(join(unpacked, 'dist'), { recursive: true, encoding: 'utf8' })
  ok(files.includes(join('bin', 'lockstep.js')))
  deepEqual(
    files.filter(file => /\.test\.|\.suite\.|\/fakes\/|(?<!\.d)\.ts$/.test(file)),
    [],
  )
})

test('its binary tells its version with the commit, and the same commands as the sources', async () => {
  match(readFileSync(join(unpacked, 'dist/bin/lockstep.js'), 'utf8'), /^#!\/usr\/bin\/env node\n/)
  const commit = execFileSync('git', ['rev-parse', 'HEAD'], { cwd: repositoryRoot }).toString().slice(0, 12)
  const message = `lockstep ${manifest.version} (commit ${commit}, Node ${process.versions.node})\n`
  const { stdout, stderr } = await lockstep(['--version'])
  equal(stdout, message, stderr)
  const source = join(repositoryRoot, 'src/bin/lockstep.ts')
  const ofSources = (argument: string) => {
    const message = spawnSync(process.execPath, [source, argument], { env, encoding: 'utf8' })
    equal(message.status, 0, message.stderr)
    return message.stdout
  }
  equal(ofSources('--version'), message)
  equal((await lockstep(['--help'])).stdout, ofSources('--help'))
})

test('an older Node reports the cause and the remedy', async () => {
  const older = "Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '26.9.0' } })"
  const { status, stderr } = await runTool(
    process.execPath,
    ['--import', `data:text/javascript,${encodeURIComponent(older)}`, join(unpacked, 'dist/bin/lockstep.js'), 'top'],
    { env },
  )
  equal(status, 1)
  match(stderr, /^Error: Lockstep needs Node 26\.\d+ or newer, but this is Node 26\.9\.0\. Upgrade Node\.\n$/)
})

/** A node of the package; resolves when it is ready. */
async function startNode(name: string): Promise<{ kafka: string; url: string; node: RunningProcess }> {
  const [kafka, rest] = await freePorts(2)
  const config = join(folder, `${name}.properties`)
  const properties = {
    'node.id': '1',
    listeners: `PLAINTEXT://127.0.0.1:${kafka}`,
    'rest.listeners': `http://127.0.0.1:${rest}`,
    'log.dirs': join(folder, name),
  }
  await writeProperties(config, properties)
  const checked = await lockstep(['server', '--check', '--config', config])
  deepEqual([checked.status, checked.stdout], [0, 'The configuration is valid.\n'], checked.stderr)
  const url = `http://127.0.0.1:${rest}`
  const node = await startProcess(binary, ['server', '--config', config], { env })
  await eventually(async () => equal((await fetch(`${url}/readyz`)).status, 200, node.output()))
  return { kafka: `127.0.0.1:${kafka}`, url, node }
}

test('it runs two nodes, and its command line makes a topic, a link and a mirror on them', async () => {
  const west = await startNode('west')
  const east = await startNode('east')
  const run = async (url: string, ...args: string[]) => {
    const { status, stdout, stderr } = await lockstep(args, { LOCKSTEP_URL: url })
    equal(status, 0, `${args.join(' ')}: ${stdout}${stderr}`)
    return stdout
  }
  try {
    equal(await run(west.url, 'topic', 'create', 'orders', '--partitions', '2'), 'Created topic "orders".\n')
    match(
      await run(east.url, 'link', 'create', 'west', '--source-bootstrap-server', west.kafka),
      /^Created cluster link "west" with configs:\n/,
    )
    equal(await run(east.url, 'mirror', 'create', 'orders', '--link', 'west'), 'Created mirror topic "orders".\n')
    await eventually(async () => {
      const [mirror] = JSON.parse(await run(east.url, 'mirror', 'list', '-o', 'json'))
      deepEqual([mirror.mirror_status, mirror.max_per_partition_mirror_lag], ['ACTIVE', 0])
    })
    const page = await fetch(`${east.url}/`)
    equal(page.status, 200)
    const script = /src="\.\/(assets\/[^"]+\.js)"/.exec(await page.text())?.[1]
    equal((await fetch(`${east.url}/${script}`)).status, 200)
  } finally {
    await Promise.all([west.node.stop(30_000), east.node.stop(30_000)])
  }
  for (const { node } of [west, east]) match(node.output(), /"msg":"stopped"/)
})

test('its demo balances the books after the loss of the source', async () => {
  const { status, stdout, stderr } = await lockstep(['demo', '--exactly-once'])
  equal(status, 0, stderr)
  match(stdout, /^Without a set: .*\nWith the set: +([1-9][\d,]*) debits (\S+) \1 credits \2 0 transfers split\n/)
})

test('its demo runs two producers through a cutover', async () => {
  const { status, stdout, stderr } = await lockstep(['demo', '--cutover'])
  equal(status, 0, stderr)
  match(stderr, /directly to the source: [1-9].*Forwarded: [1-9].*No direct write for at least/s)
  match(stdout, /^[\d,]+ records, no producer error, .*: east has every record once and in order\n$/)
})
