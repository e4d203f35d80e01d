/** Explains why source topics are or are not mirrored, and which mirrors auto-create would recreate if deleted. */
import { ZERO_UUID } from '../../../core/uuid.ts'
import { linkError } from '../../api/errors.ts'
import type { ReturningTopic, SourceTopicsApi, SourceTopicView, TopicExplanation } from '../../api/source-topics-api.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { type SourceCluster, SourceError, type SourceTopic } from '../../ports/index.ts'
import { type TopicOrigin, type TopicOrigins, topicOrigins } from '../../remote/status/chain-rules.ts'
import type { SourceStatus } from '../../remote/status/source-status.ts'
import { denialHints } from '../../remote/topics/grant-hint.ts'
import { hiddenSelection, topicAcls } from '../../remote/topics/hidden-selection.ts'
import { sharedSelection } from '../../remote/topics/shared-selection.ts'
import { autoCreateConditions, isBlocker, mayBeMirrored } from '../../remote/topics/topic-conditions.ts'
import {
  type AtSource,
  type FactSources,
  type LinkFacts,
  linkFacts,
  topicFacts,
} from '../../remote/topics/topic-facts.ts'
import { topicVerdict } from '../../remote/topics/topic-verdict.ts'
import { type OperationContext, querySource, requireLink, requireRunning } from '../../runtime/operation-context.ts'
import { healthyLink } from '../../state/link-health.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { mirrorView } from '../../views/mirror-view.ts'
import { presentMirrors } from '../mirrors/forget-deleted-topics.ts'

type Context = Pick<
  OperationContext,
  | 'topicConfigs'
  | 'desired'
  | 'destination'
  | 'chains'
  | 'nodes'
  | 'clock'
  | 'runtime'
  | 'coordinates'
  | 'throttledCreations'
>

/** `context` throws until the link state has been replayed. */
export function sourceTopics(context: () => Context): SourceTopicsApi {
  return {
    list: async link => await listSourceTopics(context(), link),
    explain: async (link, which) => await explainTopic(context(), link, which),
    returning: topic => returningTopics(context(), topic),
  }
}

async function listSourceTopics(context: Context, name: string): Promise<SourceTopicView[]> {
  const link = requireLink(context, name)
  const { runtime, source, status } = requireRunning(context, link.linkId)
  const topics = await querySource(name, source, () => source.describeTopics('all'))
  const found = new Map(topics.map(topic => [topic.name, topic]))
  const view = await status.recent()
  const origins = topicOrigins(view, { link, clusterId: context.destination.clusterId })
  const ofPeer = new Set(view.kind === 'read' ? view.contents.mirrorTopicsOf(link.linkId) : [])
  const facts = linkFacts(link, runtime.configs, runtime.health, runtime.selection())
  const sources = factSources(context, link)
  const known = new Set([
    ...found.keys(),
    ...presentMirrors(context, link.linkId).map(({ sourceTopic }) => sourceTopic),
  ])
  const readAcls = () => runtime.autoCreation.recentAcls(context.clock.monotonicMs(), () => topicAcls(source))
  const hidden = new Map(
    (await querySource(name, source, () => hiddenSelection(source, facts, { known, readAcls }))).map(one => [
      one.name,
      one.message,
    ]),
  )
  return namesOf(facts, [...known, ...hidden.keys()]).map(sourceTopic => {
    const topic = found.get(sourceTopic)
    const atSource: AtSource = topic ? { kind: 'found', topic } : { kind: 'missing' }
    const judged = topicFacts(sources, facts, { name: sourceTopic, atSource, origins })
    const { mirrored, reason, message } = hidden.has(sourceTopic)
      ? { mirrored: false, reason: 'SELECTION_NOT_AUTHORIZED', message: hidden.get(sourceTopic) ?? null }
      : topicVerdict(judged)
    const isReversed = judged.origin.kind === 'mirror' && judged.origin.isLoop
    const wasMirrored = judged.mirror !== undefined || ofPeer.has(sourceTopic)
    return {
      sourceTopicName: sourceTopic,
      mirrorTopicName: judged.mirrorTopic,
      numPartitions: topic?.partitions.length ?? 0,
      mirrored,
      mirrorStatus: judged.mirror?.status ?? null,
      reason,
      message,
      ...(topic && wasMirrored && !mirrored && !isReversed && { mirroringEnded: true as const }),
    }
  })
}

/** Adds the topics in literal INCLUDE filters, and sorts the names. */
function namesOf(link: LinkFacts, others: readonly string[]): string[] {
  const named = link.filters.filter(
    ({ filterType, patternType, name }) => filterType === 'INCLUDE' && patternType === 'LITERAL' && name !== '*',
  )
  return [...new Set([...others, ...named.map(({ name }) => name)])].sort()
}

