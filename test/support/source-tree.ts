/** Reads the TypeScript sources with a real parser and answers what the tidy test asks: imports and exports. */
import { globSync, readFileSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'
import { parseSync } from 'oxc-parser'

export interface SourceFile {
  readonly path: string
  readonly text: string
  /** Paths inside the repository, types included. */
  readonly localImports: readonly string[]
  /** Package names. */
  readonly packageImports: readonly string[]
  readonly exportsEverything: boolean
}

/** Parses every file that matches; a syntax error throws with its place. */
export function readSourceTree(patterns: readonly string[]): SourceFile[] {
  return globSync([...patterns], { exclude: ['**/node_modules/**'] })
    .sort()
    .map(readSourceFile)
}

/** The paths of a file and of all files that it imports, directly or not. */
export function reachedFrom(tree: readonly SourceFile[], start: string): Set<string> {
  const imports = new Map(tree.map(file => [file.path, file.localImports]))
  const reached = new Set([start])
  for (const path of reached) for (const target of imports.get(path) ?? []) reached.add(target)
  return reached
}

function readSourceFile(path: string): SourceFile {
  const text = readFileSync(path, 'utf8')
  const parsed = parseSync(path, text)
  const problem = parsed.errors[0]
  if (problem) throw new SyntaxError(`${path}: ${problem.message}`)
  const requests = [
    ...parsed.module.staticImports.map(found => found.moduleRequest.value),
    ...parsed.module.staticExports.flatMap(found => found.entries.map(entry => entry.moduleRequest?.value ?? '')),
    ...parsed.module.dynamicImports.map(found =>
      unquoted(text.slice(found.moduleRequest.start, found.moduleRequest.end)),
    ),
    ...Array.from(text.matchAll(/\bimport\('([^']+)'\)\./g), match => match[1] ?? ''),
  ].filter(Boolean)
  return {
    path,
    text,
    localImports: requests.filter(isLocal).map(request => normalize(join(dirname(path), request))),
    packageImports: requests.filter(request => !isLocal(request) && !request.startsWith('node:')),
    exportsEverything: parsed.module.staticExports.some(found =>
      found.entries.some(entry => entry.importName.kind === 'All'),
    ),
  }
}

const isLocal = (request: string) => request.startsWith('.')
const unquoted = (literal: string) => literal.replace(/^['"`]|['"`]$/g, '')
