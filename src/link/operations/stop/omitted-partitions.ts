/**
 * Finds what the lag of a failover omits: source partitions that the mirror has not created, and whatever a source that
 * does not respond has received since its last response.
 */

import { withDeadline } from '../../../core/async/time-limit.ts'
import { coded, warned } from '../../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow } from '../../api/engine-api.ts'
import { sourceTimeoutMs } from '../../config/recovery-configs.ts'
import { missingPartitions } from '../../mirror/partition/missing-partitions.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { holdsSourceLog } from '../../tasks/groups/synced-topics.ts'
import { queryTopics } from '../../tasks/query-topics.ts'

const OUTDATED_LAG = 'The source does not respond, so the lag is as of its last response and omits any later records.'

/**
 * Start this before the failover, which discards the link's partition counts. Resolves to a function that adds the
 * warnings. Never rejects.
 */
export async function findOmittedPartitions(
  { desired, runtime, clock }: Pick<OperationContext, 'desired' | 'runtime' | 'clock'>,
  { linkId }: LinkRecord,
  topics: readonly string[],
  request: { readonly isDrill?: boolean },
): Promise<(row: AlterMirrorRow) => AlterMirrorRow> {
  const link = runtime(linkId)
  const mirrors = topics.flatMap(topic => desired.mirror(linkId, topic) ?? []).filter(holdsSourceLog)
  const counts = new Map(mirrors.map(({ mirrorTopic }) => [mirrorTopic, link?.mirror(mirrorTopic)?.sourcePartitions]))
  const source = link?.health.state === 'ACTIVE' ? link.source : undefined
  let isSilent = link?.health.state === 'UNAVAILABLE'
  if (link && source && mirrors.length > 0) {
    const names = mirrors.map(({ sourceTopic }) => sourceTopic)
    // Without a response, the result of the last partition sync applies.
    const response = await withDeadline(clock, sourceTimeoutMs(link.configs, request), signal =>
      queryTopics(names, some => source.describeTopics(some, signal), signal),
    ).catch(() => undefined)
    isSilent = !response || (response.found.length === 0 && response.errors.length > 0)
    const found = new Map(response?.found.map(topic => [topic.name, topic]))
    for (const { mirrorTopic, sourceTopic, sourceTopicId } of mirrors) {
      const topic = found.get(sourceTopic)
      if (topic && isSameTopicId(topic.topicId, sourceTopicId)) counts.set(mirrorTopic, topic.partitions.length)
    }
  }
  return row => {
    const record = desired.mirror(linkId, row.mirrorTopicName)
    const missing = record && missingPartitions(record, counts.get(row.mirrorTopicName) ?? 0)
    const isOutdated = isSilent && row.errorCode === null && counts.has(row.mirrorTopicName)
    const omitted =
      missing !== undefined &&
      `The failover leaves out ${missing}, which the mirror has not created. ` +
        'Those records stay at the source, and keys map to other partitions until you add the missing ones.'
    return warned(row, [...coded('LAG_OUTDATED', isOutdated && OUTDATED_LAG), ...coded('PARTITIONS_OMITTED', omitted)])
  }
}
