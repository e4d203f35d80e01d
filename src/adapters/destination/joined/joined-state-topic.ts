/**
 * `__lockstep_state` in joined mode. The node that leads it is the link coordinator and appends to it. Other nodes read
 * it from the leader, and propose records through `__lockstep_inbox`. Must be subscribed to the controller.
 */

import type { ClusterCommands } from '../../../broker/metadata/cluster-commands.ts'
import type { Controller, ImageSubscriber } from '../../../broker/metadata/controller-port.ts'
import { lockstepNode, lockstepNodes } from '../../../broker/metadata/lockstep-nodes.ts'
import { isDraining } from '../../../broker/metadata/placement/usable-brokers.ts'
import type { ReplicaSet } from '../../../broker/replica/replica-set.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import { SerialQueue } from '../../../core/async/serial-queue.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Uuid } from '../../../core/uuid.ts'
import {
  type LeadsPartition,
  NotLinkCoordinator,
  type ProposalRefusal,
  type StateLeadership,
  type StateLog,
  type StateProposal,
  type StateRecord,
} from '../../../link/ports/index.ts'
import { CommittedReader, type FetchConnections } from '../internal-topics/committed-reader.ts'
import type { InboxReader } from '../internal-topics/inbox-reader.ts'
import { PendingProposals } from '../internal-topics/pending-proposals.ts'
import type { InboxProposal, ProposalSignatures } from '../internal-topics/proposal-codec.ts'
import type { TopicWriter } from '../internal-topics/topic-writer.ts'
import { WriteOffsets } from '../internal-topics/write-offsets.ts'
import { LedTopic } from '../led-topic.ts'
import { ReplayedTopic } from '../replayed-topic.ts'
import type { OwnTopic } from './own-topic.ts'
import { StateHandOver } from './state-hand-over.ts'

export interface JoinedStateTopicOptions {
  readonly brokerId: number
  readonly state: OwnTopic
  readonly inbox: {
    readonly topic: OwnTopic
    readonly writer: Pick<TopicWriter, 'append'>
    readonly reader: Pick<InboxReader, 'start' | 'stop'>
    readonly signatures: ProposalSignatures
  }
  readonly controller: Pick<Controller, 'image'> & {
    readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments' | 'electLeaders'>
  }
  readonly replicas: Pick<ReplicaSet, 'lookup' | 'storageFailed'>
  readonly connections: FetchConnections
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** How long this node waits to replay up to an offset that another node has already read. */
const BEHIND_MS = 8000

/** A reader gets a response twice a second. After this long without one, it may have missed decisions. */
const CURRENT_MS = 5000

/** How long a request from a deposed link coordinator can still be in flight. */
const LATE_REQUESTS_MS = 10_000

export class JoinedStateTopic implements StateLog, ImageSubscriber {
  readonly name = 'link state'
  readonly leadership: StateLeadership
  readonly #options: JoinedStateTopicOptions
  readonly #queue = new SerialQueue()
  readonly #replayed: ReplayedTopic
  readonly #proposals: PendingProposals
  readonly #handOver: StateHandOver
  readonly #listeners = new Set<() => void>()
  /** The offset of each key's last record. A proposal that was decided without that record is stale. */
  readonly #written = new WriteOffsets()
  #onProposal: ((proposal: StateProposal) => Promise<void>) | undefined
  #led: LedTopic | undefined
  #reader: CommittedReader | undefined
  #seen = ''
  #isOpen = false
  #closed = false

