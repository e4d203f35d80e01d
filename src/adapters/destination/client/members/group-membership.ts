/** Derives this node's partitions and its lease from its session in the group and from the roster. */

import { within } from '../../../../core/async/time-limit.ts'
import { messageOf } from '../../../../core/errors.ts'
import { randomUuid, type Uuid } from '../../../../core/uuid.ts'
import { type Exceptions, type GroupNode, OWN_RELEASE, ownerAmong } from './assignment.ts'
import { Listeners } from './listeners.ts'
import type { Drain, Membership, Owners, Store, Tenure } from './members.ts'
import { awaitPredecessor, type PredecessorOptions } from './predecessor.ts'
import { Refused } from './refusals.ts'
import { type Roster, RosterWriter, type RosterWriterOptions, recordDeparture, rosterIn } from './roster.ts'

export interface GroupMembershipOptions extends RosterWriterOptions, PredecessorOptions {
  readonly store: Store
}

/** The share of a lease for which a drain may delay a rebalance. */
const DRAIN_TIMEOUT = 0.6
const START_TIMEOUT_MS = 60_000

export class GroupMembership implements Membership, Owners {
  readonly nodeId: number
  readonly leaseMs: number
  readonly #options: GroupMembershipOptions
  readonly #rosterWriter: RosterWriter
  readonly #changes = new Listeners()
  readonly #drains = new Set<Drain>()
  /** By topic id and partition. */
  readonly #tenures = new Map<Uuid, Map<number, Tenure>>()
  #lastTenureId = 0
  #tenuresVersion = 0
  #incarnation: string = randomUuid()
  #restUrl = ''
  /** The last roster that matched this node's assignment. */
  #roster: Roster | undefined
  #rosterSinceMs = 0
  /** From the newest roster. It also ends the lease of a node whose clock has stood still. */
  #storedAssignmentId: string | undefined
  /** True if writers may have sent requests since the last drain. */
  #needsDrain = false
  readonly #closing = new AbortController()
  #seen = ''

