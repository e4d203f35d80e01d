/**
 * Opens what a node keeps on disk: its directories, locked, and the logs of its partitions; both kinds of node begin
 * with it.
 */

import { stateTopicName } from '../adapters/destination/state-topic.ts'
import { formatCheckpoint, parseCheckpoint } from '../broker/log/checkpoint-file.ts'
import type { DiskMonitor } from '../broker/log/disk-monitor.ts'
import { loadText, saveFile } from '../broker/log/file-system.ts'
import { LogStore } from '../broker/log/log-store.ts'
import { loadMetaProperties } from '../broker/log/meta-properties.ts'
import type { NodeFileSystem } from '../broker/log/node-file-system.ts'
import { CLUSTER_METADATA_TOPIC } from '../broker/metadata/topic-names.ts'
import type { HeldTopicsFile } from '../broker/replica/held-topics.ts'
import type { ExportFiles, HiddenExport } from '../broker/replica/hidden-exports.ts'
import { exportContents } from '../broker/replica/hidden-exports.ts'
import type { ReplicaPeers } from '../broker/replica/replica-peers.ts'
import { ReplicaSet } from '../broker/replica/replica-set.ts'
import { SEGMENT_SHARE } from '../broker/replica/tail/local-limit.ts'
import type { Clock } from '../core/async/clock.ts'
import type { Logger } from '../core/logger.ts'
import { randomUuid, type Uuid } from '../core/uuid.ts'
import { lockDirectory } from './directory-lock.ts'
import type { NodeSettings } from './settings.ts'
import { SettingsError } from './settings-error.ts'
import type { Startup } from './startup.ts'
import { exportDirectoryOf, tailExports } from './tail-exports.ts'

/** Of the file system and the settings of a node. */
export interface StorageOptions {
  readonly settings: NodeSettings
  readonly fs: NodeFileSystem
  readonly clock: Clock
  readonly logger: Logger
}

/** Nobody else may use the directories until the node has stopped. */
export async function lockDirectories(directories: Iterable<string>, startup: Startup): Promise<void> {
  for (const directory of new Set(directories)) {
    const unlock = await lockDirectory(directory)
    startup.onStop(`lock of ${directory}`, unlock)
  }
}

/** The id of the settings, or of the data directory; undefined if there is none yet. */
export async function knownClusterId({
  settings,
  fs,
}: Pick<StorageOptions, 'settings' | 'fs'>): Promise<Uuid | undefined> {
  const known = await loadMetaProperties(fs, settings.dataDirectory)
  return settings.clusterId ?? (known?.clusterId as Uuid | undefined)
}

/** `closed` is told whether every log was flushed and closed. */
export async function openStore(
  { settings, fs, clock, logger }: StorageOptions,
  startup: Startup,
  closed: (outcome: { readonly clean: boolean }) => void = () => {},
): Promise<LogStore> {
  const clusterId = (await knownClusterId({ settings, fs })) ?? randomUuid()
  const { localBytesMax } = settings
  const store = await LogStore.open({
    directory: settings.dataDirectory,
    identity: { clusterId, nodeId: settings.nodeId },
    foreignTopics: [CLUSTER_METADATA_TOPIC],
    tails: localBytesMax === undefined ? undefined : { segmentBytesMax: Math.ceil(localBytesMax * SEGMENT_SHARE) },
    clock,
    logger,
    fs,
  })
  startup.onStop('log store', async () => closed(await store.close()))
  return store
}

/** To be subscribed to the controller before everything else. `peers` of a joined node. */
export async function makeReplicas(
  {
    settings,
    fs,
    store,
    disk,
    peers,
    clock,
    logger,
  }: StorageOptions & {
    readonly store: LogStore
    readonly disk: DiskMonitor
    readonly peers?: ReplicaPeers
  },
  startup: Startup,
): Promise<ReplicaSet> {
  const replicas = new ReplicaSet({
    brokerId: settings.nodeId,
    logs: store,
    heldTopics: await openHeldTopics(fs, `${settings.dataDirectory}/lockstep-held-topics`),
    exportFiles: await openExportFiles(fs, settings),
    file: settings.kafka,
    refusesDamage: topic => topic === stateTopicName,
    storageFailed: error => disk.report(error),
    ...(peers ? { peers } : {}),
    clock,
    logger,
  })
  startup.onStop('replicas', () => replicas.close())
  return replicas
}

async function openHeldTopics(fs: NodeFileSystem, path: string): Promise<HeldTopicsFile> {
  const lines = parseCheckpoint((await loadText(fs, path)) ?? formatCheckpoint([]), 1)
  if (!lines)
    throw new SettingsError([
      `${path} is damaged. Delete it and start the node. Its consistency sets then lose their cuts for a few seconds`,
    ])
  return { topicIds: lines.flat(), save: topicIds => saveFile(fs, path, formatCheckpoint(topicIds)) }
}

/** If the list is damaged, its exports are never deleted. */
export async function openExportFiles(
  fs: NodeFileSystem,
  settings: Pick<NodeSettings, 'dataDirectory' | 'exportDirectory'>,
): Promise<ExportFiles> {
  const { dataDirectory, exportDirectory } = settings
  const path = `${dataDirectory}/lockstep-hidden-exports`
  const text = (await loadText(fs, path)) ?? ''
  // Release 0.5.0 did not store the content.
  const lines = parseCheckpoint(text, 8) ?? parseCheckpoint(text, 7) ?? []
  const lineOf = ({
    topic,
    topicId,
    digest,
    partition,
    baseOffset,
    endOffset,
    timeMs,
    content,
  }: HiddenExport): string => [topic, topicId, digest, partition, baseOffset, endOffset, timeMs, content].join(' ')
  return {
    ...tailExports(exportDirectoryOf(exportDirectory, dataDirectory)),
    pending: lines.map(([topic = '', topicId, digest = '', ...rest]) => {
      const [partition = -1, baseOffset = -1, endOffset = -1, timeMs = 0] = rest.map(Number)
      const content = exportContents.find(each => each === rest[4]) ?? 'unknown'
      return { topic, topicId: topicId as Uuid, content, digest, partition, baseOffset, endOffset, timeMs }
    }),
    savePending: pending => saveFile(fs, path, formatCheckpoint(pending.map(lineOf))),
  }
}
