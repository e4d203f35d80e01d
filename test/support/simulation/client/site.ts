/** Everything in one history: both clusters, the nodes and the mirrors. */
import type { Engine } from '../../../../src/link/engine.ts'
import { Chronicle } from './chronicle.ts'
import type { Mirror } from './mirror.ts'
import { SimulatedBroker } from './simulated-broker.ts'
import type { SimulatedNode } from './simulated-node.ts'
import { Source } from './source.ts'

export class Site extends Chronicle {
  readonly source: Source = new Source(
    this,
    new SimulatedBroker(this.time, this.random, { superUsers: ['User:lockstep'] }),
  )
  readonly destination = new SimulatedBroker(this.time, this.random)
  readonly nodes: SimulatedNode[] = []
  readonly mirrors: Mirror[] = []

  /** The engine of a node that believes that it is the link coordinator. */
  get coordinator(): Engine | undefined {
    return this.nodes.map(({ engine }) => engine).find(engine => engine?.ready)
  }
}
