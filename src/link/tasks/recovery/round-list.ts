/** Decides which rounds a link keeps, and which of them is the recovery point of some topics. Pure. */
import type { Uuid } from '../../../core/uuid.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { type RecoveryRound, ROUNDS_MAX } from '../../state/records/recovery-record.ts'

export interface RecoveryPoint {
  /** Undefined if these mirrors hold no round together. */
  readonly timeMs: number | undefined
  /** The mirror topics that lack the next round, in the order of their names. */
  readonly heldBackBy: readonly string[]
}

/** A mirror, or a selected source topic that has none. */
export type RoundMember = Pick<MirrorRecord, 'topicId' | 'mirrorTopic'>

export function recoveryPointOf(rounds: readonly RecoveryRound[], mirrors: readonly RoundMember[]): RecoveryPoint {
  const index = rounds.findLastIndex(({ lagging }) => !mirrors.some(({ topicId }) => lagging.has(topicId)))
  const behind = mirrors.filter(({ topicId }) => rounds[index + 1]?.lagging.has(topicId))
  return {
    timeMs: rounds[index]?.timeMs,
    heldBackBy: [...new Set(behind.map(({ mirrorTopic }) => mirrorTopic))].sort(),
  }
}

/** The recovery point of the members that hold a round from `oldestMs` on, and the names of the others. */
export function recentPointOf(
  rounds: readonly RecoveryRound[],
  members: readonly RoundMember[],
  oldestMs: number,
): RecoveryPoint & { readonly stale: readonly string[] } {
  const recent = rounds.filter(({ timeMs }) => timeMs >= oldestMs)
  const { current = [], stale = [] } = Object.groupBy(members, ({ topicId }) =>
    recent.some(({ lagging }) => !lagging.has(topicId)) ? 'current' : 'stale',
  )
  return {
    ...recoveryPointOf(recent, current),
    stale: [...new Set(stale.map(({ mirrorTopic }) => mirrorTopic))].sort(),
  }
}

export const pointText = (pointMs: number): string => new Date(pointMs).toISOString().replace(/\.\d+Z$/, 'Z')

/**
 * Drops the rounds before the newest one that every mirror holds. Beyond the limit, it thins the others so that their
 * spacing grows with their age. With even spacing, a mirror that is paused for days would leave no recent round for a
 * mirror that lags by seconds.
 */
export function roundsToKeep<Round extends RecoveryRound>(all: readonly Round[]): Round[] {
  const complete = all.findLastIndex(({ lagging }) => lagging.size === 0)
  const rounds = all.slice(Math.max(0, complete))
  while (rounds.length > ROUNDS_MAX) {
    const costs = rounds.map((_, index) => costOfDropping(rounds, index))
    rounds.splice(costs.indexOf(Math.min(...costs)), 1)
  }
  return rounds
}

/** A round that is some mirror's newest goes only when no other can. */
const IN_USE_COST = 1e12

function costOfDropping(rounds: readonly RecoveryRound[], index: number): number {
  const [before, round, after] = [rounds[index - 1], rounds[index], rounds[index + 1]]
  if (!before || !round || !after) return Number.POSITIVE_INFINITY
  const ageMs = (rounds.at(-1) ?? after).timeMs - round.timeMs
  const later = rounds.slice(index + 1)
  const isNewestOf = (topicId: Uuid): boolean =>
    !round.lagging.has(topicId) && later.every(({ lagging }) => lagging.has(topicId))
  return (after.timeMs - before.timeMs) / ageMs + (after.lagging.values().some(isNewestOf) ? IN_USE_COST : 0)
}
