/** The house rules as a test: layering, cycles, names, heads of files. The tables here are the rules. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { readSourceTree } from '../support/source-tree.ts'

/**
 * What each folder of src may import beside itself. A name with a slash allows only that part. ARCHITECTURE.md explains
 * it.
 */
const LAYERS: Record<string, readonly string[]> = {
  core: [],
  'kafka/protocol': ['core'],
  'kafka/network': ['core', 'kafka/protocol'],
  'kafka/client': ['core', 'kafka/protocol', 'kafka/network'],
  'broker/log': ['core', 'kafka/protocol'],
  'broker/metadata': ['core', 'kafka/protocol'],
  'broker/replica': ['core', 'kafka/protocol', 'broker/log', 'kafka/network', 'kafka/client', 'broker/metadata'],
  'broker/controller': ['core', 'kafka/protocol', 'broker/log', 'kafka/network', 'broker/metadata'],
  'broker/coordinator': ['core', 'kafka/protocol', 'broker/replica', 'broker/metadata'],
  'broker/server': [
    'core',
    'kafka/protocol',
    'kafka/network',
    'broker/log',
    'broker/metadata',
    'broker/replica',
    'broker/controller',
    'broker/coordinator',
  ],
  link: [
    'core',
    'kafka/client/properties',
    'broker/metadata/acl.ts',
    'broker/metadata/acl-index.ts',
    'broker/metadata/authorizer.ts',
    'broker/metadata/standard-authorizer.ts',
    'kafka/protocol/schema',
    'kafka/protocol/errors.ts',
    'kafka/protocol/batches',
    'kafka/protocol/coordinator-records',
    'broker/coordinator/runtime/key-partition.ts',
  ],
  'adapters/source': ['core', 'kafka/protocol', 'kafka/network', 'kafka/client', 'link/ports/index.ts'],
  'adapters/destination': [
    'core',
    'kafka/protocol',
    'kafka/network',
    'kafka/client',
    'broker/metadata',
    'broker/replica',
    'broker/coordinator',
    'link/ports/index.ts',
  ],
  'adapters/schema-registry': ['core', 'kafka/network', 'kafka/client', 'link/ports/index.ts'],
  'adapters/tunnel': [
    'core',
    'kafka/protocol',
    'kafka/network',
    'kafka/client',
    'adapters/source/source-apis.ts',
    'link/ports/index.ts',
  ],
  rest: ['core', 'link/index.ts', 'link/api/engine-api.ts', 'link/api/unaccepted-loss.ts'],
  admin: [
    'core/address-attempt.ts',
    'core/oldest-release.ts',
    'core/vocabulary/cutover-settings.ts',
    'core/vocabulary/losses.ts',
    'core/vocabulary/mirror-actions.ts',
    'core/vocabulary/warning-codes.ts',
    'rest/schemas',
    'rest/text',
  ],
  'cli/mirror-maker': ['core', 'kafka/client/properties', 'link/config'],
  cli: ['core', 'admin', 'cli/mirror-maker', 'kafka/protocol/batches', 'rest/schemas', 'rest/text'],
  'tools/demo': ['core', 'kafka/protocol', 'kafka/network', 'kafka/client', 'admin', 'rest/schemas', 'rest/text'],
  'tools/host-cluster': ['core', 'kafka/protocol', 'kafka/network', 'kafka/client', 'link', 'adapters/destination'],
  'tools/kill-switch': [
    'core',
    'kafka/protocol',
    'kafka/network',
    'kafka/client',
    'broker/metadata',
    'broker/coordinator/runtime/key-partition.ts',
    'link',
    'adapters/destination',
    'tools/host-cluster',
  ],
  'tools/migration': [
    'core',
    'kafka/protocol',
    'kafka/client',
    'broker/metadata',
    'link',
    'adapters/destination',
    'tools/host-cluster',
  ],
  'tools/tail-produce': [
    'core',
    'kafka/protocol',
    'kafka/network',
    'kafka/client',
    'link',
    'adapters/destination',
    'tools/host-cluster',
    'tools/migration/link-states.ts',
  ],
  'tools/plan': [
    'core',
    'kafka/protocol',
    'kafka/client',
    'broker/metadata',
    'link',
    'adapters/source',
    'kafka/network/tls/pem.ts',
    'kafka/network/tls/principal-mapping.ts',
    'broker/controller/joined',
    'adapters/destination/client',
    'tools/host-cluster',
    'node',
  ],
  ui: [
    'core/byte-text.ts',
    'core/counted.ts',
    'core/duration-text.ts',
    'core/listed.ts',
    'core/vocabulary/mirror-actions.ts',
    'core/vocabulary/warning-codes.ts',
    'rest/schemas',
    'rest/text',
  ],
  node: [
    'core',
    'kafka/protocol',
    'kafka/network',
    'kafka/client',
    'broker/log',
    'broker/metadata',
    'broker/replica',
    'broker/controller',
    'broker/coordinator',
    'broker/server',
    'link',
    'adapters/source',
    'adapters/schema-registry',
    'adapters/tunnel',
    'adapters/destination',
    'rest',
  ],
  bin: [
    'core',
    'node',
    'cli',
    'admin',
    'tools/demo',
    'tools/host-cluster',
    'tools/kill-switch',
    'tools/migration',
    'tools/plan',
    'tools/tail-produce',
    'link/ports/acl-names.ts',
    'link/config/topic-rules.ts',
  ],
}