  constructor(options: JoinedStateTopicOptions) {
    this.#options = options
    this.#replayed = new ReplayedTopic(options.state.name)
    this.#handOver = new StateHandOver(options)
    const vacancy = () => this.#vacancy()
    const readError = () => this.#reader?.transientError
    const term = () => this.#term()
    const position = () => this.#replayed.offset
    const { clock } = options
    this.#proposals = new PendingProposals({
      sender: options.brokerId,
      inbox: options.inbox.writer,
      signatures: options.inbox.signatures,
      vacancy,
      clock: options.clock,
    })
    this.leadership = {
      get term() {
        return term()
      },
      get vacancy() {
        return vacancy()
      },
      get readError() {
        return readError()
      },
      onChanged: listener => {
        this.#listeners.add(listener)
        return () => this.#listeners.delete(listener)
      },
      lateRequestsMs: LATE_REQUESTS_MS,
      get position() {
        return position()
      },
      reached: offset => this.#replayed.reached(offset, { clock, timeoutMs: BEHIND_MS }),
      caughtUp: () => this.#reader?.caughtUp() ?? this.#queue.run(async () => void (await this.#led?.replay())),
      handOver: () => this.#handOver.run(),
      propose: (records, refusal) => this.propose(records, refusal),
      onProposal: listener => this.onProposal(listener),
    }
  }

  /** Creates the state and inbox topics if they do not exist. */
  open(onRecords: (records: readonly StateRecord[]) => void): Promise<void> {
    return this.#queue.run(async () => {
      this.#replayed.onRecords = (records, offset) => {
        for (const record of records) this.#written.add(record, offset)
        onRecords(records)
        this.#proposals.replayed(records, offset)
      }
      await this.#options.state.ensure()
      await this.#options.inbox.topic.ensure()
      await this.#follow()
      await this.#reader?.caughtUp()
      // If this node was elected meanwhile, the reader saw only the high watermark of its last checkpoint.
      await this.#follow()
      await this.#led?.replay()
      this.#isOpen = true
    })
  }

  append(records: readonly StateRecord[]): Promise<void> {
    return this.#queue.run(async () => {
      await this.#follow()
      if (!this.#led || this.#closed) throw new NotLinkCoordinator(this.#vacancy() ?? 'another node is the coordinator')
      await this.#led.append(records)
    })
  }

  propose(records: readonly StateRecord[], refusal: ProposalRefusal): Promise<void> {
    const leads = this.#ledBy(this.#options.brokerId)
    return this.#proposals.propose(records, this.#replayed.offset, () => refusal(leads))
  }

  onProposal(listener: (proposal: StateProposal) => Promise<void>): void {
    this.#onProposal = listener
  }

  /** Why this node may not know all mirrors, or undefined if its link state is current. */
  outdatedReason(): string | undefined {
    const { state, controller, clock } = this.#options
    const sinceMs = this.#led ? 0 : clock.monotonicMs() - (this.#reader?.currentAtMs ?? Number.NEGATIVE_INFINITY)
    if (!state.topic || (this.#isOpen && sinceMs < CURRENT_MS)) return undefined
    const error = this.#reader?.transientError
    if (error === undefined && !this.#isOpen) return 'this node is still loading the link state'
    const kind = lockstepNode(controller.image, state.leader) ? 'node' : 'broker'
    return `this node cannot read the link state (${error ?? `${kind} ${state.leader} does not respond`})`
  }

  /** Reacts to a leader change without waiting for the replay, which would block the delivery of metadata. */
  onImage(): void {
    const { state } = this.#options
    this.#proposals.recheck()
    const seen = `${state.leader} ${state.partition?.leaderEpoch} ${this.#vacancy()} ${this.#handOver.nextCandidate()}`
    if (seen === this.#seen || this.#closed) return
    this.#seen = seen
    if (this.#term() !== undefined) this.#proposals.giveUp('this node has become the link coordinator')
    for (const listener of this.#listeners) listener()
    if (!this.#isOpen) return
    this.#queue
      .run(() => this.#follow())
      .catch(error => this.#options.logger.warn('the link state is not loaded yet', { error: messageOf(error) }))
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#proposals.giveUp('this node is stopping')
    await this.#reader?.stop()
    await this.#options.inbox.reader.stop()
    await this.#queue.idle()
  }

  #term(): number | undefined {
    const { partition } = this.#options.state
    return partition?.leader === this.#options.brokerId ? partition.leaderEpoch : undefined
  }

  #vacancy(): string | undefined {
    const { state, controller } = this.#options
    if (!state.topic) return `${state.name} does not exist yet`
    if (state.leader < 0) return `${state.name} has no leader now`
    if (lockstepNode(controller.image, state.leader)) return undefined
    const nodes = lockstepNodes(controller.image).flatMap(({ isActive, brokerId }) => (isActive ? brokerId : []))
    const areDrained = nodes.length > 0 && nodes.every(id => isDraining(controller.image, id))
    const remedy = areDrained ? `. All of them are drained: run "lockstep node drain ${nodes[0]} --resume"` : ''
    return (
      `${state.name} is led by broker ${state.leader}, ` +
      `which is not a Lockstep node (running Lockstep nodes: ${nodes.length})${remedy}`
    )
  }

  /** Switches to the local log if this node leads the topic, and otherwise to fetching from the leader. */
  async #follow(): Promise<void> {
    const { state, replicas, clock, inbox } = this.#options
    const term = this.#term()
    if (this.#closed || (this.#led && this.#led.leaderEpoch === term)) return
    this.#led = undefined
    if (term === undefined) {
      await inbox.reader.stop()
      this.#reader ??= this.#newReader()
      this.#reader.start()
      return
    }
    await this.#reader?.stop()
    this.#reader = undefined
    const partition = replicas.lookup(state.topic?.id as Uuid, 0)
    this.#led = new LedTopic({ replayed: this.#replayed, partition, replicas, clock })
    inbox.reader.start(proposal => this.#proposed(proposal))
  }

  #newReader(): CommittedReader {
    const { state } = this.#options
    return new CommittedReader({
      ...this.#options,
      topic: state,
      position: () => this.#replayed.offset,
      onBatches: bytes => this.#replayed.deliver(bytes),
      onGone: logStartOffset => this.#replayed.skipTo(logStartOffset),
    })
  }

  async #proposed({ sender, decidedAt, records }: InboxProposal): Promise<void> {
    const { controller, brokerId } = this.#options
    const node = lockstepNode(controller.image, sender)
    if (!node?.isActive || sender === brokerId || this.#term() === undefined) return
    await this.#onProposal?.({
      sender: `node ${sender}`,
      records,
      isCurrent: () => records.every(record => this.#written.of(record) < decidedAt),
      leads: this.#ledBy(sender),
    })
  }

  #ledBy(nodeId: number): LeadsPartition {
    const { controller } = this.#options
    return (topicId, partition) => controller.image.topics.get(topicId)?.partitions[partition]?.leader === nodeId
  }
}
