/**
 * Lowers the synced offsets in a topic that the kill switch releases: to the recovery point, and to the log end. After
 * an unclean election an offset can lie beyond the end, and its group would skip new records.
 */

import { commitWithoutMember } from '../../adapters/destination/group-commit.ts'
import { mapBounded } from '../../core/async/bounded-work.ts'
import { messageOf } from '../../core/errors.ts'
import { listed } from '../../core/listed.ts'
import { leavingText, membersText } from '../../core/vocabulary/group-members.ts'
import { type Acceptance, accepts, howToAccept } from '../../core/vocabulary/losses.ts'
import { alterShareOffsets, commitOffsets, removeMembers } from '../../kafka/client/group-changes.ts'
import { describeShareGroupOffsets, hasOffset } from '../../kafka/client/group-requests.ts'
import { perBroker } from '../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { GroupOffset } from '../../link/ports/index.ts'
import type { DesiredState } from '../../link/state/desired-state.ts'
import type { WrittenOffset } from '../../link/state/records/group-offsets-record.ts'
import { hasLastingMembers } from '../../link/tasks/groups/commit-over-members.ts'
import { NAMED_OFFSETS_MAX } from '../../link/tasks/recovery/uncovered-groups.ts'
import { checkCall, checkResult, type HostCluster, transientError } from '../host-cluster/host-cluster.ts'
import type { Rewind } from './rewind-points.ts'
import type { TopicPlan } from './topic-plan.ts'

export interface GroupReset {
  readonly group: string
  readonly offsets: readonly GroupOffset[]
}

export interface ResetRequest extends Acceptance {
  readonly state: DesiredState
  /** Those in this topic. */
  readonly rewinds: readonly Rewind[]
  readonly validateOnly: boolean
}

interface Limit extends GroupOffset {
  /** The log start offset has passed the synced offset, which must therefore rise. */
  readonly isStart?: true
  /** Only these offsets are lowered. Any other is the progress of a local consumer. Absent beyond the log end. */
  readonly synced?: readonly number[]
}

const GROUPS_IN_FLIGHT = 16

/** Rejects if a group would keep its offsets, unless the request accepts that. The topic must then stay fenced. */
export async function resetGroups(
  cluster: HostCluster,
  { topic, mirror }: TopicPlan,
  request: ResetRequest,
): Promise<{ resets: GroupReset[]; warnings: string[] }> {
  const { state, rewinds } = request
  const groups = mirror ? state.groupsWrittenBy(mirror.linkId) : []
  if (!mirror || groups.length === 0) return { resets: [], warnings: [] }
  const partitions = topic.partitions.map(({ partitionIndex }) => partitionIndex)
  const offsetsAt = (spec: 'earliest' | 'latest'): Promise<Map<number, number>> => {
    const list = () => cluster.kafka.listOffsets(topic.name, partitions, { spec, isolation: 'read_uncommitted' })
    // A leader below min.insync.replicas can withhold its offsets until the reassignment, which a dry run precedes.
    return request.validateOnly ? list().catch(() => new Map()) : cluster.retrying(list)
  }
  const [starts, ends] = await Promise.all([offsetsAt('earliest'), offsetsAt('latest')])
  const rewound = new Map(rewinds.map(rewind => [rewind.own, rewind]))
  const limitsOf = (own: WrittenOffset): Limit[] => {
    const { partition } = own
    const [start = 0, end = Number.POSITIVE_INFINITY] = [starts.get(partition), ends.get(partition)]
    const place = { topic: topic.name, partition }
    const rewind = rewound.get(own)
    // Below the log start offset, a consumer would apply auto.offset.reset, and could skip to the end.
    const target = rewind && rewind.offset < start ? { offset: start, metadata: '' } : rewind
    const synced = [own.offset, own.previousOffset]
    if (own.offset < start) return [{ ...place, offset: start, metadata: '', synced, isStart: true }]
    return [
      ...(target && target.offset < end
        ? [{ ...place, offset: target.offset, metadata: target.metadata, synced }]
        : []),
      ...(Math.max(...synced) > end ? [{ ...place, offset: end, metadata: '' }] : []),
    ]
  }
  const warnings: string[] = []
  const resets = await mapBounded(groups, GROUPS_IN_FLIGHT, async (group): Promise<GroupReset[]> => {
    const written = state.groupOffsets(mirror.linkId, group).filter(own => own.topic === topic.name)
    const limits = written.flatMap(limitsOf)
    if (limits.length === 0) return []
    const isShare = written.some(({ source }) => source?.isShare)
    try {
      const { offsets, left } = await cluster.retrying(() => lower(cluster, { group, isShare, limits }, request))
      if (left.length > 0) warnings.push(leftWarning(topic.name, group, left))
      return offsets.length > 0 ? [{ group, offsets }] : []
    } catch (error) {
      const code = limits.every(({ synced, isStart }) => synced && !isStart)
        ? 'GROUPS_NOT_REWOUND'
        : 'GROUP_SKIPS_RECORDS'
      const effect = code === 'GROUPS_NOT_REWOUND' ? 'its output may be missing' : 'it would skip records'
      const problem = `group ${JSON.stringify(group)} cannot be reset, so ${effect}: ${messageOf(error)}`
      if (!accepts(request, code)) throw new Error(`${problem}. ${howToAccept(code).slice(0, -1)}`)
      warnings.push(`In "${topic.name}", ${problem}. Reset it with kafka-consumer-groups.sh.`)
      return []
    }
  })
  return { resets: resets.flat(), warnings }
}

