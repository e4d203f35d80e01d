/** What a led partition needs from the cluster to maintain its ISR. */
import type { IsrHolder } from './isr-proposal.ts'

export interface LeaderContext {
  /** Monotonic. */
  nowMs(): number
  /** `replica.lag.time.max.ms` */
  readonly lagTimeMaxMs: number
  /**
   * True if the broker may join an ISR: registered with this epoch (-1 matches any), unfenced and not shutting down.
   */
  isEligible(brokerId: number, brokerEpoch: number): boolean
  /** False for a Lockstep node, and for a broker that is not registered. */
  isKafkaBroker(brokerId: number): boolean
  /** Undefined if the broker is not registered. */
  brokerEpoch(brokerId: number): number | undefined
  /** Schedules sending `partition.isrProposal`. Must not throw. */
  isrChangeWanted(partition: IsrHolder): void
}

/** The context of a standalone node. */
export const withoutPeers: LeaderContext = {
  nowMs: () => 0,
  lagTimeMaxMs: Number.POSITIVE_INFINITY,
  isEligible: () => false,
  isKafkaBroker: () => true,
  brokerEpoch: () => undefined,
  isrChangeWanted: () => {},
}
