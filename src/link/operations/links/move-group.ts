/** Moves a group to this cluster: syncs its last offsets, and then excludes it from the offset sync. */

import type { Clock } from '../../../core/async/clock.ts'
import { editedFilters } from '../../../core/filter-edits.ts'
import { listed } from '../../../core/listed.ts'
import { leavingText, membersText } from '../../../core/vocabulary/group-members.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import { coded } from '../../../core/vocabulary/warnings.ts'
import type { MovedGroup } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { assertAccepted } from '../../api/unaccepted-loss.ts'
import { compareGroups } from '../../comparison/compare-groups.ts'
import { isSelectedFor, parseNameFilters } from '../../config/name-filters.ts'
import { groupPrefixOf } from '../../config/topic-rules.ts'
import type { GroupOffset, SourceCluster, SourceGroup } from '../../ports/index.ts'
import { isShareGroup } from '../../ports/index.ts'
import { type OperationContext, requireLink } from '../../runtime/operation-context.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import { readStableOffsets } from '../../tasks/groups/stable-offsets.ts'
import { sourcePartitions } from '../../tasks/groups/synced-topics.ts'
import { groupOffsetViews } from '../../views/group-view.ts'
import { alterLinkConfigs } from './alter-link-configs.ts'

type Context = Parameters<typeof alterLinkConfigs>[0] & Pick<OperationContext, 'clock'>

const FILTERS = 'consumer.offset.group.filters'
const TIMEOUT_MS = 20_000

/**
 * `group` is the id at the source. Rejects with GROUP_NOT_READY if a later attempt can succeed, and otherwise with
 * GROUP_NOT_MOVABLE or LOSS_NOT_ACCEPTED. A refusal changes nothing.
 */
