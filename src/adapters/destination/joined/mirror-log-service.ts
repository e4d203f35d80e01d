/**
 * Serves the link coordinator's requests for the mirror logs that this node leads. The node call service has already
 * verified that the caller is the coordinator.
 */

import { PartitionUnavailable } from '../../../broker/replica/partition-unavailable.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { MirrorLogConflict } from '../../../link/ports/index.ts'
import type { LockstepLog } from '../producer-logs.ts'
import {
  type LogOperation,
  type LogRequest,
  type LogResponse,
  type LogResult,
  toWireTransaction,
} from './node-log-calls.ts'

export interface MirrorLogServiceOptions {
  /** Opens the log of a partition that this node leads. */
  readonly open: (topicId: Uuid, partition: number) => Promise<LockstepLog>
  /**
   * Returns why the log must not be changed, or undefined if this node knows the topic as a stopping mirror. A late
   * request could otherwise abort the transactions of clients after the handover.
   */
  readonly endingProblem: (topicId: Uuid) => string | undefined
}

const READ_BYTES_MAX = 4 * 1024 * 1024

const ENDING: ReadonlySet<LogOperation['kind']> = new Set([
  'reclaim',
  'start-at',
  'drop-hidden',
  'commit',
  'abort',
  'reset',
])

const NO_LOG = { logStartOffset: 0, logEndOffset: 0, highWatermark: 0, leaderEpoch: -1, isEmpty: true }

export class MirrorLogService {
  readonly #options: MirrorLogServiceOptions

  constructor(options: MirrorLogServiceOptions) {
    this.#options = options
  }

  /** Runs the requests concurrently and returns one result for each, in order. Never rejects. */
  serve(requests: readonly LogRequest[]): Promise<LogResult[]> {
    return Promise.all(
      requests.map(async (request): Promise<LogResult> => {
        try {
          return { kind: 'done', answer: await this.#serve(request) }
        } catch (error) {
          const isLost = error instanceof MirrorLogConflict || error instanceof PartitionUnavailable
          return { kind: isLost ? 'conflict' : 'failed', message: messageOf(error) }
        }
      }),
    )
  }

  async #serve({ topicId, partition, leaderEpoch, operation }: LogRequest): Promise<LogResponse> {
    if (operation.kind === 'probe') return { state: NO_LOG }
    const log = await this.#options.open(topicId, partition)
    const present = log.state().leaderEpoch
    if (present !== leaderEpoch)
      throw new MirrorLogConflict(`partition ${partition} is at leader epoch ${present} here, not ${leaderEpoch}`)
    const problem = ENDING.has(operation.kind) ? this.#options.endingProblem(topicId) : undefined
    if (problem !== undefined) throw new Error(problem)
    return { ...(await done(log, operation)), state: await log.refresh() }
  }
}

/** Runs the operation and returns the response fields other than `state`. */
async function done(log: LockstepLog, operation: LogOperation): Promise<Omit<LogResponse, 'state'>> {
  switch (operation.kind) {
    case 'probe':
    case 'state':
      return {}
    case 'look':
      return producersOf(log)
    case 'last-batch': {
      const last = await log.lastBatch()
      const { baseOffset, lastOffset, crc } = last ?? {}
      const isThere = baseOffset !== undefined && lastOffset !== undefined && crc !== undefined
      return isThere ? { lastBatch: { baseOffset, lastOffset, crc } } : {}
    }
    case 'read': {
      const { offset, maxBytes } = operation
      const bytes = await log.readBatches({ offset, maxBytes: Math.min(maxBytes, READ_BYTES_MAX) })
      return { batches: bytes.toString('base64') }
    }
    case 'retention':
      return { bytesAtRisk: await log.retentionBytesAtRisk(operation.limits) }
    case 'settle':
      await log.settle()
      return {}
    case 'flush':
      await log.flush()
      return {}
    case 'reclaim':
      await log.reclaim()
      return producersOf(log)
    case 'start-at':
      // The coordinator repeats the request if the first response was lost.
      if (operation.offset > log.state().logEndOffset) await log.startAt(operation.offset)
      return producersOf(log)
    case 'reset':
      await log.resetProducers(operation.producerIds.map(BigInt))
      return producersOf(log)
    case 'drop-hidden':
      await log.dropHidden(operation.offset)
      return producersOf(log)
    case 'commit':
      await log.commitTransactions(
        operation.transactions.map(each => ({ ...each, producerId: BigInt(each.producerId) })),
      )
      return producersOf(log)
    case 'abort': {
      const aborted = await log.abortOpenTransactions()
      return { ...producersOf(log), aborted: aborted.map(toWireTransaction) }
    }
  }
}

function producersOf(log: LockstepLog): Pick<LogResponse, 'producers'> {
  const open = log.openTransactions().map(toWireTransaction)
  const ids = log.producerIds().map(String)
  const retrying = log.retryingProducerIds().map(String)
  return { producers: { idMax: String(log.producerIdMax()), ids, open, canReset: true, retrying } }
}
