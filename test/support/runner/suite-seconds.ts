/** How long each suite is expected to take on two cores. The times only order the suites. */
import { readFileSync, writeFileSync } from 'node:fs'

const FILE = new URL('suite-seconds.json', import.meta.url)
/** For a suite that is not in the file. */
const DEFAULT_SECONDS = 40

export const expectedSeconds: Readonly<Record<string, number>> = JSON.parse(readFileSync(FILE, 'utf8'))

export const secondsOf = (label: string): number => expectedSeconds[label] ?? DEFAULT_SECONDS

/** The line that the runner prints when a suite ends. `secondsIn` ignores failed suites, whose time says nothing. */
export const durationLine = (label: string, durationMs: number, hasPassed: boolean): string =>
  `${label} took ${Math.ceil(durationMs / 1000)} s${hasPassed ? '' : ' and failed'}`

export function secondsIn(log: string): Record<string, number> {
  const lines = log.matchAll(/([\w-]+\/[\w+-]+(?: \(short\))?) took (\d+) s(?! and failed)/g)
  return Object.fromEntries(Array.from(lines, ([, label, seconds]) => [label, Number(seconds)]))
}

/** Replaces the times of those `labels` that the log of a run has, and drops all other labels from the file. */
export function recordSeconds(log: string, labels: readonly string[]): void {
  const seconds = { ...expectedSeconds, ...secondsIn(log) }
  const rows = labels.toSorted().map(label => [label, seconds[label]])
  writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(rows), undefined, 2)}\n`)
}
