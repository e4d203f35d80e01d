/** The advice for a missing optional package fits the kind of installation. */
import { equal } from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { installCommand } from './optional-package.ts'

test('the command names the clone, the global prefix or the project', t => {
  const prefix = mkdtempSync(join(tmpdir(), 'lockstep-prefix-'))
  t.after(() => rmSync(prefix, { recursive: true }))
  const root = join(prefix, 'lib/node_modules/lockstep')
  mkdirSync(root, { recursive: true })
  writeFileSync(join(root, 'package.json'), '{"peerDependencies":{"koffi":"^3.3.6"}}')
  equal(installCommand('koffi', '/my clone'), "npm ci --include=dev --prefix '/my clone'")
  equal(installCommand('koffi', root), `npm install --global --prefix ${prefix} koffi@3`)
  writeFileSync(join(prefix, 'lib/package.json'), '{}')
  equal(installCommand('koffi', root), `npm install --prefix ${prefix}/lib koffi@3`)
})
