/** Runs one stage of scripts/test.ts in a process of its own, so that suites can run beside it. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'

/** The labels of the closing summary, and the counts of node:test that they show. */
export const SUMMARY = {
  tests: 'tests',
  suites: 'suites',
  pass: 'passed',
  fail: 'failed',
  cancelled: 'cancelled',
  skipped: 'skipped',
  todo: 'todo',
} as const

export interface StageResult {
  /** Without the summary. */
  readonly output: string
  readonly counts: Record<string, number>
  /** The names of the tests that have passed. */
  readonly passed: readonly string[]
}

export const SUMMARY_LABEL = `(${Object.keys(SUMMARY).join('|')}|duration_ms)`
const SUMMARY_LINE = new RegExp(`^ℹ ${SUMMARY_LABEL} (\\d+)\\n`, 'gm')
/** A skipped or unfinished test has a remark after its time. */
const PASSED_LINE = /^ *✔ (.*) \([\d.]+ms\)$/gm

/** A process that fails without a failed test, as after a crash, counts as one failure. */
export async function runStageProcess(args: readonly string[]): Promise<StageResult> {
  const env = { ...process.env, FORCE_COLOR: '0' }
  const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'inherit'] })
  let text = ''
  child.stdout.setEncoding('utf8').on('data', chunk => (text += chunk))
  const [status] = await once(child, 'close')
  const printed = new Map(Array.from(text.matchAll(SUMMARY_LINE), ([, label, count]) => [label, Number(count)]))
  const counts = Object.fromEntries(Object.entries(SUMMARY).map(([label, key]) => [key, printed.get(label) ?? 0]))
  if (status !== 0 && !counts['failed'] && !counts['cancelled']) counts['failed'] = 1
  const passed = Array.from(text.matchAll(PASSED_LINE), ([, name = '']) => name)
  return { output: text.replace(SUMMARY_LINE, ''), counts, passed }
}
