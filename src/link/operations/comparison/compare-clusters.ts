/**
 * The comparison of what applications depend on, read from both clusters. The readiness report, the dry runs and
 * `verify` use all of it. It changes nothing, and what it cannot read becomes a finding.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { CREATE_STATUS_TOPIC, isConnectStatus } from '../../../core/vocabulary/connect-topics.ts'
import { finding, worstFirst } from '../../../core/vocabulary/findings.ts'
import { healthReasons } from '../../../core/vocabulary/health-reasons.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import { compareDurability } from '../../comparison/compare-durability.ts'
import { compareGroups } from '../../comparison/compare-groups.ts'
import type { SourceCluster } from '../../ports/index.ts'
import { type OperationContext, requireRunning } from '../../runtime/operation-context.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { type ReadingGroups, readGroups } from '../../tasks/groups/source-groups.ts'
import { unselectedLosses } from '../../tasks/groups/unselected-groups.ts'
import { accessFindings } from './read-access.ts'
import { type GroupConfigsQuery, readGroupConfigs } from './read-group-configs.ts'
import { excludedGroups, leftoverGroups } from './unmatched-groups.ts'
import { lossFindings, readUnselectedGroups } from './unselected-groups.ts'

export type ComparisonContext = Pick<OperationContext, 'desired' | 'destination' | 'runtime' | 'clock'>

export interface Compared {
  readonly linkId: Uuid
  readonly mirrors: readonly MirrorRecord[]
  readonly signal: AbortSignal
  /** Also checks what only matters while the destination remains a standby. */
  readonly isStandby?: boolean
}

const WARNINGS_MAX = 10

export const notCompared = (subject: string, what: string, error: unknown): Finding => ({
  ...finding('WARNING', subject, `${what} could not be compared: ${messageOf(error)}`),
  code: 'NOT_COMPARED',
})

/** Rejects only if the link does not run on this node. */
export async function recordFindings(
  context: ComparisonContext,
  { linkId, mirrors, signal }: Compared,
): Promise<Finding[]> {
  const { runtime, source } = requireRunning(context, linkId)
  const link = { source, configs: runtime.configs }
  const unread = new Map<string, string>()
  const found = await mapAll(mirrors.filter(hasRemotePrimary), async mirror => {
    const conditions = await runtime.comparison.compare(link, mirror, signal).catch(error => {
      unread.set(mirror.mirrorTopic, messageOf(error))
      return []
    })
    return conditions.map(({ code, message }): Finding => {
      const status = healthReasons[code].blocksPromote ? 'FAILED' : 'WARNING'
      return { ...finding(status, mirror.mirrorTopic, `The mirror differs: ${message}.`), code: 'RECORDS_DIFFER' }
    })
  })
  const [cause] = unread.values()
  return [
    ...found.flat(),
    ...connectStatusFindings(mirrors),
    ...(cause === undefined ? [] : [notCompared(listed([...unread.keys()]), 'The records', cause)]),
  ]
}

/** Rejects if a cluster cannot be read. */
export async function durabilityFindings(
  context: ComparisonContext,
  { linkId, mirrors, signal }: Compared,
): Promise<Finding[]> {
  const { runtime, source } = requireRunning(context, linkId)
  const parts = { source, destination: context.destination, configs: runtime.configs, signal }
  return await compareDurability(parts, mirrors.filter(hasRemotePrimary))
}

/** Connect ignores a status of an earlier generation of its group, and the generations begin again on another cluster. */
function connectStatusFindings(mirrors: readonly MirrorRecord[]): Finding[] {
  const names = mirrors.map(({ sourceTopic }) => sourceTopic)
  const message = `With this copy, a failed task of Kafka Connect can show as RUNNING on an old worker. Exclude the topic from the link, and delete the mirror. ${CREATE_STATUS_TOPIC}`
  return mirrors
    .filter(({ sourceTopic }) => isConnectStatus(sourceTopic, names))
    .map(({ mirrorTopic }) => ({ ...finding('WARNING', mirrorTopic, message), code: 'CONNECT_STATUS' }))
}

/** Compares the offsets and configs of those of `groups` that the link syncs. Rejects if a cluster cannot be read. */
export async function groupFindings(
  context: ComparisonContext,
  { linkId, mirrors, signal }: Compared,
  { groups }: ReadingGroups,
  options: Pick<GroupConfigsQuery, 'optionalIds'> = {},
): Promise<Finding[]> {
  const { runtime, source } = requireRunning(context, linkId)
  const parts = { source, destination: context.destination, signal }
  const synced = groups.filter(({ isSynced }) => isSynced)
  const groupIds = synced.map(({ groupId }) => groupId)
  const found = await Promise.all([
    compareGroups(parts, mirrors.filter(hasRemotePrimary), synced),
    readGroupConfigs({ ...parts, ...options, configs: runtime.configs, groupIds, sync: runtime.groupStates.configs }),
  ])
  return found.flat()
}

