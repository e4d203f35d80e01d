/** Keeps a change of link properties from leaving subjects locked where the link can no longer release them. */
import { linkError } from '../../api/errors.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'

const URL_KEY = 'schema.sync.destination.url'
const CONTEXT_KEY = 'schema.sync.destination.context'

/** Throws LINK_CONFIG_INVALID, or returns warnings. A new URL is allowed, because it may lead to the same registry. */
export function checkSchemaChanges(link: LinkRecord, { overrides }: LinkConfigs): string[] {
  const locked = link.schemas?.locked.length ?? 0
  if (locked === 0) return []
  const isChanged = (key: string) => (link.configs.get(key) ?? '') !== (overrides.get(key) ?? '')
  const remedy = 'set schema.sync.enable=false first, and wait until they are released'
  if (isChanged(CONTEXT_KEY) || !overrides.has(URL_KEY))
    throw linkError('LINK_CONFIG_INVALID', {
      key: overrides.has(URL_KEY) ? CONTEXT_KEY : URL_KEY,
      problem: `must stay while the link has locked ${locked} subject(s); ${remedy}`,
    })
  return isChanged(URL_KEY)
    ? [`If ${URL_KEY} now names another registry, ${locked} subject(s) stay in IMPORT mode in the previous one.`]
    : []
}
