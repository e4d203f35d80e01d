/** Validates and plans a new mirror. Changes nothing. */

import { withDeadline } from '../../../core/async/time-limit.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { CreateMirrorRequest } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { parseStartOffsetSpec, START_KEY, startWarnings } from '../../config/start-offset-spec.ts'
import { copiedTopicConfigs } from '../../config/topic-rules.ts'
import { translateTopicConfigs, withoutWriteFence } from '../../config/translate-topic-configs.ts'
import { type PlannedSource, type SourceCluster, SourceError, type SourceTopic } from '../../ports/index.ts'
import { checkedChain } from '../../remote/status/chain-rules.ts'
import { type MirrorChain, trueConfigs } from '../../remote/status/source-chain.ts'
import type { SourceStatus } from '../../remote/status/source-status.ts'
import type { DiscoveredTopic } from '../../remote/topics/auto-creation.ts'
import { existsAtSource, mayBeMirrored, requireMet } from '../../remote/topics/topic-conditions.ts'
import { type OperationContext, querySource } from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { MirrorCreationRecord } from '../../state/records/mirror-creation-record.ts'
import { type PlannedReplication, planReplication } from './plan-replication.ts'

type Context = Pick<OperationContext, 'destination' | 'clock'>

const REREAD_TIMEOUT_MS = 5000

export interface MirrorPlan {
  readonly creation: MirrorCreationRecord
  /** The upstream topics from which the mirror's records come. */
  readonly chain: MirrorChain
  readonly warnings: readonly Warning[]
}

/** The link of the new mirror, and the connection to its source. */
export interface PlanSubject {
  readonly link: LinkRecord
  readonly configs: LinkConfigs
  readonly source: SourceCluster
  readonly mirrorTopic: string
  readonly signal?: AbortSignal
}

/** The mirror topic's name. Throws if the request gives a different name, or if the topic can never be mirrored. */
export function mirrorNameOf(request: CreateMirrorRequest, configs: LinkConfigs): string {
  const { sourceTopicName, mirrorTopicName } = request
  requireMet(mayBeMirrored(sourceTopicName, sourceTopicName))
  const prefix = configs.must('cluster.link.prefix')
  const expected = `${prefix}${sourceTopicName}`
  if (mirrorTopicName !== undefined && mirrorTopicName !== expected)
    throw linkError('MIRROR_NAME_NOT_PREFIXED', { given: mirrorTopicName, expected, prefix })
  requireMet(mayBeMirrored(sourceTopicName, expected))
  return expected
}

/**
 * Reads the source topic and plans its mirror. Throws SOURCE_NOT_AVAILABLE, SOURCE_TOPIC_NOT_FOUND, TOPIC_CONFIG_SYNCED
 * or MIRROR_LOOP.
 */
export async function planMirror(
  context: Context,
  subject: PlanSubject & { readonly status: SourceStatus },
  request: CreateMirrorRequest,
): Promise<MirrorPlan> {
  const { link, configs, source, status } = subject
  for (const key of copiedTopicConfigs(configs))
    if (request.configs.has(key)) throw linkError('TOPIC_CONFIG_SYNCED', { key, link: link.name })
  const discovered = await querySource(link.name, source, async () => {
    const { clusterId } = await source.describeCluster()
    if (clusterId !== link.remoteClusterId)
      throw new SourceError(
        'cluster-id',
        `the bootstrap servers belong to cluster ${clusterId}, not ${link.remoteClusterId}`,
      )
    const topic = await readSourceTopic(source, request.sourceTopicName, link)
    const view = await status.newest()
    const described = (await source.describeTopicConfigs([topic.name])).get(topic.name) ?? new Map()
    return { clusterId, topic, view, described }
  })
  // A slow controller of this cluster must not look like a source that does not respond.
  const replication = await planReplication(context.destination, subject, request, discovered)
  return await querySource(link.name, source, () => planCopy(context, subject, { ...replication, discovered }))
}

/** Plans from the source's metadata that was already read. Throws SourceError, MIRROR_LOOP or TOPIC_CREATION_FAILED. */
export async function planDiscovered(
  context: Context,
  subject: PlanSubject,
  discovered: Omit<DiscoveredTopic, 'shared'>,
): Promise<MirrorPlan> {
  const request = { replicationFactor: undefined, configs: new Map() }
  const replication = await planReplication(context.destination, subject, request, discovered)
  return await planCopy(context, subject, { ...replication, discovered })
}

