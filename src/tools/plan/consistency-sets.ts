/** Finds a consistency set for each Kafka Streams application that qualifies, and says why another does not. */

import { durationText } from '../../core/duration-text.ts'
import { listed } from '../../core/listed.ts'
import { type Finding, finding } from '../../core/vocabulary/findings.ts'
import { topicNameProblem } from '../../link/config/config-values.ts'
import { type ConsistencySet, DEFAULT_HOLD_MS } from '../../link/config/consistency-configs.ts'
import { isSelected } from '../../link/config/name-filters.ts'
import type { PlanDraft } from './plan.ts'
import type { StreamsApplication } from './scan/streams-scan.ts'

export type SetFacts = Pick<PlanDraft, 'source' | 'choice' | 'applications' | 'hidesTopics'>

export interface Proposal {
  readonly sets: readonly ConsistencySet[]
  readonly findings: readonly Finding[]
}

const SUBJECT = 'exactly once'

/** `related` are the further topics that the transactional producers of its topics write. */
type Candidate = StreamsApplication & { readonly related: readonly string[] }

const ownTopicsOf = ({ inputs = [], internal, outputs }: StreamsApplication): string[] =>
  [...new Set([...inputs, ...internal, ...outputs])].sort()

const topicsOf = (candidate: Candidate): string[] => [...ownTopicsOf(candidate), ...candidate.related]

/** A cut would split every transaction that has only some of its topics in the set. */
function withRelated({ source }: SetFacts, application: StreamsApplication): Candidate {
  const own = ownTopicsOf(application)
  const all = new Set(own)
  // The loop also visits the topics that it adds.
  for (const topic of all)
    for (const name of source.streams?.writtenTogether.filter(list => list.includes(topic)).flat() ?? []) all.add(name)
  return { ...application, related: [...all].slice(own.length).sort() }
}

/** Leaves out the applications of which the link would copy nothing. */
export function proposeSets(plan: SetFacts): Proposal {
  const { streams } = plan.source
  const selected = new Set(plan.source.selected.map(({ name }) => name))
  const copied = streams?.applications.filter(each => ownTopicsOf(each).some(name => selected.has(name))) ?? []
  const byBlocker = Map.groupBy(
    copied.map(each => withRelated(plan, each)),
    each => blockerOf(plan, each, selected),
  )
  const proposals = sharingTopics(byBlocker.get(undefined) ?? []).map(members => ({
    members,
    set: setOf(plan, members),
  }))
  const unchecked = streams?.unchecked ?? []
  const hint =
    'Check that the set has every output topic, because the source shows only recent transactions.' +
    (unchecked.length > 0 ? ` The producers of ${listed(unchecked, 5)} are unknown.` : '')
  const ofGrant = streams?.deniesOffsets
    ? ' The set needs READ on the topic __consumer_offsets, which exposes the offsets of all groups.'
    : ''
  const proposed = proposals.map(({ members, set: { groups, topics } }) => {
    const own = new Set(members.flatMap(ownTopicsOf))
    const related = [...new Set(members.flatMap(topicsOf))].filter(name => !own.has(name))
    const ofRelated =
      related.length > 0
        ? ` It includes ${listed(related, 5)}, which other transactional producers of its topics write.`
        : ''
    const message = `With Kafka Streams 4.0 or later, ${listed(groups)} can fail over exactly once. The plan enables a consistency set of ${listed(topics)}.`
    return finding('INFO', SUBJECT, message + ofRelated + ofGrant + sizingText(plan, topics), hint)
  })
  const refused = [...byBlocker].flatMap(([blocker, all]) => {
    const ids = all.map(({ id }) => id)
    const message = `The plan enables no consistency set for ${listed(ids, 5)}, because ${blocker}.`
    return blocker === undefined ? [] : finding('INFO', SUBJECT, message)
  })
  return { sets: proposals.map(({ set }) => set), findings: [...proposed, ...refused] }
}

