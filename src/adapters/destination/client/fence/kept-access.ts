/**
 * The ALLOW entries that a cluster with `allow.everyone.if.no.acl.found=true` needs. There, the first ACL on a resource
 * locks out every principal that it does not name, the nodes too. A mirror is fenced by that very rule.
 */

import { AclPattern, AclPermission, ALL_OPERATIONS, aclKey, WILDCARD } from '../../../../broker/metadata/acl.ts'
import { AclOperation, AclResource } from '../../../../broker/metadata/authorizer.ts'
import { type AclBinding, coversName } from '../../../../link/ports/index.ts'
import { type AclCache, coversTopic } from '../cache/acl-cache.ts'
import type { Store } from '../members/members.ts'
import { StoredValues } from '../stored-values.ts'
import type { DefaultAccess } from './default-access.ts'
import {
  allow,
  DELETE_THEM,
  EVERYONE,
  NOT_CREATED,
  type ResourcePattern,
  requireNoRefusal,
  topicPattern,
  WITHOUT_FENCE,
} from './fence-rules.ts'

export interface KeptAccessOptions {
  readonly acls: AclCache
  readonly store: Store
  readonly defaults: Pick<DefaultAccess, 'allowsEveryone' | 'grantee'>
  readonly hasAclFence: boolean
  /** The names of all fenced topics. */
  readonly mirrors: () => readonly string[]
  readonly isDenyOfFence: (acl: AclBinding) => boolean
}

/** The ACLs that ACL sync is about to create and delete. */
interface Planned {
  readonly coming?: readonly AclBinding[]
  readonly going?: readonly AclBinding[]
}

interface Grants {
  readonly pattern: ResourcePattern
  /** Each is stored before it is created. */
  readonly grants: readonly AclBinding[]
}

const { CREATE, READ, WRITE, DELETE, ALTER, ALTER_CONFIGS } = AclOperation
const ALL_BUT_WRITE = [READ, DELETE, ALTER, ALTER_CONFIGS]
const ON_TOPICS = [CREATE, WRITE, ...ALL_BUT_WRITE]
const OWN_PREFIX = '__lockstep'
const OWN_OPERATIONS: ReadonlyMap<number, readonly number[]> = new Map<number, readonly number[]>([
  [AclResource.TOPIC, ON_TOPICS],
  [AclResource.GROUP, [READ]],
  [AclResource.TRANSACTIONAL_ID, [WRITE]],
])

const patternOf = ({ resourceType, resourceName, patternType }: ResourcePattern): ResourcePattern => ({
  resourceType,
  resourceName,
  patternType,
})
const keyOf = (pattern: ResourcePattern): string =>
  `${pattern.resourceType}/${pattern.patternType}/${pattern.resourceName}`

/** True if `outer` matches every name that `inner` matches. */
function contains(outer: ResourcePattern, inner: ResourcePattern): boolean {
  if (outer.resourceType !== inner.resourceType) return false
  const isOneName = outer.patternType === AclPattern.LITERAL && outer.resourceName !== WILDCARD
  return !(isOneName && inner.patternType === AclPattern.PREFIXED) && coversName(outer, inner.resourceName)
}

/** What the nodes need within a pattern, apart from mirrors. No need is wider than the pattern, so none closes more. */
function needsWithin(pattern: ResourcePattern, hasMirrors: boolean): [ResourcePattern, readonly number[]] | undefined {
  const { resourceType } = pattern
  if (resourceType === AclResource.CLUSTER) return [pattern, [ALTER, CREATE]]
  if (resourceType === AclResource.GROUP && hasMirrors) return [pattern, [READ, ALTER_CONFIGS]]
  const operations = OWN_OPERATIONS.get(resourceType)
  const own = { resourceType, resourceName: OWN_PREFIX, patternType: AclPattern.PREFIXED }
  if (operations && contains(pattern, own)) return [own, operations]
  return operations && contains(own, pattern) ? [pattern, operations] : undefined
}

const isGranted = (acls: readonly AclBinding[], principal: string, operation: number): boolean =>
  acls.some(
    acl =>
      acl.permissionType === AclPermission.ALLOW &&
      acl.principal === principal &&
      acl.host === WILDCARD &&
      (acl.operation === operation || acl.operation === ALL_OPERATIONS),
  )

const OF_MIRRORS = 'mirror-access/'
const OF_PATTERNS = 'node-access/'

