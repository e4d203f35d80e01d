/**
 * The conditions for mirroring a source topic, as pure functions. Mirror creation, auto-create, the source topic list
 * and explain all use them, so that they apply the same rules.
 */

import type { OperationalError } from '../../../core/errors.ts'
import { linkError } from '../../api/errors.ts'
import { topicNameProblem } from '../../config/config-values.ts'
import { decidingFilters, filterText, isSelected } from '../../config/name-filters.ts'
import { isLeftOutOfAutoCreate, isNeverMirrored } from '../../config/topic-rules.ts'
import { linkErrorOf } from '../../state/link-health.ts'
import type { TopicOrigin } from '../status/chain-rules.ts'
import { grantHint } from './grant-hint.ts'
import type { AtSource, LinkFacts, NameOwner, TopicFacts } from './topic-facts.ts'

export type ConditionName =
  | 'LINK_NOT_PAUSED'
  | 'SOURCE_REACHABLE'
  | 'MAY_BE_MIRRORED'
  | 'SOURCE_TOPIC_EXISTS'
  | 'SOURCE_TOPIC_READABLE'
  | 'NO_LOOP'
  | 'SOURCE_IS_NO_MIRROR'
  | 'NAME_IS_FREE'
  | 'AUTO_CREATE_ENABLED'
  | 'INCLUDED_BY_FILTER'
  | 'NOT_EXCLUDED_BY_FILTER'
  | 'MIRROR_EXISTS'
  | 'MIRROR_NOT_STOPPED'
  | 'MIRROR_FOLLOWS'
  | 'PARTITIONS_FOLLOW'

/** The result of checking one condition. YES means that it is met. */
export interface Condition {
  readonly name: ConditionName
  readonly answer: 'YES' | 'NO' | 'UNKNOWN'
  /** A sentence. */
  readonly detail: string
  /** What the reader can do about it. */
  readonly hint: string | null
  /** A code for lists. Empty if the condition is met. */
  readonly reason: string
  /** The error for a request to create this mirror. */
  readonly refusal?: OperationalError
}

export const met = (name: ConditionName, detail: string): Condition => {
  return { name, answer: 'YES', detail, hint: null, reason: '' }
}

export const unmet = (name: ConditionName, reason: string, more: { detail: string; hint?: string }): Condition => {
  return { name, answer: 'NO', detail: more.detail, hint: more.hint ?? null, reason }
}

const undetermined = (name: ConditionName, reason: string, more: { detail: string; hint?: string }): Condition => {
  return { ...unmet(name, reason, more), answer: 'UNKNOWN' }
}

const refused = (name: ConditionName, reason: string, refusal: OperationalError): Condition => {
  const { message: detail, hint = null } = refusal
  return { name, answer: 'NO', detail, hint, reason, refusal }
}

/** Checks that both topic names are valid and not internal. */
export function mayBeMirrored(sourceTopic: string, mirrorTopic: string): Condition {
  const name = 'MAY_BE_MIRRORED'
  for (const topic of new Set([sourceTopic, mirrorTopic])) {
    const problem = topicNameProblem(topic)
    if (problem) return refused(name, 'INVALID_TOPIC', linkError('TOPIC_NAME_INVALID', { topic, problem }))
    if (isNeverMirrored(topic)) return refused(name, 'NEVER_MIRRORED', linkError('SOURCE_TOPIC_REFUSED', { topic }))
  }
  return met(name, 'The topic is not an internal topic.')
}

export function existsAtSource(topic: string, link: string, atSource: AtSource): Condition {
  const name = 'SOURCE_TOPIC_EXISTS'
  switch (atSource.kind) {
    case 'found':
      return met(name, `The topic exists at the source, with ${atSource.topic.partitions.length} partition(s).`)
    case 'missing': {
      const refusal = linkError('SOURCE_TOPIC_NOT_FOUND', { topic, link })
      const hint =
        'Check the topic name. ACLs can also hide a topic. ' +
        `${grantHint('DESCRIBE, READ and DESCRIBE_CONFIGS on it')}`
      return { ...refused(name, 'SOURCE_TOPIC_NOT_FOUND', refusal), hint }
    }
    case 'refused': {
      const hint = grantHint('DESCRIBE, READ and DESCRIBE_CONFIGS on the source topic')
      return unmet(name, 'AUTHORIZATION_ERROR', {
        detail: `The link is not authorized to describe the topic: ${atSource.message}.`,
        hint,
      })
    }
    case 'unanswered':
      return undetermined(name, 'SOURCE_UNAVAILABLE', {
        detail: `The request to the source failed: ${atSource.message}.`,
      })
  }
}

