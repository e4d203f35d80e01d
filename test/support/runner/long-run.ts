/** The suites that have passed in a long run, so that `--resume` can continue it after a fix. */
import { spawnSync } from 'node:child_process'
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'

/** The file has one line for each suite: its name, and the commit on which it has passed. */
export class LongRun {
  readonly #file: string

  constructor(file: string) {
    this.#file = file
  }

  get hasBegun(): boolean {
    return existsSync(this.#file)
  }

  begin(): void {
    mkdirSync(dirname(this.#file), { recursive: true })
    writeFileSync(this.#file, '')
  }

  addPassed(suite: string, commit: string): void {
    appendFileSync(this.#file, `${suite} ${commit}\n`)
  }

  /** The commit of each passed suite. */
  passed(): Map<string, string> {
    const lines = readFileSync(this.#file, 'utf8').matchAll(/^(\S+) (\S+)$/gm)
    return new Map(Array.from(lines, ([, suite = '', commit = '']) => [suite, commit]))
  }

  /** Names the commits, because a suite that has passed before a fix says nothing about that fix. */
  summary(suites: readonly string[]): string {
    const passed = this.passed()
    const commits = suites.flatMap(suite => passed.get(suite) ?? [])
    const counts = Array.from(Map.groupBy(commits, String), ([commit, { length }]) => `\n  ${length} on ${commit}`)
    const next = commits.length < suites.length ? '\nContinue with: npm run test:long -- --resume' : ''
    return `${commits.length} of ${suites.length} suites of the long run have passed${counts.join('')}${next}`
  }
}

export const currentCommit = (): string =>
  spawnSync('git', ['describe', '--always', '--dirty'], { encoding: 'utf8' }).stdout?.trim() || 'unknown'
