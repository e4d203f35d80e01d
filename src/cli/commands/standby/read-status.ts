/** Reads the status of one link from both of its clusters. It changes nothing, and a request that fails becomes a cause. */

import { linkPath, mirrorsPath } from '../../../admin/resource-paths.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { shellWord } from '../../../core/shell-words.ts'
import { LOSSES_OF_FAILOVER } from '../../../core/vocabulary/losses.ts'
import type { NodeDataList } from '../../../rest/schemas/clusters.ts'
import type { GroupSelectionReport } from '../../../rest/schemas/groups.ts'
import type { AlterMirrorsResponse } from '../../../rest/schemas/mirrors.ts'
import type { SourceTopicDataList } from '../../../rest/schemas/source-topics.ts'
import { failoverSummary, hadStopped } from '../../../rest/text/failover-text.ts'
import {
  type Cause,
  causesOf,
  countOf,
  groupCausesOf,
  isSourceLost,
  isSourceSound,
  OUTAGES,
  type Protection,
  protectionOf,
  standbyCount,
  stoppedCount,
  worstFirst,
} from '../../../rest/text/protection-text.ts'
import { counted } from '../../words.ts'
import { judgeSelection } from '../drill/run-drill.ts'
import {
  groupsIn,
  isStandby,
  lastTakeover,
  otherName,
  otherText,
  type Pair,
  READ_MS,
  remoteIdOf,
  type Side,
  sideText,
} from './pair.ts'
import { remedyOf, silentRemedy } from './remedies.ts'

export interface ClusterName {
  /** That of its context. */
  readonly name: string | null
  readonly cluster_id: string | null
}

/** The topics that flow one way. A link has two directions only if each cluster is the primary of some topics. */
export interface Direction {
  readonly primary: ClusterName
  /** False if only this cluster could be read, and the other one may have taken over since. */
  readonly is_primary_confirmed: boolean
  /** Null if no cluster is known to mirror the primary. */
  readonly standby: ClusterName | null
  readonly mirror_count: number | null
  /** What a failover would lose now, as sentences. */
  readonly lost: string | null
  readonly recovery_point_age_ms: number | null
}

export interface StatusCause extends Cause {
  /** Null if the message has it. */
  readonly remedy: string | null
  /** The `--context` for the commands in the message and the remedy, if it is not the present one. */
  readonly context: string | null
}

export interface LinkStatus {
  readonly link_name: string
  /** False for a one-way link, which has no switchover either. */
  readonly has_failback: boolean
  readonly protection: Protection
  readonly directions: readonly Direction[]
  readonly causes: readonly StatusCause[]
}

/** These describe the link of a standby. At the primary, they repeat that the standby's cluster cannot be read. */
const OF_OUTAGE = [...OUTAGES, 'LINK_ERROR']

export const ownCause = (
  code: string,
  protection: Cause['protection'],
  [title, message, remedy]: readonly [string, string, string | null],
): StatusCause => ({ code, protection, title, message, topics: [], remedy, context: null })

const nameOf = ({ endpoint, clusterId }: Side): ClusterName => ({ name: endpoint.name ?? null, cluster_id: clusterId })
const otherOf = (pair: Pair, side: Side): ClusterName => ({
  name: otherName(pair, side) ?? null,
  cluster_id: remoteIdOf(side.link),
})

export async function readStatus(pair: Pair): Promise<LinkStatus> {
  const standbys = pair.sides.filter(isStandby)
  const [ofSides, previews] = await Promise.all([
    Promise.all(pair.sides.map(side => causesAt(pair, side))),
    Promise.all(standbys.map(async side => ({ side, ...(await previewFailover(side)) }))),
  ])
  const lossOf = (side: Side, lost: string): string => withNewTopics(lost, ofSides[pair.sides.indexOf(side)]?.newTopics)
  const found = [
    ...(standbys.length > 0 ? silentPrimary(pair) : [noStandby(pair)]),
    ...ofSides.flatMap(({ causes }) => causes),
  ]
  // Any cause that ends the protection is a likelier explanation of a refusal.
  const refusals = protectionOf(found) === 'NOT_PROTECTED' ? [] : previews.flatMap(({ refusal }) => refusal ?? [])
  const causes = worstFirst([
    ...found,
    ...refusals.map(text => ownCause('FAILOVER_REFUSED', 'NOT_PROTECTED', ['A failover would be refused', text, null])),
  ])
  const directions =
    standbys.length > 0
      ? previews.map(({ side, lost }) => directionTo(pair, side, lossOf(side, lost)))
      : await withoutStandby(pair)
  const hasFailback = pair.sides[0].link.link_mode === 'BIDIRECTIONAL'
  return { link_name: pair.name, has_failback: hasFailback, protection: protectionOf(causes), directions, causes }
}

