/** Polls mirror topics until an action has completed. */
import { hasCompleted, hasFailed, type MirrorAction, mirrorActions } from '../core/vocabulary/mirror-actions.ts'
import type { MirrorData } from '../rest/schemas/mirrors.ts'
import { pause } from './pause.ts'
import { retryWhileAway } from './retry-while-away.ts'

export interface WaitOptions {
  /** The default is 5 minutes. */
  readonly timeoutMs?: number | undefined
  /** The `performance.now()` from which the timeout counts. The default is the time of the call. */
  readonly startMs?: number | undefined
  readonly pollIntervalMs?: number | undefined
  /** Ends the waiting with the signal's reason. The action continues on the node. */
  readonly signal?: AbortSignal | undefined
  /** Receives the link's mirrors by name after each poll. */
  readonly onProgress?: (mirrors: ReadonlyMap<string, MirrorData>) => void
  /** Called when the node becomes unavailable. Polling continues until the timeout. */
  readonly onUnavailable?: (error: Error) => void
}

/** Some topics did not complete an action. */
export class MirrorWaitFailed extends Error {
  /** Topics that were still in progress at the timeout. */
  readonly pending: readonly string[]
  /** Topics that failed or were deleted, or whose action was cancelled. */
  readonly failed: readonly string[]

  constructor(message: string, pending: readonly string[], failed: readonly string[]) {
    super(message)
    this.name = 'MirrorWaitFailed'
    this.pending = pending
    this.failed = failed
  }
}

export async function waitForMirrors(
  list: () => Promise<MirrorData[]>,
  { action, topics }: { action: MirrorAction; topics: readonly string[] },
  {
    timeoutMs = 300_000,
    startMs = performance.now(),
    pollIntervalMs = 250,
    signal,
    onProgress,
    onUnavailable,
  }: WaitOptions,
): Promise<MirrorData[]> {
  const deadline = startMs + timeoutMs
  const poll = () => retryWhileAway(list, { deadlineMs: deadline, intervalMs: pollIntervalMs, signal, onUnavailable })
  for (;;) {
    const mirrors = new Map((await poll()).map(mirror => [mirror.mirror_topic_name, mirror]))
    onProgress?.(mirrors)
    const pending = topics.filter(topic => progressOf(action, mirrors.get(topic)) === 'pending')
    const failed = topics.filter(topic => progressOf(action, mirrors.get(topic)) === 'failed')
    if (pending.length + failed.length === 0) return topics.flatMap(topic => mirrors.get(topic) ?? [])
    if (pending.length === 0 || performance.now() > deadline) {
      const after = pending.length === 0 ? '' : `after ${timeoutMs / 1000} s `
      const message = `${after}these topics are not ${goalOf(action)}: ${[...pending, ...failed].join(', ')}`
      throw new MirrorWaitFailed(message, pending, failed)
    }
    await pause(pollIntervalMs, signal)
  }
}

function progressOf(action: MirrorAction, mirror: MirrorData | undefined): 'complete' | 'pending' | 'failed' {
  // A failover of a topic that was about to become a mirror leaves an ordinary topic.
  if (!mirror) return action === 'failover' ? 'complete' : 'failed'
  if (hasCompleted(action, mirror)) return 'complete'
  return hasFailed(action, mirror) ? 'failed' : 'pending'
}

function goalOf(action: MirrorAction): string {
  const { reached, endsAtPeer } = mirrorActions[action]
  return `${reached.join(' or ')}${endsAtPeer ? ' and mirrored by the remote cluster' : ''}`
}
