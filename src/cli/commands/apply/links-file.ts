/** Reads links files, checks them against deploy/links.schema.json, and records the line of every entry. */

import { readFileSync } from 'node:fs'
import type { TLocalizedValidationError } from 'typebox/error'
import { Errors } from 'typebox/schema'
import type { Configs } from '../../../admin/admin-client.ts'
import { nearestKey } from '../../../core/config-rows.ts'
import { printableLine } from '../../../core/printable.ts'
import type { PropertyOrigins } from '../../../core/property-origins.ts'
import { readArgumentFile } from '../../argument-file.ts'
import { FILTER_LISTS } from '../../filter-text.ts'
import { UsageError } from '../../usage-error.ts'
import { type Path, pastingProblems, readYaml, type YamlDocument, YamlError } from './yaml-reader.ts'

/** What links and mirrors have in common. */
export interface Declaration {
  /** `file:line` */
  readonly origin: string
  readonly configs: Configs
  readonly configOrigins: PropertyOrigins
}

export interface DeclaredMirror extends Declaration {
  readonly topic: string
  readonly state: 'active' | 'paused' | 'promoted' | 'failed-over' | 'deleted'
  readonly replicationFactor: number | undefined
}

export interface DeclaredLink extends Declaration {
  readonly name: string
  readonly state: 'present' | 'deleted'
  readonly clusterId: string | undefined
  readonly mirrors: readonly DeclaredMirror[]
}

type FileConfigs = Readonly<Record<string, string | object>> | null

interface FileMirror {
  readonly topic: string
  readonly state?: DeclaredMirror['state']
  readonly replicationFactor?: string
  readonly configs?: FileConfigs
}

interface FileLink {
  readonly name: string
  readonly state?: DeclaredLink['state']
  readonly clusterId?: string
  readonly configs?: FileConfigs
  readonly mirrors?: readonly (string | FileMirror)[] | null
}

type Locate = (path: Path) => string

const SCHEMA = JSON.parse(readFileSync(new URL('../../../../deploy/links.schema.json', import.meta.url), 'utf8'))
const PROBLEMS_SHOWN = 30

/** The path `-` stands for the text `stdin`. Throws UsageError. */
export function readLinksFiles(paths: readonly string[], stdin = ''): DeclaredLink[] {
  const links = paths.flatMap(path =>
    path === '-' ? parseLinksFile(stdin, 'stdin') : parseLinksFile(readArgumentFile(path), path),
  )
  refuse([
    ...duplicates(links, link => `link "${link.name}"`),
    ...links.flatMap(link => duplicates(link.mirrors, mirror => `topic "${mirror.topic}"`)),
  ])
  return links
}

/** One problem for each entry whose description an earlier entry has too. */
export function duplicates<T extends { origin: string }>(
  entries: readonly T[],
  describe: (entry: T) => string,
): string[] {
  return [...Map.groupBy(entries, describe)].flatMap(([what, [first, ...others]]) =>
    others.map(({ origin }) => `${origin}: ${what} is already declared at ${first?.origin}`),
  )
}

export function problemList(heading: string, problems: readonly string[]): string {
  const more = problems.length > PROBLEMS_SHOWN ? [`and ${problems.length - PROBLEMS_SHOWN} more`] : []
  return [heading, ...problems.slice(0, PROBLEMS_SHOWN).map(printableLine), ...more].join('\n  ')
}

function refuse(problems: readonly string[]): void {
  if (problems.length > 0) throw new UsageError(problemList('the file is invalid, and nothing was changed:', problems))
}

function parseLinksFile(text: string, file: string): DeclaredLink[] {
  refuse(pastingProblems(text, file))
  const documents = documentsIn(text, file).filter(({ content }) => content !== null)
  if (documents.length === 0) refuse([`${file}:1: the file is empty; it needs the key "links"`])
  return documents.flatMap(({ content, lineOf }) => {
    const locate: Locate = path => `${file}:${lineOf(path)}`
    const [isValid, errors] = Errors(SCHEMA, content)
    if (!isValid) refuse([...new Set(errors.flatMap(error => schemaProblems(error, locate)))])
    const { links } = content as { links: FileLink[] }
    return links.map((link, index) => declaredLink(link, path => locate(['links', index, ...path])))
  })
}

