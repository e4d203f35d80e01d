/**
 * Determines from a remote cluster's status topic whether one of its topics is a mirror, and of what. Used by mirror
 * creation, auto-create and the chain check.
 */
import { messageOf } from '../../../core/errors.ts'
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import { SourceError, type SourceTopicConfig } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { StatusContents } from './status-contents.ts'
import { type ChainEnd, type ChainHop, hopsMax, isMirroring, type MirrorStatus } from './status-records.ts'

/** The result of reading a remote cluster's `__lockstep_status`. */
export type SourceStatusView =
  | { readonly kind: 'read'; readonly contents: StatusContents }
  /** The cluster runs no Lockstep. With `hasTopic`, it does, but has published nothing yet. */
  | { readonly kind: 'absent'; readonly hasTopic?: boolean }
  /** The link's principal may not read it. */
  | { readonly kind: 'refused'; readonly message: string }
  /** The read failed. `contents` is from the last successful read. */
  | { readonly kind: 'failed'; readonly error: unknown; readonly contents: StatusContents | undefined }

/** True if the read failed in a way that a retry may fix. */
export const isOutage = (view: SourceStatusView): view is Extract<SourceStatusView, { readonly kind: 'failed' }> =>
  view.kind === 'failed' &&
  !(view.error instanceof SourceError && ['protocol', 'cluster-id'].includes(view.error.failure))

export type SourceChain =
  | { readonly kind: 'origin' }
  /** `hops`: what the topic mirrors, then what that mirrors, and so on. */
  | {
      readonly kind: 'mirror'
      readonly hops: readonly ChainHop[]
      readonly end: ChainEnd
      readonly record: MirrorStatus
    }
  | {
      readonly kind: 'unknown'
      readonly why: 'absent' | 'refused' | 'failed' | 'unreadable'
      readonly message: string
      /** Only Lockstep creates mirrors, and it creates its status topic at startup. A chain ends at plain Kafka. */
      readonly isPlainKafka?: boolean
    }

/** A topic of the remote cluster. The zero uuid stands for any topic of the name. */
export interface RequestedTopic {
  readonly name: string
  readonly topicId: Uuid
}

export function chainOf(view: SourceStatusView, topic: RequestedTopic): SourceChain {
  switch (view.kind) {
    case 'absent':
      return {
        kind: 'unknown',
        why: 'absent',
        message: 'the remote cluster publishes no __lockstep_status',
        isPlainKafka: !view.hasTopic,
      }
    case 'refused':
      return { kind: 'unknown', why: 'refused', message: view.message }
    case 'failed': {
      const message = `__lockstep_status of the remote cluster could not be read: ${messageOf(view.error)}`
      return { kind: 'unknown', why: 'failed', message }
    }
    case 'read': {
      const record = mirrorOf(view.contents, topic)
      if (record) return { kind: 'mirror', hops: record.chain, end: knownEnd(record.chainEnd), record }
      const problem = view.contents.problemOf(topic.name)
      if (problem === undefined) return { kind: 'origin' }
      const message = `__lockstep_status of the remote cluster has no usable entry for topic ${topic.name}: ${problem}`
      return { kind: 'unknown', why: 'unreadable', message }
    }
  }
}

/** After a failed read, those of the last successful one. */
const contentsOf = (view: SourceStatusView | undefined): StatusContents | undefined =>
  view?.kind === 'read' || view?.kind === 'failed' ? view.contents : undefined

/**
 * The published configs of a remote topic, whose cluster overrides them for a write fence or a retention hold.
 * Undefined means that DescribeConfigs applies.
 */
export function trueConfigs(
  view: SourceStatusView,
  topic: RequestedTopic,
): ReadonlyMap<string, SourceTopicConfig> | undefined {
  const contents = contentsOf(view)
  if (!contents) return undefined
  const held = heldLimitsOf(contents, topic).map(limit => ({ ...limit, overridden: true }))
  const configs = [...(mirrorOf(contents, topic)?.configs ?? []), ...held]
  if (configs.length === 0) return undefined
  return new Map(configs.map(({ name, value, overridden }) => [name, { value, overridden }]))
}

