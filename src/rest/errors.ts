/** Errors that the REST layer itself raises, and the one place where any error becomes an answer. */
import { type ErrorTable, errorFactory, OperationalError } from '../core/errors.ts'
import { UnacceptedLoss } from '../link/api/unaccepted-loss.ts'
import type { Need } from './ports.ts'

export const restErrors = {
  UNKNOWN_CLUSTER: {
    status: 404,
    restCode: 40403,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: (d: { requested: string; own: string }) =>
      `cluster "${d.requested}" is not served here; this node belongs to "${d.own}"`,
    hint: (d: { requested: string; own: string }) => `use /kafka/v3/clusters/${d.own}`,
  },
  INBOUND_LINK_NOT_FOUND: {
    status: 404,
    restCode: 40403,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: (d: { link: string }) =>
      `the destination has no link "${d.link}" with connection.mode=INBOUND; create that link first`,
  },
  TUNNEL_NEEDS_WEBSOCKET: {
    status: 400,
    restCode: 400,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: (_: undefined) => 'a tunnel needs a WebSocket; proxies must pass on the Upgrade header',
  },
  TOPIC_NOT_FOUND: {
    status: 404,
    restCode: 40403,
    kafka: 'UNKNOWN_TOPIC_OR_PARTITION',
    retriable: false,
    message: (_: { place: string }) => 'This server does not host this topic-partition.',
    hint: (d: { place: string }) => `there is no ${d.place} in this cluster`,
  },
  BROKER_NOT_FOUND: {
    status: 404,
    restCode: 404,
    kafka: 'BROKER_ID_NOT_REGISTERED',
    retriable: false,
    message: (d: { broker: number }) => `Broker ${d.broker} cannot be found.`,
  },
  NOT_JOINED: {
    status: 409,
    restCode: 40902,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: (_: undefined) => 'this node is standalone, so there is no other node to move partitions to',
    hint: () => 'partitions can be moved only in joined mode',
  },
  NOT_IN_CLIENT_MODE: {
    status: 409,
    restCode: 40902,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: (d: { action: string; reason: string; alternative: string }) =>
      `${d.action} is not possible in client mode, because ${d.reason}`,
    hint: (d: { alternative: string }) => d.alternative,
  },
  NODE_NOT_FOUND: {
    status: 404,
    restCode: 404,
    kafka: 'BROKER_ID_NOT_REGISTERED',
    retriable: false,
    message: (d: { node: number }) => `There is no Lockstep node ${d.node} in this cluster.`,
  },
  NODE_IS_THE_CLUSTER: {
    status: 400,
    restCode: 40002,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: (d: { node: number }) => `node ${d.node} is standalone and cannot be unregistered`,
    hint: () => 'nodes can be unregistered only in joined mode',
  },
  GROUP_NOT_FOUND: {
    status: 404,
    restCode: 40403,
    kafka: 'GROUP_ID_NOT_FOUND',
    retriable: false,
    message: (d: { what: string }) => `There is no ${d.what} in this cluster.`,
  },
  REASSIGNMENT_NOT_FOUND: {
    status: 404,
    restCode: 404,
    kafka: 'NO_REASSIGNMENT_IN_PROGRESS',
    retriable: false,
    message: (d: { partition: string }) => `Partition ${d.partition} is not being reassigned.`,
  },
  CONFIG_NOT_FOUND: {
    status: 404,
    restCode: 40403,
    kafka: 'INVALID_CONFIG',
    retriable: false,
    message: (d: { name: string; of: string }) => `Invalid Config Name. "${d.name}" is not a config of ${d.of}`,
  },
  COORDINATOR_UNREACHABLE: {
    status: 503,
    restCode: 50003,
    kafka: 'COORDINATOR_NOT_AVAILABLE',
    retriable: true,
    message: (d: { nodeId: number; reason: string }) =>
      `the request to the link coordinator, node ${d.nodeId}, failed: ${d.reason}`,
    hint: () =>
      'try again; another node takes over when the session of a stopped coordinator expires. ' +
      'If none does, check `lockstep node list`',
  },
  BODY_INVALID: {
    status: 400,
    restCode: 400,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: (d: { problem: string }) => d.problem,
  },
  NO_DRY_RUN: {
    status: 400,
    restCode: 400,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: (_: { alternative: string | undefined }) => 'validate_only is not supported here, and nothing was changed',
    hint: (d: { alternative: string | undefined }) =>
      d.alternative ? `set validate_only to true in ${d.alternative}` : 'this request has no dry run',
  },
  FOREIGN_HOST: {
    status: 403,
    restCode: 40301,
    kafka: 'CLUSTER_AUTHORIZATION_FAILED',
    retriable: false,
    message: (d: { host: string }) => `unauthenticated requests must use a local host name, not "${d.host}"`,
    hint: () => 'use 127.0.0.1, [::1] or localhost, add the host to rest.advertised.listeners, or authenticate',
  },
  FOREIGN_PAGE: {
    status: 403,
    restCode: 40301,
    kafka: 'CLUSTER_AUTHORIZATION_FAILED',
    retriable: false,
    message: (d: { origin: string }) => `cross-origin changes from ${d.origin} are not allowed`,
    hint: () => 'use the web UI of this node, the CLI, or another non-browser client',
  },
  ACCESS_DENIED: {
    status: 403,
    restCode: 40301,
    kafka: 'CLUSTER_AUTHORIZATION_FAILED',
    retriable: false,
    message: (d: { principal: string; need: Need; remedy?: string | undefined }) =>
      `${d.principal} lacks ${d.need.operation.toUpperCase()} on ${d.need.resource} "${d.need.name}"`,
    hint: (d: { need: Need; remedy?: string | undefined }) =>
      d.remedy ?? `grant it with an ACL on ${d.need.resource} "${d.need.name}"`,
  },
  LOGIN_NEEDED: {
    status: 401,
    restCode: 40101,
    kafka: 'SASL_AUTHENTICATION_FAILED',
    retriable: false,
    message: () => 'authentication is required',
    hint: () => 'send user and password (HTTP Basic), or a client certificate if the listener accepts one',
  },
  LOGIN_REFUSED: {
    status: 401,
    restCode: 40101,
    kafka: 'SASL_AUTHENTICATION_FAILED',
    retriable: false,
    message: (d: { reason: string }) => `authentication failed: ${d.reason}`,
  },
  LOGIN_LIMITED: {
    status: 429,
    restCode: 429,
    kafka: 'SASL_AUTHENTICATION_FAILED',
    retriable: true,
    message: (_: { seconds: number }) =>
      'too many failed or concurrent authentication attempts; the credentials were not checked',
    hint: (d: { seconds: number }) => `try again in ${d.seconds} s`,
  },
  SELECTION_INVALID: {
    status: 400,
    restCode: 40002,
    kafka: 'INVALID_REQUEST',
    retriable: false,
    message: () => 'specify exactly one of mirror_topic_names and mirror_topic_name_pattern',
  },
  TOO_MANY_LISTENERS: {
    status: 429,
    restCode: 429,
    kafka: 'THROTTLING_QUOTA_EXCEEDED',
    retriable: true,
    message: (d: { max: number }) => `too many event stream clients (limit ${d.max})`,
  },
  PLACEMENT_UNKNOWN: {
    status: 503,
    restCode: 50003,
    kafka: 'COORDINATOR_LOAD_IN_PROGRESS',
    retriable: true,
    message: (d: { reason: string }) => `the placement of partitions is unknown: ${d.reason}`,
  },
  NOT_READY: {
    status: 503,
    restCode: 50003,
    kafka: 'COORDINATOR_LOAD_IN_PROGRESS',
    retriable: true,
    message: (d: { reasons: string }) => `this node is not ready for link requests: ${d.reasons}`,
    hint: () => 'try again in a moment',
  },
} satisfies ErrorTable

