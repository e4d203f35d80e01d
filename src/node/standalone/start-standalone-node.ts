/** Wires a node that is a cluster of its own: log, local controller, replicas, broker, link engine and REST. */

import { linkWriteGate } from '../../adapters/destination/link-write-gate.ts'
import { LocalDestination } from '../../adapters/destination/local-destination.ts'
import { StateTopic } from '../../adapters/destination/state-topic.ts'
import { LocalController } from '../../broker/controller/local/local-controller.ts'
import { abortOpenTransactions } from '../../broker/coordinator/transactions/abort-open.ts'
import { systemDirectCalls } from '../../broker/log/direct-writer.ts'
import type { LogStore } from '../../broker/log/log-store.ts'
import { nodeFileSystem } from '../../broker/log/node-file-system.ts'
import { allowAll } from '../../broker/metadata/authorizer.ts'
import type { Controller } from '../../broker/metadata/controller-port.ts'
import { ProducerIds } from '../../broker/replica/producer-ids.ts'
import { ByteBudget } from '../../core/async/byte-budget.ts'
import { systemClock } from '../../core/async/clock.ts'
import { systemRandom } from '../../core/async/random.ts'
import type { Engine } from '../../link/index.ts'
import { statusTopicName } from '../../link/index.ts'
import { openCoordinators } from '../coordinators.ts'
import { deletionMetrics } from '../deletion-metrics.ts'
import { linkEngine } from '../link-engine.ts'
import { makeBroker } from '../node-broker.ts'
import { addressesOf, advertisedEndpoint, advertisedEndpoints, openListeners } from '../node-listeners.ts'
import { nodeMetrics } from '../node-metrics.ts'
import { lockDirectories, makeReplicas, openStore, type StorageOptions } from '../node-storage.ts'
import { startUpkeep } from '../node-upkeep.ts'
import { openFilesMax } from '../open-file-limit.ts'
import { quotaMetrics } from '../quota-metrics.ts'
import { localGroupAdmin } from '../rest/group-admin.ts'
import { standaloneNode, statusReasons } from '../rest/local-node.ts'
import { standalonePlacement } from '../rest/placement-admin.ts'
import { type RestPortsOptions, restPorts } from '../rest/rest-ports.ts'
import { startRest } from '../rest/rest-server.ts'
import type { NodeEnvironment, RunningNode } from '../running-node.ts'
import { firstUserRecords } from '../security/first-users.ts'
import { type NodeSettings, numberOf } from '../settings.ts'
import { sourceMetrics } from '../source-metrics.ts'
import type { Startup } from '../startup.ts'
import { monitorDisk, storageMetrics, storageProblems } from '../storage-health.ts'
import { setAsideStrayLogs } from '../stray-logs.ts'
import { brokerAddresses } from '../tunnel-addresses.ts'

const clock = systemClock
const random = systemRandom

