/**
 * Reports whether the groups that read a cutover's topics have resumed on this cluster, and their lag. It changes
 * nothing.
 */

import { withDeadline } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import type { CutoverGroupView } from '../../api/cutover-status-api.ts'
import { linkError } from '../../api/errors.ts'
import type { GroupOffset } from '../../ports/index.ts'
import { type OperationContext, requireLink } from '../../runtime/operation-context.ts'
import type { WrittenOffset } from '../../state/records/group-offsets-record.ts'
import { inWaves } from '../../tasks/group-waves.ts'
import { kindOf } from '../../tasks/groups/group-kinds.ts'
import { placeText } from '../../tasks/groups/plan-group.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock'>

interface SyncedGroup {
  readonly group: string
  readonly written: readonly WrittenOffset[]
}

const TIMEOUT_MS = 3000

/** Sorted by group. The synced offsets are stored, so the result survives a restart. */
export async function resumedGroups(context: Context, link: string): Promise<CutoverGroupView[]> {
  const { linkId, cutover } = requireLink(context, link)
  if (!cutover) throw linkError('CUTOVER_NOT_FOUND', { link })
  const topics = new Set(cutover.topics.map(({ mirrorTopic }) => mirrorTopic))
  const groups = context.desired
    .groupsWrittenBy(linkId)
    .sort()
    .map(group => ({
      group,
      written: context.desired.groupOffsets(linkId, group).filter(own => topics.has(own.topic)),
    }))
    .filter(({ written }) => written.length > 0)
  const reader = new GroupReader(context, topics)
  let problem: string | null = null
  try {
    await withDeadline(context.clock, TIMEOUT_MS, signal => inWaves(groups, group => reader.read(group, signal)))
  } catch (error) {
    problem = messageOf(error)
  }
  return groups.map(({ group }) => {
    const view = reader.views.get(group) ?? unknown(group)
    return view.lag === null ? { ...view, problem: view.problem ?? problem } : view
  })
}

const unknown = (group: string): CutoverGroupView => ({
  group,
  hasResumed: null,
  hasMembers: null,
  lag: null,
  problem: null,
})

/** Keeps what it has read so far, so that one silent broker does not hide the other groups. */
class GroupReader {
  readonly views = new Map<string, CutoverGroupView>()
  readonly #context: Context
  readonly #topics: ReadonlySet<string>
  readonly #highWatermarks = new Map<string, Promise<number>>()

  constructor(context: Context, topics: ReadonlySet<string>) {
    this.#context = context
    this.#topics = topics
  }

  async read({ group, written }: SyncedGroup, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted()
    const update = (facts: Partial<CutoverGroupView>) =>
      this.views.set(group, { ...(this.views.get(group) ?? unknown(group)), ...facts })
    try {
      const kind = kindOf({ isShare: written.some(own => own.source?.isShare) })
      const found = await kind.here(this.#context.destination, group)
      if (found.kind !== 'offsets') throw new Error(found.message)
      const { hasMembers } = found
      const synced = new Map(written.map(own => [placeText(own), own.offset]))
      const offsets = found.offsets.filter(({ topic }) => this.#topics.has(topic))
      const hasCommitted = offsets.some(here => here.offset > (synced.get(placeText(here)) ?? Number.POSITIVE_INFINITY))
      update({ hasMembers, hasResumed: hasMembers || hasCommitted })
      if (offsets.length === 0) throw new Error('its offsets have expired or were deleted')
      const lags = await Promise.all(offsets.map(async here => Math.max(0, (await this.#endOf(here)) - here.offset)))
      update({ lag: lags.reduce((sum, lag) => sum + lag, 0) })
    } catch (error) {
      update({ problem: messageOf(error) })
    }
  }

  #endOf(place: GroupOffset): Promise<number> {
    const end = this.#highWatermarks.get(placeText(place)) ?? this.#readHighWatermark(place)
    this.#highWatermarks.set(placeText(place), end)
    return end
  }

  async #readHighWatermark({ topic, partition }: GroupOffset): Promise<number> {
    const { destination } = this.#context
    const found = destination.topic(topic)
    if (!found) throw new Error(`topic "${topic}" does not exist`)
    return (await (await destination.openLog(found.topicId, partition)).refresh()).highWatermark
  }
}
