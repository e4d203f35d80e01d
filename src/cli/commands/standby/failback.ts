/** `lockstep failback`: makes the old primary the standby of the cluster that has taken over. */
import { pause } from '../../../admin/pause.ts'
import { listed } from '../../../core/listed.ts'
import type { AlterRow, MirrorData } from '../../../rest/schemas/mirrors.ts'
import { type Cause, causesOf } from '../../../rest/text/protection-text.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { EXIT, Interrupted } from '../../failure.ts'
import { announceDryRun, printData, printText, printWarnings } from '../../output.ts'
import { ProgressLines } from '../../progress-lines.ts'
import { UsageError } from '../../usage-error.ts'
import { counted } from '../../words.ts'
import { sourceTopicsOf } from '../drill/run-drill.ts'
import { isRefused, warningsOf, withRefusals } from '../mirror/alter-rows.ts'
import { PROMPTS } from '../mirror/prompts.ts'
import { historyRefusal, printRecopies } from '../mirror/recopy.ts'
import { type Request, runRecopy } from '../mirror/run-recopy.ts'
import { ask, type ChangeOptions, checkChange, forPeople } from './dialogue.ts'
import {
  findPair,
  isStandby,
  namedSide,
  neededNodes,
  otherText,
  type Pair,
  pairsOf,
  readClusters,
  type Side,
  sideText,
  takeoverMsOf,
  wordOf,
} from './pair.ts'
import { type LinkStatus, readStatus } from './read-status.ts'
import { isDenied } from './remedies.ts'
import { printStatus } from './status.ts'

interface Options extends ChangeOptions {
  readonly standby?: string
  readonly exportDir?: string
  readonly exportHistory?: boolean
}

interface Half {
  readonly side: Side
  readonly mirrors: ReadonlyMap<string, MirrorData>
}

interface Outcome {
  readonly status: LinkStatus
  readonly isDone: boolean
}

const RESTORE = 'truncate-and-restore'
/** A topic in another state is a mirror already, or its restore has been accepted. */
const RESTORABLE = ['STOPPED', 'PENDING_MIRROR', 'PENDING_SETUP_FOR_RESTORE', 'FAILED']
/** These end by themselves soon after a restore. */
const SETTLING = ['IN_TRANSITION', 'RECOVERY_POINT_TOO_OLD', 'LAGGING', 'STRANDED_RECORDS']
const POLL_MS = 1000
const FIRST_READ_MS = 30_000

