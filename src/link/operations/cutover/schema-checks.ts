/** What the readiness report and the steps of a cutover read from schema sync. */

import { listed } from '../../../core/listed.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import { isRunning } from '../../state/records/mirror-phase.ts'
import type { CutoverLink } from './cutover-link.ts'

/** Topics with the same blocker share a finding. */
export function schemaBlockers({ schemas, mirrors }: CutoverLink): Finding[] {
  if (!schemas.isEnabled) return []
  const running = mirrors.filter(isRunning)
  const byBlocker = Map.groupBy(running, ({ sourceTopic }) => schemas.status.blockerOf(sourceTopic)?.message)
  return [...byBlocker].flatMap(([blocker, same]) =>
    blocker === undefined
      ? []
      : finding('FAILED', listed(same.map(({ mirrorTopic }) => mirrorTopic)), `Schema sync: ${blocker}`),
  )
}

export function checkSchemas(link: CutoverLink): Finding[] {
  const blockers = schemaBlockers(link)
  if (blockers.length > 0) return blockers
  const withSubjects = new Set(link.schemas.status.subjects.map(({ mirrorTopic }) => mirrorTopic))
  const without = link.mirrors.map(({ mirrorTopic }) => mirrorTopic).filter(topic => !withSubjects.has(topic))
  return without.length > 0 ? [finding('INFO', listed(without), 'No synced subject is named after the topic.')] : []
}

/** The subjects that still refuse the schemas of the applications which are about to start. */
export const pendingReleases = ({ schemas }: CutoverLink): string[] =>
  schemas.status.subjects.filter(({ state }) => state === 'PENDING_RELEASE').map(({ subject }) => subject)
