/**
 * Counts stranded records: offsets at the old source beyond the point where a mirror stopped. Nothing copies them. The
 * count follows from the durable stop points and the source's end offsets, so it needs no state of its own.
 */

import type { Uuid } from '../../../core/uuid.ts'
import type { StrandedView } from '../../api/engine-api.ts'
import type { TaskError } from '../../api/statuses.ts'
import { forwardsProduce } from '../../config/forwarding-configs.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import type { SourceCluster, SourceTopic } from '../../ports/index.ts'
import { isOutage } from '../../remote/status/source-chain.ts'
import type { SourceStatus } from '../../remote/status/source-status.ts'
import type { StatusContents } from '../../remote/status/status-contents.ts'
import { isMirroring } from '../../remote/status/status-records.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import { queryTopics } from '../query-topics.ts'
import { taskErrorOf } from '../sync-task.ts'

const PERIOD_MS_MIN = 5000
/** Limits the average load on the source to 20 topics per second. */
const PERIOD_MS_PER_TOPIC = 50

type Parts = Pick<EngineParts, 'desired' | 'destination' | 'clock' | 'logger'>

type Found = Pick<StrandedView, 'partitions' | 'bothStopped'>

interface SourceEnds {
  readonly topic: SourceTopic
  readonly ends: ReadonlyMap<number, number>
}

export class StrandedRecords {
  readonly #parts: Parts
  readonly #linkId: Uuid
  readonly #found = new Map<string, StrandedView>()

  constructor(parts: Parts, linkId: Uuid) {
    this.#parts = parts
    this.#linkId = linkId
  }

  get periodMs(): number {
    return Math.max(PERIOD_MS_MIN, this.#found.size * PERIOD_MS_PER_TOPIC)
  }

  /** The result of the last successful check since the mirror stopped. */
  of(mirror: MirrorRecord): StrandedView | undefined {
    return this.#found.get(stopKey(mirror))
  }

  forget(): void {
    this.#found.clear()
  }

  /** Checks all stopped mirrors. A topic that cannot be checked keeps its last result. */
  async check(
    link: { readonly source: SourceCluster; readonly status: SourceStatus },
    signal: AbortSignal,
  ): Promise<readonly TaskError[]> {
    const mirrors = this.#parts.desired.mirrorsOf(this.#linkId).filter(isWatched)
    const keys = new Set(mirrors.map(stopKey))
    for (const key of this.#found.keys()) if (!keys.has(key)) this.#found.delete(key)
    if (mirrors.length === 0) return []
    const { found, errors } = await readEnds(
      link.source,
      mirrors.map(({ sourceTopic }) => sourceTopic),
      signal,
    )
    // Read after the offsets: a source that grew because it now mirrors this cluster has published that by then.
    const view = await link.status.newest()
    if (isOutage(view)) throw view.error
    const contents = view.kind === 'read' ? view.contents : undefined
    for (const mirror of mirrors) {
      const there = found.get(mirror.sourceTopic)
      if (there)
        this.#record(mirror, there === 'deleted' ? { partitions: [] } : this.#stranded(mirror, there, contents))
    }
    return errors
  }

  #stranded(mirror: MirrorRecord, { topic, ends }: SourceEnds, contents: StatusContents | undefined): Found {
    const { clusterId } = this.#parts.destination
    const reversed = (contents?.mirrorsNamed(topic.name) ?? []).filter(
      ({ topicId, chain }) => isSameTopicId(topicId, topic.topicId) && chain.some(hop => hop.clusterId === clusterId),
    )
    if (reversed.some(isMirroring)) return { partitions: [] }
    // Both clusters have what either one mirrored from the other. A recreated source topic shares nothing.
    const isSameTopic = isSameTopicId(topic.topicId, mirror.sourceTopicId)
    const ofPeer = reversed
      .flatMap(({ topicId }) => contents?.stopPoints(topicId) ?? [])
      .filter(({ ofSource }) => !ofSource)
    const stopPoints = [...(isSameTopic ? mirror.stopPoints : []), ...ofPeer]
    const shared = new Map<number, number>()
    for (const { partition, stopOffset } of stopPoints)
      shared.set(partition, Math.max(stopOffset, shared.get(partition) ?? 0))
    const partitions = [...ends]
      .map(([partition, endOffset]) => {
        // A partition that was reassigned to a Kafka broker while mirroring has no stop point to compare with.
        const wasMirrored = isSameTopic && partition < mirror.startOffsets.length
        return { partition, startOffset: shared.get(partition) ?? (wasMirrored ? endOffset : 0), endOffset }
      })
      .filter(({ startOffset, endOffset }) => endOffset > startOffset)
      .sort((a, b) => a.partition - b.partition)
    return { partitions, ...(ofPeer.length > 0 && { bothStopped: true as const }) }
  }

  #record(mirror: MirrorRecord, found: Found): void {
    const { desired, clock, logger } = this.#parts
    const records = found.partitions.reduce((sum, { startOffset, endOffset }) => sum + endOffset - startOffset, 0)
    if (records > 0 && !this.of(mirror)?.records)
      logger.warn('records are stranded at the source of a stopped mirror', { topic: mirror.mirrorTopic, records })
    const mayBeRetried = forwardsProduce(desired.link(this.#linkId)?.configs)
    this.#found.set(stopKey(mirror), { records, ...found, checkedTimeMs: clock.nowMs(), mayBeRetried })
  }
}

const stopKey = ({ topicId, stateEpoch }: MirrorRecord): string => `${topicId}/${stateEpoch}`

/** The source of a withdrawn reverse is STOPPED too, but never was a mirror. */
const isWatched = ({ state, stopPoints }: MirrorRecord): boolean =>
  state === 'STOPPED' && stopPoints.some(({ ofSource }) => !ofSource)

/** Topics that could not be read are absent from `found`. */
async function readEnds(source: SourceCluster, names: readonly string[], signal: AbortSignal) {
  const describe = async (some: readonly string[]) => {
    const topics = new Map((await source.describeTopics(some, signal)).map(topic => [topic.name, topic]))
    return some.map(name => ({ name, topic: topics.get(name) }))
  }
  const { found: described, errors } = await queryTopics(names, describe, signal)
  const found = new Map<string, SourceEnds | 'deleted'>()
  const query = { spec: 'latest', isolation: 'read_uncommitted', signal } as const
  await Promise.all(
    described.map(async ({ name, topic }) => {
      try {
        const partitions = topic?.partitions.map(({ partition }) => partition) ?? []
        found.set(name, topic ? { topic, ends: await source.listOffsets(name, partitions, query) } : 'deleted')
      } catch (error) {
        errors.push(taskErrorOf(error, { topic: name }))
      }
    }),
  )
  return { found, errors }
}
