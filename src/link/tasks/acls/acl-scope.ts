/** Which source ACLs belong to what a link moves, for `acl.sync.scope=SELECTION`. */
import type { LinkConfigs } from '../../config/link-configs.ts'
import { isSelected, type NameFilter, parseNameFilters } from '../../config/name-filters.ts'
import { aclOperations, aclPatternTypes, aclResourceTypes } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'
import { isDeny, limits } from './withheld-acls.ts'

type Operations = Readonly<Record<string, readonly string[]>>

/** The permissions that a link uses, by resource type. */
const LINK_OPERATIONS: Operations = {
  TOPIC: ['READ', 'DESCRIBE', 'DESCRIBE_CONFIGS'],
  GROUP: ['DESCRIBE'],
  CLUSTER: ['DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER'],
  TRANSACTIONAL_ID: ['DESCRIBE'],
}

const FORWARDING_OPERATIONS: Operations = { TOPIC: ['WRITE'], CLUSTER: ['IDEMPOTENT_WRITE'] }

/** The link's own principals, which the destination does not need. One with other ACLs may serve an application too. */
export function linkOnlyPrincipals(
  users: readonly string[],
  acls: readonly AclBinding[],
  forwards: boolean,
): Set<string> {
  const principals = new Set(users.map(user => `User:${user}`))
  const tables = forwards ? [LINK_OPERATIONS, FORWARDING_OPERATIONS] : [LINK_OPERATIONS]
  for (const { principal, resourceType, operation } of acls)
    if (!tables.some(used => used[aclResourceTypes[resourceType] ?? '']?.includes(aclOperations[operation] ?? '')))
      principals.delete(principal)
  return principals
}

export interface AclScope {
  readonly configs: LinkConfigs
  /** The source topics that have a mirror, also a stopped one. */
  readonly mirrored: readonly string[]
  /** The names under which the link authenticates. */
  readonly users: readonly string[]
}

/** An ACL does not say which transactional ids belong to a topic, so all of them count. Cluster ACLs never do. */
export function aclsInScope(acls: readonly AclBinding[], { configs, mirrored, users }: AclScope): Set<AclBinding> {
  const topics = parseNameFilters(configs.must('auto.create.mirror.topics.filters'), 'topicFilters')
  // A group that has moved is excluded from the offset sync, and still needs its ACLs.
  const groups = parseNameFilters(configs.must('consumer.offset.group.filters'), 'groupFilters').filter(isInclude)
  const names = new Set(mirrored)
  const own = linkOnlyPrincipals(users, acls, configs.must('mirror.produce.forwarding.enable'))
  const isInScope = (acl: AclBinding): boolean => {
    const { resourceName: name } = acl
    const type = aclResourceTypes[acl.resourceType]
    if (own.has(acl.principal)) return false
    if (type === 'GROUP') return groups.length === 0 || overlaps(groups, acl)
    if (type !== 'TOPIC') return type === 'TRANSACTIONAL_ID'
    return names.has(name) || overlaps(topics, acl) || (isWide(acl) && mirrored.some(each => covers(acl, each)))
  }
  const found = new Set(acls.filter(isInScope))
  // An ALLOW on a prefix reaches beyond the selection, so it must not lose the DENY entries that limit it there.
  const wide = [...found].filter(acl => isWide(acl) && !isDeny(acl))
  for (const acl of acls) if (isDeny(acl) && wide.some(allow => limits(acl, allow))) found.add(acl)
  return found
}

const isInclude = ({ filterType }: NameFilter): boolean => filterType === 'INCLUDE'

const isPrefixed = ({ patternType }: AclBinding): boolean => aclPatternTypes[patternType] === 'PREFIXED'

const isWide = (acl: AclBinding): boolean => isPrefixed(acl) || acl.resourceName === '*'

const covers = (wide: AclBinding, name: string): boolean => !isPrefixed(wide) || name.startsWith(wide.resourceName)

/** A regular expression is assumed to overlap every prefix. */
const overlaps = (filters: readonly NameFilter[], acl: AclBinding): boolean =>
  isSelected(isWide(acl) ? filters.filter(isInclude) : filters, acl.resourceName) ||
  (isWide(acl) && filters.some(one => isInclude(one) && (one.patternType === 'REGEX' || covers(acl, one.name))))
