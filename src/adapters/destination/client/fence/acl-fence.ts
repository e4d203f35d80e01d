/**
 * Keeps mirrors read-only with a DENY WRITE for each other principal that an ACL lets write. A synced grant is created
 * after that DENY, so it takes effect at the release, even if the source is lost by then.
 */

import { AclPermission, aclKey, WILDCARD } from '../../../../broker/metadata/acl.ts'
import { Batcher } from '../../../../core/async/batcher.ts'
import type { Clock } from '../../../../core/async/clock.ts'
import { SerialQueue } from '../../../../core/async/serial-queue.ts'
import { listed } from '../../../../core/listed.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import { usesIam } from '../../../../kafka/client/properties/client-settings.ts'
import {
  type AccessFacts,
  type AccessRules,
  type AclBinding,
  type AclRefusal,
  allowEveryone,
  type ClusterAcls,
  denyWrites,
  fenceAllowOf,
  formatAcl,
  markerOf,
  NotLinkCoordinator,
  unread,
} from '../../../../link/ports/index.ts'
import { type AclCache, coversTopic } from '../cache/acl-cache.ts'
import type { ClusterCache } from '../cache/cluster-cache.ts'
import type { ChangesInFlight } from '../changes-in-flight.ts'
import type { Store } from '../members/members.ts'
import { clientStateTopicName } from '../members/names.ts'
import { StoredValues } from '../stored-values.ts'
import { DefaultAccess, isProbe, STATE_THE_DEFAULT } from './default-access.ts'
import {
  AclsRefused,
  DELETE_THEM,
  deniesWrite,
  denyWrite,
  EVERYONE,
  grantsWrite,
  grantsWriteToEveryone,
  lockedOutOf,
  NOT_CREATED,
  requireNoRefusal,
  termCheck,
  WITHOUT_FENCE,
} from './fence-rules.ts'
import { KeptAccess } from './kept-access.ts'
import { WithheldGrants } from './withheld-grants.ts'

export interface AclFenceOptions {
  readonly cache: Pick<ClusterCache, 'acls' | 'facts' | 'topics' | 'pollAcls'>
  /** The term in which this node is the link coordinator. */
  readonly term: () => number | undefined
  readonly store: Store
  readonly changes: Pick<ChangesInFlight, 'outlastLost'>
  /** The link's principal, if the operator has named it. */
  readonly principal: string | undefined
  /** The principals that the link's credentials suggest. The brokers may map them to other names. */
  readonly likelyPrincipals: readonly string[]
  /** The brokers' `allow.everyone.if.no.acl.found`, if the operator has stated it. */
  readonly allowsIfNoAcl: boolean | undefined
  /** False if the operator has chosen mirrors without a fence. What an earlier fence has created goes at the stop. */
  readonly hasAclFence: boolean
  readonly client: KafkaClient
  readonly clock: Clock
}

const SET_PRINCIPAL =
  'the nodes do not know their principal. Set destination.principal to the name that the brokers use'
const IAM = 'ACLs do not bind IAM identities. Grant kafka-cluster:WriteData on it only after the stop'

