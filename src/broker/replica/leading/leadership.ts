/** The LeaderContext of a joined node: decides ISR eligibility, checks for lagging followers and sends ISR changes. */

import type { Clock, Timer } from '../../../core/async/clock.ts'
import { repeat } from '../../../core/async/clock.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Controller } from '../../metadata/controller-port.ts'
import { javaBrokerTest } from '../../metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../metadata/metadata-image.ts'
import type { Partition } from '../partition.ts'
import { IsrChanges } from './isr-changes.ts'
import type { IsrHolder } from './isr-proposal.ts'
import type { LeaderContext } from './leader-context.ts'

export interface LeadershipOptions {
  readonly alterPartition: Controller['alterPartition']
  readonly image: () => MetadataImage | undefined
  /** The partitions that this node leads. */
  readonly partitions: () => Iterable<Partition>
  readonly lagTimeMaxMs: number
  readonly clock: Clock
  readonly logger: Logger
}

export class Leadership implements LeaderContext {
  readonly lagTimeMaxMs: number
  readonly isKafkaBroker: (brokerId: number) => boolean
  readonly #options: LeadershipOptions
  readonly #changes: IsrChanges
  readonly #timer: Timer

  constructor(options: LeadershipOptions) {
    this.#options = options
    this.lagTimeMaxMs = options.lagTimeMaxMs
    this.isKafkaBroker = javaBrokerTest(options.image)
    this.#changes = new IsrChanges(options)
    // Kafka's period: a follower leaves the ISR after at most one and a half lag times.
    this.#timer = repeat(options.clock, Math.max(1, options.lagTimeMaxMs / 2), () => {
      for (const partition of options.partitions()) partition.checkFollowers()
    })
  }

  nowMs(): number {
    return this.#options.clock.monotonicMs()
  }

  isEligible(brokerId: number, brokerEpoch: number): boolean {
    const broker = this.#options.image()?.brokers.get(brokerId)
    if (!broker || broker.fenced || broker.inControlledShutdown) return false
    return brokerEpoch === -1 || brokerEpoch === broker.epoch
  }

  brokerEpoch(brokerId: number): number | undefined {
    return this.#options.image()?.brokers.get(brokerId)?.epoch
  }

  isrChangeWanted(partition: IsrHolder): void {
    this.#changes.add(partition)
  }

  close(): void {
    this.#timer.cancel()
    this.#changes.close()
  }
}
