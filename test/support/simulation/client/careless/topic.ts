/**
 * A topic with its applications, which follow it to the cluster that has taken it over. It collects the facts for the
 * laws, and turns the losses that requests name into waivers for single records.
 */
import assert from 'node:assert/strict'
import type { Uuid } from '../../../../../src/core/uuid.ts'
import { decidesGroup } from '../../../../../src/link/config/group-selection.ts'
import { LinkConfigs } from '../../../../../src/link/config/link-configs.ts'
import type { AccessLaw, AccessLoss } from '../../../careless/access-law.ts'
import { exportedRecords } from '../../../careless/exports.ts'
import { violationsOf, Waivers } from '../../../careless/laws.ts'
import type { NamedLoss } from '../../../careless/named-losses.ts'
import { Copy } from '../failback/copy.ts'
import type { Faults } from '../failback/faults.ts'
import { LINK } from '../failback/plan.ts'
import type { Site, Sites } from '../failback/sites.ts'
import type { WrittenRecord } from '../failback/topic.ts'
import { DAY_MS, textOf } from '../source.ts'
import { Group, type GroupKind } from './group.ts'
import type { Outages } from './outages.ts'
import { type CarelessPlan, SHORT_RETENTION_MS } from './plan.ts'
import { BROKERS } from './replicas.ts'
import type { Terminals } from './terminals.ts'

export interface Surroundings {
  readonly sites: Sites<CarelessPlan>
  readonly outages: Outages
  readonly faults: Pick<Faults, 'endMs'>
  readonly terminals: Pick<Terminals, 'hasAbandonedRequest'>
  readonly groups: readonly GroupKind[]
  readonly exportDirectory: string
  readonly accessLaw: Pick<AccessLaw, 'move' | 'takeOver'> | undefined
}

/** The losses that one request has named. They apply until the nodes have carried the request out. */
export interface Consent {
  readonly site: Site
  readonly losses: readonly NamedLoss[]
  /** Undefined while its command runs. */
  endedMs: number | undefined
}

const ACCESS_LOSSES: readonly AccessLoss[] = ['revocations', 'grants']
const BROKERS_DEFAULT_MS = 7 * DAY_MS
const CONVERTING: readonly string[] = ['PENDING_MIRROR', 'PENDING_SETUP_FOR_RESTORE', 'PENDING_RESTORE']
const timeOf = (text: string): number => Number(/ at (\d+) /.exec(text)?.[1])

export class Topic {
  readonly name: string
  readonly partitions: readonly number[]
  readonly copies: readonly [Copy, Copy]
  readonly written = new Map<string, WrittenRecord>()
  readonly avoided: Copy | undefined
  readonly consents = new Set<Consent>()
  readonly readOnlyAt: string[] = []
  /** The sites at which a request has deleted the topic on purpose. */
  readonly deletedAt = new Set<Site>()
  /** The copy that the producers and the groups use. */
  home: Copy
  readonly #world: Surroundings
  readonly #groups: readonly Group[]
  readonly #retentionMs: number
  readonly #waivers = new Waivers()
  readonly #exported = new Set<string>()
  /** By topic id, the committed records that this log has ever had. */
  readonly #everHeld = new Map<Uuid | undefined, Set<string>>()
  /** The copies that their node has last reported as a mirror, or as about to become one. */
  readonly #mirrors = new Set<Copy>()
  /** By copy, the groups that its link neither selected nor excluded when it was last a mirror. */
  readonly #unselected = new Map<Copy, readonly string[]>()
  /** The copies that were last seen to become a mirror. A failover only frees them, and no sync could help a group. */
  readonly #converting = new Set<Copy>()
  /** The copy that has taken over, and when the applications will have been restarted there. */
  #move: { readonly to: Copy; readonly atMs: number; readonly isTakeover: boolean } | undefined
  /** From a takeover that may strand records until one copy follows the other again. */
  #mayDiverge = false
  /** True if the last move was one that may strand records. */
  #hasFailedOver = false
  #homeSinceMs = 0

  constructor(world: Surroundings, name: string) {
    const { sites } = world
    this.#world = world
    this.name = name
    this.partitions = sites.pick([[0], [0, 1]])
    this.copies = [new Copy(sites.east, name), new Copy(sites.west, name)]
    this.home = this.copies[0]
    this.#groups = world.groups.map(kind => new Group(kind))
    this.#retentionMs = sites.plan.is('shortRetention') ? SHORT_RETENTION_MS : BROKERS_DEFAULT_MS
  }

  get isMoving(): boolean {
    return this.#move !== undefined
  }

