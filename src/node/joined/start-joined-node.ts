/**
 * Wires a node that joins a Kafka cluster: the cluster's metadata, replicas, broker, link engine and REST, and the
 * membership around them.
 */

import { BrokerSegments } from '../../adapters/destination/joined/broker-segments.ts'
import { fenceConfigs, isLedBehindFence } from '../../adapters/destination/joined/fence-values.ts'
import { JoinedNodePlacement } from '../../adapters/destination/joined/joined-node-placement.ts'
import { joinedView } from '../../adapters/destination/joined/joined-view.ts'
import { linkWriteGate } from '../../adapters/destination/link-write-gate.ts'
import { DirectoryAssignments } from '../../broker/controller/joined/directory-assignments.ts'
import { rivalWatch } from '../../broker/controller/joined/rival-watch.ts'
import { unregisterNode } from '../../broker/controller/joined/unregister-node.ts'
import { inCallingThread } from '../../broker/log/calling-thread.ts'
import { loadMetaProperties } from '../../broker/log/meta-properties.ts'
import { nodeFileSystem } from '../../broker/log/node-file-system.ts'
import { allowAll } from '../../broker/metadata/authorizer.ts'
import { lockstepEndpoint } from '../../broker/metadata/lockstep-nodes.ts'
import { ConfigResourceType } from '../../broker/metadata/metadata-image.ts'
import { ProducerIds } from '../../broker/replica/producer-ids.ts'
import { ByteBudget } from '../../core/async/byte-budget.ts'
import { systemClock } from '../../core/async/clock.ts'
import { systemRandom } from '../../core/async/random.ts'
import { messageOf } from '../../core/errors.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { ProduceForwarding } from '../../core/vocabulary/produce-forwarding.ts'
import { BrokerClient } from '../../kafka/client/broker-client.ts'
import { conditionOf } from '../../link/ports/index.ts'
import { NodeForwarding } from '../calls/node-forwarding.ts'
import { nodeSignatures } from '../calls/node-signatures.ts'
import { withOtherNodesHealth } from '../calls/other-nodes-health.ts'
import { deletionMetrics } from '../deletion-metrics.ts'
import { endAsDuplicate, endAsTooOpen } from '../fatal-errors.ts'
import { makeBroker } from '../node-broker.ts'
import { addressesOf, advertisedEndpoints, openListeners } from '../node-listeners.ts'
import { nodeMetrics } from '../node-metrics.ts'
import { knownClusterId, lockDirectories, makeReplicas, openStore } from '../node-storage.ts'
import { startUpkeep } from '../node-upkeep.ts'
import { openFilesMax } from '../open-file-limit.ts'
import { quotaMetrics } from '../quota-metrics.ts'
import { joinedPlacement } from '../rest/placement-admin.ts'
import { restPorts } from '../rest/rest-ports.ts'
import { startRest } from '../rest/rest-server.ts'
import type { NodeEnvironment, RunningNode } from '../running-node.ts'
import { dynamicBrokerConfigs } from '../security/listeners-security.ts'
import { type NodeSettings, numberOf } from '../settings.ts'
import { SettingsError } from '../settings-error.ts'
import { sourceMetrics } from '../source-metrics.ts'
import type { Startup } from '../startup.ts'
import { monitorDisk, storageMetrics, storageProblems } from '../storage-health.ts'
import { setAsideStrayLogs } from '../stray-logs.ts'
import { brokerAuthorizerProblem, controllerAuthorizerProblem } from './authorizer-check.ts'
import { BrokerDefaults, type BrokerDefaultsOptions } from './broker-defaults.ts'
import { clusterConnections } from './cluster-connections.ts'
import { staleMetadata } from './cluster-faults.ts'
import { controllerOfCoordinators } from './coordinator-topics.ts'
import { checkFirstNodeId } from './first-node-id-check.ts'
import { beginIncarnation, leaveCluster } from './incarnation-lifecycle.ts'
import { prepareInternalTopics } from './internal-topics.ts'
import { joinedCluster, joinedCoordinators } from './joined-broker.ts'
import { joinedGroupAdmin } from './joined-groups.ts'
import { joinedLinks, joinedWriteStatus, topicsOfNodes } from './joined-links.ts'
import { joinedHealth, joinedNodes } from './joined-nodes.ts'
import type { JoinedSettings } from './joined-settings.ts'
import { membershipMetrics } from './membership-metrics.ts'
import { checkNodeKey } from './node-key-check.ts'
import { nodeReleaseProblems } from './node-release-check.ts'
import { type Membership, openMembership } from './open-membership.ts'
import { openPlacement, type Placement } from './open-placement.ts'
import { openTailPeers, tailMetrics } from './open-tails.ts'
import { peerConnectors } from './peer-connectors.ts'
import { rejoinProgress } from './rejoin-progress.ts'