/** False only if the source of this mirror is known to have no retention hold. */
export function mayHoldRetention(view: SourceStatusView | undefined, mirror: MirrorRecord): boolean {
  const contents = contentsOf(view)
  return !contents || heldLimitsOf(contents, { name: mirror.sourceTopic, topicId: mirror.sourceTopicId }).length > 0
}

const heldLimitsOf = (contents: StatusContents, { name, topicId }: RequestedTopic) =>
  contents.mirrorsNamed(name).flatMap(record => (isSameTopicId(record.topicId, topicId) && record.heldLimits) || [])

/**
 * True if the source of this mirror may have the write fence of a reverse, although the view does not show that. Its
 * configs must then not be copied, because a failover would keep the fence's values for good.
 */
export function mayHaveUnpublishedFence(view: SourceStatusView, mirror: MirrorRecord): boolean {
  const { state, reversal, sourceTopic: name, sourceTopicId: topicId } = mirror
  if (!reversal || (state !== 'PENDING_SYNCHRONIZE' && state !== 'PENDING_STOPPED')) return false
  const contents = contentsOf(view)
  return !contents || !mirrorOf(contents, { name, topicId })
}

/** The principals that a mirror's write fence names. Undefined unless the source publishes a running mirror. */
export function fencedWritersOf(view: SourceStatusView, topic: string): readonly string[] | undefined {
  const contents = contentsOf(view)
  const mirror = contents?.mirrorsNamed(topic).find(isMirroring)
  return mirror && (mirror.deniedWriters ?? [])
}

/** The topic's status record, if it is currently a mirror. */
function mirrorOf(contents: StatusContents, { name, topicId }: RequestedTopic): MirrorStatus | undefined {
  return contents.mirrorsNamed(name).find(record => isMirroring(record) && isSameTopicId(record.topicId, topicId))
}

const ends: readonly string[] = ['origin', 'unchecked', 'loop', 'too-long'] satisfies ChainEnd[]

/** A value from another Lockstep version counts as 'unchecked'. */
export const knownEnd = (text: string): ChainEnd => (ends.includes(text) ? (text as ChainEnd) : 'unchecked')

/** What stands behind a mirror here: its source, then the chain behind that. */
export interface MirrorChain {
  readonly hops: readonly ChainHop[]
  readonly end: ChainEnd
  /** The chain comes back to the mirror itself. */
  readonly isLoop: boolean
}

/** Identifies a mirror. Without an id it does not exist yet, and any topic of that name matches. */
export interface MirrorPlace {
  readonly clusterId: string
  readonly topic: string
  readonly topicId: Uuid | undefined
}

/** The whole chain of a mirror. It ends at the first repeated topic, or after `hopsMax` hops. */
export function mirrorChain(place: MirrorPlace, source: ChainHop, behind: SourceChain | MirrorChain): MirrorChain {
  const further = 'hops' in behind ? behind : { hops: [], end: 'origin' as const }
  const end: ChainEnd =
    'kind' in behind && behind.kind === 'unknown' && !behind.isPlainKafka ? 'unchecked' : further.end
  const hops: ChainHop[] = []
  for (const hop of [source, ...further.hops]) {
    if (isPlace(hop, place)) return { hops: [...hops, hop], end: 'loop', isLoop: true }
    if (hops.some(known => isSameTopic(known, hop))) return { hops, end: 'loop', isLoop: false }
    if (hops.length === hopsMax) return { hops, end: 'too-long', isLoop: false }
    hops.push(hop)
  }
  return { hops, end, isLoop: false }
}

const isPlace = ({ clusterId, topic, topicId }: ChainHop, place: MirrorPlace): boolean =>
  clusterId === place.clusterId &&
  topic === place.topic &&
  (place.topicId === undefined || topicId === ZERO_UUID || topicId === place.topicId)

const isSameTopic = (left: ChainHop, right: ChainHop): boolean =>
  left.clusterId === right.clusterId && left.topic === right.topic && left.topicId === right.topicId

/** For messages: `orders of cluster A, orders of cluster B`. */
export const chainText = (hops: readonly ChainHop[]): string =>
  hops.map(({ topic, clusterId }) => `${topic} of cluster ${clusterId}`).join(', ')
