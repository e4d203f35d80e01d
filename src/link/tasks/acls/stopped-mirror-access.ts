/** Decides whether creating or deleting an ACL on this cluster would reduce a client's access to a stopped mirror. */
import { aclOperations, aclPatternTypes, aclResourceTypes } from '../../ports/acl-names.ts'
import type { AclBinding } from '../../ports/index.ts'
import { isWildcard } from './acl-patterns.ts'
import { withoutFenceAcls } from './fence-acls.ts'
import type { StoppedMirror } from './stopped-mirrors.ts'
import { isDeny, isPlaceholder } from './withheld-acls.ts'

const EVERYONE = 'User:*'

/** The resource types besides topics that producers and consumers depend on. */
const CLIENT_RESOURCES: readonly string[] = ['GROUP', 'TRANSACTIONAL_ID', 'CLUSTER']

/** The cluster operations that writing and replicating depend on. The others are administrative. */
const CLUSTER_OPERATIONS: readonly string[] = ['ALL', 'IDEMPOTENT_WRITE', 'CLUSTER_ACTION']

const typeOf = (acl: AclBinding): string => aclResourceTypes[acl.resourceType] ?? ''
const isPrefixed = (acl: AclBinding): boolean => aclPatternTypes[acl.patternType] === 'PREFIXED'
const allowsEverything = (acl: AclBinding): boolean =>
  !isDeny(acl) && acl.principal === EVERYONE && acl.host === '*' && aclOperations[acl.operation] === 'ALL'

/** A snapshot for one round. Each method returns the name of one affected topic, or undefined if there is none. */
export class StoppedMirrorAccess {
  readonly #topics: ReadonlySet<string>
  /** The topics that allow.everyone.if.no.acl.found opens. */
  readonly #openTopics: ReadonlySet<string>
  /** The ACLs of this cluster by resource type. Undefined if a resource without ACLs is closed. */
  readonly #patterns: ReadonlyMap<string, Patterns> | undefined
  /** For each principal that has access to a stopped mirror, one such topic. */
  readonly #users = new Map<string, string>()

  constructor(
    stopped: readonly StoppedMirror[],
    here: { acls: readonly AclBinding[]; allowsIfNoAcl?: boolean | undefined },
  ) {
    const topics = stopped.map(({ topic }) => topic).sort()
    const pending = new Set(stopped.filter(({ isPending }) => isPending).map(({ topic }) => topic))
    const acls = topics.length === 0 ? [] : here.acls
    // The ACLs of a write fence disappear when the stop completes, so they do not make another ACL the second one.
    const lasting = Map.groupBy(
      withoutFenceAcls(acls, topic => (pending.has(topic) ? [] : undefined)),
      typeOf,
    )
    const patterns = new Map([...lasting].map(([type, ofType]) => [type, new Patterns(ofType)]))
    this.#topics = new Set(topics)
    this.#patterns = here.allowsIfNoAcl ? patterns : undefined
    this.#openTopics = new Set(here.allowsIfNoAcl ? topics.filter(topic => !patterns.get('TOPIC')?.match(topic)) : [])
    const [open] = this.#openTopics
    if (open !== undefined) this.#users.set(EVERYONE, open)
    for (const acl of acls) {
      if (typeOf(acl) !== 'TOPIC' || isDeny(acl) || isPlaceholder(acl) || this.#users.has(acl.principal)) continue
      const topic = firstMatch(acl, this.#topics)
      if (topic !== undefined) this.#users.set(acl.principal, topic)
    }
  }

  /**
   * A topic whose clients the entry applies to. An ACL does not say which groups and transactional ids belong to a
   * topic, so these count if the principal has any access to the topic.
   */
  governedBy(acl: AclBinding): string | undefined {
    const type = typeOf(acl)
    if (isPlaceholder(acl)) return undefined
    if (type === 'TOPIC') return firstMatch(acl, this.#topics)
    if (!CLIENT_RESOURCES.includes(type)) return undefined
    if (type === 'CLUSTER' && !CLUSTER_OPERATIONS.includes(aclOperations[acl.operation] ?? 'ALL')) return undefined
    if (acl.principal === EVERYONE) return first(this.#topics)
    return this.#users.get(acl.principal) ?? this.#users.get(EVERYONE)
  }

  /**
   * A topic whose clients may depend on a resource that is open only because it has no ACL, and that the entry would
   * close.
   */
  closedBy(acl: AclBinding): string | undefined {
    const type = typeOf(acl)
    if (!this.#patterns || allowsEverything(acl)) return undefined
    if (type === 'TOPIC') return firstMatch(acl, this.#openTopics)
    return CLIENT_RESOURCES.includes(type) && !this.#patterns.get(type)?.contain(acl) ? first(this.#topics) : undefined
  }
}

const first = (names: ReadonlySet<string>): string | undefined => names.values().next().value

function firstMatch(acl: AclBinding, names: ReadonlySet<string>): string | undefined {
  if (isWildcard(acl)) return first(names)
  if (isPrefixed(acl)) return names.values().find(name => name.startsWith(acl.resourceName))
  return names.has(acl.resourceName) ? acl.resourceName : undefined
}

/** The resource patterns of ACLs of one resource type. */
class Patterns {
  readonly #literals = new Set<string>()
  /** The wildcard is the empty prefix. */
  readonly #prefixes = new Set<string>()

  constructor(acls: readonly AclBinding[]) {
    for (const acl of acls) {
      if (isWildcard(acl)) this.#prefixes.add('')
      else if (isPrefixed(acl)) this.#prefixes.add(acl.resourceName)
      else this.#literals.add(acl.resourceName)
    }
  }

  match(name: string): boolean {
    return this.#literals.has(name) || this.#hasPrefixOf(name)
  }

  /** True if they match every name that the entry matches. */
  contain(acl: AclBinding): boolean {
    if (isWildcard(acl)) return this.#hasPrefixOf('')
    return isPrefixed(acl) ? this.#hasPrefixOf(acl.resourceName) : this.match(acl.resourceName)
  }

  #hasPrefixOf(name: string): boolean {
    for (let length = 0; length <= name.length; length++) if (this.#prefixes.has(name.slice(0, length))) return true
    return false
  }
}