export function readableAtSource(atSource: AtSource, hint = grantHint('READ on the source topic')): Condition {
  const name = 'SOURCE_TOPIC_READABLE'
  if (atSource.kind !== 'found')
    return undetermined(name, 'SOURCE_TOPIC_NOT_FOUND', { detail: 'The source returned no metadata for the topic.' })
  if (atSource.topic.mayRead === undefined)
    return undetermined(name, 'UNKNOWN', {
      detail: 'The source does not report authorized operations (Kafka below 2.3).',
    })
  if (atSource.topic.mayRead) return met(name, 'The link is authorized to read the topic.')
  return unmet(name, 'AUTHORIZATION_ERROR', {
    detail: 'The link is authorized to describe the topic, but not to read it.',
    hint,
  })
}

function noMirrorLoop(mirrorTopic: string, origin: TopicOrigin): Condition {
  const name = 'NO_LOOP'
  if (origin.kind === 'unknown') return undetermined(name, 'UNKNOWN', { detail: `Not checked: ${origin.reason}.` })
  if (origin.kind === 'mirror' && origin.isLoop)
    return refused(name, 'LOOP', linkError('MIRROR_LOOP', { topic: mirrorTopic, of: origin.of }))
  return met(name, 'The source topic does not mirror a topic of this cluster.')
}

/** Applies only to links with a prefix: two such links would mirror each other's mirrors without end. */
function isOriginal(origin: TopicOrigin): Condition {
  const name = 'SOURCE_IS_NO_MIRROR'
  if (origin.kind === 'ordinary') return met(name, 'The source topic is not a mirror.')
  if (origin.kind === 'mirror') {
    const detail =
      `The source topic is a mirror (of ${origin.of}), ` +
      'and a link with a prefix does not auto-create mirrors of mirrors.'
    return unmet(name, 'SOURCE_IS_MIRROR', { detail, hint: 'Create the mirror manually.' })
  }
  if (origin.publishesNothing) return met(name, `The source has no known mirrors: ${origin.reason}.`)
  const hint = grantHint('READ and DESCRIBE on __lockstep_status at the source')
  return undetermined(name, 'SOURCE_STATUS_UNKNOWN', {
    detail: `Could not check whether the source topic is a mirror: ${origin.reason}.`,
    hint,
  })
}

export function nameIsFree(topic: string, owner: NameOwner | undefined): Condition {
  const name = 'NAME_IS_FREE'
  if (!owner) return met(name, `No other topic on this cluster is named '${topic}'.`)
  const refusal = linkError('TOPIC_EXISTS', { topic })
  const hint = 'If the topic on this cluster is not needed, delete it so that the mirror can be created.'
  if (owner.kind === 'topic') return { ...refused(name, 'TOPIC_EXISTS', refusal), hint }
  const detail =
    owner.kind === 'creation'
      ? `A mirror named '${topic}' is being created.${owner.throttled ? ` The creation waits, because ${owner.throttled}.` : ''}`
      : `${refusal.message} It is ${owner.state === 'STOPPED' ? 'a stopped mirror' : 'a mirror'} of ` +
        `link '${owner.link}'.`
  // A stopped mirror of another link is an ordinary topic and can be restored. An active or pending one cannot.
  const isOrdinary = owner.kind === 'mirror' && owner.state === 'STOPPED'
  return { ...refused(name, isOrdinary ? 'TOPIC_EXISTS' : 'OTHER_MIRROR', refusal), detail }
}

function linkIsRunning({ isPaused, name: link }: LinkFacts): Condition {
  const name = 'LINK_NOT_PAUSED'
  const hint = 'Set cluster.link.paused=false.'
  if (isPaused) return unmet(name, 'LINK_PAUSED', { detail: `Cluster link '${link}' is paused.`, hint })
  return met(name, `Cluster link '${link}' is not paused.`)
}

function sourceIsReachable({ health }: LinkFacts): Condition {
  const name = 'SOURCE_REACHABLE'
  if (!health) return undetermined(name, 'UNKNOWN', { detail: 'The link has not been started on this node yet.' })
  if (health.failure === undefined) return met(name, 'The remote cluster is available.')
  const detail = `A probe of the remote cluster failed (${linkErrorOf(health.failure)}): ${health.message ?? ''}.`
  const reason = health.state === 'FAILED' ? 'LINK_FAILED' : 'SOURCE_UNAVAILABLE'
  const hint = 'Describe the link to see its error.'
  return health.state === 'ACTIVE'
    ? undetermined(name, reason, { detail, hint })
    : unmet(name, reason, { detail, hint })
}

const AUTO_CREATE = 'auto.create.mirror.topics'

