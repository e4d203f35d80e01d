/** Compares the resource patterns of ACLs, and narrows one to a selection. It is pure. */
import { isSelected, type NameFilter } from '../../config/name-filters.ts'
import { aclText, coversName } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'

export type Pattern = Pick<AclBinding, 'patternType' | 'resourceName'>

const LITERAL = 3
const PREFIXED = 4

export const isWildcard = ({ patternType, resourceName }: Pattern): boolean =>
  patternType !== PREFIXED && resourceName === '*'

/** True for a prefix or the wildcard. */
export const isWide = (pattern: Pattern): boolean => pattern.patternType === PREFIXED || isWildcard(pattern)

/** True if `outer` matches every name that `inner` matches. */
export const contains = (outer: Pattern, inner: Pattern): boolean =>
  isWildcard(outer) ||
  (!isWildcard(inner) && (isWide(outer) || !isWide(inner)) && coversName(outer, inner.resourceName))

export const withPattern = (acl: AclBinding, { patternType, resourceName }: Pattern): AclBinding => ({
  ...acl,
  patternType,
  resourceName,
})

const literal = (resourceName: string): Pattern => ({ patternType: LITERAL, resourceName })

/** Undefined for a regular expression, which no ACL can express. */
const patternOf = ({ patternType, name }: NameFilter): Pattern | undefined =>
  patternType === 'REGEX'
    ? undefined
    : { patternType: patternType === 'PREFIXED' ? PREFIXED : LITERAL, resourceName: name }

/** The patterns that match only selected names. */
export function selectedPatterns(filters: readonly NameFilter[], isExempt: (name: string) => boolean): Selected {
  const { INCLUDE = [], EXCLUDE = [] } = Object.groupBy(filters, ({ filterType }) => filterType)
  const excluded = EXCLUDE.filter(one => one.patternType !== 'LITERAL' || !isExempt(one.name)).map(patternOf)
  return {
    included: INCLUDE.flatMap(filter => patternOf(filter) ?? []),
    isUnbroken: pattern =>
      isWide(pattern)
        ? excluded.every(other => other && !contains(pattern, other) && !contains(other, pattern))
        : isSelected(filters, pattern.resourceName),
  }
}

export interface Selected {
  readonly included: readonly Pattern[]
  /** True if no EXCLUDE filter can match one of its names. */
  readonly isUnbroken: (pattern: Pattern) => boolean
}

/**
 * The parts of a wide pattern that lie inside the selections, or are among `names`. Undefined if the whole pattern lies
 * inside. A prefix with an excluded name is replaced by those of `names` that it matches.
 */
export function narrowedPattern(
  wide: Pattern,
  selections: readonly Selected[],
  names: readonly string[],
): Pattern[] | undefined {
  if (selections.some(({ included, isUnbroken }) => included.some(one => contains(one, wide)) && isUnbroken(wide)))
    return undefined
  const parts = selections.flatMap(({ included, isUnbroken }) =>
    included.filter(one => contains(wide, one) && isUnbroken(one)),
  )
  const prefixes = parts.filter(isWide)
  const single = new Set([...parts.flatMap(one => (isWide(one) ? [] : one.resourceName)), ...names])
  const rest = [...single].filter(name => coversName(wide, name) && !prefixes.some(one => coversName(one, name)))
  return [...prefixes, ...rest.map(literal)]
}

const withoutPattern = (acl: AclBinding): string => aclText(withPattern(acl, literal('')))

/** The result returns those of the entries that equal another one, except that their pattern contains its pattern. */
export function coveringAmong(acls: readonly AclBinding[]): (acl: AclBinding) => AclBinding[] {
  const alike = Map.groupBy(acls, withoutPattern)
  return acl => (alike.size === 0 ? [] : (alike.get(withoutPattern(acl))?.filter(wide => contains(wide, acl)) ?? []))
}