const clock = systemClock
const random = systemRandom

/** What is there from the beginning to the end of the start. */
interface Start {
  readonly settings: NodeSettings & { readonly joined: JoinedSettings }
  readonly environment: NodeEnvironment
  readonly startup: Startup
}

/** Rejects with the first problem; what was started is in `startup`. */
export async function startJoinedNode(
  settings: Start['settings'],
  environment: NodeEnvironment,
  startup: Startup,
): Promise<RunningNode> {
  const entered = await enterCluster({ settings, environment, startup })
  settings.credentials.dynamicConfigs = () => dynamicBrokerConfigs(entered.controller.image, settings.nodeId)
  const brokerConfigs = await followBrokerDefaults({ settings, environment, startup }, entered)
  const cluster = { ...entered, brokerConfigs }
  const start = { settings: { ...settings, kafka: brokerConfigs.properties }, environment, startup }
  const storage = await openReplicas(start, cluster)
  const links = await makeLinks(start, cluster, storage)
  const serving = await serveClients(start, { ...cluster, ...storage, ...links })
  const placement = await watchPlacement(start, { ...cluster, ...links })
  const { restUrl, health } = await serveRest(start, { ...cluster, ...storage, ...links, ...serving, placement })
  await becomeBroker(start, { ...cluster, ...storage, ...serving, restUrl })
  startLinks(start, { ...cluster, ...links })
  const { clusterId } = cluster
  return { clusterId, kafkaAddresses: addressesOf(serving.servers), restUrl, health, close: () => startup.stop() }
}

type Cluster = Awaited<ReturnType<typeof enterCluster>> & { readonly brokerConfigs: BrokerDefaults }
type Storage = Awaited<ReturnType<typeof openReplicas>>
type Links = Awaited<ReturnType<typeof makeLinks>>
type Serving = Awaited<ReturnType<typeof serveClients>>

/** Disk and metadata: nothing is registered yet, and no earlier process with this id leads any more. */
async function enterCluster({ settings, environment, startup }: Start) {
  const { logger } = environment
  const fs = nodeFileSystem({ openFilesMax: openFilesMax() })
  await lockDirectories([settings.dataDirectory], startup)
  const clusterId = await knownClusterId({ settings, fs })
  if (clusterId === undefined) throw new SettingsError(['cluster.id must name the cluster to join'])
  const incarnation = await beginIncarnation({ fs, directory: settings.dataDirectory, logger }, startup)
  if (!incarnation.incarnation.wasRegistered) {
    const known = await loadMetaProperties(fs, settings.dataDirectory)
    await checkFirstNodeId({ settings, clusterId, clock, logger }, known?.directoryId)
  }
  const store = await openStore({ settings, fs, clock, logger }, startup, incarnation.storeClosed)
  const node = { settings, clusterId, directoryId: store.directoryId, incarnation: incarnation.incarnation }
  const membership = await openMembership({ ...node, clock, logger }, startup)
  const { nodeId } = settings
  const outdated = await nodeReleaseProblems(nodeId, membership.controller.image)
  if (outdated.length > 0) throw new SettingsError(outdated)
  await membership.membership.fencePredecessor()
  await membership.controller.subscribe(
    rivalWatch(nodeId, incarnation.incarnation, problem => endAsDuplicate(logger, nodeId, problem)),
  )
  const disk = monitorDisk({ settings, fs, clock, logger }, startup, failed =>
    membership.membership.diskChanged(failed),
  )
  return { fs, store, disk, incarnation, clusterId, ...membership }
}

