/**
 * The mirror's side of a reverse, which alone decides the outcome. It goes to PENDING_STOPPED when it has everything up
 * to the source's sealed offsets, and the promotion task continues from there. It resumes mirroring if the source
 * withdraws.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { durationText } from '../../../core/duration-text.ts'
import type { ReadableLog } from '../../ports/index.ts'
import type { StatusContents } from '../../remote/status/status-contents.ts'
import { isCatchingUp } from '../../state/records/mirror-phase.ts'
import { isUnitId, type MirrorRecord } from '../../state/records/mirror-record.ts'
import { withHistory } from '../../state/transition.ts'
import { openLogs, peerBlocker, peerReversal, type ReversalParts, report, topicOf } from './reversal-parts.ts'

/** A reverse that is not decided yet. */
export const isReversing = (record: MirrorRecord): boolean => record.reversal !== undefined && isCatchingUp(record)

export async function advanceMirror(
  parts: ReversalParts,
  contents: StatusContents,
  record: MirrorRecord,
): Promise<void> {
  const { changes } = parts
  const { state, reversal, held, startOffsets } = record
  const id = topicOf(record)
  const source = peerReversal(contents, record)
  if (!reversal || source?.withdrawn) return
  if (held) return
  const producer = await unstoppedProducer(parts, contents, record)
  if (producer !== undefined) return await report(parts, id, producer)
  if (state !== 'PENDING_SYNCHRONIZE') return
  if (!source) return await report(parts, id, waitingFor(contents, record))
  const { sealedOffsets, reason } = source
  if (sealedOffsets.length === 0)
    return await report(parts, id, `the remote cluster: ${reason || 'making its topic read-only'}`)
  if (sealedOffsets.length !== startOffsets.length)
    return await report(parts, id, `the source has ${sealedOffsets.length} partitions: waiting for them to be mirrored`)
  const logs = await openLogs(parts, record)
  const behind = firstBehind(logs, sealedOffsets)
  if (behind >= 0)
    return await report(
      parts,
      id,
      `waiting for partition ${behind}, which ends at ${sealedOffsets[behind]}${pausedHere(parts, record)}`,
    )
  const together = reversal.together.filter(other => other !== record.mirrorTopic)
  const event = { event: 'caughtUp', reason: 'caught up with the source' } as const
  await changes.transition(id, event, next => ({ ...next, together: [...new Set([...next.together, ...together])] }))
  parts.promote()
}

/**
 * Why the mirror must not take over from a source whose write fence does not hold. That source would still acknowledge
 * the next record of a slow producer, and the new primary would never get it.
 */
export async function unstoppedProducer(
  { activity, source }: Pick<ReversalParts, 'activity' | 'source'>,
  contents: StatusContents,
  record: MirrorRecord,
): Promise<string | undefined> {
  const reversal = peerReversal(contents, record)
  if (!reversal || (!reversal.isUnfenced && contents.cluster?.fenceWeakness === undefined)) return undefined
  const producer = await activity.recentProducer(record, source)
  return producer && `stop the producers, because the remote cluster cannot block them: ${producer}`
}

const pausedHere = ({ runtime }: ReversalParts, { linkId }: MirrorRecord): string =>
  runtime(linkId)?.configs.must('cluster.link.paused') ? ' (the link is paused here)' : ''

/** The reason to show while the source has not begun the reverse, with any blocker that the peer has published. */
function waitingFor(contents: StatusContents, { linkId }: MirrorRecord): string {
  const waiting = 'waiting for the remote cluster to make its topic read-only'
  const blocker = peerBlocker(contents, linkId)
  return blocker === undefined ? waiting : `${waiting}, but the remote link is blocked: ${blocker}`
}

/** Cancels the reverses whose source was failed over, and those of the other topics in their units. */
export async function cancelWithdrawn(
  { desired, changes, link }: ReversalParts,
  contents: StatusContents,
): Promise<void> {
  const pending = desired.mirrorsOf(link.linkId).filter(isReversing)
  const withdrawn = new Set(pending.filter(record => peerReversal(contents, record)?.withdrawn))
  const causes = new Map<string, string>()
  for (const { mirrorTopic, reversal } of withdrawn)
    for (const entry of reversal?.together ?? []) causes.set(entry, mirrorTopic)
  await mapAll(pending, async record => {
    const [cause] = [record.mirrorTopic, ...record.together.filter(isUnitId)].flatMap(entry => causes.get(entry) ?? [])
    if (!withdrawn.has(record) && cause === undefined) return
    const reason = withdrawn.has(record)
      ? 'the source was failed over and remains the source'
      : `reverse cancelled, because the source of '${cause}' in the same request was failed over`
    await changes.transition(topicOf(record), { event: 'peerWithdraws', reason })
  })
}

const firstBehind = (logs: readonly ReadableLog[], sealedOffsets: readonly number[]): number =>
  logs.findIndex((log, partition) => log.state().logEndOffset !== sealedOffsets[partition])

/**
 * True if each source is still sealed where its mirror ends. Call this just before the decision to promote. A source
 * that has withdrawn or grown would otherwise leave two writable copies, or lose records.
 */
export function confirmsReversal(
  contents: StatusContents | undefined,
  checks: readonly { readonly record: MirrorRecord; readonly logs: readonly ReadableLog[] }[],
): boolean {
  return checks.every(({ record, logs }) => {
    if (!record.reversal) return true
    const source = contents && peerReversal(contents, record)
    if (!source || source.withdrawn || source.sealedOffsets.length !== logs.length) return false
    return firstBehind(logs, source.sealedOffsets) < 0
  })
}

/** For this long after the takeover, the peer is polled often to see whether it has become the mirror. */
const followsSoonMs = 60_000

/** True if this topic has taken over, and the peer has not yet been seen to mirror it. */
export const isFollowed = ({ state, reversal }: MirrorRecord): boolean =>
  state === 'STOPPED' && reversal !== undefined && !reversal.withdrawn && reversal.windowMs === undefined

export const isFollowedSoon = (record: MirrorRecord, nowMs: number): boolean =>
  isFollowed(record) && nowMs - record.stateTimeMs < followsSoonMs

/** Records, once, that the peer now mirrors this topic, with the read-only time and the aborted transactions. */
export async function noteFollowed({ changes, clock }: ReversalParts, contents: StatusContents, record: MirrorRecord) {
  const { linkId, mirrorTopic, sourceTopicId } = record
  const peer = contents.mirrorOf(linkId, { mirrorTopic, topicId: sourceTopicId })
  const source = peerReversal(contents, record)
  if (!source || source.windowMs === undefined || (peer?.state !== 'ACTIVE' && peer?.state !== 'PAUSED')) return
  const { windowMs, abortedTransactions } = source
  const counted = abortedTransactions === 0 ? '' : `; ${abortedTransactions} transaction(s) were aborted`
  const reason = `the remote cluster mirrors this topic; both were read-only for ${durationText(windowMs)}${counted}`
  await changes.update(topicOf(record), current => {
    if (!current.reversal || current.state !== 'STOPPED') return current
    const noted = { ...current, reversal: { ...current.reversal, windowMs, abortedTransactions } }
    return withHistory(noted, { event: 'reversed', reason, timeMs: clock.nowMs() })
  })
}
