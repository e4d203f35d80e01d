/** Resends this node's proposals to the inbox until the replayed link state shows their outcome. */
import { Batcher } from '../../../core/async/batcher.ts'
import { chunksOf } from '../../../core/async/chunks.ts'
import { type Clock, sleep } from '../../../core/async/clock.ts'
import { within } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { NotLinkCoordinator, type StateRecord } from '../../../link/ports/index.ts'
import { encodeProposal, type ProposalSignatures } from './proposal-codec.ts'

export interface PendingProposalsOptions {
  readonly sender: number
  readonly signatures: ProposalSignatures
  readonly inbox: { append(records: readonly StateRecord[]): Promise<void> }
  /** Returns why there is no link coordinator, or undefined if there is one. */
  readonly vacancy: () => string | undefined
  readonly clock: Clock
}

/** The resend interval. A new coordinator does not read proposals from before its election. */
const AGAIN_MS = 3000
const GIVE_UP_MS = 20_000
/** Well below the default of `max.message.bytes`. */
const BATCH_BYTES_MAX = 256 * 1024

interface Pending {
  readonly decidedAt: number
  readonly records: readonly StateRecord[]
  /** Keys whose record has not been seen yet. */
  readonly missing: Map<string, Buffer | null>
  readonly blocker: () => string | undefined
  readonly settled: AbortController
  refusal: Error | undefined
}

export class PendingProposals {
  readonly #options: PendingProposalsOptions
  readonly #pending = new Set<Pending>()
  /** A broker replicates one request of a connection at a time, and a new leader proposes for all its partitions. */
  readonly #sends = new Batcher<Buffer, undefined>(values => this.#send(values), { serial: true })

  constructor(options: PendingProposalsOptions) {
    this.#options = options
  }

  /**
   * Resolves when all records are replayed. Rejects if a different value is replayed for one of their keys, if
   * `blocker` returns why the coordinator would refuse them, or on timeout.
   */
  async propose(records: readonly StateRecord[], decidedAt: number, blocker: Pending['blocker']): Promise<void> {
    const { vacancy, clock } = this.#options
    const none = vacancy()
    if (none !== undefined) throw new NotLinkCoordinator(none)
    const missing = new Map(records.map(({ key, value }) => [textOf(key), value]))
    const settled = new AbortController()
    const pending: Pending = { decidedAt, records, missing, blocker, settled, refusal: undefined }
    this.#pending.add(pending)
    endIfBlocked(pending)
    try {
      await this.#sendUntilSettled(pending, clock.monotonicMs() + GIVE_UP_MS)
    } finally {
      this.#pending.delete(pending)
    }
    if (pending.refusal) throw pending.refusal
  }

  /** To be called for every batch of the state, in order. */
  replayed(records: readonly StateRecord[], offset: number): void {
    if (this.#pending.size === 0) return
    const byKey = Map.groupBy(records, ({ key }) => textOf(key))
    for (const pending of this.#pending) {
      if (offset < pending.decidedAt) continue
      for (const { key, value } of [...pending.missing.keys()].flatMap(text => byKey.get(text) ?? [])) {
        const wanted = pending.missing.get(textOf(key))
        if (wanted === undefined) continue
        if (isSame(wanted, value)) pending.missing.delete(textOf(key))
        else pending.refusal = new NotLinkCoordinator('the link state changed concurrently; try again')
      }
      if (pending.refusal || pending.missing.size === 0) pending.settled.abort()
    }
    this.recheck()
  }

  /** Ends the proposals that the coordinator would now refuse. To be called when partition leaders may have changed. */
  recheck(): void {
    for (const pending of this.#pending) endIfBlocked(pending)
  }

  /** Rejects all pending proposals, because this node has become the coordinator or is stopping. */
  giveUp(reason: string): void {
    for (const pending of this.#pending) {
      pending.refusal = new NotLinkCoordinator(reason)
      pending.settled.abort()
    }
  }

  async #sendUntilSettled(pending: Pending, untilMs: number): Promise<void> {
    const { sender, signatures, clock } = this.#options
    const { decidedAt, records, settled } = pending
    const value = encodeProposal({ sender, decidedAt, records }, signatures)
    let transientError = 'the link coordinator is not responding'
    while (!settled.signal.aborted) {
      try {
        await this.#sends.call(value, settled.signal)
      } catch (error) {
        transientError = messageOf(error)
      }
      await sleep(clock, AGAIN_MS, settled.signal)
      if (!settled.signal.aborted && clock.monotonicMs() >= untilMs) throw new Error(transientError)
    }
  }

  /** A leader that hangs must not hold up the proposals for its successor. */
  async #send(values: readonly Buffer[]): Promise<undefined[]> {
    const { inbox, sender, clock } = this.#options
    const key = Buffer.from(String(sender))
    const chunks = chunksOf(values, { sizeMax: BATCH_BYTES_MAX, sizeOf: ({ length }) => length })
    const appended = Promise.all(chunks.map(chunk => inbox.append(chunk.map(value => ({ key, value })))))
    await within(appended, clock, AGAIN_MS, () => "the leader of the link coordinator's inbox is not responding")
    return values.map(() => undefined)
  }
}

function endIfBlocked(pending: Pending): void {
  const reason = pending.settled.signal.aborted ? undefined : pending.blocker()
  if (reason === undefined) return
  pending.refusal = new Error(reason)
  pending.settled.abort()
}

const textOf = (key: Buffer): string => key.toString('latin1')

const isSame = (a: Buffer | null, b: Buffer | null): boolean => (a === null || b === null ? a === b : a.equals(b))
