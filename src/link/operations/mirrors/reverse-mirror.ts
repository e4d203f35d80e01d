/**
 * Reverse: the mirror becomes writable and its source becomes a mirror of it, without losing or recopying records. This
 * file accepts the request. The Reversal tasks of both clusters complete it.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import type { Phases } from '../../../core/async/phases.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { linkError } from '../../api/errors.ts'
import { assertAccepted, UnacceptedLoss } from '../../api/unaccepted-loss.ts'
import type { SourceCluster } from '../../ports/index.ts'
import { peerOf, supportedPeer } from '../../remote/status/peer-link.ts'
import type { StatusContents } from '../../remote/status/status-contents.ts'
import { isMirroring } from '../../remote/status/status-records.ts'
import {
  assertTransition,
  type OperationContext,
  querySource,
  requireRunning,
} from '../../runtime/operation-context.ts'
import { linkErrorOf } from '../../state/link-health.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { type MirrorRecord, newReversal } from '../../state/records/mirror-record.ts'
import { previewRelease } from '../../tasks/promotion/hand-over-preview.ts'
import { checkMirror } from '../../tasks/promotion/mirror-check.ts'
import { withAcceptance } from '../../tasks/promotion/pending-losses.ts'
import { peerProblem } from '../../tasks/reversal/reversal-parts.ts'
import { shorterRetention } from '../../tasks/reversal/shorter-retention.ts'
import { type ActionResult, waitingPartitions } from '../stop/mirror-positions.ts'
import { reverseMayHold, withRetentionAtRisk } from '../stop/stop-retention.ts'
import type { GroupGuard } from './group-report.ts'
import { type JoinUnit, unitIdOf } from './join-unit.ts'

type Context = Pick<
  OperationContext,
  | 'desired'
  | 'changes'
  | 'operations'
  | 'destination'
  | 'topicConfigs'
  | 'logger'
  | 'reverseTransactionWaitMs'
  | 'clock'
  | 'runtime'
>

export interface ReverseOptions extends Acceptance {
  /** The old source ends as PAUSED. */
  readonly paused: boolean
  readonly phases: Phases
  readonly joinUnit: JoinUnit
  readonly guardGroups: GroupGuard
  /** Why no topic of the request may be reversed. */
  readonly blocker: Warning | undefined
}

interface Reversible {
  readonly record: MirrorRecord
  readonly result: ActionResult
}

/** Resolves when the reverse is durably accepted. Rejects if the mirror's state or the peer does not allow it. */
export async function reverseMirror(
  context: Context,
  id: MirrorId,
  { paused, phases, joinUnit, guardGroups, blocker, accept }: ReverseOptions,
): Promise<ActionResult> {
  const { record, result } = await phases.run(phase => assertReversible(context, id, { accept }).finally(phase.barrier))
  if (blocker) throw new UnacceptedLoss(blocker)
  await guardGroups(id.mirrorTopic)
  const togetherOf = await joinUnit()
  const { topicId } = record
  await context.operations.run(mirrorQueue(id), async () => {
    const reason = 'reverse requested: waiting for the remote cluster to make its topic read-only'
    await context.changes.transition({ ...id, topicId }, { event: 'reverse', reason }, (next, before) => {
      const together = togetherOf(before)
      const of = { paused, together, sinceMs: context.clock.nowMs(), request: next.stateEpoch }
      return { ...withAcceptance(next, { accept }), together, reversal: newReversal(of) }
    })
  })
  context.runtime(id.linkId)?.task('Reversal')?.start()
  // The source decides later whether to abort its open transactions.
  return { ...result, openTransactions: 0 }
}

/** What a reverse would wait for, and how many transactions are open at the source. Changes nothing. */
export async function previewReverse(
  context: Context,
  id: MirrorId,
  { guardGroups, blocker, accept }: Pick<ReverseOptions, 'guardGroups' | 'blocker' | 'accept'>,
): Promise<ActionResult> {
  const { record, result } = await assertReversible(context, id, { accept })
  if (blocker) throw new UnacceptedLoss(blocker)
  await guardGroups(id.mirrorTopic)
  return await withRetentionAtRisk(context, record, result, { holds: reverseMayHold(context, record) })
}

