/** Refuses link properties that the nodes of an earlier release would not follow. */
import { linkError } from '../../api/errors.ts'
import { regexFiltersKey } from '../../config/name-filters.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'

type Properties = ReadonlyMap<string, string>

const SCHEMAS_KEY = 'schema.sync.enable'

/** A node that is down goes unnoticed. The link's record keeps it from running a link with a REGEX filter. */
export async function assertNodesSupport(
  { nodes }: Pick<OperationContext, 'nodes'>,
  wanted: Properties,
  present: Properties = new Map(),
): Promise<void> {
  const regexKey = regexFiltersKey(present) === undefined ? regexFiltersKey(wanted) : undefined
  // As the link coordinator, such a node would promote mirrors without their schemas.
  const enablesSchemas = wanted.get(SCHEMAS_KEY) === 'true' && present.get(SCHEMAS_KEY) !== 'true'
  const key = regexKey ?? (enablesSchemas ? SCHEMAS_KEY : undefined)
  if (key === undefined) return
  const older = await nodes.older()
  if (older.length === 0) return
  const which = older.length === 1 ? `node ${older[0]} runs` : `nodes ${older.join(', ')} run`
  const problem = `${regexKey ? 'has a REGEX filter' : 'is true'}, but ${which} a release before 0.3.0. Upgrade all nodes first`
  throw linkError('LINK_CONFIG_INVALID', { key, problem })
}
