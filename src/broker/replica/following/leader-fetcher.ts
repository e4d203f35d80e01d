/** Fetches all partitions that this node follows from one leader, on a dedicated connection, one request at a time. */
import { Backoff } from '../../../core/async/backoff.ts'
import { forEachBounded } from '../../../core/async/bounded-work.ts'
import { type Clock, sleep } from '../../../core/async/clock.ts'
import { type Random, systemRandom } from '../../../core/async/random.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import { ConnectionError } from '../../../kafka/network/connection-error.ts'
import { BatchError } from '../../../kafka/protocol/batches/batch-error.ts'
import { isStorageFailure } from '../log-failure.ts'
import { applyResponse } from './apply-response.ts'
import {
  type FollowerIdentity,
  type FollowLimits,
  fetchFrom,
  type LeaderConnection,
  leaderOffset,
  type PartitionResponse,
  type RequestedPartition,
} from './follow-request.ts'
import type { FollowedPartition } from './followed-partition.ts'
import { RemoteTier } from './remote-tier.ts'

export interface FetcherOptions {
  readonly connections: {
    open(brokerId: number, options: { readonly signal: AbortSignal }): Promise<LeaderConnection>
  }
  readonly identity: () => FollowerIdentity
  readonly limits: FollowLimits
  /** `replica.fetch.backoff.ms`: the delay before a partition is fetched again after an error. */
  readonly backoffMs: number
  readonly storageFailed: (partition: FollowedPartition, error: unknown) => void
  readonly flushSoon: (partition: FollowedPartition) => void
  readonly clock: Clock
  readonly random?: Random
  readonly logger: Logger
}

const SUSPENDED_WAIT_MS = 20
const RECONNECT_MS = 100
const RECONNECT_MS_MAX = 2000
/** Logs written at the same time. */
const PARALLEL_APPENDS = 8

export class LeaderFetcher {
  readonly #options: FetcherOptions
  readonly #leaderId: number
  readonly #logger: Logger
  /** The partitions in fetch order, each with the time at which its backoff ends. */
  readonly #partitions = new Map<FollowedPartition, number>()
  readonly #closing = new AbortController()
  readonly #backoff: Backoff
  readonly #remoteTier: RemoteTier
  #connection: LeaderConnection | undefined
  #suspended = 0
  #wake: (() => void) | undefined
  readonly #running: Promise<void>