/** All entries that the nodes have created, from the contents of their store. */
export const storedGrants = (stored: ReadonlyMap<string, Buffer>): AclBinding[] =>
  [...stored].flatMap(([key, value]) =>
    key.startsWith(OF_MIRRORS) || key.startsWith(OF_PATTERNS) ? (JSON.parse(value.toString()) as Grants).grants : [],
  )

/** Calls must not overlap. */
export class KeptAccess {
  readonly #options: KeptAccessOptions
  readonly #acls: AclCache
  /** By topic name. */
  readonly #ofMirrors: StoredValues<Grants>
  /** By the pattern of a synced ACL. The nodes never add to a pattern that only the operator has closed. */
  readonly #ofPatterns: StoredValues<Grants>

  constructor(options: KeptAccessOptions) {
    this.#options = options
    this.#acls = options.acls
    this.#ofMirrors = new StoredValues(options.store, OF_MIRRORS)
    this.#ofPatterns = new StoredValues(options.store, OF_PATTERNS)
  }

  all(): AclBinding[] {
    return [this.#ofMirrors, this.#ofPatterns].flatMap(values =>
      values.keys().flatMap(key => values.get(key)?.grants ?? []),
    )
  }

  on(topic: string): readonly AclBinding[] {
    return this.#ofMirrors.get(topic)?.grants ?? []
  }