async function explainTopic(
  context: Context,
  name: string,
  which: { readonly sourceTopic: string } | { readonly mirrorTopic: string },
): Promise<TopicExplanation> {
  const link = requireLink(context, name)
  const { runtime, source, status } = requireRunning(context, link.linkId)
  const facts = linkFacts(link, runtime.configs, runtime.health, runtime.selection())
  const sourceTopic = 'sourceTopic' in which ? which.sourceTopic : sourceOf(context, facts, which.mirrorTopic)
  const atSource = await checkSource(source, facts, sourceTopic)
  const origins: TopicOrigins = atSource.kind === 'found' ? await readOrigins(context, link, status) : notContacted
  const judged = topicFacts(factSources(context, link), facts, { name: sourceTopic, atSource, origins })
  const isUnreadable = atSource.kind === 'found' && atSource.topic.mayRead === false
  const readHint = isUnreadable ? (await denialHints(source, 'READ'))([sourceTopic]) : undefined
  const { mirrored, conclusion, conditions } = topicVerdict({ ...judged, readHint })
  return {
    linkName: link.name,
    sourceTopicName: sourceTopic,
    mirrorTopicName: judged.mirrorTopic,
    mirrored,
    conclusion,
    conditions: conditions.map(({ name: of, answer, detail, hint }) => ({ name: of, answer, detail, hint })),
  }
}

const notContacted: TopicOrigins = () => ({ kind: 'unknown', reason: 'the source was not contacted' })

/** The source topic name for a mirror name, even if no such mirror exists. Throws MIRROR_NAME_NOT_PREFIXED. */
function sourceOf({ desired }: Context, { linkId, prefix }: LinkFacts, mirrorTopic: string): string {
  const record = desired.mirror(linkId, mirrorTopic)
  if (record) return record.sourceTopic
  if (mirrorTopic.startsWith(prefix)) return mirrorTopic.slice(prefix.length)
  throw linkError('MIRROR_NAME_NOT_PREFIXED', { given: mirrorTopic, expected: `${prefix}${mirrorTopic}`, prefix })
}

async function checkSource(source: SourceCluster, { health }: LinkFacts, name: string): Promise<AtSource> {
  if (health && health.state !== 'ACTIVE')
    return { kind: 'unanswered', message: health.message ?? `the link is ${health.state}` }
  if (mayBeMirrored(name, name).reason === 'INVALID_TOPIC') return { kind: 'missing' }
  try {
    const found = await source.whileResponding(() => source.describeTopics([name]))
    const topic = found.find(one => one.name === name && one.partitions.length > 0)
    return topic ? { kind: 'found', topic } : { kind: 'missing' }
  } catch (error) {
    if (!(error instanceof SourceError)) throw error
    return { kind: error.failure === 'authorization' ? 'refused' : 'unanswered', message: error.message }
  }
}

async function readOrigins(context: Context, link: LinkRecord, status: SourceStatus): Promise<TopicOrigins> {
  return topicOrigins(await status.recent(), { link, clusterId: context.destination.clusterId })
}

function factSources(context: Context, { linkId }: LinkRecord): FactSources {
  const { desired, destination, throttledCreations } = context
  const attempts = context.runtime(linkId)?.autoCreation.attempts ?? new Map()
  return { desired, destination, throttledCreations, describe: record => mirrorView(context, record), attempts }
}

function returningTopics(context: Context, topic: string): ReturningTopic[] {
  return [...context.desired.links()].flatMap(link => {
    const configs = context.runtime(link.linkId)?.configs
    return (configs && returningTopic(context, { link, configs }, topic)) ?? []
  })
}

/** Undefined unless a link with these properties would auto-create the topic again after its deletion. */
export function returningTopic(
  context: Pick<Context, 'desired' | 'chains' | 'runtime'>,
  { link, configs }: { readonly link: LinkRecord; readonly configs: LinkConfigs },
  topic: string,
): ReturningTopic | undefined {
  const runtime = context.runtime(link.linkId)
  if (!runtime || link.deletingSinceMs !== undefined) return undefined
  // A pause or an outage is temporary, so the link counts as healthy.
  const facts = { ...linkFacts(link, configs, healthyLink, sharedSelection(configs, runtime.sides)), isPaused: false }
  const sourceTopicName = topic.slice(facts.prefix.length)
  const record = context.desired.mirror(link.linkId, topic)
  if (
    !topic.startsWith(facts.prefix) ||
    !((record && record.state !== 'FAILED') || runtime.autoCreation.listed.has(sourceTopicName))
  )
    return undefined
  const hops = record ? context.chains.of(record).hops : []
  const isMirror = hops.length > 1
  const origin: TopicOrigin = isMirror ? { kind: 'mirror', of: 'another', isLoop: false } : { kind: 'ordinary' }
  const atSource = { kind: 'found', topic: lastSeen(sourceTopicName) } as const
  const asIfDeleted = { owner: undefined, mirror: undefined, attempt: undefined }
  const judged = { link: facts, sourceTopic: sourceTopicName, mirrorTopic: topic, atSource, origin, ...asIfDeleted }
  if (autoCreateConditions(judged).some(isBlocker)) return undefined
  return { linkName: link.name, sourceTopicName, withinMs: configs.must('auto.create.mirror.topics.interval.ms') }
}

const lastSeen = (name: string): SourceTopic => ({ name, topicId: ZERO_UUID, internal: false, partitions: [] })
