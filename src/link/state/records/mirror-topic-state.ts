/** The state table of a mirror topic. API checks, `allowed_actions`, the write gate and the docs derive from it. */
import type { MirrorAction } from '../../../core/vocabulary/mirror-actions.ts'
import type { MirrorState } from '../../api/engine-api.ts'

/** `none` = an ordinary topic or no topic at all; it is never stored. */
export type MirrorTopicState = MirrorState | 'none'

/**
 * The events of a mirror topic. An operator's action raises most of them, and the engine raises `caughtUp` and `fail`.
 *
 * `peerReverses`: the cluster that mirrors this topic has begun a reverse. `peerWithdraws`: the source of a reverse
 * remains the source. `withdraw`: a cutover is rolled back before its promote is decided.
 */
export type MirrorTopicEvent =
  | 'create'
  | 'pause'
  | 'resume'
  | 'promote'
  | 'caughtUp'
  | 'failover'
  | 'fail'
  | 'reverse'
  | 'restore'
  | 'peerReverses'
  | 'peerWithdraws'
  | 'withdraw'
  | 'delete'

/** What one (state, event) pair leads to; a pair that is not in the table is refused. */
export type Outcome =
  | { readonly kind: 'to'; readonly state: MirrorTopicState }
  /** Accepted without effect, so that the request is idempotent. */
  | { readonly kind: 'same' }
  /** The flag `held` of the record is set; the state stays. */
  | { readonly kind: 'suspend' }
  /** The flag `held` is cleared; the state stays and continues. */
  | { readonly kind: 'continue' }
  /** ACTIVE, or PAUSED if the action requested that. */
  | { readonly kind: 'active-or-paused' }
  /** STOPPED where the topic had been a mirror before, else none. */
  | { readonly kind: 'as-before' }
  /** Back to the state that it failed from; a promote resumes as ACTIVE. */
  | { readonly kind: 'failed-from' }
  /** Refused, because the mirror has already stopped. */
  | { readonly kind: 'already-stopped' }

const to = <const S extends MirrorTopicState>(state: S) => ({ kind: 'to', state }) as const satisfies Outcome
const same: Outcome = { kind: 'same' }

export const mirrorTopicTable = {
  none: {
    create: to('ACTIVE'),
    peerReverses: to('PENDING_MIRROR'),
    restore: to('PENDING_SETUP_FOR_RESTORE'),
  },
  ACTIVE: {
    pause: to('PAUSED'),
    promote: to('PENDING_STOPPED'),
    failover: to('STOPPED'),
    fail: to('FAILED'),
    reverse: to('PENDING_SYNCHRONIZE'),
    delete: to('none'),
  },
  PAUSED: {
    pause: same,
    resume: to('ACTIVE'),
    promote: to('PENDING_STOPPED'),
    failover: to('STOPPED'),
    fail: to('FAILED'),
    delete: to('none'),
  },
  PENDING_SYNCHRONIZE: {
    pause: { kind: 'suspend' },
    resume: { kind: 'continue' },
    peerWithdraws: to('ACTIVE'),
    caughtUp: to('PENDING_STOPPED'),
    failover: to('STOPPED'),
    fail: to('FAILED'),
    delete: to('none'),
  },
  PENDING_STOPPED: {
    promote: same,
    /** Of a reverse that is not decided yet. */
    peerWithdraws: to('ACTIVE'),
    withdraw: to('ACTIVE'),
    caughtUp: to('STOPPED'),
    failover: to('STOPPED'),
    fail: to('FAILED'),
    delete: to('none'),
  },
  PENDING_MIRROR: {
    caughtUp: { kind: 'active-or-paused' },
    failover: { kind: 'as-before' },
    /** The mirror was failed over before it had everything. */
    restore: to('PENDING_SETUP_FOR_RESTORE'),
    fail: to('FAILED'),
    delete: to('none'),
  },
  PENDING_SETUP_FOR_RESTORE: {
    caughtUp: to('PENDING_RESTORE'),
    /** It came from PENDING_MIRROR and cannot be restored: it stays closed. */
    peerReverses: to('PENDING_MIRROR'),
    failover: { kind: 'as-before' },
    fail: to('FAILED'),
    delete: to('none'),
  },
  PENDING_RESTORE: {
    caughtUp: { kind: 'active-or-paused' },
    failover: to('STOPPED'),
    fail: to('FAILED'),
    delete: to('none'),
  },
  FAILED: {
    resume: { kind: 'failed-from' },
    /** Only after foreign records, or a reassignment away from the nodes. */
    restore: to('PENDING_RESTORE'),
    failover: to('STOPPED'),
    delete: to('none'),
  },
  STOPPED: {
    promote: { kind: 'already-stopped' },
    failover: { kind: 'already-stopped' },
    restore: to('PENDING_SETUP_FOR_RESTORE'),
    peerReverses: to('PENDING_MIRROR'),
    /** The topic is deleted, but its record stays listed until the link is deleted. */
    delete: same,
  },
} as const satisfies Record<MirrorTopicState, Partial<Record<MirrorTopicEvent, Outcome>>>

