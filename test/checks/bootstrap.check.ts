/** The start of a clone: what it refuses before it touches anything. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'

it('refuses to install through a link, which would empty the folder behind it', t => {
  const clone = mkdtempSync(join(tmpdir(), 'lockstep-clone-'))
  t.after(() => rmSync(clone, { recursive: true }))
  const elsewhere = join(clone, 'elsewhere')
  mkdirSync(join(clone, 'scripts'))
  mkdirSync(elsewhere)
  writeFileSync(join(elsewhere, 'of-others'), '')
  symlinkSync(elsewhere, join(clone, 'node_modules'))
  for (const file of ['scripts/bootstrap.mjs', 'package.json', 'package-lock.json']) cpSync(file, join(clone, file))

  const result = spawnSync(process.execPath, [join(clone, 'scripts', 'bootstrap.mjs'), 'check'], { encoding: 'utf8' })

  assert.equal(result.status, 1)
  assert.match(result.stderr, /node_modules is a symbolic link .* remove the link and run again/)
  assert.deepEqual(readdirSync(elsewhere), ['of-others'])
})

it('an older Node gets one error with the remedy, from a clone and from each binary', () => {
  const minimum = JSON.parse(readFileSync('package.json', 'utf8')).engines.node.replace('>=', '')
  const binaries = ['lockstep', 'kafka-mirrors', 'kafka-cluster-links'].map(name => [`src/bin/${name}.ts`])
  for (const version of ['24.99.0', '26.9.0'])
    for (const command of [['scripts/bootstrap.mjs', 'cli'], ...binaries]) {
      const older = `Object.defineProperty(process.versions, 'node', { value: '${version}' })`
      const args = ['--import', `data:text/javascript,${encodeURIComponent(older)}`, ...command, '--version']
      const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
      assert.deepEqual(
        [status, stdout, stderr],
        [1, '', `Error: Lockstep needs Node ${minimum} or newer, but this is Node ${version}. Upgrade Node.\n`],
      )
    }
})