  constructor(leaderId: number, options: FetcherOptions) {
    this.#options = options
    this.#leaderId = leaderId
    const { random = systemRandom } = options
    this.#backoff = new Backoff({ initialMs: RECONNECT_MS, maxMs: RECONNECT_MS_MAX, random })
    this.#logger = options.logger.child({ component: 'follower', leader: leaderId })
    const open = () => options.connections.open(leaderId, { signal: this.#closing.signal })
    this.#remoteTier = new RemoteTier(open, { maxBytes: options.limits.partitionBytesMax })
    this.#running = this.#run()
  }

  get size(): number {
    return this.#partitions.size
  }

  /** Adding a partition again ends its backoff, as a new leader epoch requires. */
  add(partition: FollowedPartition): void {
    this.#partitions.set(partition, 0)
    this.#wake?.()
  }

  remove(partition: FollowedPartition): void {
    this.#partitions.delete(partition)
  }

  /** Resolves when no append is in flight. */
  async close(): Promise<void> {
    this.#closing.abort()
    this.#connection?.close()
    this.#remoteTier.close()
    this.#wake?.()
    await this.#running
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing
    while (!signal.aborted) {
      // A leader accepts a fetch without a broker epoch and credits it to whichever process is registered under the id.
      if (this.#options.identity().brokerEpoch < 0) {
        await sleep(this.#options.clock, RECONNECT_MS, signal)
        continue
      }
      const due = this.#due()
      if (due.length === 0) {
        await this.#idle()
        continue
      }
      try {
        await this.#round(await this.#connected(), due)
        this.#backoff.reset()
      } catch (error) {
        if (signal.aborted) return
        this.#lost(due, error)
        await sleep(this.#options.clock, this.#backoff.nextMs(), signal)
      }
    }
  }

  async #round(connection: LeaderConnection, due: readonly FollowedPartition[]): Promise<void> {
    const { signal } = this.#closing
    const { limits, identity } = this.#options
    const requested = due.map(partition => ({ partition, from: partition.position }))
    // A suspended partition may hold up its leader's high watermark as soon as it resumes.
    const waitMs = this.#suspended > 0 ? Math.min(limits.waitMs, SUSPENDED_WAIT_MS) : limits.waitMs
    const by = { identity: identity(), limits: { ...limits, waitMs }, signal }
    const { responses, release } = await fetchFrom(connection, requested, by)
    try {
      await forEachBounded(requested, PARALLEL_APPENDS, async one => {
        const response = responses.get(one.partition)
        if (response) await this.#take(connection, one, response)
        else this.#delay(one.partition, "the leader's response omits the partition")
      })
    } finally {
      release()
    }
  }

  /** Rejects only if the connection has failed. */
  async #take(connection: LeaderConnection, requested: RequestedPartition, response: PartitionResponse): Promise<void> {
    const { partition } = requested
    const { brokerId } = this.#options.identity()
    let isSuspended = false
    try {
      const bytes = await applyResponse(requested, response, {
        offset: (one, which) => leaderOffset(connection, one, { which, brokerId }),
        readTiered: one => this.#remoteTier.read(one),
        suspend: work => {
          isSuspended = true
          this.#suspend(requested, work)
        },
      })
      if (!isSuspended) this.#resumed(partition)
      if (bytes === 0) return
      this.#options.flushSoon(partition)
      // A partition that returned data moves to the end, so that it cannot starve the others.
      if (this.#partitions.delete(partition)) this.#partitions.set(partition, 0)
    } catch (error) {
      if (error instanceof ConnectionError) throw error
      this.#failed(requested, error)
    }
  }

  #resumed(partition: FollowedPartition): void {
    if (partition.noteProblem(undefined))
      this.#logger.info('replication of a partition has resumed', { partition: partition.name })
  }

  #failed({ partition, from }: RequestedPartition, error: unknown): void {
    // The partition was moved or deleted during the fetch, so the error is obsolete.
    if (partition.unavailable || partition.leaderEpoch !== from.leaderEpoch || this.#closing.signal.aborted) return
    if (!(error instanceof BatchError) && isStorageFailure(error)) this.#options.storageFailed(partition, error)
    this.#delay(partition, messageOf(error))
  }

  #suspend(requested: RequestedPartition, work: Promise<void>): void {
    const { partition } = requested
    if (this.#partitions.has(partition)) this.#partitions.set(partition, Number.POSITIVE_INFINITY)
    this.#suspended++
    const resume = (): void => {
      this.#suspended--
      if (this.#partitions.get(partition) === Number.POSITIVE_INFINITY) this.#partitions.set(partition, 0)
      this.#wake?.()
    }
    const succeeded = (): void => {
      this.#resumed(partition)
      if (!partition.unavailable) this.#options.flushSoon(partition)
    }
    work.then(succeeded, error => this.#failed(requested, error)).finally(resume)
  }

  #due(): FollowedPartition[] {
    const nowMs = this.#options.clock.monotonicMs()
    const due: FollowedPartition[] = []
    for (const [partition, dueMs] of this.#partitions) if (dueMs <= nowMs && !partition.unavailable) due.push(partition)
    return due
  }

  #delay(partition: FollowedPartition, problem: string): void {
    if (this.#partitions.has(partition))
      this.#partitions.set(partition, this.#options.clock.monotonicMs() + this.#options.backoffMs)
    if (partition.noteProblem(problem))
      this.#logger.warn('cannot replicate a partition', { partition: partition.name, problem })
  }

  /** Waits until a partition is added or a backoff ends. */
  async #idle(): Promise<void> {
    const { clock } = this.#options
    const nextMs = Math.min(...this.#partitions.values())
    const waitMs = Math.max(1, nextMs - clock.monotonicMs())
    await new Promise<void>(resolve => {
      const timer = Number.isFinite(waitMs) ? clock.after(waitMs, resolve) : undefined
      this.#wake = () => {
        timer?.cancel()
        resolve()
      }
      if (this.#closing.signal.aborted) this.#wake()
    })
    this.#wake = undefined
  }

  async #connected(): Promise<LeaderConnection> {
    if (this.#connection?.isOpen) return this.#connection
    const { signal } = this.#closing
    this.#connection = await this.#options.connections.open(this.#leaderId, { signal })
    if (signal.aborted) this.#connection.close()
    return this.#connection
  }

  #lost(due: readonly FollowedPartition[], error: unknown): void {
    this.#connection?.close()
    this.#connection = undefined
    const problem = messageOf(error)
    const isNews = due.filter(partition => partition.noteProblem(problem)).length > 0
    if (isNews) this.#logger.warn('cannot fetch from a leader', { partitions: due.length, problem })
  }
}
