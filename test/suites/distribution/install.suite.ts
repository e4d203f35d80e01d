/** The usual npm commands, without any option, install a working `lockstep` on a machine with an older Node. */

import { equal, match } from 'node:assert/strict'
import { exec } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { after, test } from 'node:test'
import { promisify } from 'node:util'
import { repositoryRoot } from '../../support/cache.ts'
import { startProcess } from '../../support/child-process.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { olderNode } from '../../support/older-node.ts'

const skip = !existsSync(join(repositoryRoot, '.git')) && 'installing from git needs a git checkout'
const folder = mkdtempSync(join(tmpdir(), 'lockstep-install-'))
after(() => rmSync(folder, { recursive: true, force: true }))

const userEnv: NodeJS.ProcessEnv = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(npm_|LOCKSTEP_|NODE_TEST)/.test(name))),
  XDG_CACHE_HOME: join(folder, 'cache'),
  // npm's default is to wait five minutes for a stalled response.
  npm_config_fetch_timeout: '30000',
  npm_config_fetch_retries: '5',
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
}

/** An empty project on a machine whose own Node has that major version. */
async function machine(major: number) {
  const cwd = join(folder, `node-${major}`)
  mkdirSync(cwd)
  writeFileSync(join(cwd, 'package.json'), '{}')
  const bins = [await olderNode(major), join(cwd, 'node_modules/.bin')]
  const env = { ...userEnv, PATH: [...bins, userEnv['PATH']].join(delimiter) }
  const sh = async (command: string) => (await promisify(exec)(command, { cwd, env })).stdout
  match(await sh('node --version'), new RegExp(`^v${major}\\.`))
  return { cwd, env, sh }
}

async function mirrorsAndServesWebUi({ cwd, env, sh }: Awaited<ReturnType<typeof machine>>) {
  match(await sh('lockstep demo --once'), /200.000 records/)
  const [kafka, rest] = await freePorts(2)
  const url = `http://127.0.0.1:${rest}`
  const args = ['server', '--set', `listeners=PLAINTEXT://127.0.0.1:${kafka}`, '--set', `rest.listeners=${url}`]
  const node = await startProcess(join(cwd, 'node_modules/.bin/lockstep'), args, { cwd, env })
  try {
    await eventually(async () => equal((await fetch(`${url}/readyz`)).status, 200, node.output()))
    const script = /src="\.\/(assets\/[^"]+\.js)"/.exec(await (await fetch(url)).text())?.[1]
    equal((await fetch(`${url}/${script}`)).status, 200)
  } finally {
    await node.stop(30_000)
  }
  match(node.output(), /"msg":"stopped"/)
}

test('npm pack in a fresh clone, then npm install, on Node 24', { skip }, async () => {
  const user = await machine(24)
  await user.sh(`git clone --quiet '${repositoryRoot}' ../clone && cd ../clone && npm pack`)
  await user.sh('npm install ../clone/lockstep-*.tgz && rm -rf ../clone')
  await mirrorsAndServesWebUi(user)
})

test('npm install from git, on Node 20', { skip }, async () => {
  const user = await machine(20)
  await user.sh(`npm install 'git+file://${repositoryRoot}'`)
  await mirrorsAndServesWebUi(user)
})
