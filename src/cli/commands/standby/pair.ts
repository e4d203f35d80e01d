/** Finds both halves of a link through a context and its peer, so that a command can choose the right cluster. */
import { pause } from '../../../admin/pause.ts'
import { NodeUnreachable, RestFailure } from '../../../admin/rest-failure.ts'
import { messageOf } from '../../../core/errors.ts'
import type { LinkGroupData } from '../../../rest/schemas/groups.ts'
import type { LinkData } from '../../../rest/schemas/links.ts'
import type { MirrorData } from '../../../rest/schemas/mirrors.ts'
import { standbyCount, stoppedCount } from '../../../rest/text/protection-text.ts'
import { type CommandContext, type GlobalOptions, withEndpoint } from '../../context.ts'
import { type NamedEndpoint, resolvePair } from '../../endpoint.ts'
import { NodesNeeded } from '../../failure.ts'
import { chooseLink, linkNamesOf } from '../../only-link.ts'
import { printWarnings } from '../../output.ts'
import { UsageError } from '../../usage-error.ts'

export interface PairOptions extends GlobalOptions {
  readonly link?: string
}

/** One half of a link, as the nodes of its cluster describe it. */
export interface Side {
  readonly endpoint: NamedEndpoint
  readonly context: CommandContext
  readonly clusterId: string
  readonly link: LinkData
}

/** A cluster whose nodes could not be read. */
export interface Silent {
  readonly endpoint: NamedEndpoint
  readonly error: unknown
}

export interface Pair {
  readonly name: string
  /** Never empty. The context's own cluster comes first. */
  readonly sides: readonly [Side, ...Side[]]
  readonly silent: readonly Silent[]
}

type Cluster = Omit<Side, 'link'> & { readonly links: readonly LinkData[] }

export interface Clusters {
  readonly read: readonly Cluster[]
  readonly silent: readonly Silent[]
}

/** For each URL. A lost region often drops packets instead of refusing connections. */
const CONTACT_MS = 5000
/** Longer than a node waits for its link coordinator before it reports that there is none. */
export const READ_MS = 20_000
/** How long a node may be without a link coordinator before a command gives up on it. */
const READY_MS = 60_000
const POLL_MS = 1000

export const remoteIdOf = (link: LinkData): string | null =>
  link.remote_cluster_id ?? link.source_cluster_id ?? link.destination_cluster_id

export const isStandby = ({ link }: Side): boolean => standbyCount(link) > 0

export const hasStandby = ({ sides }: Pair): boolean => sides.some(isStandby)

export const clusterText = (name: string | undefined, id: string | null): string =>
  name === undefined ? `cluster ${id ?? 'unknown'}` : `"${name}" (cluster ${id ?? 'unknown'})`

export const sideText = ({ endpoint, clusterId }: Side): string => clusterText(endpoint.name, clusterId)

/** The name of the other cluster of this side's link, if the context has one. */
export const otherName = ({ sides, silent }: Pair, side: Side): string | undefined =>
  [...sides, ...silent].find(each => each !== side)?.endpoint.name

export const otherText = (pair: Pair, side: Side): string => clusterText(otherName(pair, side), remoteIdOf(side.link))

/**
 * Rejects only if the context itself is invalid. The peer is left alone unless it can have a half of a link, or if
 * `isDecided` accepts the context's own cluster.
 */
export async function readClusters(
  context: CommandContext,
  options: GlobalOptions,
  isDecided: (own: Clusters) => boolean = () => false,
): Promise<Clusters> {
  const read: Cluster[] = []
  const silent: Silent[] = []
  for (const endpoint of await resolvePair(options, context.env)) {
    const known = read[0]?.links ?? []
    if (known.length > 0 && known.every(({ link_mode: mode }) => mode === 'DESTINATION')) break
    if (isDecided({ read, silent })) break
    const own = withEndpoint(context, endpoint.flags)
    try {
      const clusterId = await own.rest.clusterId(undefined, CONTACT_MS)
      const request = { query: { include_tasks: true }, timeoutMs: READ_MS }
      const { data: links } = await own.rest.get<{ data: LinkData[] }>('/links', request)
      read.push({ endpoint, context: own, clusterId, links })
    } catch (error) {
      silent.push({ endpoint, error })
    }
  }
  const [first] = silent
  if (read.length === 0 && first?.error instanceof UsageError) throw first.error
  return { read, silent }
}

/** One for each link, or only for the named one. */
export function pairsOf({ read, silent }: Clusters, only: string | undefined): Pair[] {
  const names = only === undefined ? linkNamesOf(read.flatMap(({ links }) => links)) : [only]
  return names.flatMap(name => {
    const [own, ...others] = read.flatMap(({ links, ...cluster }) =>
      links.filter(link => link.link_name === name).map(link => ({ ...cluster, link })),
    )
    if (!own) return []
    // A context can name a peer that has an unrelated link of this name.
    const halves = others.filter(({ clusterId }) => clusterId === remoteIdOf(own.link))
    return { name, sides: [own, ...halves], silent: own.link.link_mode === 'DESTINATION' ? [] : silent }
  })
}

/**
 * Waits for a node that is not ready, unless `isEnough` accepts the pair without it. `isUrgent` also spares the wait
 * for a peer that may never respond.
 */
