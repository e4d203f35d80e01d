/** The faults in which a cluster does not respond, or responds without an error and with nothing. */
import type { Site, Sites } from '../failback/sites.ts'
import { type CarelessPlan, SHORT_RETENTION_MS, type Trait } from './plan.ts'

const KINDS = ['lostSites', 'emptyCoordinators', 'hiddenResources'] as const satisfies readonly Trait[]

type Kind = (typeof KINDS)[number]

export class Outages {
  readonly #sites: Sites<CarelessPlan>
  #present: { readonly site: Site; readonly kind: Kind } | undefined

  constructor(sites: Sites<CarelessPlan>) {
    this.#sites = sites
    for (const site of sites.both) {
      this.#emptyCoordinators(site)
      this.#hideResources(site)
    }
  }

  get isOver(): boolean {
    return this.#present === undefined
  }

  isLost(site: Site): boolean {
    return this.#has(site, 'lostSites')
  }

  affects(site: Site): boolean {
    return this.#present?.site === site
  }

  /** Consumers wait while their coordinator is down. */
  servesGroups(site: Site): boolean {
    return !this.isLost(site) && !this.#has(site, 'emptyCoordinators')
  }

  /** Resolves when the nodes have had time to notice. The last outage must be over. */
  async draw(site: Site): Promise<void> {
    const sites = this.#sites
    const kinds = KINDS.filter(kind => sites.plan.is(kind))
    if (kinds.length === 0) return
    const kind = sites.pick(kinds)
    const isLong = kind === 'lostSites' && sites.plan.is('shortRetention')
    const noticedMs = isLong ? SHORT_RETENTION_MS + 5000 : sites.pick([0, 4000, 8000])
    const forMs = noticedMs + sites.pick([3000, 12_000])
    this.start(site, kind, forMs)
    await sites.pass(noticedMs)
  }

  start(site: Site, kind: Kind, forMs: number): void {
    const sites = this.#sites
    sites.note(`fault for ${forMs} ms at ${site.name}: ${kind}`)
    sites.count(kind)
    this.#present = { site, kind }
    sites.time.after(forMs, () => {
      this.#present = undefined
      site.broker.outage = undefined
    })
    if (kind !== 'lostSites') return
    site.broker.outage = sites.pick(['refused', 'silent'] as const)
    site.broker.closeConnections()
    for (const node of site.nodes) node.kill(forMs)
  }

  #has(site: Site, kind: Kind): boolean {
    return this.#present?.site === site && this.#present.kind === kind
  }

  /**
   * Kafka omits a commit that is not replicated from a read of all topics, and reports start offset -1 while a share
   * coordinator is down. A read by partition still finds the commit. Without it, no client could rule out a deletion.
   */
  #emptyCoordinators(site: Site): void {
    const { groups, sharePersister } = site.broker.node
    const fetchOffsets = groups.fetchOffsets.bind(groups)
    groups.fetchOffsets = request =>
      fetchOffsets(this.#has(site, 'emptyCoordinators') ? { ...request, topics: request.topics ?? [] } : request)
    const readSummary = sharePersister.readSummary.bind(sharePersister)
    sharePersister.readSummary = async key => {
      const summary = await readSummary(key)
      const isEmpty = this.#has(site, 'emptyCoordinators')
      return isEmpty ? { ...summary, startOffset: -1, deliveryCompleteCount: -1 } : summary
    }
  }

  /** Kafka leaves out of a listing what the principal may not describe, so the cluster looks empty to Lockstep. */
  #hideResources(site: Site): void {
    const { authorizer } = site.broker
    if (!this.#sites.plan.brokerOf(site.name).hasAuthorizer) return
    const allows = authorizer.allows.bind(authorizer)
    authorizer.allows = (image, requester, action) => {
      const isHidden =
        this.#has(site, 'hiddenResources') &&
        requester.principal === 'User:lockstep' &&
        (action.resource === 'TOPIC' || action.resource === 'GROUP') &&
        !action.name.startsWith('__')
      return !isHidden && allows(image, requester, action)
    }
  }
}
