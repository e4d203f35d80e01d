/**
 * When forwarded Produce requests must wait. The hold follows from the replayed state, so every node applies it, a
 * restart keeps it, and a rollback ends it.
 */
import type { CutoverRecord } from '../api/cutover-api.ts'
import type { DesiredState } from './desired-state.ts'
import { hasStopped, isCatchingUp, isStopping } from './records/mirror-phase.ts'
import type { MirrorRecord } from './records/mirror-record.ts'

/** The source's write block also denies the link, and it can exist in each of these states. */
const HOLDING: ReadonlySet<CutoverRecord['state']> = new Set(['BLOCKING', 'DRAINING', 'PROMOTING', 'ROLLING_BACK'])

/** True while a mirror is becoming writable. A held request then goes to the promoted topic, or to the source again. */
export function holdsForwarding(desired: Pick<DesiredState, 'link'>, mirror: MirrorRecord): boolean {
  if (hasStopped(mirror)) return isStopping(mirror)
  return (isCatchingUp(mirror) && !forwardsWhileWaiting(mirror)) || cutoverHolds(desired, mirror)
}

/** True if the mirror's promote has released the requests, because it cannot complete yet. */
export const forwardsWhileWaiting = ({ promoteHold }: MirrorRecord): boolean => promoteHold?.isHeld === false

export function cutoverHolds(desired: Pick<DesiredState, 'link'>, { linkId, mirrorTopic }: MirrorRecord): boolean {
  const cutover = desired.link(linkId)?.cutover
  if (!cutover || !HOLDING.has(cutover.state)) return false
  return cutover.topics.some(topic => topic.mirrorTopic === mirrorTopic)
}
