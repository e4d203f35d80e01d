/** Says whether the mirrors of a link protect their source, with one entry for each cause. For the CLI and the web UI. Pure. */
import { counted } from '../../core/counted.ts'
import { listed } from '../../core/listed.ts'
import type { NodeData } from '../schemas/clusters.ts'
import type { GroupSelectionReport } from '../schemas/groups.ts'
import type { LinkHealthReason } from '../schemas/health.ts'
import type { LinkData } from '../schemas/links.ts'

/** The worst first. AT_RISK means that a failover would work now, but something needs action. */
const PROTECTIONS = ['NOT_PROTECTED', 'UNKNOWN', 'AT_RISK', 'PROTECTED'] as const
export type Protection = (typeof PROTECTIONS)[number]

export interface Cause {
  /** A health code, or a code of the same form. */
  readonly code: string
  readonly protection: Exclude<Protection, 'PROTECTED'>
  readonly title: string
  readonly message: string
  /** Some of the affected topics. */
  readonly topics: readonly string[]
}

const OF_HEALTH: Readonly<Record<string, Cause['protection']>> = { UNHEALTHY: 'NOT_PROTECTED', DEGRADED: 'AT_RISK' }
/** These are DEGRADED, but a failover would lack old records, or could not finish. */
const DEFEATS_FAILOVER = ['NOT_CAUGHT_UP', 'CREATION_THROTTLED', 'LINK_STATE_BLOCKED', 'FENCE_NOT_REMOVABLE']

export const OUTAGES = ['LINK_FAILED', 'SOURCE_UNAVAILABLE']
const STALLS = [
  ...OUTAGES,
  'PAUSED',
  'RESTORE_UNFINISHED',
  'MIRROR_FAILED',
  'WITHOUT_LEADER',
  'LED_BY_KAFKA',
  'PARTITION_BLOCKED',
  'LAGGING',
  'NOT_CAUGHT_UP',
]

/** An effect is left out while one of its causes holds. If it outlasts them, it gets its own entry. */
const CAUSES_OF_EFFECT: Readonly<Record<string, readonly string[]>> = {
  SOURCE_UNAVAILABLE: ['LINK_FAILED'],
  LINK_ERROR: OUTAGES,
  BOOTSTRAP_UNREACHABLE: OUTAGES,
  TASK_FAILING: [...OUTAGES, 'CREDENTIALS_REFUSED'],
  COMPARISON_FAILING: OUTAGES,
  LAGGING: OUTAGES,
  IN_TRANSITION: ['RESTORE_UNFINISHED'],
  LAG_UNKNOWN: [...OUTAGES, 'NODE_UNHEALTHY'],
  NODE_UNREACHABLE: ['NODE_UNHEALTHY'],
  CUT_STALLED: STALLS,
  RECOVERY_POINT_TOO_OLD: STALLS,
}

export const countOf = ({ mirror_status_counts: counts }: LinkData, isCounted: (status: string) => boolean): number =>
  counts.reduce((sum, { mirror_status: status, count }) => sum + (isCounted(status) ? count : 0), 0)

/** False for a topic that has stopped mirroring, or that is only about to become a mirror. */
export const isStandbyStatus = (status: string): boolean => status !== 'STOPPED' && status !== 'PENDING_MIRROR'

/** The number of topics for which this cluster is the standby. */
export const standbyCount = (link: LinkData): number => countOf(link, isStandbyStatus)

/** The number of topics that a failover, promote or reverse has made writable on this cluster. */
export const stoppedCount = (link: LinkData): number => countOf(link, status => status === 'STOPPED')

const UNREACHED = ['UNRESOLVABLE_BOOTSTRAP_ERROR', 'BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR', 'TIMEOUT_ERROR']

/** True if the link reaches no broker of the other cluster. Its state says so only after minutes. */
export const isSourceLost = ({ link_state: state, link_error: error }: LinkData): boolean =>
  state === 'UNAVAILABLE' || UNREACHED.includes(error)

/** True if nothing shows a fault of the other cluster. */
export const isSourceSound = (link: LinkData): boolean =>
  link.link_state === 'ACTIVE' &&
  link.link_error === 'NO_ERROR' &&
  !link.health_reasons.some(({ code }) => OUTAGES.includes(code))

export const protectionOf = (causes: readonly Pick<Cause, 'protection'>[]): Protection =>
  PROTECTIONS.find(each => causes.some(({ protection }) => protection === each)) ?? 'PROTECTED'

