/** Brings what a link knows up to date, so that the readiness report does not fail for a fault that has ended. */

import type { Clock } from '../../../core/async/clock.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import type { GroupOffsetView, MirrorView } from '../../api/engine-api.ts'
import { GROUP_SYNCS, listedTasks } from '../../api/task-rows.ts'
import type { LinkRuntime } from '../../runtime/link-runtime.ts'
import { UNSYNCABLE } from './readiness.ts'

const TIMEOUT_MS = 5000
/** After their cause has ended, these health reasons stay until the next fetch, which may wait for a backoff. */
const UNTIL_NEXT_FETCH = new Set(['LAG_UNKNOWN', 'SOURCE_UNAVAILABLE', 'PARTITION_BLOCKED'])
/** A leader that has just begun to fetch needs this long to catch up, to get its next cut, and to report both. */
const NEW_LEADER_MS = 5000

/** False while the link itself is down. The report then fails without a wait. */
export const awaitsFetch = (runtime: LinkRuntime | undefined, { health, lags }: MirrorView): boolean =>
  runtime?.health.state === 'ACTIVE' &&
  (health.reasons.some(({ code }) => UNTIL_NEXT_FETCH.has(code)) ||
    lags.some(({ behindMs = Infinity }) => behindMs < NEW_LEADER_MS))

/** Never rejects. The last result of a task stands if its new run does not end in time. */
export async function retrySyncs(
  clock: Clock,
  runtime: LinkRuntime | undefined,
  groupOffsets: readonly GroupOffsetView[],
): Promise<void> {
  if (runtime?.health.state !== 'ACTIVE') return
  const hasUnsyncable = groupOffsets.some(({ state }) => UNSYNCABLE.has(state))
  const tasks = listedTasks
    // The dry run of the promote runs a round of schema sync, and only the cutover itself creates mirrors.
    .filter(name => name !== 'SchemaSync' && name !== 'AutoCreateMirror')
    .filter(name => runtime.task(name)?.errors.length || (hasUnsyncable && GROUP_SYNCS.includes(name)))
  const runAll = () => Promise.all(tasks.map(name => runtime.task(name)?.runNow()))
  await withDeadline(clock, TIMEOUT_MS, runAll).catch(() => {})
}
