/**
 * Reads `__lockstep_inbox` while this node is the link coordinator. It starts at the log end, because nodes resend
 * their pending proposals.
 */
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { recordsOf } from '../../../kafka/protocol/batches/records-of.ts'
import { NotLinkCoordinator } from '../../../link/ports/index.ts'
import { CommittedReader, type CommittedReaderOptions } from './committed-reader.ts'
import { decodeProposal, type InboxProposal, type ProposalSignatures } from './proposal-codec.ts'

export interface InboxReaderOptions extends Omit<CommittedReaderOptions, 'position' | 'onBatches' | 'onGone'> {
  readonly signatures: ProposalSignatures
  /** The limit on proposals that are written concurrently. */
  readonly inFlightMax?: number
}

type Listener = (proposal: InboxProposal) => Promise<void>

const IN_FLIGHT_MAX = 1000

export class InboxReader {
  readonly #options: InboxReaderOptions
  readonly #logger: Logger
  #reader: CommittedReader | undefined
  #position: number | undefined
  #inFlight = 0
  #loggedForged = false

  constructor(options: InboxReaderOptions) {
    this.#options = options
    this.#logger = options.logger
  }

  start(listener: Listener): void {
    if (this.#reader) return
    // The log end is unknown until the first response. This position skips every batch until then.
    this.#position = Number.MAX_SAFE_INTEGER
    this.#reader = new CommittedReader({
      ...this.#options,
      position: () => this.#position ?? 0,
      onBatches: bytes => this.#deliver(bytes, listener),
      onGone: () => {},
      startsAtEnd: end => {
        this.#position = end
      },
    })
    this.#reader.start()
  }

  async stop(): Promise<void> {
    const reader = this.#reader
    this.#reader = undefined
    await reader?.stop()
  }

  #deliver(bytes: Buffer, listener: Listener): void {
    for (const header of batchesIn(bytes)) {
      if (header.lastOffset < (this.#position ?? 0)) continue
      this.#position = header.lastOffset + 1
      for (const { value } of proposalsOf(bytes, header)) this.#take(value, listener)
    }
  }

  /** Drops a proposal above the in-flight limit. Its sender resends it. */
  #take(value: Buffer | null, listener: Listener): void {
    const proposal = decodeProposal(value, this.#options.signatures)
    if (proposal === 'forged') return this.#logForged()
    if (!proposal || this.#inFlight >= (this.#options.inFlightMax ?? IN_FLIGHT_MAX)) return
    this.#inFlight++
    listener(proposal)
      .catch(error => this.#logFailure(proposal, error))
      .finally(() => this.#inFlight--)
  }

  /** A resent copy conflicts with the first one, and a change of coordinator ends every write. The sender handles both. */
  #logFailure({ sender }: InboxProposal, error: unknown): void {
    const level = error instanceof NotLinkCoordinator ? 'debug' : 'warn'
    this.#logger[level]('a proposal was not written', { sender, error: messageOf(error) })
  }

  /** Logs once, because a sender with the wrong key keeps resending. */
  #logForged(): void {
    if (this.#loggedForged) return
    this.#loggedForged = true
    this.#logger.warn('a proposal was signed with a key that this node does not have', {
      topic: this.#options.topic.name,
      hint: 'use the same lockstep.secret.key.file on all nodes, and allow only the nodes to write to this topic',
    })
  }
}

/** Ignores a malformed batch, because any client with WRITE permission on the inbox can produce one. */
function proposalsOf(bytes: Buffer, header: Parameters<typeof recordsOf>[1]) {
  try {
    return recordsOf(bytes, header)
  } catch {
    return []
  }
}
