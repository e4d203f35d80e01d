/**
 * Finds the source topics that a selection matches but that have no mirror, and creates those that are only overdue.
 */

import { RE2JS } from 're2js'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { MirrorSelection } from '../../api/engine-api.ts'
import { isNeverMirrored } from '../../config/topic-rules.ts'
import type { SourceTopic } from '../../ports/index.ts'
import { topicOrigins } from '../../remote/status/chain-rules.ts'
import { hiddenSelection } from '../../remote/topics/hidden-selection.ts'
import { autoCreateConditions, type ConditionName, isBlocker } from '../../remote/topics/topic-conditions.ts'
import { linkFacts, ownMirror, topicFacts } from '../../remote/topics/topic-facts.ts'
import { type OperationContext, requireRunning } from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime' | 'throttledCreations'>

export interface UnmirroredTopic {
  readonly sourceTopic: string
  /**
   * `due`: only the next poll is missing. `throttled`: its creation waits for a quota, which no poll shortens.
   * `blocked`: the filters include it, but it cannot be mirrored. `hidden`: they include a name or prefix that the link
   * may not describe, so the operator cannot see which topics would not be migrated.
   */
  readonly kind: 'due' | 'throttled' | 'blocked' | 'hidden' | 'not-included'
  /** A complete sentence, for the operator. */
  readonly reason: string
}

const POLL_TIMEOUT_MS = 10_000
/** A failover treats a source that has not responded by then as dead. */
const FAILOVER_TIMEOUT_MS = 800

const FILTER_CONDITIONS: ReadonlySet<ConditionName> = new Set([
  'AUTO_CREATE_ENABLED',
  'INCLUDED_BY_FILTER',
  'NOT_EXCLUDED_BY_FILTER',
])

/** Throws if the pattern is invalid. */
export function matcherOf(selection: MirrorSelection): (mirrorTopic: string) => boolean {
  if ('names' in selection) return topic => selection.names.includes(topic)
  const pattern = RE2JS.compile(selection.pattern)
  return topic => pattern.matches(topic)
}

/** Sorted by name. Rejects if the source does not respond. */
export async function unmirroredTopics(
  context: Context,
  link: LinkRecord,
  selection: MirrorSelection,
): Promise<UnmirroredTopic[]> {
  const hasMirror = (mirrorTopic: string): boolean => ownMirror(context, link.linkId, mirrorTopic) !== undefined
  if ('names' in selection && selection.names.every(hasMirror)) return []
  const { runtime, source, status } = requireRunning(context, link.linkId)
  const isSelected = matcherOf(selection)
  const facts = linkFacts(link, runtime.configs, runtime.health, runtime.selection())
  const lacksMirror = ({ name, internal }: SourceTopic): boolean =>
    !internal && !isNeverMirrored(name) && isSelected(facts.prefix + name) && !hasMirror(facts.prefix + name)
  const { topics, view } = await source.whileResponding(async () => {
    const found = (await source.describeTopics('all')).filter(lacksMirror)
    return { topics: found, view: found.length > 0 ? await status.recent() : undefined }
  })
  if (!view) return []
  const origins = topicOrigins(view, { link, clusterId: context.destination.clusterId })
  return topics
    .filter(lacksMirror)
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((topic): UnmirroredTopic | [] => {
      const { name: sourceTopic } = topic
      const judged = topicFacts(context, facts, { name: sourceTopic, atSource: { kind: 'found', topic }, origins })
      // The link's own creation holds the name, and is about to give the topic its mirror.
      const isBeingCreated = context.desired.creationOf(judged.mirrorTopic)?.linkId === link.linkId
      const throttled = isBeingCreated ? context.throttledCreations.reasonOf(judged.mirrorTopic) : undefined
      if (throttled !== undefined)
        return { sourceTopic, kind: 'throttled', reason: `The creation of its mirror waits, because ${throttled}.` }
      const blockers = autoCreateConditions(isBeingCreated ? { ...judged, owner: undefined } : judged).filter(isBlocker)
      // A mirror of this cluster's own topic has nothing to move.
      if (blockers.some(({ reason }) => reason === 'LOOP')) return []
      const filter = blockers.find(({ name }) => FILTER_CONDITIONS.has(name))
      if (filter) return { sourceTopic, kind: 'not-included', reason: filter.detail }
      if (blockers[0]) return { sourceTopic, kind: 'blocked', reason: blockers[0].detail }
      const failure = runtime.autoCreation.attempts.get(sourceTopic)?.message
      return failure === undefined
        ? { sourceTopic, kind: 'due', reason: 'Its mirror has not been created yet.' }
        : { sourceTopic, kind: 'blocked', reason: `Its mirror could not be created: ${failure}` }
    })
}

