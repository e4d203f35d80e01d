/**
 * The old source's side of a reverse, which follows what the mirror publishes. Once read-only, it becomes writable
 * again only when the peer shows that it will not take over. So two connected clusters never both accept writes.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { durationText } from '../../../core/duration-text.ts'
import { queryBounds } from '../../mirror/partition/compare-batches.ts'
import { sourceEpochBelow } from '../../mirror/partition/truncation-offset.ts'
import type { StatusContents } from '../../remote/status/status-contents.ts'
import type { MirrorStatus } from '../../remote/status/status-records.ts'
import { takeoverOf } from '../../state/abilities.ts'
import { isReturning } from '../../state/fenced-mirror.ts'
import { type MirrorRecord, newReversal, type ReversalRecord } from '../../state/records/mirror-record.ts'
import { entryState } from '../../state/transition.ts'
import { settleGroups } from '../groups/settle-groups.ts'
import { beginSourceEpochs } from './begin-source-epochs.ts'
import { closeSource } from './close-source.ts'
import { keepAsStopped } from './keep-as-stopped.ts'
import { historyEndOf, withHistoryEnds } from './kept-history.ts'
import { endsAt, sealAgain } from './late-markers.ts'
import { refuseWriters } from './refuse-writers.ts'
import { finishGivingBack, giveBack } from './return-source.ts'
import {
  isTopicThere,
  noteReversal,
  openLogs,
  ordinaryThere,
  peerReversal,
  type ReversalParts,
  report,
  type SourceSideParts,
  startOffsetsFor,
  topicOf,
} from './reversal-parts.ts'

/** Moves a local topic to PENDING_MIRROR when the peer's mirror of it requests a reverse. */
export async function followPeer(parts: ReversalParts, contents: StatusContents, mirror: MirrorStatus): Promise<void> {
  const { desired, destination, changes, clock, link } = parts
  const { mirrorTopic, topicId: sourceTopicId } = mirror
  const { linkId } = link
  const [source] = mirror.chain
  const topic = destination.topic(mirrorTopic)
  if (mirror.state !== 'PENDING_SYNCHRONIZE' || !topic || source?.topicId !== topic.topicId) return
  if (source.clusterId !== destination.clusterId) return
  const requested = contents.reversalOf(linkId, mirrorTopic)
  // The mirror's state and its request are published separately. Wait until both refer to the same state epoch.
  if (requested?.topicId !== sourceTopicId || requested.stateEpoch !== mirror.stateEpoch) return
  if ([...desired.mirrorsOfTopic(topic.topicId)].some(({ state }) => state !== 'STOPPED')) return
  const own = desired.mirror(linkId, mirrorTopic)
  const isKnown = own?.topicId === topic.topicId
  // The operator failed this topic over while the peer was unreachable. Do not begin the same request again: the peer
  // has yet to see the withdrawal.
  if (
    isKnown &&
    own.sourceTopicId === sourceTopicId &&
    own.reversal?.withdrawn &&
    own.reversal.request === requested.request
  )
    return
  const timeMs = clock.nowMs()
  const { paused, request } = requested
  const others = takeoverOf(parts).transfer
    ? ({ writers: 'admitted', plan: parts.admin().handOver.plan(topic.topicId) } as const)
    : {}
  const more = {
    startOffsets: startOffsetsFor(topic.partitions, isKnown ? own.startOffsets : undefined),
    sourceTopic: mirrorTopic,
    sourceTopicId,
    sourceClusterId: link.remoteClusterId ?? '',
    reversal: newReversal({ paused, request, sinceMs: timeMs, together: [], ...others }),
  }
  const reason = 'the remote cluster is taking over'
  const id = { linkId, mirrorTopic, topicId: topic.topicId }
  if (isKnown) await changes.transition(id, { event: 'peerReverses', reason }, record => ({ ...record, ...more }))
  else {
    const entered = entryState('peerReverses', { reason, timeMs })
    await changes.create({ ...id, createdTimeMs: timeMs, ...entered, ...more }, [])
  }
}

/** Seals the source, and makes it a mirror once the peer has taken over. The caller holds the mirror's queue. */
export async function advanceSource(
  parts: SourceSideParts,
  contents: StatusContents,
  record: MirrorRecord,
): Promise<void> {
  const { reversal, linkId, mirrorTopic, sourceTopicId } = record
  if (!reversal || isReturning(record)) return
  const peer = contents.mirrorOf(linkId, { mirrorTopic, topicId: sourceTopicId })
  switch (fateOf(peer, reversal)) {
    case 'gone':
      return await leftAlone(parts, record, reversal)
    case 'follows':
      return await giveBack(parts, record, 'reverse cancelled: mirroring has resumed')
    case 'failed':
      if (!reversal.withdrawn) return await report(parts, topicOf(record), mirrorFailed)
      await keepAsStopped(parts, record, 'reverse cancelled: the mirror has failed, and cannot take over')
      return await finishGivingBack(parts, topicOf(record))
    case 'took-over':
      return await becomeMirror(parts, contents, record)
    case 'pending':
      if (!reversal.withdrawn) await close(parts, contents, record)
  }
}

const mirrorFailed = 'the mirror has failed, and cannot take over: resume it, or fail over either topic'

/**
 * Handles a mirror that the peer no longer publishes. Either its topic was deleted, or its link was, which leaves a
 * writable topic there.
 */
