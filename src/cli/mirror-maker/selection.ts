/** Translates the topics and groups that MirrorMaker selects, its defaults included, into name filters. */
import { isSelected, matches, type NameFilter } from '../../link/config/name-filters.ts'
import { isLeftOutOfAutoCreate, isNeverMirrored } from '../../link/config/topic-rules.ts'
import { type Connector, hasPlaceholder, type Setting } from './flow.ts'
import { compacted, isEveryName, listedName, type NamePattern, translatePatterns } from './java-patterns.ts'
import type { Policy, PolicyContext } from './replication-policy.ts'

export type Filter = Omit<NameFilter, 'topicTypes'>

export interface Selection {
  readonly filters: readonly Filter[]
  /** The user's own lists. */
  readonly included: readonly NamePattern[]
  readonly hasExclusions: boolean
  /** Topics that are selected by name, and that a link mirrors only on request. */
  readonly byName: readonly string[]
}

/** Examples of the names that a link treats as the source cluster's own. */
const SPECIAL_TOPICS = ['_schemas', '_confluent-metrics', '_redpanda.audit_log', 'strimzi.cruisecontrol.metrics']

const defaultExclusions = ({ isBeforeKafka4 }: PolicyContext): string =>
  `${isBeforeKafka4 ? '.*[-.]internal' : 'mm2.*\\.internal'}, .*\\.replica, __.*`

export function selectTopics(connector: Connector, policy: Policy, context: PolicyContext): Selection {
  const { report, place } = context
  checkFilterClass(connector, 'topic.filter.class', context)
  const include = report.take(connector, 'topics')
  const exclude = exclusionOf(connector, 'topics', context)
  const included = patternsOf(include, '.*', context)
  const excluded = [
    ...patternsOf(exclude, defaultExclusions(context), context),
    ...patternsOf(undefined, policy.neverCopied.join('|'), context),
  ]
  const heartbeats = patternsOf(undefined, policy.heartbeats ?? '', context)
  const isForced = report.take(connector, 'heartbeats.replication.enabled')?.value.toLowerCase() !== 'false'
  const filters = policy.isIdentity
    ? filtersOf(included, [...excluded, ...heartbeats])
    : filtersOf([...included, ...(isForced && !included.some(isEveryName) ? heartbeats : [])], excluded)
  const selects = (name: string): boolean => isSelected(filters.map(withTypes), name)
  if (policy.isIdentity)
    report.warn(
      connector.get('replication.policy.class') ?? place,
      'MirrorMaker adds a prefix to names that end in "heartbeats", even with this policy. ' +
        "The link skips MirrorMaker's heartbeat topics, and keeps the names of all others.",
    )
  else if (isForced && heartbeats.length > 0 && exclude?.value)
    report.warn(
      exclude ?? place,
      'MirrorMaker copies its heartbeat topics even if they are excluded. The link does not.',
    )
  const named = included.flatMap(pattern => listedName(pattern) ?? []).filter(selects)
  for (const name of named.filter(isNeverMirrored))
    report.error(include ?? place, `A link never mirrors ${name}, because the topic belongs to its cluster.`)
  const skipped = SPECIAL_TOPICS.filter(name => selects(name) && !named.includes(name))
  if (skipped.length > 0)
    report.warn(
      include ?? place,
      `A link does not create mirrors of a registry's or a vendor's own topics, such as ${skipped[0]}. ` +
        'If you need one, list it under "mirrors".',
    )
  return {
    filters,
    included,
    hasExclusions: exclude !== undefined,
    byName: named.filter(name => isLeftOutOfAutoCreate(name)),
  }
}

export function selectGroups(connector: Connector, context: PolicyContext): Filter[] {
  checkFilterClass(connector, 'group.filter.class', context)
  return filtersOf(
    patternsOf(context.report.take(connector, 'groups'), '.*', context),
    patternsOf(exclusionOf(connector, 'groups', context), 'console-consumer-.*, connect-.*, __.*', context),
  )
}

/** Returns a predicate for the topic configs that the user excludes. */
export function excludedConfigs(connector: Connector, context: PolicyContext): (name: string) => boolean {
  checkFilterClass(connector, 'config.property.filter.class', context)
  const patterns = patternsOf(exclusionOf(connector, 'config.properties', context), '', context)
  return name => patterns.some(pattern => matches(withTypes({ ...pattern, filterType: 'EXCLUDE' }), name))
}

const withTypes = (filter: Filter): NameFilter => ({ ...filter, topicTypes: [] })

function filtersOf(included: readonly NamePattern[], excluded: readonly NamePattern[]): Filter[] {
  const typed = (patterns: readonly NamePattern[], filterType: Filter['filterType']): Filter[] =>
    compacted([...new Map(patterns.map(one => [`${one.patternType} ${one.name}`, one])).values()]).map(pattern => ({
      ...pattern,
      filterType,
    }))
  return [...typed(included, 'INCLUDE'), ...typed(excluded, 'EXCLUDE')]
}

function exclusionOf(connector: Connector, list: string, { report }: PolicyContext): Setting | undefined {
  const setting = report.take(connector, `${list}.exclude`, `${list}.blacklist`)
  if (setting?.key.endsWith('.blacklist'))
    report.warn(setting, `The link applies ${list}.blacklist, which MirrorMaker ignores from Kafka 4.0 on.`)
  return setting
}

function patternsOf(setting: Setting | undefined, initial: string, context: PolicyContext): NamePattern[] {
  const { report, place } = context
  // A backslash at the end of the line makes the next property part of the value.
  if (setting && (hasPlaceholder(setting.value) || /(password|secret|key)\s*=/i.test(setting.value))) {
    report.error(setting, `${setting.name} contains a placeholder or another property. Write the patterns themselves.`)
    return []
  }
  const { patterns, problems } = translatePatterns(setting?.value ?? initial, context)
  for (const problem of problems) report.error(setting ?? place, problem)
  return patterns
}

function checkFilterClass(connector: Connector, key: string, { report }: PolicyContext): void {
  const setting = report.take(connector, key)
  if (setting && !/^org\.apache\.kafka\.connect\.mirror\.Default\w+Filter$/.test(setting.value))
    report.error(setting, `A link cannot run the custom class of ${key}. Express its rules in the links file.`)
}
