/** Refuses link properties that would stop the link on the nodes of an earlier release. */
import { linkError } from '../../api/errors.ts'
import { regexFiltersKey } from '../../config/name-filters.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'

type Properties = ReadonlyMap<string, string>

/** A node that is down goes unnoticed. The link's record keeps it from running the link when it returns. */
export async function assertNodesSupport(
  { nodes }: Pick<OperationContext, 'nodes'>,
  wanted: Properties,
  present: Properties = new Map(),
): Promise<void> {
  const key = regexFiltersKey(wanted)
  if (key === undefined || regexFiltersKey(present) !== undefined) return
  const older = await nodes.older()
  if (older.length === 0) return
  const which = older.length === 1 ? `node ${older[0]} runs` : `nodes ${older.join(', ')} run`
  const problem = `has a REGEX filter, but ${which} a release before 0.3.0. Upgrade all nodes first`
  throw linkError('LINK_CONFIG_INVALID', { key, problem })
}
