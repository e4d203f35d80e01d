/** The history of one topic in the differential test, and its generation from a seed. */

import type { Random } from '../../../src/core/async/random.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import type { ClientRecord, Codec } from '../clients/client-record.ts'
import { integerBelow, pick } from '../scenarios/chance.ts'

type Configs = Readonly<Record<string, string>>

export interface RecordShape {
  readonly headers: ClientRecord['headers']
  /** Added to the current time, down to a timestamp of 1. */
  readonly timestampShiftMs: number
  readonly paddingBytes: number
  /** Has no effect on a compacted topic. */
  readonly isKeyless: boolean
}

export interface Write {
  readonly op: 'write'
  /** A key with a leading `-` is a tombstone. */
  readonly keys: readonly string[]
  /** The records join or begin the transaction of this producer. */
  readonly producer?: number
  /** Modulo the current number of partitions. A transaction stays in its first partition. */
  readonly partition?: number
  /** A transactional producer keeps its first codec. */
  readonly codec?: Codec
  /** An idempotent producer sends the records to the mirror. */
  readonly isForwarded?: boolean
  /** One for each key. */
  readonly shapes?: readonly RecordShape[]
}

export type Step =
  | Write
  /** `fence` aborts by starting a new instance of the producer. All do nothing without an open transaction. */
  | { readonly op: 'commit' | 'abort' | 'fence'; readonly producer: number }
  /** `back` counts from the last written record. */
  | { readonly op: 'delete-records'; readonly back: number; readonly partition?: number }
  | { readonly op: 'commit-offset'; readonly back: number }
  | { readonly op: 'add-partition' }
  /** Makes the empty first partition start at this offset. */
  | { readonly op: 'start-at'; readonly offset: number }
  | { readonly op: 'configure'; readonly configs: Configs }
  /** Waits until the markers of all transactions are in the log. */
  | { readonly op: 'await-markers' }
  /** Waits until the cleaner has left one record for each key. */
  | { readonly op: 'await-cleaner' }
  /** Writes another key until the cleaner has removed the record at this offset. */
  | { readonly op: 'expire'; readonly offset: number }

export interface Round {
  readonly isPaused: boolean
  readonly steps: readonly Step[]
}

export interface History {
  readonly topic: string
  /** The name of its link. */
  readonly retention: 'synced' | 'independent'
  readonly configs: Configs
  /** The mirror's own cleaner runs as well. */
  readonly compactsMirror: boolean
  /** In place of the wave's configs for a mirror. */
  readonly mirrorConfigs?: Configs
  /** Played before the mirror is created. */
  readonly prelude?: readonly Step[]
  readonly rounds: readonly Round[]
  /** Only `failover-behind` does not resume the mirror and wait for it. */
  readonly ending: 'promote' | 'failover' | 'failover-behind'
}

export const roundCount = 14

const DAY_MS = 86_400_000

export const compacted = { 'cleanup.policy': 'compact', 'delete.retention.ms': '100' }

const configChanges: readonly Configs[] = [
  { 'delete.retention.ms': '0' },
  { 'delete.retention.ms': '2000' },
  { 'delete.retention.ms': '86400000' },
  { 'retention.bytes': '300' },
  { 'retention.bytes': '-1', 'retention.ms': '7200000' },
  { 'cleanup.policy': 'compact' },
  { 'max.message.bytes': '200000' },
  { 'message.timestamp.type': 'LogAppendTime' },
]

export function randomHistory(seed: number): History {
  const random = seededRandom(seed)
  const policy = pick(['compact', 'compact', 'compact,delete', 'delete'], random)
  let isPaused = false
  const rounds = Array.from({ length: roundCount }, (_, index): Round => {
    if (index > 0 && random() < (isPaused ? 0.12 : 0.35)) isPaused = !isPaused
    return { isPaused, steps: Array.from({ length: 1 + integerBelow(3, random) }, () => randomStep(random)) }
  })
  return {
    topic: `history-${seed}`,
    retention: pick(['synced', 'independent'], random),
    configs: { ...compacted, 'cleanup.policy': policy, 'compression.type': pick(['producer', 'gzip', 'lz4'], random) },
    compactsMirror: policy === 'compact' && random() < 0.3,
    rounds,
    ending: pick(['promote', 'promote', 'failover', 'failover', 'failover-behind'], random),
  }
}

/** `ageMsOf` takes the index of a key. */
export const agedWrite = (keys: readonly string[], ageMsOf: (index: number) => number, paddingBytes = 0): Write => ({
  op: 'write',
  keys,
  shapes: keys.map((_, index) => ({ headers: [], timestampShiftMs: -ageMsOf(index), paddingBytes, isKeyless: false })),
})

/** A start above offset 0, and a batch for each of the last six days. Client mode merges batches without padding. */
export const backlog = (startOffset: number, paddingBytes = 0): Step[] => [
  { op: 'start-at', offset: startOffset },
  ...[6, 5, 4, 3, 2, 1].map(days => agedWrite([`k${days}`, `old-${days}`], () => days * DAY_MS, paddingBytes)),
]

/** A random history after a backlog, each batch of which has its own segment in both clusters. */
export function historyWithBacklog(seed: number): History {
  const history = randomHistory(seed)
  return {
    ...history,
    // DeleteRecords needs this policy.
    configs: { ...history.configs, 'cleanup.policy': 'delete' },
    ...(!history.compactsMirror && { mirrorConfigs: { 'segment.ms': String(DAY_MS / 2) } }),
    prelude: [
      ...backlog(1 + ((seed * 77) % 1000)),
      { op: 'configure', configs: { 'cleanup.policy': history.configs['cleanup.policy'] ?? 'delete' } },
    ],
  }
}

export function randomStep(random: Random): Step {
  const key = () => `${random() < 0.3 ? '-' : ''}k${integerBelow(12, random)}`
  const keys = Array.from({ length: 1 + integerBelow(4, random) }, key)
  const producer = random() < 0.75 ? 0 : 1
  const chance = random()
  if (chance < 0.36) return { op: 'write', keys }
  if (chance < 0.56) return { op: 'write', keys, producer }
  if (chance < 0.86)
    return {
      op: pick(['commit', 'commit', 'commit', 'abort', 'abort', 'fence'], random),
      producer: integerBelow(2, random),
    }
  if (chance < 0.95) return { op: pick(['delete-records', 'commit-offset'], random), back: integerBelow(8, random) }
  return { op: 'configure', configs: pick(configChanges, random) }
}