function autoCreateApplies({ autoCreate, shared, name: link }: LinkFacts, isInherited: boolean): Condition {
  const name = 'AUTO_CREATE_ENABLED'
  if (isInherited && shared.isSplit)
    return unmet(name, 'NO_PRIMARY_SIDE', {
      detail:
        "The link's other half selects the topic, but each cluster is the primary of some selected topics. " +
        'Create the mirror manually before you reverse more topics, or exclude the topic at the other half.',
    })
  if (isInherited) return met(name, "This cluster is the standby, so the filters of the link's other half apply.")
  if (shared.isSuspended)
    return unmet(name, 'AUTO_CREATE_DISABLED', {
      detail: "This cluster is the primary of the selected topics, so the link does not mirror the other one's.",
      hint: 'Create the topic on this cluster, or create the mirror manually.',
    })
  if (autoCreate) return met(name, `Cluster link '${link}' creates mirrors automatically.`)
  return unmet(name, 'AUTO_CREATE_DISABLED', {
    detail: `No mirror has been created, and auto-creation is disabled on cluster link '${link}'.`,
    hint: `Create the mirror, or set ${AUTO_CREATE}.enable=true with ${AUTO_CREATE}.filters that include it.`,
  })
}

/** The own filters decide about every topic that they name, so that an EXCLUDE on either half holds there. */
function inheritsFilters({ autoCreate, filters, shared }: LinkFacts, topic: string): boolean {
  if (!isSelected(shared.inherited, topic)) return false
  const { include, exclude } = decidingFilters(filters, topic)
  return !exclude && !(include && autoCreate && !shared.isSuspended)
}

export function filterConditions({ sourceTopic, link }: Pick<TopicFacts, 'sourceTopic' | 'link'>): Condition[] {
  const isInherited = !isLeftOutOfAutoCreate(sourceTopic, link.shared.inherited) && inheritsFilters(link, sourceTopic)
  const filters = isInherited ? link.shared.inherited : link.filters
  const { include, exclude } = decidingFilters(filters, sourceTopic)
  const enabled = autoCreateApplies(link, isInherited)
  const included = include
    ? met('INCLUDED_BY_FILTER', `${filterText(include)} matches the topic.`)
    : unmet('INCLUDED_BY_FILTER', 'NOT_INCLUDED', {
        detail: filters.length === 0 ? 'The link has no topic filters.' : 'No INCLUDE filter matches the topic.',
        hint: `Add a filter to ${AUTO_CREATE}.filters, or create the mirror manually.`,
      })
  const leftOut = isLeftOutOfAutoCreate(sourceTopic, filters)
  const detail = exclude
    ? `${filterText(exclude)} matches the topic.`
    : `'${sourceTopic}' is mirrored only if requested by name.`
  const excluded =
    exclude || leftOut
      ? unmet('NOT_EXCLUDED_BY_FILTER', exclude ? 'EXCLUDED' : 'LEFT_OUT', {
          detail,
          hint: exclude
            ? `Change ${AUTO_CREATE}.filters, or create the mirror manually.`
            : 'Create the mirror manually.',
        })
      : met('NOT_EXCLUDED_BY_FILTER', 'No EXCLUDE filter matches the topic.')
  return [enabled, included, excluded]
}

/** The conditions for creating a mirror, in the order in which they are reported. */
export function creationConditions({ sourceTopic, mirrorTopic, link, ...facts }: TopicFacts): Condition[] {
  return [
    mayBeMirrored(sourceTopic, mirrorTopic),
    existsAtSource(sourceTopic, link.name, facts.atSource),
    noMirrorLoop(mirrorTopic, facts.origin),
    nameIsFree(mirrorTopic, facts.owner),
  ]
}

/** A switch back must not undo the deletion of a topic. The old copy may have stranded records, so the link keeps it. */
function unlessDeletedHere({ link, mirrorTopic, atSource }: TopicFacts, ofFilters: Condition[]): Condition[] {
  const isOldCopy = atSource.kind === 'found' && link.shared.deletedHere.get(mirrorTopic) === atSource.topic.topicId
  if (!isOldCopy || ofFilters.some(isBlocker)) return ofFilters
  const deleted = unmet('AUTO_CREATE_ENABLED', 'DELETED_AT_PRIMARY', {
    detail:
      'The topic was deleted on this cluster while it was the primary, and the source has an older copy. ' +
      'Delete that copy too, or create the mirror manually if you still need the topic.',
  })
  return ofFilters.map(each => (each.name === deleted.name ? deleted : each))
}

/** The conditions for auto-creating a mirror. */
export function autoCreateConditions(facts: TopicFacts): Condition[] {
  const { link, atSource, origin } = facts
  return [
    linkIsRunning(link),
    sourceIsReachable(link),
    ...creationConditions(facts),
    readableAtSource(atSource, facts.readHint),
    ...(link.prefix === '' ? [] : [isOriginal(origin)]),
    ...unlessDeletedHere(facts, filterConditions(facts)),
  ]
}

/** Conditions that also block creation when their result is UNKNOWN. */
const mustBeKnown: ReadonlySet<ConditionName> = new Set(['SOURCE_TOPIC_EXISTS', 'SOURCE_IS_NO_MIRROR'])

export const isBlocker = ({ name, answer }: Condition): boolean =>
  answer === 'NO' || (answer === 'UNKNOWN' && mustBeKnown.has(name))

/** Throws the condition's error, if it has one. */
export function requireMet({ refusal }: Condition): void {
  if (refusal) throw refusal
}
