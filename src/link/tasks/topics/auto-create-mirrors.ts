/** AutoCreateMirror: creates mirrors for the source topics that match the link's filters. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { messageOf, OperationalError } from '../../../core/errors.ts'
import type { TaskError } from '../../api/statuses.ts'
import {
  type SourceCluster,
  SourceError,
  type SourceFailure,
  type SourceTopic,
  type SourceTopicConfig,
} from '../../ports/index.ts'
import type { TopicOrigins } from '../../remote/status/chain-rules.ts'
import type { SourceStatusView } from '../../remote/status/source-chain.ts'
import type { AutoCreation, DiscoveredTopic } from '../../remote/topics/auto-creation.ts'
import { autoCreateConditions, type Condition, isBlocker } from '../../remote/topics/topic-conditions.ts'
import { type LinkFacts, ownMirror, type TopicsHere, topicFacts } from '../../remote/topics/topic-facts.ts'
import { retryAfterErrorsMs, taskErrorOf, topicError } from '../sync-task.ts'

export interface AutoCreateParts extends TopicsHere {
  readonly source: SourceCluster
  readonly clusterId: string
  /** A snapshot from the start of the round. `create` checks the current values again. */
  readonly link: LinkFacts
  readonly memory: AutoCreation
  /** Monotonic. */
  readonly nowMs: () => number
  readonly readStatus: () => Promise<SourceStatusView>
  readonly originsOf: (view: SourceStatusView) => TopicOrigins
  /** Creates one mirror, if the topic still qualifies. */
  readonly create: (discovered: DiscoveredTopic) => Promise<void>
  readonly signal: AbortSignal
}

/** The topics of a batch share one DescribeConfigs call, and are created before the next batch begins. */
const batchSize = 2000

/** Runs one round. Resolves to the errors of included topics that could not be mirrored. */
export async function autoCreateMirrors(parts: AutoCreateParts): Promise<readonly TaskError[]> {
  const { source, link, memory, signal } = parts
  if (![...link.filters, ...link.shared.inherited].some(({ filterType }) => filterType === 'INCLUDE'))
    return [misconfigured]
  if (link.isPaused) return []
  const listed = await source.describeTopics('all', signal)
  const topics = listed.filter(topic => topic.partitions.length > 0).sort((a, b) => (a.name < b.name ? -1 : 1))
  memory.sees(
    topics.map(({ name }) => name),
    parts.nowMs(),
  )
  // Read the status after the listing, so that it is at least as new and identifies the listed topics that are mirrors.
  const view = await parts.readStatus()
  const { wanted: included, errors } = chosen(parts, topics, view)
  const wanted = settled(parts, included, view)
  const attempts = new Map<string, TaskError>()
  try {
    for (let at = 0; at < wanted.length && !signal.aborted; at += batchSize)
      await createBatch(parts, { view, attempts }, wanted.slice(at, at + batchSize))
  } finally {
    memory.attempts = attempts
  }
  return [...attempts.values(), ...errors]
}

/** The source topics that auto-create should mirror, whether or not it can. It omits `mirrored`, and changes nothing. */
export async function selectedTopics(
  parts: AutoCreateParts,
  mirrored: ReadonlySet<string>,
  onListed?: (partitions: number) => void,
): Promise<string[]> {
  const { source, link, signal } = parts
  const listed = await source.describeTopics('all', signal)
  onListed?.(listed.reduce((sum, { partitions }) => sum + partitions.length, 0))
  const others = listed.filter(({ name, partitions }) => partitions.length > 0 && !mirrored.has(name))
  if (others.length === 0) return []
  const origins = parts.originsOf(await parts.readStatus())
  const isSelected = (topic: SourceTopic): boolean => {
    if (ownMirror(parts, link.linkId, `${link.prefix}${topic.name}`)) return true
    const facts = topicFacts(parts, link, { name: topic.name, atSource: { kind: 'found', topic }, origins })
    return !autoCreateConditions(facts).some(({ reason }) => exclusions.has(reason))
  }
  return others.filter(isSelected).map(({ name }) => name)
}

/**
 * The reasons for which a topic is not meant to be mirrored. Any other blocker, such as a creation in flight, leaves the
 * topic selected. A recovery point would otherwise pass output that this cluster lacks.
 */
const exclusions: ReadonlySet<string> = new Set([
  'NEVER_MIRRORED',
  'LOOP',
  'SOURCE_IS_MIRROR',
  'AUTO_CREATE_DISABLED',
  'NO_PRIMARY_SIDE',
  'DELETED_AT_PRIMARY',
  'NOT_INCLUDED',
  'EXCLUDED',
  'LEFT_OUT',
])

const misconfigured: TaskError = {
  code: 'MISCONFIGURATION_ERROR',
  message: 'auto.create.mirror.topics.filters has no INCLUDE filter: no topic is mirrored automatically',
}

/** The time allowed between a cluster's creation of a mirror topic and its publication in the status topic. */
const settleMs = 15_000

/**
 * Delays new topics if the link has a prefix and the source has links. Two clusters that mirror each other would
 * otherwise mistake each other's unpublished mirrors for ordinary topics, and mirror them back.
 */
