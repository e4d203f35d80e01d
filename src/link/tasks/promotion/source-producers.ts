/** Keeps a promote waiting while a producer may still write to its source, where later records would be stranded. */

import type { SourceCluster } from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { SourceActivity } from '../topics/source-activity.ts'
import type { MirrorCheck } from './mirror-check.ts'
import { isPromoted } from './promotion-units.ts'

/** A reverse stops the producers itself, and a cutover records the topics whose producers it has not stopped. */
export function awaitsProducers(desired: Pick<DesiredState, 'link'>, record: MirrorRecord): boolean {
  if (!isPromoted(record)) return true
  if (record.acceptedLosses?.includes('SOURCE_WRITES') || record.reversal !== undefined) return false
  const cutover = desired.link(record.linkId)?.cutover
  if (cutover?.state !== 'PROMOTING' || cutover.awaitedTopics.includes(record.mirrorTopic)) return true
  return !cutover.topics.some(({ mirrorTopic }) => mirrorTopic === record.mirrorTopic)
}

/** Adds the remedies to a result of `SourceActivity.recentProducer`. */
export const producerWaitText = (reason: string): string =>
  `${reason}. Stop its producers, or let their later records stay at the source with --accept SOURCE_WRITES`

/** Adds a recent producer to what the partitions wait for. Rejects with SourceError. */
export async function withRecentProducer<Check extends MirrorCheck>(
  { activity, source }: { readonly activity: SourceActivity; readonly source: SourceCluster },
  check: Check,
): Promise<Check> {
  const reason = await activity.recentProducer(check.record, source, check)
  if (reason === undefined) return check
  const text = producerWaitText(reason)
  // A mirror shows only its first reason, so the producer must not hide a blocker of a later partition.
  const isOnly = check.waiting.every(other => other === undefined)
  const waiting = check.waiting.map(other => (isOnly ? text : other && `${other}; ${text}`))
  return { ...check, waiting, isBlocked: true }
}