function documentsIn(text: string, file: string): YamlDocument[] {
  try {
    return readYaml(text)
  } catch (error) {
    if (error instanceof YamlError) refuse([`${file}:${error.line}: ${error.message}`])
    throw error
  }
}

/** The properties that hold JSON, and the key of their list. */
const JSON_LISTS = new Map([...FILTER_LISTS, ['mirror.consistency.sets', 'sets']])

const plainList = (key: string): string => `"${key}" is a plain list, which belongs under "${JSON_LISTS.get(key)}:"`

const TYPE_NAMES: Readonly<Record<string, string>> = { object: 'a mapping', array: 'a list', string: 'a value' }

function schemaProblems(error: TLocalizedValidationError, locate: Locate): string[] {
  const path = error.instancePath
    .split('/')
    .slice(1)
    .map(step => step.replaceAll('~1', '/').replaceAll('~0', '~'))
  const key = path.at(-1)
  const subject = key === undefined ? 'the file' : /^\d+$/.test(key) ? `this entry of "${path.at(-2)}"` : `"${key}"`
  const problem = (text: string): string[] => [`${locate(path)}: ${subject} ${text}`]
  switch (error.keyword) {
    // Each key that it names has an error of its own.
    case 'additionalProperties':
      return []
    case 'boolean': {
      const parent = [SCHEMA, SCHEMA.definitions.link, SCHEMA.definitions.mirror][(path.length - 1) / 2]
      const known = Object.keys(parent.properties)
      const nearest = nearestKey(key ?? '', known)
      return problem(
        `is an unknown key; ${nearest ? `did you mean "${nearest}"?` : `the keys here are ${known.join(', ')}`}`,
      )
    }
    case 'required':
      return problem(`needs the key "${error.params.requiredProperties[0]}"`)
    case 'enum':
      return problem(`must be one of ${error.params.allowedValues.join(', ')}`)
    case 'pattern':
      return problem('must be a positive integer')
    case 'minLength':
      return problem('must not be empty')
    case 'type':
      if (JSON_LISTS.has(path.at(-2) ?? '')) return [`${locate(path.slice(0, -1))}: ${plainList(path.at(-2) ?? '')}`]
      if (path.at(-2) === 'configs') return problem('has no value; remove it, or write "" for the empty string')
      return problem(
        `must be ${[error.params.type]
          .flat()
          .flatMap(type => TYPE_NAMES[type] ?? [])
          .join(' or ')}`,
      )
    default:
      return problem(error.message)
  }
}

function declaredLink(
  { name, state = 'present', clusterId, configs, mirrors }: FileLink,
  locate: Locate,
): DeclaredLink {
  const declared = (mirrors ?? []).map((entry, index): DeclaredMirror => {
    const mirror: FileMirror = typeof entry === 'string' ? { topic: entry } : entry
    return {
      topic: mirror.topic,
      state: mirror.state ?? 'active',
      replicationFactor: mirror.replicationFactor === undefined ? undefined : Number(mirror.replicationFactor),
      ...declaration(mirror.configs, path => locate(['mirrors', index, ...path])),
    }
  })
  return { name, state, clusterId, mirrors: declared, ...declaration(configs, locate) }
}

function shapeProblems(name: string, value: string | object): string[] {
  if (typeof value === 'string') return []
  if (Array.isArray(value)) return JSON_LISTS.has(name) && value.length > 0 ? [plainList(name)] : []
  // The node suggests the right name for a misspelt property.
  if (/filter|consistency/.test(name)) return []
  const cause = 'only filters and consistency sets take a mapping'
  return [`"${name}" must be a value or a list, because ${cause}; write property names with dots`]
}

function declaration(configs: FileConfigs | undefined, locate: Locate): Declaration {
  const entries = Object.entries(configs ?? {})
  refuse(
    entries.flatMap(([name, value]) => shapeProblems(name, value).map(one => `${locate(['configs', name])}: ${one}`)),
  )
  const text = (value: string | object): string =>
    typeof value === 'string' ? value.trim() : Array.isArray(value) ? value.join(',') : JSON.stringify(value)
  return {
    origin: locate([]),
    configs: Object.fromEntries(entries.map(([name, value]) => [name, text(value)])),
    configOrigins: new Map(entries.map(([name]) => [name, locate(['configs', name])])),
  }
}
