/**
 * Expected failures of a node that is a broker of an Apache Kafka cluster; raised by its controller client, shown by
 * REST, the command line and the log.
 */
import { errorFactory } from '../../../core/errors.ts'
import { missingPermission } from '../../metadata/missing-permission.ts'

export const joinedErrors = {
  CONTROLLER_UNREACHABLE: {
    status: 503,
    restCode: 50003,
    kafka: 'NOT_CONTROLLER',
    retriable: true,
    message: (detail: { tried: readonly string[] }) =>
      'no active controller was found: ' +
      `${detail.tried.length === 0 ? 'no controller address is known' : detail.tried.join('; ')}`,
    hint: () =>
      'controller.quorum.bootstrap.servers must name controller listeners of the cluster that this node can reach',
  },
  OTHER_CLUSTER: {
    status: 409,
    restCode: 40902,
    kafka: 'INCONSISTENT_CLUSTER_ID',
    retriable: false,
    message: (detail: { address: string; clusterId: string }) =>
      `the controller at ${detail.address} does not belong to cluster ${detail.clusterId}`,
    hint: () => 'correct cluster.id or the controller addresses; a data directory cannot be reused for another cluster',
  },
  CONTROLLER_REFUSED: {
    status: 503,
    restCode: 50003,
    kafka: 'CLUSTER_AUTHORIZATION_FAILED',
    retriable: false,
    message: (detail: { address: string; api: string; error: string }) =>
      `${detail.address} rejected the controller request ${detail.api} with ${detail.error}`,
    hint: (detail: { api: string; error: string }) =>
      detail.error === 'CLUSTER_AUTHORIZATION_FAILED'
        ? missingPermission({
            operation: detail.api === 'DescribeQuorum' ? 'DESCRIBE' : 'CLUSTER_ACTION',
            resource: 'CLUSTER',
          })
        : '',
  },
  ANSWER_LOST: {
    status: 503,
    restCode: 50003,
    kafka: 'REQUEST_TIMED_OUT',
    retriable: true,
    message: (detail: { api: string; reason: string }) =>
      `the outcome of the ${detail.api} request to the controller is unknown: ${detail.reason}`,
  },
  METADATA_REFUSED: {
    status: 500,
    restCode: 500,
    kafka: 'UNKNOWN_SERVER_ERROR',
    retriable: false,
    message: (detail: { reason: string }) => `cannot apply the cluster metadata: ${detail.reason}`,
    hint: () => 'if the cluster was upgraded, upgrade this node',
  },
  REGISTRATION_REFUSED: {
    status: 503,
    restCode: 50003,
    kafka: 'INVALID_REGISTRATION',
    retriable: false,
    message: (detail: { error: string; why: string }) =>
      `the controller rejected the broker registration (${detail.error}): ${detail.why}`,
  },
  NODE_ID_TAKEN: {
    status: 503,
    restCode: 50003,
    kafka: 'DUPLICATE_BROKER_REGISTRATION',
    retriable: false,
    message: (detail: { problem: string }) => detail.problem,
  },
  NOT_WHEN_JOINED: {
    status: 409,
    restCode: 40902,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: (detail: { what: string }) => `${detail.what} is not supported in joined mode`,
  },
  MOVE_REFUSED: {
    status: 409,
    restCode: 40902,
    kafka: 'INVALID_REPLICA_ASSIGNMENT',
    retriable: false,
    message: (detail: { why: string }) => `nothing was moved: ${detail.why}`,
  },
  NODE_ALIVE: {
    status: 400,
    restCode: 40002,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: (detail: { node: number }) => `node ${detail.node} is running and would register again immediately`,
    hint: () => 'stop the node and wait until the controller has fenced it',
  },
  NODE_HOLDS_PARTITIONS: {
    status: 400,
    restCode: 40002,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: (detail: { node: number; count: number; example: string }) =>
      `node ${detail.node} still hosts ${detail.count} partitions, such as ${detail.example}, ` +
      'which would stay under-replicated',
    hint: (detail: { node: number }) => `move them away with \`lockstep node drain ${detail.node}\``,
  },
  NOT_REGISTERED: {
    status: 503,
    restCode: 50003,
    kafka: 'STALE_BROKER_EPOCH',
    retriable: true,
    message: () => 'this node is not registered with the cluster',
  },
  CONTROLLER_CLOSED: {
    status: 503,
    restCode: 50003,
    kafka: 'NOT_CONTROLLER',
    retriable: true,
    message: () => 'this node is shutting down and accepts no metadata changes',
  },
}

export const joinedError = errorFactory(joinedErrors)