/** Rejects if the node would be more open than its cluster. A broker that shows this later ends the process. */
async function followBrokerDefaults(
  { settings, environment: { logger }, startup }: Start,
  { controller, controllerRequests }: Pick<Membership, 'controller' | 'controllerRequests'>,
): Promise<BrokerDefaults> {
  const { nodeId, kafka: file, joined } = settings
  const image = () => controller.image
  const connections = await clusterConnections({ nodeId, joined, credentials: settings.credentials, image, clock })
  const verdicts: (string | undefined)[] = []
  let isAdmitted = false
  const inspect: BrokerDefaultsOptions['inspect'] = async broker => {
    const problem = await brokerAuthorizerProblem(file, broker, image())
    if (!isAdmitted) verdicts.push(problem)
    else if (problem !== undefined) endAsTooOpen(logger, problem)
  }
  const defaults = new BrokerDefaults({ own: file, image, connections, inspect, clock, logger })
  startup.onStop('broker defaults', () => {
    defaults.close()
    return connections.close()
  })
  await defaults.start()
  if (verdicts.length === 0) verdicts.push(await controllerAuthorizerProblem(file, controllerRequests))
  const problem = verdicts.find(Boolean)
  if (problem !== undefined) throw new SettingsError([problem])
  isAdmitted = true
  return defaults
}

/** The partitions of this node, and the way to the brokers that lead or follow them. */
async function openReplicas({ settings, environment, startup }: Start, cluster: Cluster) {
  const { fs, store, disk, controller, membership } = cluster
  const { logger } = environment
  const { nodeId, kafka: file, joined } = settings
  const connections = await clusterConnections({
    nodeId,
    joined,
    credentials: settings.credentials,
    image: () => controller.image,
    clock,
  })
  startup.onStop('connections to other brokers', () => connections.close())
  const brokerEpoch = () => membership.brokerEpoch
  const resign = () => membership.resign()
  const brokerFile = (): ReadonlyMap<string, string> => {
    const defaults = cluster.brokerConfigs.defaults(ConfigResourceType.TOPIC)
    return 'file' in defaults ? defaults.file : file
  }
  const client = new BrokerClient(connections)
  const segments = new BrokerSegments({ controller, client, brokerFile, clock, logger })
  const alterPartition = controller.alterPartition.bind(controller)
  const tails = await openTailPeers(settings, { image: () => controller.image, clock }, startup)
  const peers = { connections, alterPartition, brokerEpoch, resign, segments, tails }
  const replicas = await makeReplicas({ settings, fs, store, disk, peers, clock, logger }, startup)
  await inCallingThread(fs, async () => {
    await setAsideStrayLogs(store, controller.image, { hostedBy: nodeId, logger })
    await controller.subscribe(replicas)
  })
  const { directoryId } = store
  const { controllerRequests } = cluster
  const directories = new DirectoryAssignments({
    brokerId: nodeId,
    directoryId,
    brokerEpoch,
    controllerRequests,
    clock,
    logger,
  })
  startup.onStop('directory assignments', () => directories.close())
  await controller.subscribe(directories)
  directories.start()
  return { replicas, directories, connections, producerIds: new ProducerIds(controller) }
}