  /** True if the applications work, and no request is about to move them. A lost former primary carries out none. */
  get isSettled(): boolean {
    const { outages, terminals } = this.#world
    if (this.isMoving || terminals.hasAbandonedRequest || outages.isLost(this.home.site)) return false
    const isQuiet = (copy: Copy): boolean =>
      outages.isLost(copy.site) ? !this.#mirrors.has(copy) : !this.#isChanging(copy)
    return this.isUsable(this.home) && this.copies.every(isQuiet)
  }

  at(site: Site): Copy {
    return this.copies[site.name === 'east' ? 0 : 1]
  }

  /** A cluster without an authorizer cannot fence a mirror, so the node's status counts too. */
  isUsable(copy: Copy): boolean {
    return copy.isWritable && !this.#mirrors.has(copy)
  }

  async create(): Promise<void> {
    const { plan } = this.#world.sites
    const isInherited = plan.is('westRetainsLess') && !plan.is('shortRetention')
    const configs = isInherited ? {} : { 'retention.ms': String(this.#retentionMs) }
    const topic = { name: this.name, partitions: this.partitions.length, assignments: new Map() }
    const replicationFactor = plan.is('replicatedTopics') ? BROKERS : 1
    const created = [{ ...topic, replicationFactor, configs: new Map(Object.entries(configs)) }]
    await this.home.site.broker.node.controller.createTopics(created, { validateOnly: false })
  }

  /** The groups begin at the log start offset. With `purged`, an application has deleted the records so far. */
  async startGroups({ purged }: { readonly purged: boolean }): Promise<void> {
    for (const partition of this.partitions) {
      const { start, end, open } = await this.home.contents(partition)
      const first = purged ? Math.min(end, ...open) : start
      if (first > start) await this.home.log(partition).raiseLogStartOffset(first)
      for (const [text, record] of this.written)
        if (record.partition === partition && record.offset < first) this.written.delete(text)
      for (const group of this.#groups) await group.commit(this.home, partition, first)
    }
  }

  /** One step of the brokers' retention and of the applications, followed by the laws. */
  async advance(): Promise<void> {
    const held = await this.#held()
    this.#excuseUnselectedGroups()
    this.#followTakeovers()
    await this.#waiveUnsyncedGroups()
    this.#waive(held)
    for (const copy of this.copies) await this.#applyRetention(copy)
    await this.#consume()
    await this.#judge()
  }

  /** Runs before a controller deletes this copy. */
  async beforeDeletion(copy: Copy): Promise<void> {
    const [east, west] = await this.#held()
    const [own, peer] = copy === this.copies[0] ? [east, west] : [west, east]
    this.#world.sites.note(`${copy} is deleted`)
    // The applications can stay at a primary that a request has given up, and its new records are then in an export.
    if (copy === this.home && this.#named('stranded').length > 0)
      for (const text of own.difference(peer)) this.#waivers.unread.add(text)
    if (!this.#named('deletion').some(({ site }) => site === copy.site)) return
    this.deletedAt.add(copy.site)
    // The records of an open transaction can still be acknowledged.
    for (const [text, { acknowledgedMs }] of this.written)
      if ((own.has(text) || acknowledgedMs === undefined) && !peer.has(text)) this.#waivers.lost.add(text)
    this.#mayDiverge = true
    for (const { kind } of this.#groups)
      if (kind.isResident && copy === this.copies[0]) this.#excuseForGood(copy.site, kind.name)
  }

  /** Ends the history: one broker of this copy's cluster has lost its disk, and with it the only replica. */
  async loseDisk(copy: Copy): Promise<void> {
    this.#world.sites.note(`a lost disk has the only replica of ${copy}`)
    await this.#judge(copy)
  }

  #excuseForGood(site: Site, group: string): void {
    this.consents.add({ site, losses: [{ kind: 'offsets', groups: [group], isLasting: true }], endedMs: undefined })
  }

  #named(kind: NamedLoss['kind']): Consent[] {
    return [...this.consents].filter(({ losses }) => losses.some(loss => loss.kind === kind))
  }

  /** The committed records of east and of west. */
  async #held(): Promise<[Set<string>, Set<string>]> {
    const heldBy = async (copy: Copy): Promise<Set<string>> => {
      const texts = new Set<string>()
      for (const partition of this.partitions) {
        const { records, open } = await copy.contents(partition)
        for (const [offset, text] of records) if (!open.has(offset)) texts.add(text)
      }
      this.#everHeld.set(copy.topicId, texts.union(this.#everHeld.get(copy.topicId) ?? texts))
      return texts
    }
    return [await heldBy(this.copies[0]), await heldBy(this.copies[1])]
  }

  /** The applications move to a mirror that has stopped, and away from a copy that has become a mirror. */
  #followTakeovers(): void {
    const { sites } = this.#world
    for (const copy of this.copies) {
      const { coordinator } = copy.site
      if (!coordinator) continue
      const view = copy.viewAt(coordinator)
      if (view && view.status !== 'STOPPED') {
        if (!this.#mirrors.has(copy)) sites.note(`${copy} is ${view.status}`)
        this.#mirrors.add(copy)
        this.#unselected.set(copy, this.#undecidedBy(coordinator))
        if (CONVERTING.includes(view.status)) this.#converting.add(copy)
        else this.#converting.delete(copy)
        const isFollowing = view.status === 'ACTIVE' && view.lagTotal === 0 && copy !== this.home && !this.#move
        if (isFollowing && this.home.topicId) this.#mayDiverge = false
      } else if ((copy.isWritable || !copy.topicId) && this.#mirrors.delete(copy) && copy.topicId) {
        sites.note(`${copy} has taken over`)
        sites.count('takeovers')
        if (this.#named('stranded').length > 0) this.#mayDiverge = true
        const accepted = ACCESS_LOSSES.filter(kind => this.#named(kind).length > 0)
        this.#world.accessLaw?.takeOver(copy.site.name, accepted)
        this.#move = { to: copy, atMs: sites.elapsedMs + sites.pick([0, 2000, 5000]), isTakeover: true }
      }
    }
    const other = this.at(this.home.site.peer)
    const isGivenUp = !this.home.topicId || this.#mirrors.has(this.home)
    if (!this.#move && isGivenUp && this.isUsable(other))
      this.#move = { to: other, atMs: sites.elapsedMs, isTakeover: false }
    if (!this.#move || sites.elapsedMs < this.#move.atMs) return
    const { to, isTakeover } = this.#move
    this.#move = undefined
    if (to === this.home || !this.isUsable(to)) return
    sites.note(`the applications move to ${to}`)
    sites.count('moves')
    this.home = to
    this.#homeSinceMs = sites.time.nowMs()
    for (const group of this.#groups) if (!group.kind.isResident) group.polledMs = Number.NEGATIVE_INFINITY
    this.#mayDiverge ||= this.#named('stranded').length > 0
    this.#hasFailedOver = this.#mayDiverge
    const isPlanned = isTakeover && !this.#hasFailedOver
    const losses = ACCESS_LOSSES.filter(kind => !isPlanned || this.#named(kind).length > 0)
    this.#world.accessLaw?.move(this.name, to.site.name, losses)
    if (this.#world.accessLaw && losses.length === 0) sites.count('green switches')
    const everHeld = this.#everHeld.get(to.topicId)
    for (const text of this.#mayDiverge ? this.written.keys() : [])
      if (!everHeld?.has(text)) this.#waivers.unread.add(text)
  }

  #undecidedBy(coordinator: NonNullable<Site['coordinator']>): string[] {
    const set = coordinator.describeLinkConfigs(LINK).filter(({ isDefault }) => !isDefault)
    const isDecided = decidesGroup(new LinkConfigs(new Map(set.map(({ name, value }) => [name, value ?? '']))))
    return this.#groups.map(({ kind }) => kind.name).filter(name => !isDecided(name))
  }

  /** A failover gives up a group that the link does not select only if the source could not show that group. */
  #excuseUnselectedGroups(): void {
    const { sites, outages, faults } = this.#world
    // `lockstep failover` finds the standby from the context of either cluster.
    for (const copy of this.#named('stranded').length > 0 ? this.copies : []) {
      const { site } = copy
      const isSilent = outages.affects(site.peer) || sites.elapsedMs <= faults.endMs || !this.at(site.peer).topicId
      const groups = this.#unselected.get(copy) ?? []
      if (this.#mirrors.has(copy) && groups.length > 0 && (isSilent || this.#converting.has(copy)))
        this.consents.add({ site, losses: [{ kind: 'offsets', groups, isLasting: false }], endedMs: sites.elapsedMs })
    }
  }

  /**
   * A failover can come before the first sync of a selected group. This also runs between moves, because an offset that
   * the standby has had once must not vanish.
   */
  async #waiveUnsyncedGroups(): Promise<void> {
    for (const group of this.#groups.filter(({ kind }) => !kind.isResident))
      for (const copy of this.copies.filter(({ topicId }) => topicId))
        for (const partition of this.partitions) {
          if ((await group.hasEverHadOffset(copy, partition)) || !this.#hasFailedOver) continue
          if (this.#unselected.get(copy)?.includes(group.kind.name)) continue
          for (const record of copy === this.home ? this.written.values() : [])
            if (record.partition === partition) this.#waivers.of(group.kind.name).add(record.text)
        }
  }

  #waive([east, west]: readonly [Set<string>, Set<string>]): void {
    const isPending =
      this.isMoving || this.#world.terminals.hasAbandonedRequest || this.copies.some(copy => this.#isChanging(copy))
    const { elapsedMs } = this.#world.sites
    for (const consent of this.consents) {
      const [own, peer] = consent.site.name === 'east' ? [east, west] : [west, east]
      for (const loss of consent.losses) {
        for (const text of loss.kind === 'last-copy' ? own.difference(peer) : []) this.#waivers.lost.add(text)
        for (const group of loss.kind === 'offsets' ? loss.groups : [])
          for (const text of this.written.keys()) this.#waivers.of(group).add(text)
      }
      if (consent.endedMs === undefined) continue
      if (isPending) consent.endedMs = elapsedMs
      const { endedMs, site, losses } = consent
      const ofOffsets = losses.filter(loss => loss.kind === 'offsets')
      // A group's reset takes effect at its next poll.
      const awaitsPoll = this.#groups.some(
        ({ kind, polledMs }) => polledMs <= endedMs && ofOffsets.some(({ groups }) => groups.includes(kind.name)),
      )
      if (isPending || awaitsPoll) continue
      this.consents.delete(consent)
      for (const { groups, isLasting } of ofOffsets)
        for (const group of isLasting ? groups : []) this.#excuseForGood(site, group)
    }
  }

  /** True unless the copy's node reports that it carries out no request. An accepted failover keeps the status. */
  #isChanging(copy: Copy): boolean {
    const { coordinator } = copy.site
    const view = copy.viewAt(coordinator)
    if (!coordinator) return true
    if (!view || view.status === 'STOPPED') return this.#mirrors.has(copy)
    return view.status.startsWith('PENDING') || !view.allowedActions.some(each => ['pause', 'resume'].includes(each))
  }

  /** Each record is a segment of its own, so it is deleted as soon as it has expired. */
  async #applyRetention(copy: Copy): Promise<void> {
    const { sites, outages } = this.#world
    if (!copy.topicId || outages.isLost(copy.site)) return
    for (const partition of this.partitions) {
      const { retentionMs, deletes } = copy.site.broker.node.partition(this.name, partition).settings
      const { records, open } = await copy.contents(partition)
      const isExpired = (text: string): boolean => timeOf(text) + retentionMs < sites.time.nowMs()
      const stable = Math.min(...open)
      const expired = [...records.entries().filter(([offset, text]) => offset < stable && isExpired(text))]
      const last = expired.at(-1)
      if (!deletes || retentionMs < 0 || !last) continue
      await copy.log(partition).raiseLogStartOffset(last[0] + 1)
      sites.count('expired records', expired.length)
      // A record that expires while the groups are at its cluster would expire unread without Lockstep too.
      for (const [, text] of copy === this.home ? expired : [])
        if (timeOf(text) + this.#retentionMs > this.#homeSinceMs && retentionMs >= this.#retentionMs)
          this.#waivers.unread.add(text)
    }
  }

  async #consume(): Promise<void> {
    const { sites, outages } = this.#world
    for (const group of this.#groups) {
      const copy = group.kind.isResident ? this.copies[0] : this.home
      const isDue = sites.elapsedMs >= group.polledMs + group.kind.pollMs
      if (!isDue || !copy.topicId || !outages.servesGroups(copy.site)) continue
      group.polledMs = sites.elapsedMs
      for (const partition of this.partitions) {
        const reset = await group.poll(copy, partition, sites.pick([0, 0, 3]), !sites.plan.is('shortRetention'))
        if (reset) sites.note(reset)
      }
    }
  }

  async #judge(lost?: Copy): Promise<void> {
    const { sites, exportDirectory } = this.#world
    const held = (await this.#held()).filter((_, index) => this.copies[index] !== lost)
    const isKept = (text: string): boolean => {
      if (held.some(texts => texts.has(text)) || this.#exported.has(text)) return true
      for (const record of exportedRecords(exportDirectory, this.name)) this.#exported.add(textOf(record))
      if (this.#exported.has(text)) sites.count('records that only an export has')
      return this.#exported.has(text)
    }
    const acknowledged = [...this.written.values()].flatMap(({ text: value, partition, acknowledgedMs }) => {
      const isExpired = timeOf(value) + this.#retentionMs <= sites.time.nowMs()
      return acknowledgedMs === undefined ? [] : { value, partition, isExpired }
    })
    const processed = new Map(this.#groups.map(group => [group.kind.name, group.processed]))
    const { name, readOnlyAt } = this
    const violations = violationsOf({ name, acknowledged, isKept, processed, waivers: this.#waivers, readOnlyAt })
    assert(violations.length === 0, violations.join('\n'))
  }
}
