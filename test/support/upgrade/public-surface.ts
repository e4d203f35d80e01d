// Lists what users of a version can rely on, one line per item, so that two versions can be compared as sets.
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type CommandRow, longName, type OptionRow, takesValue } from '../../../src/cli/command-row.ts'
import type { LockstepNode } from '../lockstep-process.ts'

const EXPORTS = 'src/admin/index.ts'

/** Commands and flags, the package's exports, and the names in the reference pages that are generated from the code. */
export async function declaredSurface(root: string): Promise<string[]> {
  const load = (path: string) => import(pathToFileURL(join(root, path)).href)
  const { COMMANDS, GLOBAL_OPTIONS } = await load('src/cli/command-table.ts')
  const { RUN_NODES } = await load('src/bin/node-commands.ts')
  const flag = (option: OptionRow): string => `${longName(option)}${takesValue(option) ? ' VALUE' : ''}`
  const rows: CommandRow[] = [{ path: '', options: GLOBAL_OPTIONS }, ...COMMANDS, ...RUN_NODES]
  const items = rows.flatMap(({ path, options = [] }) => [path, ...options.map(option => `${path} ${flag(option)}`)])
  for (const page of ['node-properties', 'link-properties', 'metrics', 'errors']) {
    const text = await readFile(join(root, `docs/generated/${page}.md`), 'utf8')
    for (const [, name] of text.matchAll(/^\| `([^`]+)`/gm)) items.push(`${page} ${name}`)
  }
  // Release 0.1.0 exported nothing.
  if (existsSync(join(root, EXPORTS))) {
    const text = await readFile(join(root, EXPORTS), 'utf8')
    for (const [, names = ''] of text.matchAll(/^export (?:type )?\{([^}]*)\}/gm))
      for (const [name] of names.matchAll(/\w+(?=\s*(?:,|$))/g)) items.push(`export ${name}`)
    const { AdminClient } = await load(EXPORTS)
    items.push(...Object.getOwnPropertyNames(AdminClient.prototype).map(name => `AdminClient ${name}`))
  }
  return items
}

/** Routes and schemas from the OpenAPI document, the fields of real responses, and the exported metrics with labels. */
export async function servedSurface({ rest }: LockstepNode, paths: readonly string[]): Promise<string[]> {
  const { body: document } = await rest.request('GET', '/openapi.json')
  const items = [...schemaItems((document as { paths: object }).paths, 'openapi')]
  for (const path of paths) items.push(...fieldNames(await rest.call('GET', path), `GET ${path} `))
  const metrics = String((await rest.request('GET', '/metrics')).body)
  for (const [line] of metrics.matchAll(/^# TYPE lockstep_.*/gm)) items.push(line)
  for (const [, name, labels = ''] of metrics.matchAll(/^(lockstep_(?:mirror|link)_\w+)\{(.*)\}/gm))
    for (const [, label] of labels.matchAll(/(\w+)="[^"]*"/g)) items.push(`${name} has label ${label}`)
  return items
}

function* fieldNames(value: unknown, path: string): Generator<string> {
  if (typeof value !== 'object' || value === null) return
  for (const [key, child] of Object.entries(value)) {
    if (Array.isArray(value)) yield* fieldNames(child, path)
    else yield* [`${path}.${key}`, ...fieldNames(child, `${path}.${key}`)]
  }
}

/** Yields every type and enum value with its place. Descriptions may change, and alternatives may be added. */
function* schemaItems(value: unknown, path: string): Generator<string> {
  if (typeof value !== 'object' || value === null) {
    if (/ (type|enum|const)$/.test(path)) yield `${path} ${value}`
  } else if (Array.isArray(value)) {
    for (const child of value) yield* schemaItems(child, path.endsWith(' parameters') ? `${path} ${child.name}` : path)
  } else {
    yield path
    for (const [key, child] of Object.entries(value))
      yield* schemaItems(child, key === 'anyOf' ? path : `${path} ${key}`)
  }
}

export function missingFrom(current: readonly string[], released: readonly string[]): string[] {
  const present = new Set(current)
  return [...new Set(released)].filter(item => !present.has(item))
}
