/**
 * Finds what the lag of a failover omits: source partitions that the mirror has not created, and whatever a source that
 * does not respond has received since its last response.
 */

import { withDeadline } from '../../../../core/async/time-limit.ts'
import { coded } from '../../../../core/vocabulary/warnings.ts'
import { sourceTimeoutMs } from '../../../config/recovery-configs.ts'
import { missingPartitions } from '../../../mirror/partition/missing-partitions.ts'
import { isSameTopicId } from '../../../mirror/partition/topic-identity.ts'
import type { OperationContext } from '../../../runtime/operation-context.ts'
import type { LinkRecord } from '../../../state/records/link-record.ts'
import { hasSourceOffsets } from '../../../state/records/mirror-phase.ts'
import { queryTopics } from '../../../tasks/query-topics.ts'
import type { MirrorWarnings } from './plan-warnings.ts'

const OUTDATED_LAG = 'The source does not respond, so the lag is as of its last response and omits any later records.'

/** A check at the source. The stop does not wait for it, and stores `withoutResponse` if it has no result yet. */
interface SourceCheck<T> {
  readonly withoutResponse: T
  /** Never rejects. */
  readonly result: Promise<T>
}

/** Start this before the stop, which discards the link's partition counts. */
export function findOmittedPartitions(
  { desired, runtime, clock }: Pick<OperationContext, 'desired' | 'runtime' | 'clock'>,
  { linkId }: LinkRecord,
  topics: readonly string[],
  request: { readonly isDrill?: boolean },
): SourceCheck<MirrorWarnings> {
  const link = runtime(linkId)
  const mirrors = topics.flatMap(topic => desired.mirror(linkId, topic) ?? []).filter(hasSourceOffsets)
  // Without a response, the result of the last partition sync applies.
  const counts = new Map(mirrors.map(({ mirrorTopic }) => [mirrorTopic, link?.mirror(mirrorTopic)?.sourcePartitions]))
  const read = async (): Promise<MirrorWarnings> => {
    const source = link?.health.state === 'ACTIVE' ? link.source : undefined
    if (!link || !source || mirrors.length === 0) return warningsFor(counts, link?.health.state === 'UNAVAILABLE')
    const names = mirrors.map(({ sourceTopic }) => sourceTopic)
    const response = await withDeadline(clock, sourceTimeoutMs(link.configs, request), signal =>
      queryTopics(names, some => source.describeTopics(some, signal), signal),
    ).catch(() => undefined)
    const found = new Map(response?.found.map(topic => [topic.name, topic]))
    for (const { mirrorTopic, sourceTopic, sourceTopicId } of mirrors) {
      const topic = found.get(sourceTopic)
      if (topic && isSameTopicId(topic.topicId, sourceTopicId)) counts.set(mirrorTopic, topic.partitions.length)
    }
    return warningsFor(counts, !response || (response.found.length === 0 && response.errors.length > 0))
  }
  return { withoutResponse: warningsFor(counts, true), result: read() }
}

const warningsFor =
  (counts: ReadonlyMap<string, number | undefined>, isSilent: boolean): MirrorWarnings =>
  record => {
    const missing = missingPartitions(record, counts.get(record.mirrorTopic) ?? 0)
    const omitted =
      missing !== undefined &&
      `The failover leaves out ${missing}, which the mirror has not created. ` +
        'Those records stay at the source, and keys map to other partitions until you add the missing ones.'
    return [
      ...coded('LAG_OUTDATED', isSilent && counts.has(record.mirrorTopic) && OUTDATED_LAG),
      ...coded('PARTITIONS_OMITTED', omitted),
    ]
  }
