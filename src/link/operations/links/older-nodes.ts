/** Refuses link properties that the nodes of an earlier release would not follow. */
import { listed } from '../../../core/listed.ts'
import { linkError } from '../../api/errors.ts'
import { SETS_KEY } from '../../config/consistency-configs.ts'
import { FORWARDING_KEY } from '../../config/forwarding-configs.ts'
import { regexFiltersKey } from '../../config/name-filters.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'

type Properties = ReadonlyMap<string, string>

/** As the link coordinator, an older node would promote mirrors without their schemas or their producers' state. */
const NEWER_SWITCHES = ['schema.sync.enable', FORWARDING_KEY]

/** A node that is down goes unnoticed. The link's record keeps it from running a link with a REGEX filter. */
export async function assertNodesSupport(
  { nodes }: Pick<OperationContext, 'nodes'>,
  wanted: Properties,
  present: Properties = new Map(),
): Promise<void> {
  const unable = wanted.get(SETS_KEY) && !present.get(SETS_KEY) ? await nodes.withoutOutlines() : []
  if (unable.length > 0) {
    const problem = `is set, but these nodes run a release without consistency sets: ${listed(unable)}. Upgrade all nodes first`
    throw linkError('LINK_CONFIG_INVALID', { key: SETS_KEY, problem })
  }
  const regexKey = regexFiltersKey(present) === undefined ? regexFiltersKey(wanted) : undefined
  const key = regexKey ?? NEWER_SWITCHES.find(name => wanted.get(name) === 'true' && present.get(name) !== 'true')
  if (key === undefined) return
  const older = await nodes.older()
  if (older.length === 0) return
  const which = older.length === 1 ? `node ${older[0]} runs` : `nodes ${older.join(', ')} run`
  const problem = `${regexKey ? 'has a REGEX filter' : 'is true'}, but ${which} a release before 0.3.0. Upgrade all nodes first`
  throw linkError('LINK_CONFIG_INVALID', { key, problem })
}
