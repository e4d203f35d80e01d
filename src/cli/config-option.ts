/** `--config`: comma-separated k=v pairs, or the path of a .properties file; repeatable. */

import { existsSync } from 'node:fs'
import type { ConfigUpdates } from '../admin/admin-client.ts'
import { RestFailure } from '../admin/rest-failure.ts'
import { parseProperties } from '../core/properties.ts'
import { type PropertyOrigins, withOrigins } from '../core/property-origins.ts'
import { readArgumentFile } from './argument-file.ts'
import { UsageError } from './usage-error.ts'

/** Property that is accepted under another name too. */
const ALIASES: ReadonlyMap<string, string> = new Map([['link.prefix', 'cluster.link.prefix']])

/** The options that supply properties. */
export interface ConfigOptions {
  readonly config?: readonly string[]
  readonly configFile?: readonly string[]
  readonly topicFiltersJsonFile?: string
  readonly consumerGroupFiltersJsonFile?: string
  readonly aclFiltersJsonFile?: string
}

const FILTER_FILES = [
  ['topicFiltersJsonFile', 'auto.create.mirror.topics.filters'],
  ['consumerGroupFiltersJsonFile', 'consumer.offset.group.filters'],
  ['aclFiltersJsonFile', 'acl.filters'],
] as const

/** The properties of all options, later ones winning, and where they came from. Throws UsageError. */
export function readConfigOptions(options: ConfigOptions): { configs: Map<string, string>; origins: PropertyOrigins } {
  const configs = new Map<string, string>()
  const origins = new Map<string, string>()
  const set = (given: string, value: string, origin?: string): void => {
    const name = ALIASES.get(given) ?? given
    configs.set(name, value)
    if (origin === undefined) origins.delete(name)
    else origins.set(name, origin)
  }
  const readProperties = (path: string): void => {
    const text = readArgumentFile(path)
    const properties = parseProperties(text)
    for (const [index, { name, value, line }] of properties.entries()) {
      if (name.endsWith('.filters') && /"regex"/i.test(value))
        assertEscaped(
          text.split('\n').slice(line - 1, (properties[index + 1]?.line ?? Infinity) - 1),
          `${path}:${line}`,
        )
      set(name, value, `${path}:${line}`)
    }
  }
  options.configFile?.forEach(readProperties)
  for (const text of options.config ?? []) {
    if (text.includes('=')) for (const [name, value] of pairsOf(text)) set(name, value)
    else if (existsSync(text)) readProperties(text)
    else throw new UsageError(`--config: "${text}" is neither name=value nor an existing file`)
  }
  for (const [option, name] of FILTER_FILES) {
    const path = options[option]
    if (path !== undefined) set(name, filtersIn(path), path)
  }
  return { configs, origins }
}

/** A properties file drops a single backslash, so the filter `\d+` would become `d+` and select other names. */
function assertEscaped(lines: readonly string[], origin: string): void {
  const source = lines.filter(line => !/^\s*[#!]/.test(line)).join('\n')
  const dropped = /\\[^\s"=:#!nrtu]/.exec(source.replaceAll('\\\\', ''))?.[0]
  if (dropped)
    throw new UsageError(
      `${origin}: a properties file drops the backslash of ${dropped} in a REGEX filter. Write \\\\\\${dropped}`,
    )
}

/** Adds the file and line to what the node reports about properties, in its error or in its warnings. */
export async function locating<T extends { readonly warnings?: readonly string[] } | undefined>(
  origins: PropertyOrigins,
  request: Promise<T>,
): Promise<T> {
  try {
    const report = await request
    return report?.warnings ? { ...report, warnings: report.warnings.map(text => withOrigins(text, origins)) } : report
  } catch (error) {
    if (error instanceof RestFailure) error.message = withOrigins(error.message, origins)
    throw error
  }
}

/** A comma only separates pairs when what follows looks like a name and "="; values may contain commas. */
function pairsOf(text: string): [string, string][] {
  return text.split(/,(?=[A-Za-z0-9._-]+=)/).map(pair => {
    const at = pair.indexOf('=')
    if (at <= 0) throw new UsageError(`--config: "${pair}" is not of the form name=value`)
    return [pair.slice(0, at).trim(), pair.slice(at + 1).trim()]
  })
}

/** Valid JSON is sent on one line. Anything else is sent as it is, so that the node can report the position. */
function filtersIn(path: string): string {
  const text = readArgumentFile(path)
  if (text.trim() === '') throw new UsageError(`${path} is empty; it must contain the filters as JSON`)
  try {
    return JSON.stringify(JSON.parse(text))
  } catch {
    return text
  }
}

/** The body form of REST. */
export const configEntries = (configs: ReadonlyMap<string, string>) =>
  [...configs].map(([name, value]) => ({ name, value }))

/** Options of commands that change properties. */
export interface UpdateOptions extends ConfigOptions {
  readonly reset?: readonly string[]
  readonly dryRun?: boolean
}

/** The requested changes, and those that `more` derives from them. Throws UsageError if there are none. */
export function configChanges(
  options: UpdateOptions,
  more: (given: ReadonlyMap<string, string>) => ReadonlyMap<string, string> = () => new Map(),
): { changes: ConfigUpdates; origins: PropertyOrigins } {
  const { configs, origins } = readConfigOptions(options)
  const derived = more(configs)
  for (const [name, value] of derived) configs.set(name, value)
  const reset = (options.reset ?? []).map(name => ALIASES.get(name) ?? name).filter(name => !derived.has(name))
  if (configs.size + reset.length === 0)
    throw new UsageError('specify what to change, for example with --config or --reset (see --help)')
  const both = reset.find(name => configs.has(name))
  if (both !== undefined) throw new Error(`"${both}" cannot be both set and reset`)
  return { changes: Object.fromEntries([...configs, ...reset.map(name => [name, null])]), origins }
}
