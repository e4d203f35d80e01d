/** Wires a node in client mode: a Kafka client, the group of nodes, the link engine and REST. It uses no disk. */

import { hostname } from 'node:os'
import { nodeIdOf } from '../../adapters/destination/client/members/assignment.ts'
import { emptyImage } from '../../broker/metadata/metadata-image.ts'
import { systemClock } from '../../core/async/clock.ts'
import { systemRandom } from '../../core/async/random.ts'
import { messageOf } from '../../core/errors.ts'
import type { KafkaClient } from '../../kafka/client/kafka-client.ts'
import type { MetricsSource } from '../../rest/ports.ts'
import { nodeSignatures } from '../calls/node-signatures.ts'
import { deletionMetrics } from '../deletion-metrics.ts'
import { linkEngine } from '../link-engine.ts'
import { nodeMetrics } from '../node-metrics.ts'
import { startRest } from '../rest/rest-server.ts'
import type { RestSettings } from '../rest/rest-settings.ts'
import type { NodeEnvironment, RunningNode } from '../running-node.ts'
import { sourceMetrics } from '../source-metrics.ts'
import type { Startup } from '../startup.ts'
import { clientModeAddresses } from '../tunnel-addresses.ts'
import { awaitDestination } from './await-destination.ts'
import { clientApplication } from './client-application.ts'
import { type ClientNodeSettings, connectToDestination, destinationConnectors } from './destination-client.ts'
import { type ClientLinks, openLinks } from './open-links.ts'

const clock = systemClock
const random = systemRandom

interface Start {
  readonly settings: ClientNodeSettings
  readonly environment: NodeEnvironment
  readonly startup: Startup
  readonly client: KafkaClient
  readonly clusterId: string
}

type Links = ClientLinks & Awaited<ReturnType<typeof linkEngine>> & { readonly sources: MetricsSource }

/** Waits for an unavailable destination, and rejects with any other problem. What was started is in `startup`. */
export async function startClientNode(
  settings: ClientNodeSettings,
  environment: NodeEnvironment,
  startup: Startup,
): Promise<RunningNode> {
  const { logger } = environment
  const shared = { clock, random, logger: logger.child({ component: 'destination' }) }
  const { client, clusterId, links } = await awaitDestination({ ...shared, settings, startup }, async attempt => {
    const connected = await connectToDestination(settings, shared)
    attempt.onStop('destination client', () => connected.client.close())
    return { ...connected, links: await openNodeLinks({ ...connected, settings, environment, startup: attempt }) }
  })
  const { restUrl, health } = await serveRest({ settings, environment, startup, client, clusterId }, links)
  await links.members.start(advertisedUrl(settings.rest, restUrl))
  // Not awaited: the state topic may have no leader for a while, and REST reports that.
  links.engine.start().catch(error => logger.error('the link engine did not start', { error: messageOf(error) }))
  return { clusterId, kafkaAddresses: [], restUrl, health, close: () => startup.stop() }
}

async function openNodeLinks({ settings, environment: { logger }, startup, client }: Start): Promise<Links> {
  const sources = sourceMetrics()
  const links = await openLinks({
    mode: settings.client,
    nodeId: nodeIdOf(identityOf(settings.rest)),
    signatures: await nodeSignatures(settings),
    client,
    startup,
    openEngine: (ports, membership) =>
      linkEngine({
        ...ports,
        settings,
        addresses: clientModeAddresses(membership, client.pool),
        observe: sources.observe,
      }),
    clock,
    random,
    logger,
  })
  return { ...links, sources }
}

async function serveRest(
  { settings, environment, startup, client, clusterId }: Start,
  links: Links,
): Promise<Pick<RunningNode, 'restUrl' | 'health'>> {
  const { logger, version } = environment
  const application = clientApplication(links, {
    client,
    clusterId,
    statusTopic: settings.client.statusTopic,
    version,
    restUrl: () => advertisedUrl(settings.rest, restUrl),
  })
  const deletions = deletionMetrics(links.destination.deletions)
  const metrics = [nodeMetrics(environment), links.sources, ...application.metrics, deletions]
  const restUrl: string = await startRest(
    {
      settings: settings.rest,
      application: { ...application, tunnels: links.tunnels, metrics },
      // A client cannot read SCRAM credentials or dynamic listener configs, so the REST listener has none.
      controller: { image: emptyImage(clusterId), subscribe: async () => {} },
      authorizer: settings.authorizer,
      accessRemedy: 'in client mode, only the principals in super.users may change anything',
      nodeId: links.members.membership.nodeId,
      file: settings.kafka,
      credentials: settings.credentials,
      connectors: () => destinationConnectors(client, settings.credentials),
      tlsReloadMs: settings.tlsReloadMs,
      clock,
      logger,
    },
    startup,
  )
  return { restUrl, health: application.health }
}

/** Distinguishes this node from the others. It survives a restart, unless the port is chosen at random. */
function identityOf({ advertisedUrl: url, endpoint: { host, port } }: RestSettings): string {
  return `${hostname()} ${url ?? `${host}:${port || random()}`}`
}

/** As in Kafka, a node that listens on all interfaces advertises its host name. */
function advertisedUrl({ advertisedUrl: configured, endpoint }: RestSettings, boundUrl: string): string {
  if (configured !== undefined) return configured
  const url = new URL(boundUrl)
  if (endpoint.host === '0.0.0.0' || endpoint.host === '::') url.hostname = hostname()
  return url.origin
}
