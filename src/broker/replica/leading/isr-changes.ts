/**
 * Sends the ISR changes of all led partitions to the controller, one request at a time, like Kafka's
 * AlterPartitionManager.
 */
import { Backoff } from '../../../core/async/backoff.ts'
import { type Clock, sleep } from '../../../core/async/clock.ts'
import { type Random, systemRandom } from '../../../core/async/random.ts'
import { WakeLoop } from '../../../core/async/wake-loop.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import type { Controller, IsrChange } from '../../metadata/controller-port.ts'
import type { IsrHolder, IsrProposal } from './isr-proposal.ts'

export interface IsrChangesOptions {
  readonly alterPartition: Controller['alterPartition']
  readonly clock: Clock
  readonly logger: Logger
  readonly random?: Random
}

const FIRST_RETRY_MS = 50
const RETRY_MS_MAX = 2000
/** Per request. */
const PARTITIONS_MAX = 1000

/** The controller saw the right partition epoch and did not apply it: it can never be committed. */
const REFUSED: ReadonlySet<number> = new Set([ErrorCode.INELIGIBLE_REPLICA, ErrorCode.OPERATION_NOT_ATTEMPTED])
/**
 * The leader's metadata is stale. An attempt whose response was lost may have committed the change, so the proposal
 * stays until new metadata arrives.
 */
const RESOLVED_BY_IMAGE: ReadonlySet<number> = new Set([
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.INVALID_UPDATE_VERSION,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.INVALID_REQUEST,
  ErrorCode.NEW_LEADER_ELECTED,
])

export class IsrChanges {
  readonly #options: IsrChangesOptions
  readonly #logger: Logger
  readonly #waiting = new Set<IsrHolder>()
  readonly #closing = new AbortController()
  readonly #sending = new WakeLoop(() => this.#run())

  constructor(options: IsrChangesOptions) {
    this.#options = options
    this.#logger = options.logger.child({ component: 'isr' })
  }

  /** The partition's proposal is sent with the next request. */
  add(partition: IsrHolder): void {
    if (this.#closing.signal.aborted) return
    this.#waiting.add(partition)
    void this.#sending.wake()
  }

  /** Stops sending, without waiting for a request in flight. */
  close(): void {
    this.#closing.abort()
    this.#waiting.clear()
  }

  async #run(): Promise<void> {
    const { clock, random = systemRandom } = this.#options
    const backoff = new Backoff({ initialMs: FIRST_RETRY_MS, maxMs: RETRY_MS_MAX, random })
    // Proposals of the same event loop turn share the request.
    await Promise.resolve()
    while (this.#waiting.size > 0 && !this.#closing.signal.aborted) {
      const again = await this.#send()
      if (again.length === 0) {
        backoff.reset()
        continue
      }
      await sleep(clock, backoff.nextMs(), this.#closing.signal)
      for (const partition of again) this.#waiting.add(partition)
    }
  }

  /** Resolves to the partitions to retry. */
  async #send(): Promise<IsrHolder[]> {
    const requested = this.#take()
    if (requested.length === 0) return []
    const changes = requested.map(({ partition, proposal }): IsrChange => {
      const { topicId, index } = partition
      return { topicId, partition: index, ...proposal }
    })
    try {
      const responses = await this.#options.alterPartition(changes)
      return requested.flatMap((one, index) =>
        this.#handleResponse(one, responses[index]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR) ? one.partition : [],
      )
    } catch (error) {
      if (this.#closing.signal.aborted) return []
      this.#logger.warn('cannot send ISR changes to the controller', {
        partitions: requested.length,
        reason: messageOf(error),
      })
      return requested.map(({ partition }) => partition)
    }
  }

  #take(): { partition: IsrHolder; proposal: IsrProposal }[] {
    const taken: { partition: IsrHolder; proposal: IsrProposal }[] = []
    for (const partition of this.#waiting) {
      if (taken.length >= PARTITIONS_MAX) break
      this.#waiting.delete(partition)
      const proposal = partition.isrProposal
      if (proposal && !partition.unavailable) taken.push({ partition, proposal })
    }
    return taken
  }

  /** Returns true if the change must be retried. */
  #handleResponse(
    { partition, proposal }: { partition: IsrHolder; proposal: IsrProposal },
    errorCode: number,
  ): boolean {
    const fields = { partition: partition.name, isr: proposal.isr.join(','), partitionEpoch: proposal.partitionEpoch }
    if (errorCode === ErrorCode.NONE) {
      this.#logger.info('the ISR changed', fields)
      return false
    }
    const error = errorName(errorCode)
    if (REFUSED.has(errorCode)) {
      this.#logger.info('the controller rejected an ISR change', { ...fields, error })
      partition.isrRefused(proposal)
      return false
    }
    if (RESOLVED_BY_IMAGE.has(errorCode)) {
      this.#logger.info('an ISR change was based on stale metadata', { ...fields, error })
      return false
    }
    this.#logger.warn('an ISR change failed and will be retried', { ...fields, error })
    return partition.isrProposal === proposal
  }
}