/** The selected topics and prefixes that the link may not describe. Rejects if the source does not respond. */
export async function hiddenTopics(
  context: Context,
  link: LinkRecord,
  selection: MirrorSelection,
): Promise<UnmirroredTopic[]> {
  if ('names' in selection) return []
  const { runtime, source } = requireRunning(context, link.linkId)
  const facts = linkFacts(link, runtime.configs, runtime.health, runtime.selection())
  const mirrored = new Set(context.desired.mirrorsOf(link.linkId).map(({ sourceTopic }) => sourceTopic))
  const isSelected = matcherOf(selection)
  return (await source.whileResponding(() => hiddenSelection(source, facts, { known: mirrored })))
    .filter(({ example }) => isSelected(facts.prefix + example))
    .map(({ name, message }) => ({ sourceTopic: name, kind: 'hidden', reason: message }))
}

/**
 * Runs the link's automatic creation now if a selected topic waits for it. Returns the topics that still have no
 * mirror.
 */
export async function pollTopics(
  context: Context,
  link: LinkRecord,
  selection: MirrorSelection,
): Promise<UnmirroredTopic[]> {
  const found = await unmirroredTopics(context, link, selection)
  if (!found.some(({ kind }) => kind === 'due')) return found
  const task = context.runtime(link.linkId)?.task('AutoCreateMirror')
  await withDeadline(context.clock, POLL_TIMEOUT_MS, async () => await task?.runNow())
  return await unmirroredTopics(context, link, selection)
}

/** Never rejects. Resolves to the warnings for a result. */
export async function leftBehindWarnings(
  topics: Promise<readonly Pick<UnmirroredTopic, 'sourceTopic'>[]>,
): Promise<string[]> {
  try {
    const names = (await topics).map(({ sourceTopic }) => sourceTopic)
    if (names.length === 0) return []
    return [`These source topics stay behind: ${listed(names)}. lockstep link source-topics lists the reasons.`]
  } catch (error) {
    return [`The source's topics could not be listed, so some may stay behind: ${messageOf(error)}.`]
  }
}

/**
 * Never rejects. A failover takes what the mirrors have, so it neither creates a mirror nor waits for a dead source.
 */
export async function leftBehindByFailover(
  context: Context,
  link: LinkRecord,
  selection: MirrorSelection,
): Promise<string[]> {
  if (context.runtime(link.linkId)?.health.state !== 'ACTIVE') return []
  const find = () => unmirroredTopics(context, link, selection)
  return await leftBehindWarnings(withDeadline(context.clock, FAILOVER_TIMEOUT_MS, find))
}

/** Never rejects. A promote or reverse first mirrors the topics that are due. Its dry run only names them. */
export async function leftBehindByPromote(
  context: Context,
  link: LinkRecord,
  { selection, validateOnly }: { readonly selection: MirrorSelection; readonly validateOnly: boolean },
): Promise<string[]> {
  // The action refuses each topic with the link's error.
  if (context.runtime(link.linkId)?.health.state !== 'ACTIVE') return []
  if (!validateOnly) return await leftBehindWarnings(pollTopics(context, link, selection))
  const found = unmirroredTopics(context, link, selection)
  const warnings = await leftBehindWarnings(found.then(topics => topics.filter(({ kind }) => kind !== 'due')))
  const due = (await found.catch(() => [])).filter(({ kind }) => kind === 'due').map(({ sourceTopic }) => sourceTopic)
  return due.length === 0 ? warnings : [`These new source topics will be mirrored first: ${listed(due)}.`, ...warnings]
}
