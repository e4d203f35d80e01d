/**
 * This node's session in the nodes' classic group. Kafka removes a member no sooner than a session timeout after its
 * last heartbeat, or a rebalance timeout after the start of a rebalance. A successful heartbeat therefore proves that
 * no later generation forms without this node for that long, counted from the sending.
 */

import { Backoff } from '../../../../core/async/backoff.ts'
import { sleep, type Timer } from '../../../../core/async/clock.ts'
import { Deadline } from '../../../../core/async/deadline.ts'
import { within } from '../../../../core/async/time-limit.ts'
import { messageOf } from '../../../../core/errors.ts'
import { randomUuid } from '../../../../core/uuid.ts'
import { BrokerError, hasErrorCode } from '../../../../kafka/client/broker-error.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import { JoinGroupApi, type JoinGroupResponse } from '../../../../kafka/protocol/messages/11-join-group.ts'
import { HeartbeatApi } from '../../../../kafka/protocol/messages/12-heartbeat.ts'
import { LeaveGroupApi } from '../../../../kafka/protocol/messages/13-leave-group.ts'
import { SyncGroupApi } from '../../../../kafka/protocol/messages/14-sync-group.ts'
import type { ProposalSignatures } from '../../internal-topics/proposal-codec.ts'
import {
  type Assignment,
  assign,
  decodeSigned,
  encodeSigned,
  type GroupNode,
  memberProblem,
  protocolName,
  protocolType,
} from './assignment.ts'
import { CoordinatorConnection, type CoordinatorPermission, groupPermission } from './coordinator-connection.ts'
import type { Environment } from './environment.ts'
import { Listeners } from './listeners.ts'
import { checkCode, Refused } from './refusals.ts'

export interface NodeGroupOptions extends Environment {
  readonly nodeId: number
  readonly signatures: ProposalSignatures
  /** Also the rebalance timeout. */
  readonly sessionTimeoutMs: number
}

/** What proves to the group coordinator that this node is the link coordinator. */
export interface Mandate {
  readonly term: number
  readonly generation: number
  readonly memberId: string
}

/** Shares of the session timeout. */
const HEARTBEAT_INTERVAL = 0.1
const REQUEST_TIMEOUT = 0.3
const LEASE = 0.7
/** A rebalance waits for a dead member, and a first one also for `group.initial.rebalance.delay.ms`. */
const REBALANCE_WAIT = 3

export class NodeGroup {
  readonly nodeId: number
  readonly leaseMs: number
  /** Notified after any getter may have changed. */
  readonly changes = new Listeners()
  readonly #options: NodeGroupOptions
  readonly #permission: CoordinatorPermission
  readonly #connection: CoordinatorConnection
  readonly #stopping = new AbortController()
  #memberId = ''
  #assignment: Assignment | undefined
  /** The member id that `#assignment` was given to. */
  #assignedMemberId = ''
  /** The assignment that this node wants to replace. */
  #outdated: Assignment | undefined
  #isStable = false
  #lease: Deadline | undefined
  #leaseTimer: Timer | undefined
  #error: Error | undefined
  #running: Promise<void> | undefined

  constructor(options: NodeGroupOptions) {
    this.#options = options
    this.nodeId = options.nodeId
    this.leaseMs = LEASE * options.sessionTimeoutMs
    this.#permission = groupPermission(options.names)
    this.#connection = new CoordinatorConnection(options, this.#permission)
  }

  /** The last assignment, which may be outdated. */
  get assignment(): Assignment | undefined {
    return this.#assignment
  }

  /** True while no generation can have formed without this node. */
  get isMember(): boolean {
    return this.#lease?.hasPassed === false
  }

  /** True while `assignment` is the newest that any node has. */
  get isCurrent(): boolean {
    return this.#isStable && this.isMember
  }

