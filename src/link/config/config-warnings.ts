/** Warnings about link properties that are valid, but that do not do what their author probably intended. */

import { nearestKey } from '../../core/config-rows.ts'
import { isIamTokenHandler } from '../../core/iam-token-handler.ts'
import { filtersOfFeature } from './link-config-rows.ts'
import { matches, type NameFilter, parseNameFilters } from './name-filters.ts'
import { belongsElsewhere, tunnelWarnings } from './tunnel-configs.ts'

type Overrides = ReadonlyMap<string, string>
type Noun = 'topic' | 'group' | 'subject'

/** Topic configs of Kafka 2.1 and later that a link can sync. */
export const syncableTopicConfigs: readonly string[] = `
  cleanup.policy compression.gzip.level compression.lz4.level compression.zstd.level delete.retention.ms
  file.delete.delay.ms flush.messages flush.ms index.interval.bytes internal.segment.bytes max.compaction.lag.ms
  max.message.bytes message.downconversion.enable message.format.version message.timestamp.after.max.ms
  message.timestamp.before.max.ms message.timestamp.difference.max.ms message.timestamp.type min.cleanable.dirty.ratio
  min.compaction.lag.ms preallocate retention.bytes retention.ms segment.bytes segment.index.bytes segment.jitter.ms
  segment.ms`
  .trim()
  .split(/\s+/)

/** Stored and described, but ignored. */
const WITHOUT_EFFECT: readonly string[] = ['replica.socket.receive.buffer.bytes', 'sasl.login.callback.handler.class']

/** The values must be valid. */
export function configWarnings(overrides: Overrides): string[] {
  const unused = [...overrides.keys()].filter(
    key => belongsElsewhere(key, overrides) || (WITHOUT_EFFECT.includes(key) && !isIamTokenHandler(overrides.get(key))),
  )
  return [
    ...(unused.length > 0 ? [`Accepted without effect: ${unused.join(', ')}.`] : []),
    ...tunnelWarnings(overrides),
    ...featureWarnings(overrides),
    ...filterWarnings(overrides, 'auto.create.mirror.topics.filters', 'topic'),
    ...filterWarnings(overrides, 'consumer.offset.group.filters', 'group'),
    ...filterWarnings(overrides, 'schema.sync.subject.filters', 'subject'),
    ...includeWarnings(overrides),
    ...placeholderWarnings(overrides),
  ]
}