function sizingText({ source, choice }: SetFacts, topics: readonly string[]): string {
  if (choice.mode !== 'joined') return ''
  const unknown = source.selected.flatMap(({ name, bytesPerSecond }) =>
    bytesPerSecond === undefined && topics.includes(name) ? name : [],
  )
  const outage = `an outage of ${durationText(DEFAULT_HOLD_MS)}`
  return unknown.length > 0
    ? ` The write rate of ${listed(unknown, 5)} is unknown, so the nodes' disk limit may be too low for ${outage}.`
    : ` The nodes' disk limit has room for its backlog after ${outage}.`
}

function blockerOf(plan: SetFacts, application: Candidate, selected: ReadonlySet<string>): string | undefined {
  const { transactionVersion = 0, deniesOffsets, unchecked } = plan.source.streams ?? {}
  const { id, inputs = [], isTransactional, related } = application
  const unselected = [
    ...ownTopicsOf(application).filter(name => !selected.has(name)),
    ...(isSelected(plan.source.groupFilters, id) ? [] : [`the group ${id}`]),
  ]
  const outside = related.filter(name => !selected.has(name))
  const unknown = topicsOf(application).filter(name => unchecked?.includes(name))
  const progress = topicsOf(application).find(name => plan.applications.connectOffsets.includes(name))
  return [
    plan.choice.mode === 'client' && 'an exactly-once failover needs joined or standalone mode',
    transactionVersion < 2 && 'the source does not report the feature transaction.version=2 of Kafka 4.0',
    plan.hidesTopics && 'the source may hide topics from the principal',
    isTransactional === undefined &&
      'the source does not name the transactional producers, which needs READ on the topics and DESCRIBE on the transactional ids',
    !isTransactional && 'the source shows no recent transaction of processing.guarantee=exactly_once_v2',
    inputs.length === 0 && 'the source shows no committed offsets, so the input topics are unknown',
    unselected.length > 0 && `the link would not copy ${listed(unselected, 5)}`,
    outside.length > 0 &&
      `a transactional producer of the set's topics also writes ${listed(outside, 5)}, which the link would not copy`,
    unknown.length > 0 &&
      `the source does not name every transactional producer of ${listed(unknown, 5)}, so the set could split their transactions. Check that the principal has DESCRIBE on all transactional ids`,
    progress !== undefined && `${progress} is a progress topic of the link`,
    topicNameProblem(id) !== undefined && 'such an application id cannot name a set',
    deniesOffsets === undefined && 'it is unknown whether the link may read the topic __consumer_offsets',
  ].find(text => text !== false)
}

/** Puts applications that share a topic in one list, also if they share it only through a third one. */
function sharingTopics(applications: readonly Candidate[]): Candidate[][] {
  return applications.reduce<Candidate[][]>((lists, next) => {
    const own = new Set(topicsOf(next))
    const sharing = lists.filter(list => list.flatMap(topicsOf).some(name => own.has(name)))
    return [...lists.filter(list => !sharing.includes(list)), [...sharing.flat(), next]]
  }, [])
}

/**
 * A prefix also covers the internal topics of a later topology, but it must not take those of another application. The
 * known topics keep their names, because a prefix misses a topic that ACLs hide from the link.
 */
function setOf({ source }: SetFacts, members: readonly Candidate[]): ConsistencySet {
  const groups = members.map(({ id }) => id).sort()
  const topics = new Set(members.flatMap(topicsOf))
  const foreign = [
    ...source.topics.flatMap(({ name }) => (topics.has(name) ? [] : name)),
    ...(source.streams?.applications ?? []).flatMap(({ id }) => (groups.includes(id) ? [] : `${id}-`)),
  ]
  const prefixes = members
    .flatMap(({ id, internal }) => (internal.length > 0 ? `${id}-` : []))
    .filter(prefix => !foreign.some(name => name.startsWith(prefix)))
  return { name: groups[0] ?? '', topics: [...[...topics].sort(), ...prefixes.map(prefix => `${prefix}*`)], groups }
}
