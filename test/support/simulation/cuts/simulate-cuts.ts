/** The simulator of consistency sets. Each seed has histories of the pure finder, of the whole engine, and of faulty sets. */
import { seededRandom } from '../../../../src/core/fakes/seeded-random.ts'
import type { Simulator } from '../simulator.ts'
import { EngineHistory } from './engine-history.ts'
import { FinderHistory } from './finder-history.ts'
import { runPairedHistory, runSecondProducerHistory } from './paired-history.ts'

const FINDER_HISTORIES = 3
const PAIRED_HISTORIES = 3

export const cutsSimulator: Simulator = async seed => {
  const counts: Record<string, number> = {}
  const count = (name: string): void => {
    counts[name] = (counts[name] ?? 0) + 1
  }
  const random = seededRandom(seed)
  for (let history = 0; history < FINDER_HISTORIES; history++) new FinderHistory(random, count).run()
  await new EngineHistory(seededRandom(seed), count).run()
  for (let history = 0; history < PAIRED_HISTORIES; history++)
    await runPairedHistory(seed * PAIRED_HISTORIES + history, count)
  await runSecondProducerHistory(seed, count)
  return counts
}
