/** Replaces diverged topics a few at a time, so that a second disaster finds most of them with their records. */
import { setTimeout as delay } from 'node:timers/promises'
import { retryWhileAway } from '../../../admin/retry-while-away.ts'
import { listed } from '../../../core/listed.ts'
import type { AlterRow, MirrorData } from '../../../rest/schemas/mirrors.ts'
import type { CommandContext } from '../../context.ts'
import { ProgressLines } from '../../progress-lines.ts'

const WAVES = 4
const WAVE_TOPICS_MAX = 20
const POLL_MS = 500
const BAR_COLUMNS = 20

/** Each wave has a quarter of the topics. The small topics come first, so that most are soon protected again. */
export function wavesOf(rows: readonly AlterRow[]): string[][] {
  const bytesOf = ({ recopy }: AlterRow): number => recopy?.bytes ?? 0
  const topics = rows.toSorted((a, b) => bytesOf(a) - bytesOf(b)).map(row => row.mirror_topic_name)
  const size = Math.min(WAVE_TOPICS_MAX, Math.ceil(topics.length / WAVES))
  return [...Map.groupBy(topics, (_, index) => Math.floor(index / size)).values()]
}

/** A copy is complete when it has what the source had at its start. The lag of a busy topic may never be 0. */
class Copy {
  /** The offsets to copy, by partition. */
  readonly #ranges = new Map<number, { readonly from: number; readonly to: number }>()

  /** From 0 to 1. It is 1 only if every partition is known to be complete. */
  shareOf({ mirror_status: status, mirror_lags: lags }: MirrorData): number {
    if (status !== 'ACTIVE' || lags.length === 0) return 0
    let [all, left] = [0, 0]
    for (const { partition, lag, log_end_offset: end, ...source } of lags) {
      const to = source.source_last_stable_offset ?? source.source_high_watermark
      if (end === null || to === null) return 0
      const range = this.#ranges.getOrInsertComputed(partition, () => ({ from: Math.min(end, to), to }))
      all += range.to - range.from
      if (lag !== 0 && source.stable_lag !== 0) left += Math.max(0, range.to - end)
    }
    return 1 - left / Math.max(1, all, left)
  }
}

function progressText({ mirror_status: status, reason }: MirrorData, share: number): string {
  if (status !== 'ACTIVE') return reason === null ? status : `${status} (${reason})`
  return `[${'#'.repeat(Math.floor(share * BAR_COLUMNS)).padEnd(BAR_COLUMNS, '-')}] ${Math.floor(share * 100)}% copied`
}

/** Throws if the topic's replacement has ended without a mirror. */
function replacementOf(topic: string, mirror: MirrorData | undefined): MirrorData {
  if (!mirror)
    throw new Error(
      `${topic} has no mirror. A client may have created and written it after its deletion, or the cluster has ` +
        'refused the new topic. Stop that client and repeat the command. If the topic does not exist, run lockstep mirror create',
    )
  if (['FAILED', 'STOPPED', 'PENDING_MIRROR'].includes(mirror.mirror_status))
    throw new Error(`${topic} was not copied: ${progressText(mirror, 0)}`)
  return mirror
}

/** A large copy takes any length of time, so `timeoutMs` limits only the time without progress. */
export async function waitForCopies(
  { admin, terminal }: CommandContext,
  topics: readonly string[],
  { link, timeoutMs, signal }: { readonly link: string; readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<void> {
  const lines = new ProgressLines(terminal)
  const copies = topics.map(name => ({ name, copy: new Copy(), share: 0, text: '' }))
  for (let deadlineMs = performance.now() + timeoutMs; ; await delay(POLL_MS, undefined, { signal })) {
    const all = await retryWhileAway(() => admin.listMirrors(link), { deadlineMs, signal })
    for (const each of copies) {
      const mirror = replacementOf(
        each.name,
        all.find(({ mirror_topic_name: name }) => name === each.name),
      )
      const share = Math.max(each.share, each.copy.shareOf(mirror))
      if (share > each.share) deadlineMs = performance.now() + timeoutMs
      Object.assign(each, { share, text: progressText(mirror, share) })
    }
    lines.show(copies)
    const pending = copies.filter(({ share }) => share < 1).map(({ name }) => name)
    if (pending.length === 0) return
    if (performance.now() > deadlineMs)
      throw new Error(
        `the copy of ${listed(pending)} has made no progress for ${timeoutMs / 1000} s. ` +
          `Check it with: lockstep mirror describe ${pending[0]} --link ${link}`,
      )
  }
}
