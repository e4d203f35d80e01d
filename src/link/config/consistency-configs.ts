/** Parses the consistency sets of a link, and checks them against its other properties. */
import { type ConfigRow, ConfigValueError } from '../../core/config-rows.ts'
import { topicNameProblem } from './config-values.ts'
import { fieldsOf, parsedJson } from './filter-json.ts'
import { FORWARDING_KEY, forwardsProduce } from './forwarding-configs.ts'
import { isSelectedFor, parseNameFilters } from './name-filters.ts'

export const SETS_KEY = 'mirror.consistency.sets'
export const HOLD_KEY = 'mirror.consistency.hold.max.ms'
export const DECLINED_KEY = 'mirror.consistency.declined.groups'
export const DEFAULT_HOLD_MS = 900_000

/** The topics and groups of one application, by their names at the source. */
export interface ConsistencySet {
  readonly name: string
  /** A name that ends in `*` is a prefix. */
  readonly topics: readonly string[]
  readonly groups: readonly string[]
}

type Properties = ReadonlyMap<string, string>

const SHAPE = '{"sets":[{"name","topics","groups"}]}'

export const setsRow: ConfigRow<string> = {
  type: 'json',
  default: '',
  mutable: true,
  allowed: SHAPE,
  doc:
    'The topics and groups of applications that must fail over exactly once, by their names at the source. ' +
    'A topic name may end in *. Not available in client mode.',
  parse: text => (parseSets(text).length === 0 ? '' : text),
  format: value => value,
}

export const isPrefix = (pattern: string): boolean => pattern.endsWith('*')

export const matches = (pattern: string, topic: string): boolean =>
  isPrefix(pattern) ? topic.startsWith(pattern.slice(0, -1)) : topic === pattern

export const selectsTopic = ({ topics }: ConsistencySet, sourceTopic: string): boolean =>
  topics.some(pattern => matches(pattern, sourceTopic))

const parsed = new WeakMap<Properties, readonly ConsistencySet[]>()

/** Takes `LinkRecord.configs` or `LinkConfigs.overrides`. */
export function setsOf(properties: Properties | undefined): readonly ConsistencySet[] {
  if (!properties?.get(SETS_KEY)) return []
  const sets = parsed.get(properties) ?? parseSets(properties.get(SETS_KEY) ?? '')
  parsed.set(properties, sets)
  return sets
}

/** Throws ConfigValueError. */
function parseSets(text: string): ConsistencySet[] {
  if (text.trim() === '') return []
  const json = parsedJson(text)
  const list = Array.isArray(json) ? undefined : fieldsOf(json, ['sets'], 'the value')['sets']
  if (!Array.isArray(list)) throw new ConfigValueError('must have its sets in a list named "sets": {"sets":[…]}')
  const sets = list.map(oneSet)
  for (const [index, set] of sets.entries()) for (const other of sets.slice(0, index)) assertDisjoint(other, set)
  return sets
}

function oneSet(value: unknown): ConsistencySet {
  const { name, topics, groups = [] } = fieldsOf(value, ['name', 'topics', 'groups'], 'a set')
  if (typeof name !== 'string') throw new ConfigValueError('has a set without a name')
  const problem = topicNameProblem(name)
  if (problem !== undefined) throw new ConfigValueError(`has a set whose name ${problem}`)
  const set = {
    name,
    topics: namesOf(topics, `topics of set "${name}"`),
    groups: namesOf(groups, `groups of set "${name}"`),
  }
  if (set.topics.length === 0) throw new ConfigValueError(`has no topics in set "${name}"`)
  const invalid = set.topics.find(topic => topicNameProblem(topic.replace(/\*$/, '_')) !== undefined)
  if (invalid !== undefined)
    throw new ConfigValueError(
      `has "${invalid}" in set "${name}", which is no topic name. Only its last character may be *`,
    )
  const pattern = set.groups.find(group => group.includes('*'))
  if (pattern !== undefined)
    throw new ConfigValueError(`has the group "${pattern}" in set "${name}". List each group by its whole name`)
  return set
}

function namesOf(value: unknown, what: string): string[] {
  if (!Array.isArray(value) || !value.every(name => typeof name === 'string' && name !== ''))
    throw new ConfigValueError(`must have a list of names as the ${what}`)
  return [...new Set<string>(value)]
}

function assertDisjoint(a: ConsistencySet, b: ConsistencySet): void {
  if (a.name === b.name) throw new ConfigValueError(`has two sets named "${a.name}"`)
  const shared =
    a.topics.find(pattern => selectsTopic(b, pattern)) ??
    b.topics.find(pattern => selectsTopic(a, pattern)) ??
    a.groups.find(group => b.groups.includes(group))
  if (shared !== undefined)
    throw new ConfigValueError(
      `has "${shared}" in both "${a.name}" and "${b.name}". Put applications that share a topic or a group in one set`,
    )
}

/** A property with which no cut could be safe. */
export function setsConflict(properties: Properties): { key: string; problem: string } | undefined {
  const sets = setsOf(properties)
  if (sets.length === 0) return undefined
  const prefix = properties.get('cluster.link.prefix') ?? ''
  const progress = (properties.get('mirror.progress.topics') ?? '')
    .split(',')
    .map(name => name.trim())
    .filter(Boolean)
    .find(name =>
      [name, name.startsWith(prefix) ? name.slice(prefix.length) : name].some(topic =>
        sets.some(set => selectsTopic(set, topic)),
      ),
    )
  const ofProgress =
    progress &&
    `has the progress topic ${progress}, which would wait for the cut while the cut waits for it. ` +
      'Remove it from one of the two properties'
  const problem = linkProblem(properties) ?? ofProgress
  return problem === undefined ? undefined : { key: SETS_KEY, problem }
}

/** False if the link's other properties rule out every set. */
export const allowsSets = (properties: Properties): boolean => linkProblem(properties) === undefined

const linkProblem = (properties: Properties): string | undefined =>
  [
    properties.get('link.mode') === 'SOURCE' && 'belongs to the link at the destination, which has the mirrors',
    forwardsProduce(properties) &&
      `cannot be combined with ${FORWARDING_KEY}, because a failover would drop forwarded records that were ` +
        'acknowledged. Use another link for the forwarded topics',
    properties.get('mirror.unclean.truncation.policy') === 'truncate' &&
      'cannot be combined with mirror.unclean.truncation.policy=truncate, which could take back a part of a cut. ' +
        'Use fail, or remove the sets until the mirror has been truncated',
  ].find(text => text !== false)

/** Without the sync, a promote would not move the group, and the link could not tell its own offsets from a client's. */
export function unsyncedGroupProblem(properties: Properties, { groups }: ConsistencySet): string | undefined {
  const syncs = properties.get('consumer.offset.sync.enable') === 'true'
  const filters = parseNameFilters(syncs ? (properties.get('consumer.offset.group.filters') ?? '') : '', 'groupFilters')
  const group = groups.find(name => !isSelectedFor(filters, name, 'LOCAL_MIRROR'))
  if (group === undefined) return undefined
  return (
    `the link does not sync the group ${JSON.stringify(group)}. ` +
    'Set consumer.offset.sync.enable, and select the group in consumer.offset.group.filters'
  )
}

export const setWarnings = (properties: Properties): string[] =>
  setsOf(properties).flatMap(set => {
    const problem = unsyncedGroupProblem(properties, set)
    return problem === undefined ? [] : `The consistency set "${set.name}" will have no cut, because ${problem}.`
  })
