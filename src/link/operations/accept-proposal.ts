/**
 * What the leader of a mirror partition on another node asks the link coordinator to write: looked at, then written as
 * it is.
 */
import type { StateProposal, StateRecord } from '../ports/index.ts'
import type { OperationContext } from '../runtime/operation-context.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { decodeStateRecord } from '../state/records/record-codec.ts'
import type { SourceEpochsRecord } from '../state/records/source-epochs-record.ts'

type Context = Pick<OperationContext, 'desired' | 'journal' | 'changes' | 'logger'>

/** Writes those records that their sender may have written; the others are left out, and it decides again. */
export async function acceptProposal(context: Context, proposal: StateProposal): Promise<void> {
  for (const record of proposal.records) {
    const refusal = await accept(context, proposal, record)
    if (refusal !== undefined) context.logger.warn('rejected a proposal', { sender: proposal.sender, refusal })
  }
}

/** Resolves to why not. */
async function accept(context: Context, proposal: StateProposal, record: StateRecord): Promise<string | undefined> {
  const change = decodeStateRecord(record)
  if (change.kind === 'source-epochs') {
    await context.journal.certain()
    const refusal = epochsRefusal(context, proposal, change.record)
    if (refusal === undefined) await context.journal.append([record])
    return refusal
  }
  if (change.kind !== 'mirror') return `it may not write a record of kind ${change.kind}`
  let refusal: string | undefined
  await context.changes.accept(change.record, record, () => {
    refusal = mirrorRefusal(context, proposal, change.record)
    return refusal === undefined
  })
  return refusal
}

function epochsRefusal(
  { desired }: Context,
  { leads, isCurrent }: StateProposal,
  { topicId, partition }: SourceEpochsRecord,
): string | undefined {
  if (!leads(topicId, partition)) return `it does not lead partition ${partition} of topic ${topicId}`
  const mirrors = [...desired.mirrorsOfTopic(topicId)].filter(({ state }) => state !== 'STOPPED')
  if (mirrors.length === 0) return `topic ${topicId} is not a mirror`
  // Whoever comes to lead a partition after the others have said that they stopped appends nothing.
  if (mirrors.every(({ stopping }) => stopping !== undefined)) return `the mirror of topic ${topicId} is stopping`
  return isCurrent() ? undefined : stale
}

/** A leader tells of failures, troubles and incidents; states change by verbs alone. */
function mirrorRefusal(
  { desired }: Context,
  { leads, isCurrent }: StateProposal,
  next: MirrorRecord,
): string | undefined {
  const { linkId, mirrorTopic, topicId } = next
  const current = desired.mirror(linkId, mirrorTopic)
  if (current?.topicId !== topicId) return `there is no such mirror of topic '${mirrorTopic}'`
  if (!current.startOffsets.some((_, partition) => leads(topicId, partition)))
    return `it leads no partition of '${mirrorTopic}'`
  if (!isCurrent()) return stale
  const failed = next.state === 'FAILED' && current.state !== 'STOPPED' && current.stopping === undefined
  if (next.state !== current.state && !failed)
    return `the transition from ${current.state} to ${next.state} is not allowed`
  const { stopping, stopPoints, startOffsets, sourceTopicId } = next
  const isSame =
    (stopping === undefined) === (current.stopping === undefined) &&
    stopPoints.length === current.stopPoints.length &&
    startOffsets.length === current.startOffsets.length &&
    sourceTopicId === current.sourceTopicId
  return isSame ? undefined : `it may only report events of '${mirrorTopic}'`
}

const stale = 'it is based on outdated link state'
