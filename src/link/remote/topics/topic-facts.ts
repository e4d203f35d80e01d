/** Gathers the facts that the conditions of a source topic depend on, from the link, its records and both clusters. */

import type { Uuid } from '../../../core/uuid.ts'
import type { MirrorView } from '../../api/engine-api.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { type NameFilter, parseNameFilters } from '../../config/name-filters.ts'
import type { Destination, SourceTopic } from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import type { LinkHealth } from '../../state/link-health.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { TopicOrigin, TopicOrigins } from '../status/chain-rules.ts'
import type { SharedSelection } from './shared-selection.ts'

/** The result of describing the topic at the source. */
export type AtSource =
  | { readonly kind: 'found'; readonly topic: SourceTopic }
  /** Not there, or hidden from the link. */
  | { readonly kind: 'missing' }
  /** Forbidden; the message is a clause. */
  | { readonly kind: 'refused'; readonly message: string }
  /** The request failed; the message is a clause. */
  | { readonly kind: 'unanswered'; readonly message: string }

export interface LinkFacts {
  readonly linkId: Uuid
  readonly name: string
  readonly prefix: string
  readonly isPaused: boolean
  readonly autoCreate: boolean
  readonly filters: readonly NameFilter[]
  readonly shared: SharedSelection
  /** Undefined until the link has started on this node. */
  readonly health: LinkHealth | undefined
}

/** What already uses the mirror's name on this cluster. */
export type NameOwner =
  | { readonly kind: 'topic' }
  /** `throttled` is a clause about the quota for which the creation waits. */
  | { readonly kind: 'creation'; readonly throttled: string | undefined }
  | { readonly kind: 'mirror'; readonly link: string; readonly state: string }

export interface TopicFacts {
  readonly link: LinkFacts
  readonly sourceTopic: string
  readonly mirrorTopic: string
  readonly atSource: AtSource
  readonly origin: TopicOrigin
  /** Undefined if the name is free, or belongs to the link's own mirror of this topic. */
  readonly owner: NameOwner | undefined
  /** The link's own mirror of this topic, if its topic is still there. */
  readonly mirror: MirrorView | undefined
  /** Why the last attempt to create it failed. */
  readonly attempt: TaskError | undefined
  /** The remedy for a denied READ, if the source's ACLs were consulted. */
  readonly readHint?: string | undefined
}

/** Topics of this cluster and what is recorded of them. */
export interface TopicsHere {
  readonly desired: DesiredState
  readonly destination: Pick<Destination, 'topic'>
  /** Needed only for explanations. */
  readonly throttledCreations?: { reasonOf(mirrorTopic: string): string | undefined }
}

/** What facts are gathered from. */
export interface FactSources extends TopicsHere {
  /** May be omitted if only topics without a mirror are evaluated. */
  readonly describe?: (record: MirrorRecord) => MirrorView
  readonly attempts?: ReadonlyMap<string, TaskError>
}

export function linkFacts(
  { linkId, name }: Pick<LinkRecord, 'linkId' | 'name'>,
  configs: LinkConfigs,
  health: LinkHealth | undefined,
  shared: SharedSelection,
): LinkFacts {
  return {
    linkId,
    name,
    prefix: configs.must('cluster.link.prefix'),
    isPaused: configs.must('cluster.link.paused'),
    autoCreate: configs.must('auto.create.mirror.topics.enable'),
    filters: parseNameFilters(configs.must('auto.create.mirror.topics.filters'), 'topicFilters'),
    shared,
    health,
  }
}

/** Calls `origins` only for a topic that the source has. */
export function topicFacts(
  sources: FactSources,
  link: LinkFacts,
  topic: { readonly name: string; readonly atSource: AtSource; readonly origins: TopicOrigins },
): TopicFacts {
  const { name: sourceTopic, atSource, origins } = topic
  const mirrorTopic = `${link.prefix}${sourceTopic}`
  const record = ownMirror(sources, link.linkId, mirrorTopic)
  return {
    link,
    sourceTopic,
    mirrorTopic,
    atSource,
    origin:
      atSource.kind === 'found'
        ? origins(atSource.topic, mirrorTopic)
        : { kind: 'unknown', reason: 'the source returned no metadata for the topic' },
    owner: record ? undefined : nameOwner(sources, mirrorTopic),
    mirror: record && sources.describe?.(record),
    attempt: sources.attempts?.get(sourceTopic),
  }
}

/** The record of the link's mirror, while it is bound to the topic that has its name here. */
export function ownMirror(
  { desired, destination }: TopicsHere,
  linkId: Uuid,
  mirrorTopic: string,
): MirrorRecord | undefined {
  const record = desired.mirror(linkId, mirrorTopic)
  return record && destination.topic(mirrorTopic)?.topicId === record.topicId ? record : undefined
}

export function nameOwner(
  { desired, destination, throttledCreations }: TopicsHere,
  mirrorTopic: string,
): NameOwner | undefined {
  if (desired.creationOf(mirrorTopic)) return { kind: 'creation', throttled: throttledCreations?.reasonOf(mirrorTopic) }
  const topic = destination.topic(mirrorTopic)
  if (!topic) return undefined
  const records = [...desired.mirrorsOfTopic(topic.topicId)]
  const record = records.find(({ state }) => state !== 'STOPPED') ?? records[0]
  if (!record) return { kind: 'topic' }
  return { kind: 'mirror', link: desired.link(record.linkId)?.name ?? record.linkId, state: record.state }
}
