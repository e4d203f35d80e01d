/** Which source ACLs belong to what a link moves, for `acl.sync.scope=SELECTION`. */

import { isConnectStatus } from '../../../core/vocabulary/connect-topics.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { groupFiltersOf, isSelected, type NameFilter, parseNameFilters } from '../../config/name-filters.ts'
import { aclOperations, aclPatternTypes, aclResourceTypes } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'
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

export interface AclScope {
  readonly configs: LinkConfigs
  /** The source topics that have a mirror, also a stopped one. */
  readonly mirrored: readonly string[]
  /** The topic filters of the other half of a bidirectional link, while they apply here. */
  readonly inherited?: readonly NameFilter[]
  /** The names under which the link authenticates. */
  readonly users: readonly string[]
}

/**
 * An ACL does not say which groups and transactional ids belong to a topic. Unless a filter names them, those of the
 * topics' principals count. Cluster ACLs never do.
 */
export function aclsInScope(
  acls: readonly AclBinding[],
  { configs, mirrored, inherited = [], users }: AclScope,
): Set<AclBinding> {
  const topics = parseNameFilters(configs.must('auto.create.mirror.topics.filters'), 'topicFilters')
  // A group that has moved is excluded from the offset sync, and still needs its ACLs.
  const groups = groupFiltersOf(configs).filter(isInclude)
  const names = new Set(mirrored)
  const own = linkOnlyPrincipals(users, acls, configs.must('mirror.produce.forwarding.enable'))
  const ofTopics = acls.filter(
    acl =>
      aclResourceTypes[acl.resourceType] === 'TOPIC' &&
      (names.has(acl.resourceName) ||
        isConnectStatus(acl.resourceName, mirrored) ||
        overlaps(topics, acl) ||
        overlaps(inherited, acl) ||
        (isWide(acl) && mirrored.some(each => covers(acl, each)))),
  )
  const mayUseTopics = usersOf(ofTopics, mirrored)
  const named = groups.filter(({ name }) => name !== '*')
  const isInScope = (acl: AclBinding): boolean => {
    const type = aclResourceTypes[acl.resourceType]
    if (type !== 'GROUP') return type === 'TRANSACTIONAL_ID' && mayUseTopics(acl)
    return overlaps(named, acl) || (mayUseTopics(acl) && (groups.length === 0 || overlaps(groups, acl)))
  }
  const found = new Set([...ofTopics, ...acls.filter(isInScope)].filter(acl => !own.has(acl.principal)))
  // An ALLOW on a prefix or for all users reaches beyond the selection, so it must not lose the DENY entries that limit it.
  const wide = [...found].filter(acl => (isWide(acl) || !isOneUser(acl)) && !isDeny(acl))
  for (const acl of acls) if (isDeny(acl) && wide.some(allow => limits(acl, allow))) found.add(acl)
  return found
}

/** A principal is left out only on evidence. A topic without an ACL may be open, and a user may belong to a group. */
function usersOf(ofTopics: readonly AclBinding[], mirrored: readonly string[]): (acl: AclBinding) => boolean {
  const allows = ofTopics.filter(acl => !isDeny(acl))
  const principals = new Set(allows.map(({ principal }) => principal))
  const { wide = [], literal = [] } = Object.groupBy(ofTopics, acl => (isWide(acl) ? 'wide' : 'literal'))
  const closed = new Set(literal.map(({ resourceName }) => resourceName))
  const isKnown =
    allows.every(isOneUser) && mirrored.every(name => closed.has(name) || wide.some(acl => covers(acl, name)))
  return acl => !isKnown || !isOneUser(acl) || principals.has(acl.principal)
}

const isOneUser = ({ principal }: AclBinding): boolean => principal.startsWith('User:') && principal !== 'User:*'

const isInclude = ({ filterType }: NameFilter): boolean => filterType === 'INCLUDE'

const isPrefixed = ({ patternType }: AclBinding): boolean => aclPatternTypes[patternType] === 'PREFIXED'

const isWide = (acl: AclBinding): boolean => isPrefixed(acl) || acl.resourceName === '*'

const covers = (wide: AclBinding, name: string): boolean => !isPrefixed(wide) || name.startsWith(wide.resourceName)

/** A regular expression is assumed to overlap every prefix. */
const overlaps = (filters: readonly NameFilter[], acl: AclBinding): boolean =>
  isSelected(isWide(acl) ? filters.filter(isInclude) : filters, acl.resourceName) ||
  (isWide(acl) && filters.some(one => isInclude(one) && (one.patternType === 'REGEX' || covers(acl, one.name))))