function settled(
  { link, memory, nowMs }: AutoCreateParts,
  included: readonly SourceTopic[],
  view: SourceStatusView,
): readonly SourceTopic[] {
  const mayBeMirrors = link.prefix !== '' && view.kind === 'read' && view.contents.links().length > 0
  const sinceMs = nowMs() - settleMs
  const wanted = included.filter(({ name }) => !mayBeMirrors || (memory.listed.get(name) ?? nowMs()) <= sinceMs)
  memory.settlesInMs = wanted.length < included.length ? settleMs : undefined
  return wanted
}

/** Errors that last until an operator acts, so an early retry cannot help. */
const standing: ReadonlySet<string> = new Set(['MISCONFIGURATION_ERROR', 'TOPIC_EXISTS_ERROR', 'INVALID_TOPIC'])

const retryMsMax = 60_000

/** Backs off exponentially, because each round lists all topics of the source. */
export const retryCreationMs = (errors: readonly TaskError[], failures: number): number =>
  errors.every(({ code }) => standing.has(code))
    ? Number.POSITIVE_INFINITY
    : Math.min(retryMsMax, retryAfterErrorsMs * 2 ** Math.min(failures - 1, 4))

/** The topics to mirror, and an error for each topic that only one unexpected condition blocks. */
function chosen(parts: AutoCreateParts, topics: readonly SourceTopic[], view: SourceStatusView) {
  const { link } = parts
  const origins = parts.originsOf(view)
  const wanted: SourceTopic[] = []
  const reported = new Map<string, TaskError>()
  for (const topic of topics) {
    const mirrorTopic = `${link.prefix}${topic.name}`
    if (ownMirror(parts, link.linkId, mirrorTopic)) continue
    const atSource = { kind: 'found', topic } as const
    const facts = topicFacts(parts, link, { name: topic.name, atSource, origins })
    const blockers = autoCreateConditions(facts).filter(isBlocker)
    if (blockers.length === 0) wanted.push(topic)
    else if (blockers.length === 1) report(reported, topic.name, blockers[0])
  }
  return { wanted, errors: [...reported.values()] }
}

/** Task error codes by the reason of a condition. A topic that a filter or a rule excludes is not an error. */
const codes: Readonly<Record<string, string>> = {
  TOPIC_EXISTS: 'TOPIC_EXISTS_ERROR',
  INVALID_TOPIC: 'INVALID_TOPIC',
  AUTHORIZATION_ERROR: 'AUTHORIZATION_ERROR',
  SOURCE_STATUS_UNKNOWN: 'AUTHORIZATION_ERROR',
}

function report(reported: Map<string, TaskError>, topic: string, blocker: Condition | undefined): void {
  const code = codes[blocker?.reason ?? '']
  if (!blocker || code === undefined) return
  // This blocker is the same for every topic, so it is reported once.
  if (blocker.name === 'SOURCE_IS_NO_MIRROR')
    reported.set('', { code, message: `topics of the source: ${blocker.detail}` })
  else reported.set(topic, topicError(code, topic, `${blocker.detail}`))
}

async function createBatch(
  parts: AutoCreateParts,
  round: { readonly view: SourceStatusView; readonly attempts: Map<string, TaskError> },
  topics: readonly SourceTopic[],
): Promise<void> {
  const { clusterId, signal } = parts
  const known = await describeConfigs(parts, topics)
  await mapAll(topics, async topic => {
    if (signal.aborted) return
    try {
      const described = known?.get(topic.name) ?? (await describeConfigs(parts, [topic], true))?.get(topic.name)
      await parts.create({
        clusterId,
        topic,
        view: round.view,
        shared: parts.link.shared,
        described: described ?? new Map(),
      })
    } catch (error) {
      if (signal.aborted || (error instanceof SourceError && isOfSource(error.failure))) throw error
      round.attempts.set(topic.name, creationError(error, topic.name))
    }
  })
}

/** Resolves to undefined if the error may concern only one of the topics. The caller then describes each alone. */
async function describeConfigs(
  { source, signal }: AutoCreateParts,
  topics: readonly SourceTopic[],
  isAlone = false,
): Promise<Map<string, Map<string, SourceTopicConfig>> | undefined> {
  try {
    const names = topics.map(({ name }) => name)
    return await source.describeTopicConfigs(names, signal)
  } catch (error) {
    if (isAlone || !(error instanceof SourceError) || isOfSource(error.failure)) throw error
    return undefined
  }
}

/** True for failures that affect every topic. They end the round, which is then retried. */
const isOfSource = (failure: SourceFailure): boolean =>
  failure !== 'authorization' && failure !== 'unknown-topic' && failure !== 'retriable'

const codesOfErrors: Readonly<Record<string, string>> = {
  TOPIC_EXISTS: 'TOPIC_EXISTS_ERROR',
  TOPIC_CREATION_REFUSED: 'POLICY_VIOLATION_ERROR',
  TOPIC_NAME_INVALID: 'INVALID_TOPIC',
}

function creationError(error: unknown, topic: string): TaskError {
  const code = error instanceof OperationalError ? codesOfErrors[error.code] : undefined
  return code === undefined ? taskErrorOf(error, { topic }) : topicError(code, topic, messageOf(error))
}