/**
 * Validates every topic of a unit before any is accepted. If one were refused after the source of another had become
 * read-only, that topic would be writable on neither cluster. Skips topics that an earlier identical request accepted.
 */
export async function assertAllReversible(
  context: Context,
  linkId: MirrorId['linkId'],
  together: readonly string[],
  request: Acceptance,
): Promise<void> {
  const unitId = unitIdOf(together)
  const isAccepted = (name: string) => {
    const record = context.desired.mirror(linkId, name)
    return record?.state === 'PENDING_SYNCHRONIZE' && record.reversal?.together.includes(unitId)
  }
  const ids = together.filter(name => !isAccepted(name)).map(mirrorTopic => ({ linkId, mirrorTopic }))
  for (const id of ids) assertTransition(context, id, 'reverse')
  await mapAll(ids, id => assertReversible(context, id, request, emptyResult))
}

const emptyResult = async (): Promise<ActionResult> => ({ partitions: [], openTransactions: 0 })

async function assertReversible(
  context: Context,
  id: MirrorId,
  request: Acceptance,
  check: typeof previewOf = previewOf,
): Promise<Reversible> {
  const record = assertTransition(context, id, 'reverse')
  const link = context.desired.link(id.linkId)
  const refuse = (reason: string) => linkError('MIRROR_CANNOT_REVERSE', { topic: id.mirrorTopic, reason })
  if (link?.mode !== 'BIDIRECTIONAL') throw refuse(`link '${link?.name ?? id.linkId}' is not bidirectional`)
  if (record.mirrorTopic !== record.sourceTopic) throw refuse('its name differs from that of the source topic')
  const { destination } = context
  if (destination.topicConfig(record.topicId, 'unclean.leader.election.enable')?.value === 'true')
    throw refuse('unclean.leader.election.enable is true')
  const { runtime, source, status } = requireRunning(context, id.linkId)
  if (runtime.configs.must('cluster.link.paused')) throw linkError('LINK_PAUSED', { link: link.name })
  const { health } = runtime
  if (health.state === 'FAILED' && health.failure !== undefined) {
    const details = { error: linkErrorOf(health.failure), reason: health.message ?? '' }
    throw linkError('SOURCE_NOT_AVAILABLE', { link: link.name, ...details })
  }
  // The final syncs, a stalled cut and the release would wait while neither topic is writable.
  const schemas = runtime.schemas.isEnabled ? runtime.schemas.status.blockerOf(record.sourceTopic) : undefined
  if (schemas) throw refuse(schemas.message)
  const stalled = runtime.sets.stallOf(record)
  if (stalled !== undefined) throw refuse(stalled)
  const configError = runtime
    .task('TopicConfigsSync')
    ?.errors.find(({ code, topic }) => code === 'INTERNAL_ERROR' && topic === record.mirrorTopic)
  if (configError) throw refuse(`its configs cannot be synced from the source: ${configError.message}`)
  const { blocker } = await previewRelease(destination, record)
  if (blocker !== undefined) throw refuse(blocker)
  return await querySource(link.name, source, async () => {
    const peer = supportedPeer(peerOf(await status.newest(), link, destination.clusterId))
    if (peer.kind === 'problem') throw refuse(peer.message)
    if (peer.link.isPaused) throw refuse(`link '${link.name}' is paused on the remote cluster`)
    const [difference, sourceConfigs] = await Promise.all([
      runtime.comparison.blocker({ source, configs: runtime.configs }, record),
      assertSourceTakesPart(record, { source, contents: peer.contents, link, refuse }),
    ])
    if (difference !== undefined) throw refuse(difference)
    if (!peer.link.keepsRetention) assertAccepted(request, retentionLoss(context, record, sourceConfigs))
    const result = await check(context, record, source)
    return {
      record,
      result: {
        ...result,
        warnings: [...coded('REVERSE', ...peerWarnings(peer.contents, link)), ...(result.warnings ?? [])],
      },
    }
  })
}

