/**
 * `__lockstep_state` and `__lockstep_status` as one process sees them. An append whose response was lost is durable all
 * the same, and is replayed before the next one.
 */

import { PendingProposals } from '../../../src/adapters/destination/internal-topics/pending-proposals.ts'
import { decodeProposal } from '../../../src/adapters/destination/internal-topics/proposal-codec.ts'
import { sleep } from '../../../src/core/async/clock.ts'
import { SerialQueue } from '../../../src/core/async/serial-queue.ts'
import type {
  ProposalRefusal,
  StateLeadership,
  StateLog,
  StateProposal,
  StateRecord,
} from '../../../src/link/ports/index.ts'
import type { FencedProcess, SimulatedProcess } from './simulated-process.ts'

export interface InternalTopic {
  readonly effect: 'append state' | 'append status'
  /** They outlive every process. */
  readonly records: StateRecord[]
  /** Called at the moment at which records become durable. */
  readonly onDurable: (records: readonly StateRecord[]) => void
}

/** The node that has opened the log. */
export interface LogReader {
  readonly id: number
  readonly process: SimulatedProcess
  readonly asCoordinator: FencedProcess
  readonly term: number | undefined
  readonly leads: StateProposal['leads']
  readonly stateLog: SimulatedStateLog
  readonly other: LogReader | undefined
  count(name: string): void
}

export class SimulatedStateLog implements StateLog {
  /** How many records are replayed. */
  position = 0
  readonly #topic: InternalTopic
  readonly #node: LogReader
  #onRecords: ((records: readonly StateRecord[]) => void) | undefined

  constructor(topic: InternalTopic, node: LogReader) {
    this.#topic = topic
    this.#node = node
  }

  async open(onRecords: (records: readonly StateRecord[]) => void): Promise<void> {
    await this.#node.process.pass()
    this.#onRecords = onRecords
    this.replay()
  }

  async append(records: readonly StateRecord[]): Promise<void> {
    this.replay()
    await this.#node.asCoordinator.effect(this.#topic.effect, () => {
      this.#topic.records.push(...records)
      this.#topic.onDurable(records)
    })
    this.replay()
  }

  replay(end = this.#topic.records.length): void {
    if (!this.#onRecords || end <= this.position) return
    const records = this.#topic.records.slice(this.position, end)
    this.position = end
    this.#onRecords(records)
  }

  async close(): Promise<void> {}
}

const signatures = { sign: () => Buffer.alloc(32), isGenuine: () => true }

/** The state topic of a cluster with two nodes. The coordinator appends to it, and the other node proposes records. */
export class SharedStateLog extends SimulatedStateLog {
  readonly leadership: StateLeadership
  readonly #topic: InternalTopic
  readonly #node: LogReader
  readonly #proposals: PendingProposals
  readonly #inbox = new SerialQueue()
  readonly #listeners = new Set<() => void>()
  #onProposal: ((proposal: StateProposal) => Promise<void>) | undefined

  constructor(topic: InternalTopic, node: LogReader) {
    super(topic, node)
    this.#topic = topic
    this.#node = node
    const log = this
    const { clock } = node.process
    const inbox = { append: (records: readonly StateRecord[]) => this.#send(records) }
    this.#proposals = new PendingProposals({ sender: node.id, signatures, inbox, vacancy: () => undefined, clock })
    this.leadership = {
      get term() {
        return node.term
      },
      get position() {
        return log.position
      },
      handOver: async () => false,
      propose: (records, refusal) => this.propose(records, refusal),
      onProposal: listener => this.onProposal(listener),
      vacancy: undefined,
      // Longer than an effect takes on the worst of disks.
      lateRequestsMs: 1000,
      onChanged: listener => {
        this.#listeners.add(listener)
        return () => this.#listeners.delete(listener)
      },
      caughtUp: () => this.leadership.reached(topic.records.length),
      reached: async position => {
        for (let polls = 0; this.position < position; polls++) {
          if (polls === 80) throw new Error('simulated: this node is behind')
          await sleep(clock, 100)
        }
      },
    }
  }

  override open(onRecords: (records: readonly StateRecord[]) => void): Promise<void> {
    return super.open(records => {
      onRecords(records)
      this.#proposals.replayed(records, this.position - records.length)
    })
  }

  propose(records: readonly StateRecord[], refusal: ProposalRefusal): Promise<void> {
    return this.#proposals.propose(records, this.position, () => refusal(this.#node.leads))
  }

  onProposal(listener: (proposal: StateProposal) => Promise<void>): void {
    this.#onProposal = listener
  }

  onLeadersChanged(): void {
    this.#proposals.recheck()
  }

  onTermChanged(): void {
    if (this.#node.term !== undefined) this.#proposals.giveUp('this node has become the link coordinator')
    for (const listener of this.#listeners) listener()
  }

  override async close(): Promise<void> {
    this.#proposals.giveUp('this node is stopping')
  }

  async #send([record]: readonly StateRecord[]): Promise<void> {
    const { other, process } = this.#node
    await process.pass()
    const proposal = decodeProposal(record?.value ?? null, signatures)
    const log = other?.stateLog
    if (typeof proposal !== 'object' || other?.term === undefined || other.process.killed) return
    if (!(log instanceof SharedStateLog)) return
    const { records, decidedAt } = proposal
    const isCurrent = () =>
      this.#topic.records.slice(decidedAt, log.position).every(({ key }) => records.every(one => !one.key.equals(key)))
    this.#node.count('proposals')
    const received = { sender: 'the other node', records, isCurrent, leads: this.#node.leads }
    log.#inbox.run(async () => await log.#onProposal?.(received)).catch(() => {})
  }
}
