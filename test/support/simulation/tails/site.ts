/** The cluster of one history, what its seed has chosen, and the record of what has happened in it. */
import { AssertionError } from 'node:assert'
import { ReplicaCluster } from '../../../../src/broker/replica/fakes/replica-cluster.ts'
import { FollowedPartition } from '../../../../src/broker/replica/following/followed-partition.ts'
import { Partition } from '../../../../src/broker/replica/partition.ts'
import { type Clock, sleep } from '../../../../src/core/async/clock.ts'
import type { Random } from '../../../../src/core/async/random.ts'
import { seededRandom } from '../../../../src/core/fakes/seeded-random.ts'
import type { RetentionLimits } from '../../../../src/core/vocabulary/retention-limits.ts'

/** The share of the histories that have each feature. */
const shares = {
  nodeKills: 0.7,
  brokerKills: 0.6,
  /** A kill can lose unflushed data or the whole disk, if another Kafka broker is in sync. */
  lostData: 0.7,
  /** All Kafka brokers lose their unflushed data at once. */
  powerCuts: 0.25,
  lateFetches: 0.7,
  /** A burst of records arrives while the brokers lag, and the other node may take over in it. */
  bursts: 0.5,
  /** The first partition gets single small batches, so its newest segment is among the node's oldest. */
  quietPartition: 0.4,
  lateMetadata: 0.4,
  lateReads: 0.5,
  unreachableBrokers: 0.4,
  quotas: 0.3,
  /** A broker's search by time returns no offset although it has a match, as Kafka's can. */
  emptySearches: 0.3,
  elections: 0.6,
  /** Unclean elections at the source make the mirror truncate. */
  truncations: 0.5,
  transactions: 0.8,
  sourceRetention: 0.3,
  ownRetentionMs: 0.25,
  ownRetentionBytes: 0.25,
  /** The topic has the cleanup policy `compact,delete`. No cleaner runs. */
  compactPolicy: 0.3,
  forwarding: 0.2,
} as const

export type Feature = keyof typeof shares

export const NODES: readonly number[] = [1001, 1002]
export const FETCH_BYTES_MAX = 4000

export class Site {
  readonly time: Clock
  readonly random: Random
  readonly features: ReadonlySet<Feature>
  readonly cluster: ReplicaCluster
  readonly brokers: readonly number[]
  /** The replicas of each partition. */
  readonly assignments: readonly (readonly number[])[]
  readonly limitBytes: number
  readonly minIsr: number
  readonly retention: RetentionLimits
  readonly trace: string[] = []
  readonly counts: Record<string, number> = {}
  hasHadPowerCut = false
  isOver = false

  constructor(seed: number, time: Clock) {
    const random = seededRandom(seed)
    this.time = time
    this.random = random
    this.features = new Set((Object.keys(shares) as Feature[]).filter(feature => random() < shares[feature]))
    this.brokers = random() < 0.5 ? [1, 2] : [1, 2, 3]
    const rotated = (ids: readonly number[], by: number) => ids.map((_, index) => ids[(index + by) % ids.length] ?? -1)
    const factor = 2 + this.below(this.brokers.length - 1)
    this.assignments = Array.from({ length: 2 + this.below(2) }, (_, index) => [
      ...rotated(NODES, index),
      ...rotated(this.brokers, index).slice(0, factor),
    ])
    this.limitBytes = this.pick([12_000, 24_000, 40_000])
    this.minIsr = 1 + this.below(2)
    this.retention = {
      retentionMs: this.has('ownRetentionMs') ? 5000 + this.below(12_000) : -1,
      retentionBytes: this.has('ownRetentionBytes') ? 10_000 + this.below(30_000) : -1,
    }
    this.cluster = new ReplicaCluster({
      clock: time,
      random,
      brokers: [...NODES, ...this.brokers],
      assignments: this.assignments,
      localBytesMax: this.limitBytes,
      kindOf: () => (this.has('forwarding') ? 'forwarding-mirror' : 'mirror'),
      file: {
        'min.insync.replicas': String(this.minIsr),
        'log.cleanup.policy': this.has('compactPolicy') ? 'compact,delete' : 'delete',
        'log.roll.ms': '3000',
        'replica.fetch.max.bytes': String(FETCH_BYTES_MAX),
        'replica.fetch.backoff.ms': '300',
        'replica.fetch.wait.max.ms': '900',
      },
    })
    this.cluster.findsNothing = timestamp => this.has('emptySearches') && timestamp >= 0n && random() < 0.5
  }

  get elapsedMs(): number {
    return this.time.monotonicMs()
  }

  get plan(): string {
    const { assignments, limitBytes, minIsr, retention } = this
    return `${[...this.features].join(', ')}; ${JSON.stringify({ assignments, limitBytes, minIsr, ...retention })}`
  }

  /** Each replica's log start offset, tail, high watermark and log end offset. */
  get state(): string[] {
    return this.assignments.map((ids, index) => {
      const { leader, leaderEpoch, isr } = this.cluster.assignment(index)
      const logs = ids.map(id => {
        const replica = this.cluster.replica(id, index)
        if (!replica) return `${id}: offline`
        const { log, highWatermark } = replica
        const offsets = [log.logStartOffset, log.tail.startOffset, highWatermark, log.logEndOffset].join('/')
        const problem = replica instanceof FollowedPartition && replica.problem
        return `${id}: ${offsets}${problem ? ` (${problem})` : ''}`
      })
      return `partition ${index}: leader ${leader} in epoch ${leaderEpoch}, ISR ${isr}; ${logs.join(', ')}`
    })
  }

  /** Undefined unless a node leads the partition, and knows that. */
  leadingNode(index: number): Partition | undefined {
    const { leader, leaderEpoch } = this.cluster.assignment(index)
    const replica = NODES.includes(leader) ? this.cluster.replica(leader, index) : undefined
    return replica instanceof Partition && replica.leaderEpoch === leaderEpoch ? replica : undefined
  }

  has(feature: Feature): boolean {
    return this.features.has(feature)
  }

  /** Ends the history unless the condition holds. It does not throw, because the product could catch that. */
  demand(condition: boolean, message: () => string): void {
    if (condition || this.isOver) return
    this.isOver = true
    void Promise.reject(new AssertionError({ message: [message(), ...this.state].join('\n  ') }))
  }

  note(text: string): void {
    if (!this.isOver) this.trace.push(`${this.elapsedMs} ms: ${text}`)
  }

  count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1
  }

  pass(ms: number): Promise<void> {
    return sleep(this.time, ms)
  }

  below(bound: number): number {
    return Math.floor(this.random() * bound)
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T
  }
}