async function readAndCompareGroups(context: ComparisonContext, compared: Compared): Promise<Finding[]> {
  const { runtime, source } = requireRunning(context, compared.linkId)
  const { configs, groupStates } = runtime
  if (!configs.must('consumer.offset.sync.enable')) return []
  const read = await readGroups({
    ...compared,
    source,
    configs,
    groupActivity: groupStates.activity,
    clock: context.clock,
  })
  const unknown = read.problem ? [notCompared('source', 'Some groups', read.problem)] : []
  return [
    ...(await groupFindings(context, compared, read)),
    ...unknown,
    ...(read.problem ? [] : await leftoverGroups({ ...context, configs }, compared, read)),
    ...(compared.isStandby ? excludedGroups(configs, read) : []),
  ]
}

/** The link's open connections keep working after its credentials have become invalid. */
const connectionFindings = (source: SourceCluster, signal: AbortSignal): Promise<Finding[]> =>
  source.describeCluster(signal).then(
    () => [],
    error => [
      {
        ...finding(
          'WARNING',
          'source',
          `A new connection fails: ${messageOf(error)}. Check the link's address and credentials.`,
        ),
        code: 'SOURCE_CONNECTION',
      },
    ],
  )

/** What differs or is unknown, the worst first. It omits mirrors that have stopped, and never rejects. */
export async function compareClusters(
  context: ComparisonContext,
  {
    linkId,
    topics,
    timeoutMs,
    isStandby = false,
    isFailover = false,
  }: Pick<Compared, 'isStandby'> & {
    readonly linkId: Uuid
    readonly topics: readonly string[]
    readonly timeoutMs: number
    readonly isFailover?: boolean
  },
): Promise<Finding[]> {
  const mirrors = topics.flatMap(topic => context.desired.mirror(linkId, topic) ?? []).filter(hasRemotePrimary)
  if (mirrors.length === 0) return []
  const { source, health } = context.runtime(linkId) ?? {}
  if (!source || health?.state !== 'ACTIVE')
    return [notCompared('source', 'The clusters', health?.message ?? 'the link is not active')]
  const found = await withDeadline(context.clock, timeoutMs, signal => {
    const compared = { linkId, mirrors, signal, isStandby }
    return source.whileResponding(() =>
      Promise.all([
        recordFindings(context, compared),
        durabilityFindings(context, compared).catch(error => [notCompared('source', 'The replicas', error)]),
        isStandby ? connectionFindings(source, signal) : [],
        readAndCompareGroups(context, compared).catch(error => [notCompared('source', 'The groups', error)]),
        // A promote and a reverse are refused for these groups instead.
        isStandby || isFailover
          ? readUnselectedGroups(context, linkId, mirrors).then(found =>
              lossFindings('WARNING', unselectedLosses(found, mirrors)),
            )
          : [],
        accessFindings(context, linkId, mirrors, { signal, lockout: 'WARNING' }).then(
          ({ revoked, revokedUsers, acls, users }) => [
            ...(isStandby ? revokedUsers : []),
            ...revoked,
            ...acls,
            ...users,
          ],
        ),
      ]),
    )
  }).catch(error => [[notCompared('source', 'The clusters', error)]])
  return found
    .flat()
    .filter(
      ({ status, code }) =>
        status !== 'INFO' ||
        code === 'ACCESS_UNKNOWN' ||
        code === 'QUOTAS_NOT_COPIED' ||
        code === 'GROUPS_NOT_SELECTED',
    )
    .sort(worstFirst)
}

const printerOf = (code: string): string =>
  code === 'ACCESS_REVOKED' || code === 'ACL_TOO_WIDE' ? 'lockstep drill' : 'lockstep cutover --dry-run'

/** For the result of an action. An unknown that is only INFO needs no attention, and would appear in every result. */
export function warningsOf(all: readonly Finding[]): Warning[] {
  const findings = all.filter(({ status, code }) => status !== 'INFO' || code !== 'ACCESS_UNKNOWN')
  const shown = findings
    .slice(0, WARNINGS_MAX)
    .flatMap(({ code = 'CLUSTERS_DIFFER', subject, message, commands }) =>
      coded(code, `${subject}: ${message}${commands ? ` "${printerOf(code)}" prints the commands.` : ''}`),
    )
  const more = findings.length - shown.length
  const rest = `The comparison has ${more} more findings. "lockstep cutover --dry-run" lists all of them.`
  return [...shown, ...coded('CLUSTERS_DIFFER', more > 0 && rest)]
}