interface Findings {
  readonly causes: readonly StatusCause[]
  /** Selected topics that get their mirror at the next run of auto-creation. They need no action. */
  readonly newTopics?: readonly string[]
}

const withNewTopics = (lost: string, topics: readonly string[] = []): string =>
  topics.length === 0
    ? lost
    : `All records of ${counted(topics.length, 'new topic')} that the link has yet to mirror (${listed(topics, 3)}). Of the mirrors: ${lost}`

async function causesAt(pair: Pair, side: Side): Promise<Findings> {
  const { context, link, endpoint } = side
  const unread = (what: string) => (error: unknown) =>
    ownCause('UNREADABLE', 'UNKNOWN', [`${what} unknown`, messageOf(error), null])
  const isFollowing = isStandby(side) && isSourceSound(link)
  const ofTopics = async (): Promise<Findings> =>
    isFollowing
      ? await missingMirrors(side).catch(error => ({ causes: [unread("Source's topics")(error)] }))
      : { causes: [] }
  const [nodes, missing, groups] = await Promise.all([
    context.rest.get<NodeDataList>('/nodes', { timeoutMs: READ_MS }).then(({ data }) => data, unread('Nodes')),
    ofTopics(),
    isFollowing ? unsyncedGroups(side).catch(unread('Groups')) : [],
  ])
  const ofLink = causesOf(link, Array.isArray(nodes) ? nodes : []).map(cause => ({
    ...cause,
    remedy: remedyOf(cause.code, link),
    context: null,
  }))
  const all = [ofLink, missing.causes, groups, Array.isArray(nodes) ? [] : nodes].flat()
  const located = all.map(cause => ({ ...cause, context: endpoint.isPeer ? (endpoint.flags.context ?? null) : null }))
  return { ...missing, causes: isStandby(side) ? located : located.flatMap(cause => atPrimary(pair, cause)) }
}

/** A fault of the primary's half prevents a switchover and a failback, but no failover. */
function atPrimary({ sides }: Pair, cause: StatusCause): StatusCause[] {
  const standby = sides.find(isStandby)
  // Without a standby, `noStandby` has the outage, and the failback that ends it exports the stranded records.
  if (!standby)
    return [...OF_OUTAGE, 'STRANDED_RECORDS'].includes(cause.code) && sides.some(isFailbackDue) ? [] : [cause]
  if (!isSourceSound(standby.link)) return []
  // The standby's nodes and the way back usually share a user, whose rotated password would get two entries.
  const isRefused = standby.link.health_reasons.some(({ code }) => code === 'CREDENTIALS_REFUSED')
  if (isRefused && [...OF_OUTAGE, 'TASK_FAILING'].includes(cause.code)) return []
  const remedy = cause.code === 'SOURCE_UNAVAILABLE' ? "Check the network path to the standby's brokers." : cause.remedy
  return [{ ...cause, protection: 'AT_RISK', title: `At the primary: ${cause.title}`, remedy }]
}

const isFailbackDue = ({ link }: Side): boolean => link.link_mode === 'BIDIRECTIONAL' && stoppedCount(link) > 0

async function missingMirrors({ context: { admin }, link: { link_name: link } }: Side): Promise<Findings> {
  const path = `${linkPath(link)}/source-topics`
  const { data } = await admin.rest.get<SourceTopicDataList>(path, { timeoutMs: READ_MS })
  const settled = data.filter(({ reason }) => reason !== 'PENDING')
  const { findings } = await judgeSelection(admin, link, settled)
  const failed = findings.filter(({ status }) => status === 'FAILED')
  const causes = [...Map.groupBy(failed, ({ code }) => code ?? 'NOT_MIRRORED')].map(([code, same]) => ({
    ...ownCause(code, 'NOT_PROTECTED', [
      `${counted(same.length, 'topic')} without a mirror`,
      same[0]?.message ?? '',
      null,
    ]),
    topics: same.flatMap(({ topics }) => topics),
  }))
  return { causes, newTopics: data.flatMap(topic => (topic.reason === 'PENDING' ? topic.source_topic_name : [])) }
}

/** The link leaves a group alone once a client has used it here, so a failover could make the group skip records. */
async function unsyncedGroups({ context: { admin }, link: { link_name: link } }: Side): Promise<StatusCause[]> {
  const [rows, selection] = await Promise.all([
    admin.listGroups(link),
    admin.rest.get<GroupSelectionReport>(`${linkPath(link)}/unselected-groups`, { timeoutMs: READ_MS }),
  ])
  const causeOf = (state: string, what: string, remedy: (group: string) => string): StatusCause[] => {
    const groups = groupsIn(rows, state)
    const [only, second] = groups
    if (only === undefined) return []
    const title = `${counted(groups.length, 'group')} not synced`
    const message = `A client ${what} at the standby for ${listed(groups, 3)}`
    return [ownCause(state, 'AT_RISK', [title, message, remedy(second === undefined ? shellWord(only) : 'GROUP')])]
  }
  return [
    ...groupCausesOf(selection).map(cause => ({ ...cause, remedy: null, context: null })),
    ...causeOf('IN_USE', 'is running', () => "Stop it, and give it the primary's address or another group."),
    ...causeOf(
      'CONFLICT',
      'has committed',
      group =>
        `Stop that client. To replace its commits with the primary's offsets, run: lockstep group adopt ${group} --link ${link}`,
    ),
  ]
}

