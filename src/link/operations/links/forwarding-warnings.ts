/** Warns of what would interrupt the producers of a link that forwards, before they move to this cluster. */
import { parseAclFilters, selectsWriteGrants } from '../../config/acl-filters.ts'
import { forwardsProduce } from '../../config/forwarding-configs.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import type { Destination } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

export function forwardingWarnings(
  destination: Destination,
  configs: LinkConfigs,
  mirrors: readonly MirrorRecord[] = [],
): string[] {
  if (!forwardsProduce(configs.overrides)) return []
  const topicIds = mirrors.flatMap(({ state, topicId }) => (state === 'STOPPED' ? [] : topicId))
  const warnings = [...(destination.fence?.forwarding?.risks(topicIds) ?? [])]
  if (configs.must('acl.sync.enable') && !selectsWriteGrants(parseAclFilters(configs.must('acl.filters'))))
    warnings.push(
      'acl.filters selects no WRITE grant on topics, but forwarded producers need one on this cluster. ' +
        'Extend the filters, or create those ACLs before you move producers.',
    )
  return warnings
}
