/** Runs `lockstep drill` against a node. */
import { equal } from 'node:assert/strict'
import type { DrillReport } from '../../../src/cli/commands/drill/drill-report.ts'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import type { TopicSide } from './topic-side.ts'

/** Rejects unless the command exits with `code`. */
export async function drill(node: LockstepNode, options: string, code = 0): Promise<DrillReport> {
  const result = await lockstepAt(node.rest.origin, `drill ${options} -o json`.split(' '))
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
