/** Extends a random history with what client mode has to re-encode, fill or override at the destination. */

import type { Random } from '../../../src/core/async/random.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { integerBelow, pick } from '../scenarios/chance.ts'
import { backlog, type History, type RecordShape, randomHistory, randomStep, type Step } from './history.ts'

const HOUR_MS = 3_600_000
const YEAR_MS = 365 * 24 * HOUR_MS
/** Kafka expires the producer of a record that is a day old, and by default rejects one that is an hour ahead. */
const SHIFTS_MS = [-100 * YEAR_MS, -20 * YEAR_MS, -48 * HOUR_MS, 2 * HOUR_MS, 300 * YEAR_MS]
/** One batch of fillers covers 65,536 offsets. */
const START_OFFSETS = [1, 2, 77, 1000, 4097, 65_536, 70_001]
const HEADERS: readonly RecordShape['headers'][] = [
  [],
  [],
  [['trace', 'a1']],
  [
    ['twice', 'größer'],
    ['null', null],
    ['twice', ''],
  ],
]

export function clientHistory(seed: number): History {
  const history = randomHistory(seed)
  // The complement makes these choices independent of those in `history`.
  const random = seededRandom(~seed >>> 0)
  const shiftsMs = pick([[0], [0], [0, 0, ...SHIFTS_MS], [pick(SHIFTS_MS, random)]], random)
  const vary = (step: Step) => varied(step, shiftsMs, random)
  const someSteps = (limit: number) => Array.from({ length: integerBelow(limit, random) }, () => randomStep(random))
  const sometimes = (chance: number, step: Step) => (random() < chance ? [step] : [])
  // Without a lag, the cleaner would soon remove the records that have no key.
  const lagMs = pick([0, 0, 0, HOUR_MS], random)
  const startOffset = pick(START_OFFSETS, random)
  const hasBacklog = seed % 2 === 1
  return {
    ...history,
    // Such a mirror has several segments, so its cleaner runs if the topic is compacted.
    compactsMirror: history.compactsMirror || hasBacklog,
    configs: {
      ...history.configs,
      'cleanup.policy': 'delete',
      'compression.type': pick(['producer', 'producer', history.configs['compression.type'] ?? 'producer'], random),
      'message.timestamp.type': random() < 0.15 ? 'LogAppendTime' : 'CreateTime',
      'message.timestamp.after.max.ms': String(1000 * YEAR_MS),
      'min.compaction.lag.ms': String(lagMs),
    },
    prelude: [
      ...(hasBacklog ? backlog(startOffset, 3000) : sometimes(0.35, { op: 'start-at', offset: startOffset })),
      ...someSteps(4).map(vary),
      { op: 'configure', configs: { 'cleanup.policy': history.configs['cleanup.policy'] ?? 'delete' } },
      ...someSteps(6).map(vary),
    ],
    rounds: history.rounds.map(round => ({
      ...round,
      steps: [...sometimes(0.04, { op: 'add-partition' }), ...round.steps.map(vary)],
    })),
  }
}

function varied(step: Step, shiftsMs: readonly number[], random: Random): Step {
  const partition = integerBelow(6, random)
  // With a negative distance, the source deletes the last record too.
  if (step.op === 'delete-records') return { ...step, partition, back: step.back - 1 }
  if (step.op !== 'write') return step
  const shapes = step.keys.map(() => ({
    headers: pick(HEADERS, random),
    timestampShiftMs: pick(shiftsMs, random),
    // Large batches are copied as they are, and small ones are merged.
    paddingBytes: random() < 0.08 ? 3000 : 0,
    isKeyless: random() < 0.2,
  }))
  return { ...step, partition, shapes, codec: pick(['none', 'gzip', 'snappy', 'lz4', 'zstd'], random) }
}
