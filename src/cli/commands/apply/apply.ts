/** `lockstep apply`: validates all changes that links files call for, prints them and then makes them. */

import { retryWhileAway } from '../../../admin/retry-while-away.ts'
import { printableLine } from '../../../core/printable.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import { readStdin } from '../../argument-file.ts'
import type { CommandAction } from '../../command-row.ts'
import { EXIT, PartlyFailed } from '../../failure.ts'
import { filterText } from '../../filter-text.ts'
import { lengthOfTime } from '../../number-option.ts'
import { needsAttention, printReport } from '../../output.ts'
import { wrapText } from '../../text-width.ts'
import { counted } from '../../words.ts'
import { execute } from './execute.ts'
import { problemList, readLinksFiles } from './links-file.ts'
import { type ConfigChange, type LinkPlan, type MirrorChange, planLinks } from './plan.ts'
import { foldSharedCauses } from './shared-causes.ts'

interface Options extends Acceptance {
  readonly file: readonly string[]
  readonly dryRun?: boolean
  readonly check?: boolean
  readonly allowDelete?: boolean
  readonly allowFailover?: boolean
  readonly allowPromote?: boolean
  readonly timeout?: string
  readonly details?: boolean
}

/** A change as JSON and YAML output show it. */
interface Change {
  readonly action: MirrorChange['action']
  readonly link_name: string
  readonly mirror_topic_name: string | null
  readonly configs: readonly ConfigChange[]
  readonly origin: string
}

/** A node returns 503 while it starts. */
const STARTUP_MS = 30_000

const KEEP_RECORDS =
  'To keep these records, put the present settings into the file (lockstep export). To delete them, add --allow-delete.'

export const applyLinks: CommandAction<Options> = async (context, _args, options) => {
  const isDry = Boolean(options.dryRun || options.check)
  const timeoutMs = lengthOfTime('--timeout', options.timeout ?? '5m')
  const stdin = options.file.includes('-') ? await readStdin() : ''
  const files = readLinksFiles(options.file, stdin)
  const { plans, problems } = await retryWhileAway(() => planLinks(context.admin, files, options), {
    deadlineMs: performance.now() + Math.min(timeoutMs, STARTUP_MS),
    mustBeReachable: true,
  })
  const changes = plans.flatMap(changesIn)
  const previewCodes = new Map(
    plans.flatMap(({ previews }) =>
      (previews?.mirror_previews ?? []).map(
        (text, index) => [text, previews?.mirror_preview_codes?.[index] ?? ''] as const,
      ),
    ),
  )
  const codesNow = (): Map<string, string> => new Map([...previewCodes, ...plans.flatMap(plan => [...plan.codes])])
  const deletions = [...codesNow()].flatMap(([text, code]) =>
    code === 'RECORDS_DELETED' && !options.allowDelete ? text : [],
  )
  const unconfirmed = [...missingFlags(changes, options), ...(deletions.length > 0 ? [...deletions, KEEP_RECORDS] : [])]
  const isBrief = context.format === 'human' && context.terminal.errIsScreen && !options.details
  const fold = (messages: string[]): string[] => (isBrief ? foldSharedCauses(messages, plans) : messages)
  const blockers = [...fold(problems), ...(isDry ? [] : unconfirmed)]
  if (blockers.length > 0)
    throw new Error(problemList('the file cannot be applied, and nothing was changed:', blockers))

  if (context.format === 'human')
    for (const change of changes) context.terminal.out(`${linesOf(change, context.terminal.columns()).join('\n')}\n`)
  if (!isDry) await execute(context.admin, plans, timeoutMs)
  const failures = plans.flatMap(plan => plan.failures)
  const ofPlans = plans.flatMap(plan => [...plan.warnings, ...(plan.setOutcomes ?? [])])
  const warnings = [...new Set([...previewCodes.keys(), ...ofPlans, ...unconfirmed])]
  const codes = codesNow()
  // The operator must see the name of each topic that loses records, or whose change needs a flag.
  const grave = new Set([...warnings.filter(text => codes.get(text) === 'RECORDS_DELETED'), ...unconfirmed])
  const others = warnings.filter(text => !grave.has(text) && needsAttention(codes.get(text)))
  printReport(context, {
    lines: failures.length > 0 && !isDry ? [] : [summaryOf(changes.length, isDry)],
    data: { dry_run: isDry, changes, failures },
    ...(isBrief
      ? { warnings: [...fold(others), ...grave] }
      : { warnings, codes: warnings.map(text => codes.get(text) ?? '') }),
  })
  if (failures.length > 0) throw new PartlyFailed(problemList('the cluster does not match the file:', fold(failures)))
  return options.check && changes.length > 0 ? EXIT.partly : EXIT.ok
}

function changesIn({ declared: { name, origin }, link, mirrors }: LinkPlan): Change[] {
  const ofMirrors = mirrors.map(({ action, topic, configs, declared }) => ({
    action,
    link_name: name,
    mirror_topic_name: topic,
    configs,
    origin: declared.origin,
  }))
  if (!link) return ofMirrors
  const ofLink = { action: link.action, link_name: name, mirror_topic_name: null, configs: link.configs, origin }
  return link.action === 'delete' ? [...ofMirrors, ofLink] : [ofLink, ...ofMirrors]
}

function missingFlags(changes: readonly Change[], options: Options): string[] {
  const isForbidden: Partial<Record<Change['action'], boolean>> = {
    delete: !options.allowDelete,
    failover: !options.allowFailover,
    promote: !options.allowPromote,
  }
  return changes
    .filter(({ action }) => isForbidden[action])
    .map(change => `${change.origin}: add --allow-${change.action} to ${titleOf(change)}`)
}

function titleOf({ action, link_name: link, mirror_topic_name: topic }: Change): string {
  if (topic === null) return `${action} link ${link}`
  return (
    `${action === 'failover' ? 'fail over' : action} mirror ` +
    `${link}/${topic}${action === 'delete' ? ' with its records' : ''}`
  )
}

function linesOf(change: Change, columns: number): string[] {
  const sign = change.action === 'create' ? '+' : change.action === 'delete' ? '-' : '~'
  return [printableLine(`${sign} ${titleOf(change)}`), ...change.configs.flatMap(one => configLines(one, columns))]
}

const INDENT = ' '.repeat(8)

function configLines({ name, from, to }: ConfigChange, columns: number): string[] {
  const [before, after] = [from, to].map(value => (value === null ? undefined : filterText(name, value)))
  const line = (sign: string, value: string | null, filters: string | undefined): string[] => {
    if (value === null) return []
    // Filters that differ only in their spelling would look unchanged.
    if (filters === undefined || before === after) return [printableLine(`    ${sign} ${name}=${value}`)]
    const text = wrapText(printableLine(`${name}: ${filters}`), Math.max(1, columns - INDENT.length))
    return [`    ${sign} ${text.replaceAll('\n', `\n${INDENT}`)}`]
  }
  return [...line('-', from, before), ...line('+', to, after)]
}

function summaryOf(count: number, isDry: boolean): string {
  if (count === 0) return 'No changes.'
  return isDry ? `[DRY RUN] ${counted(count, 'change')} would be applied.` : `Applied ${counted(count, 'change')}.`
}
