/** What every route receives, and the admission of a request: right cluster, allowed, ready. */
import type { TypeBoxTypeProvider } from '@fastify/type-provider-typebox'
import type {
  FastifyBaseLogger,
  FastifyInstance,
  FastifyRequest,
  RawReplyDefaultExpression,
  RawRequestDefaultExpression,
  RawServerDefault,
} from 'fastify'
import type { Clock } from '../core/async/clock.ts'
import type { Logger } from '../core/logger.ts'
import type { LinkEngine } from '../link/api/engine-api.ts'
import { clientOf } from './authentication.ts'
import type { AclAdmin, ClusterAdmin, GroupAdmin, NodeList } from './cluster-ports.ts'
import { restError } from './errors.ts'
import type { PlacementAdmin } from './placement-ports.ts'
import {
  type AccessCheck,
  type Authenticator,
  type Forwarding,
  type Health,
  type MetricsSource,
  type Need,
  type NodeCallHandler,
  noAuthentication,
  type TunnelEndpoint,
  type UiFiles,
} from './ports.ts'

/** The application as routes see it: schemas give the types. */
export type RestApp = FastifyInstance<
  RawServerDefault,
  RawRequestDefaultExpression,
  RawReplyDefaultExpression,
  FastifyBaseLogger,
  TypeBoxTypeProvider
>

/** Everything that routes may use. */
export interface RestContext {
  readonly engine: LinkEngine
  readonly cluster: ClusterAdmin
  readonly groups: GroupAdmin
  readonly acls: AclAdmin
  readonly nodes: NodeList
  readonly placement: PlacementAdmin
  readonly authenticator: Authenticator
  /** Where there may be other nodes. */
  readonly forwarding?: Forwarding
  /** What those may ask of this one. */
  readonly nodeCalls?: NodeCallHandler
  /** The INBOUND links by name. */
  readonly tunnels?: ReadonlyMap<string, TunnelEndpoint>
  readonly access: AccessCheck
  readonly health: Health
  /** This node's own. `check` tries them on new connections. */
  readonly credentials?: {
    readonly nodeId: number
    error(): string | undefined
    warning(): string | undefined
    check(): Promise<void>
  }
  readonly metrics: readonly MetricsSource[]
  /** The operator's page; undefined = it was not built. */
  readonly ui: UiFiles | undefined
  /** `rest.hide.deleted.mirrors` */
  readonly hideDeletedMirrors?: boolean | undefined
  /** What a mirror keeps of its source, if that is less than every batch. A new link reports it. */
  readonly guarantee?: string
  readonly version: string
  readonly clock: Clock
  readonly logger: Logger
}

const admitted = new WeakSet<FastifyRequest>()

/** Has the route of this request asked whether the sender may? */
export const wasAdmitted = (request: FastifyRequest): boolean => admitted.has(request)

/** Checks the cluster id of the path and the caller's rights; returns the base URL of the cluster's resources. */
export function admit(context: RestContext, request: FastifyRequest, needs: readonly Need[]): string {
  const { cluster_id: requested } = request.params as { cluster_id?: string }
  const own = context.cluster.clusterId
  if (requested !== undefined && requested !== own) throw restError('UNKNOWN_CLUSTER', { requested, own })
  requireAccess(context, request, needs)
  admitted.add(request)
  return `${request.protocol}://${request.host}/kafka/v3/clusters/${own}`
}

/** Throws ACCESS_DENIED, or LOGIN_NEEDED where a login might help. */
export function requireAccess(context: RestContext, request: FastifyRequest, needs: readonly Need[]): void {
  const client = clientOf(request)
  const need = context.access.firstDenied(client, needs)
  if (!need) return
  const { principal, loggedIn } = client
  if (!loggedIn && context.authenticator !== noAuthentication) throw restError('LOGIN_NEEDED', {})
  throw restError('ACCESS_DENIED', {
    principal: `${principal.type}:${principal.name}`,
    need,
    remedy: context.access.remedy,
  })
}

/** Asked again while an answer goes on. */
export const isAllowed = (context: RestContext, request: FastifyRequest, needs: readonly Need[]): boolean =>
  context.access.firstDenied(clientOf(request), needs) === undefined

/** Throws NOT_READY until the engine has replayed its state. */
export function requireReady({ engine, health, credentials }: RestContext): void {
  if (engine.ready) return
  // Refused credentials can be behind any reason. The check makes them known to the client's next attempt.
  void credentials?.check()
  const reasons = [health.notReadyReasons().join('; ') || engine.whyNotReady, credentials?.error() ?? []]
  throw restError('NOT_READY', { reasons: reasons.flat().join('; ') })
}

/** Admits a request that needs the link engine. Permissions are checked first, because NOT_READY names its reasons. */
export function admitWhenReady(context: RestContext, request: FastifyRequest, needs: readonly Need[]): string {
  const base = admit(context, request, needs)
  requireReady(context)
  return base
}
