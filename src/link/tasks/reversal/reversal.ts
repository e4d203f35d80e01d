/**
 * Reversal: drives both sides of a reverse. Each cluster publishes its progress and reads the peer's. The mirror alone
 * decides the outcome, and the source follows it.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { Phases } from '../../../core/async/phases.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { TaskName } from '../../api/task-rows.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import type { SourceCluster } from '../../ports/index.ts'
import { type PeerProblem, peerOf } from '../../remote/status/peer-link.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import type { SourceStatus } from '../../remote/status/source-status.ts'
import type { StatusContents } from '../../remote/status/status-contents.ts'
import { takeoverOf } from '../../state/abilities.ts'
import { mirrorQueue } from '../../state/mirror-changes.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { MirrorCheck } from '../promotion/mirror-check.ts'
import { type SyncTask, taskErrorOf, topicError } from '../sync-task.ts'
import {
  advanceMirror,
  cancelWithdrawn,
  confirmsReversal,
  isFollowed,
  isFollowedSoon,
  isReversing,
  noteFollowed,
  unstoppedProducer,
} from './mirror-side.ts'
import { peerProblem, type ReversalNeeds, type ReversalParts, report, topicOf } from './reversal-parts.ts'
import { advanceSource, followPeer } from './source-side.ts'

const periodMs = { pending: 250, idle: 2000 }

/** The interval between polls of the peer's status. */
export const reversalPeriodMs = (mirrors: readonly MirrorRecord[], nowMs: number): number =>
  periodMs[mirrors.some(record => isInProgress(record) || isFollowedSoon(record, nowMs)) ? 'pending' : 'idle']

const isInProgress = (record: MirrorRecord): boolean => record.state === 'PENDING_MIRROR' || isReversing(record)

export interface ReversedLink {
  readonly linkId: Uuid
  readonly source: SourceCluster
  readonly status: SourceStatus
  readonly activity: ReversalParts['activity']
  readonly configs: LinkConfigs
  sides(): PrimarySides
  task(name: TaskName): SyncTask | undefined
}

/** Runs one round over the topics of a link, and resolves to its errors. */
export async function reverseMirrors(engine: ReversalNeeds, of: ReversedLink): Promise<readonly TaskError[]> {
  const { desired, destination } = engine
  const { linkId, source, status, configs } = of
  const link = desired.link(linkId)
  if (!link) return []
  const parts: ReversalParts = {
    ...engine,
    link,
    source,
    activity: of.activity,
    promote: () => of.task('Promotion')?.start(),
    runtime: () => of,
  }
  const peer = peerOf(await status.newest(), link, destination.clusterId)
  if (peer.kind === 'problem') return await reportStuck(parts, peer)
  const { contents } = peer
  const problem = peerProblem(contents, linkId)
  const errors: TaskError[] = desired
    .mirrorsOf(linkId)
    .filter(record => problem !== undefined && isInProgress(record))
    .map(({ mirrorTopic: topic }) => topicError('INTERNAL_ERROR', topic, `on the remote cluster: ${problem}`))
  const attempt = async (topic: string, work: () => Promise<void>) => {
    try {
      await work()
    } catch (error) {
      errors.push(taskErrorOf(error, { topic }))
    }
  }
  // A paused link begins no new reverse, but completes those in progress.
  if (!configs.must('cluster.link.paused'))
    await mapAll(contents.mirrorsOfLink(linkId), mirror =>
      attempt(mirror.mirrorTopic, () => followPeer(parts, contents, mirror)),
    )
  await cancelWithdrawn(parts, contents).catch(error => errors.push(taskErrorOf(error)))
  const phases = new Phases(engine.clock)
  await mapAll(desired.mirrorsOf(linkId), record =>
    attempt(record.mirrorTopic, async () => {
      if (record.state === 'PENDING_MIRROR') await advanceInQueue(parts, { contents, phases }, record)
      else if (isReversing(record)) await advanceMirror(parts, contents, record)
      else if (isFollowed(record)) await noteFollowed(parts, contents, record)
    }),
  )
  return errors
}

/** Reports an unreadable peer on each reverse in progress. If there is none, only PeerCheck reports it. */
async function reportStuck(parts: ReversalParts, { code, message }: PeerProblem): Promise<readonly TaskError[]> {
  const stuck = parts.desired.mirrorsOf(parts.link.linkId).filter(isInProgress)
  const reason = `waiting for the remote cluster, which is unavailable: ${message}`
  await mapAll(stuck.filter(reportsStep), record => report(parts, topicOf(record), reason))
  return stuck.map(({ mirrorTopic }) => topicError(code, mirrorTopic, message))
}

/** True if the next step sets the state reason again, so that a reason about an outage does not outlast it. */
const reportsStep = ({ state, reversal }: MirrorRecord): boolean =>
  state === 'PENDING_SYNCHRONIZE' ||
  (state === 'PENDING_MIRROR' && reversal?.sealedOffsets.length === 0 && reversal.givenUp === undefined)

/** Runs in the mirror's queue, so that the step cannot interleave with a rollback or a restore of the topic. */
async function advanceInQueue(
  parts: ReversalParts,
  { contents, phases }: { readonly contents: StatusContents; readonly phases: Phases },
  { linkId, mirrorTopic }: MirrorRecord,
) {
  await parts.operations.run(mirrorQueue({ linkId, mirrorTopic }), async () => {
    const record = parts.desired.mirror(linkId, mirrorTopic)
    if (record?.state !== 'PENDING_MIRROR') return
    try {
      await phases.run(phase => advanceSource({ ...parts, phase }, contents, record))
    } catch (error) {
      // A transfer rejects with its blocker, which the mirror shows as its reason.
      if (takeoverOf(parts).transfer) await reportError(parts, record, messageOf(error))
      throw error
    }
  })
}

async function reportError(parts: ReversalParts, { linkId, mirrorTopic, topicId }: MirrorRecord, reason: string) {
  const record = parts.desired.mirror(linkId, mirrorTopic)
  if (record?.topicId === topicId && record.state === 'PENDING_MIRROR')
    await report(parts, { linkId, mirrorTopic, topicId }, reason)
}

/** Rereads the peer's status before a promote is decided, to confirm that each source is still sealed and quiet. */
export async function confirmsReversals(
  link: Pick<ReversedLink, 'status' | 'source' | 'activity'>,
  checks: readonly MirrorCheck[],
): Promise<boolean> {
  if (checks.every(({ record }) => record.reversal === undefined)) return true
  const view = await link.status.newest()
  if (view.kind !== 'read' || !confirmsReversal(view.contents, checks)) return false
  const producers = await mapAll(checks, ({ record }) => unstoppedProducer(link, view.contents, record))
  return producers.every(producer => producer === undefined)
}