/** The event that each action raises. */
export const eventOfAction = {
  promote: 'promote',
  failover: 'failover',
  pause: 'pause',
  resume: 'resume',
  'reverse-and-start-mirror': 'reverse',
  'reverse-and-pause-mirror': 'reverse',
  'truncate-and-restore': 'restore',
} as const satisfies Record<MirrorAction, MirrorTopicEvent>

export const transitionActions = Object.keys(eventOfAction) as readonly MirrorAction[]

/** undefined = the pair is refused. */
export function outcomeOf(state: MirrorTopicState, event: MirrorTopicEvent): Outcome | undefined {
  const row: Partial<Record<MirrorTopicEvent, Outcome>> = mirrorTopicTable[state]
  return row[event]
}

/** The actions that a mirror in this state accepts, including the deletion of its topic. */
export function allowedActions(state: MirrorTopicState): (MirrorAction | 'delete')[] {
  const legal = (event: MirrorTopicEvent) => {
    const outcome = outcomeOf(state, event)
    return outcome !== undefined && outcome.kind !== 'already-stopped'
  }
  const actions: (MirrorAction | 'delete')[] = transitionActions.filter(action => legal(eventOfAction[action]))
  if (legal('delete')) actions.push('delete')
  return actions
}

/** True if ordinary clients may write to a topic in this state. */
export const isWritable = (state: MirrorTopicState): boolean => state === 'STOPPED' || state === 'none'

/** True if the partitions of a topic in this state are fetched. */
export function followsSource(state: MirrorTopicState): boolean {
  return state === 'ACTIVE' || state === 'PENDING_STOPPED' || state === 'PENDING_SYNCHRONIZE'
}

/**
 * True while the topic is becoming a mirror but its log is still an ordinary one. This cluster's transaction
 * coordinators end the transactions in it.
 */
export const isOrdinaryLog = (state: MirrorTopicState): boolean =>
  state === 'PENDING_MIRROR' || state === 'PENDING_SETUP_FOR_RESTORE'

/** True if the log is a mirror's. Its open transactions are then the source's, and a failover must abort them. */
export function hasMirrorLog(state: MirrorTopicState): boolean {
  switch (state) {
    case 'ACTIVE':
    case 'PAUSED':
    case 'FAILED':
    case 'PENDING_STOPPED':
    case 'PENDING_SYNCHRONIZE':
    case 'PENDING_RESTORE':
      return true
    case 'PENDING_MIRROR':
    case 'PENDING_SETUP_FOR_RESTORE':
    case 'STOPPED':
    case 'none':
      return false
  }
}

/** Why a mirror topic or one of its partitions is FAILED: the REST API's MirrorTopicError. */
export const mirrorTopicErrors = [
  'UNKNOWN',
  'NOT_SET',
  'NO_ERROR',
  'SOURCE_TOPIC_MAY_BE_DELETED',
  'SOURCE_TOPIC_ID_CHANGED',
  'SOURCE_PARTITIONS_DECREASED',
  'NON_MONOTONIC_LOG_APPEND_EPOCH',
  'UNEXPECTED_TRUNCATION',
  'UNSUPPORTED_MESSAGE_FORMAT',
  'NON_MONOTONIC_SOURCE_EPOCH',
  'ILLEGAL_STATE',
  'UNSUPPORTED_MIRROR_STATE',
  'AUTHORIZATION_ERROR',
  'CORRUPT_BATCH',
  'UNALIGNED_BATCH',
  'FOREIGN_WRITE',
] as const

export type MirrorTopicError = (typeof mirrorTopicErrors)[number]
