/** What failover, switchover and failback share: the question before the change, and the wait after it. */

import { MirrorWaitFailed } from '../../../admin/wait-for-mirrors.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import { hasCompleted, type MirrorAction } from '../../../core/vocabulary/mirror-actions.ts'
import type { MirrorData } from '../../../rest/schemas/mirrors.ts'
import { type CommandContext, confirm } from '../../context.ts'
import { Interrupted, PartlyFailed } from '../../failure.ts'
import { lengthOfTime } from '../../number-option.ts'
import { printWarnings } from '../../output.ts'
import { ProgressLines } from '../../progress-lines.ts'
import { UsageError } from '../../usage-error.ts'
import { counted } from '../../words.ts'
import { peerText } from '../mirror/wait.ts'
import type { PairOptions, Side } from './pair.ts'

export interface ChangeOptions extends PairOptions, Acceptance {
  readonly force?: boolean
  readonly dryRun?: boolean
  readonly timeout?: string
}

/** Checks the options before any request, and returns the timeout. */
export function checkChange({ terminal }: CommandContext, { force, dryRun, timeout = '5m' }: ChangeOptions): number {
  if (!force && !dryRun && !terminal.interactive)
    throw new UsageError('there is no terminal for the confirmation. Add --force, or --dry-run')
  return lengthOfTime('--timeout', timeout)
}

/** Prints for people. With JSON or YAML, that goes to standard error, so that standard output has one document. */
export function forPeople(context: CommandContext): CommandContext {
  const { format, terminal } = context
  return format === 'human' ? context : { ...context, format: 'human', terminal: { ...terminal, out: terminal.err } }
}

/** Prints the warnings directly above the question, also if `--force` skips it. Throws if the operator declines. */
export async function ask(
  { context }: Side,
  { force }: ChangeOptions,
  { warnings, question }: { readonly warnings: readonly string[]; readonly question: string },
): Promise<void> {
  printWarnings(forPeople(context), warnings)
  await confirm(context, force, async () => question)
}

interface Goal {
  readonly action: MirrorAction
  readonly topics: readonly string[]
  readonly timeoutMs: number
  /** The command that resumes the wait. */
  readonly repeat: string
}

/** A reversed topic that has stopped waits only for the other cluster. */
const blockerOf = ({ mirror_status: status, reason, reversal }: MirrorData): string =>
  status === 'STOPPED' && reversal ? `the old primary is ${peerText(reversal)}` : (reason ?? status)

/** Among topics that stop together, those that have caught up only wait for the others, and lack the real reason. */
export const slowestOf = <Mirror extends Pick<MirrorData, 'max_lag' | 'mirror_status'>>(pending: readonly Mirror[]) =>
  pending.find(({ max_lag: lag }) => lag) ??
  pending.find(({ mirror_status: status }) => status === 'PENDING_SYNCHRONIZE') ??
  pending[0]

/** Shows one line for all topics. Throws PartlyFailed if a topic fails or the timeout expires. */
export async function awaitTopics({ context, link }: Side, goal: Goal): Promise<MirrorData[]> {
  const { action, topics, timeoutMs, repeat } = goal
  const lines = new ProgressLines(context.terminal)
  const hint = `The nodes continue. To wait again, run: ${repeat}`
  let blocker = ''
  const onProgress = (mirrors: ReadonlyMap<string, MirrorData>): void => {
    const pending = topics.flatMap(topic => mirrors.get(topic) ?? []).filter(mirror => !hasCompleted(action, mirror))
    const slowest = slowestOf(pending)
    if (!slowest && blocker === '') return
    blocker = slowest ? `. ${slowest.mirror_topic_name}: ${blockerOf(slowest)}` : ''
    const done = `${topics.length - pending.length} of ${counted(topics.length, 'topic')}`
    lines.show([{ name: 'Finished', text: done + blocker }])
  }
  return await context.terminal.interruptible(signal =>
    context.admin.waitForMirrors(link.link_name, action, topics, { timeoutMs, signal, onProgress }).catch(error => {
      if (signal.aborted) throw new Interrupted(`\nStopped waiting. ${hint}`)
      if (!(error instanceof MirrorWaitFailed)) throw error
      throw new PartlyFailed(
        `${error.message}${blocker}\nHint: ${error.pending.length > 0 ? hint : 'Run: lockstep status'}`,
      )
    }),
  )
}