/** The folders of src/link, one layer per row. A folder may import only those before it, and that includes types. */
const LINK_FOLDERS = [
  ['ports'],
  ['api'],
  ['config'],
  ['state/records', 'state'],
  ['mirror/partition', 'mirror/gaps', 'mirror'],
  ['remote/status', 'remote/topics', 'remote/checks'],
  ['comparison'],
  [
    'tasks',
    'tasks/acls',
    'tasks/recovery',
    'tasks/groups',
    'tasks/schemas',
    'tasks/topics',
    'tasks/promotion',
    'tasks/reversal',
  ],
  ['consistency'],
  ['runtime'],
  ['views'],
  [
    'operations/comparison',
    'operations/stop',
    'operations/restore',
    'operations/mirrors',
    'operations/failover/plan',
    'operations/failover/report',
    'operations/failover/run',
    'operations/failover',
    'operations/links',
    'operations/verification',
    'operations/cutover',
    'operations/balance',
    'operations',
  ],
  ['.'],
]
  .flat()
  .map(folder => join('src/link', folder))

const FORBIDDEN_NAMES = /(^|[/-])(utils?|helpers?|common|misc|types|manager)([.-]|\/|$)/
/** Test doubles may be used by tests of other folders. */
const TEST_ONLY = /\.test\.ts$|\/fakes\//

const tree = readSourceTree(['src/**/*.{ts,tsx}', 'test/**/*.ts', 'bench/**/*.ts', 'scripts/**/*.ts'])
const product = tree.filter(file => file.path.startsWith('src/'))

test('each folder imports only what the layer table allows', () => {
  const refused: string[] = []
  for (const file of product.filter(file => !TEST_ONLY.test(file.path))) {
    const folder = folderOf(file.path)
    const allowed = LAYERS[folder]
    if (!allowed) refused.push(`${file.path}: the folder src/${folder} is not in the layer table`)
    for (const target of file.localImports) {
      const fine = [folder, ...(allowed ?? [])].some(
        layer => isWithin(target, layer) && folderOf(target) === folderOf(`src/${layer}`),
      )
      if (!fine) refused.push(`${file.path} imports ${target}`)
    }
  }
  deepStrictEqual(refused, [])
})

test('the folders of the link engine import only downwards', () => {
  const rankOf = (path: string) => LINK_FOLDERS.indexOf(dirname(path))
  const refused = product
    .filter(({ path }) => path.startsWith('src/link/') && !TEST_ONLY.test(path))
    .flatMap(({ path, localImports }) =>
      rankOf(path) < 0
        ? `${path}: its folder is not in LINK_FOLDERS`
        : localImports.filter(target => rankOf(target) > rankOf(path)).map(target => `${path} imports ${target}`),
    )
  deepStrictEqual(refused, [])
})