  constructor(options: GroupMembershipOptions) {
    const { group, replica } = options
    this.#options = options
    this.nodeId = group.nodeId
    this.leaseMs = group.leaseMs
    this.#rosterWriter = new RosterWriter(options, () => this.#update())
    group.changes.add(() => this.#update())
    replica.storeChanges.add(() => this.#update())
  }

  kafkaBrokers(): readonly { readonly id: number }[] {
    return this.#options.client.pool.brokers
  }

  liveNodes(): readonly number[] {
    return this.#nodes.map(({ nodeId }) => nodeId)
  }

  restUrlOf(nodeId: number): string | undefined {
    return this.#nodes.find(node => node.nodeId === nodeId)?.restUrl
  }

  coordinatorId(): number {
    const { isMember, assignment } = this.#options.group
    return isMember ? (assignment?.coordinatorId ?? -1) : -1
  }

  /** Any node may own a partition of the topic, or have owned one a moment ago. */
  leadingNodes(): readonly number[] {
    return this.liveNodes()
  }

  ownerOf(topicId: Uuid, partition: number): number | undefined {
    return ownerAmong(this.#nodes, topicId, partition, this.#roster?.exceptions)
  }

  owns(topicId: Uuid, partition: number): boolean {
    return ownerAmong(this.#roster?.nodes ?? [], topicId, partition, this.#roster?.exceptions) === this.nodeId
  }

  tenureOf(topicId: Uuid, partition: number): Tenure | undefined {
    const known = this.#tenures.get(topicId)?.get(partition)
    if (known || !this.#roster || !this.owns(topicId, partition)) return known
    const tenure = { id: ++this.#lastTenureId, isClean: this.#roster.isClean, sinceMs: this.#rosterSinceMs }
    this.#tenures.set(topicId, (this.#tenures.get(topicId) ?? new Map()).set(partition, tenure))
    return tenure
  }

  tenuresVersion(): number {
    return this.#tenuresVersion
  }

  forget(topicId: Uuid): void {
    this.#tenures.delete(topicId)
    this.#tenuresVersion++
  }

  hasLease(): boolean {
    const { group } = this.#options
    return !this.#isClosing() && group.isCurrent && this.#storedAssignmentId === group.assignment?.id
  }

  leaseFault(): string | undefined {
    const { group, replica } = this.#options
    if (this.hasLease()) return undefined
    if (this.#isClosing()) return 'this node is stopping'
    if (!group.isCurrent) return group.fault
    const cause = this.#rosterWriter.error?.message ?? replica.readError
    const waiting = `this node is waiting for node ${this.coordinatorId()} to store the list of nodes`
    return cause === undefined ? waiting : `${waiting}: ${cause}`
  }

  onChanged(listener: () => void): () => void {
    return this.#changes.add(listener)
  }

  onDrain(drain: Drain): () => void {
    this.#drains.add(drain)
    return () => this.#drains.delete(drain)
  }

  /** A newer term is accepted, because the caller may have received its assignment first. */
  refusal({ nodeId, term }: { readonly nodeId: number; readonly term: number }): string | undefined {
    const { assignment } = this.#options.group
    if (!assignment) return `node ${this.nodeId} has not joined the group yet`
    if (term > assignment.term || (term === assignment.term && nodeId === assignment.coordinatorId)) return undefined
    return `term ${term} of node ${nodeId} has ended; node ${assignment.coordinatorId} has term ${assignment.term}`
  }

  async start(restUrl: string): Promise<void> {
    const { group, clock } = this.#options
    const leased = Promise.withResolvers<void>()
    const unsubscribe = this.onChanged(() => {
      const error = group.error ?? this.#rosterWriter.error
      if (this.hasLease()) leased.resolve()
      else if (error instanceof Refused) leased.reject(error)
      else if (this.#isClosing()) leased.reject(new Error('this node is stopping'))
    })
    this.#restUrl = restUrl
    // Two leases are longer than a session.
    const vacated = awaitPredecessor(this.#options, { waitMs: 2 * this.leaseMs, signal: this.#closing.signal })
    group.start(async () => {
      await vacated
      await this.#drain()
      return this.#node
    })
    await within(leased.promise, clock, START_TIMEOUT_MS, () => this.leaseFault() ?? '').finally(unsubscribe)
  }

  get roster(): Roster | undefined {
    return this.#roster
  }

  async reassign(exceptions: Exceptions): Promise<void> {
    const { group, clock } = this.#options
    const { assignment, mandate } = group
    if (!mandate || !this.hasLease()) return
    const ended = Promise.withResolvers<void>()
    const unsubscribe = this.onChanged(() => {
      if (this.#isClosing() || (this.hasLease() && group.assignment !== assignment)) ended.resolve()
    })
    this.#rosterWriter.plan(exceptions)
    group.rebalance()
    await within(ended.promise, clock, START_TIMEOUT_MS, () => this.leaseFault() ?? '').finally(unsubscribe)
  }

  /** Ends the lease for good. The caller then leaves the group. */
  async depart(): Promise<void> {
    const { store, clock, logger } = this.#options
    this.#closing.abort()
    this.#update()
    if (!this.#roster) return
    // The link coordinator also commits offsets while its lease is suspended.
    this.#needsDrain = true
    await this.#drain()
    const recorded = recordDeparture(store, this.#node)
    await within(recorded, clock, DRAIN_TIMEOUT * this.leaseMs, () => 'timed out').catch(error =>
      logger.warn('the next owners of its partitions will treat this node as lost', { error: messageOf(error) }),
    )
  }

  #isClosing(): boolean {
    return this.#closing.signal.aborted
  }

  get #nodes(): readonly GroupNode[] {
    return this.#options.group.assignment?.nodes ?? []
  }

  get #node(): GroupNode {
    return { nodeId: this.nodeId, restUrl: this.#restUrl, incarnation: this.#incarnation, ...OWN_RELEASE }
  }

  /** A node that fails to drain continues as a new incarnation, so that the next roster counts the old one as lost. */
  async #drain(): Promise<void> {
    const { clock, logger } = this.#options
    if (!this.#needsDrain) return
    const draining = Promise.all([...this.#drains].map(async drain => await drain()))
    const results = await within(draining, clock, DRAIN_TIMEOUT * this.leaseMs, () => 'timed out').catch(() => [false])
    this.#needsDrain = false
    if (results.every(isDrained => isDrained)) return
    logger.warn('this node gives up its lease while requests to the destination are in flight')
    this.#incarnation = randomUuid()
  }

  #update(): void {
    const { group, replica } = this.#options
    const roster = rosterIn(replica)
    this.#storedAssignmentId = roster?.assignmentId
    if (!group.assignment) this.#adopt(undefined)
    else if (roster?.assignmentId === group.assignment.id) this.#adopt(roster)
    this.#needsDrain ||= this.hasLease()
    const seen = `${group.assignment?.id} ${this.#roster?.sequence} ${this.leaseFault()}`
    if (seen === this.#seen) return
    this.#seen = seen
    this.#changes.notify()
  }

  #adopt(roster: Roster | undefined): void {
    const previous = this.#roster
    this.#roster = roster
    if (roster?.sequence === previous?.sequence) return
    this.#rosterSinceMs = this.#options.clock.monotonicMs()
    const isNext = previous !== undefined && roster?.sequence === previous.sequence + 1
    this.#tenuresVersion++
    if (!isNext) this.#tenures.clear()
    for (const [topicId, ofTopic] of this.#tenures)
      for (const partition of ofTopic.keys()) if (!this.owns(topicId, partition)) ofTopic.delete(partition)
  }
}