/** A user who may only describe the link gets no preview, which is no fault of the standby. */
async function previewFailover({ context, link }: Side): Promise<{ lost: string; refusal?: string }> {
  // A set without a cut and a group that is not selected have their own causes.
  const body = { mirror_topic_name_pattern: '.*', accept: LOSSES_OF_FAILOVER }
  const request = { query: { validate_only: true }, body, timeoutMs: READ_MS }
  try {
    const { data } = await context.rest.post<AlterMirrorsResponse>(`${mirrorsPath(link.link_name)}:failover`, request)
    const refused = data.find(row => row.error_code && !hadStopped(row))
    if (!refused) return { lost: failoverSummary(data).lost }
    const refusal = refused.error_message ?? ''
    return String(refused.error_code).startsWith('403')
      ? { lost: `Unknown. ${refusal}` }
      : { lost: 'Unknown.', refusal }
  } catch (error) {
    return { lost: `Unknown, because the dry run of a failover has failed: ${messageOf(error)}` }
  }
}

function directionTo(pair: Pair, side: Side, lost: string): Direction {
  const { link } = side
  return {
    primary: otherOf(pair, side),
    is_primary_confirmed: true,
    standby: nameOf(side),
    mirror_count: standbyCount(link),
    lost,
    recovery_point_age_ms: link.recovery_point?.age_ms ?? null,
  }
}

async function withoutStandby(pair: Pair): Promise<Direction[]> {
  const { sides } = pair
  const primary = (await lastTakeover(pair).catch(() => undefined))?.side
  if (!primary) return []
  const isConfirmed = sides.length > 1 || primary.link.link_mode !== 'BIDIRECTIONAL'
  return [
    {
      primary: nameOf(primary),
      is_primary_confirmed: isConfirmed,
      standby: null,
      mirror_count: null,
      lost: null,
      recovery_point_age_ms: null,
    },
  ]
}

/** An outage of the source usually takes its nodes too, and has its own entry. */
function silentPrimary({ sides: [{ link }], silent }: Pair): StatusCause[] {
  if (!isSourceSound(link)) return []
  return silent.map(({ error }) => {
    const remedy = `${silentRemedy(error)} A switchover and a failback need these nodes, but a failover does not.`
    return ownCause('PEER_UNREACHABLE', 'AT_RISK', ["The primary's nodes cannot be read", messageOf(error), remedy])
  })
}

function noStandby(pair: Pair): StatusCause {
  const [own, peer] = pair.sides
  const [silent] = pair.silent
  const { link } = own
  const other = otherText(pair, own)
  const none = (message: string, remedy: string): StatusCause =>
    ownCause('NO_STANDBY', 'NOT_PROTECTED', ['No standby', message, remedy])
  if (link.link_mode !== 'DESTINATION' && !peer) {
    if (isSourceLost(link) && isFailbackDue(own))
      return none(
        `The link cannot read ${other}: ${link.link_error_message ?? link.link_state}`,
        'When that cluster and its nodes are back, run: lockstep failback',
      )
    return ownCause('STANDBY_UNKNOWN', 'UNKNOWN', [
      "The other cluster's nodes cannot be read",
      silent ? messageOf(silent.error) : `The context does not name ${other}`,
      silent
        ? silentRemedy(silent.error)
        : 'Use the context of that cluster, or name it with: lockstep context create --peer',
    ])
  }
  const turning = pair.sides.find(side => countOf(side.link, status => status === 'PENDING_MIRROR') > 0)
  if (turning)
    return none(
      `A switchover has not finished, so ${sideText(turning)} rejects writes, and does not mirror yet`,
      'It finishes by itself once the other causes are gone. If one of them asks for a restore, run: lockstep failback',
    )
  if (pair.sides.some(isFailbackDue))
    return none('Both clusters accept writes, and neither mirrors the other', 'Run: lockstep failback')
  if (stoppedCount(link) > 0)
    return none(
      'The mirrors have stopped, and the link is one-way',
      `Plan a new standby. After a migration, run: lockstep link delete ${pair.name}`,
    )
  return none('The link has no mirror topic', `To see why, run: lockstep link source-topics ${pair.name}`)
}