  /** Undefined unless this node is the link coordinator. It keeps that role during and after a rebalance. */
  get mandate(): Mandate | undefined {
    if (!this.isMember || this.#assignment?.coordinatorId !== this.nodeId) return undefined
    const { term, generation } = this.#assignment
    return { term, generation, memberId: this.#assignedMemberId }
  }

  /** Why the last request failed. Undefined if it succeeded. */
  get error(): Error | undefined {
    return this.#error
  }

  /** Why `isCurrent` is false. */
  get fault(): string {
    if (this.#error) return `this node has no session in group ${this.#groupId}: ${this.#error.message}`
    if (this.#isStable) return `the heartbeats of this node in group ${this.#groupId} are late`
    return this.#assignment
      ? `group ${this.#groupId} is rebalancing`
      : `this node has not joined group ${this.#groupId} yet`
  }

  /** `prepare` runs before each JoinGroup, while `isCurrent` is false, and describes this node. */
  start(prepare: () => Promise<GroupNode>): void {
    this.#running ??= this.#run(prepare)
  }

  /**
   * Starts a rebalance in place of the next heartbeat. Kafka starts one for any member whose subscription has changed,
   * and a subscription names the last generation.
   */
  rebalance(): void {
    this.#outdated = this.#assignment
  }

  /** Leaves the group, so that the other nodes need not wait for the session timeout. */
  async stop(): Promise<void> {
    this.#stopping.abort()
    this.#connection.close()
    await this.#running
    await this.#leave()
  }

  get #groupId(): string {
    return this.#permission.name
  }

  async #run(prepare: () => Promise<GroupNode>): Promise<void> {
    const { clock, random, logger, sessionTimeoutMs } = this.#options
    const { signal } = this.#stopping
    const intervalMs = HEARTBEAT_INTERVAL * sessionTimeoutMs
    const backoff = new Backoff({ initialMs: 50, maxMs: intervalMs, random })
    while (!signal.aborted) {
      try {
        if (this.#isStable) await this.#heartbeat()
        else await this.#join(await prepare())
        backoff.reset()
        await sleep(clock, intervalMs, signal)
      } catch (error) {
        if (signal.aborted) return
        if (this.#endsGeneration(error)) continue
        this.#connection.reset()
        if (messageOf(error) !== this.#error?.message)
          logger.warn('a request for the group of the nodes failed', { group: this.#groupId, error: messageOf(error) })
        this.#error = error instanceof Error ? error : new Error(messageOf(error))
        this.changes.notify()
        // Each attempt of a node that is not admitted makes the others rebalance.
        await sleep(clock, error instanceof Refused ? REBALANCE_WAIT * sessionTimeoutMs : backoff.nextMs(), signal)
      }
    }
  }

  /** True if the error tells this node to join again. */
  #endsGeneration(error: unknown): boolean {
    const isUnknown = hasErrorCode(error, ErrorCode.UNKNOWN_MEMBER_ID)
    const isOutdated = isUnknown || hasErrorCode(error, ErrorCode.ILLEGAL_GENERATION)
    if (!isOutdated && !hasErrorCode(error, ErrorCode.REBALANCE_IN_PROGRESS)) return false
    if (isUnknown) this.#memberId = ''
    if (isOutdated) this.#lease = undefined
    this.#isStable = false
    this.#error = undefined
    this.changes.notify()
    return true
  }

  async #heartbeat(): Promise<void> {
    if (this.#outdated === this.#assignment) throw new BrokerError('Heartbeat', ErrorCode.REBALANCE_IN_PROGRESS)
    const { clock, sessionTimeoutMs } = this.#options
    const lease = new Deadline(clock, this.leaseMs)
    const { errorCode } = await this.#connection.send(
      HeartbeatApi,
      { groupId: this.#groupId, generationId: this.#assignment?.generation ?? -1, memberId: this.#memberId },
      { min: 0, max: 4, timeoutMs: REQUEST_TIMEOUT * sessionTimeoutMs },
    )
    checkCode('Heartbeat', errorCode, this.#permission)
    // A group coordinator that is still loading accepts every heartbeat, also that of a member that was removed. Only
    // JoinGroup can therefore restore a lease that has ended.
    if (!this.isMember) throw new BrokerError('Heartbeat', ErrorCode.REBALANCE_IN_PROGRESS)
    this.#renewLease(lease)
  }

  async #join(node: GroupNode): Promise<void> {
    const { clock, logger, signatures, sessionTimeoutMs } = this.#options
    const joined = await this.#sendJoin(node)
    const { generationId, memberId } = joined
    const lease = new Deadline(clock, this.leaseMs)
    const synced = await this.#connection.send(
      SyncGroupApi,
      {
        groupId: this.#groupId,
        generationId,
        memberId,
        assignments: joined.leader === memberId ? this.#assignments(joined) : [],
      },
      { min: 0, max: 4, timeoutMs: REBALANCE_WAIT * sessionTimeoutMs },
    )
    checkCode('SyncGroup', synced.errorCode, this.#permission)
    const assignment = decodeSigned('assignment', synced.assignment, signatures)
    const isAdmitted = assignment?.nodes.some(({ incarnation }) => incarnation === node.incarnation)
    if (!isAdmitted || assignment?.generation !== generationId) {
      await this.#leave()
      throw new Refused(exclusionReason(assignment, node, this.#groupId))
    }
    // An older group leader hides the releases of all members, so the problem names none of them.
    const [problem] = assignment.nodes.flatMap(each => memberProblem(`a node of group ${this.#groupId}`, each) ?? [])
    if (problem !== undefined) {
      await this.#leave()
      throw new Refused(problem)
    }
    this.#assignment = assignment
    this.#assignedMemberId = memberId
    this.#isStable = true
    const { nodes, coordinatorId: coordinator } = assignment
    logger.info('joined the group of the nodes', { generation: generationId, nodes: nodes.length, coordinator })
    this.#renewLease(lease)
  }

  async #sendJoin(node: GroupNode): Promise<JoinGroupResponse> {
    const { signatures, sessionTimeoutMs } = this.#options
    const { generation = -1, coordinatorId, term } = this.#assignment ?? {}
    const subscription = { ...node, generation, term: coordinatorId === this.nodeId ? term : undefined }
    const protocols = [{ name: protocolName, metadata: encodeSigned('subscription', subscription, signatures) }]
    const timeouts = { sessionTimeoutMs, rebalanceTimeoutMs: sessionTimeoutMs }
    const response = await this.#connection.send(
      JoinGroupApi,
      { groupId: this.#groupId, ...timeouts, memberId: this.#memberId, protocolType, protocols },
      { min: 1, max: 7, timeoutMs: REBALANCE_WAIT * sessionTimeoutMs },
    )
    const { errorCode, memberId } = response
    if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.MEMBER_ID_REQUIRED) this.#memberId = memberId
    if (errorCode === ErrorCode.MEMBER_ID_REQUIRED) return await this.#sendJoin(node)
    if (errorCode === ErrorCode.INVALID_SESSION_TIMEOUT)
      throw new Refused(
        `the destination rejects a session timeout of ${sessionTimeoutMs} ms: ` +
          'choose one between its group.min.session.timeout.ms and group.max.session.timeout.ms',
      )
    if (errorCode === ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
      throw new Refused(
        `group ${this.#groupId} has members that are not Lockstep nodes of a compatible version: stop them`,
      )
    checkCode('JoinGroup', errorCode, this.#permission)
    return response
  }

  #assignments({ members, generationId }: JoinGroupResponse): { memberId: string; assignment: Buffer }[] {
    const { signatures, logger } = this.#options
    const subscriptions = members.flatMap(({ metadata }) => decodeSigned('subscription', metadata, signatures) ?? [])
    for (const node of subscriptions) {
      const problem = memberProblem(`the node at ${node.restUrl}`, node)
      if (problem !== undefined) logger.error('another node is incompatible with this node', { problem })
    }
    const assignment = encodeSigned('assignment', assign(subscriptions, generationId, randomUuid()), signatures)
    return members.map(({ memberId }) => ({ memberId, assignment }))
  }

  #renewLease(lease: Deadline): void {
    const { clock } = this.#options
    this.#error = undefined
    this.#lease = lease
    this.#leaseTimer?.cancel()
    // A timer can fire a fraction of a millisecond early.
    this.#leaseTimer = clock.after(lease.remainingMs + 2, () => this.changes.notify())
    this.changes.notify()
  }

  /** Never rejects. If the request fails, the session expires. */
  async #leave(): Promise<void> {
    const { clock, logger, sessionTimeoutMs } = this.#options
    const memberId = this.#memberId
    this.#memberId = ''
    this.#assignment = undefined
    this.#isStable = false
    this.#lease = undefined
    this.#leaseTimer?.cancel()
    this.changes.notify()
    if (memberId === '') return
    // A JoinGroup request may still block the other connection.
    const connection = new CoordinatorConnection(this.#options, this.#permission)
    const timeoutMs = REQUEST_TIMEOUT * sessionTimeoutMs
    const leaving = connection.send(
      LeaveGroupApi,
      { groupId: this.#groupId, members: [{ memberId }] },
      { min: 3, max: 4, timeoutMs },
    )
    await within(leaving, clock, timeoutMs, () => 'LeaveGroup timed out').catch(error =>
      logger.warn('this node could not leave the group of the nodes', { error: messageOf(error) }),
    )
    connection.close()
  }
}

function exclusionReason(assignment: Assignment | undefined, { nodeId }: GroupNode, groupId: string): string {
  const twin = assignment?.nodes.find(other => other.nodeId === nodeId)
  return twin
    ? `the node at ${twin.restUrl} already has id ${nodeId}: give this node another REST address`
    : `the other members of group ${groupId} have other secret keys: use the same lockstep.secret.key.file on all nodes`
}
