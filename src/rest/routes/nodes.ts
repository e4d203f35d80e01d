/** The Lockstep nodes of this cluster: who they are and how they are, and how one that has gone is removed. */

import type { FastifyRequest } from 'fastify'
import { Type } from 'typebox'
import type { NodeView } from '../cluster-ports.ts'
import { admit, type RestApp, type RestContext } from '../context.ts'
import { restError } from '../errors.ts'
import { readFromCoordinator } from '../forwarding.ts'
import { fromView, resource } from '../from-view.ts'
import { operationsOf } from '../operation.ts'
import { alterCluster, describeCluster } from '../ports.ts'
import { NodeData, NodeDataList } from '../schemas/clusters.ts'
import { ClusterParams, Flag, listOf, PathNumber } from '../schemas/envelope.ts'

const operation = operationsOf('node')
const ROOT = '/kafka/v3/clusters/:cluster_id/nodes'
const NodeParams = Type.Object({ cluster_id: Type.String(), node_id: PathNumber })

export function nodeRoutes(app: RestApp, context: RestContext): void {
  app.get(
    ROOT,
    operation('List Lockstep nodes: mode, version, partitions led, health', ClusterParams, NodeDataList, {
      querystring: Type.Object({ check_credentials: Flag, include_traffic: Flag }),
    }),
    async request => {
      const base = admit(context, request, [describeCluster])
      const { credentials } = context
      const checksCredentials = request.query.check_credentials === 'true'
      const [nodes, trafficOf] = await Promise.all([
        context.nodes.nodes({ checksCredentials }),
        request.query.include_traffic === 'true' && readTraffic(context, request),
        checksCredentials && credentials?.check(),
      ])
      const data = nodes.map(listed => {
        const node = trafficOf ? { ...listed, mirroredBytesPerSecond: trafficOf(listed.nodeId) } : listed
        const own = node.nodeId === credentials?.nodeId ? credentials : undefined
        const credentialsError = own ? own.error() : node.credentialsError
        const problem = credentialsError ?? (checksCredentials ? own?.warning() : undefined)
        if (problem === undefined) return nodeData(base, node)
        const healthMessage = [problem, node.healthMessage ?? []].flat().join('; ')
        return nodeData(base, { ...node, health: 'UNHEALTHY', healthMessage, credentialsError })
      })
      return listOf('KafkaNodeDataList', `${base}/nodes`, data) satisfies NodeDataList
    },
  )
  app.delete(
    `${ROOT}/:node_id`,
    operation('Unregister a permanently stopped node that hosts no partitions', NodeParams, 204),
    async (request, reply) => {
      admit(context, request, [alterCluster])
      const id = Number(request.params.node_id)
      const node = (await context.nodes.nodes()).find(({ nodeId }) => nodeId === id)
      if (!node) throw restError('NODE_NOT_FOUND', { node: id })
      if (node.mode === 'STANDALONE') throw restError('NODE_IS_THE_CLUSTER', { node: id })
      await context.nodes.unregister(id)
      return reply.status(204).send(null)
    },
  )
}

/** Only the link coordinator knows the traffic. The rest of the list must not depend on that node. */
async function readTraffic(
  { engine, forwarding }: RestContext,
  request: FastifyRequest,
): Promise<(nodeId: number) => number | null> {
  if (engine.ready || !forwarding) return nodeId => engine.nodeTraffic(nodeId)
  const list = await readFromCoordinator<NodeDataList>(request, forwarding)
  return nodeId => list?.data.find(node => node.node_id === nodeId)?.mirrored_bytes_per_second ?? null
}

const nodeData = (base: string, node: NodeView): NodeData =>
  fromView(NodeData, { ...node, ...resource('KafkaNodeData', `${base}/nodes/${node.nodeId}`) })
