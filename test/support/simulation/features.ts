/**
 * What a history may contain. Each seed enables a subset (swarm testing), because faults that always occur together
 * keep long procedures from completing, and hide each other.
 */
import type { Random } from '../../../src/core/async/random.ts'

/** The share of the histories that have each feature. */
const shares = {
  crashes: 0.7,
  diskFaults: 0.6,
  networkFaults: 0.6,
  /** The source is down, denies access or damages responses. */
  outages: 0.6,
  uncleanElections: 0.5,
  retention: 0.6,
  deletedSourceTopics: 0.5,
  transactions: 0.7,
  /** Most source topics are compacted, and their tombstones and markers expire within seconds. */
  compaction: 0.35,
  /** Clients of the destination commit offsets and join groups. */
  localGroups: 0.5,
  pauses: 0.7,
  /** The operator promotes and fails over single mirrors. */
  stops: 0.6,
  cutovers: 0.5,
  /** A CreateAcls request can take effect at the source long after it has timed out. */
  lateAcls: 0.3,
  /** Link `west` forwards the records of producers. */
  forwarding: 0.35,
  /** Link `west` syncs schemas. */
  schemas: 0.35,
  secondNode: 0.35,
  /** Link `west` has a progress topic. */
  progress: 0.2,
} as const

export type Feature = keyof typeof shares

export function drawFeatures(random: Random): ReadonlySet<Feature> {
  return new Set((Object.keys(shares) as Feature[]).filter(feature => random() < shares[feature]))
}
