/** The usual npm commands, without any option, install a working `lockstep`. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { exec } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { after, test } from 'node:test'
import { promisify } from 'node:util'
import { repositoryRoot } from '../../support/cache.ts'
import { startProcess } from '../../support/child-process.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'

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

/** An empty project on a machine with its own folder for global packages. */
function machine(name: string) {
  const cwd = join(folder, name)
  mkdirSync(cwd)
  writeFileSync(join(cwd, 'package.json'), '{}')
  const prefix = join(cwd, 'global')
  const bins = [join(cwd, 'node_modules/.bin'), join(prefix, 'bin')]
  const env = { ...userEnv, npm_config_prefix: prefix, PATH: [...bins, userEnv['PATH']].join(delimiter) }
  const sh = async (command: string) => (await promisify(exec)(command, { cwd, env, maxBuffer: 2 ** 26 })).stdout
  return { cwd, prefix, env, sh }
}

async function mirrorsAndServesWebUi({ cwd, env, sh }: ReturnType<typeof machine>) {
  match(await sh('lockstep demo --once'), /200.000 records/)
  const [kafka, rest] = await freePorts(2)
  const url = `http://127.0.0.1:${rest}`
  const args = ['server', '--set', `listeners=PLAINTEXT://127.0.0.1:${kafka}`, '--set', `rest.listeners=${url}`]
  const node = await startProcess((await sh('command -v lockstep')).trim(), args, { cwd, env })
  try {
    await eventually(async () => equal((await fetch(`${url}/readyz`)).status, 200, node.output()))
    const script = /src="\.\/(assets\/[^"]+\.js)"/.exec(await (await fetch(url)).text())?.[1]
    equal((await fetch(`${url}/${script}`)).status, 200)
  } finally {
    await node.stop(30_000)
  }
  match(node.output(), /"msg":"stopped"/)
}

const GIT_URL = `'git+file://${repositoryRoot}'`

test("the README's global install, in a fresh clone", { skip }, async () => {
  const user = machine('from-clone')
  const [install] = /^npm install --global .*/m.exec(readFileSync(join(repositoryRoot, 'README.md'), 'utf8')) ?? []
  ok(install)
  await user.sh(`git clone --quiet '${repositoryRoot}' clone && cd clone && ${install}`)
  await user.sh('rm -rf clone')
  await mirrorsAndServesWebUi(user)
})

test('npm install from git', { skip }, async () => {
  const user = machine('from-git')
  await user.sh(`npm install ${GIT_URL}`)
  await mirrorsAndServesWebUi(user)
})

// npm links a global package from git to its temporary clone, which it then deletes.
test('a global install from git leaves no broken link, and names a command that works', { skip }, async () => {
  const user = machine('global-from-git')
  let remedy = ''
  await rejects(user.sh(`npm install --global ${GIT_URL}`), ({ stderr }: { stderr: string }) => {
    remedy = /Pack the URL first: (.*)/.exec(stderr)?.[1] ?? ''
    return remedy !== ''
  })
  const modules = join(user.prefix, 'lib/node_modules')
  deepEqual(existsSync(modules) ? readdirSync(modules) : [], [])
  await user.sh(remedy.replace('URL', GIT_URL))
  await mirrorsAndServesWebUi(user)
})