/** What needs action on the cluster of this link and these nodes, the worst first. */
export function causesOf(link: LinkData, nodes: readonly NodeData[]): Cause[] {
  const { health_reasons: reasons } = link
  const isRefused = reasons.some(({ code }) => code === 'CREDENTIALS_REFUSED')
  const all = [
    ...reasons.map(causeOf).map(cause => (cause.code === 'LINK_ERROR' ? withOutage(link, cause) : cause)),
    ...pauseOf(link),
    ...unfinishedRestore(link),
    ...missingRecoveryPoint(link),
    ...nodeCauses(isRefused ? nodes.filter(node => !node.credentials_error) : nodes),
  ]
  return worstFirst(withoutEffects(all))
}

export const groupCausesOf = ({ losses }: GroupSelectionReport): Cause[] =>
  losses.map(({ code, message }) => {
    if (code === 'GROUPS_UNKNOWN') return { code, protection: 'UNKNOWN', title: 'Groups unknown', message, topics: [] }
    const title =
      code === 'GROUP_SKIPS_RECORDS' ? 'A group would skip records' : 'Groups without offsets at the standby'
    return { code, protection: 'NOT_PROTECTED', title, message, topics: [] }
  })

export function withoutEffects<Each extends Pick<Cause, 'code'>>(all: readonly Each[]): Each[] {
  const codes = new Set(all.map(({ code }) => code))
  return all.filter(({ code }) => !CAUSES_OF_EFFECT[code]?.some(cause => codes.has(cause)))
}

export const worstFirst = <Each extends Pick<Cause, 'protection'>>(causes: readonly Each[]): Each[] =>
  causes.toSorted((a, b) => PROTECTIONS.indexOf(a.protection) - PROTECTIONS.indexOf(b.protection))

function causeOf({ code, health, message, summary, mirror_count: count, mirrors }: LinkHealthReason): Cause {
  const words = code.toLowerCase().replaceAll('_', ' ')
  return {
    code,
    protection: DEFEATS_FAILOVER.includes(code) ? 'NOT_PROTECTED' : (OF_HEALTH[health] ?? 'UNKNOWN'),
    title: count > 0 ? `${counted(count, 'mirror')} ${summary}` : words.replace(/^./, c => c.toUpperCase()),
    message,
    topics: mirrors.map(({ mirror_topic_name: topic }) => topic),
  }
}

/** The link's probe can notice an outage long before the mirrors do, as on a node that has just started. */
function withOutage(link: LinkData, cause: Cause): Cause {
  if (!isSourceLost(link) || standbyCount(link) === 0) return cause
  return {
    ...cause,
    code: 'SOURCE_UNAVAILABLE',
    protection: 'NOT_PROTECTED',
    title: 'The link cannot reach the source',
  }
}

/** A pause lowers no health, because an operator has requested it. */
function pauseOf(link: LinkData): Cause[] {
  const count = countOf(link, status => status === 'PAUSED' || status === 'LINK_PAUSED')
  if (count === 0) return []
  const name = link.link_name
  const message =
    link.link_state === 'PAUSED'
      ? `The link is paused. Run: lockstep link update ${name} --config cluster.link.paused=false`
      : `A paused mirror gets no new records. Run: lockstep mirror resume --link ${name} --pattern '.*'`
  return [
    { code: 'PAUSED', protection: 'NOT_PROTECTED', title: `${counted(count, 'mirror')} paused`, message, topics: [] },
  ]
}

/** A restore can wait for an export without end, and mirrors nothing meanwhile. */
function unfinishedRestore(link: LinkData): Cause[] {
  const count = countOf(link, status => status.endsWith('_RESTORE'))
  if (count === 0) return []
  const title = `${counted(count, 'topic')} in an unfinished failback`
  const message = 'If no command is running it, run: lockstep failback'
  return [{ code: 'RESTORE_UNFINISHED', protection: 'NOT_PROTECTED', title, message, topics: [] }]
}

/** Only a link with an objective reports this as a reason. */
function missingRecoveryPoint({ recovery_point: point, health_reasons: reasons }: LinkData): Cause[] {
  const code = 'RECOVERY_POINT_TOO_OLD'
  if (point?.age_ms !== null || reasons.some(reason => reason.code === code)) return []
  const message = 'A failover could not rewind the groups, so applications could lose output'
  return [{ code, protection: 'AT_RISK', title: 'No recovery point yet', message, topics: point.held_back_by }]
}

function nodeCauses(nodes: readonly NodeData[]): Cause[] {
  const unhealthy = nodes.filter(({ health }) => health !== 'HEALTHY')
  const reasonOf = ({ health, health_message: message }: NodeData): string => message ?? `The state is ${health}`
  return [...Map.groupBy(unhealthy, reasonOf)].map(([message, same]) => ({
    code: 'NODE_UNHEALTHY',
    protection: same.length === nodes.length ? 'NOT_PROTECTED' : 'AT_RISK',
    title: `${same.length > 1 ? 'Nodes' : 'Node'} ${listed(same.map(({ node_id: id }) => id))} not healthy`,
    message,
    topics: [],
  }))
}