export async function findPair(
  context: CommandContext,
  options: PairOptions,
  { isEnough, isUrgent }: { isEnough: (pair: Pair) => boolean; isUrgent?: (pair: Pair) => boolean },
): Promise<Pair> {
  const deadlineMs = performance.now() + READY_MS
  for (; ; await pause(POLL_MS, undefined)) {
    const clusters = await readClusters(
      context,
      options,
      isUrgent && (own => pairsOf(own, options.link).some(isUrgent)),
    )
    const pairs = pairsOf(clusters, options.link)
    const isStarting = clusters.silent.some(({ error }) => error instanceof RestFailure && error.status === 503)
    if (isStarting && performance.now() < deadlineMs && !pairs.some(isEnough)) continue
    if (pairs.length === 0 && clusters.silent.length > 0) throw mostTelling(context, clusters.silent)
    if (pairs.length === 0 && options.link !== undefined) throw new Error(`cluster link "${options.link}" not found`)
    return chooseLink(pairs, ({ name }) => name)
  }
}

/** A refusal, such as that of a password, says more than a cluster that is lost. The other error becomes a warning. */
function mostTelling(context: CommandContext, silent: readonly Silent[]): unknown {
  const errors = silent.map(({ error }) => error)
  const thrown = errors.find(error => !(error instanceof NodeUnreachable)) ?? errors[0]
  printWarnings(context, errors.filter(error => error !== thrown).map(messageOf))
  return thrown
}

/** The error of a command that cannot do without this cluster. */
export const neededNodes = ({ endpoint, error }: Silent): unknown =>
  error instanceof NodeUnreachable ? new NodesNeeded(error, endpoint.name) : error

/** The record of a stopped mirror outlives its topic, and then says nothing about the primary. */
export async function mirrorsOf({ context, link }: Side): Promise<MirrorData[]> {
  return (await context.admin.listMirrors(link.link_name)).filter(mirror => !mirror.is_topic_deleted)
}

/**
 * When a failover, promote or reverse last made the topic writable, or 0. The time of the state would be later after a
 * cancelled restore, which makes no cluster the primary.
 */
export const takeoverMsOf = (mirror: MirrorData | undefined): number =>
  mirror?.mirror_status === 'STOPPED' ? Math.max(0, ...mirror.stop_points.map(({ stop_time_ms: ms }) => ms)) : 0

/** The groups that have this sync state in at least one partition. */
export const groupsIn = (rows: readonly LinkGroupData[], state: string): string[] => [
  ...new Set(rows.flatMap(row => (row.state === state ? row.group_id : []))),
]

export interface Takeover {
  readonly side: Side
  readonly mirrors: readonly MirrorData[]
  readonly timeMs: number
}

/** Both clusters have stopped mirrors after a second failover. The later one has made the primary. */
export async function lastTakeover({ sides }: Pair): Promise<Takeover | undefined> {
  const takeoverOf = async (side: Side): Promise<Takeover> => {
    const mirrors = await mirrorsOf(side)
    return { side, mirrors, timeMs: Math.max(0, ...mirrors.map(takeoverMsOf)) }
  }
  const all = await Promise.all(sides.filter(({ link }) => stoppedCount(link) > 0).map(takeoverOf))
  return all.toSorted((a, b) => b.timeMs - a.timeMs)[0]
}

/** True from the start of a reverse to this cluster until the other cluster mirrors the topic. */
export const isReversing = ({ reversal, mirror_status: status }: MirrorData): boolean =>
  reversal?.role === 'MIRROR' &&
  reversal.read_only_ms === null &&
  (['PENDING_SYNCHRONIZE', 'PENDING_STOPPED'].includes(status) ||
    (status === 'STOPPED' && reversal.peer_status === 'PENDING_MIRROR'))

/** The time since a reverse made the last of these topics a mirror. Infinite if none did. */
export const msSinceSwitch = (mirrors: readonly MirrorData[]): number =>
  mirrors.reduce(
    (least, { reversal, state_time_ms: timeMs }) =>
      reversal?.role === 'SOURCE' ? Math.min(least, Math.max(0, Date.now() - timeMs)) : least,
    Number.POSITIVE_INFINITY,
  )

export const restartText = (side: Side): string =>
  `Stop the clients, then change their address to ${sideText(side)}, then start them.`

/** `flag` is the option that gave the name or the cluster id. `errorOf` is for a cluster that could not be read. */
export function namedSide({ sides, silent }: Pair, wanted: string, flag: string, errorOf = neededNodes): Side {
  const isNamed = ({ name, flags }: NamedEndpoint): boolean => wanted === name || wanted === flags.context
  const side = sides.find(({ endpoint, clusterId }) => isNamed(endpoint) || clusterId === wanted)
  if (side) return side
  const lost = silent.find(({ endpoint }) => isNamed(endpoint) || wanted === remoteIdOf(sides[0].link))
  if (lost) throw errorOf(lost)
  throw new UsageError(`${flag} must name a cluster of the context: ${sides.map(sideText).join(' or ')}`)
}

/** What an option such as `--to` takes for this side. */
export const wordOf = ({ endpoint, clusterId }: Side): string => endpoint.name ?? clusterId