async function leftAlone(parts: ReversalParts, record: MirrorRecord, { withdrawn }: ReversalRecord): Promise<void> {
  if (!(await isTopicThere(parts.source, record)))
    return await giveBack(parts, record, 'reverse cancelled: the mirror was deleted')
  if (!withdrawn) return await report(parts, topicOf(record), `${ordinaryThere}: fail over this topic, then restore it`)
  await keepAsStopped(parts, record, `reverse cancelled: ${ordinaryThere}`)
  parts.incidents.count('fork')
  await finishGivingBack(parts, topicOf(record))
}

async function close(parts: SourceSideParts, contents: StatusContents, record: MirrorRecord): Promise<void> {
  const closing = await refuseWriters(parts, record, peerReversal(contents, record)?.isHurried ?? false)
  if (!closing?.reversal || closing.reversal.withdrawn) return
  if (closing.reversal.sealedOffsets.length === 0) await closeSource(parts, closing, closing.reversal)
  else await sealAgain(parts, closing)
}

/** The outcome at the mirror since its request. `pending` means that it may take over at any moment. */
function fateOf(
  peer: MirrorStatus | undefined,
  { request }: ReversalRecord,
): 'gone' | 'follows' | 'failed' | 'took-over' | 'pending' {
  if (!peer) return 'gone'
  if (peer.stateEpoch <= request) return 'pending'
  switch (peer.state) {
    case 'ACTIVE':
    case 'PAUSED':
      return 'follows'
    case 'FAILED':
      return 'failed'
    case 'STOPPED':
      return 'took-over'
    default:
      return 'pending'
  }
}

/**
 * The topic becomes a mirror only if its logs end at the peer's stop offsets, so no record is truncated. Otherwise it
 * stays read-only until the operator restores it.
 */
async function becomeMirror(parts: SourceSideParts, contents: StatusContents, found: MirrorRecord): Promise<void> {
  const { changes, clock } = parts
  const record = await refuseWriters(parts, found, true)
  if (!record?.reversal) return
  const { linkId, topicId, sourceTopicId, reversal } = record
  const id = topicOf(record)
  const windowMs = reversal.windowMs ?? clock.nowMs() - reversal.sinceMs
  // Reject markers too from here on, so that the log ends cannot change after they are compared below.
  if (!reversal.closed || reversal.withdrawn || reversal.windowMs === undefined)
    await noteReversal(parts, id, { closed: true, withdrawn: false, windowMs })
  const points = contents
    .stopPoints(sourceTopicId)
    .filter(point => point.linkId === linkId && point.sourceTopicId === topicId)
  const { adoption } = takeoverOf(parts)
  const pending = (await adoption?.pendingTransactions(topicId))?.size ?? 0
  if (pending > 0) return await report(parts, id, `waiting for ${pending} open transaction(s) to end`)
  const logs = await openLogs(parts, record)
  const missing: number[] = []
  for (const [partition, log] of logs.entries()) {
    await log.settle()
    const stopOffset = points.find(point => point.partition === partition)?.stopOffset
    if (stopOffset === undefined || !(await endsAt(parts, { topicId, partition, log }, stopOffset)))
      missing.push(partition)
  }
  if (missing.length > 0)
    return await report(
      parts,
      id,
      `the remote cluster took over with records missing from partition(s) ${missing}: run truncate-and-restore`,
    )
  const endOffsets = logs.map(log => log.state().logEndOffset)
  await parts.phase.barrier()
  await adoption?.adopt({ topicId, endOffsets, sinceMs: reversal.sinceMs })
  // A transfer has ended with the takeover, in refuseWriters.
  if (!takeoverOf(parts).transfer) await takeoverOf(parts).takeOver(topicId)
  const sourceStarts = await beginEpochs(parts, record, logs)
  const historyEnds = logs.map((log, partition) =>
    historyEndOf({
      logStartOffset: log.state().logStartOffset,
      sourceStart: sourceStarts[partition] ?? 0,
      point: points.find(point => point.partition === partition),
      knownEnd: record.historyEnds?.[partition],
    }),
  )
  const groups = await parts.phase.once(settleGroups, parts, record)
  const { abortedTransactions, paused } = reversal
  const reason =
    `reversed; both topics were read-only for ${durationText(windowMs)}; ` +
    `${abortedTransactions} transaction(s) were aborted${groups}`
  const isRebatched = contents.cluster?.rebatches && parts.destination.appender.comparison === 'batch'
  await changes.transition(id, { event: 'caughtUp', reason, paused }, next => {
    if (next.reversal?.givenUp !== undefined)
      throw new Error(`the reverse is being cancelled: ${next.reversal.givenUp}`)
    return { ...withHistoryEnds(next, historyEnds), stopPoints: [], ...(isRebatched && { rebatchedEnds: endOffsets }) }
  })
}

/** Resolves to the log start offsets of the new source. */
async function beginEpochs(
  parts: SourceSideParts,
  record: MirrorRecord,
  logs: Awaited<ReturnType<typeof openLogs>>,
): Promise<number[]> {
  const { source, phase } = parts
  const starts = await mapAll(logs, async (log, partition) => {
    const copies = { source, sourceTopic: record.mirrorTopic, partition, log }
    const { logEndOffset } = log.state()
    const bounds = await queryBounds(copies)
    return { partition, log, bounds, sourceEpoch: await sourceEpochBelow(copies, logEndOffset, bounds) }
  })
  await phase.barrier()
  await mapAll(starts, start => beginSourceEpochs(parts, record, start))
  return starts.map(({ bounds }) => bounds.earliest)
}
