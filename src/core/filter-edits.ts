/** Adds plain names to the JSON of topic or group filters. `orders` is a name, `shop.*` a prefix, and `*` everything. */

interface Filter {
  readonly name: string
  readonly patternType: string
  readonly filterType: string
  readonly topicTypes?: readonly string[]
}

export type NamePattern = Pick<Filter, 'name'> & { readonly patternType: 'LITERAL' | 'PREFIXED' }

export interface FilterEdit {
  readonly include: readonly NamePattern[]
  readonly exclude: readonly NamePattern[]
}

/** The value of `acl.filters` that selects every ACL. */
export const ALL_ACLS: string = JSON.stringify({
  aclFilters: [
    {
      resourceFilter: { resourceType: 'any', patternType: 'any' },
      accessFilter: { operation: 'any', permissionType: 'any' },
    },
  ],
})

export const patternOf = (text: string): NamePattern =>
  text.length > 1 && text.endsWith('*')
    ? { name: text.slice(0, -1), patternType: 'PREFIXED' }
    : { name: text, patternType: 'LITERAL' }

const isSame = (filter: Filter, { name, patternType }: NamePattern): boolean =>
  filter.name === name && filter.patternType.toUpperCase() === patternType

function covers(filter: Filter, pattern: NamePattern): boolean {
  if (filter.topicTypes?.every(type => type.toUpperCase() !== 'LOCAL_MIRROR')) return false
  if (isSame(filter, patternOf('*')) || isSame(filter, pattern)) return true
  return filter.patternType.toUpperCase() === 'PREFIXED' && pattern.name !== '*' && pattern.name.startsWith(filter.name)
}

/**
 * `text` is empty or holds valid filters, which stay. Including a name removes its own exclusion. Throws RangeError if
 * a wider exclusion would override it.
 */
export function editedFilters(text: string, kind: 'topicFilters' | 'groupFilters', edit: FilterEdit): string {
  let filters: Filter[] = text.trim() === '' ? [] : JSON.parse(text)[kind]
  const ofType = (type: string): Filter[] => filters.filter(({ filterType }) => filterType.toUpperCase() === type)
  const add = (pattern: NamePattern, filterType: string): void => {
    if (!ofType(filterType).some(filter => covers(filter, pattern))) filters.push({ ...pattern, filterType })
  }
  for (const pattern of edit.include) {
    const lifted = ofType('EXCLUDE').filter(filter => isSame(filter, pattern))
    filters = filters.filter(filter => !lifted.includes(filter))
    add(pattern, 'INCLUDE')
  }
  for (const pattern of edit.include) {
    const wider = ofType('EXCLUDE').find(filter => covers(filter, pattern))
    if (wider) throw new RangeError(`"${pattern.name}" stays excluded by the filter on "${wider.name}"`)
  }
  for (const pattern of edit.exclude) add(pattern, 'EXCLUDE')
  return JSON.stringify({ [kind]: filters })
}