export const failback: CommandAction<Options> = async (context, _args, options) => {
  const timeoutMs = checkChange(context, options)
  const pair = await findPair(context, options, { isEnough: ({ silent }) => silent.length === 0 })
  if (pair.sides[0].link.link_mode !== 'BIDIRECTIONAL')
    throw new Error(
      `link "${pair.name}" is one-way, so it has no failback. After a failover, recover the stranded records of the ` +
        'old primary before you delete its topics. Then plan a link the other way',
    )
  const halves = await Promise.all(pair.sides.map(side => halfOf(side)))
  const { side, mirrors } = returnedOf(pair, halves, options.standby)
  const other = halves.find(half => half.side !== side)
  const people = forPeople(side.context)
  const recopy = { ...options, link: pair.name, recopy: true, exportDir: options.exportDir ?? 'stranded' }
  const isDeleted = (topic: string): boolean => other?.mirrors.get(topic)?.is_topic_deleted === true
  const isWanted = ({ mirror_topic_name: topic }: AlterRow): boolean =>
    RESTORABLE.includes(mirrors.get(topic)?.mirror_status ?? 'STOPPED') &&
    (other?.mirrors.get(topic)?.mirror_status ?? 'STOPPED') === 'STOPPED'
  // The operator who names the standby may choose the cluster that has taken over last, as after a test.
  const accept = options.standby === undefined ? options.accept : [...(options.accept ?? []), 'PRIMARY_RESTORED']
  const send: Request = (more, selection = { pattern: '.*' }) =>
    side.context.admin.alterMirrors(pair.name, RESTORE, selection, { recopy: true, accept, ...more })
  const preview = await previewOf(side, other, send)
  // A topic that the primary has recreated is accepted, so only a refusal shows that it is still gone.
  const gone = preview.filter(row => isRefused(row) && isDeleted(row.mirror_topic_name))
  const all = preview.filter(row => !gone.includes(row))
  printWarnings(people, gone.length > 0 ? [keptText(side, gone)] : [])
  let rows = all.filter(isWanted)
  // After a test failover, the cluster that has taken over last is not the one that the clients use.
  const guessed = options.standby === undefined ? other?.side : undefined
  const doubt = guessed && (await doubtOf(side, guessed, rows))
  if (doubt && !options.dryRun)
    throw new UsageError(`the clients may still use the old primary, so nothing was changed. ${doubt}`)
  const print = (result: string, more: object = {}): void => {
    if (context.format !== 'human')
      printData(context, { link_name: pair.name, cluster_id: side.clusterId, result, topics: rows, ...more })
  }
  const impact = (chosen: readonly AlterRow[]): string =>
    `${sideText(side)} becomes the standby of ${otherText(pair, side)}. ` +
    (PROMPTS[RESTORE]?.(chosen, recopy).filter(Boolean).join(' ') ?? '')
  if (options.dryRun) {
    announceDryRun(people)
    printRecopies(people, rows)
    printText(people.terminal, impact(rows.filter(row => !isRefused(row))))
    printWarnings(people, [
      ...warningsOf(withRefusals(rows)),
      ...[historyRefusal(rows, recopy) ?? [], doubt ?? []].flat(),
    ])
    print('DRY_RUN')
    return rows.some(isRefused) ? EXIT.partly : EXIT.ok
  }
  let files: readonly string[] = []
  if (rows.length > 0)
    await runRecopy(people, {
      ...recopy,
      timeoutMs,
      request: send,
      // The copies that an interrupted run has begun must complete before the next topics are deleted.
      rehearsed: all.filter(row => isWanted(row) || (rows.some(one => !isRefused(one)) && isCopying(mirrors, row))),
      confirm: async chosen => {
        const caution = guessed ? `\n${testFailoverText(side, guessed)}` : ''
        const question = `${impact(chosen)}${caution}\nFence the producers of ${sideText(side)}, and continue?`
        if (chosen.length > 0) await ask(side, options, { warnings: warningsOf(chosen), question })
        return true
      },
      report: (results, exported) => {
        ;[rows, files] = [[...results], exported.map(({ path }) => path)]
        printText(
          people.terminal,
          `Restored ${rows.filter(row => !isRefused(row)).length} of ${counted(rows.length, 'topic')}.`,
        )
        printWarnings(people, warningsOf(withRefusals(rows)))
      },
    }).catch(error => {
      print('INCOMPLETE', { exported_files: files })
      throw error
    })
  const { status, isDone } = await awaitProtection(context, side, { ...options, link: pair.name }, timeoutMs)
  print(isDone ? 'COMPLETED' : 'INCOMPLETE', { exported_files: files, status })
  if (context.format === 'human') {
    context.terminal.out('\n')
    printStatus(context.terminal, status)
    if (isDone) printText(context.terminal, `\nTo make ${sideText(side)} the primary again, run: lockstep switchover`)
  }
  return isDone ? EXIT.ok : EXIT.partly
}

/** Timestamps alone would miss consumers, and producers that use event time. */
async function signOfUse(side: Side, primary: Side, rows: readonly AlterRow[]): Promise<string | undefined> {
  const written = rows.flatMap(row => (row.warning_codes.includes('STILL_WRITTEN') ? row.mirror_topic_name : []))
  if (written.length > 0)
    return `Since the failover, clients have written to ${listed(written, 3)} on ${sideText(side)}`
  // An interrupted run has made the choice.
  if (isStandby(side)) return undefined
  const topics = new Set(rows.map(row => row.mirror_topic_name))
  const { data } = await primary.context.admin.describeFailover(primary.link.link_name)
  const failedOver = data.filter(row => topics.has(row.mirror_topic_name))
  const wasLost = failedOver.some(row => row.warning_codes.includes('LAG_OUTDATED'))
  return failedOver.length > 0 && !wasLost ? `${sideText(side)} still responded during the failover` : undefined
}

