/**
 * A mirror's phase, and what each phase permits. The stored state alone does not say that: a mirror in the middle of a
 * failover is still ACTIVE. Other code asks the predicates here instead of combining the record's fields.
 */
import type { MirrorRecord } from './mirror-record.ts'
import { followsSource } from './mirror-topic-state.ts'

export type PhaseFields = Pick<MirrorRecord, 'state'> &
  Partial<Pick<MirrorRecord, 'stopping' | 'restore' | 'reversal' | 'failedFrom' | 'held'>>

const COLUMNS = [
  'running',
  'stopping',
  'remote',
  'fetches',
  'follows',
  'groups',
  'settled',
  'fenced',
  'becoming',
  'cut',
] as const

type RowOf<Columns> = { readonly [index in keyof Columns]: boolean }

const [Y, _] = [true, false]

// biome-ignore format: the columns are aligned
const PHASES = {
  //                      running  stopping remote   fetches  follows  groups   settled  fenced   becoming cut
  mirroring:             [Y,       _,       Y,       Y,       Y,       Y,       Y,       Y,       _,       Y],
  paused:                [Y,       _,       Y,       _,       _,       Y,       Y,       Y,       _,       Y],
  promoting:             [Y,       _,       Y,       Y,       Y,       Y,       _,       Y,       _,       Y],
  reversing:             [Y,       _,       Y,       Y,       Y,       Y,       _,       Y,       _,       Y],
  reverseSuspended:      [Y,       _,       Y,       _,       _,       Y,       _,       Y,       _,       Y],
  failed:                [Y,       _,       Y,       Y,       _,       Y,       Y,       Y,       _,       Y],
  failedWhilePaused:     [Y,       _,       Y,       _,       _,       Y,       Y,       Y,       _,       Y],
  failedWhileConverting: [Y,       _,       Y,       _,       _,       _,       Y,       Y,       _,       Y],
  failingOver:           [_,       Y,       _,       _,       _,       _,       _,       Y,       _,       Y],
  failoverReleasing:     [_,       Y,       _,       _,       _,       _,       _,       _,       _,       Y],
  promoteDecided:        [_,       Y,       _,       _,       _,       _,       _,       Y,       _,       _],
  promoteReleasing:      [_,       Y,       _,       _,       _,       _,       _,       _,       _,       _],
  stopped:               [_,       _,       _,       _,       _,       _,       _,       _,       _,       _],
  transferring:          [Y,       _,       _,       _,       _,       _,       _,       _,       Y,       _],
  converting:            [Y,       _,       _,       _,       _,       _,       _,       Y,       Y,       _],
  returning:             [Y,       _,       _,       _,       _,       _,       _,       _,       Y,       _],
  truncating:            [Y,       _,       Y,       _,       _,       _,       _,       Y,       Y,       _],
  truncationFailingOver: [_,       Y,       _,       _,       _,       _,       _,       Y,       Y,       _],
  truncationReleasing:   [_,       Y,       _,       _,       _,       _,       _,       _,       Y,       _],
} as const satisfies Record<string, RowOf<typeof COLUMNS>>

export type MirrorPhase = keyof typeof PHASES

export function phaseOf({ state, stopping, restore, reversal, failedFrom = 'ACTIVE', held }: PhaseFields): MirrorPhase {
  if (stopping) {
    // Once the handover is recorded, the topic is being released, and clients may be writing to it.
    const { action, handOver } = stopping
    if (state === 'PENDING_RESTORE') return handOver ? 'truncationReleasing' : 'truncationFailingOver'
    if (action === 'promote') return handOver ? 'promoteReleasing' : 'promoteDecided'
    return handOver ? 'failoverReleasing' : 'failingOver'
  }
  switch (state) {
    case 'ACTIVE':
      return 'mirroring'
    case 'PAUSED':
      return 'paused'
    case 'PENDING_STOPPED':
      return 'promoting'
    case 'PENDING_SYNCHRONIZE':
      return held ? 'reverseSuspended' : 'reversing'
    case 'FAILED':
      if (followsSource(failedFrom)) return 'failed'
      return failedFrom === 'PAUSED' ? 'failedWhilePaused' : 'failedWhileConverting'
    case 'STOPPED':
      return 'stopped'
    case 'PENDING_MIRROR':
    case 'PENDING_SETUP_FOR_RESTORE':
      // An abandoned reverse or restore returns the topic to its brokers.
      if ((reversal?.givenUp ?? restore?.givenUp) !== undefined) return 'returning'
      // Clients still write to the source of a reverse while this node copies it from its brokers.
      return reversal?.writers === 'admitted' ? 'transferring' : 'converting'
    case 'PENDING_RESTORE':
      return 'truncating'
  }
}

/** False for a topic without a record. */
type Predicate = (record: PhaseFields | undefined) => boolean

function column(name: (typeof COLUMNS)[number]): Predicate {
  const index = COLUMNS.indexOf(name)
  return record => record !== undefined && PHASES[phaseOf(record)][index] === true
}

/** No stop has been decided. The link's tasks and the partitions' leaders may change the mirror. */
export const isRunning: Predicate = column('running')

/** A failover is accepted or a promote is decided, and the reconciler completes it. */
export const isStopping: Predicate = column('stopping')

/** The topic is a copy of the remote one, and no retention of this cluster's brokers has applied to it since. */
export const hasRemotePrimary: Predicate = column('remote')

/** The partitions that have not failed are fetched. */
export const isFetched: Predicate = column('fetches')

/** All partitions are fetched. */
export const isFollowing: Predicate = column('follows')

/** The log has only its source's records, so an offset means the same on both clusters, and groups are synced. */
export const hasSourceOffsets: Predicate = column('groups')

/** No action is in progress. An action may have read the configs with which it releases the topic. */
export const isSettled: Predicate = column('settled')

/** The write fence must exist. Restoring it in another phase would block clients that may write. */
export const isFenced: Predicate = column('fenced')

/** A reverse or a restore is turning the topic into a mirror, so its log may still have records of its own. */
export const isBecomingMirror: Predicate = column('becoming')

/** The mirror can belong to the cut of a consistency set. */
export const canBeCut: Predicate = column('cut')

/** The mirror has stopped, or can no longer go back. */
export const hasStopped: Predicate = record => record !== undefined && !isRunning(record)

/** A promote or a reverse waits for the mirror to catch up. */
export const isCatchingUp: Predicate = record => hasSourceOffsets(record) && !isSettled(record)

/** The partitions of a client-mode mirror that have records at offsets where the source has others. */
export const damagedPartitions = ({ failures }: MirrorRecord): number[] =>
  failures.filter(({ error }) => error === 'FOREIGN_WRITE').map(({ partition }) => partition)

/** Another client has written to a mirror that cannot be truncated, so only a new copy repairs it. */
export const isDamaged = (record: MirrorRecord | undefined): boolean =>
  record?.state === 'FAILED' && isRunning(record) && damagedPartitions(record).length > 0

/** The topic has become a mirror, and is not being stopped. */
export const isEstablished: Predicate = record => isRunning(record) && !isBecomingMirror(record)
