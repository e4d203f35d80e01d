/** The seed and the passed suites of a long run, so that `--resume` can continue it. Used by scripts/test.ts. */
import { createHash, randomInt, randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { git, untrackedFiles } from './changed-suites.ts'

export interface LongRun {
  readonly seed: string
  readonly passed: readonly string[]
  onPassed(name: string): void
}

/** Identifies the code under test, with its uncommitted changes. Outside a repository, no two runs have the same. */
export function codeVersion(): string {
  const hash = createHash('sha256').update(`${git('rev-parse', 'HEAD^{tree}') ?? randomUUID()} ${git('diff', 'HEAD')}`)
  for (const file of untrackedFiles()) hash.update(`${file} ${git('hash-object', '--', file)}`)
  return hash.digest('hex')
}

export const newSeed = (): string => String(randomInt(2 ** 30))

/** Throws if there is nothing to resume. A suite that has passed on other code proves nothing about this one. */
export function openLongRun(file: string, of: { code: string; seed: string; resumes: boolean }): LongRun {
  const { code, resumes } = of
  const earlier = resumes && existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined
  if (resumes && earlier?.code !== code) throw new Error('No long run has begun on this code. Omit --resume.')
  const { seed = of.seed, passed = [] }: { seed?: string; passed?: string[] } = earlier ?? {}
  const save = (): void => writeFileSync(file, JSON.stringify({ code, seed, passed }))
  mkdirSync(dirname(file), { recursive: true })
  save()
  return {
    seed,
    passed,
    onPassed: name => {
      passed.push(name)
      save()
    },
  }
}
