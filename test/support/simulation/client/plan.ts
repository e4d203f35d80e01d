/** What one history may contain. Each seed enables only some features, so that no fault hides the effect of another. */
import type { Random } from '../../../../src/core/async/random.ts'

/** With the share of histories that have each. */
const FEATURES = {
  transactions: 0.6,
  compaction: 0.4,
  keylessRecords: 0.3,
  startOffsets: 0.4,
  oldTimestamps: 0.5,
  sourceRetention: 0.3,
  sourceConfigs: 0.3,
  groups: 0.5,
  aclSync: 0.3,
  tombstones: 0.2,
  acceptsFillers: 0.3,

  lostRequests: 0.5,
  delayedRequests: 0.5,
  lateWrites: 0.15,
  overtakenWrites: 0.3,
  lateCommits: 0.5,
  kills: 0.4,
  stops: 0.3,
  freezes: 0.5,
  isolation: 0.25,
  unreachableNodes: 0.2,
  leaderChanges: 0.3,
  brokerRestarts: 0.25,
  producerExpiry: 0.6,
  refusedConfigs: 0.2,
  deniedPermissions: 0.25,
  foreignWrites: 0.2,
  sourceOutages: 0.25,

  pauses: 0.4,
  promotes: 0.5,
  failovers: 0.5,
  linkDeletion: 0.15,
} as const

export type Feature = keyof typeof FEATURES

export const LINK = 'west'
export const GROUP = 'readers'

export class Plan {
  readonly features: ReadonlySet<Feature>
  readonly nodes: number
  readonly gapFill: 'markers' | 'transactions' | 'none'
  /** The longest delay of a write that the nodes must survive. */
  readonly requestTimeoutMs: number

  constructor(random: Random) {
    this.features = new Set((Object.keys(FEATURES) as Feature[]).filter(name => random() < FEATURES[name]))
    this.nodes = random() < 0.7 ? 2 : 3
    this.gapFill = random() < 0.7 ? 'markers' : random() < 0.8 ? 'transactions' : 'none'
    this.requestTimeoutMs = random() < 0.7 ? 10_000 : 30_000
  }

  has(feature: Feature): boolean {
    return this.features.has(feature)
  }

  get nodeProperties(): ReadonlyMap<string, string> {
    return new Map([
      ['destination.bootstrap.servers', '127.0.0.1:9092'],
      ['destination.principal', 'User:lockstep'],
      ['destination.request.timeout.ms', String(this.requestTimeoutMs)],
      ['lockstep.secret.key.file', 'unused'],
      ['lockstep.client.gap.fill', this.gapFill],
      ['lockstep.client.gap.tombstones.enable', String(this.has('tombstones'))],
      ['lockstep.client.accept.fillers', String(this.has('acceptsFillers'))],
    ])
  }

  get linkProperties(): ReadonlyMap<string, string> {
    const groupFilters = [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }]
    const aclFilters = [{ resourceFilter: { resourceType: 'any', patternType: 'any' }, accessFilter: {} }]
    return new Map(
      Object.entries({
        'bootstrap.servers': '127.0.0.1:9092',
        // Idle fetches would take much of a history's CPU time.
        'replica.fetch.wait.max.ms': '2000',
        ...(this.has('groups') && {
          'consumer.offset.sync.enable': 'true',
          'consumer.offset.sync.ms': '3000',
          'consumer.offset.group.filters': JSON.stringify({ groupFilters }),
        }),
        ...(this.has('aclSync') && {
          'acl.sync.enable': 'true',
          'acl.sync.scope': 'ALL',
          'acl.filters': JSON.stringify({ aclFilters }),
        }),
      }),
    )
  }

  toString(): string {
    const settings = `${this.nodes} nodes, gap fill ${this.gapFill}, request timeout ${this.requestTimeoutMs} ms`
    return `${settings}, with ${[...this.features].join(', ')}`
  }
}
