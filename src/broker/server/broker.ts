/**
 * The broker: the dispatch table tied to this node's replicas and controller. The composition root gives `handle` and
 * `served` to every listener. The wiring order is: logs, controller, ReplicaSet (subscribed first), Broker, listeners.
 */

import type { Random } from '../../core/async/random.ts'
import { LoggerLevels } from '../../core/logger-levels.ts'
import type { ProduceForwarding } from '../../core/vocabulary/produce-forwarding.ts'
import { FrameBuffers } from '../../kafka/network/frame-buffers.ts'
import type { ServedApis } from '../../kafka/network/headers.ts'
import type { RequestHandler } from '../../kafka/network/request-handler.ts'
import { type Authorizer, allowAll } from '../metadata/authorizer.ts'
import { CloseConnection } from './close-connection.ts'
import { SessionCache } from './fetch-sessions/session-cache.ts'
import { ForwardedProduce } from './forwarding/forwarded-produce.ts'
import type { BrokerContext, BrokerParts, Handler } from './handler.ts'
import { handlers } from './handlers/table.ts'
import type { JoinedCluster } from './joined/joined-cluster.ts'
import { announcedApis, joinedHandlers } from './joined/joined-table.ts'
import { withOldVersions } from './joined/old-versions.ts'
import { ClientQuotas } from './quotas/client-quotas.ts'
import { readHere } from './read-redirect.ts'
import { ShareSessions } from './share-fetch/share-sessions.ts'

/** Memory kept for the answers to come, beside that of answers under way. */
const IDLE_RESPONSE_BYTES_MAX = 32 * 1024 * 1024

export interface BrokerOptions extends BrokerParts {
  /** Absent: everybody may do everything. */
  readonly authorizer?: Authorizer
  /** Absent: this node is a cluster of its own. */
  readonly joined?: JoinedCluster
  /** Absent if no topic is ever forwarded. */
  readonly forwarding?: ProduceForwarding | undefined
  /** Default: loggers of a node that writes no log. */
  readonly loggers?: LoggerLevels
  readonly random: Random
}

export class Broker {
  /** What a listener lets through; requests of other APIs or versions close their connection. */
  readonly served: ServedApis
  readonly quotas: ClientQuotas
  readonly #context: BrokerContext
  readonly #handlers: ReadonlyMap<number, Handler>

  constructor(options: BrokerOptions) {
    const { joined } = options
    const table = joined ? joinedHandlers(handlers) : handlers
    const rows = joined ? withOldVersions(table) : table
    this.served = new Map(rows.map(handler => [handler.key, handler.versions]))
    this.#handlers = new Map(rows.map(handler => [handler.key, handler]))
    const { controller, clock } = options
    this.quotas = new ClientQuotas({ image: () => controller.image, ...options.settings.quotaWindows, clock })
    const logger = options.logger.child({ component: 'broker' })
    this.#context = {
      ...options,
      quotas: this.quotas,
      authorizer: options.authorizer ?? allowAll,
      loggers: options.loggers ?? new LoggerLevels('silent'),
      responseBuffers: new FrameBuffers({ idleBytesMax: IDLE_RESPONSE_BYTES_MAX, clock: options.clock }),
      fetchSessions: new SessionCache({ ...options, slots: options.settings.fetchSessionSlots }),
      shareSessions: new ShareSessions(options.sharePartitions),
      logger,
      apis: () => announcedApis(table, joined, controller.image),
      joined,
      readRedirect: joined?.readRedirect ?? readHere,
      forwardedProduce: new ForwardedProduce(options.forwarding ?? { route: () => undefined }, clock, logger),
    }
  }

  /** Answers one request. Rejects only where closing the connection is the right answer. */
  readonly handle: RequestHandler = async (request, client) => {
    const handler = this.#handlers.get(request.apiKey)
    if (!handler) throw new CloseConnection(`API key ${request.apiKey} is not supported`)
    return await handler.respond(this.#context, request, client)
  }
}
