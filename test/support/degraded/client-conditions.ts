/** The columns of the matrix in client mode. */
import { ok } from 'node:assert/strict'
import { findCoordinators } from '../../../src/kafka/client/group-requests.ts'
import { withBroker } from '../clients/direct.ts'
import { partitionsAt } from '../scenarios/broker-view.ts'
import { COORDINATOR_DYING, type Condition, NODE_DOWN, NODES_TO_SOURCE, unreachable } from './conditions.ts'
import { OPERATION_NAMES } from './operations.ts'
import { NODE_IDS, type Site } from './site.ts'

async function groupCoordinator({ cluster, here }: Site): Promise<number> {
  const group = '__lockstep_nodes'
  const found = await withBroker(cluster.node(1).address, to => findCoordinators(to, [group]), here.auth)
  return found.get(group)?.nodeId ?? -1
}

async function stateLeader({ cluster, here }: Site): Promise<number> {
  return (await partitionsAt(cluster.node(1).address, '__lockstep_client_state', here.auth))[0]?.leader ?? -1
}

/** A broker that is neither of the two. */
async function thirdBroker(site: Site): Promise<number> {
  const taken = await Promise.all([groupCoordinator(site), stateLeader(site)])
  const found = site.cluster.brokers.find(({ id }) => !taken.includes(id))
  ok(found)
  return found.id
}

const killBroker = (idIn: (site: Site) => Promise<number>) => async (site: Site) =>
  site.cluster.node(await idIn(site)).kill()

/** Three brokers survive the loss of one, and only a controller can replace it as a leader. */
const BROKER_LOST = { breaks: 'destination', mayBlock: [], blocker: /broker \d\b|coordinator/i } as const

export const CLIENT_CONDITIONS: readonly Condition[] = [
  { name: 'broker-down', apply: killBroker(thirdBroker), detectionMs: 10_000, ...BROKER_LOST },
  { name: 'group-coordinator-dying', apply: killBroker(groupCoordinator), interrupts: true, ...BROKER_LOST },
  { name: 'state-leader-dying', apply: killBroker(stateLeader), interrupts: true, ...BROKER_LOST },
  {
    name: 'controller-down',
    apply: ({ cluster }) => cluster.node(100).kill(),
    breaks: 'destination',
    detectionMs: 5000,
    // Only a controller can change topics, configs and ACLs, and so remove the write fence.
    mayBlock: ['create', 'growth', 'promote', 'failover', 'cutover', 'restore', 'reverse'],
    keepsMirroring: true,
    blocker: /controller/i,
  },
  NODE_DOWN,
  COORDINATOR_DYING,
  {
    ...COORDINATOR_DYING,
    name: 'coordinator-freezing',
    apply: ({ nodes }, { coordinator }) => nodes[coordinator].freeze(),
    freezes: true,
  },
  {
    ...NODES_TO_SOURCE,
    // The nodes see what they would if no broker listened, but the test can still write and compare.
    name: 'source-down',
    apply: ({ cut }) => {
      for (const node of NODE_IDS) cut(node, 'source', 'refuse')
    },
    blocker: /(source|remote cluster)[^\n]{0,200}connection refused/i,
  },
  NODES_TO_SOURCE,
  {
    name: 'node-to-node',
    apply: ({ cut }, { coordinator, other }) => {
      cut(coordinator, other)
      cut(other, coordinator)
    },
    // A cutover needs the lag of both nodes. The restarted node cannot forward requests to the new link coordinator.
    mayBlock: ['cutover', 'restart'],
    keepsMirroring: true,
    blocker: unreachable('node'),
  },
  {
    name: 'coordinator-to-brokers',
    apply: ({ cut }, { coordinator }) => cut(coordinator, 'brokers'),
    breaks: 'node',
    disables: 'coordinator',
    mayBlock: [],
    blocker: unreachable('broker'),
  },
  {
    name: 'nodes-to-one-broker',
    async apply(site) {
      const broker = await thirdBroker(site)
      for (const node of NODE_IDS) site.cut(node, { broker })
    },
    breaks: 'destination',
    // The broker stays in the cluster, and can lead any partition, also that of the state topic's transactions.
    mayBlock: OPERATION_NAMES,
    blocker: unreachable('broker|destination'),
  },
  {
    name: 'nodes-to-brokers',
    apply: ({ cut }) => {
      for (const node of NODE_IDS) cut(node, 'brokers')
    },
    breaks: 'destination',
    mayBlock: OPERATION_NAMES,
    blocker: unreachable('broker|destination'),
  },
]
