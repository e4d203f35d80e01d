/**
 * Everything of a joined node that talks to the controllers: observer, membership with its heartbeats, commands; made
 * at start.
 */

import { ActiveController } from '../../broker/controller/joined/active-controller.ts'
import type { BrokerIncarnation } from '../../broker/controller/joined/broker-incarnation.ts'
import { ClusterMembership } from '../../broker/controller/joined/cluster-membership.ts'
import { ControllerRequests } from '../../broker/controller/joined/controller-requests.ts'
import { CordonLift } from '../../broker/controller/joined/cordon-lift.ts'
import { HeartbeatThread } from '../../broker/controller/joined/heartbeat-thread.ts'
import { JoinedController } from '../../broker/controller/joined/joined-controller.ts'
import { MetadataObserver } from '../../broker/controller/joined/metadata-observer.ts'
import { quorumConnections } from '../../broker/controller/joined/quorum-connection.ts'
import { Backoff } from '../../core/async/backoff.ts'
import type { Clock } from '../../core/async/clock.ts'
import { systemRandom } from '../../core/async/random.ts'
import { retryUntil } from '../../core/async/time-limit.ts'
import { messageOf, OperationalError } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import { type NodeSettings, numberOf } from '../settings.ts'
import type { Startup } from '../startup.ts'
import type { JoinedSettings } from './joined-settings.ts'

export interface JoiningNode {
  readonly settings: NodeSettings & { readonly joined: JoinedSettings }
  readonly clusterId: string
  readonly directoryId: Uuid
  readonly incarnation: BrokerIncarnation
  readonly clock: Clock
  readonly logger: Logger
}

export interface Membership {
  readonly observer: MetadataObserver
  readonly controller: JoinedController
  readonly membership: ClusterMembership
  /**
   * A client of the controllers for what the Controller port does not have, such as requests of clients in an Envelope.
   */
  readonly controllerRequests: ControllerRequests
}

/** Once a heartbeat failed, several more fit into a session of 9 s. */
const HUNG_MS = 3000
/** For all attempts at a command together. */
const COMMAND_MS = 60_000

/**
 * Resolves when the metadata has been read; nothing is registered yet. Rejects with what stands in the way, for example
 * OTHER_CLUSTER.
 */
export async function openMembership(node: JoiningNode, startup: Startup): Promise<Membership> {
  const { settings, clusterId, directoryId, incarnation, clock, logger } = node
  const { nodeId, joined } = settings
  const { addresses, requestTimeoutMs: timeoutMs } = joined
  const { clientId, security, backoff, startMs, newRequests, reach, observing } = await quorumClients(node)
  const controllerRequests = newRequests()
  startup.onStop('controller requests', () => controllerRequests.close())
  await reach(controllerRequests)
  const setting = {
    ...{ clientId, addresses, security, clusterId, nodeId, directoryId, timeoutMs },
    intervalMs: numberOf(settings, 'broker.heartbeat.interval.ms'),
    hungMs: HUNG_MS,
  }
  const observer = new MetadataObserver({ ...observing(), nodeId, directoryId, onFailure: () => membership.fence() })
  const membershipLogger = logger.child({ component: 'membership' })
  const membership = new ClusterMembership({
    observer,
    controllerRequests: newRequests(),
    incarnation,
    node: { nodeId, clusterId, directoryId, rack: settings.rack },
    heartbeats: report => new HeartbeatThread({ setting, clock, logger: membershipLogger, report }),
    backoff: backoff(),
    registerMs: startMs,
    clock,
    logger: membershipLogger,
  })
  const broker = () => ({ id: nodeId, epoch: membership.brokerEpoch })
  const commands = newRequests()
  const cordonLift = new CordonLift({
    brokerId: nodeId,
    clock,
    observer,
    controllerRequests: commands,
    beatSoon: () => membership.beatSoon(),
  })
  const controller = new JoinedController({
    observer,
    controllerRequests: commands,
    mutationRequests: newRequests(),
    cordonLift,
    broker,
  })
  startup.onStop('controller client', () => controller.close())
  startup.onStop('membership', () => membership.close())
  await observer.reached()
  const stopping = new AbortController()
  startup.onStop('cordon restore', () => stopping.abort())
  void cordonLift.keepDeadNodesCordoned(stopping.signal)
  return { observer, controller, membership, controllerRequests }
}

/** Makes clients of the controllers from the node's settings. */
export async function quorumClients(node: Pick<JoiningNode, 'settings' | 'clusterId' | 'clock' | 'logger'>) {
  const { settings, clusterId, clock, logger } = node
  const { joined, nodeId, credentials } = settings
  const { addresses, requestTimeoutMs: timeoutMs } = joined
  const security = await credentials.ofPeer('controllers')
  const clientId = `lockstep-${nodeId}`
  const open = quorumConnections({ clientId, security, clock, timeoutMs })
  const backoff = () => new Backoff({ initialMs: 50, maxMs: 1000, random: systemRandom })
  const active = () => new ActiveController({ addresses, clusterId: () => clusterId, open, timeoutMs })
  const startMs = numberOf(settings, 'initial.broker.registration.timeout.ms')
  return {
    clientId,
    security,
    backoff,
    startMs,
    newRequests: () => new ControllerRequests({ active: active(), clock, backoff, giveUpMs: COMMAND_MS, timeoutMs }),
    reach: (requests: ControllerRequests) =>
      reachController(requests, { clock, logger, giveUpMs: startMs, backoff: backoff() }),
    observing: () => ({
      active: active(),
      clusterId,
      timeoutMs,
      backoff: backoff(),
      clock,
      logger: logger.child({ component: 'metadata' }),
    }),
  }
}

/** Tells at once what will not pass by itself, such as a wrong cluster id; waits for what may. */
async function reachController(
  controllerRequests: ControllerRequests,
  of: { readonly clock: Clock; readonly logger: Logger; readonly giveUpMs: number; readonly backoff: Backoff },
): Promise<void> {
  const { clock, logger, giveUpMs, backoff } = of
  const when = (error: unknown): boolean => error instanceof OperationalError && error.retriable
  const onRetry = (error: unknown): void =>
    logger.warn('waiting for the controllers of the cluster', { reason: messageOf(error) })
  const untilMs = clock.monotonicMs() + giveUpMs
  await retryUntil({ clock, untilMs, delay: backoff, when, onRetry }, () => controllerRequests.reach())
}
