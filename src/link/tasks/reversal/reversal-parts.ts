/** The dependencies and helpers that both sides of a reverse share. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import type { Phase } from '../../../core/async/phases.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { NodeLog, SourceCluster } from '../../ports/index.ts'
import type { StatusContents } from '../../remote/status/status-contents.ts'
import type { ReversalStatus } from '../../remote/status/status-records.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { MirrorRecord, ReversalRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import type { SettledParts } from '../groups/settle-groups.ts'
import type { SourceActivity } from '../topics/source-activity.ts'

export type ReversalNeeds = Pick<
  EngineParts,
  | 'desired'
  | 'journal'
  | 'changes'
  | 'linkChanges'
  | 'operations'
  | 'destination'
  | 'admin'
  | 'topicConfigs'
  | 'incidents'
  | 'reverseTransactionWaitMs'
  | 'clock'
  | 'logger'
  | 'undisturbed'
>

export interface ReversalParts extends ReversalNeeds, Pick<SettledParts, 'runtime'> {
  readonly link: LinkRecord
  readonly source: SourceCluster
  readonly activity: Pick<SourceActivity, 'recentProducer'>
  /** Starts the promotion task, after a mirror has caught up and become PENDING_STOPPED. */
  readonly promote: () => void
}

/** The parts for one topic at the old source. */
export interface SourceSideParts extends ReversalParts {
  readonly phase: Phase
}

export type ReversedTopic = Required<Pick<MirrorRecord, 'linkId' | 'mirrorTopic' | 'topicId'>>

export const topicOf = ({ linkId, mirrorTopic, topicId }: MirrorRecord): ReversedTopic => {
  return { linkId, mirrorTopic, topicId }
}

/**
 * The peer's progress in this record's reverse. Undefined if the peer has not seen it, or publishes another request.
 * A request's number begins again with a new mirror record, as after a recopy, while the peer still publishes its last
 * reverse. Taking that one for this request would leave both topics writable.
 */
export function peerReversal(contents: StatusContents, record: MirrorRecord): ReversalStatus | undefined {
  const found = contents.reversalOf(record.linkId, record.mirrorTopic)
  const isOf = found?.topicId === record.sourceTopicId && found.request === record.reversal?.request
  if (!isOf || (found.windowMs !== undefined && ['PENDING_SYNCHRONIZE', 'PENDING_STOPPED'].includes(record.state)))
    return undefined
  const [source] = contents.mirrorOf(record.linkId, found)?.chain ?? []
  return source && source.topicId !== record.topicId ? undefined : found
}

/** The error that the peer publishes for its side of the link. */
export const peerProblem = (contents: StatusContents, linkId: Uuid): string | undefined =>
  contents.links().find(link => link.linkId === linkId)?.problem

/** Why the peer cannot begin a reverse now, according to its status. */
export function peerBlocker(contents: StatusContents, linkId: Uuid): string | undefined {
  const isPaused = contents.links().find(link => link.linkId === linkId)?.isPaused === true
  return peerProblem(contents, linkId) ?? (isPaused ? 'it is paused there' : undefined)
}

/** True if the peer still has the topic that mirrored this one, in any state. Rejects with SourceError. */
export async function isTopicThere(
  source: Pick<SourceCluster, 'describeTopics'>,
  { mirrorTopic, sourceTopicId }: MirrorRecord,
): Promise<boolean> {
  const [topic] = await source.describeTopics([mirrorTopic])
  return topic?.topicId === sourceTopicId
}

/** A clause for use in messages. */
export const ordinaryThere = 'its former mirror is a writable topic at the remote cluster'

/**
 * The start offsets of a topic that may have gained partitions. Those of an earlier time as a mirror stay, or the
 * records that the operator has left out would count as missing.
 */
export const startOffsetsFor = (partitions: number, known: readonly number[] = []): number[] =>
  Array.from({ length: partitions }, (_, partition) => known[partition] ?? 0)

export const openLogs = (parts: Pick<EngineParts, 'destination'>, record: MirrorRecord): Promise<NodeLog[]> =>
  mapAll([...record.startOffsets.keys()], partition => parts.destination.openNodeLog(record.topicId, partition))

/** Durable when it resolves. */
export async function noteReversal(
  { changes }: Pick<EngineParts, 'changes'>,
  id: ReversedTopic,
  change: Partial<ReversalRecord> & { readonly progress?: string },
): Promise<void> {
  const { progress, ...fields } = change
  await changes.update(id, record => {
    if (!record.reversal) return record
    return { ...record, reason: progress ?? record.reason, reversal: { ...record.reversal, ...fields } }
  })
}

/** Sets the mirror's state reason. Writes only if the reason has changed. */
export async function report(
  { changes }: Pick<EngineParts, 'changes'>,
  id: ReversedTopic,
  reason: string,
): Promise<void> {
  await changes.update(id, record => (record.reason === reason ? record : { ...record, reason }))
}