export async function moveGroup(
  context: Context,
  link: string,
  group: string,
  options: Acceptance = {},
): Promise<MovedGroup> {
  const { linkId } = requireLink(context, link)
  const runtime = context.runtime(linkId)
  const refuse = (reason: string): Error => linkError('GROUP_NOT_MOVABLE', { group, reason })
  const wait = (reason: string): Error => linkError('GROUP_NOT_READY', { group, reason })
  if (runtime?.configs.must('cluster.link.paused')) throw refuse('the link is paused')
  if (!runtime?.source) throw wait('the link is not running')
  const { configs } = runtime
  if (!configs.must('consumer.offset.sync.enable')) throw refuse('the link does not sync group offsets')
  if (group === '*') throw refuse('a filter on this name would exclude every group')
  const filters = parseNameFilters(configs.must(FILTERS), 'groupFilters')
  const destinationGroup = groupPrefixOf(configs) + group
  if (filters.some(({ filterType, name }) => filterType === 'EXCLUDE' && name === group))
    return { destinationGroup, wasExcluded: true, offsets: 0, otherTopics: [] }
  if (!isSelectedFor(filters, group, 'LOCAL_MIRROR')) throw refuse(`${FILTERS} does not select it`)

  const topics = sourcePartitions(context.desired.mirrorsOf(linkId).filter(({ state }) => state !== 'STOPPED'))
  const atSource = await lastOffsets({ source: runtime.source, clock: context.clock }, group, topics).catch(error =>
    Promise.reject(wait(error.message)),
  )
  const mirrorOf = ({ topic }: GroupOffset) =>
    context.desired.mirror(linkId, configs.must('cluster.link.prefix') + topic)
  const mirrored = atSource.filter(offset => (mirrorOf(offset)?.state ?? 'STOPPED') !== 'STOPPED')
  if (mirrored.length === 0) throw refuse('the source has no offsets of it in the running mirrors of the link')
  const otherTopics = [...new Set(atSource.flatMap(offset => (mirrorOf(offset) ? [] : offset.topic)))]
  // The link would never sync these offsets, even if it mirrored the topics later.
  const ofOthers =
    otherTopics.length > 0 &&
    `Group "${group}" also reads ${listed(otherTopics)}, which this link does not mirror. ` +
      'After the move, the group would skip its unread records there. Mirror those topics first.'
  assertAccepted(options, coded('GROUP_SKIPS_RECORDS', ofOthers))
  const mirrors = context.desired.mirrorsOf(linkId).filter(hasRemotePrimary)
  const compared = { source: runtime.source, destination: context.destination, signal: AbortSignal.timeout(TIMEOUT_MS) }
  const [skip] = await compareGroups(compared, mirrors, [{ groupId: group, offsets: mirrored }]).catch(error =>
    Promise.reject(wait(error.message)),
  )
  if (skip) throw refuse(`the clusters differ. ${skip.message.replace(/\.$/, '')}`)
  runtime.groupStates.configs.expire(destinationGroup)
  await Promise.all([runtime.task('ConsumerOffsetSync')?.runNow(), runtime.task('ShareGroupOffsetSync')?.runNow()])
  const rows = groupOffsetViews(context, link).filter(row => row.sourceGroup === group)
  const byPlace = new Map(rows.map(row => [`${row.topic}-${row.partition}`, row]))
  for (const offset of mirrored) {
    const place = `${mirrorOf(offset)?.mirrorTopic}-${offset.partition}`
    const row = byPlace.get(place)
    if (row?.sourceOffset !== offset.offset) throw wait(`its last commit in ${place} has not been synced`)
    // An offset below the log start offset stays clamped. The comparison has shown that it skips no record.
    const isAtStart = row.state === 'CLAMPED' && (row.syncedOffset ?? -1) >= offset.offset
    if (row.state === 'SYNCED' || row.state === 'INCOMPLETE' || isAtStart) continue
    const reason = `its offset in ${place} is ${row.state}${row.reason === null ? '' : `: ${row.reason}`}`
    throw row.state === 'CLAMPED' || row.state === 'STALE' ? wait(reason) : refuse(reason)
  }
  const problem = runtime.groupStates.configs.problemOf(destinationGroup)
  if (problem?.changesDelivery) throw refuse(`its configs are not synced. ${problem.reason.replace(/\.$/, '')}`)

  const exclusion = { include: [], exclude: [{ name: group, patternType: 'LITERAL' as const }] }
  const changes = (present: ReadonlyMap<string, string>) => [
    {
      name: FILTERS,
      operation: 'SET' as const,
      value: editedFilters(present.get(FILTERS) ?? '', 'groupFilters', exclusion),
    },
  ]
  await alterLinkConfigs(context, { link, changes }, { validateOnly: false })
  context.logger.info('moved a group', { link, group, otherTopics: listed(otherTopics) })
  return {
    destinationGroup,
    wasExcluded: false,
    offsets: mirrored.length,
    otherTopics,
    ...(problem && { configWarning: problem.reason }),
  }
}

/** Before Kafka 2.6, ListGroups reports no state, and only the description shows the members. */
async function requireNoMembers(
  source: SourceCluster,
  { groupId, state }: SourceGroup,
  signal: AbortSignal,
): Promise<void> {
  if (state === 'Empty' || state === 'Dead') return
  const { hasMembers, members } = await source
    .groupMembers(groupId, signal)
    .catch(error => (state ? { hasMembers: true, members: [] } : Promise.reject(error)))
  if (!state && !hasMembers) return
  const remedy = leavingText(members, 'Give the command a --timeout that is longer than the session')
  throw new Error(`it has members at the source${membersText(members)}. ${remedy}`)
}

/** Rejects while the group can still commit. */
async function lastOffsets(
  { source, clock }: { readonly source: SourceCluster; readonly clock: Clock },
  group: string,
  topics: ReadonlyMap<string, number>,
): Promise<readonly GroupOffset[]> {
  const signal = AbortSignal.timeout(TIMEOUT_MS)
  const { groups, problem } = await source.whileResponding(() => source.listGroups(signal))
  const found = groups.find(({ groupId }) => groupId === group)
  if (!found && problem) throw problem
  if (!found) return []
  await requireNoMembers(source, found, signal)
  const stable = isShareGroup(found)
    ? undefined
    : await readStableOffsets({ source, clock, signal }, [group], { topics })
  const read = stable ?? (await source.shareGroupOffsets([group], signal))
  const failure = read?.failures.get(group)
  if (failure) throw failure
  if (stable?.unstable[0]) throw new Error(stable.unstable[0].reason)
  return read?.offsets.get(group) ?? []
}
