/** What can be wrong with a site, what it may block, and the words that name it. Lists the columns of joined mode. */
import { OPERATION_NAMES, type OperationName } from './operations.ts'
import type { Roles, Site } from './site.ts'

export interface Condition {
  readonly name: string
  readonly apply: (site: Site, roles: Roles) => Promise<void> | void
  /** It is applied while the operations run, instead of before them. */
  readonly interrupts?: true
  /** How long it can take to be noticed, if longer than usual. */
  readonly detectionMs?: number
  /** Conditions that break the same part form no pair, because they would leave nothing of it, or nothing new. */
  readonly breaks?: 'node' | 'destination' | 'source'
  /** The node that it takes out of service. */
  readonly disables?: keyof Roles
  /** That node accepts connections, but never responds. */
  readonly freezes?: true
  /** The standby of every partition leaves the ISR. */
  readonly dropsStandbys?: true
  /** Existing mirrors must keep up, although it may block operations. */
  readonly keepsMirroring?: true
  /** Every other operation must complete. */
  readonly mayBlock: readonly OperationName[]
  /** Further operations that it may block together with the named condition. */
  readonly mayBlockWith?: Readonly<Record<string, readonly OperationName[]>>
  /** What the dry run and the reason of a blocked operation must say. */
  readonly blocker: RegExp
}

const UNREACHABLE =
  /cannot (be )?reach|unreachable|not reachable|unavailable|not respond|no response|timed out|Connect Timeout/.source
export const unreachable = (party: string): RegExp =>
  new RegExp(`(${party})[^"\\n]{0,160}(${UNREACHABLE})|(${UNREACHABLE})[^"\\n]{0,160}(${party})`, 'i')

export const NODE_DOWN: Condition = {
  name: 'node-down',
  apply: ({ nodes }, { other }) => nodes[other].kill(),
  breaks: 'node',
  disables: 'other',
  mayBlock: [],
  blocker: unreachable('node'),
}

export const COORDINATOR_DYING: Condition = {
  name: 'coordinator-dying',
  apply: ({ nodes }, { coordinator }) => nodes[coordinator].kill(),
  interrupts: true,
  breaks: 'node',
  disables: 'coordinator',
  mayBlock: [],
  blocker: /coordinator/i,
}

export const NODES_TO_SOURCE: Condition = {
  name: 'nodes-to-source',
  apply: ({ cut }, { coordinator, other }) => {
    cut(coordinator, 'source')
    cut(other, 'source')
  },
  breaks: 'source',
  mayBlock: ['create', 'growth', 'promote', 'cutover', 'restore', 'reverse', 'restart'],
  blocker: unreachable('source|remote cluster'),
}

export const JOINED_CONDITIONS: readonly Condition[] = [
  {
    name: 'broker-down',
    apply: ({ cluster }) => cluster.node(3).kill(),
    mayBlock: [],
    blocker: /broker 3\b/i,
  },
  NODE_DOWN,
  {
    name: 'source-broker-down',
    apply: ({ source }) => source.node(2).kill(),
    mayBlock: [],
    blocker: /broker 2\b/i,
  },
  COORDINATOR_DYING,
  NODES_TO_SOURCE,
  {
    name: 'source-to-destination',
    apply: ({ cut }, { coordinator, other }) => {
      for (const to of ['brokers', coordinator, other] as const) cut('source', to)
    },
    // The period of the peer check, a read of the status topic that is in flight, and the check's own read.
    detectionMs: 5000 + 2 * 12_000 + 3000,
    mayBlock: ['reverse'],
    blocker: /(the other side of link|the remote link is blocked).*__lockstep_status cannot be read/,
  },
  {
    name: 'brokers-to-nodes',
    apply: ({ cut }, { coordinator, other }) => {
      cut('brokers', coordinator)
      cut('brokers', other)
    },
    mayBlock: OPERATION_NAMES,
    blocker: /Kafka brokers?[^"\n]{0,120}(in.sync|fetch|reach|replicate)/i,
  },
  {
    name: 'nodes-to-brokers',
    apply: ({ cut }, { coordinator, other }) => {
      cut(coordinator, 'brokers')
      cut(other, 'brokers')
    },
    mayBlock: ['create', 'growth', 'promote', 'cutover', 'restore', 'reverse', 'restart', 'drain'],
    // A failover must reach the leader of each partition, or a broker that it can elect instead.
    mayBlockWith: { 'node-to-node': ['failover'] },
    blocker: unreachable('broker'),
  },
  {
    name: 'coordinator-to-controller',
    apply: ({ cut }, { coordinator }) => cut(coordinator, 'controller'),
    breaks: 'node',
    disables: 'coordinator',
    mayBlock: [],
    blocker: /controller/i,
  },
  {
    name: 'node-to-node',
    apply: ({ cut }, { coordinator, other }) => {
      cut(coordinator, other)
      cut(other, coordinator)
    },
    dropsStandbys: true,
    mayBlock: ['create', 'growth', 'promote', 'cutover', 'restore', 'reverse', 'restart', 'drain'],
    blocker: unreachable('node'),
  },
]