async function planCopy(
  context: Context,
  subject: PlanSubject,
  request: PlannedReplication & { readonly discovered: Omit<DiscoveredTopic, 'shared'> },
): Promise<MirrorPlan> {
  const { link, configs, mirrorTopic } = subject
  const { topic, view, clusterId: sourceClusterId } = request.discovered
  const { clusterId } = context.destination
  const { chain, warnings: notChecked } = checkedChain(view, { link, sourceTopic: topic, mirrorTopic, clusterId })
  const copied = copyConfigs(context, configs, request.discovered)
  const warnings = [
    ...coded('CONFIG_NOT_COPIED', ...copied.warnings),
    ...coded('CHAIN_NOT_CHECKED', ...notChecked),
    ...coded('LINK_PROPERTY', ...startWarnings(configs.must(START_KEY))),
    ...coded(
      'NO_TOPIC_ID',
      topic.topicId === ZERO_UUID &&
        'The source has no topic ids (Kafka below 2.8), so a recreated source topic cannot be detected by its id.',
    ),
  ]
  return {
    chain,
    creation: {
      linkId: link.linkId,
      mirrorTopic,
      sourceTopic: topic.name,
      sourceTopicId: topic.topicId,
      sourceClusterId,
      sinceMs: context.clock.nowMs(),
      replicationFactor: request.replicationFactor,
      configs: new Map([...copied.overrides, ...request.configs]),
      startOffsets: await readStartOffsets(subject, topic),
      isAutomatic: false,
    },
    warnings,
  }
}

/** The destination's warnings about a planned mirror. A dry run lets it read from the source. */
export async function previewMirror(
  { destination }: Context,
  { link, source }: Pick<PlanSubject, 'link' | 'source'>,
  { mirrorTopic: topic, sourceTopic, startOffsets, configs }: MirrorCreationRecord,
  { validateOnly, isBrief = false }: { readonly validateOnly: boolean; readonly isBrief?: boolean },
): Promise<readonly Warning[]> {
  const { isolation } = destination.appender
  const planned: PlannedSource = {
    startOffsets,
    endOffsets: () => source.listOffsets(sourceTopic, [...startOffsets.keys()], { spec: 'latest', isolation }),
    readBatches: (partition, offset, maxBytes) =>
      source.readBatches(sourceTopic, partition, { offset, maxBytes, isolation }),
  }
  const mirror = { topic, configs, isBrief, source: validateOnly ? planned : undefined }
  return await querySource(link.name, source, () => destination.previewMirror(mirror))
}

async function readSourceTopic(source: SourceCluster, name: string, link: LinkRecord): Promise<SourceTopic> {
  const found = (await source.describeTopics([name])).find(topic => topic.name === name)
  const exists = found !== undefined && found.partitions.length > 0
  requireMet(existsAtSource(name, link.name, exists ? { kind: 'found', topic: found } : { kind: 'missing' }))
  return found as SourceTopic
}

/** Overrides that make the mirror's effective values equal the source's. */
function copyConfigs(
  context: Context,
  configs: LinkConfigs,
  { described, view, topic }: Omit<DiscoveredTopic, 'shared'>,
): { overrides: Map<string, string>; warnings: readonly string[] } {
  // An unknown retention starts as the fence's, which is unlimited.
  const atSource = new Map([...described, ...withoutWriteFence(described, trueConfigs(view, topic))])
  const { destination } = context
  const isKnown = (key: string) => destination.defaultTopicConfig(key) !== undefined
  const { values, warnings } = translateTopicConfigs(atSource, copiedTopicConfigs(configs), isKnown)
  return { overrides: new Map([...values].filter(([key, value]) => destination.needsOverride(key, value))), warnings }
}

async function readStartOffsets({ source, configs, signal }: PlanSubject, topic: SourceTopic): Promise<number[]> {
  const spec = parseStartOffsetSpec(configs.must(START_KEY))
  const partitions = topic.partitions.map(({ partition }) => partition).sort((a, b) => a - b)
  const offsets = await source.listOffsets(topic.name, partitions, { spec, isolation: 'read_uncommitted', signal })
  return partitions.map((partition, index) => {
    const offset = offsets.get(partition)
    if (partition !== index || offset === undefined || offset < 0)
      throw new SourceError('retriable', `the source returned no start offset for partition ${index} of ${topic.name}`)
    return offset
  })
}

/**
 * Retention at the source continues while a creation is delayed. A mirror that starts at an offset which is deleted by
 * then reports lost records, and fails in client mode. That report is right unless the mirror starts at `earliest`.
 * If the source does not respond, the planned offsets stay.
 */
export async function withCurrentStarts(
  { runtime, clock }: Pick<OperationContext, 'runtime' | 'clock'>,
  creation: MirrorCreationRecord,
): Promise<MirrorCreationRecord> {
  const { source, configs } = runtime(creation.linkId) ?? {}
  if (!source || !configs || parseStartOffsetSpec(configs.must(START_KEY)) !== 'earliest') return creation
  const { sourceTopic, startOffsets } = creation
  const earliest = await withDeadline(clock, REREAD_TIMEOUT_MS, signal =>
    source.listOffsets(sourceTopic, [...startOffsets.keys()], {
      spec: 'earliest',
      isolation: 'read_uncommitted',
      signal,
    }),
  ).catch(() => undefined)
  return { ...creation, startOffsets: startOffsets.map((start, index) => Math.max(start, earliest?.get(index) ?? 0)) }
}