/** The link engine, which does not run yet, what it says about topics, and the coordinators. */
async function makeLinks({ settings, environment, startup }: Start, cluster: Cluster, storage: Storage) {
  const { logger } = environment
  const { controller, observer, membership } = cluster
  const { kafka: file } = settings
  const { replicas, producerIds, connections } = storage
  const statusOf = joinedWriteStatus({
    engine: { writeStatus: (topicId, topic) => engine.writeStatus(topicId, topic) },
    controller,
  })
  const writeGate = linkWriteGate(statusOf, {
    producedTo: topicsOfNodes,
    overriddenConfigs: new Set(fenceConfigs.keys()),
  })
  const parts = { controller, replicas, producerIds, writeGate, file, clock, random, logger }
  const coordinators = await joinedCoordinators({ ...parts, connections }, startup)
  const hasAuthorizer = settings.authorizer !== allowAll
  const sources = sourceMetrics()
  const { ofRequests, ofProposals: proposalSignatures } = await nodeSignatures(settings)
  const { nodeId } = settings
  const forwarding = new NodeForwarding({
    nodeId,
    signatures: ofRequests,
    cluster: joinedView(() => controller.image),
    clock,
  })
  const ofNodes = { forwarding, proposalSignatures }
  const fixture = { observe: sources.observe, clock, random, logger }
  const heartbeatIntervalMs = numberOf(settings, 'broker.heartbeat.interval.ms')
  const staleReason = () => staleMetadata({ nodeId, observer, membership, heartbeatIntervalMs })
  const resign = () => membership.resign()
  const ofLinks = { ...storage, ...ofNodes, ...fixture, settings, controller, statusOf, staleReason, resign }
  const { engine, ...links } = await joinedLinks(ofLinks, startup)
  return { engine, ...links, forwarding, sources, coordinators, statusOf, writeGate, hasAuthorizer }
}

/** Broker and listeners. */
async function serveClients({ settings, environment, startup }: Start, of: Cluster & Storage & Links) {
  const { logger } = environment
  const { controller, replicas, producerIds, writeGate, coordinators, engine } = of
  const responseBudget = new ByteBudget(settings.responseBytesMax)
  const { cluster: joined, metrics } = joinedCluster({
    ...{ controllerRequests: of.controllerRequests, clock },
    connections: of.connections,
    brokerConfigs: of.brokerConfigs,
    trueTopicConfigs: topicId => engine.fences.trueConfigs(topicId),
  })
  const parts = { controller, replicas, producerIds, writeGate, coordinators, responseBudget, joined }
  const forwarding: ProduceForwarding = {
    route: topicId => engine.forwarding.route(topicId),
    keyInRetryWindow: topicId => engine.forwarding.keyInRetryWindow(topicId),
    leaders: {
      isCutOff: () => conditionOf(of.destination, 'STALE_METADATA') !== undefined,
      isLedBehindFence: (topicId, partition) => isLedBehindFence(controller.image, topicId as Uuid, partition),
    },
  }
  const broker = makeBroker({ ...parts, forwarding, settings, environment, clock, random })
  const servers = await openListeners({ settings, controller, broker, responseBudget, clock, logger }, startup)
  startup.onStop('delayed fetches', () => replicas.stopWaiting())
  startup.onStop('link engine', () => engine.stop())
  const cleaner = startUpkeep({ settings, controller, replicas, engine, clock, logger }, startup)
  return { servers, cleaner, quotas: broker.quotas, clientMetrics: metrics }
}

/** What keeps mirrors on Lockstep nodes, and everything else off them. */
async function watchPlacement({ settings, environment, startup }: Start, of: Cluster & Links) {
  const { logger } = environment
  const { controller, statusOf, engine } = of
  const leadingProblem = (topicId: Uuid, partition: number) => {
    const topic = controller.image.topics.get(topicId)?.name ?? ''
    // Who does not lead the state of the links never gets to know it.
    if (topic.startsWith('__lockstep_')) return undefined
    switch (engine.fences.leadershipOf(topicId, { topic, partition }).kind) {
      case 'unknown':
        return 'the mirror state is not loaded yet'
      case 'ordinary':
        return 'its link is converting it to or from a mirror'
      case 'mirror':
        return undefined
    }
  }
  const parts = {
    nodeId: settings.nodeId,
    file: settings.kafka,
    controller,
    statusOf,
    outdatedState: of.outdatedState,
    leadingProblem,
    isMirroring: (topicId: Uuid) => engine.fences.isMirroring(topicId),
    keepsLeaders: () => engine.balancer.linkBlocker() !== undefined,
    isInRetryWindow: (topicId: Uuid) => engine.forwarding.keyInRetryWindow(topicId) !== undefined,
    clock,
    random,
    logger,
  }
  return await openPlacement(parts, startup)
}

