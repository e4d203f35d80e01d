/** Adds the results of the checks that the source has responded to only after the decision to stop. */
import { isDeepStrictEqual } from 'node:util'
import { mapAll } from '../../../../core/async/bounded-work.ts'
import { withDeadline } from '../../../../core/async/time-limit.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import type { OperationContext } from '../../../runtime/operation-context.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import type { CheckedWarnings, FailoverPlan } from '../plan/plan-failover.ts'
import type { FailoverOutcome } from './run-failover.ts'

/** The topics are writable by now, so the response does not wait for a slow state topic. */
const STORE_MS = 2000

/** Resolves to `outcomes` with these results. Never rejects. If they are not stored, the report calls them unknown. */
export async function withLateChecks(
  { desired, changes, clock, logger }: Pick<OperationContext, 'desired' | 'changes' | 'clock' | 'logger'>,
  { linkId, plan, checked }: { readonly linkId: Uuid; readonly plan: FailoverPlan; readonly checked: CheckedWarnings },
  outcomes: ReadonlyMap<string, FailoverOutcome>,
): Promise<Map<string, FailoverOutcome>> {
  const completed = (record: MirrorRecord): MirrorRecord => {
    const planned = plan.mirrors.get(record.mirrorTopic)
    // A repeated request leaves the plan of the first one as it is.
    if (!planned || record.failover?.timeMs !== planned.timeMs) return record
    const found = checked.of(record)
    return isDeepStrictEqual({ ...planned, ...found }, planned)
      ? record
      : { ...record, failover: { ...record.failover, ...found } }
  }
  const outdated = desired.mirrorsOf(linkId).filter(record => completed(record) !== record)
  if (outdated.length > 0)
    await withDeadline(clock, STORE_MS, () => mapAll(outdated, record => changes.update(record, completed))).catch(
      error => logger.warn('the last checks of a failover may not be stored', { error: messageOf(error) }),
    )
  return new Map(
    [...outcomes].map(([topic, outcome]) => [
      topic,
      outcome.kind === 'stopped' ? { ...outcome, record: completed(outcome.record) } : outcome,
    ]),
  )
}
