/** The health of a link: the worst of its mirrors, and of what affects no mirror in particular. Pure. */

import { condition, type HealthCode, healthLevels, healthReasons } from '../../core/vocabulary/health-reasons.ts'
import type { LinkView } from '../api/engine-api.ts'
import type { LinkHealthReason, LinkHealthView, MirrorHealth } from '../api/health-api.ts'
import { bySeverity, taskFailure } from './mirror-health.ts'

const MIRRORS_MAX = 5

export interface LinkFacts extends Pick<LinkView, 'state' | 'errorMessage' | 'tasks'> {
  readonly staleReason: string | undefined
  readonly credentialsError?: string | undefined
  readonly bootstrapError?: string | undefined
  /** Describes the cutover that is in progress. */
  readonly cutover: string | undefined
  /** Describes a write block that an ended cutover has left on the source of a running mirror. */
  readonly leftoverBlock?: string | undefined
  /** Why forwarded producers could get errors that they do not retry. */
  readonly forwardingRisks?: readonly string[]
  /** Describes how the recovery point misses the link's objective. */
  readonly missedObjective?: string | undefined
  /** Describes the mirror topics whose creation waits for a quota. */
  readonly throttledCreations?: string | undefined
  /** Describes the exactly-once applications that have no consistency set. */
  readonly missingSets?: string | undefined
  /** Describes the ACLs that the link keeps although the source has lost them. */
  readonly lostAcls?: string | undefined
  readonly mirrors: readonly { readonly mirrorTopicName: string; readonly health: MirrorHealth }[]
}

export function linkHealthView(link: LinkFacts): LinkHealthView {
  const found = new Map<HealthCode, LinkHealthReason>()
  const own = ownFinding(link)
  const empty = (code: HealthCode, message: string) => ({
    code,
    level: healthReasons[code].level,
    summary: healthReasons[code].words,
    message,
    mirrorCount: 0,
    mirrors: [],
  })
  if (own) found.set(own[0], empty(...own))
  const ofLink = [
    ...condition('CREDENTIALS_REFUSED', link.credentialsError),
    ...condition(
      'BOOTSTRAP_UNREACHABLE',
      link.bootstrapError &&
        `no bootstrap server can be reached (${link.bootstrapError}). Update bootstrap.servers before a node restarts`,
    ),
    ...condition('CUTOVER_IN_PROGRESS', link.cutover),
    ...condition('SOURCE_WRITE_BLOCKED', link.leftoverBlock),
    ...condition('FORWARDING_AT_RISK', link.forwardingRisks?.join(' ') || undefined),
    ...condition('RECOVERY_POINT_TOO_OLD', link.missedObjective),
    ...condition('CREATION_THROTTLED', link.throttledCreations),
    ...condition('NO_CONSISTENCY_SET', link.missingSets),
    ...condition('ACLS_LOST', link.lostAcls),
  ]
  for (const { code, message } of ofLink) found.set(code, empty(code, message))
  for (const { mirrorTopicName: topic, health } of link.mirrors)
    for (const { code, message } of health.reasons) {
      const reason = found.get(code) ?? empty(code, message)
      const mirrors = reason.mirrors.length < MIRRORS_MAX ? [...reason.mirrors, { topic, message }] : reason.mirrors
      found.set(code, { ...reason, mirrors, mirrorCount: reason.mirrorCount + 1 })
    }
  // The failed probe and the failed fetches are one outage.
  const [probe, fetches] = [found.get('LINK_ERROR'), found.get('SOURCE_UNAVAILABLE')]
  if (probe && fetches) {
    found.delete('LINK_ERROR')
    found.set('SOURCE_UNAVAILABLE', { ...fetches, message: probe.message })
  }
  const reasons = [...found.values()].sort(bySeverity)
  const byLevel = Map.groupBy(link.mirrors, ({ health }) => health.level)
  return {
    level: reasons[0]?.level ?? (link.state === 'PAUSED' ? 'INACTIVE' : 'HEALTHY'),
    reasons,
    mirrorCounts: healthLevels.flatMap(level => {
      const count = byLevel.get(level)?.length
      return count === undefined ? [] : [{ level, count }]
    }),
  }
}

function ownFinding({ state, errorMessage, tasks, staleReason }: LinkFacts): [HealthCode, string] | undefined {
  if (staleReason !== undefined) return ['STALE_METADATA', staleReason]
  if (state === 'PAUSED') return undefined
  if (state === 'UNKNOWN') return ['LAG_UNKNOWN', 'the link has not been started on this node yet']
  if (state === 'FAILED') return ['LINK_FAILED', errorMessage ?? 'unknown error']
  if (state === 'UNAVAILABLE') return ['SOURCE_UNAVAILABLE', errorMessage ?? 'the source does not respond']
  if (errorMessage !== null) return ['LINK_ERROR', errorMessage]
  const failing = tasks.flatMap(({ name, errors: [error] }) => (error ? [taskFailure(name, error.message)] : []))
  return failing.length > 0 ? ['TASK_FAILING', failing.join('; ')] : undefined
}