export const restError = errorFactory(restErrors)

export interface ErrorResponse {
  readonly status: number
  readonly body: {
    readonly error_code: number
    readonly message: string
    readonly hint?: string
    readonly error_name?: string
    readonly loss_code?: string
  }
  readonly retryAfterSeconds: number | undefined
}

interface HttpProblem {
  readonly statusCode?: number
  readonly message?: string
}

/** Any thrown value → status and body. Unexpected ones become 500 without their details. */
export function errorResponse(error: unknown): ErrorResponse {
  if (error instanceof OperationalError) {
    const { status, restCode } = error.row
    return {
      status,
      body: {
        error_code: restCode,
        message: error.message,
        ...(error.hint === undefined ? {} : { hint: error.hint }),
        error_name: error.code,
        ...(error instanceof UnacceptedLoss && { loss_code: error.loss.code }),
      },
      retryAfterSeconds: status === 503 || status === 429 ? 1 : undefined,
    }
  }
  const { statusCode, message } = (error ?? {}) as HttpProblem
  if (statusCode !== undefined && statusCode >= 400 && statusCode < 500)
    return {
      status: statusCode,
      body: { error_code: statusCode, message: message ?? 'bad request' },
      retryAfterSeconds: undefined,
    }
  return {
    status: 500,
    body: { error_code: 500, message: 'internal error; the node logged the details' },
    retryAfterSeconds: undefined,
  }
}
