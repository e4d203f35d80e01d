/** Checks that the topics may take the records of exports. Changes nothing. */

import { clientStateTopicName } from '../../adapters/destination/client/members/names.ts'
import { stateTopicName } from '../../adapters/destination/state-topic.ts'
import { counted } from '../../core/counted.ts'
import { messageOf } from '../../core/errors.ts'
import type { SourceTopic } from '../../core/vocabulary/cluster-metadata.ts'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import type { DesiredState } from '../../link/state/desired-state.ts'
import { writeStatus } from '../../link/views/write-status.ts'
import type { HostCluster } from '../host-cluster/host-cluster.ts'
import { linkStates } from '../migration/link-states.ts'
import type { ExportFile } from './export-file.ts'
import type { Place } from './fenced-producer.ts'
import { JOURNAL } from './journal.ts'
import { hasNewerRecords } from './log-searches.ts'

export interface TargetOptions {
  /** Undefined selects the topic of each export. */
  readonly topic: string | undefined
  readonly overwritesNewerValues: boolean
  readonly skipsTransactions?: boolean | undefined
}

/** An export, and the partition that takes its records. */
export interface Target extends Place {
  readonly file: ExportFile
  readonly topicId: string
  readonly batchBytesMax: number
}

export interface CheckedTargets {
  /** In the order of the files. */
  readonly targets: readonly Target[]
  readonly hasJournal: boolean
  readonly warnings: readonly string[]
}

export async function checkTargets(
  cluster: HostCluster,
  files: readonly ExportFile[],
  options: TargetOptions,
): Promise<CheckedTargets> {
  const { states, hasJournal } = await readOwnTopics(cluster)
  const targets = new Map<ExportFile, Target>()
  const warnings: string[] = []
  for (const [name, same] of Map.groupBy(files, ({ origin }) => options.topic ?? origin.topic)) {
    const topic = await writableTopic(cluster, name, states)
    const configs = await cluster.configs('any', 'topic', name)
    const isCompacted = configs.get('cleanup.policy')?.includes('compact') === true
    // The exports of a consistency set continue their topic, so nothing is replaced before its producers restart.
    const isContinued =
      isCompacted && options.skipsTransactions && options.topic === undefined && !(await hasNewerRecords(cluster, same))
    if (isCompacted && !isContinued) warnings.push(compactionWarning(name, options))
    warnings.push(...configWarnings(name, configs, same))
    const batchBytesMax = Number(configs.get('max.message.bytes') ?? Infinity)
    for (const file of same) {
      const { partition } = file.origin
      if (partition >= topic.partitions.length)
        throw new Error(
          `${file.path} is of partition ${partition}, but topic "${name}" has only ` +
            `${counted(topic.partitions.length, 'partition')}. Add partitions, or use --topic`,
        )
      targets.set(file, { file, topic: name, topicId: topic.topicId, partition, batchBytesMax })
    }
  }
  return { targets: files.flatMap(file => targets.get(file) ?? []), hasJournal, warnings }
}

/** In client mode, no broker keeps an administrator out of a mirror, so a state that cannot be read is an error. */
async function readOwnTopics(cluster: HostCluster): Promise<{ states: DesiredState[]; hasJournal: boolean }> {
  try {
    const own = await cluster.kafka.describeTopics([stateTopicName, clientStateTopicName, JOURNAL.topic])
    const unreadable = own.find(({ mayRead }) => mayRead === false)
    if (unreadable) throw new SourceError('authorization', `the principal may not read ${unreadable.name}`)
    const hasJournal = own.some(({ name }) => name === JOURNAL.topic)
    const policy = hasJournal && (await cluster.configs('any', 'topic', JOURNAL.topic)).get('cleanup.policy')
    if (hasJournal && policy !== 'compact')
      throw new Error(
        `retention would delete the record of earlier runs. Set cleanup.policy=compact on ${JOURNAL.topic}`,
      )
    return { states: await linkStates(cluster, own), hasJournal }
  } catch (cause) {
    if (!(cause instanceof SourceError) || cause.failure !== 'authorization') throw cause
    throw new Error(
      `cannot find out which topics are mirrors, and what was produced before: ${messageOf(cause)}. ` +
        'Grant Read on the topics whose names begin with __lockstep',
      { cause },
    )
  }
}

async function writableTopic(
  cluster: HostCluster,
  name: string,
  states: readonly DesiredState[],
): Promise<SourceTopic> {
  const [topic] = await cluster.kafka.describeTopics([name])
  if (!topic) throw new Error(`topic "${name}" does not exist on this cluster. Check --bootstrap-server, or create it`)
  if (topic.internal || name.startsWith('__lockstep_'))
    throw new Error(`topic "${name}" is an internal topic. Name another one in --topic`)
  for (const desired of states) {
    const status = writeStatus({ desired, replayed: true }, { topicId: topic.topicId, topic: name })
    if (status.kind !== 'writable' || status.isStaged)
      throw new Error(
        `topic "${name}" is a mirror on this cluster, or is changing to or from one. ` +
          'Set --bootstrap-server to the cluster on which the topic is writable',
      )
  }
  if (topic.mayWrite === false || topic.mayRead === false)
    throw new Error(
      `the principal may not ${topic.mayWrite === false ? 'write to' : 'read'} topic "${name}". Grant Read and Write ` +
        'on it. If a write block or a write fence denies that, this cluster is not the primary of the topic',
    )
  return topic
}

function compactionWarning(name: string, { overwritesNewerValues }: TargetOptions): string {
  const replaces = 'is compacted, so an exported value or tombstone replaces any newer value of its key'
  if (!overwritesNewerValues)
    throw new Error(
      `topic "${name}" ${replaces}. Accept that with --overwrite-newer-values, or write to another topic with --topic`,
    )
  return `Topic "${name}" ${replaces}.`
}

function configWarnings(
  name: string,
  configs: ReadonlyMap<string, string | null>,
  files: readonly ExportFile[],
): string[] {
  const policy = configs.get('cleanup.policy') ?? ''
  const isRestamped = configs.get('message.timestamp.type') === 'LogAppendTime'
  const retentionMs = policy.includes('delete') && !isRestamped ? Number(configs.get('retention.ms') ?? -1) : -1
  const isExpired = ({ oldestTimestampMs = Infinity }: ExportFile) => oldestTimestampMs < Date.now() - retentionMs
  return [
    isRestamped && `Topic "${name}" uses LogAppendTime, so the brokers replace the timestamps of the records.`,
    retentionMs >= 0 &&
      files.some(isExpired) &&
      `Some records are older than retention.ms of topic "${name}", so the brokers may delete them soon.`,
  ].filter(text => typeof text === 'string')
}