async function doubtOf(side: Side, primary: Side, rows: readonly AlterRow[]): Promise<string | undefined> {
  const sign = await signOfUse(side, primary, rows)
  if (sign === undefined) return undefined
  return (
    `${sign}.\nName the future standby. Its producers are fenced, and its new records are exported and removed.\n` +
    `If the clients have moved, add: --standby ${wordOf(side)}\n` +
    `If the failover was only a test, add: --standby ${wordOf(primary)}`
  )
}

const testFailoverText = (side: Side, primary: Side): string =>
  `If the failover was only a test, and your clients still use ${sideText(side)}, answer no, and add --standby ${wordOf(primary)}.`

const keptText = (side: Side, gone: readonly AlterRow[]): string =>
  `The primary has deleted ${listed(gone.map(row => row.mirror_topic_name))}. ` +
  `If you no longer need the old records, delete them on ${sideText(side)} too.`

/**
 * Waits until the node has read the other cluster's current status. A node that has just started selects no topic, and
 * just after a failover it refuses the topics whose stop is not published yet.
 */
export async function previewOf(side: Side, other: Half | undefined, send: Request): Promise<AlterRow[]> {
  const isOutdated = ({ mirror_topic_name: topic, error_name: name }: AlterRow): boolean =>
    other?.mirrors.get(topic)?.mirror_status === 'STOPPED' && name === 'STILL_MIRRORED'
  const deadlineMs = performance.now() + FIRST_READ_MS
  let rows: AlterRow[] = []
  for (; performance.now() < deadlineMs; await pause(POLL_MS, undefined)) {
    rows = await send({ validateOnly: true })
    if (rows.length > 0 && !rows.some(isOutdated)) break
  }
  if (rows.length > 0) return rows
  throw new Error(`${sideText(side)} finds no topic that the other cluster has taken over. Run: lockstep status`)
}

async function halfOf(side: Side): Promise<Half> {
  const mirrors = await side.context.admin.listMirrors(side.link.link_name)
  return { side, mirrors: new Map(mirrors.map(mirror => [mirror.mirror_topic_name, mirror])) }
}

const isCopying = (mirrors: Half['mirrors'], row: AlterRow): boolean =>
  mirrors.get(row.mirror_topic_name)?.mirror_status === 'ACTIVE'

/**
 * A node would restore either copy of a topic that both clusters can write, so this choice decides whose new records
 * are exported and deleted. The cluster that has stopped a mirror last is the primary of that topic.
 */
