/** Derives upper bounds for the divergence points from both clusters' stop points. A restore then verifies them. */

import type { DestinationTopic, SourceTopic } from '../../ports/index.ts'
import type { StatusContents } from '../../remote/status/status-contents.ts'
import type { StopPointStatus } from '../../remote/status/status-records.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'

/** The stop points that one cluster has recorded. */
interface Stopped {
  readonly points: readonly Pick<StopPointStatus, 'partition' | 'stopOffset' | 'ofSource'>[]
  /** The partition count at the time of the stop. */
  readonly partitions: number
}

/**
 * By partition, the offset at which a mirror stopped and the copies diverge. If both clusters have a stop point, after
 * several switchovers, the larger counts. The end of a source that withdrew from a reverse counts only if its mirror
 * has no stop point, because the mirror may have stopped with fewer records, or none. A partition added after a stop
 * has no records in common. `ofPeer` has only the remote cluster's stop points, and `abortedFrom` says where the
 * transactions begin that their stop has aborted.
 */
export function recordedEnds(
  { desired, destination }: Pick<OperationContext, 'desired' | 'destination'>,
  { linkId }: Pick<LinkRecord, 'linkId'>,
  of: { readonly topic: DestinationTopic; readonly sourceTopic: SourceTopic; readonly contents: StatusContents },
): Record<'common' | 'ofPeer' | 'abortedFrom', ReadonlyMap<number, number>> & {
  readonly peerPoints: ReadonlyMap<number, StopPointStatus>
  /** The topic is writable here, and the remote cluster has not taken it over since. */
  readonly tookOverLast: boolean
} {
  const { topic, sourceTopic, contents } = of
  const { topicId } = sourceTopic
  const points = contents.stopPoints(topicId).filter(point => {
    const isOurs = point.sourceClusterId === destination.clusterId && point.sourceTopicId === topic.topicId
    return point.linkId === linkId && isOurs
  })
  const { partitions = 0 } = contents.mirrorOf(linkId, { mirrorTopic: sourceTopic.name, topicId }) ?? {}
  const own = desired.mirror(linkId, topic.name)
  const isOwn = own?.topicId === topic.topicId && own.sourceTopicId === topicId
  const here = isOwn ? [{ points: own.stopPoints, partitions: own.startOffsets.length }] : []
  const aborted = points.flatMap(({ partition, abortedFrom }) =>
    abortedFrom === undefined ? [] : [[partition, abortedFrom] as const],
  )
  const there = { points, partitions }
  return {
    common: endsOf([there, ...here], topic.partitions),
    ofPeer: endsOf([there], topic.partitions),
    abortedFrom: new Map(aborted),
    peerPoints: new Map(points.map(point => [point.partition, point])),
    tookOverLast: isOwn && own.state === 'STOPPED' && takeoverMsOf(own.stopPoints) > takeoverMsOf(points),
  }
}

/** A cancelled restore changes the time of the state, but makes no cluster the primary. */
const takeoverMsOf = (points: readonly { readonly timeMs: number }[]): number =>
  points.reduce((latest, { timeMs }) => Math.max(latest, timeMs), -1)

/** `partitions` is the topic's current partition count. */
export function endsOf(stopped: readonly Stopped[], partitions: number): ReadonlyMap<number, number> {
  const ends = stopped.flatMap(({ points, partitions: known }) => {
    const [first] = points
    if (!first || known === 0) return []
    const added = Array.from({ length: Math.max(0, partitions - known) }, (_, index) => known + index)
    return [...points, ...added.map(partition => ({ partition, stopOffset: 0, ofSource: first.ofSource }))]
  })
  const largest = (of: typeof ends) => {
    const found = new Map<number, number>()
    for (const { partition, stopOffset } of of) found.set(partition, Math.max(stopOffset, found.get(partition) ?? 0))
    return found
  }
  const ofMirrors = largest(ends.filter(({ ofSource }) => !ofSource))
  return new Map([...largest(ends.filter(({ ofSource }) => ofSource)), ...ofMirrors])
}
