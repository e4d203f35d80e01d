/** Records which of a link's recent rounds each mirror holds. */

import type { Uuid } from '../../../core/uuid.ts'
import type { PartitionEnd } from '../../../core/vocabulary/cluster-metadata.ts'
import { array, int32, list, struct, uuid } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import { long, longs, optionalLong } from './stored-fields.ts'

/** A read of the source's log end offsets. It is a recovery point of the mirrors that hold those offsets. */
export interface RecoveryRound {
  /** The round covers the commits that were read before this time. */
  readonly timeMs: number
  /** The ids of the mirror topics that are not known to hold the round's end offsets. */
  readonly lagging: ReadonlySet<Uuid>
  /** The highest serial of a mirror when the round began. Release 0.4.0 did not store this. */
  readonly lastSerial?: number
}

/** The log ends that the rounds have begun to count in one period, and that may not be on any disk. */
export interface RecentPeriod {
  /** A round that every mirror held before. Synced offsets keep their commits for it. */
  readonly fallback: RecoveryRound | undefined
  /** By topic id. Without its `offsets`, which are by partition, the mirror holds no round after `heldMs`. */
  readonly ends: ReadonlyMap<Uuid, { readonly heldMs: number; readonly offsets: ReadonlyMap<number, number> }>
}

export interface RecoveryRecord {
  readonly linkId: Uuid
  /** Oldest first, and at most `ROUNDS_MAX`. */
  readonly rounds: readonly RecoveryRound[]
  /** By topic id, how far each partition of a progress topic may be mirrored. */
  readonly progress: ReadonlyMap<Uuid, readonly PartitionEnd[]>
  /** The last round for which the source reported only its high watermarks. */
  readonly refusedMs?: number | undefined
  /** Oldest first, and at most two. */
  readonly recent?: readonly RecentPeriod[]
}

export const ROUNDS_MAX = 16

/** Two periods take at most 720 KB, which leaves room in the 1 MiB of an append. */
const RECENT_BYTES_MAX = 360_000
const BYTES = { topic: 24, partition: 12 }

export const recoveryVersion = 0

const table = message({
  name: 'LockstepRecoveryPointsValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    timesMs: longs(),
    // Bit n of `rounds` is set if the topic lacks round n.
    lagging: array(struct({ topicId: uuid(), rounds: int32() })),
    progress: array(struct({ topicId: uuid(), ends: array(struct({ offset: long(), leaderEpoch: int32() })) })),
    refusedMs: optionalLong({ tag: 0 }),
    lastSerials: array(struct({ serial: optionalLong() }), { tag: 1 }),
    recent: array(
      struct({
        fallbackMs: optionalLong(),
        lastSerial: optionalLong(),
        topics: array(struct({ topicId: uuid(), heldMs: long(), partitions: list(int32), offsets: longs() })),
      }),
      { tag: 2 },
    ),
  },
})

export function encodeRecovery({ rounds, progress, refusedMs, recent = [] }: RecoveryRecord): Buffer {
  const masks = new Map<Uuid, number>()
  for (const [index, { lagging }] of rounds.entries())
    for (const topicId of lagging) masks.set(topicId, (masks.get(topicId) ?? 0) | (1 << index))
  const value = {
    timesMs: rounds.map(({ timeMs }) => timeMs),
    lagging: [...masks].map(([topicId, mask]) => ({ topicId, rounds: mask })),
    progress: [...progress].map(([topicId, ends]) => ({ topicId, ends })),
    refusedMs,
    lastSerials: rounds.map(({ lastSerial }) => ({ serial: lastSerial })),
    recent: recent.map(storedPeriod),
  }
  return table.encode(value, recoveryVersion)
}

function storedPeriod({ fallback, ends }: RecentPeriod) {
  const topics = []
  let bytes = 0
  for (const [topicId, { heldMs, offsets }] of ends) {
    bytes += BYTES.topic + BYTES.partition * offsets.size
    if (bytes > RECENT_BYTES_MAX) break
    topics.push({ topicId, heldMs, partitions: [...offsets.keys()], offsets: [...offsets.values()] })
  }
  return { fallbackMs: fallback?.timeMs, lastSerial: fallback?.lastSerial, topics }
}

function periodOf({ fallbackMs: timeMs, lastSerial, topics }: ReturnType<typeof storedPeriod>): RecentPeriod {
  const ends = topics.map(({ topicId, heldMs, partitions, offsets }) => {
    return [
      topicId,
      { heldMs, offsets: new Map(partitions.map((each, index) => [each, offsets[index] ?? 0])) },
    ] as const
  })
  const serial = lastSerial !== undefined && { lastSerial }
  return { fallback: timeMs === undefined ? undefined : { timeMs, lagging: new Set(), ...serial }, ends: new Map(ends) }
}

/** Throws DecodeError. */
export function decodeRecovery(body: Buffer, linkId: Uuid): RecoveryRecord {
  const { timesMs, lagging, progress, refusedMs, lastSerials, recent } = table.decode(body, recoveryVersion)
  return {
    linkId,
    rounds: timesMs.map((timeMs, index) => ({
      timeMs,
      lagging: new Set(lagging.filter(({ rounds }) => rounds & (1 << index)).map(({ topicId }) => topicId)),
      ...(lastSerials[index]?.serial !== undefined && { lastSerial: lastSerials[index].serial }),
    })),
    progress: new Map(progress.map(({ topicId, ends }) => [topicId, ends])),
    ...(refusedMs !== undefined && { refusedMs }),
    ...(recent.length > 0 && { recent: recent.map(periodOf) }),
  }
}
