/** Selects the topics whose group offsets a link syncs: its mirrors, and the local topics that the peer mirrors. */

import type { Uuid } from '../../../core/uuid.ts'
import type { MirrorState } from '../../../core/vocabulary/mirror-states.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { TopicType } from '../../config/name-filters.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import type { Destination, SourceCluster } from '../../ports/index.ts'
import type { StatusContents } from '../../remote/status/status-contents.ts'
import type { MirrorStatus } from '../../remote/status/status-records.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { hasSourceOffsets } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { followsSource } from '../../state/records/mirror-topic-state.ts'
import { withSameSource } from '../same-source.ts'

/** One topic of this cluster with its counterpart. */
export interface SyncedTopic {
  /** Its name at the other cluster. */
  readonly remoteTopic: string
  /** Its name here. */
  readonly topic: string
  readonly topicId: Uuid
  readonly partitions: number
  /** Where a mirror's logs begin once they are filled or fetched. Index = partition. */
  readonly startOffsets?: readonly number[]
}

/** The topics of one round, with checks that they are still synced when their offsets are written. */
export interface SyncedTopics {
  readonly topicType: TopicType
  readonly topics: readonly SyncedTopic[]
  /** Whether offsets of this partition here are still written. */
  isSynced(topic: string, partition: number): boolean
  /** Called after the offsets were read: the topics, by their names here, to which those offsets really refer. */
  confirmed(): Promise<{ readonly names: ReadonlySet<string>; readonly errors: readonly TaskError[] }>
}

interface LocalMirrorsParts {
  readonly desired: DesiredState
  readonly linkId: Uuid
  readonly source: SourceCluster
  readonly signal: AbortSignal
}

/** The link's own mirrors, whose offsets are synced in the same direction as their records. */
export function localMirrors(
  { desired, linkId, source, signal }: LocalMirrorsParts,
  mirrors: readonly MirrorRecord[],
): SyncedTopics {
  const topicIds = new Set(mirrors.map(({ topicId }) => topicId))
  return {
    topicType: 'LOCAL_MIRROR',
    topics: mirrors.map(({ sourceTopic, mirrorTopic, topicId, startOffsets }) => {
      return { remoteTopic: sourceTopic, topic: mirrorTopic, topicId, partitions: startOffsets.length, startOffsets }
    }),
    isSynced: (topic, partition) => {
      const record = desired.mirror(linkId, topic)
      return (
        record !== undefined &&
        topicIds.has(record.topicId) &&
        hasSourceOffsets(record) &&
        !hasFailed(record, partition)
      )
    },
    // Commits name a topic without its id. Those in a recreated source topic refer to records that the mirror lacks.
    confirmed: async () => {
      const { same, errors } = await withSameSource(source, mirrors, signal)
      return { names: new Set(same.map(({ mirrorTopic }) => mirrorTopic)), errors }
    },
  }
}

/** The number of partitions of each mirror, by its source topic. */
export const sourcePartitions = (mirrors: readonly MirrorRecord[]): Map<string, number> =>
  new Map(mirrors.map(({ sourceTopic, startOffsets }) => [sourceTopic, startOffsets.length]))

/** The source's log may have diverged from a failed partition, so its newer offsets mean nothing here. */
export const hasFailed = ({ failures }: MirrorRecord, partition: number): boolean =>
  failures.some(failure => failure.partition === partition)

/**
 * The local topics that the peer mirrors, whose offsets are synced back from there. `again` rereads the peer's status,
 * and resolves to undefined if that fails.
 */
export function remoteMirrors(
  parts: { readonly desired: DesiredState; readonly destination: Destination },
  link: LinkRecord,
  of: { readonly contents: StatusContents; readonly again: () => Promise<StatusContents | undefined> },
): SyncedTopics {
  const { desired, destination } = parts
  const found = mirroredThere(parts, link, of.contents)
  const ids = new Map(found.map(({ topic, topicId }) => [topic, topicId]))
  return {
    topicType: 'REMOTE_MIRROR',
    topics: found,
    isSynced: topic => {
      const topicId = ids.get(topic)
      return topicId !== undefined && destination.topic(topic)?.topicId === topicId && isOrdinary(desired, topicId)
    },
    // A remote mirror that stopped meanwhile may have its own records, and offsets in those mean nothing here.
    confirmed: async () => {
      const contents = await of.again()
      const there = contents ? mirroredThere(parts, link, contents) : []
      const before = new Map(found.map(({ topic, mirrorEpoch }) => [topic, mirrorEpoch]))
      const same = there.filter(now => before.get(now.topic) === now.mirrorEpoch)
      return { names: new Set(same.map(({ topic }) => topic)), errors: [] }
    },
  }
}

const isOrdinary = (desired: DesiredState, topicId: Uuid) =>
  [...desired.mirrorsOfTopic(topicId)].every(({ state }) => state === 'STOPPED')

interface MirroredThere extends SyncedTopic {
  /** Changes whenever the remote mirror changes its state or is recreated. */
  readonly mirrorEpoch: string
}

function mirroredThere(
  { desired, destination }: { readonly desired: DesiredState; readonly destination: Destination },
  { linkId }: LinkRecord,
  contents: StatusContents,
): readonly MirroredThere[] {
  const found = (mirror: MirrorStatus): readonly MirroredThere[] => {
    const [source] = mirror.chain
    // The peer's status does not say which partitions have failed, and their offsets may refer to other records.
    const isExact = mirror.state === 'PAUSED' || followsSource(mirror.state as MirrorState)
    if (mirror.linkId !== linkId || !isExact) return []
    if (source?.clusterId !== destination.clusterId) return []
    const topic = destination.topic(source.topic)
    if (!topic || !isSameTopicId(topic.topicId, source.topicId) || !isOrdinary(desired, topic.topicId)) return []
    const { name, topicId, partitions } = topic
    const mirrorEpoch = `${mirror.topicId} ${mirror.stateEpoch}`
    return [{ remoteTopic: mirror.mirrorTopic, topic: name, topicId, partitions, mirrorEpoch }]
  }
  return contents
    .mirrorTopicsOf(linkId)
    .flatMap(name => contents.mirrorsNamed(name))
    .flatMap(found)
}
