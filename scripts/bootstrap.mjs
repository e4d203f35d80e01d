// Installs a fresh clone's dependencies and runs one of the project's entry points; called by npm scripts and ./lockstep.
// Plain JavaScript, so that a Node which cannot read TypeScript still reports that it is too old.

import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, lstatSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

const startedMs = Date.now()
const root = dirname(dirname(fileURLToPath(import.meta.url)))
const cache = join(root, '.cache')

/** Entry points by name: the script to run and the arguments that go before the user's own. */
const ENTRY_POINTS = {
  cli: ['src/bin/lockstep.ts'],
  demo: ['src/bin/lockstep.ts', 'demo'],
  test: ['scripts/test.ts'],
  check: ['scripts/test.ts', '--only=check'],
  script: [],
}
const LOCK_STALE_MS = 600_000
/** Settings of an outer npm run would redirect the inner one. Those that say how to reach the registry still apply. */
const OUTER_NPM = /^npm_(package_|lifecycle_|config_(?!(registry|userconfig|cache|cafile|(https_|no)?proxy)$))/i

const [entryName, ...userArguments] = process.argv.slice(2)
// The demo with an Apache Kafka cluster is of a clone only: it is made of what the suites are made of.
const usesKafka = entryName === 'demo' && ['--join', '--client'].some(flag => userArguments.includes(flag))
const entry = usesKafka ? ['scripts/kafka-demo.ts'] : ENTRY_POINTS[entryName]

try {
  if (!entry)
    throw new Error(`unknown entry point "${entryName}": expected one of ${Object.keys(ENTRY_POINTS).join(', ')}`)
  requireSupportedNode()
  refuseGlobalInstallFromGit()
  withLock(() => {
    installDependencies()
    if (servesUi()) buildUi()
  })
} catch (error) {
  process.stderr.write(`Error: ${error.message}\n`)
  process.exit(1)
}

const [script, ...args] = [...entry, ...userArguments]
process.env.LOCKSTEP_BOOTSTRAP_MS = String(Date.now() - startedMs)
process.argv = [process.execPath, join(root, script), ...args]
await import(pathToFileURL(join(root, script)).href)

/** The installed package makes the same check in src/bin/launch.ts. */
function requireSupportedNode() {
  const minimum = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).engines.node.replace('>=', '')
  if (process.versions.node.localeCompare(minimum, 'en', { numeric: true }) < 0)
    throw new Error(`Lockstep needs Node ${minimum} or newer, but this is Node ${process.versions.node}. Upgrade Node.`)
}

/**
 * npm prepares a git URL with an inner `npm install` in a temporary clone. That install inherits `--global`, and
 * replaces the outer install's folder with a link to the clone. The outer install then writes into the clone while
 * `npm ci` empties it, and npm finally deletes the clone. Only a failure here makes npm restore the folder.
 */
function refuseGlobalInstallFromGit() {
  const { _PACOTE_NO_PREPARE_: preparing, npm_config_global, npm_config_location } = process.env
  if (preparing && (npm_config_global === 'true' || npm_config_location === 'global'))
    throw new Error(
      'npm cannot install Lockstep globally from a git URL, because it would link the command to a temporary clone. ' +
        'Pack the URL first: npm install --global "./$(npm pack --silent URL | tail -n 1)"',
    )
}

/** Installs the product's locked dependencies unless exactly these are installed already. */
function installDependencies() {
  const hash = createHash('sha256')
    .update(readFileSync(join(root, 'package-lock.json')))
    .digest('hex')
  // npm ci empties the folder, so only the stamp of the last install exists.
  const stamp = join(root, 'node_modules', `.lockstep-installed-${hash.slice(0, 16)}`)
  if (existsSync(stamp)) return
  // npm ci empties what a link points to, which others may be using.
  if (lstatSync(dirname(stamp), { throwIfNoEntry: false })?.isSymbolicLink())
    throw new Error(
      `${dirname(stamp)} is a symbolic link to dependencies that do not match this package-lock.json: remove the link and run again`,
    )
  process.stderr.write('lockstep: installing dependencies ...\n')
  npmCi()
  writeFileSync(stamp, '')
}

function npmCi() {
  const cli = process.env.npm_execpath
  const [command, ...prefix] = cli?.endsWith('npm-cli.js') ? [process.execPath, cli] : ['npm']
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !OUTER_NPM.test(name)))
  const options = [
    '--include=dev',
    '--ignore-scripts',
    '--no-fund',
    '--no-audit',
    '--prefer-offline',
    '--loglevel=error',
  ]
  const result = spawnSync(command, [...prefix, 'ci', ...options], { cwd: root, env, stdio: ['ignore', 2, 2] })
  if (result.error) throw new Error(`cannot run npm: ${result.error.message}`)
  if (result.status !== 0) throw new Error(`npm ci failed in ${root} (exit code ${result.status})`)
}

/** Will a node of this clone serve the web UI? */
function servesUi() {
  return ['demo', 'test'].includes(entryName) || (entryName === 'cli' && ['server', 'demo'].includes(userArguments[0]))
}

/** Does nothing where the web UI was built from what is there now. */
function buildUi() {
  const result = spawnSync(process.execPath, [join(root, 'scripts', 'build-ui.ts'), '--if-changed'], {
    stdio: ['ignore', 2, 2],
  })
  if (result.status !== 0) throw new Error('the web UI could not be built')
}

/** One process provisions at a time; the others wait. A lock left by a killed process is taken over after a while. */
function withLock(action) {
  mkdirSync(cache, { recursive: true })
  const lock = join(cache, 'provision.lock')
  for (;;) {
    try {
      mkdirSync(lock)
      break
    } catch (error) {
      if (error.code !== 'EEXIST') throw error
      const ageMs = Date.now() - (statSync(lock, { throwIfNoEntry: false })?.mtimeMs ?? Date.now())
      if (ageMs > LOCK_STALE_MS) rmSync(lock, { recursive: true, force: true })
      else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50)
    }
  }
  try {
    action()
  } finally {
    rmSync(lock, { recursive: true, force: true })
  }
}
