/**
 * Failover during a reverse. If the peer responds, both clusters agree on which copy becomes writable. Otherwise the
 * result warns that both may be.
 */

import { sleep } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import { coded } from '../../../core/vocabulary/warnings.ts'
import { linkError } from '../../api/errors.ts'
import { peerOf } from '../../remote/status/peer-link.ts'
import type { StatusContents } from '../../remote/status/status-contents.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { keepAsStopped } from '../../tasks/reversal/keep-as-stopped.ts'
import { isReversing } from '../../tasks/reversal/mirror-side.ts'
import { finishGivingBack } from '../../tasks/reversal/return-source.ts'
import { isTopicThere, ordinaryThere, peerBlocker, peerReversal, topicOf } from '../../tasks/reversal/reversal-parts.ts'
import type { ActionResult } from '../stop/mirror-positions.ts'

type Context = Pick<
  OperationContext,
  | 'desired'
  | 'changes'
  | 'operations'
  | 'destination'
  | 'admin'
  | 'incidents'
  | 'clock'
  | 'logger'
  | 'runtime'
  | 'undisturbed'
>

/** Long enough for several polls by the peer, which polls at least every two seconds. */
const agreedWithinMs = 10_000
const pollMs = 100

/** The outcome of failing over the mirror of a reverse. */
export interface TakeOver {
  /** A complete sentence, for the operator. */
  readonly note: string
  /** True if both copies may be writable after the failover. */
  readonly mayDiverge: boolean
}

const readOnlySource: TakeOver = {
  note: 'This topic becomes writable. The remote topic stays read-only until you run truncate-and-restore there.',
  mayDiverge: false,
}

/**
 * Before the mirror of a reverse fails over, waits until the source is read-only, so that two connected clusters never
 * both accept writes. Resolves to undefined if no reverse is in progress. Rejects with MIRROR_CANNOT_REVERSE if the
 * source has withdrawn and stays writable. With `withinMs` 0, it only predicts the outcome.
 */
export async function awaitClosedSource(
  context: Context,
  { linkId, mirrorTopic }: MirrorId,
  withinMs: number = agreedWithinMs,
): Promise<TakeOver | undefined> {
  const { desired, clock } = context
  const untilMs = clock.monotonicMs() + withinMs
  for (;;) {
    const record = desired.mirror(linkId, mirrorTopic)
    const hasFailed = record?.state === 'FAILED' && record.failedFrom === 'PENDING_SYNCHRONIZE'
    if (!record || !(isReversing(record) || hasFailed)) return undefined
    const contents = await peerContents(context, record)
    if (typeof contents === 'string') return divergentTakeOver(contents)
    const source = peerReversal(contents, record)
    // The mirror failed before the source saw its request, so the source will never act on it.
    if (!source && hasFailed) return undefined
    if (source?.withdrawn && hasFailed) return divergentTakeOver('it was failed over')
    if (source?.withdrawn)
      throw refused(record, 'the remote topic was failed over and stays writable, so this topic mirrors it again')
    if (source && (!source.admitsWriters || withinMs === 0)) return readOnlySource
    const blocker = peerBlocker(contents, linkId)
    if (withinMs === 0) return blocker === undefined ? readOnlySource : divergentTakeOver(blocker)
    if (source && !record.reversal?.hurried) await hurry(context, record)
    if (clock.monotonicMs() >= untilMs) return divergentTakeOver(blocker ?? 'it has not become read-only')
    await sleep(clock, pollMs)
  }
}

/** Requests that the source reject writes at once, even if its partitions have not been transferred yet. */
async function hurry({ changes }: Context, record: MirrorRecord): Promise<void> {
  await changes.update(topicOf(record), current =>
    current.reversal ? { ...current, reversal: { ...current.reversal, hurried: true } } : current,
  )
}

const divergentTakeOver = (reason: string): TakeOver => ({ note: divergenceNote(reason), mayDiverge: true })

const divergenceNote = (reason: string): string =>
  `This topic becomes writable. The remote topic may also be writable (${reason}), ` +
  'so one of them must be restored later.'

/**
 * Cancels a reverse at the old source. If the peer responds, this topic becomes writable only after the peer confirms
 * that it mirrors again, and the request is refused if the peer has taken over. Otherwise this topic becomes writable
 * without confirmation, and the divergence point is recorded for a later restore.
 */
export async function withdrawReverse(
  context: Context,
  id: MirrorId,
  { alone }: { readonly alone: boolean },
): Promise<ActionResult> {
  const first = context.changes.current(id)
  const response = alone ? 'it was not contacted' : await mirrorContents(context, first)
  if (typeof response === 'string') return await standAlone(context, first, response)
  assertNotTakenOver(response, first)
  await context.changes.update(id, record =>
    record.state === 'PENDING_MIRROR' && record.reversal
      ? { ...record, reversal: { ...record.reversal, withdrawn: true } }
      : record,
  )
  context.runtime(id.linkId)?.task('Reversal')?.start()
  return await agreed(context, first)
}

