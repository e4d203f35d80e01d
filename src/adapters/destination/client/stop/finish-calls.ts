/** Ends the mirroring of a partition on the node that owns it, which alone knows of its requests in flight. */
import { Batcher } from '../../../../core/async/batcher.ts'
import { type Clock, sharedSleep } from '../../../../core/async/clock.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { nodeCallBatches, type SendToNode } from '../../joined/node-call-batches.ts'
import type { ClientAppender, FinishedLog, FinishOptions } from '../append/writer-ports.ts'
import type { Membership } from '../members/members.ts'

export interface FinishRequest extends Omit<FinishOptions, 'signal'> {
  readonly topicId: Uuid
  readonly partition: number
}

export type FinishResult =
  { readonly kind: 'finished'; readonly log: FinishedLog } | { readonly kind: 'unfinished'; readonly reason: string }

export interface FinishCallsOptions {
  readonly appender: Pick<ClientAppender, 'finish'>
  readonly membership: Pick<Membership, 'nodeId' | 'leaseMs' | 'ownerOf' | 'liveNodes'>
  /** Calls `serve` on another node. */
  readonly send: SendToNode<FinishRequest, FinishResult>
  readonly clock: Clock
}

/** A call responds after this time, well within its timeout. The work continues. */
const RESPONSE_MS = 2000
/** How long the link coordinator repeats its calls. It then reports the blocker, and the reconciler continues. */
const WAIT_MS = 15_000
const RETRY_MS = 200
/** A silent node leaves the group after its session timeout and a rebalance, which this many leases cover. */
const LEASES_UNTIL_EXPELLED = 3

const WAITING =
  'its node is filling the log up to the start offset, or waits until no request of a lost node can still be appended'

export class FinishCalls {
  readonly #options: FinishCallsOptions
  readonly #call: (nodeId: number, request: FinishRequest) => Promise<FinishResult>
  readonly #pause: () => Promise<void>
  readonly #running = new Map<string, Promise<FinishResult>>()
  /** Why the last attempt failed. The next one can take as long to fail, and must not hide that. */
  readonly #failures = new Map<string, string>()
  readonly #closing = new AbortController()
  readonly #rollCalls = new Batcher<undefined, undefined>(calls => this.#awaitResponses().then(() => calls))

  constructor(options: FinishCallsOptions) {
    const { membership, send, clock } = options
    this.#options = options
    this.#call = nodeCallBatches((id, requests) =>
      id === membership.nodeId ? this.serve(requests) : send(id, requests),
    )
    this.#pause = sharedSleep(clock, RETRY_MS)
  }

  /** Follows the partition to its next owner. Rejects with the blocker. */
  async finish(request: FinishRequest): Promise<FinishedLog> {
    const { membership, clock } = this.#options
    const untilMs = clock.monotonicMs() + WAIT_MS
    for (;;) {
      const owner = membership.ownerOf(request.topicId, request.partition) ?? membership.nodeId
      const result = await this.#call(owner, request).catch(unfinished)
      if (result.kind === 'finished') return result.log
      if (clock.monotonicMs() >= untilMs || this.#closing.signal.aborted)
        throw new Error(`partition ${request.partition}: ${result.reason}`)
      await this.#pause()
    }
  }

  async serve(requests: readonly FinishRequest[]): Promise<FinishResult[]> {
    const late = Promise.withResolvers<void>()
    const timer = this.#options.clock.after(RESPONSE_MS, late.resolve)
    const resultOf = (request: FinishRequest): Promise<FinishResult> =>
      Promise.race([
        this.#run(request),
        late.promise.then(() => unfinished(this.#failures.get(keyOf(request)) ?? WAITING)),
      ])
    const results = await Promise.all(requests.map(resultOf))
    timer.cancel()
    return results
  }

  /** Waits, for a bounded time, until the group has only nodes that respond. No client can expel a node for good. */
  awaitSilentNodes(): Promise<void> {
    return this.#rollCalls.call(undefined)
  }

  close(): void {
    this.#closing.abort(new Error('this node is stopping'))
  }

  #run(request: FinishRequest): Promise<FinishResult> {
    const { topicId, partition, startOffset, isCaughtUp } = request
    const key = keyOf(request)
    const running =
      this.#running.get(key) ??
      this.#options.appender
        .finish(topicId, partition, { startOffset, isCaughtUp, signal: this.#closing.signal })
        .then(
          (log): FinishResult => {
            this.#failures.delete(key)
            return { kind: 'finished', log }
          },
          error => {
            this.#failures.set(key, `its node is retrying after this error: ${messageOf(error)}`)
            return unfinished(error)
          },
        )
        .finally(() => this.#running.delete(key))
    this.#running.set(key, running)
    return running
  }

  async #awaitResponses(): Promise<void> {
    const { membership, send, clock } = this.#options
    const untilMs = clock.monotonicMs() + LEASES_UNTIL_EXPELLED * membership.leaseMs
    while (clock.monotonicMs() < untilMs && !this.#closing.signal.aborted) {
      const others = membership.liveNodes().filter(id => id !== membership.nodeId)
      const results = await Promise.allSettled(others.map(id => send(id, [])))
      if (results.every(({ status }) => status === 'fulfilled')) return
      await this.#pause()
    }
  }
}

const keyOf = ({ topicId, partition }: FinishRequest): string => `${topicId} ${partition}`
const unfinished = (error: unknown): FinishResult => ({ kind: 'unfinished', reason: messageOf(error) })