test('there are no import cycles', () => {
  deepStrictEqual(importCycles(new Map(tree.map(file => [file.path, file.localImports]))), [])
})

test('every property is awaited, or its test would end before it has run', () => {
  deepStrictEqual(
    tree
      .filter(({ text }) => /(?<!await |return |', \(\) => )\bfc\.(assert|check)\(/.test(text))
      .map(({ path }) => path),
    [],
  )
})

test('only the entry points of the link engine and the seeded fast-check are barrels', () => {
  const barrels = ['src/link/index.ts', 'src/link/ports/index.ts', 'src/core/fakes/fast-check.ts']
  deepStrictEqual(
    product
      .filter(file => file.exportsEverything)
      .map(file => file.path)
      .filter(path => !barrels.includes(path)),
    [],
  )
})

test('names say what a thing is', () => {
  deepStrictEqual(
    tree.map(file => file.path).filter(path => FORBIDDEN_NAMES.test(path)),
    [],
  )
})

test('every file opens with a sentence', () => {
  const silent = tree.filter(
    file => !/^(#!.*\n)?(\/\*\*|\/\/)/.test(file.text) && !firstDeclarationIsDocumented(file.text),
  )
  deepStrictEqual(
    silent.map(file => file.path),
    [],
  )
})

test('no test is focused and nothing is left behind', () => {
  const pattern = /\b(TODO|FIXME|XXX)\b|\.only\(|@ts-ignore/
  const found = tree.filter(file => file.path !== 'test/checks/tidy.check.ts' && pattern.test(file.text))
  deepStrictEqual(
    found.map(file => file.path),
    [],
  )
})

test('lock files name no registry', () => {
  const locks = execFileSync('git', ['ls-files', '*package-lock.json'], { encoding: 'utf8' })
    .split('\n')
    .filter(Boolean)
  strictEqual(locks.length >= 1, true)
  deepStrictEqual(
    locks.filter(path => readFileSync(path, 'utf8').includes('"resolved"')),
    [],
  )
})

function isWithin(path: string, layer: string): boolean {
  return `${path}/`.startsWith(`src/${layer}/`)
}

/** The innermost folder of the layer table that contains `path`. */
function folderOf(path: string): string {
  const [, group = '', part] = path.split('/')
  return `${group}/${part}` in LAYERS ? `${group}/${part}` : group
}

/** A file may start with its imports when its first declaration carries the sentence. */
function firstDeclarationIsDocumented(text: string): boolean {
  const body = text.replace(/^(import\b[^;]*?from\s+'[^']+'\n|import\s+'[^']+'\n|\s*\n)*/, '')
  return /^(\/\*\*|\/\/)/.test(body)
}

function importCycles(graph: ReadonlyMap<string, readonly string[]>): string[] {
  const cycles = new Set<string>()
  const done = new Set<string>()
  const visit = (path: string, trail: readonly string[]): void => {
    const at = trail.indexOf(path)
    if (at >= 0) cycles.add(trail.slice(at).sort().join(' <-> '))
    if (at >= 0 || done.has(path)) return
    for (const next of graph.get(path) ?? []) visit(next, [...trail, path])
    done.add(path)
  }
  for (const path of graph.keys()) visit(path, [])
  return [...cycles]
}

test('the files that the manual refers to are allowed by the shipped configuration', () => {
  const allowed = /allowed\.paths=(.*)/.exec(readFileSync('deploy/server.properties', 'utf8'))?.[1]
  const paths = globSync(['docs/*.md', 'docs/reference/*.md']).flatMap(
    page => readFileSync(page, 'utf8').match(/(?<=\$\{file:)\/etc[^:}]*(?=:)/g) ?? [],
  )
  deepStrictEqual([...new Set(paths.map(dirname))], [allowed])
})
