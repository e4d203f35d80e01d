/** How the two clusters, the link and the applications of one careless history differ. East is the first primary. */
import type { Random } from '../../../../../src/core/async/random.ts'
import { seededRandom } from '../../../../../src/core/fakes/seeded-random.ts'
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

/** With the share of the histories with administrators that have each. */
const ADMINISTRATION_TRAITS = {
  /** The link has `acl.sync.scope=SELECTION`, as from a plan. Otherwise it has the default. */
  plannedScope: 0.7,
  /** Lockstep may describe the topics that the link does not select. */
  visibleOtherTopics: 0.5,
  /** An application has another principal at each site, and a tool prunes the ACLs of the other site's. */
  sitePrincipals: 0.3,
  retiredTopic: 0.5,
  emptyPrimary: 0.3,
} as const

/** The shapes of the users' grants. */
const GRANT_TRAITS = {
  hostBound: 0.3,
  /** `User:*` may read a topic. */
  publicTopic: 0.2,
} as const

type AdministrationTrait = keyof typeof ADMINISTRATION_TRAITS | keyof typeof GRANT_TRAITS

const drawTraits = <Name extends string>(shares: Readonly<Record<Name, number>>, random: Random): Name[] =>
  (Object.keys(shares) as Name[]).filter(name => random() < shares[name])

const ADMINISTERED_SHARE = 0.35
/** With this offset, the kept seeds that have found a fault under the first two laws draw no administrators. */
const ADMINISTRATION_STREAM = 43_707
/** With this offset, the kept seeds draw none of the `GRANT_TRAITS`. */
const GRANT_STREAM = 50_028
/** Administrators need clusters that deny access without an ACL. */
const OPENINGS: readonly Trait[] = [
  'eastWithoutAuthorizer',
  'westWithoutAuthorizer',
  'eastAllowsEveryone',
  'westAllowsEveryone',
]

/** It has its own random numbers, so a change to the administrators leaves the histories without them as they are. */
export class Administration {
  readonly random: Random
  readonly traits: readonly AdministrationTrait[]

  constructor(random: Random, ofGrants: Random) {
    this.random = random
    this.traits = [...drawTraits(ADMINISTRATION_TRAITS, random), ...drawTraits(GRANT_TRAITS, ofGrants)]
  }

  is(trait: AdministrationTrait): boolean {
    return this.traits.includes(trait)
  }
}

export class CarelessPlan extends Plan {
  /** The `failback` simulator covers the handovers between nodes, and a second node would double the CPU time. */
  override readonly nodeCounts = [1]
  readonly administration: Administration | undefined
  readonly #traits: ReadonlySet<Trait>

  constructor(random: Random, seed: number) {
    super(random)
    const own = seededRandom(seed + ADMINISTRATION_STREAM)
    this.administration =
      own() < ADMINISTERED_SHARE ? new Administration(own, seededRandom(seed + GRANT_STREAM)) : undefined
    const drawn = drawTraits(TRAITS, random)
    this.#traits = new Set(drawn.filter(name => !this.administration || !OPENINGS.includes(name)))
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
      ...(this.administration?.is('plannedScope') ? ['acl.sync.scope=SELECTION'] : []),
      ...(this.administration?.is('sitePrincipals') ? ['acl.sync.site.principals=User:till-east,User:till-west'] : []),
    ]
    const hasAuthorizers = !this.is('eastWithoutAuthorizer') && !this.is('westWithoutAuthorizer')
    const syncsAcls = this.administration !== undefined || (this.has('aclSync') && hasAuthorizers)
    return [
      ...configs.map(config => `--config=${config}`),
      `--groups=${this.is('partialGroups') ? 'shop-*' : '*'}`,
      ...(site === 'west' ? ['--topics=shop.*'] : []),
      ...(syncsAcls ? ['--sync-acls'] : []),
    ]
  }

  override toString(): string {
    const ofAdministrators = this.administration ? ['administrators', ...this.administration.traits] : []
    return `${super.toString()}; ${[...this.#traits, ...ofAdministrators].join(', ')}`
  }
}