/** Finds leftover quotes, shell variables and template expressions. Secrets are sealed, so they never match. */
function placeholderWarnings(overrides: Overrides): string[] {
  return [...overrides].flatMap(([key, text]) => {
    if (/^(["']).*\1$/.test(text)) return `${key} is in quotes, which become part of the value. Remove them.`
    const placeholder = /\$\{(?!file:|env:)[^{}]{1,100}\}|\{\{[^{}]{1,100}\}\}/.exec(text)?.[0]
    return placeholder ? `${key} contains ${placeholder}, which is not replaced and becomes part of the value.` : []
  })
}

const EVERY_NAME = '[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]'

const WITHOUT_FILTERS = {
  'acl.filters': 'no ACLs are synced',
  'consumer.offset.group.filters': `no offsets are synced. To sync every group, set it to {"groupFilters":${EVERY_NAME}}`,
  'auto.create.mirror.topics.filters': `no mirrors are created. To mirror every topic, set it to {"topicFilters":${EVERY_NAME}}`,
} as const

function featureWarnings(overrides: Overrides): string[] {
  return Object.entries(filtersOfFeature).flatMap(([feature, filters]) => {
    if (overrides.get(filters))
      return overrides.has(feature) ? [] : `${filters} has no effect until ${feature} is set to true.`
    if (overrides.get(feature) !== 'true') return []
    return `${feature} is true, but ${filters} is not set, so ${WITHOUT_FILTERS[filters]}.`
  })
}

function filterWarnings(overrides: Overrides, key: string, noun: Noun): string[] {
  const filters = parseNameFilters(overrides.get(key) ?? '', `${noun}Filters`)
  const warnings = filters.flatMap(filter => patternWarning(filter, noun) ?? [])
  const includes = filters.filter(({ filterType }) => filterType === 'INCLUDE')
  const excludes = filters.filter(({ filterType }) => filterType === 'EXCLUDE')
  if (filters.length > 0 && includes.length === 0)
    warnings.push(`there is no INCLUDE filter, so no ${noun} is selected. Add one with the LITERAL name "*".`)
  for (const include of includes) {
    const exclude = excludes.find(filter => covers(filter, include))
    if (exclude)
      warnings.push(
        `INCLUDE ${quoted(include)} selects no ${noun}, because EXCLUDE ${quoted(exclude)} takes precedence.`,
      )
  }
  return warnings.map(warning => `${key}: ${warning}`)
}

const quoted = ({ name }: NameFilter): string => JSON.stringify(name)

const matchesAll = ({ name, patternType }: NameFilter): boolean =>
  (name === '*' && patternType === 'LITERAL') || (name === '.*' && patternType === 'REGEX')

function covers(outer: NameFilter, inner: NameFilter): boolean {
  if (!inner.topicTypes.every(type => outer.topicTypes.includes(type))) return false
  if (matchesAll(outer) || matchesAll(inner)) return matchesAll(outer)
  if (inner.patternType === 'LITERAL') return matches(outer, inner.name)
  if (inner.patternType !== outer.patternType) return false
  return inner.patternType === 'PREFIXED' ? inner.name.startsWith(outer.name) : inner.name === outer.name
}

/** A group ID may contain any character, a topic name may not. */
function patternWarning(filter: NameFilter, noun: Noun): string | undefined {
  if (filter.patternType === 'REGEX') return regexWarning(filter)
  const suspicious = noun === 'topic' ? /[^\w.-]/ : /[*?^\p{Cc}]|^\s|\s$/u
  if (matchesAll(filter) || !suspicious.test(filter.name)) return undefined
  const effect = noun === 'topic' ? 'can match no topic' : `probably matches no ${noun}`
  const prefix = /^\^?([\w.-]*)\*$/.exec(filter.name)?.[1]
  const spelling = /^\.?$/.test(prefix ?? '')
    ? '"name":"*","patternType":"LITERAL"'
    : `"name":"${prefix}","patternType":"PREFIXED"`
  const remedy =
    prefix === undefined ? 'Use one filter for each name or prefix, or the patternType REGEX' : `Write ${spelling}`
  return `the ${filter.filterType} filter ${quoted(filter)} ${effect}, because names are compared literally. ${remedy}.`
}

/** Finds the habits of shell patterns and of MirrorMaker's lists, which are valid RE2 with another meaning. */
function regexWarning(filter: NameFilter): string | undefined {
  const subject = `the ${filter.filterType} filter ${quoted(filter)}`
  if (/^[\w.-]*[\w-]\*$/.test(filter.name))
    return `${subject} is a REGEX, in which * repeats only the character before it. Write .* to match any text.`
  if (/\p{Cc}/u.test(filter.name)) return `${subject} contains a control character. Write a backslash as \\\\ in JSON.`
  if (/,|^\s|\s$/.test(filter.name.replace(/\\.|\{\d+,\d*\}|\[[^\]]*\]/g, '_')))
    return `${subject} matches only names with its comma or space. Separate alternatives with | and no spaces.`
  return undefined
}

function includeWarnings(overrides: Overrides): string[] {
  const names = overrides.get('topic.config.sync.include')?.split(',') ?? []
  const unknown = names.filter(name => name !== '' && !syncableTopicConfigs.includes(name))
  return unknown.slice(0, syncableTopicConfigs.length).map(name => {
    const nearest = nearestKey(name, syncableTopicConfigs)
    const suggestion = nearest === undefined ? '.' : `; did you mean "${nearest}"?`
    return `topic.config.sync.include lists ${JSON.stringify(name)}, which is not a known topic config${suggestion}`
  })
}
