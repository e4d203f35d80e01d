/**
 * Appends to the state topic by compare-and-set, while this node is the link coordinator. Each batch is a transaction:
 *
 * 1. Sign and produce the batch.
 * 2. Replay everything before it, and check that the caller's decision still holds.
 * 3. Commit an offset with the group's generation. Kafka refuses that to a deposed coordinator.
 * 4. Commit the transaction.
 *
 * A node that freezes before step 4 is fenced by its successor's InitProducerId.
 */

import { Backoff } from '../../../../core/async/backoff.ts'
import { sleep } from '../../../../core/async/clock.ts'
import { SerialQueue } from '../../../../core/async/serial-queue.ts'
import { messageOf } from '../../../../core/errors.ts'
import { hasErrorCode } from '../../../../kafka/client/broker-error.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import { NotLinkCoordinator, type StateRecord } from '../../../../link/ports/index.ts'
import type { Environment } from './environment.ts'
import type { Mandate, NodeGroup } from './node-group.ts'
import { Refused } from './refusals.ts'
import type { RemoteTopic } from './remote-topic.ts'
import { StateProducer } from './state-producer.ts'
import type { StateReplica } from './state-replica.ts'

export interface StateWriterOptions extends Environment {
  readonly topic: RemoteTopic
  readonly replica: StateReplica
  readonly group: Pick<NodeGroup, 'mandate' | 'assignment'>
}

interface Write {
  readonly records: readonly StateRecord[]
  readonly isCurrent: () => boolean
  readonly term: number | undefined
  /** The offset of the batch, once its commit was requested and until the outcome is known. */
  committingAt?: number | undefined
}

const RETRY_DEADLINE_MS = 15_000
const REPAIR_PAUSE_MS = 1000

export class StateWriter {
  readonly #options: StateWriterOptions
  readonly #producer: StateProducer
  readonly #queue = new SerialQueue()
  readonly #closed = new AbortController()
  /**
   * The term of the producer's epoch. Any error ends the epoch, because a delayed EndTxn request would otherwise commit
   * the next transaction before its checks.
   */
  #producerTerm: number | undefined
  #isRepairing = false

  constructor(options: StateWriterOptions) {
    this.#options = options
    this.#producer = new StateProducer(options, options.topic)
    options.replica.onForeign = () => void this.#repair()
  }

  /**
   * Resolves to true when the batch is committed and replayed. Resolves to false if `isCurrent` returned false for the
   * state before the batch. Rejects with NotLinkCoordinator or Refused.
   */
  write(records: readonly StateRecord[], isCurrent: () => boolean): Promise<boolean> {
    const write: Write = { records, isCurrent, term: this.#options.group.mandate?.term }
    // Counted from the call, or each write in the queue would add its own deadline to the wait.
    const deadlineMs = this.#options.clock.monotonicMs() + RETRY_DEADLINE_MS
    return this.#queue.run(() => this.#retry(write, deadlineMs))
  }

  async close(): Promise<void> {
    this.#closed.abort()
    this.#producer.close()
    await this.#queue.idle()
  }

  /** Every batch repairs what another client has written. A new link coordinator begins with its roster. */
  async #repair(): Promise<void> {
    const { replica, group, topic, clock, logger } = this.#options
    if (this.#isRepairing) return
    this.#isRepairing = true
    while (replica.signed.foreignKeys > 0 && group.mandate && !this.#closed.signal.aborted) {
      logger.warn('another client has written to the link state, so its records are undone. Revoke its permission', {
        topic: topic.name,
        keys: replica.signed.foreignKeys,
      })
      // The reader has not passed the foreign batch yet when it reports it.
      await sleep(clock, 0, this.#closed.signal)
      await this.write([], () => true).catch(error =>
        logger.warn('the link state could not be repaired', { error: messageOf(error) }),
      )
      await sleep(clock, REPAIR_PAUSE_MS, this.#closed.signal)
    }
    this.#isRepairing = false
  }

  async #retry(write: Write, deadlineMs: number): Promise<boolean> {
    const { topic, clock, random } = this.#options
    const backoff = new Backoff({ initialMs: 20, maxMs: 1000, random })
    for (;;) {
      try {
        return await this.#attempt(write)
      } catch (error) {
        this.#producerTerm = undefined
        if (error instanceof Refused) throw error
        const isDeposed = error instanceof NotLinkCoordinator || hasErrorCode(error, ErrorCode.UNKNOWN_MEMBER_ID)
        if (isDeposed || clock.monotonicMs() >= deadlineMs) {
          const outcome = write.committingAt === undefined ? '' : '. The change can still take effect'
          throw new NotLinkCoordinator(`${topic.name} cannot be written: ${messageOf(error)}${outcome}`)
        }
        await sleep(clock, backoff.nextMs(), this.#closed.signal)
      }
    }
  }

  async #attempt(write: Write): Promise<boolean> {
    const { replica } = this.#options
    const { records, isCurrent, term } = write
    this.#mandateFor(write)
    if (this.#producerTerm !== term) await this.#producer.init()
    this.#producerTerm = term
    if (await this.#wasCommitted(write)) return true
    if (!isCurrent()) return false
    const { acceptedOffset } = replica.signed
    const offset = await this.#producer.produce(replica.signed.sign(records, replica.position))
    let mayCommit = false
    try {
      if (offset < replica.position)
        throw new Refused(`${this.#options.topic.name} has lost records that this node has read: restart all nodes`)
      await replica.reached(offset)
      if (!isCurrent()) return false
      if (replica.signed.acceptedOffset !== acceptedOffset) throw new Error('the signature misses an earlier batch')
      await this.#producer.prove(this.#mandateFor(write), offset)
      mayCommit = true
    } finally {
      if (!mayCommit) await this.#abort()
    }
    write.committingAt = offset
    await this.#producer.end('commit')
    await replica.reached(offset + 1)
    return true
  }

  /** Learns the outcome of an earlier attempt, whose transaction has ended with its producer epoch. */
  async #wasCommitted(write: Write): Promise<boolean> {
    const { replica } = this.#options
    const { committingAt: offset, records } = write
    if (offset === undefined) return false
    await replica.reached(offset + 1)
    const offsets = records.map(record => replica.writtenAt(record))
    if (offsets.includes(offset)) return true
    if (offsets.every(other => other > offset)) throw new NotLinkCoordinator('another node has written to it')
    write.committingAt = undefined
    return false
  }

  /** An open transaction would block all readers until the next InitProducerId or its timeout. */
  async #abort(): Promise<void> {
    await this.#producer.end('abort').catch(() => {
      this.#producerTerm = undefined
    })
  }

  #mandateFor({ term }: Write): Mandate {
    const { mandate } = this.#options.group
    if (this.#closed.signal.aborted) throw new NotLinkCoordinator('this node is stopping')
    if (!mandate || mandate.term !== term) throw new NotLinkCoordinator('this node is not the link coordinator')
    return mandate
  }
}
