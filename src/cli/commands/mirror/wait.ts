/** `--wait`: follows mirror topics until all are in an end state, with a line for each topic. */

import { MirrorWaitFailed } from '../../../admin/wait-for-mirrors.ts'
import { durationText } from '../../../core/duration-text.ts'
import { type MirrorAction, mirrorActions } from '../../../core/vocabulary/mirror-actions.ts'
import type { MirrorData } from '../../../rest/schemas/mirrors.ts'
import type { CommandContext } from '../../context.ts'
import { Interrupted, PartlyFailed } from '../../failure.ts'
import { ProgressLines } from '../../progress-lines.ts'
import { counted, grouped } from '../../words.ts'

interface Goal {
  readonly link: string
  readonly action: MirrorAction
  readonly timeoutMs: number
  readonly startMs: number
  /** For a failover: show only the topics that are not stopped yet. */
  readonly isQuiet?: boolean
}

/** Throws if a topic fails or the timeout expires: PartlyFailed if others completed. Ctrl-C ends only the waiting. */
export async function waitUntil(context: CommandContext, topics: readonly string[], goal: Goal): Promise<void> {
  const mirrors = await context.terminal.interruptible(signal => followUntil(context, topics, { ...goal, signal }))
  if (mirrorActions[goal.action].endsAtPeer) context.terminal.err(`${blockedWritesText(mirrors)}\n`)
}

export function blockedWritesText(mirrors: readonly MirrorData[]): string {
  const blockedMs = (mirror: MirrorData): number => mirror.reversal?.read_only_ms ?? 0
  const longest = mirrors.reduce((a, b) => (blockedMs(b) > blockedMs(a) ? b : a))
  const aborted = mirrors.reduce((sum, { reversal }) => sum + (reversal?.aborted_transactions ?? 0), 0)
  const ofMany = mirrors.length > 1 ? ` at most (${longest.mirror_topic_name})` : ''
  return `Writes were blocked for ${durationText(blockedMs(longest))}${ofMany}; ${counted(aborted, 'transaction')} aborted.`
}

async function followUntil(
  context: CommandContext,
  topics: readonly string[],
  { link, action, timeoutMs, startMs, isQuiet, signal }: Goal & { signal: AbortSignal },
): Promise<MirrorData[]> {
  const lines = new ProgressLines(context.terminal)
  const shown = new Set(isQuiet ? [] : topics)
  let last: ReadonlyMap<string, MirrorData> | undefined
  try {
    const completed = await context.admin.waitForMirrors(link, action, topics, {
      timeoutMs,
      startMs,
      signal,
      onProgress: mirrors => {
        last = mirrors
        const isPending = (name: string): boolean => mirrors.has(name) && mirrors.get(name)?.mirror_status !== 'STOPPED'
        if (isQuiet) for (const name of topics.filter(isPending)) shown.add(name)
        if (shown.size > 0)
          lines.show([...shown].map(name => ({ name, text: progressText(mirrors.get(name), action) })))
      },
      onUnavailable: () => {
        lines.end()
        context.terminal.err('The node is unavailable. Waiting for it to return and continue the action.\n')
      },
    })
    lines.finish()
    return completed
  } catch (error) {
    const hint = (command: string): string =>
      `The action continues on the node. Check it with: lockstep mirror ${command} --link ${link}`
    if (signal.aborted) throw new Interrupted(`\nStopped waiting. ${hint('list')}`)
    if (!(error instanceof MirrorWaitFailed)) throw error
    const { pending, failed } = error
    // Among topics that stop together, those without lag only wait for the others.
    const blocker = pending.find(name => last?.get(name)?.max_lag) ?? pending[0]
    const ended = failed.find(name => last?.has(name))
    const cause = ended && `See the cause with: lockstep mirror history ${ended} --link ${link}`
    const advice = pending.length === 0 ? cause : hint(`describe ${blocker}`)
    const message = advice ? `${error.message}\nHint: ${advice}` : error.message
    throw pending.length + failed.length === topics.length ? new Error(message) : new PartlyFailed(message)
  }
}

function progressText(mirror: MirrorData | undefined, action: MirrorAction): string {
  if (!mirror) return action === 'failover' ? 'an ordinary topic' : 'gone'
  const status = mirror.mirror_status
  const lag = mirror.max_lag
  const behind = mirror.mirror_status.startsWith('PENDING') && lag !== null && lag > 0 ? ` lag ${grouped(lag)}` : ''
  const own = `${status}${behind}${mirror.reason === null ? '' : ` (${mirror.reason})`}`
  return mirror.reversal ? `${own}; remote cluster: ${peerText(mirror.reversal)}` : own
}

/** The other one of two that change roles. */
export const peerText = ({ peer_status: status, peer_reason: reason }: NonNullable<MirrorData['reversal']>): string =>
  `${status ?? 'an ordinary topic'}${reason === null ? '' : ` (${reason})`}`
