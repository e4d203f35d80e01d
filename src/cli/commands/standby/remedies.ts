/** The remedy that `status` prints below the message of a cause. */
import { NodeUnreachable } from '../../../admin/rest-failure.ts'
import { type HealthCode, healthReasons } from '../../../core/vocabulary/health-reasons.ts'
import type { LinkData } from '../../../rest/schemas/links.ts'

/** The messages of the other codes end with their remedy. */
const WITHOUT_REMEDY: readonly string[] = [
  'LINK_FAILED',
  'CREDENTIALS_REFUSED',
  'NODE_UNREACHABLE',
  'LAG_UNKNOWN',
  'RECOVERY_POINT_TOO_OLD',
  'ACLS_LOST',
] satisfies HealthCode[]

/** For nodes that could not be read. */
export const silentRemedy = (error: unknown): string =>
  error instanceof NodeUnreachable ? 'Start them.' : 'Remove the cause that the message names.'

const deniedTasks = ({ tasks }: LinkData): string[] =>
  (tasks ?? []).flatMap(({ task_name: task, errors }) =>
    errors.some(({ error_code: code }) => code === 'AUTHORIZATION_ERROR') ? task : [],
  )

/** True if a task lacks a permission. The error of PeerCheck concerns only a later switch. */
export const isDenied = (link: LinkData): boolean => deniedTasks(link).some(task => task !== 'PeerCheck')

/** The error of PeerCheck names its own grant. */
function grantRemedy(link: LinkData): string {
  if (isDenied(link)) return 'Grant that user the permission, or remove a DENY ACL that overrides it. '
  return deniedTasks(link).length > 0 ? 'Look for a DENY ACL first, because it overrides every grant. ' : ''
}

export function remedyOf(code: string, link: LinkData): string | null {
  if (code === 'SOURCE_UNAVAILABLE')
    return 'Check the primary and the network path to it. If it is lost, run: lockstep failover'
  if (code === 'LINK_FAILED' && link.link_error === 'AUTHENTICATION_ERROR')
    return "If the password was rejected, put the current one into that cluster's client file on each node's host. If the link has it in its properties instead, use: lockstep link update"
  if (code === 'NODE_UNHEALTHY') return 'Start or repair the node. For details, run: lockstep node list'
  if (code === 'TASK_FAILING')
    return `${grantRemedy(link)}For all errors, run: lockstep link task list ${link.link_name}`
  if (!WITHOUT_REMEDY.includes(code)) return null
  return healthReasons[code as HealthCode].remedy.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
}
