/** Runs `lockstep drill` against a node. */
import { equal } from 'node:assert/strict'
import type { DrillReport } from '../../../src/cli/commands/drill/drill-report.ts'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import type { TopicSide } from './topic-side.ts'

/**
 * A failover treats a source that is silent for 800 ms as dead, and a drill rightly reports that. A busy machine can
 * stall a process for longer, so this repeats a run whose result has that cause.
 */
export async function withPromptSource<T>(run: () => Promise<T>, attempts = 4): Promise<T> {
  const result = await run()
  const wasSilent = /LAG_OUTDATED|no response within (800 ms|3 s)/.test(JSON.stringify(result))
  return wasSilent && attempts > 1 ? await withPromptSource(run, attempts - 1) : result
}

/** Rejects unless the command exits with `code`. Set `attempts` to 1 if the lag is meant to be outdated. */
export async function drill(node: LockstepNode, options: string, code = 0, attempts?: number): Promise<DrillReport> {
  const args = `drill ${options} -o json`.split(' ')
  const result = await withPromptSource(() => lockstepAt(node.rest.origin, args), attempts)
  equal(result.code, code, `drill ${options}\n${result.out}${result.err}`)
  return JSON.parse(result.out)
}

/** What Kafka's Java client lists of a cluster: the names of canaries, and all ACLs. */
export async function tracesAt(side: TopicSide): Promise<{ names: string[]; acls: unknown }> {
  const lists = await Promise.all(['admin-topics', 'admin-groups'].map(tool => side.call(tool, { op: 'list' })))
  return {
    names: JSON.stringify(lists).match(/(?<=__lockstep-drill-\w{12}\.)[\w.-]+/g) ?? [],
    acls: await side.call('admin-security', { op: 'acls', filter: [] }),
  }
}

export const summaryOf = ({ checks }: DrillReport, check: string): string =>
  checks.find(({ name }) => name === check)?.summary ?? ''

/** The checks that have not passed, such as "records UNKNOWN". */
export const unpassed = ({ checks }: DrillReport): string[] =>
  checks.flatMap(({ name, status }) => (status === 'PASSED' ? [] : `${name} ${status}`))
