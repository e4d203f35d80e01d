/** Which source ACLs belong to what a link moves, for `acl.sync.scope=SELECTION`. */

import { isConnectStatus } from '../../../core/vocabulary/connect-topics.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { groupFiltersOf, isSelected, type NameFilter, parseNameFilters } from '../../config/name-filters.ts'
import { aclOperations, aclResourceTypes, aclText, coversName } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'
import {
  contains,
  coveringAmong,
  isWide,
  isWildcard,
  narrowedPattern,
  type Pattern,
  selectedPatterns,
  withPattern,
} from './acl-patterns.ts'
import { isDeny, limits } from './withheld-acls.ts'

type Operations = Readonly<Record<string, readonly string[]>>

/** The permissions that a link uses, by resource type. */
const LINK_OPERATIONS: Operations = {
  TOPIC: ['READ', 'DESCRIBE', 'DESCRIBE_CONFIGS'],
  GROUP: ['DESCRIBE', 'DESCRIBE_CONFIGS'],
  CLUSTER: ['DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER'],
  TRANSACTIONAL_ID: ['DESCRIBE'],
}

const FORWARDING_OPERATIONS: Operations = { TOPIC: ['WRITE'], CLUSTER: ['IDEMPOTENT_WRITE'] }

/** What nodes in client mode use at their own cluster. */
const NODE_OPERATIONS: Operations = {
  TOPIC: ['CREATE', 'WRITE', 'DELETE', 'ALTER', 'ALTER_CONFIGS'],
  GROUP: ['READ', 'DELETE', 'ALTER_CONFIGS'],
  TRANSACTIONAL_ID: ['WRITE'],
}

/** Only nodes in client mode need this grant. The peer of a bidirectional link can share their principal. */
const isOfNodes = (acl: AclBinding): boolean =>
  aclResourceTypes[acl.resourceType] === 'TRANSACTIONAL_ID' && acl.resourceName === '__lockstep' && !isDeny(acl)

/** The link's own principals, which the destination does not need. One with other ACLs may serve an application too. */
export function linkOnlyPrincipals(
  users: readonly string[],
  acls: readonly AclBinding[],
  forwards: boolean,
): Set<string> {
  const principals = new Set(users.map(user => `User:${user}`))
  const tables = forwards ? [LINK_OPERATIONS, FORWARDING_OPERATIONS] : [LINK_OPERATIONS]
  const ofNodes = new Set(acls.filter(isOfNodes).map(({ principal }) => principal))
  for (const { principal, resourceType, operation } of acls) {
    const all = ofNodes.has(principal) ? [...tables, NODE_OPERATIONS] : tables
    if (!all.some(used => used[aclResourceTypes[resourceType] ?? '']?.includes(aclOperations[operation] ?? '')))
      principals.delete(principal)
  }
  return principals
}

export interface AclSelection {
  readonly configs: LinkConfigs
  /** The source topics that have a mirror, also a stopped one. */
  readonly mirrored: readonly string[]
  /** The topic filters of the other half of a bidirectional link. */
  readonly inherited?: readonly NameFilter[]
}

export interface AclScope extends AclSelection {
  /** The names under which the link authenticates. */
  readonly users: readonly string[]
  /** The principals of the source's own nodes, which need no grants here. */
  readonly nodes?: readonly string[]
  /** The entries that the link has copied earlier. */
  readonly copied?: readonly AclBinding[]
}

/** Returns what replaces an entry that reaches beyond the selection, which may be nothing. Undefined for other entries. */
export type Narrowing = (acl: AclBinding) => AclBinding[] | undefined

const topicFiltersOf = (configs: LinkConfigs): NameFilter[] =>
  parseNameFilters(configs.must('auto.create.mirror.topics.filters'), 'topicFilters')

/** A group that has moved is excluded from the offset sync, and still needs its ACLs. */
const includedGroups = (configs: LinkConfigs): NameFilter[] => groupFiltersOf(configs).filter(isInclude)

/**
 * No filter selects transactional ids, and a link need not select groups. A prefix then counts as the application's
 * own, but the wildcard would let its principal disturb every other application of the destination.
 */
export function narrowingOf({ configs, mirrored, inherited = [] }: AclSelection): Narrowing {
  const names = new Set(mirrored)
  const isOfLink = (name: string): boolean => names.has(name) || isConnectStatus(name, mirrored)
  const filters = [topicFiltersOf(configs), inherited]
  const topics = filters.map(each => selectedPatterns(each, isOfLink))
  const topicNames = [...mirrored, ...filters.flat().flatMap(({ name }) => (isOfLink(name) ? name : []))]
  const groups = includedGroups(configs)
  const narrow = (acl: AclBinding): Pattern[] | undefined => {
    const type = aclResourceTypes[acl.resourceType]
    if (type === 'TOPIC') return narrowedPattern(acl, topics, topicNames)
    if (type === 'GROUP' && groups.length > 0) return narrowedPattern(acl, [selectedPatterns(groups, () => false)], [])
    return isWildcard(acl) ? [] : undefined
  }
  const known = new Map<string, Pattern[] | undefined>()
  return acl => {
    if (!isWide(acl)) return undefined
    const key = `${acl.resourceType} ${acl.patternType} ${acl.resourceName}`
    return known.getOrInsertComputed(key, () => narrow(acl))?.map(pattern => withPattern(acl, pattern))
  }
}

