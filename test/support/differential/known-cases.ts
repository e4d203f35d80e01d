/** Fixed histories in which the source removes a marker or a tombstone while the mirror is paused. */
import { ok } from 'node:assert/strict'
import { hasFailed, keepsDeletedKeys } from './compare.ts'
import { compacted, type History, type Step } from './history.ts'
import { Wave, type WaveOptions } from './wave.ts'

export interface KnownCase extends History {
  readonly incident: 'lost_marker' | 'lost_tombstone'
}

const write = (...keys: string[]): Step => ({ op: 'write', keys })
const begin: Step = { op: 'write', keys: ['aborted'], producer: 0 }
const abort: Step[] = [{ op: 'abort', producer: 0 }, { op: 'await-markers' }]
const commitNext: Step[] = [
  { op: 'write', keys: ['next'], producer: 0 },
  { op: 'commit', producer: 0 },
]
const deleteMarker: Step[] = [...abort, write('a'), { op: 'delete-records', back: 0 }]

const pausedBetween = (mirrored: Step[], missed: Step[]) => [
  { isPaused: false, steps: mirrored },
  { isPaused: true, steps: missed },
]

const common = { compactsMirror: false, ending: 'promote', incident: 'lost_marker' } as const
const byRetention = { ...common, retention: 'independent', configs: { 'cleanup.policy': 'delete' } } as const
const byCompaction = { ...common, retention: 'synced', configs: compacted } as const

export const knownCases: readonly KnownCase[] = [
  { ...byRetention, topic: 'deleted-marker', rounds: pausedBetween([begin], deleteMarker) },
  {
    ...byRetention,
    topic: 'deleted-marker-then-commit',
    rounds: pausedBetween([begin], [...deleteMarker, ...commitNext]),
  },
  { ...byCompaction, topic: 'cleaned-marker', rounds: pausedBetween([begin], [...abort, { op: 'expire', offset: 1 }]) },
  {
    ...byCompaction,
    topic: 'cleaned-marker-then-commit',
    rounds: pausedBetween([begin], [...abort, { op: 'expire', offset: 1 }, ...commitNext]),
  },
  {
    ...byCompaction,
    topic: 'cleaned-tombstone',
    incident: 'lost_tombstone',
    rounds: pausedBetween([write('a', 'b')], [write('-a'), { op: 'expire', offset: 2 }]),
  },
  {
    ...byCompaction,
    topic: 'cleaned-tombstone-in-batch',
    incident: 'lost_tombstone',
    rounds: pausedBetween([write('a', 'b')], [write('c', '-a', 'd'), { op: 'expire', offset: 3 }]),
  },
]

/** Each mirror must end equal to its source, with its incident and a complete repair. */
export async function compareKnownCases(options: WaveOptions, cases: readonly KnownCase[]): Promise<void> {
  const wave = new Wave(options, cases)
  await wave.create()
  await wave.playRound(0)
  await wave.caughtUp()
  await wave.playRound(1)
  await wave.finish()
  wave.assertNoFailures()
  for (const { topic, incident } of cases) {
    const seen = wave.observations.get(`${topic}-0`)
    ok(
      seen?.events.some(({ event }) => event === incident),
      `${topic} has no ${incident} incident`,
    )
    ok(seen && !hasFailed(seen) && !keepsDeletedKeys(seen), `${topic} was not repaired`)
  }
}
