/** How the two clusters, the link and the applications of one careless history differ. East is the first primary. */
import type { Random } from '../../../../../src/core/async/random.ts'
import { Plan, type SiteName } from '../failback/plan.ts'
import type { BrokerOptions } from '../simulated-broker.ts'

/** With the share of histories that have each. */
const TRAITS = {
  eastWithoutAuthorizer: 0.15,
  westWithoutAuthorizer: 0.05,
  eastAllowsEveryone: 0.25,
  westAllowsEveryone: 0.25,
  eastDeletesNoTopic: 0.2,
  westDeletesNoTopic: 0.1,
  westHasPolicy: 0.1,
  /** The topics have no `retention.ms`, and west's default is far below east's. */
  westRetainsLess: 0.2,
  /** The topics' `retention.ms` is shorter than a long outage. */
  shortRetention: 0.25,
  /** East has three brokers, and the topics have three replicas there. */
  replicatedTopics: 0.25,
  westHasOneBroker: 0.3,
  purgedHistory: 0.3,
  standbyFromLatest: 0.3,
  /** The link's `--groups` lacks a group that reads the topics. */
  partialGroups: 0.15,
  shareGroup: 0.4,
  /** A group reads east's copy, whichever cluster is the primary. */
  residentGroup: 0.25,
  slowProducers: 0.25,

  lostSites: 0.5,
  emptyCoordinators: 0.4,
  hiddenResources: 0.25,
} as const

export type Trait = keyof typeof TRAITS

export const SHORT_RETENTION_MS = 30_000

export class CarelessPlan extends Plan {
  /** The `failback` simulator covers the handovers between nodes, and a second node would double the CPU time. */
  override readonly nodeCounts = [1]
  readonly #traits: ReadonlySet<Trait>

  constructor(random: Random) {
    super(random)
    this.#traits = new Set((Object.keys(TRAITS) as Trait[]).filter(name => random() < TRAITS[name]))
  }

  is(trait: Trait): boolean {
    return this.#traits.has(trait)
  }

  override brokerOf(site: SiteName): BrokerOptions {
    const retainsLess = site === 'west' && this.is('westRetainsLess')
    return {
      hasAuthorizer: !this.is(`${site}WithoutAuthorizer`),
      allowIfNoAcl: this.is(`${site}AllowsEveryone`),
      properties: {
        'delete.topic.enable': String(!this.is(`${site}DeletesNoTopic`)),
        'share.coordinator.state.topic.num.partitions': '1',
        ...(retainsLess && { 'log.retention.ms': String(SHORT_RETENTION_MS) }),
      },
    }
  }

  /** The options of `link create`. As in a plan's files, only the first standby creates mirrors automatically. */
  linkOptionsOf(site: SiteName): string[] {
    const configs = [
      'bootstrap.servers=127.0.0.1:9092',
      'link.mode=BIDIRECTIONAL',
      'consumer.offset.sync.ms=3000',
      // Idle fetches would take much of a history's CPU time.
      'replica.fetch.wait.max.ms=2000',
      ...(site === 'west' && this.is('standbyFromLatest') ? ['mirror.start.offset.spec=latest'] : []),
    ]
    const syncsAcls = this.has('aclSync') && !this.is('eastWithoutAuthorizer') && !this.is('westWithoutAuthorizer')
    return [
      ...configs.map(config => `--config=${config}`),
      `--groups=${this.is('partialGroups') ? 'shop-*' : '*'}`,
      ...(site === 'west' ? ['--topics=shop.*'] : []),
      ...(syncsAcls ? ['--sync-acls'] : []),
    ]
  }

  override toString(): string {
    return `${super.toString()}; ${[...this.#traits].join(', ')}`
  }
}
