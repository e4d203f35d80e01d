/** What one history of two sites may contain. Each seed enables only some features. */
import type { Random } from '../../../../../src/core/async/random.ts'
import type { BrokerOptions } from '../simulated-broker.ts'

/** With the share of histories that have each. */
const FEATURES = {
  transactions: 0.7,
  compaction: 0.3,
  deletedRecords: 0.4,
  openClusters: 0.35,
  aclSync: 0.4,
  frequentSyncs: 0.3,
  writeBlocks: 0.5,
  abortsByNodes: 0.6,
  fillsByTransactions: 0.2,

  lostRequests: 0.6,
  delayedRequests: 0.6,
  kills: 0.7,
  stops: 0.3,
  freezes: 0.3,
  networkPartitions: 0.4,
} as const

export type Feature = keyof typeof FEATURES

export const LINK = 'twin'

export type SiteName = 'east' | 'west'

export class Plan {
  /** Each site draws one of these numbers of nodes. */
  readonly nodeCounts: readonly number[] = [1, 2, 2]
  readonly features: ReadonlySet<Feature>

  constructor(random: Random) {
    this.features = new Set((Object.keys(FEATURES) as Feature[]).filter(name => random() < FEATURES[name]))
  }

  has(feature: Feature): boolean {
    return this.features.has(feature)
  }

  brokerOf(_site: SiteName): BrokerOptions {
    return { allowIfNoAcl: this.has('openClusters') }
  }

  nodePropertiesOf(site: SiteName): ReadonlyMap<string, string> {
    return new Map([
      ['lockstep.client.acl.fence.enable', String(this.brokerOf(site).hasAuthorizer ?? true)],
      ['destination.bootstrap.servers', '127.0.0.1:9092'],
      ['destination.principal', 'User:lockstep'],
      ['destination.request.timeout.ms', '10000'],
      ['lockstep.secret.key.file', 'unused'],
      ['lockstep.client.gap.fill', this.has('fillsByTransactions') ? 'transactions' : 'markers'],
      ['lockstep.client.accept.fillers', String(this.has('deletedRecords'))],
      ['mirror.reverse.transaction.wait.ms', '3000'],
    ])
  }

  get linkProperties(): ReadonlyMap<string, string> {
    const aclFilters = [{ resourceFilter: { resourceType: 'any', patternType: 'any' }, accessFilter: {} }]
    return new Map(
      Object.entries({
        'bootstrap.servers': '127.0.0.1:9092',
        'link.mode': 'BIDIRECTIONAL',
        // Idle fetches would take much of a history's CPU time.
        'replica.fetch.wait.max.ms': '2000',
        ...(this.has('frequentSyncs') && { 'acl.sync.ms': '1000', 'topic.config.sync.ms': '1000' }),
        'acl.filters': JSON.stringify({ aclFilters }),
      }),
    )
  }

  toString(): string {
    return `with ${[...this.features].join(', ')}`
  }
}
