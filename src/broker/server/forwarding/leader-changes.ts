/**
 * Steers producers through changes of leader in joined mode. A client looks for another leader when a response or a
 * closed connection makes it do so, and the node can choose that moment.
 */
import { type Clock, sharedSleep } from '../../../core/async/clock.ts'
import type { ProduceForwarding } from '../../../core/vocabulary/produce-forwarding.ts'
import { ErrorCode, errorOf } from '../../../kafka/protocol/errors.ts'
import { CloseConnection } from '../close-connection.ts'

export interface PartitionResult {
  readonly topicId: string
  readonly index: number
  readonly errorCode: number
}

const POLL_MS = 25

export class LeaderChanges {
  readonly #port: ProduceForwarding
  readonly #clock: Clock
  readonly #poll: () => Promise<void>

  constructor(port: ProduceForwarding, clock: Clock) {
    this.#port = port
    this.#clock = clock
    this.#poll = sharedSleep(clock, POLL_MS)
  }

  /** Resolves when the client may see these errors, at `untilMs` at the latest. Rejects to close its connection. */
  async admit(errors: readonly PartitionResult[], wait: { untilMs: number; signal: AbortSignal }): Promise<void> {
    const { leaders } = this.#port
    if (!leaders) return
    // A client requests metadata over an open connection, and this node would keep naming itself as the leader.
    if (leaders.isCutOff() && errors.some(({ errorCode }) => errorOf(errorCode)?.retriable))
      throw new CloseConnection('Produce failed on a node that is cut off from the controller')
    // The client would go to a Kafka broker, and would not retry the error of the write fence.
    const isPremature = ({ topicId, index, errorCode }: PartitionResult): boolean =>
      errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER &&
      leaders.isLedBehindFence(topicId, index) &&
      this.#port.route(topicId) !== undefined
    while (errors.some(isPremature) && this.#clock.monotonicMs() < wait.untilMs && !wait.signal.aborted)
      await this.#poll()
  }
}
