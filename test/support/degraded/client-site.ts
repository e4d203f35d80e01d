/**
 * The site of client mode: two nodes without disks that have only the documented permissions, a destination with a
 * separate controller, and a source of one broker with a third node. A bidirectional link connects the clusters.
 */
import { ok, strictEqual } from 'node:assert/strict'
import { APPLICATION_PERMISSIONS, clientNodeProperties } from '../client-mode/client-fixture.ts'
import { javaProperties } from '../clients/client-security.ts'
import { eventually } from '../eventually.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { authOf } from '../security/plain-cluster.ts'
import { writeSecretKey } from '../security/secret-key-file.ts'
import { CLIENT_PERMISSIONS } from '../switchback/region.ts'
import { faultsOf, LINK, LINK_CONFIGS, NODE_IDS, type NodeId, openSite, type Site, startClusters } from './site.ts'

interface ListedNode {
  readonly node_id: number
  readonly rest_url: string
  readonly link_coordinator: boolean
  readonly health: string
}

export const startClientSite = (): Promise<Site> => openSite(start)

async function start(opened: Opened): Promise<Site> {
  const permissions = [...CLIENT_PERMISSIONS, ...APPLICATION_PERMISSIONS]
  const clusters = await startClusters(opened, {
    brokers: 3,
    properties: { 'transaction.state.log.replication.factor': '3' },
    sourceBrokers: 1,
    permissions,
  })
  const { paths, cluster, source, here } = clusters
  const properties = {
    ...clientNodeProperties(cluster, 'lockstep', await writeSecretKey(opened)),
    'rest.allow.anonymous': 'true',
  }
  const startNode = (id: NodeId) =>
    LockstepNode.start({ clusterId: cluster.clusterId, host: paths.hostOf(String(id)), properties })
  const ofSource = {
    'destination.bootstrap.servers': source.bootstrap,
    'lockstep.secret.key.file': await writeSecretKey(opened),
    'rest.allow.anonymous': 'true',
  }
  const [first, second, sourceNode] = await opened.all<[LockstepNode, LockstepNode, LockstepNode]>([
    startNode(1001),
    startNode(1002),
    LockstepNode.start({ clusterId: source.clusterId, host: paths.hostOf('source'), properties: ofSource }),
  ])
  const nodes = { 1001: first, 1002: second }
  for (const [node, { bootstrap, clusterId }, configs] of [
    [first, source, LINK_CONFIGS],
    [sourceNode, cluster, { ...LINK_CONFIGS, ...javaProperties(authOf('peer')) }],
  ] as const)
    await eventually(() => MirrorLink.createSide(node, LINK, { bootstrap, clusterId, configs }), { intervalMs: 500 })

  const listed = async (id: NodeId): Promise<ListedNode> => {
    const { data } = (await first.rest.call('GET', '/nodes')) as { data: ListedNode[] }
    const found = data.find(({ rest_url }) => rest_url === nodes[id].rest.origin)
    ok(found?.health === 'HEALTHY', JSON.stringify(data))
    return found
  }
  const list = async () => ({ 1001: await listed(1001), 1002: await listed(1002) })
  const atStart = await eventually(list, { intervalMs: 500 })
  const roles: Site['roles'] = async () => {
    for (const topic of ['__lockstep_client_state', '__consumer_offsets', '__transaction_state'])
      for (const { isr } of (await here.describe(topic)).partitions) strictEqual(isr.length, 3, `the ISR of ${topic}`)
    const now = await list()
    const [coordinator, other] = now[1001].link_coordinator ? NODE_IDS : ([1002, 1001] as const)
    ok(now[coordinator].link_coordinator, 'no node is the link coordinator')
    return { coordinator, other }
  }
  return {
    ...clusters,
    ...faultsOf(clusters, nodes, [sourceNode]),
    nodes,
    sourceNode,
    roles: () => eventually(roles, { intervalMs: 500 }),
    listedId: id => atStart[id].node_id,
    close: () => opened.close(),
  }
}