async function serveRest(
  { settings, environment, startup }: Start,
  of: Cluster & Storage & Links & Serving & { readonly placement: Placement },
) {
  const { logger, version } = environment
  const { nodeId, kafka: file } = settings
  const { controller, replicas, writeGate, engine, coordinators, hasAuthorizer, observer, membership } = of
  const { advertisedUrl } = settings.rest
  const faults = () => storageProblems(of)
  const rejoining = rejoinProgress(nodeId, replicas, clock)
  const heartbeatIntervalMs = numberOf(settings, 'broker.heartbeat.interval.ms')
  const limitProblem = () => replicas.tails?.limit.problem
  const ofReplicas = { faults, rejoining, limitProblem }
  const health = joinedHealth({ nodeId, observer, membership, heartbeatIntervalMs, engine, ...ofReplicas })
  const groups = joinedGroupAdmin(() => controller.image, { brokers: of.connections, clock, random })
  const probeNodes = (options?: { readonly checksCredentials: boolean }) => {
    const own = { notReady: health.notReadyReasons(), faults: health.faults() }
    const nodes = joinedNodes({ nodeId, version, image: controller.image, engine, ...own })
    return withOtherNodesHealth(nodes, nodeId, of.forwarding, options)
  }
  engine.balancer.use(new JoinedNodePlacement({ controller, probeNodes }))
  const plain = restPorts({
    trueTopicConfigs: topicId => engine.fences.trueConfigs(topicId),
    brokerConfigs: of.brokerConfigs,
    placement: joinedPlacement({
      controller,
      ...of.placement,
      staleReason: () => conditionOf(of.destination, 'STALE_METADATA'),
    }),
    ...{ brokerId: nodeId, file, controller, writeGate, groups, hasAuthorizer, version, advertisedUrl },
    health,
    unregister: node => unregisterNode(controller, node),
    nodes: probeNodes,
  })
  const ofBroker = [coordinators.metrics, quotaMetrics(of.quotas), of.placement.metrics, of.clientMetrics]
  const ofMembership = membershipMetrics({ nodeId, observer, membership })
  const metrics = [
    nodeMetrics(environment),
    of.sources,
    ...of.cleaner.metrics,
    ...ofBroker,
    ofMembership,
    storageMetrics(of),
    deletionMetrics(replicas.deletions),
    tailMetrics(replicas, settings),
  ]
  const { forwarding, nodeCalls, tunnels } = of
  const application = { ...plain, engine, metrics, forwarding, nodeCalls, tunnels }
  const connectors = await peerConnectors(settings, {
    connections: of.connections,
    image: () => controller.image,
    clock,
  })
  const restOptions = { ...settings, connectors, settings: settings.rest, application, controller, file, clock, logger }
  const restUrl = await startRest(restOptions, startup)
  plain.listensAt(restUrl)
  return { restUrl, health }
}

/** Not awaited: the state of the links may have no leader for a while, and REST tells so. */
function startLinks({ settings, environment: { logger } }: Start, { engine, controller }: Links & Cluster) {
  engine.start().catch(error => logger.error('the link engine did not start', { error: messageOf(error) }))
  void checkNodeKey(settings, controller.image).then(({ problem, warning }) => {
    if (problem !== undefined) logger.error('this node is incompatible with the other nodes', { problem })
    if (warning !== undefined) logger.warn('this node may be incompatible with the other nodes', { warning })
  })
}

/** Registers, and begins to serve. */
async function becomeBroker(
  { settings, environment, startup }: Start,
  of: Cluster & Storage & Serving & { readonly restUrl: string },
) {
  const { controller, connections, membership, incarnation, servers, restUrl } = of
  const { logger } = environment
  const ofCoordinators = controllerOfCoordinators({ controller, connections, logger })
  await prepareInternalTopics({ controller: ofCoordinators, clock, logger })
  // The last of all subscribers: what heartbeats say was followed, everybody has followed.
  await controller.subscribe(membership.subscriber)
  const rest = lockstepEndpoint(settings.rest.advertisedUrl ?? restUrl)
  await membership.join([...advertisedEndpoints(settings, servers), rest])
  incarnation.hasStarted()
  startup.onStop('leaving the cluster', () => leaveCluster({ membership, incarnation, clock, logger }))
  await of.directories.flush()
  // Not awaited: a cluster without a controller lets nobody serve, and REST tells why.
  void membership.serve().catch(() => {})
}