const leftWarning = (topic: string, group: string, left: readonly GroupOffset[]): string =>
  `In "${topic}", group ${JSON.stringify(group)} is not rewound, because a client has committed for it on this cluster. ` +
  'Its output may be missing. To repeat it, reset the group with kafka-consumer-groups.sh to ' +
  `${listed(
    left.map(({ partition, offset }) => `${offset} in partition ${partition}`),
    NAMED_OFFSETS_MAX,
  )}.`

interface Lowered {
  readonly offsets: GroupOffset[]
  /** The rewinds that a client's commit has prevented. */
  readonly left: GroupOffset[]
}

/** Removes early members, as a failover does. If they join again before the commit, the error is transient. */
async function lower(
  cluster: HostCluster,
  { group, isShare, limits }: { readonly group: string; readonly isShare: boolean; readonly limits: readonly Limit[] },
  { validateOnly }: ResetRequest,
): Promise<Lowered> {
  const coordinator = await cluster.coordinatorOf(group)
  const shareStarts = () => perBroker(cluster.kafka.connections, describeShareGroupOffsets)(coordinator, group)
  const present = await (isShare ? checkCall(shareStarts(), 'read the start offsets') : cluster.groupOffsets(group))
  for (const result of present) checkResult(result, 'read the offsets')
  const lowered: Lowered = { offsets: [], left: [] }
  for (const { topic, partition, offset } of present.filter(hasOffset)) {
    const isMovedBy = (each: Limit) =>
      each.isStart ? each.synced?.includes(offset) && offset !== each.offset : offset > each.offset
    const below = limits.filter(each => each.topic === topic && each.partition === partition && isMovedBy(each))
    const limit = below.find(({ synced }) => synced?.includes(offset) ?? true)
    if (limit) lowered.offsets.push({ topic, partition, offset: limit.offset, metadata: limit.metadata })
    if (below[0] && below[0] !== limit) lowered.left.push(below[0])
  }
  const { offsets } = lowered
  if (offsets.length === 0) return lowered
  const membership = await cluster.members(group)
  const { hasMembers, members } = membership
  const inUse = `it has members${membersText(members)}. ${leavingText(members)}`
  if (hasLastingMembers(membership)) throw new Error(inUse)
  if (validateOnly) return lowered
  if (hasMembers) await cluster.send(coordinator, to => removeMembers(to, group, members))
  const commit = (some: readonly GroupOffset[]): Promise<number[]> =>
    cluster.send(coordinator, to => (isShare ? alterShareOffsets : commitOffsets)(to, group, some))
  const outcome = await commitWithoutMember({ groupId: group, offsets }, commit)
  if (outcome.kind === 'in-use') throw transientError(inUse)
  if (outcome.kind === 'committed') return lowered
  if (outcome.kind === 'failed') checkResult({ errorCode: ErrorCode.NONE, ...outcome }, 'commit offsets')
  throw new Error(outcome.message)
}