async function agreed(context: Context, first: MirrorRecord): Promise<ActionResult> {
  const { desired, clock } = context
  const { linkId, mirrorTopic, topicId } = first
  const untilMs = clock.monotonicMs() + agreedWithinMs
  for (;;) {
    const record = desired.mirror(linkId, mirrorTopic)
    const isGivenBack = record?.topicId !== topicId || record.state === 'STOPPED'
    if (isGivenBack) return responseOf('This topic is writable again, and the reverse is cancelled.')
    if (record.state !== 'PENDING_MIRROR' || record.reversal?.withdrawn !== true) throw refused(record, takenOver)
    if (clock.monotonicMs() >= untilMs) {
      const response = await mirrorContents(context, record)
      if (record.reversal.givenUp !== undefined) return responseOf(givingBack)
      if (typeof response === 'string') return await standAlone(context, record, response)
      return responseOf('This topic becomes writable when the remote cluster confirms that it is mirroring again.')
    }
    await sleep(clock, pollMs)
  }
}

/** Describes what a failover of the old source would do now. Throws if it would be refused. */
export async function withdrawalPreview(context: Context, record: MirrorRecord): Promise<string> {
  const response = await mirrorContents(context, record)
  if (typeof response === 'string') return divergenceNote(response)
  assertNotTakenOver(response, record)
  return 'This topic becomes writable, and the remote cluster mirrors it again.'
}

const takenOver = 'the remote cluster has taken over, and its topic is writable'

function assertNotTakenOver(contents: StatusContents, record: MirrorRecord): void {
  const { linkId, mirrorTopic, sourceTopicId, reversal } = record
  const peer = contents.mirrorOf(linkId, { mirrorTopic, topicId: sourceTopicId })
  if (peer?.state === 'STOPPED' && peer.stateEpoch > (reversal?.request ?? 0)) throw refused(record, takenOver)
}

async function standAlone(context: Context, record: MirrorRecord, reason: string): Promise<ActionResult> {
  const message = `failed over without confirmation: the remote topic may also be writable (${reason})`
  await keepAsStopped(context, record, message)
  context.incidents.count('fork')
  if (!context.destination.fence) return responseOf(divergenceNote(reason))
  const id = topicOf(record)
  await context.operations.run(mirrorQueue(id), async () => {
    try {
      await finishGivingBack(context, id)
    } catch (error) {
      const why = { action: 'failover', step: 'release', reason: messageOf(error) }
      throw linkError('MIRROR_BUSY', { topic: id.mirrorTopic, ...why }, error)
    }
  })
  const { state } = context.desired.mirror(id.linkId, id.mirrorTopic) ?? {}
  if (state !== undefined && state !== 'STOPPED') throw refused(record, takenOver)
  return responseOf(divergenceNote(reason))
}

const givingBack = 'This topic becomes writable when its reassignment to the Kafka brokers completes.'

const responseOf = (warning: string): ActionResult => ({
  partitions: [],
  openTransactions: 0,
  warnings: coded('REVERSE', warning),
})

const refused = ({ mirrorTopic: topic }: MirrorRecord, reason: string) =>
  linkError('MIRROR_CANNOT_REVERSE', { topic, reason })

/** Like `peerContents`, but also detects that the remote mirror is now an ordinary topic, which has no status. */
async function mirrorContents(context: Context, record: MirrorRecord): Promise<StatusContents | string> {
  const { linkId, mirrorTopic, sourceTopicId } = record
  const contents = await peerContents(context, record)
  const source = context.runtime(linkId)?.source
  if (typeof contents === 'string' || !source) return contents
  if (contents.mirrorOf(linkId, { mirrorTopic, topicId: sourceTopicId })) return contents
  try {
    return (await isTopicThere(source, record)) ? ordinaryThere : contents
  } catch (error) {
    return messageOf(error)
  }
}

/** The peer's current status, or a clause that says why it is unknown. */
async function peerContents(context: Context, { linkId }: MirrorRecord): Promise<StatusContents | string> {
  const runtime = context.runtime(linkId)
  const link = context.desired.link(linkId)
  if (!runtime?.status || !link) return 'the link is not running'
  const { health } = runtime
  if (health.state !== 'ACTIVE') return `it is not responding: ${health.message ?? health.state}`
  const peer = peerOf(await runtime.status.newest(), link, context.destination.clusterId)
  return peer.kind === 'problem' ? peer.message : peer.contents
}
