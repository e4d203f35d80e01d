/**
 * Keeps a promote that has to wait from holding forwarded producers until they expire. The promote releases them, and
 * holds them again once it looks ready. Only the Promotion task changes the hold, and never during an attempt.
 */
import { mapAll } from '../../../core/async/bounded-work.ts'
import { sleep } from '../../../core/async/clock.ts'
import { forwardsProduce } from '../../config/forwarding-configs.ts'
import { cutoverHolds, forwardsWhileWaiting } from '../../state/forwarding-hold.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import type { MirrorCheck } from './mirror-check.ts'
import { isPromoted } from './promotion-units.ts'

type Parts = Pick<EngineParts, 'desired' | 'changes' | 'destination' | 'clock'>

/** An attempt that fails after this long in the hold releases the producers. */
const HOLD_MS = 3000
/** Released producers have at least this long to send what they have buffered. */
const RELEASE_MS = 5000
/** A mirror that takes longer to reach the source's offsets is too far behind for a short hold. */
const CATCH_UP_MS = 500

/** Call this after a round. A reverse and a cutover keep their hold, because the source may refuse writes. */
export async function releaseIfOverdue(parts: Parts, unit: readonly MirrorRecord[]): Promise<void> {
  const { desired, clock } = parts
  const isOverdue = (record: MirrorRecord): boolean =>
    isPromoted(record) &&
    !forwardsWhileWaiting(record) &&
    forwardsProduce(desired.link(record.linkId)?.configs) &&
    record.reversal === undefined &&
    !cutoverHolds(desired, record) &&
    hasLasted(record, HOLD_MS, clock.nowMs())
  const overdue = unit.flatMap(({ linkId, mirrorTopic }) => desired.mirror(linkId, mirrorTopic) ?? []).filter(isOverdue)
  if (overdue.length > 0) await changeHold(parts, overdue, false)
}

/** True if only the forwarded writes themselves may keep these mirrors from catching up. */
export async function isNearlyCaughtUp(
  { destination, clock }: Parts,
  checks: readonly MirrorCheck[],
  signal: AbortSignal,
): Promise<boolean> {
  if (checks.some(({ isBlocked }) => isBlocked)) return false
  const hasReached = async (): Promise<boolean> => {
    const reached = await mapAll(checks, ({ record, highWatermarks }) =>
      mapAll([...highWatermarks], async ([partition, offset]) => {
        const log = await destination.openNodeLog(record.topicId, partition)
        return log.state().highWatermark >= offset
      }),
    )
    return !reached.flat().includes(false)
  }
  if (await hasReached()) return true
  await sleep(clock, CATCH_UP_MS, signal)
  return await hasReached()
}

/** Resolves to true if all mirrors of the unit are held now. The caller must drain their writes afterwards. */
export async function holdAgain(parts: Parts, unit: readonly MirrorRecord[]): Promise<boolean> {
  const released = unit.filter(forwardsWhileWaiting)
  if (!released.every(record => hasLasted(record, RELEASE_MS, parts.clock.nowMs()))) return false
  return await changeHold(parts, unit, true)
}

/** The time is that of a wall clock, possibly another coordinator's, so it can lie in the future. */
const hasLasted = ({ promoteHold, stateTimeMs }: MirrorRecord, forMs: number, nowMs: number): boolean =>
  Math.abs(nowMs - (promoteHold?.sinceMs ?? stateTimeMs)) >= forMs

const changeHold = ({ changes, clock }: Parts, unit: readonly MirrorRecord[], isHeld: boolean): Promise<boolean> =>
  changes.updateTogether(unit, record =>
    isPromoted(record) ? { ...record, promoteHold: { isHeld, sinceMs: clock.nowMs() } } : undefined,
  )