/** A stop raises every limit that the operator has not set, so only the mirror's own limits count. */
function retentionLoss({ topicConfigs }: Context, record: MirrorRecord, sourceConfigs: SourceConfigs): Warning[] {
  const counted = ['cleanup.policy', ...topicConfigs.ownRetentionOf(record)]
  return shorterRetention({
    topic: record.mirrorTopic,
    oldPrimary: key => sourceConfigs?.get(key)?.value,
    newPrimary: key => (counted.includes(key) ? topicConfigs.of(record.topicId, key)?.value : undefined),
  })
}

/** The peer's error may have been fixed since its last check, so it causes a warning, not a refusal. */
function peerWarnings(contents: StatusContents, { linkId, name }: LinkRecord): string[] {
  const problem = peerProblem(contents, linkId)
  const weakness = contents.cluster?.fenceWeakness
  return [
    problem &&
      `The reverse may wait, or leave the new standby incomplete, while the other side of link '${name}' has an error. Its last check reported: "${problem}"`,
    weakness &&
      'Stop the producers first, because the remote cluster cannot block them. The reverse waits until they have ' +
        `stopped. Its nodes report: "${weakness}"`,
  ].filter(text => text !== undefined)
}

interface OtherSide {
  readonly source: SourceCluster
  readonly contents: StatusContents
  readonly link: LinkRecord
  readonly refuse: (reason: string) => Error
}

type SourceConfigs = ReadonlyMap<string, { readonly value: string | null }> | undefined

async function assertSourceTakesPart(
  record: MirrorRecord,
  { source, contents, link, refuse }: OtherSide,
): Promise<SourceConfigs> {
  const { sourceTopic, sourceTopicId } = record
  const { reverseBlocker } = contents.cluster ?? {}
  if (reverseBlocker !== undefined) throw refuse(`on the remote cluster, ${reverseBlocker}`)
  const [topic] = await source.describeTopics([sourceTopic])
  if (topic?.topicId !== sourceTopicId)
    throw linkError('SOURCE_TOPIC_NOT_FOUND', { topic: sourceTopic, link: link.name })
  const mirror = contents.mirrorsNamed(sourceTopic).find(of => of.topicId === sourceTopicId && isMirroring(of))
  if (mirror) throw refuse(`it is also a mirror on the remote cluster (link '${mirror.linkName}')`)
  const configs = (await source.describeTopicConfigs([sourceTopic])).get(sourceTopic)
  if (configs?.get('unclean.leader.election.enable')?.value === 'true')
    throw refuse('unclean.leader.election.enable is true on the remote cluster')
  return configs
}

async function previewOf(context: Context, record: MirrorRecord, source: SourceCluster): Promise<ActionResult> {
  const { logs, waiting, warnings } = await checkMirror(context, record, { source })
  const { transactions, error } = await source
    .openTransactions(record.sourceTopic, [...record.startOffsets.keys()])
    .catch((error: unknown) => ({ transactions: [], error }))
  const seconds = context.reverseTransactionWaitMs / 1000
  const producers = new Set(transactions.map(({ producerId }) => producerId)).size
  const count = error
    ? `The number of open transactions at the source is unknown (${messageOf(error)}).`
    : `${producers} transaction(s) are open at the source.`
  const ofOpen = `${count} The source waits for them up to its own timeout (${seconds} s in this cluster), then aborts them.`
  return {
    partitions: waitingPartitions({ logs, waiting }),
    openTransactions: producers,
    warnings: producers === 0 && !error ? warnings : [...warnings, ...coded('OPEN_TRANSACTIONS', ofOpen)],
  }
}
