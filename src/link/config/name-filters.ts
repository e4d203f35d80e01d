/** Parses topic, group and subject filters from the JSON of a link property, and matches names against them. */
import { type ConfigRow, ConfigValueError } from '../../core/config-rows.ts'
import { fieldsOf, filterList, oneOf } from './filter-json.ts'
import { nameRegex } from './name-regex.ts'

/** Selects the offsets of groups that read this cluster's mirrors, or the peer's mirrors of this cluster's topics. */
export type TopicType = 'LOCAL_MIRROR' | 'REMOTE_MIRROR'

export interface NameFilter {
  readonly name: string
  /** LITERAL and REGEX match the whole name, and the LITERAL `*` every name. PREFIXED matches the start of a name. */
  readonly patternType: 'LITERAL' | 'PREFIXED' | 'REGEX'
  readonly filterType: 'INCLUDE' | 'EXCLUDE'
  /** For group filters. An INCLUDE defaults to LOCAL_MIRROR, and an EXCLUDE to both types. */
  readonly topicTypes: readonly TopicType[]
}

export type FilterKind = 'topicFilters' | 'groupFilters' | 'subjectFilters'

/** Every name is matched against every expression on the event loop. */
const REGEX_FILTERS_MAX = 100
/** The state record of a link stores each property as a string of Kafka's protocol. */
export const TEXT_BYTES_MAX = 32_767

/** True if a filter includes the name and none excludes it. */
export function isSelected(filters: readonly NameFilter[], name: string): boolean {
  const { include, exclude } = decidingFilters(filters, name)
  return include !== undefined && exclude === undefined
}

/** Like `isSelected`, for a group's offsets in topics of one type. */
export const isSelectedFor = (filters: readonly NameFilter[], group: string, topicType: TopicType): boolean =>
  isSelected(
    filters.filter(({ topicTypes }) => topicTypes.includes(topicType)),
    group,
  )

/** True if an INCLUDE filter applies to this topic type. */
export const includesType = (filters: readonly NameFilter[], topicType: TopicType): boolean =>
  filters.some(({ filterType, topicTypes }) => filterType === 'INCLUDE' && topicTypes.includes(topicType))

/** The first matching filter of each type. An EXCLUDE takes precedence, whatever its position. */
export function decidingFilters(
  filters: readonly NameFilter[],
  name: string,
): { readonly include: NameFilter | undefined; readonly exclude: NameFilter | undefined } {
  const first = (type: NameFilter['filterType']) =>
    filters.find(filter => filter.filterType === type && matches(filter, name))
  return { include: first('INCLUDE'), exclude: first('EXCLUDE') }
}

/** Describes a filter for messages. */
export const filterText = ({ filterType, patternType, name }: NameFilter): string =>
  `${filterType} ${patternType} '${name}'`

export function matches({ patternType, name: pattern }: NameFilter, name: string): boolean {
  if (patternType === 'PREFIXED') return name.startsWith(pattern)
  if (patternType === 'REGEX') return nameRegex(pattern).testExact(name)
  return pattern === '*' || pattern === name
}

/** An empty text means no filters. Throws ConfigValueError. */
export function parseNameFilters(text: string, kind: FilterKind): NameFilter[] {
  if (text.trim() === '') return []
  const filters = filterList(text, kind).map(filter => oneFilter(filter, kind))
  const expressions = filters.filter(isRegex)
  if (expressions.length > REGEX_FILTERS_MAX)
    throw new ConfigValueError(
      `has ${expressions.length} REGEX filters (limit ${REGEX_FILTERS_MAX}). Join some of them with |`,
    )
  for (const { name } of expressions) nameRegex(name)
  return filters
}

export const groupFiltersOf = (configs: { must(key: 'consumer.offset.group.filters'): string }): NameFilter[] =>
  parseNameFilters(configs.must('consumer.offset.group.filters'), 'groupFilters')

/** Undefined if the peer publishes no filters, or this version cannot parse them. */
export function parsePublishedFilters(text: string | undefined, kind: FilterKind): NameFilter[] | undefined {
  if (text === undefined) return undefined
  try {
    return parseNameFilters(text, kind)
  } catch {
    return undefined
  }
}

const isRegex = ({ patternType }: NameFilter): boolean => patternType === 'REGEX'

/** The row of a property that holds name filters. Its text is stored as given. */
export const nameFiltersRow = (kind: FilterKind, doc: string): ConfigRow<string> => ({
  type: 'json',
  default: '',
  mutable: true,
  allowed: `{"${kind}":[{"name","patternType","filterType"${kind === 'groupFilters' ? ',"topicTypes"' : ''}}]}`,
  doc,
  parse: text => {
    const bytes = Buffer.byteLength(text)
    if (bytes > TEXT_BYTES_MAX)
      throw new ConfigValueError(
        `has ${bytes} bytes (limit ${TEXT_BYTES_MAX}). Replace lists of names with PREFIXED or REGEX filters`,
      )
    parseNameFilters(text, kind)
    return text.trim() === '' ? '' : text
  },
  format: value => value,
})

function oneFilter(value: unknown, kind: FilterKind): NameFilter {
  const known = ['name', 'patternType', 'filterType', ...(kind === 'groupFilters' ? ['topicTypes'] : [])]
  const fields = fieldsOf(value, known, 'a filter')
  const { name, patternType } = fields
  const filterType = oneOf(fields['filterType'], ['INCLUDE', 'EXCLUDE'], 'filterType')
  const { topicTypes = filterType === 'INCLUDE' ? ['LOCAL_MIRROR'] : ['LOCAL_MIRROR', 'REMOTE_MIRROR'] } = fields
  if (Array.isArray(name))
    throw new ConfigValueError('has a filter whose name is a list. Use one filter for each name, and put it in quotes')
  if (typeof name !== 'string' || name === '') throw new ConfigValueError('has a filter without a name')
  if (!Array.isArray(topicTypes) || topicTypes.length === 0)
    throw new ConfigValueError('has topicTypes that is not a list of LOCAL_MIRROR and REMOTE_MIRROR')
  return {
    name,
    patternType: oneOf(patternType, ['LITERAL', 'PREFIXED', 'REGEX'], 'patternType'),
    filterType,
    topicTypes: topicTypes.map(type => oneOf(type, ['LOCAL_MIRROR', 'REMOTE_MIRROR'], 'topicTypes')),
  }
}
