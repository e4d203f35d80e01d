/** Two clusters with nodes in client mode, each the source of the other. */

import { AclPattern, WILDCARD } from '../../../../../src/broker/metadata/acl.ts'
import { SerialQueue } from '../../../../../src/core/async/serial-queue.ts'
import type { Engine } from '../../../../../src/link/engine.ts'
import { Chronicle } from '../chronicle.ts'
import { APPLICATION, aclOf, applicationGrant, NODE_PERMISSIONS } from '../destination-rules.ts'
import { SimulatedBroker } from '../simulated-broker.ts'
import { SimulatedNode } from '../simulated-node.ts'
import type { Plan, SiteName } from './plan.ts'

export class Sites<SitesPlan extends Plan = Plan> extends Chronicle<SitesPlan> {
  readonly east: Site = new Site(this, 'east')
  readonly west: Site = new Site(this, 'west')
  readonly both: readonly Site[] = [this.east, this.west]
  /** Writes of applications, checks and deletions take turns, so that a check never sees half of one. */
  readonly turns = new SerialQueue()
}

export class Site {
  readonly name: SiteName
  readonly broker: SimulatedBroker
  readonly nodes: SimulatedNode[] = []
  readonly #sites: Sites

  constructor(sites: Sites, name: SiteName) {
    this.#sites = sites
    this.name = name
    this.broker = new SimulatedBroker(sites.time, sites.random, sites.plan.brokerOf(name))
  }

  get peer(): Site {
    return this.#sites[this.name === 'east' ? 'west' : 'east']
  }

  /** The engine of a node that believes that it is the link coordinator. */
  get coordinator(): Engine | undefined {
    return this.nodes.map(({ engine }) => engine).find(engine => engine?.ready)
  }

  /** True if all nodes run. One of them then has the newest state, so a status on which they agree is current. */
  get isWhole(): boolean {
    const isUp = ({ engine, links }: SimulatedNode) => engine && links?.members.membership.hasLease()
    return this.nodes.every(isUp) && this.nodes.filter(({ engine }) => engine?.ready).length === 1
  }

  /** A cluster that denies access without an ACL grants only the documented permissions. */
  async startBroker(): Promise<void> {
    const { plan } = this.#sites
    await this.broker.start()
    const { hasAuthorizer = true, allowIfNoAcl } = plan.brokerOf(this.name)
    if (!hasAuthorizer || allowIfNoAcl) return
    const ofTransactions = ['WRITE', 'TRANSACTIONAL_ID', APPLICATION] as const
    await this.broker.node.controller.acls.createAcls([
      ...NODE_PERMISSIONS.map(permission => aclOf('lockstep', 'ALLOW', permission)),
      { ...aclOf('lockstep', 'ALLOW', ['DESCRIBE', 'TRANSACTIONAL_ID', WILDCARD]), patternType: AclPattern.LITERAL },
      ...(plan.has('abortsByNodes') ? [aclOf('lockstep', 'ALLOW', ofTransactions)] : []),
      applicationGrant(APPLICATION),
      aclOf(APPLICATION, 'ALLOW', ofTransactions),
    ])
  }

  /** The ids of east begin at 1, and those of west at 11. */
  startNodes(): void {
    const sites = this.#sites
    const { time, random, plan } = sites
    const surroundings = {
      time,
      random,
      plan: { nodeProperties: plan.nodePropertiesOf(this.name) },
      source: this.peer,
      destination: this.broker,
      nodes: this.nodes,
      note: (text: string) => sites.note(text),
      get elapsedMs() {
        return sites.elapsedMs
      },
    }
    const firstId = this.name === 'east' ? 1 : 11
    const count = sites.pick(plan.nodeCounts)
    while (this.nodes.length < count) this.nodes.push(new SimulatedNode(firstId + this.nodes.length, surroundings))
  }
}
