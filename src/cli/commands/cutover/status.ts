/** `lockstep cutover --status`: prints a link's last cutover and, after a success, its groups. It changes nothing. */

import { durationText } from '../../../core/duration-text.ts'
import type { CutoverData } from '../../../rest/schemas/cutover.ts'
import { blockText, hasEnded, resumedText } from '../../../rest/text/cutover-text.ts'
import type { CommandContext } from '../../context.ts'
import { printData, printFacts, printRows, printWarnings } from '../../output.ts'
import { dateText, grouped } from '../../words.ts'

const NAMES_SHOWN = 20

export async function printStatus(context: CommandContext, link: string): Promise<void> {
  const { kind: _, metadata: __, ...cutover } = await context.admin.describeCutover(link)
  const groups = cutover.state === 'COMPLETED' ? await context.admin.listCutoverGroups(link) : undefined
  if (context.format !== 'human') {
    const rows = groups?.map(({ group_id, resumed, has_members, lag, problem }) => ({
      group_id,
      resumed,
      has_members,
      lag,
      problem,
    }))
    return printData(context, { ...cutover, groups: rows ?? null })
  }
  printFacts(context.terminal, factsOf(cutover))
  if (groups) {
    context.terminal.out('\n')
    printRows(context, groups, {
      columns: [
        { heading: 'Group', key: 'group', value: row => row.group_id },
        { heading: 'On This Cluster', key: 'resumed', value: resumedText },
        { heading: 'Lag', key: 'lag', value: row => row.lag },
      ],
      empty: 'The link synced no group offsets for these topics.',
    })
  }
  const unread = (groups ?? []).flatMap(({ group_id: id, problem }) => (problem ? `Group "${id}": ${problem}` : []))
  printWarnings(context, [...cutover.warnings, ...unread])
}

function factsOf(cutover: Omit<CutoverData, 'kind' | 'metadata'>): [string, string][] {
  const { state, deadline_ms: deadlineMs, stranded_records: stranded, time_without_writers_ms: gapMs } = cutover
  const isRunning = !hasEnded(cutover)
  const facts: [string, string | null | false][] = [
    ['State', state],
    ['Topics', namesText(cutover.topics.map(topic => topic.mirror_topic_name))],
    ['Write Block', blockText(cutover) || 'none'],
    ['Blocked Topics', namesText(cutover.blocked_topics)],
    ['Started', `${dateText(cutover.start_time_ms)} UTC`],
    ['Deadline', isRunning && state !== 'ROLLING_BACK' && `${dateText(deadlineMs)} UTC`],
    ['Waiting Because', isRunning && cutover.waiting_for],
    ['Rollback Cause', cutover.rollback_reason],
    ['Time Without Writers', gapMs !== null && durationText(gapMs)],
    ['Stranded Records', state === 'COMPLETED' && (stranded === null ? 'unknown' : grouped(stranded))],
  ]
  return facts.flatMap(([heading, text]) => (text ? [[heading, text]] : []))
}

const namesText = (names: readonly string[]): string =>
  names.slice(0, NAMES_SHOWN).join(', ') + (names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '')
