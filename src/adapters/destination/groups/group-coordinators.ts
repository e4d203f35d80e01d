/** Routes requests to the group coordinators of the destination, and retries while a coordinator moves or loads. */

import { Backoff } from '../../../core/async/backoff.ts'
import type { Batcher } from '../../../core/async/batcher.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import { RecentEntries } from '../../../core/recent-entries.ts'
import { BrokerError, checked } from '../../../kafka/client/broker-error.ts'
import { type Coordinators, findCoordinators } from '../../../kafka/client/group-requests.ts'
import { type Connections, mergingNames, type NamesCall, sharedDelay } from '../../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { NotLinkCoordinator } from '../../../link/ports/index.ts'
import type { ClusterView } from '../cluster-view.ts'

export interface GroupCoordinatorsOptions {
  readonly cluster: Pick<ClusterView, 'kafkaBrokers'>
  readonly brokers: Connections
  readonly clock: Clock
  readonly random: Random
}

const RETRY_DEADLINE_MS = 15_000
/** Groups come and go, and nothing reports the end of one. */
const REMEMBERED = { max: Number.POSITIVE_INFINITY, forgetMs: 15 * 60_000 }

export const isCoordinatorError = (errorCode: number): boolean =>
  errorCode === ErrorCode.NOT_COORDINATOR ||
  errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE ||
  errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS

export class GroupCoordinators {
  readonly #options: GroupCoordinatorsOptions
  readonly #known = new RecentEntries<{ brokerId?: number | undefined }>({ ...REMEMBERED, create: () => ({}) })
  readonly #find: NamesCall<Coordinators>
  readonly #delay: Batcher<number, unknown>
  #turn = 0

  constructor(options: GroupCoordinatorsOptions) {
    this.#options = options
    this.#find = mergingNames(async groupIds => findCoordinators(await options.brokers.to(this.anyBroker()), groupIds))
    this.#delay = sharedDelay(options.clock)
  }

  /** Resolves to the result of `request`, or to the error code that ends the retries. */
  async send<Result extends object>(
    groupId: string,
    request: (brokerId: number) => Promise<Result>,
  ): Promise<Result | number> {
    const { clock, random } = this.#options
    const backoff = new Backoff({ initialMs: 200, maxMs: 2000, random })
    const deadlineMs = clock.monotonicMs() + RETRY_DEADLINE_MS
    const known = this.#known.get(groupId, clock.monotonicMs())
    for (;;) {
      try {
        known.brokerId ??= checked('FindCoordinator', (await this.#find([groupId])).get(groupId)).nodeId
        return await request(known.brokerId)
      } catch (error) {
        if (error instanceof NotLinkCoordinator) throw error
        if (error instanceof BrokerError && !isCoordinatorError(error.errorCode)) return error.errorCode
        known.brokerId = undefined
        if (clock.monotonicMs() >= deadlineMs) return ErrorCode.COORDINATOR_NOT_AVAILABLE
        await this.#delay.call(backoff.nextMs())
      }
    }
  }

  /** Rotates through the live brokers, so that an unreachable one does not fail every lookup. */
  anyBroker(): number {
    const live = this.#options.cluster.kafkaBrokers()
    const broker = live[this.#turn++ % Math.max(1, live.length)]
    if (!broker) throw new BrokerError('FindCoordinator', ErrorCode.COORDINATOR_NOT_AVAILABLE)
    return broker.id
  }
}
