/**
 * What is different about the broker of a joined node: clients' requests go on to the controller, consumers to other
 * brokers, and it coordinates nothing. Wired at start.
 */

import type { ControllerRequests } from '../../broker/controller/joined/controller-requests.ts'
import { forwardRequest } from '../../broker/controller/joined/request-forwarding.ts'
import { COORDINATES_NOTHING } from '../../broker/coordinator/runtime/state-definition.ts'
import type { TrueTopicConfigs } from '../../broker/metadata/config-resolution.ts'
import type { BrokerConnections } from '../../broker/replica/broker-connections.ts'
import type { BrokerConfigs, JoinedCluster } from '../../broker/server/joined/joined-cluster.ts'
import { verifyRemotely } from '../../broker/server/joined/remote-transactions.ts'
import { ReplicaRedirect } from '../../broker/server/joined/replica-redirect.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { MetricsSource } from '../../rest/ports.ts'
import { type Coordinators, openCoordinators } from '../coordinators.ts'
import { sampledMetrics } from '../sampled-metrics.ts'
import type { Startup } from '../startup.ts'
import { controllerOfCoordinators } from './coordinator-topics.ts'

/**
 * The questions are for requests of clients alone: those that wait for a controller must not be in the way of the
 * node's own.
 */
export function joinedCluster({
  controllerRequests,
  connections,
  clock,
  trueTopicConfigs,
  brokerConfigs,
}: {
  controllerRequests: ControllerRequests
  connections?: BrokerConnections
  clock: Clock
  trueTopicConfigs: TrueTopicConfigs
  brokerConfigs?: BrokerConfigs
}): {
  readonly cluster: JoinedCluster
  readonly metrics: MetricsSource
} {
  // So that ApiVersions knows the controller before the first request has to be passed on.
  void controllerRequests.reach().catch(() => {})
  const readRedirect = new ReplicaRedirect({ clock })
  let forwarded = 0
  const cluster: JoinedCluster = {
    forward(request) {
      forwarded++
      return forwardRequest(controllerRequests, request)
    },
    controllerVersions: apiKey => controllerRequests.servedVersions(apiKey),
    ...(connections && { verifyTransaction: verification => verifyRemotely(connections, verification) }),
    trueTopicConfigs,
    brokerConfigs,
    readRedirect,
  }
  return { cluster, metrics: clientMetrics(() => ({ ...readRedirect.metrics, forwarded })) }
}

export function clientMetrics(
  metrics: () => { readonly redirected: number; readonly served: number; readonly forwarded: number },
): MetricsSource {
  return sampledMetrics(({ gauge }) => {
    const now = metrics()
    gauge('reads_redirected', 'Consumer fetches of a partition that were redirected to a Kafka broker').set(
      now.redirected,
    )
    gauge('reads_served', 'Consumer fetches of a partition that could not be redirected or ignored the redirect').set(
      now.served,
    )
    gauge('requests_forwarded', 'Client requests forwarded to the controller').set(now.forwarded)
  })
}

/**
 * Coordinators that answer NOT_COORDINATOR: groups and transactions are the business of the brokers that lead their
 * topics, and a partition of those that lands here is moved away at once. They still know which partition a group is
 * in.
 */
export function joinedCoordinators(
  options: Omit<Parameters<typeof openCoordinators>[0], 'brokerId'> & { readonly connections: BrokerConnections },
  startup: Startup,
): Promise<Coordinators> {
  const { connections, ...parts } = options
  const controller = controllerOfCoordinators({ ...parts, connections })
  return openCoordinators({ ...parts, controller, brokerId: COORDINATES_NOTHING }, startup)
}
