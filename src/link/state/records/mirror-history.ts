/** The past of a mirror: a bounded history for people, and the milestones on which decisions depend. */

import type { MirrorState } from '../../../core/vocabulary/mirror-states.ts'
import { RETENTION_KEYS } from '../../../core/vocabulary/retention-limits.ts'
import { bool, float64, list, string, struct } from '../../../kafka/protocol/schema/field.ts'
import { hasMirrorLog, isOrdinaryLog, type MirrorTopicEvent } from './mirror-topic-state.ts'

/** The incidents that metrics count. */
export const incidentKinds = [
  'out_of_range',
  'lost_marker',
  'lost_tombstone',
  'truncation',
  'topic_id_changed',
  'corruption',
  'fork',
  'foreign_write',
  'stalled',
  'fence_changed',
  'config_changed',
  'taken_away',
  'group_beyond_end',
  'lost_replicas',
  'retention_refused',
] as const

export type IncidentKind = (typeof incidentKinds)[number]

/** One entry of the history, newest last. */
export interface StateChange {
  readonly state: MirrorState
  readonly event: string
  readonly reason: string
  readonly timeMs: number
}

export interface NewChange extends StateChange {
  readonly event:
    | MirrorTopicEvent
    | IncidentKind
    | 'start-offsets-raised'
    | 'retention-changed'
    | 'retryWindowEnded'
    | 'retentionHoldEnded'
    | 'reversed'
    | 'partitions-added'
  /** The configs that `retention-changed` has set or removed. */
  readonly retentionKeys?: readonly string[]
}

/** Each time is that of the last such event, or -1. */
export interface Milestones {
  readonly failoverMs: number
  /** The source's retention has overtaken the mirror. */
  readonly skippedMs: number
  readonly lostTombstoneMs: number
  /** Something has happened while the log was no mirror's. */
  readonly ownLogMs: number
  /** A reverse or a restore has begun to make the topic a mirror. */
  readonly wasConverted: boolean
  /** The last restore began from FAILED, to remove foreign records. */
  readonly isRepair: boolean
  /** The retention configs that an operator has changed on the mirror. */
  readonly retentionKeys: readonly string[]
  /** What the stop in progress has given up, because the Kafka brokers had lost records. */
  readonly stopLosses: readonly string[]
}

export const milestoneFields = struct({
  failoverMs: float64(),
  skippedMs: float64(),
  lostTombstoneMs: float64(),
  ownLogMs: float64(),
  wasConverted: bool(),
  isRepair: bool(),
  retentionKeys: list(string),
  stopLosses: list(string),
})

export const NO_MILESTONES: Milestones = {
  failoverMs: -1,
  skippedMs: -1,
  lostTombstoneMs: -1,
  ownLogMs: -1,
  wasConverted: false,
  isRepair: false,
  retentionKeys: [],
  stopLosses: [],
}

const ENTRIES_MAX = 100

interface Past {
  readonly history: readonly StateChange[]
  readonly milestones: Milestones
}

export function pastWith({ history, milestones }: Past, change: NewChange, isStopping = false): Past {
  const { retentionKeys: _, ...entry } = change
  return {
    history: [...history, entry].slice(-ENTRIES_MAX),
    milestones: milestonesWith(milestones, change, isStopping),
  }
}

function milestonesWith(before: Milestones, change: NewChange, isStopping: boolean): Milestones {
  const { state, event, reason, timeMs, retentionKeys = [] } = change
  const losses = event === 'lost_replicas' ? [...before.stopLosses, reason].slice(0, ENTRIES_MAX) : before.stopLosses
  return {
    failoverMs: event === 'failover' ? timeMs : before.failoverMs,
    skippedMs: event === 'out_of_range' ? timeMs : before.skippedMs,
    lostTombstoneMs: event === 'lost_tombstone' ? timeMs : before.lostTombstoneMs,
    ownLogMs: hasMirrorLog(state) ? before.ownLogMs : timeMs,
    wasConverted: before.wasConverted || isOrdinaryLog(state),
    isRepair: event === 'restore' ? state === 'PENDING_RESTORE' : before.isRepair,
    retentionKeys: [...new Set([...before.retentionKeys, ...retentionKeys])],
    stopLosses: isStopping ? losses : [],
  }
}

/** For a record that a release before 0.6.0 has written, and that therefore has only its history. */
export const milestonesIn = (history: readonly StateChange[], stoppingSinceMs = Number.POSITIVE_INFINITY): Milestones =>
  history.reduce((milestones, entry) => {
    const retentionKeys = RETENTION_KEYS.filter(
      key => entry.event === 'retention-changed' && entry.reason.includes(key),
    )
    return milestonesWith(milestones, { ...entry, retentionKeys } as NewChange, entry.timeMs >= stoppingSinceMs)
  }, NO_MILESTONES)