export interface ScopedAcls {
  /** Narrowed to the selection. */
  readonly entries: readonly AclBinding[]
  /** The ALLOW entries that an application may need, but that cannot be narrowed. */
  readonly tooWide: readonly AclBinding[]
}

/**
 * An ACL does not say which groups and transactional ids belong to a topic. Unless a filter names them, those of the
 * topics' principals count. Cluster ACLs never do.
 */
export function scopedAcls(acls: readonly AclBinding[], scope: AclScope): ScopedAcls {
  const { configs, mirrored, inherited = [], users, nodes = [], copied = [] } = scope
  const [topics, groups] = [topicFiltersOf(configs), includedGroups(configs)]
  const names = new Set(mirrored)
  const own = linkOnlyPrincipals(users, acls, configs.must('mirror.produce.forwarding.enable')).union(new Set(nodes))
  const ofTopics = acls.filter(
    acl =>
      aclResourceTypes[acl.resourceType] === 'TOPIC' &&
      (names.has(acl.resourceName) ||
        isConnectStatus(acl.resourceName, mirrored) ||
        overlaps(topics, acl) ||
        overlaps(inherited, acl) ||
        (isWide(acl) && mirrored.some(each => coversName(acl, each)))),
  )
  const mayUseTopics = usersOf(ofTopics, mirrored)
  const named = groups.filter(({ name }) => name !== '*')
  const isInScope = (acl: AclBinding): boolean => {
    const type = aclResourceTypes[acl.resourceType]
    if (type !== 'GROUP') return type === 'TRANSACTIONAL_ID' && mayUseTopics(acl)
    return overlaps(named, acl) || (mayUseTopics(acl) && (groups.length === 0 || overlaps(groups, acl)))
  }
  const isOfTopics = new Set(ofTopics)
  const found = acls.filter(acl => (isOfTopics.has(acl) || isInScope(acl)) && !own.has(acl.principal))
  const narrowed = narrowingOf(scope)
  const entries = found.flatMap(acl => narrowed(acl) ?? acl)
  const all = [...entries, ...limitingDenies(acls.filter(isDeny), entries, copied)]
  return {
    entries: [...new Map(all.map(acl => [aclText(acl), acl])).values()],
    tooWide: found.filter(acl => !isDeny(acl) && isInScope(acl) && mayUseTopics(acl) && narrowed(acl)?.length === 0),
  }
}

/** The entries that the link copies. */
export const aclsInScope = (acls: readonly AclBinding[], scope: AclScope): readonly AclBinding[] =>
  scopedAcls(acls, scope).entries

/** No ALLOW may lose a DENY that limits it at the source. Returns the missing ones, narrowed to that ALLOW. */
function limitingDenies(
  denies: readonly AclBinding[],
  entries: readonly AclBinding[],
  copied: readonly AclBinding[],
): AclBinding[] {
  if (denies.length === 0) return []
  const allows = [...entries, ...copied].filter(acl => !isDeny(acl))
  // An ALLOW on one name for one user has the same scope as a DENY on that name for that user.
  const broad = allows.filter(acl => isWide(acl) || !isOneUser(acl))
  const covering = coveringAmong(entries.filter(acl => isDeny(acl) && isWide(acl)))
  return denies
    .flatMap(deny =>
      (isWide(deny) ? allows : broad)
        .filter(allow => limits(deny, allow))
        .map(allow => (contains(deny, allow) ? withPattern(deny, allow) : deny)),
    )
    .filter(deny => covering(deny).length === 0)
}

/** A principal is left out only on evidence. A topic without an ACL may be open, and a user may belong to a group. */
function usersOf(ofTopics: readonly AclBinding[], mirrored: readonly string[]): (acl: AclBinding) => boolean {
  const allows = ofTopics.filter(acl => !isDeny(acl))
  const principals = new Set(allows.map(({ principal }) => principal))
  const { wide = [], literal = [] } = Object.groupBy(ofTopics, acl => (isWide(acl) ? 'wide' : 'literal'))
  const closed = new Set(literal.map(({ resourceName }) => resourceName))
  const isKnown =
    allows.every(isOneUser) && mirrored.every(name => closed.has(name) || wide.some(acl => coversName(acl, name)))
  return acl => !isKnown || !isOneUser(acl) || principals.has(acl.principal)
}

const isOneUser = ({ principal }: AclBinding): boolean => principal.startsWith('User:') && principal !== 'User:*'

const isInclude = ({ filterType }: NameFilter): boolean => filterType === 'INCLUDE'

/** A regular expression is assumed to overlap every prefix. */
const overlaps = (filters: readonly NameFilter[], acl: AclBinding): boolean =>
  isSelected(isWide(acl) ? filters.filter(isInclude) : filters, acl.resourceName) ||
  (isWide(acl) && filters.some(one => isInclude(one) && (one.patternType === 'REGEX' || coversName(acl, one.name))))
