/** Answers about the cluster, its brokers and its nodes. */
import { type Static, Type } from 'typebox'
import { item, list, nullable, Related } from './envelope.ts'

export const ClusterData = item('KafkaCluster', {
  cluster_id: Type.String(),
  controller: Related,
  acls: Related,
  brokers: Related,
  broker_configs: Related,
  consumer_groups: Related,
  topics: Related,
  partition_reassignments: Related,
})
export type ClusterData = Static<typeof ClusterData>

export const ClusterDataList = list('KafkaClusterList', ClusterData)
export type ClusterDataList = Static<typeof ClusterDataList>

export const BrokerData = item('KafkaBroker', {
  cluster_id: Type.String(),
  broker_id: Type.Integer(),
  host: nullable(Type.String()),
  port: nullable(Type.Integer()),
  rack: nullable(Type.String()),
  configs: Related,
  partition_replicas: Related,
})
export type BrokerData = Static<typeof BrokerData>

export const BrokerDataList = list('KafkaBrokerList', BrokerData)
export type BrokerDataList = Static<typeof BrokerDataList>

/** Our own addition: Lockstep nodes only, not the other brokers of the cluster. */
export const NodeData = item('KafkaNodeData', {
  node_id: Type.Integer(),
  mode: Type.Union([Type.Literal('STANDALONE'), Type.Literal('JOINED'), Type.Literal('CLIENT')]),
  /** Only in client mode: what a mirror keeps of its source. */
  guarantee: Type.Optional(Type.String()),
  /** Null if the node does not respond. */
  version: nullable(Type.String()),
  rest_url: Type.String(),
  partitions_led: Type.Integer(),
  mirror_partitions_led: Type.Integer(),
  /** Only with include_traffic=true: what the node has mirrored in the last seconds. Null if unknown. */
  mirrored_bytes_per_second: Type.Optional(nullable(Type.Integer())),
  cordoned: Type.Boolean(),
  /**
   * HEALTHY; STARTING while the node cannot answer for links yet; UNHEALTHY: see the message; FENCED, LEAVING: the
   * cluster lets it lead nothing.
   */
  health: Type.String(),
  /** null = HEALTHY. */
  health_message: nullable(Type.String()),
  /** Present while new connections fail because of the node's own credentials or trust stores. */
  credentials_error: Type.Optional(Type.String()),
  link_coordinator: Type.Boolean(),
})
export type NodeData = Static<typeof NodeData>

export const NodeDataList = list('KafkaNodeDataList', NodeData)
export type NodeDataList = Static<typeof NodeDataList>
