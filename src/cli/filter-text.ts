/** Shows the JSON of a link's filters as one line for people, in the notation of `--topics`: `shop.*` is a prefix. */

/** The link properties that hold filters, and the key of their list. */
export const FILTER_LISTS: ReadonlyMap<string, string> = new Map([
  ['acl.filters', 'aclFilters'],
  ['auto.create.mirror.topics.filters', 'topicFilters'],
  ['consumer.offset.group.filters', 'groupFilters'],
  ['schema.sync.subject.filters', 'subjectFilters'],
])

interface NameFilter {
  readonly name: string
  readonly patternType: string
  readonly filterType: string
  readonly topicTypes?: readonly string[]
}

type AclFilter = Partial<Record<'resourceFilter' | 'accessFilter', Readonly<Record<string, string | null>> | null>>

/** For example `include shop.*, orders; exclude shop.tmp`. Undefined for another property, or for invalid filters. */
export function filterText(property: string, value: string): string | undefined {
  const key = FILTER_LISTS.get(property)
  if (key === undefined) return undefined
  try {
    const filters = JSON.parse(value)[key]
    return (key === 'aclFilters' ? filters.map(aclText).join('; ') : namesText(filters)) || 'none'
  } catch {
    return undefined
  }
}

function namesText(filters: readonly NameFilter[]): string {
  const byType = Map.groupBy(filters, ({ filterType }) => filterType.toLowerCase())
  return [...byType].map(([type, ofType]) => `${type} ${ofType.map(patternText).join(', ')}`).join('; ')
}

function patternText({ name, patternType, topicTypes }: NameFilter): string {
  const type = patternType.toUpperCase()
  const isPlain = /^[\w.-]+$/.test(name) || (name === '*' && type === 'LITERAL')
  const shown = isPlain ? name : `"${name}"`
  const pattern = type === 'REGEX' ? `regex "${name}"` : type === 'PREFIXED' ? `${shown}*` : shown
  return topicTypes ? `${pattern} (${topicTypes.join(' and ')})` : pattern
}

const TEXT_FIELDS: ReadonlySet<string> = new Set(['name', 'principal', 'host'])

function aclText({ resourceFilter, accessFilter }: AclFilter): string {
  const conditions = Object.entries({ ...resourceFilter, ...accessFilter }).flatMap(([field, value]) => {
    if (value === null) return []
    if (TEXT_FIELDS.has(field)) return `${field} "${value}"`
    return value.toUpperCase() === 'ANY' ? [] : `${field} ${value.toUpperCase()}`
  })
  return conditions.length === 0 ? 'all ACLs' : `ACLs with ${conditions.join(', ')}`
}
