/** Warns when an update selects topics that the link may not describe. */
import { withDeadline } from '../../../core/async/time-limit.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { hiddenSelection } from '../../remote/topics/hidden-selection.ts'
import { UNSHARED } from '../../remote/topics/shared-selection.ts'
import { linkFacts } from '../../remote/topics/topic-facts.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'

/** A source that is down must not hold up the change. The list of source topics has the same check. */
const CHECK_MS = 5000

export const SELECTION_KEYS = ['auto.create.mirror.topics.enable', 'auto.create.mirror.topics.filters']

/** Never rejects. */
export async function selectionWarnings(
  { runtime, clock }: Pick<OperationContext, 'runtime' | 'clock'>,
  before: LinkRecord,
  configs: LinkConfigs,
): Promise<string[]> {
  if (SELECTION_KEYS.every(key => before.configs.get(key) === configs.overrides.get(key))) return []
  const { source, health } = runtime(before.linkId) ?? {}
  if (!source || health?.state !== 'ACTIVE') return []
  const facts = linkFacts(before, configs, health, UNSHARED)
  const hidden = withDeadline(clock, CHECK_MS, signal => hiddenSelection(source, facts, { known: new Set(), signal }))
  return (await hidden.catch(() => [])).map(({ message }) => message)
}
