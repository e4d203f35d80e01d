/** Applies an event to a mirror record, which is the only way to change its state. The caller stores the result. */

import type { MirrorState } from '../api/engine-api.ts'
import { linkError } from '../api/errors.ts'
import { type NewChange, NO_MILESTONES, pastWith } from './records/mirror-history.ts'
import { isDamaged, isStopping } from './records/mirror-phase.ts'
import { disturbedPartitions, isUnitId, type MirrorRecord, type StoppingRecord } from './records/mirror-record.ts'
import {
  allowedActions,
  isOrdinaryLog,
  type MirrorTopicEvent,
  type MirrorTopicState,
  mirrorTopicTable,
  outcomeOf,
} from './records/mirror-topic-state.ts'

export interface TransitionDetail {
  readonly event: MirrorTopicEvent
  readonly linkName: string
  readonly reason: string
  readonly timeMs: number
  /** Where an `active-or-paused` outcome leads. */
  readonly paused?: boolean
}

/**
 * The record after the event; the same object if nothing changes; undefined if the topic is no mirror any more.
 * Throws OperationalError MIRROR_TRANSITION_REFUSED or MIRROR_ALREADY_STOPPED.
 */
export function transition(record: MirrorRecord, detail: TransitionDetail): MirrorRecord | undefined {
  const { event } = detail
  if (record.stopping !== undefined && !mayFollowStop(record.stopping, event)) throw refused(record, detail)
  if (event === 'restore' && isBeyondRepair(record)) throw refused(record, detail)
  const outcome = outcomeOf(record.state, event)
  switch (outcome?.kind) {
    case undefined:
      throw refused(record, detail)
    case 'already-stopped':
      throw linkError('MIRROR_ALREADY_STOPPED', { topic: record.mirrorTopic, link: detail.linkName })
    case 'same':
      return record
    case 'suspend':
      return { ...record, held: true, reason: detail.reason }
    case 'continue':
      return { ...record, held: false, reason: undefined }
    case 'to':
      return entered(record, outcome.state, detail)
    case 'active-or-paused':
      return entered(record, detail.paused === true ? 'PAUSED' : 'ACTIVE', detail)
    case 'as-before':
      return entered(record, record.stopPoints.length > 0 ? 'STOPPED' : 'none', detail)
    case 'failed-from':
      return entered(record, resumedState(record.failedFrom), detail)
  }
}

/** No event may undo an accepted stop, because the handover may already have appended markers to the log. */
const mayFollowStop = ({ action }: StoppingRecord, event: MirrorTopicEvent): boolean =>
  event === 'failover' || event === 'delete' || (action === 'promote' && (event === 'caughtUp' || event === 'promote'))

/** The state fields of a topic that becomes a mirror, by an event of the row `none`. */
export function entryState(
  event: 'create' | 'peerReverses' | 'restore',
  { reason, timeMs }: { reason: string; timeMs: number },
) {
  const { state } = mirrorTopicTable.none[event]
  if (state === 'none') throw new TypeError('the row none leads to a stored state')
  return {
    state,
    stateEpoch: 0,
    stateTimeMs: timeMs,
    reason,
    held: false,
    failedFrom: undefined,
    failures: [],
    transientErrors: [],
    stopping: undefined,
    restore: undefined,
    reversal: undefined,
    together: [],
    stopPoints: [],
    trueConfigs: new Map(),
    ...pastWith({ history: [], milestones: NO_MILESTONES }, { state, event, reason, timeMs }),
  } satisfies Partial<MirrorRecord>
}

/** Adds an event that changes no state, such as an incident, to the history. */
export function withHistory(record: MirrorRecord, change: Omit<NewChange, 'state'>): MirrorRecord {
  return { ...record, ...pastWith(record, { ...change, state: record.state }, isStopping(record)) }
}

function entered(record: MirrorRecord, state: MirrorTopicState, detail: TransitionDetail): MirrorRecord | undefined {
  if (state === 'none') return undefined
  const { event, reason, timeMs } = detail
  const { failover: _planned, stopResult: _found, failoverReport: _reported, ...withoutReport } = record
  const { promoteHold: _ended, acceptedLosses, ...kept } = record.stopping ? record : withoutReport
  const { fence: _removed, operatorAcls: _merged, ...unfenced } = kept
  const { retryWindow: _closed, retentionHold: _synced, ...converted } = { ...kept, convertedMs: timeMs }
  const becomesMirror = isOrdinaryLog(record.state) && !isOrdinaryLog(state)
  return {
    ...(state === 'STOPPED' ? unfenced : becomesMirror ? converted : kept),
    // A reverse goes on as a promote.
    ...(state === 'PENDING_STOPPED' && acceptedLosses && { acceptedLosses }),
    state,
    stateEpoch: record.stateEpoch + 1,
    stateTimeMs: timeMs,
    reason,
    held: false,
    failedFrom: state === 'FAILED' ? record.state : undefined,
    failures: state === 'FAILED' || state === 'STOPPED' ? record.failures : [],
    transientErrors: [],
    stopping: undefined,
    restore: state === 'PENDING_RESTORE' ? record.restore : undefined,
    reversal: keepsReversal(record, event) ? record.reversal : undefined,
    together: state === 'STOPPED' ? [] : record.together.filter(isUnitId),
    ...pastWith(record, { state, event, reason, timeMs }),
  }
}

/** A mirror keeps the record of a reverse through that reverse's own events, until another action is requested. */
function keepsReversal({ state, failedFrom }: MirrorRecord, event: MirrorTopicEvent): boolean {
  switch (event) {
    case 'caughtUp':
    case 'failover':
    case 'fail':
    case 'peerReverses':
      return true
    case 'restore':
      return state === 'PENDING_MIRROR'
    case 'resume':
      return failedFrom === 'PENDING_SYNCHRONIZE'
    default:
      return false
  }
}

/** A failed promote resumes as ACTIVE, so the operator has to request it again. */
const resumedState = (failedFrom: MirrorState | undefined): MirrorState =>
  failedFrom === undefined || failedFrom === 'PENDING_STOPPED' ? 'ACTIVE' : failedFrom

/** The table's actions for this state. A failed mirror can be restored only if foreign records may be the cause. */
export function allowedActionsOf(record: MirrorRecord): ReturnType<typeof allowedActions> {
  const isRestorable = !isBeyondRepair(record) || isDamaged(record)
  return allowedActions(record.state).filter(action => action !== 'truncate-and-restore' || isRestorable)
}

const isBeyondRepair = (record: MirrorRecord): boolean =>
  record.state === 'FAILED' && disturbedPartitions(record).length === 0

function refused(record: MirrorRecord, { event }: TransitionDetail) {
  const legal = record.stopping === undefined ? allowedActionsOf(record) : ['failover', 'delete']
  const state =
    record.stopping === undefined ? record.state : `${record.state} and being stopped (${record.stopping.action})`
  return linkError('MIRROR_TRANSITION_REFUSED', { topic: record.mirrorTopic, state, action: event, legal })
}
