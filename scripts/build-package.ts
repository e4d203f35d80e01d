/**
 * Fills dist/ with what the npm package holds beside its documents; called by `npm run build` and, through `prepare`,
 * by `npm pack` and an install from git.
 */
import { execFileSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import { commitOfBuild } from '../src/node/version.ts'

const root = fileURLToPath(new URL('..', import.meta.url))
const dist = join(root, 'dist')

/** What an earlier build left behind would be packed, too. */
function clear(): void {
  rmSync(dist, { recursive: true, force: true })
}

/** The product as JavaScript with its declarations. */
function emit(): void {
  const tsc = join(root, 'node_modules/typescript/bin/tsc')
  execFileSync(process.execPath, [tsc, '-p', 'tsconfig.build.json', '--noCheck'], {
    cwd: root,
    stdio: ['ignore', 2, 2],
  })
}

/** Earlier paths of the REST client and of the engine's types, which programs used before `dist/admin` existed. */
const MOVED: Readonly<Record<string, string>> = {
  'cli/event-stream': 'admin/event-stream',
  'cli/pause': 'admin/pause',
  'cli/resource-paths': 'admin/resource-paths',
  'cli/rest-client': 'admin/rest-client',
  'cli/rest-failure': 'admin/rest-failure',
  'link/coordination/bounded': 'core/async/bounded-work',
  'link/engine-api': 'link/api/engine-api',
  'link/errors': 'link/api/errors',
  'link/ports': 'link/ports/index',
}

function keepOldPaths(): void {
  for (const [from, to] of Object.entries(MOVED)) {
    mkdirSync(join(dist, dirname(from)), { recursive: true })
    const text = `export * from './${posix.relative(dirname(from), to)}.js'\n`
    for (const extension of ['.js', '.d.ts']) writeFileSync(join(dist, from + extension), text)
  }
}

/** A package has no git folder that could tell its commit. */
function noteCommit(): void {
  const commit = commitOfBuild()
  if (commit !== undefined) writeFileSync(join(dist, 'build.json'), `${JSON.stringify({ commit })}\n`)
}

/** Beside the product, where nodes of a package find it. */
function buildUi(): void {
  const script = join(root, 'scripts/build-ui.ts')
  execFileSync(process.execPath, [script, '--out', join(dist, 'web')], { cwd: root, stdio: ['ignore', 2, 2] })
}

for (const step of [clear, emit, keepOldPaths, buildUi, noteCommit]) step()