export function returnedOf(pair: Pair, halves: readonly Half[], named: string | undefined): Half {
  const wanted = named === undefined ? undefined : namedSide(pair, named, '--standby')
  const [own, peer] = halves
  const chosen = halves.find(({ side }) => side === wanted)
  if (chosen) return chosen
  const [silent] = pair.silent
  if (silent || !own) throw silent && neededNodes(silent)
  const stoppedAt = ({ mirrors }: Half): MirrorData[] => [...mirrors.values()].filter(isTakenOver)
  if (!peer) {
    if (stoppedAt(own).length === 0) return own
    throw new UsageError(
      `${sideText(own.side)} has failed over or switched ${listed(
        stoppedAt(own).map(mirror => mirror.mirror_topic_name),
        3,
      )}, so it may be the primary. ` +
        "Send the command to the old primary's nodes, or use a context that names both clusters. " +
        'Only if the clients do not use this cluster, name it with --standby',
    )
  }
  const follows = (half: Half, primary: Half, isCounted: (mirror: MirrorData | undefined) => boolean): boolean =>
    stoppedAt(primary).some(taken => {
      const mirror = half.mirrors.get(taken.mirror_topic_name)
      return isCounted(mirror) && takeoverMsOf(mirror) <= takeoverMsOf(taken)
    })
  const where = (isCounted: (mirror: MirrorData | undefined) => boolean): Half[] =>
    [own, peer].filter(half => follows(half, half === own ? peer : own, isCounted))
  const due = where(mirror => RESTORABLE.includes(mirror?.mirror_status ?? 'STOPPED'))
  // A repeated command finds nothing to restore, and waits for the cluster that mirrors.
  const [only, second] = due.length > 0 ? due : where(() => true)
  if (!only) throw new Error(`no mirror of link "${pair.name}" has failed over, so there is nothing to fail back`)
  // A cluster that the other one mirrors is a primary, whatever its records say.
  if (second || isStandby((only === own ? peer : own).side))
    throw new UsageError(
      `each cluster is the primary of some topics. Choose one with --standby ${pair.sides.map(wordOf).join(' or --standby ')}`,
    )
  return only
}

/** A deleted topic makes no cluster the primary. Its record still outdates an earlier takeover of the other cluster. */
const isTakenOver = (mirror: MirrorData): boolean => mirror.mirror_status === 'STOPPED' && !mirror.is_topic_deleted

/** Only a change of the link or its permissions ends these causes. */
const OF_SELECTION = ['GROUPS_NOT_SELECTED', 'GROUPS_UNKNOWN']

const awaitedOf = (causes: readonly Cause[]): Cause | undefined =>
  causes.find(
    ({ protection, code }) => (protection !== 'AT_RISK' && !OF_SELECTION.includes(code)) || SETTLING.includes(code),
  )

/** A denied task does not recover by itself, so the command does not wait for it. */
export const isComplete = ({ causes }: LinkStatus, sides: readonly Side[]): boolean =>
  awaitedOf(causes) === undefined && !sides.some(side => isStandby(side) && isDenied(side.link))

/** A copy takes any length of time, so `timeoutMs` limits only the time in which the lag does not shrink. */
function awaitProtection(
  context: CommandContext,
  standby: Side,
  options: Options,
  timeoutMs: number,
): Promise<Outcome> {
  const lines = new ProgressLines(context.terminal)
  let [leastLag, deadlineMs] = [Number.POSITIVE_INFINITY, performance.now() + timeoutMs]
  return context.terminal.interruptible(async signal => {
    // The new primary may have got topics during the outage. The status reports a source that cannot be read.
    await sourceTopicsOf({ admin: standby.context.admin, link: standby.link.link_name, signal }).catch(() => {})
    for (; !signal.aborted; await pause(POLL_MS, signal)) {
      const clusters = await readClusters(context, options)
      const [pair] = pairsOf(clusters, options.link)
      const lag = Math.max(...(pair?.sides ?? []).map(({ link }) => link.max_lag ?? 0))
      if (lag > 0 && lag < leastLag) [leastLag, deadlineMs] = [lag, performance.now() + timeoutMs]
      const isLate = performance.now() > deadlineMs
      if (!pair && isLate) throw clusters.silent[0]?.error ?? new Error(`cluster link "${options.link}" not found`)
      // The whole status takes a dry run of a failover, so it is read only when the link shows nothing to wait for.
      const ofLink = awaitedOf(pair?.sides.filter(isStandby).flatMap(({ link }) => causesOf(link, [])) ?? [])
      const status = pair && (!ofLink || isLate) ? await readStatus(pair) : undefined
      const awaited = status ? awaitedOf(status.causes) : ofLink
      if (pair && status && (!awaited || isLate)) return { status, isDone: isComplete(status, pair.sides) }
      lines.show([{ name: 'Waiting', text: awaited?.title ?? 'The nodes do not respond' }])
    }
    throw new Interrupted('\nStopped waiting. The copies continue. To follow them, run: lockstep status')
  })
}