  /** True if a synced ACL has closed the group, so that the nodes get their access back with the next mirror. */
  restoresAccessTo(groupId: string): boolean {
    return this.#ofPatterns.keys().some(key => {
      const pattern = this.#ofPatterns.get(key)?.pattern
      return pattern?.resourceType === AclResource.GROUP && coversName(pattern, groupId)
    })
  }

  /** True if the ACL would be the first on a resource that the nodes use. */
  closes(acl: AclBinding, mirrors: readonly string[]): boolean {
    if (mirrors.some(topic => coversTopic(acl, topic) && this.#acls.covering(topic).length === 0)) return true
    const [needed] = needsWithin(acl, true) ?? []
    return needed !== undefined && !this.#acls.all().some(other => contains(other, needed))
  }

  /** Creates what these mirrors and the nodes need now, and after the planned changes. */
  async provide(topics: readonly string[], planned: Planned = {}): Promise<void> {
    const going = new Set(planned.going?.map(aclKey))
    const wanted = topics.map(topic => [topic, this.#wantedOn(topic, planned.coming ?? [], going)] as const)
    await this.#apply(this.#ofMirrors, new Map(wanted), 'an ALLOW of the write fence could not be deleted')
    await this.#providePatterns(planned.coming ?? [], going)
  }

  /**
   * Opens these topics again. Where other ACLs close one, the nodes keep their entry until `withdraw`, because they
   * could not repeat an interrupted stop without it.
   */
  async release(topics: readonly string[]): Promise<void> {
    const kept = (topic: string): Grants | undefined => {
      const grants = this.on(topic).filter(({ principal }) => principal !== EVERYONE)
      return grants.length > 0 && this.#othersOn(topic).length > 0
        ? { pattern: topicPattern(topic), grants }
        : undefined
    }
    await this.#apply(
      this.#ofMirrors,
      new Map(topics.map(topic => [topic, kept(topic)])),
      'the write fence could not be removed',
    )
  }

  /** Deletes the entries of the topics that are not mirrors, and with the last mirror those of the synced groups. */
  async withdraw(isMirror: (topic: string) => boolean): Promise<void> {
    const ended = this.#ofMirrors.keys().filter(topic => !isMirror(topic))
    const failure = "the nodes' access to a stopped mirror could not be removed"
    await this.#apply(this.#ofMirrors, new Map(ended.map(topic => [topic, undefined])), failure)
    await this.#providePatterns([], new Set())
  }

  /** These ACLs are synced, so they must outlast the mirror. */
  async disown(acls: readonly AclBinding[]): Promise<void> {
    const keys = new Set(acls.map(aclKey))
    const writes = [this.#ofMirrors, this.#ofPatterns].flatMap(values =>
      values.keys().flatMap(key => {
        const stored = values.get(key)
        return stored ? values.put(key, { ...stored, grants: stored.grants.filter(one => !keys.has(aclKey(one))) }) : []
      }),
    )
    await Promise.all(writes)
  }

  #othersOn(topic: string): AclBinding[] {
    const own = new Set(this.on(topic).map(aclKey))
    return this.#acls.covering(topic).filter(acl => !own.has(aclKey(acl)) && !this.#options.isDenyOfFence(acl))
  }

  /** The entries for everyone last only while the topic would otherwise be open. The nodes' entry always stays. */
  #wantedOn(topic: string, coming: readonly AclBinding[], going: ReadonlySet<string>): Grants | undefined {
    const { defaults, hasAclFence } = this.#options
    const { grantee, allowsEveryone } = defaults
    const pattern = topicPattern(topic)
    const others = this.#othersOn(topic)
    const staying = others.filter(acl => !going.has(aclKey(acl)))
    const isFenced = staying.length === 0 && hasAclFence && allowsEveryone
    const isClosed = isFenced || others.length > 0 || coming.some(acl => coversTopic(acl, topic))
    const lacksAccess = grantee !== undefined && !ON_TOPICS.every(operation => isGranted(staying, grantee, operation))
    const grants = [
      ...(isClosed && lacksAccess ? [allow(pattern, grantee, ALL_OPERATIONS)] : []),
      ...(isClosed ? this.on(topic).filter(({ principal }) => principal !== EVERYONE) : []),
      ...(isFenced ? ALL_BUT_WRITE.map(operation => allow(pattern, EVERYONE, operation)) : []),
    ]
    return grants.length === 0 ? undefined : { pattern, grants: distinct(grants) }
  }

  async #providePatterns(coming: readonly AclBinding[], going: ReadonlySet<string>): Promise<void> {
    const { grantee } = this.#options.defaults
    const stored = this.#ofPatterns.keys().flatMap(key => this.#ofPatterns.get(key)?.pattern ?? [])
    const added = grantee === undefined ? [] : coming.filter(acl => needsWithin(acl, true)).map(patternOf)
    if (stored.length + added.length === 0) return
    const own = new Set(this.all().map(aclKey))
    const others = this.#acls.all().filter(acl => !own.has(aclKey(acl)))
    const closed = new Set([...others, ...coming].map(keyOf))
    const ofNodes = others.filter(acl => acl.principal === grantee && !going.has(aclKey(acl)))
    const hasMirrors = this.#options.mirrors().length > 0
    const wantedWithin = (pattern: ResourcePattern): Grants | undefined => {
      if (!closed.has(keyOf(pattern))) return undefined
      const needs = needsWithin(pattern, hasMirrors)
      if (!needs) return { pattern, grants: [] }
      if (grantee === undefined) return this.#ofPatterns.get(keyOf(pattern))
      const [needed, operations] = needs
      const covering = ofNodes.filter(acl => contains(acl, needed))
      const missing = operations.filter(operation => !isGranted(covering, grantee, operation))
      return { pattern, grants: missing.map(operation => allow(needed, grantee, operation)) }
    }
    const wanted = new Map([...stored, ...added].map(pattern => [keyOf(pattern), wantedWithin(pattern)]))
    await this.#apply(this.#ofPatterns, wanted, 'an ALLOW of the nodes could not be deleted')
  }

  /** Creates before it deletes. A record shrinks last, so that a repeated call finds what is left. */
  async #apply(
    values: StoredValues<Grants>,
    wanted: ReadonlyMap<string, Grants | undefined>,
    failure: string,
  ): Promise<void> {
    const before = [...wanted.keys()].flatMap(key => values.get(key)?.grants ?? [])
    const after = distinct([...wanted.values()].flatMap(next => next?.grants ?? []))
    await Promise.all(
      [...wanted].map(
        ([key, next]) =>
          next && values.put(key, { ...next, grants: distinct([...(values.get(key)?.grants ?? []), ...next.grants]) }),
      ),
    )
    requireNoRefusal(await this.#acls.create(after.filter(acl => !this.#acls.has(acl))), NOT_CREATED, WITHOUT_FENCE)
    const kept = new Set(after.map(aclKey))
    const surplus = distinct(before).filter(acl => !kept.has(aclKey(acl)))
    requireNoRefusal(
      await this.#acls.delete(surplus, { reason: 'ownership_record', recorded: before }),
      failure,
      DELETE_THEM,
    )
    await Promise.all([...wanted].map(([key, next]) => values.put(key, next)))
  }
}

const distinct = (acls: readonly AclBinding[]): AclBinding[] => [
  ...new Map(acls.map(acl => [aclKey(acl), acl])).values(),
]
