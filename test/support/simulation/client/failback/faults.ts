/** The faults of two sites. Each begins when a node sends a request, so that it can hit any step, and ends by itself. */
import { apiOf } from '../../../../../src/kafka/protocol/api-registry.ts'
import type { Fault, Request } from '../simulated-broker.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { Feature } from './plan.ts'
import type { Site, Sites } from './sites.ts'

/** The share of each request that meets a fault. Rare steps have the larger shares. Link state is written by EndTxn. */
const SHARES: Readonly<Record<string, number>> = {
  DeleteTopics: 0.6,
  CreateTopics: 0.3,
  CreateAcls: 0.15,
  DeleteAcls: 0.15,
  IncrementalAlterConfigs: 0.08,
  InitProducerId: 0.05,
  DeleteRecords: 0.05,
  EndTxn: 0.04,
  ListTransactions: 0.02,
  WriteTxnMarkers: 0.02,
  Produce: 0.01,
  DescribeProducers: 0.005,
}

/** The nodes wait ten seconds for a late request, so a longer delay is a documented limit. */
const DELAY_MS_MAX = 8000

export class Faults {
  /** How many more faults may begin. */
  left = 0
  /** When the last fault ends, apart from the restart of a node. */
  endMs = 0
  readonly #sites: Sites
  #delayEndMs = 0
  #partition = { endMs: 0, closes: false }

  constructor(sites: Sites) {
    this.#sites = sites
    for (const site of sites.both) site.broker.faultOf = request => this.#faultAt(site, request)
  }

  /** The nodes of each site reach only their own cluster. */
  partitionNetwork(): undefined {
    const sites = this.#sites
    const forMs = sites.pick([2000, 12_000, 40_000])
    this.#partition = { endMs: this.#lasts(forMs), closes: sites.random() < 0.7 }
    sites.note(`fault for ${forMs} ms: a network partition`)
  }

  #faultAt(site: Site, request: Request): Fault | undefined {
    const sites = this.#sites
    const node = site.nodes.find(({ clock }) => clock === request.sender)
    const { endMs, closes } = this.#partition
    if (!node) return sites.elapsedMs < endMs ? { loses: 'request', closes } : undefined
    const api = apiOf(request.apiKey)?.name ?? ''
    if (this.left === 0 || sites.random() >= (SHARES[api] ?? 0)) return undefined
    const all = this.#faultsOf(node)
    const enabled = [...sites.plan.features].filter(feature => all[feature])
    if (enabled.length === 0) return undefined
    const feature = sites.pick(enabled)
    const role = node.engine?.ready ? ', the link coordinator,' : ''
    const fault = all[feature]?.()
    this.left--
    sites.note(`fault: ${feature} as node ${node.id}${role} sends ${api}: ${JSON.stringify(fault ?? {})}`)
    sites.count(feature)
    return fault
  }

  #faultsOf(node: SimulatedNode): { readonly [Name in Feature]?: () => Fault | undefined } {
    const sites = this.#sites
    const { clock } = node
    const downMs = sites.pick([100, 3000, 12_000])
    const lose = (): Fault => ({ loses: sites.pick(['request', 'response'] as const), closes: sites.random() < 0.8 })
    const interrupt = (strike: () => unknown) => (): Fault | undefined => {
      sites.time.after(0, strike)
      return sites.pick([() => undefined, lose, () => this.#delay()])()
    }
    return {
      lostRequests: lose,
      delayedRequests: () => this.#delay(),
      kills: interrupt(() => node.kill(downMs)),
      stops: interrupt(() => node.stop(downMs)),
      freezes: interrupt(() => {
        const forMs = sites.pick([3000, 14_000, 25_000])
        clock.freeze({ stopsClock: false })
        this.#lasts(forMs)
        sites.time.after(forMs, () => clock.thaw())
      }),
      networkPartitions: () => this.partitionNetwork(),
    }
  }

  /** Only one request is late at a time, because the delays of one connection would add up. */
  #delay(): Fault {
    const sites = this.#sites
    const delayMs = sites.below(DELAY_MS_MAX)
    if (sites.elapsedMs < this.#delayEndMs || sites.random() < 0.25) return { responseDelayMs: delayMs }
    this.#delayEndMs = this.#lasts(delayMs)
    return { requestDelayMs: delayMs, closes: sites.random() < 0.7 }
  }

  #lasts(forMs: number): number {
    const endMs = this.#sites.elapsedMs + forMs
    this.endMs = Math.max(this.endMs, endMs)
    return endMs
  }
}