export class AclFence {
  readonly #options: AclFenceOptions
  readonly #acls: AclCache
  /** By fenced topic, the principals whose DENY belongs to the fence. Each is stored before its DENY is created. */
  readonly #denied: StoredValues<readonly string[]>
  readonly #withheld: WithheldGrants
  readonly #defaults: DefaultAccess
  readonly #kept: KeptAccess
  readonly #usesIam: boolean
  readonly #queue = new SerialQueue()
  /** The call of `withdraw` that waits in the queue. */
  #withdrawal: Promise<void> | undefined
  /** What was current when the fence last read the ACLs itself. */
  #polled: { readonly term: number | undefined; readonly lostDeletions: number }
  /** One batcher keeps the order of the calls, so that an earlier `guard` cannot undo a release. */
  readonly #changes = new Batcher<readonly [topic: string, isFenced: boolean], readonly string[]>(changes =>
    this.#queue.run(async () => {
      const { fenced = [], released = [] } = Object.groupBy(new Map(changes), ([, is]) => (is ? 'fenced' : 'released'))
      const refusals = await this.#releaseEach(released.map(([topic]) => topic))
      const created = await this.#guard(fenced.map(([topic]) => topic))
      const byTopic = Map.groupBy(created, ({ resourceName }) => resourceName)
      return changes.map(
        ([topic]) => refusals.get(topic) ?? byTopic.get(topic)?.map(({ principal }) => principal) ?? [],
      )
    }),
  )

  readonly #blockRemovals = new Batcher<string, string>(topics =>
    this.#queue.run(() => this.#removeWriteBlocks(topics)).then(() => topics),
  )

  constructor(options: AclFenceOptions) {
    this.#options = options
    this.#acls = options.cache.acls
    this.#polled = { term: options.term(), lostDeletions: 0 }
    this.#denied = new StoredValues(options.store, 'fence/')
    const { principal, likelyPrincipals, client } = options
    const candidates = principal === undefined ? likelyPrincipals : [principal]
    this.#usesIam = usesIam(client.options.settings.security)
    this.#defaults = new DefaultAccess({ ...options, acls: this.#acls, candidates, usesIam: this.#usesIam })
    this.#kept = new KeptAccess({
      ...options,
      acls: this.#acls,
      defaults: this.#defaults,
      mirrors: () => this.#denied.keys(),
      isDenyOfFence: acl => isFenceDeny(acl) && this.#denied.get(acl.resourceName)?.includes(acl.principal) === true,
    })
    this.#withheld = new WithheldGrants(this.#acls, options.store, this.#kept)
  }

  isFenced(topic: string): boolean {
    return this.#denied.get(topic) !== undefined
  }

  deniedWriters(topic: string): readonly string[] {
    const allowed = new Set(this.#kept.on(topic).map(({ principal }) => fenceAllowOf(principal)))
    return [...(this.#denied.get(topic) ?? []), ...allowed]
  }

  /** Fences a name, also before its topic exists. Resolves to the principals whose DENY was missing. */
  guard(topic: string): Promise<readonly string[]> {
    return this.#changes.call([topic, true])
  }

  async release(topic: string): Promise<void> {
    await this.#changes.call([topic, false])
  }

  /** Deletes the write block that a cutover has left on a fenced topic, because its DENY stops the nodes too. */
  async replaceWriteBlock(topic: string): Promise<void> {
    if (this.replacesWriteBlock(topic)) await this.#blockRemovals.call(topic)
  }

  replacesWriteBlock(topic: string): boolean {
    return this.#mayAlterAcls && this.#writeBlockOf(topic).length > 0
  }

  /** Names a DENY that applies to the nodes, with the remedy. With `isPlanned`, it ignores a block that will be replaced. */
  denialOf(topic: string, { isPlanned = false, replacesDeny = false } = {}): string | undefined {
    const own = this.#ownPrincipals()
    const isReplaced = (acl: AclBinding): boolean =>
      isPlanned &&
      this.#mayAlterAcls &&
      aclKey(acl) === aclKey(denyWrites(topic)) &&
      (replacesDeny || this.#acls.has(markerOf(acl)))
    const deny = this.#acls
      .covering(topic)
      .find(acl => deniesWrite(acl) && (acl.principal === EVERYONE || own.has(acl.principal)) && !isReplaced(acl))
    if (deny && isFenceDeny(deny) && this.#denied.get(topic)?.includes(deny.principal))
      return (
        `the write fence stops ${deny.principal} while the link coordinator runs as another principal. ` +
        'Restart the other nodes with the same user, and they correct the fence'
      )
    return (
      deny &&
      `the ACL "${formatAcl(deny)}" stops the nodes too. Delete it with kafka-acls.sh, or replace it with DENY ` +
        "entries for the applications' principals"
    )
  }

  /** The DENY entries for all hosts that apply to the nodes, unless they are super users. */
  deniesOfNodes(): AclBinding[] {
    const own = this.#ownPrincipals()
    return this.#acls
      .all()
      .filter(({ permissionType, host }) => permissionType === AclPermission.DENY && host === WILDCARD)
      .filter(({ principal }) => principal === EVERYONE || own.has(principal))
  }

  /** Removes what the nodes have granted themselves for mirrors that have ended. */
  withdraw(isMirror: (topic: string) => boolean): Promise<void> {
    this.#withdrawal ??= this.#queue.run(async () => {
      this.#withdrawal = undefined
      await this.#kept.withdraw(topic => this.isFenced(topic) || isMirror(topic))
    })
    return this.#withdrawal
  }

  /** Makes `weakness` and `grantsItself` current for a mirror that does not exist yet. */
  async prepare({ ifRefused } = { ifRefused: true }): Promise<void> {
    if (this.#createsFence) await this.#queue.run(() => this.#defaults.learn({ ifOld: true, ifRefused }))
  }

  /** True if the nodes create the ACLs that they lack on a mirror. */
  get grantsItself(): boolean {
    return this.#mayAlterAcls && this.#defaults.grantee !== undefined
  }

  /** The same for a group. */
  grantsItselfGroup(groupId: string): boolean {
    return this.grantsItself && this.#kept.restoresAccessTo(groupId)
  }

  /** Makes `intended` current. It waits in the queue, because the cache discards a poll that overlaps a change. */
  async refresh(): Promise<void> {
    await this.#queue.run(() => this.#options.cache.pollAcls())
  }

  /** The ACLs as they will be without mirrors. ACL sync then adopts an entry of the fence that the source has too. */
  intended(): ClusterAcls {
    const { access } = this.#acls
    if (access === 'no-authorizer') return { kind: 'security-disabled' }
    if (access === 'not-authorized')
      return { kind: 'security-disabled', reason: "does not let the link's principal describe ACLs" }
    const withheld = this.#withheld.all()
    const denies = this.#denied.keys().flatMap(topic => this.#deniesOf(topic))
    const substitutes = withheld.flatMap(grant => grant.substitutes)
    const hidden = new Set([...denies, ...substitutes, ...this.#kept.all()].map(aclKey))
    const lasting = this.#acls.all().filter(acl => !hidden.has(aclKey(acl)) && !isProbe(acl))
    const acls = [...lasting, ...withheld.map(({ acl }) => acl)]
    const allowsIfNoAcl = this.#defaults.allowsEveryone || this.#options.allowsIfNoAcl
    return { kind: 'acls', acls, ...(allowsIfNoAcl ? { allowsIfNoAcl: true } : {}) }
  }

  /** Reads the ACLs, and returns them as they will be without mirrors. */
  async describe(): Promise<Pick<AccessFacts, 'rules' | 'ownPrincipals' | 'usesIam'>> {
    const failure = await this.refresh().then(() => undefined, unread)
    return { rules: failure ?? this.#rules(), ownPrincipals: this.#knownPrincipals(), usesIam: this.#usesIam }
  }

  #rules(): AccessRules {
    const intended = this.intended()
    if (intended.kind !== 'acls')
      return intended.reason === undefined ? { kind: 'no-authorizer' } : unread(`it ${intended.reason}`)
    // Until the nodes create a fence, they have not probed, and their finding is only the initial one.
    const isProved = this.#createsFence && this.#denied.keys().length > 0 && this.#defaults.finding.kind === 'denied'
    const allowsIfNoAcl = this.#defaults.allowsEveryone || (isProved ? false : this.#options.allowsIfNoAcl)
    return { ...intended, allowsIfNoAcl }
  }

  /** Creates synced ACLs without opening a mirror to writers, or closing one to the link. */
  create(acls: readonly AclBinding[]): Promise<readonly AclRefusal[]> {
    return this.#queue.run(async () => {
      if (!this.#mayAlterAcls) return await this.#acls.create(acls)
      await this.#defaults.learn({ ifOld: true })
      const link = { principals: this.#ownPrincipals(), mirrors: this.#denied.keys() }
      const refused: AclRefusal[] = []
      const withheld: AclBinding[] = []
      const created: AclBinding[] = []
      for (const acl of acls) {
        const name = lockedOutOf(acl, link)
        if (name !== undefined)
          refused.push({ acl, message: `the DENY for ${acl.principal} would lock the link out of '${name}'` })
        else if (this.#lacksPrincipal && this.#kept.closes(acl, link.mirrors))
          refused.push({
            acl,
            message: `a first ACL on '${acl.resourceName}' would lock the link out, and ${SET_PRINCIPAL}`,
          })
        else if (
          this.#createsFence &&
          grantsWriteToEveryone(acl) &&
          link.mirrors.some(topic => coversTopic(acl, topic))
        )
          withheld.push(acl)
        else created.push(acl)
      }
      await this.#guard(link.mirrors, [...created, ...withheld], created.filter(grantsWrite))
      await this.#withheld.setSynced([...withheld, ...created.filter(grantsWriteToEveryone)], true)
      await this.#withheld.withhold(withheld)
      await this.#disown(created)
      const notCreated = await this.#acls.create(created)
      await this.#withheld.setSynced(notCreated.map(({ acl }) => acl).filter(grantsWriteToEveryone), false)
      await this.#provide(link.mirrors)
      return [...refused, ...notCreated]
    })
  }

  /** A synced ACL that the fence needs is not deleted, but belongs to the fence from then on. */
  deleteAcls(acls: readonly AclBinding[], { areGone } = { areGone: false }): Promise<readonly AclRefusal[]> {
    return this.#queue.run(async () => {
      const mirrors = this.#denied.keys()
      await this.#provide(mirrors, { going: acls })
      await this.#withheld.drop(acls)
      const adopted = new Set(this.#kept.all().map(aclKey))
      const own = this.#ownPrincipals()
      const isNeeded = (acl: AclBinding): boolean =>
        isFenceDeny(acl) && this.isFenced(acl.resourceName) && this.#writers(acl.resourceName, own).has(acl.principal)
      const { kept = [], deleted = [] } = Object.groupBy(
        acls.filter(acl => !adopted.has(aclKey(acl))),
        acl => (isNeeded(acl) ? 'kept' : 'deleted'),
      )
      await this.#updateDenied(kept, 'add')
      const refused = areGone ? [] : await this.#acls.deleteAcls(deleted)
      await this.#withheld.setSynced(
        deleted.filter(acl => grantsWriteToEveryone(acl) && (areGone || !this.#acls.has(acl))),
        false,
      )
      await this.#provide(mirrors)
      return refused
    })
  }

  /** Why clients can write to every mirror, with the remedy. */
  clusterWeakness(): string | undefined {
    return this.#withoutAcls() ?? (this.#usesIam ? IAM : undefined)
  }

  #withoutAcls(): string | undefined {
    const { access } = this.#acls
    if (access === 'no-authorizer') return 'the destination has no authorizer'
    if (!this.#options.hasAclFence)
      return 'lockstep.client.acl.fence.enable is false. Keep producers away from it until it stops'
    if (access === 'not-authorized' || !this.#options.cache.facts.mayAlterAcls)
      return "the link's principal lacks Alter on the cluster, so it cannot create ACLs"
    return undefined
  }

  /** Why clients can write to a mirror of this name, with the remedy. Undefined if only super users can. */
  weakness(topic: string): string | undefined {
    const withoutAcls = this.#withoutAcls()
    if (withoutAcls !== undefined) return withoutAcls
    const covering = this.#acls.covering(topic)
    const { finding, allowsEveryone } = this.#defaults
    const isInDoubt = covering.length === 0 && finding.kind === 'unknown' && !allowsEveryone
    if (this.#usesIam)
      return isInDoubt ? `${IAM}. It has no ACL either, so other clients may write too. ${STATE_THE_DEFAULT}` : IAM
    if (isInDoubt)
      return `it has no ACL, unless the brokers deny access without one. The nodes cannot find that out: ${finding.reason}`
    if (covering.length === 0 && this.#lacksPrincipal)
      return `it has no ACL, allow.everyone.if.no.acl.found is true, and ${SET_PRINCIPAL}`
    const grants = covering.filter(grantsWrite)
    if (grants.some(grantsWriteToEveryone)) return 'an ACL lets User:* write to it. Replace that with ACLs by name'
    const own = this.#ownPrincipals()
    const spared = [...own].filter(name => grants.some(({ principal }) => principal === name))
    if (spared.length === 0 || this.#knownPrincipals().length > 0) return undefined
    return `the link may be one of ${listed(spared)}, which keep their Write permission. Set destination.principal`
  }

  get #mayAlterAcls(): boolean {
    return this.#acls.access === 'readable' && this.#options.cache.facts.mayAlterAcls
  }

  get #createsFence(): boolean {
    return this.#mayAlterAcls && this.#options.hasAclFence
  }

  /** True if a first ACL would lock the nodes out, and they cannot prevent that. */
  get #lacksPrincipal(): boolean {
    const { finding } = this.#defaults
    return finding.kind === 'allowed' && finding.principal === undefined
  }

  async #provide(...request: Parameters<KeptAccess['provide']>): Promise<void> {
    if (this.#mayAlterAcls && !this.#lacksPrincipal) await this.#kept.provide(...request)
  }

  #knownPrincipals(): readonly string[] {
    const { likelyPrincipals } = this.#options
    const principal = this.#options.principal ?? this.#defaults.grantee
    if (principal !== undefined) return [principal]
    const ofState = this.#stateWriters()
    return likelyPrincipals.filter(likely => ofState.includes(likely))
  }

  #stateWriters(): string[] {
    const grants = this.#acls.covering(clientStateTopicName).filter(grantsWrite)
    return grants.map(({ principal }) => principal).filter(principal => principal !== EVERYONE)
  }

  /** The link writes the state topic. If its name is uncertain, every principal that may do so is spared. */
  #ownPrincipals(): ReadonlySet<string> {
    const known = this.#knownPrincipals()
    // Only nodes get a grant on Lockstep's own names, as their new user does before a rolling restart.
    const ofNodes = this.#acls
      .covering(clientStateTopicName)
      .filter(acl => grantsWrite(acl) && acl.resourceName.startsWith('__lockstep') && acl.principal !== EVERYONE)
    return new Set(
      known.length > 0
        ? [...known, ...ofNodes.map(({ principal }) => principal)]
        : [...this.#options.likelyPrincipals, ...this.#stateWriters()],
    )
  }

  #writers(topic: string, own: ReadonlySet<string>, coming: readonly AclBinding[] = []): Set<string> {
    const grants = [...this.#acls.covering(topic).filter(grantsWrite), ...coming.filter(acl => coversTopic(acl, topic))]
    return new Set(grants.map(({ principal }) => principal).filter(name => name !== EVERYONE && !own.has(name)))
  }

  /** The entries that have a cutover's marker, in the order in which their deletion admits no writer. */
  #writeBlockOf(topic: string): AclBinding[] {
    return [allowEveryone(topic), denyWrites(topic)].filter(acl => this.#acls.has(markerOf(acl)))
  }

  /** The markers go last, so that a repeated call finds what is left. */
  async #removeWriteBlocks(topics: readonly string[]): Promise<void> {
    const fenced = [...new Set(topics)].filter(topic => this.isFenced(topic))
    const entries = fenced.flatMap(topic => this.#writeBlockOf(topic))
    const markers = entries.map(markerOf)
    const evidence = { reason: 'ownership_record', recorded: [...entries, ...markers] } as const
    await this.#provide(fenced, { going: entries })
    for (const acls of [entries.filter(grantsWrite), entries.filter(deniesWrite), markers])
      requireNoRefusal(
        await this.#acls.delete(acls, evidence),
        "a cutover's write block could not be removed",
        DELETE_THEM,
      )
  }

  #writableTopics(): string[] {
    const names = this.#options.cache.topics.all().map(({ name }) => name)
    return names.filter(name => !this.isFenced(name) && !name.startsWith('__'))
  }

  #deniesOf(topic: string): AclBinding[] {
    return (this.#denied.get(topic) ?? []).map(principal => denyWrite(topic, principal))
  }

  /**
   * `coming` are synced ACLs, and `grants` those of them that are about to let a principal write. Resolves to the DENY
   * entries that it has created.
   */
  async #guard(
    topics: readonly string[],
    coming: readonly AclBinding[] = [],
    grants: readonly AclBinding[] = [],
  ): Promise<AclBinding[]> {
    if (topics.length + coming.length === 0) return []
    const assertTerm = termCheck(this.#options.term)
    await this.#pollIfInDoubt()
    if (this.#createsFence) await this.#defaults.learn({ ifOld: topics.some(topic => !this.isFenced(topic)) })
    const own = this.#ownPrincipals()
    const missing = (this.#createsFence ? topics : [])
      .flatMap(topic => [...this.#writers(topic, own, grants)].map(principal => denyWrite(topic, principal)))
      .filter(deny => !this.#acls.has(deny))
    await this.#withheld.retract(topics.filter(topic => !this.isFenced(topic)))
    const toDeny = new Set(missing.map(({ resourceName }) => resourceName))
    await Promise.all([
      this.#updateDenied(missing, 'add'),
      ...topics.filter(topic => !toDeny.has(topic) && !this.isFenced(topic)).map(topic => this.#denied.put(topic, [])),
    ])
    // A DENY can be the first ACL of a topic, so the nodes' own access comes first.
    await this.#provide(topics, { coming })
    if (missing.length > 0) assertTerm()
    requireNoRefusal(await this.#acls.create(missing), NOT_CREATED, WITHOUT_FENCE)
    if (this.#createsFence) await this.#withheld.withdraw(topics, () => this.#writableTopics())
    // The operator has corrected the link's principal.
    const recorded = topics.flatMap(topic => this.#deniesOf(topic))
    const mistaken = recorded.filter(({ principal }) => own.has(principal))
    requireNoRefusal(
      await this.#acls.delete(mistaken, { reason: 'ownership_record', recorded }),
      "the DENY for the link's own principal could not be deleted",
      DELETE_THEM,
    )
    await this.#updateDenied(mistaken, 'delete')
    return missing
  }

  /**
   * Since the last poll, the previous link coordinator may have synced a grant, or a request without a response may
   * have deleted a DENY. A fence that followed the cache would then let that principal write.
   */
  async #pollIfInDoubt(): Promise<void> {
    const { cache, changes } = this.#options
    const [term, { lostDeletions }] = [this.#options.term(), this.#acls]
    if (lostDeletions !== this.#polled.lostDeletions) await changes.outlastLost()
    else if (term === this.#polled.term) return
    await cache.pollAcls()
    this.#assertTerm(term)
    this.#polled = { term, lostDeletions }
  }

  /** Another link coordinator may have fenced or released the topic while this node waited or was frozen. */
  #assertTerm(term: number | undefined): void {
    if (term === undefined || term !== this.#options.term())
      throw new NotLinkCoordinator('this node is no longer the link coordinator')
  }

  /** Resolves to the refusals by topic. They must not hold up the other topics. */
  async #releaseEach(topics: readonly string[]): Promise<ReadonlyMap<string, Error>> {
    try {
      await this.#release(topics)
      return new Map()
    } catch (error) {
      const refusals = new Map<string, Error>()
      for (const topic of topics) {
        const part = error instanceof AclsRefused && error.partFor(topic)
        if (part) refusals.set(topic, part)
      }
      if (refusals.size === 0) throw error
      return new Map([...refusals, ...(await this.#releaseEach(topics.filter(topic => !refusals.has(topic))))])
    }
  }

  /** The record goes last, so that a repeated call finds what is left. */
  async #release(topics: readonly string[]): Promise<void> {
    const released = new Set(topics.filter(topic => this.isFenced(topic)))
    if (released.size === 0) return
    const term = this.#options.term()
    // A CreateAcls request without a response could arrive after the release, and keep clients out for good.
    await this.#options.changes.outlastLost()
    this.#assertTerm(term)
    const mirrors = this.#denied.keys().filter(topic => !released.has(topic))
    await this.#withheld.release([...released], mirrors)
    const denies = [...released].flatMap(topic => this.#deniesOf(topic))
    requireNoRefusal(
      await this.#acls.delete(denies, { reason: 'ownership_record', recorded: denies }),
      'the write fence could not be removed',
      DELETE_THEM,
    )
    await this.#kept.release([...released])
    this.#assertTerm(term)
    await Promise.all([...released].map(topic => this.#denied.put(topic, undefined)))
  }

  /** These ACLs are synced, so they must outlast the fence. */
  async #disown(acls: readonly AclBinding[]): Promise<void> {
    const denies = acls.filter(acl => isFenceDeny(acl) && this.isFenced(acl.resourceName))
    await this.#updateDenied(denies, 'delete')
    await this.#withheld.disown(acls)
    await this.#kept.disown(acls)
  }

  async #updateDenied(denies: readonly AclBinding[], update: 'add' | 'delete'): Promise<void> {
    await Promise.all(
      [...Map.groupBy(denies, ({ resourceName }) => resourceName)].map(([topic, ofTopic]) => {
        const denied = new Set(this.#denied.get(topic))
        for (const { principal } of ofTopic) denied[update](principal)
        return this.#denied.put(topic, [...denied])
      }),
    )
  }
}

const isFenceDeny = (acl: AclBinding): boolean => aclKey(acl) === aclKey(denyWrite(acl.resourceName, acl.principal))
