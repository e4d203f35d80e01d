/** Refuses a promote or reverse that would make a group of the source skip records, unless the request accepts that. */

import type { Uuid } from '../../../core/uuid.ts'
import { type Acceptance, accepts } from '../../../core/vocabulary/losses.ts'
import { assertAccepted } from '../../api/unaccepted-loss.ts'
import { type OperationContext, requireRunning } from '../../runtime/operation-context.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import { type SkipFinder, skipFinder } from '../../tasks/groups/skipping-groups.ts'
import { type UnselectedGroups, unselectedLosses } from '../../tasks/groups/unselected-groups.ts'
import { readUnselectedGroups } from '../comparison/unselected-groups.ts'

/** `unit` has the topics that must be refused together. Rejects with UnacceptedLoss. */
export type SelectionGuard = (unit: readonly string[]) => Promise<void>

/** The groups are read once for the request, on first use. A cutover has them checked by its readiness report. */
export function selectionGuard(
  context: Pick<OperationContext, 'desired' | 'destination' | 'runtime'>,
  linkId: Uuid,
  request: Acceptance & { readonly isOfCutover?: boolean },
): SelectionGuard {
  let found: Promise<UnselectedGroups> | undefined
  let skipsOf: SkipFinder | undefined
  const verdicts = new WeakMap<readonly string[], Promise<void>>()
  const judge = async (unit: readonly string[]): Promise<void> => {
    // The request that began an action has passed this guard, and the Promotion task checks again before it decides.
    const mirrors = unit
      .flatMap(topic => context.desired.mirror(linkId, topic) ?? [])
      .filter(({ state }) => state !== 'PENDING_STOPPED' && state !== 'PENDING_SYNCHRONIZE')
    if (request.isOfCutover || mirrors.length === 0) return
    found ??= readUnselectedGroups(context, linkId, context.desired.mirrorsOf(linkId).filter(hasRemotePrimary))
    assertAccepted(request, unselectedLosses(await found, mirrors))
    if (accepts(request, 'GROUP_SKIPS_RECORDS')) return
    const { desired, destination } = context
    const { runtime, source } = requireRunning(context, linkId)
    skipsOf ??= skipFinder({ source, destination, configs: runtime.configs }, desired.mirrorsOf(linkId))
    // The action's own check reports a source that does not respond.
    assertAccepted(request, await skipsOf(mirrors).catch(() => []))
  }
  return unit => verdicts.getOrInsertComputed(unit, judge)
}