/** Rejects with the first problem; what was started is in `startup`. */
export async function startStandaloneNode(
  settings: NodeSettings,
  environment: NodeEnvironment,
  startup: Startup,
): Promise<RunningNode> {
  const { logger, version } = environment
  const { nodeId, kafka: file } = settings
  const fs = nodeFileSystem({
    openFilesMax: openFilesMax(),
    directCalls: settings.directIo ? systemDirectCalls : undefined,
  })
  fs.blocking = true
  await lockDirectories([settings.dataDirectory, settings.metadataDirectory], startup)
  const store = await openStore({ settings, fs, clock, logger }, startup)
  const controller = await openController({ settings, store, fs, clock, logger }, startup)
  await setAsideStrayLogs(store, controller.image, { logger })
  const disk = monitorDisk({ settings, fs, clock, logger }, startup)
  const replicas = await makeReplicas({ settings, fs, store, disk, clock, logger }, startup)
  await controller.subscribe(replicas)
  fs.blocking = false
  const producerIds = new ProducerIds(controller)
  const groupOffsetRetentionMs = (): number => numberOf(settings, 'offsets.retention.minutes') * 60_000
  const hasAuthorizer = settings.authorizer !== allowAll
  const abortTransactions = (topic: string) => abortOpenTransactions(coordinators.transactions, topic)
  const more = { groups: () => coordinators.groups, abortTransactions, groupOffsetRetentionMs, hasAuthorizer }
  const destination = new LocalDestination({ brokerId: nodeId, file, controller, replicas, producerIds, ...more })
  const ofSources = sourceMetrics()
  const { observe } = ofSources
  const topic = { controller, replicas, clock }
  const stateLog = new StateTopic(topic)
  const statusLog = new StateTopic({ ...topic, topic: statusTopicName })
  const { engine, tunnels } = await linkEngine({
    settings,
    addresses: brokerAddresses(controller, { listen: settings.listeners.listen, hasOtherNodes: false }),
    stateLog,
    statusLog,
    destination,
    observe,
    clock,
    random,
    logger,
  })
  const writeGate = linkWriteGate((topicId, topic) => engine.writeStatus(topicId, topic))
  const responseBudget = new ByteBudget(settings.responseBytesMax)
  const cluster = { controller, replicas, producerIds, writeGate, clock, random }
  const coordinators = await openCoordinators({ ...cluster, brokerId: nodeId, file, logger }, startup)
  const broker = makeBroker({
    ...cluster,
    settings,
    environment,
    coordinators,
    responseBudget,
    forwarding: engine.forwarding,
  })
  await controller.subscribe(destination)
  const servers = await openListeners({ settings, controller, broker, responseBudget, clock, logger }, startup)
  // Before the listeners: members that wait for their group are answered, or each would hold its connection open.
  startup.onStop('waiting group members', () => coordinators.groups.close())
  startup.onStop('delayed fetches', () => replicas.stopWaiting())
  await controller.changeListeners(advertisedEndpoints(settings, servers))
  startup.onStop('link engine', () => engine.stop())
  await engine.start()
  const cleaner = startUpkeep({ settings, controller, replicas, engine, clock, logger }, startup)
  const groups = localGroupAdmin({ brokerId: nodeId, groups: coordinators.groups, replicas, controller })
  const { advertisedUrl } = settings.rest
  const plain = restPorts({
    placement: standalonePlacement,
    ...{ brokerId: nodeId, file, controller, writeGate, groups, hasAuthorizer, version, advertisedUrl },
    ...nodeOf({
      nodeId,
      controller,
      engine,
      version,
      faults: () => [...storageProblems({ disk, replicas }), ...engine.faults()],
    }),
  })
  const metrics = [
    nodeMetrics(environment),
    ofSources,
    ...cleaner.metrics,
    coordinators.metrics,
    coordinators.shareMetrics,
    quotaMetrics(broker.quotas),
    storageMetrics({ disk, replicas }),
    deletionMetrics(replicas.deletions),
  ]
  const application = { ...plain, engine, tunnels, metrics }
  const restOptions = { ...settings, settings: settings.rest, application, controller, file, clock, logger }
  const restUrl = await startRest(restOptions, startup)
  plain.listensAt(restUrl)
  return {
    clusterId: store.meta.clusterId,
    kafkaAddresses: addressesOf(servers),
    restUrl,
    health: application.health,
    close: () => startup.stop(),
  }
}

/** Ready when the links are; alone in its cluster. */
function nodeOf(of: {
  readonly nodeId: number
  readonly controller: Pick<Controller, 'image'>
  readonly engine: Engine
  readonly version: string
  readonly faults: () => string[]
}): Pick<RestPortsOptions, 'health' | 'nodes' | 'unregister'> {
  const notReadyReasons = () => [
    ...of.faults(),
    ...(of.engine.ready ? statusReasons(of.engine) : ['the link state is being replayed']),
  ]
  return {
    health: { notReadyReasons },
    unregister: () => Promise.reject(new Error('a standalone node has no other nodes')),
    nodes: ({ restUrl }) => [
      standaloneNode({ ...of, image: of.controller.image, restUrl, notReady: notReadyReasons(), faults: of.faults() }),
    ],
  }
}

async function openController(
  { settings, store, fs, logger }: StorageOptions & { readonly store: LogStore },
  startup: Startup,
): Promise<LocalController> {
  const controller = await LocalController.open({
    directory: settings.metadataDirectory,
    clusterId: store.meta.clusterId,
    nodeId: settings.nodeId,
    directoryId: store.directoryId,
    listeners: settings.listeners.listen.map(endpoint => advertisedEndpoint(settings, endpoint)),
    rack: settings.rack,
    serverProperties: settings.kafka,
    firstRecords: await firstUserRecords(settings.firstUsers),
    fs,
    clock,
    logger,
  })
  startup.onStop('controller', () => controller.close())
  return controller
}
