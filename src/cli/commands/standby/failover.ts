/** `lockstep failover`: makes all mirrors of the standby writable now. */
import { isStillRunning } from '../../../admin/start-mirror-action.ts'
import { shellWord } from '../../../core/shell-words.ts'
import type { MirrorActionOptions } from '../../../core/vocabulary/mirror-actions.ts'
import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import { setOutcomes } from '../../../rest/text/consistency-text.ts'
import { failoverSummary, hadStopped } from '../../../rest/text/failover-text.ts'
import { isSourceLost, isSourceSound } from '../../../rest/text/protection-text.ts'
import type { CommandAction } from '../../command-row.ts'
import { PartlyFailed } from '../../failure.ts'
import { printData } from '../../output.ts'
import { UsageError } from '../../usage-error.ts'
import { counted, dateText } from '../../words.ts'
import { isRefused, refusalText } from '../mirror/alter-rows.ts'
import { AWAIT_END, printDetails } from '../mirror/failover-report.ts'
import { printFailoverSummary } from '../mirror/failover-summary.ts'
import { ask, awaitTopics, type ChangeOptions, checkChange, forPeople } from './dialogue.ts'
import {
  findPair,
  hasStandby,
  isReversing,
  isStandby,
  lastTakeover,
  namedSide,
  otherText,
  type Pair,
  restartText,
  type Side,
  sideText,
  takeoverMsOf,
  wordOf,
} from './pair.ts'

interface Options extends ChangeOptions, MirrorActionOptions<'failover'> {
  readonly to?: string
  readonly allowFallback?: boolean
  readonly details?: boolean
}

interface Outcome {
  readonly result: 'DRY_RUN' | 'COMPLETED' | 'INCOMPLETE'
  readonly headline: string
  readonly next: string
  readonly rows: readonly AlterRow[]
  readonly timeMs: number
}

const ALL = { pattern: '.*' }
/** An older report is no answer to a repeated command, unless the other cluster confirms it. */
const REPEATED_WITHIN_MS = 3_600_000

export const failover: CommandAction<Options> = async (context, _args, given) => {
  let options = given.allowFallback ? accepting(given, 'CUT_NOT_USED') : given
  const timeoutMs = checkChange(context, options)
  const isUrgent = ({ sides: [own] }: Pair): boolean =>
    options.to === undefined && isStandby(own) && isSourceLost(own.link)
  const pair = await findPair(context, options, { isEnough: hasStandby, isUrgent })
  // The usual hint names the kill switch, which can fail over without a node.
  const side = options.to === undefined ? standbyOf(pair) : namedSide(pair, options.to, '--to', ({ error }) => error)
  let preview = side ? await dryRun(side, options) : []
  if (!side || preview.length === 0) return await reportEarlier(pair, side, options)
  for (let loss = lossToAsk(preview, options); loss; loss = lossToAsk(preview, options)) {
    await ask(side, options, { warnings: [loss.message], question: `Accept this loss (${loss.code})?` })
    options = accepting(options, loss.code)
    preview = await dryRun(side, options)
  }
  const accepted = preview.filter(row => !isRefused(row))
  const outcome = {
    result: 'DRY_RUN',
    headline: `Would fail over ${accepted.length} of ${counted(preview.length, 'topic')} to ${sideText(side)}.`,
    next: 'Stop the clients that still reach the primary.',
    rows: preview,
    timeMs: Date.now(),
  } as const
  if (options.dryRun || accepted.length === 0) return report(side, outcome, options)
  if (!options.force) report({ ...side, context: forPeople(side.context) }, outcome, options, false)
  await ask(side, options, {
    warnings: isSourceSound(side.link) ? [needlessLoss(pair, side)] : [],
    question: `Make ${sideText(side)} writable now? This cannot be undone.`,
  })
  await run(side, options, timeoutMs)
}

/** Undefined if no cluster has a mirror to fail over. */
function standbyOf({ sides }: Pair): Side | undefined {
  const standbys = sides.filter(isStandby)
  // A reverse that has lost its other half leaves read-only topics here, which a failover makes writable again.
  const bereft = (standbys.length > 0 ? standbys : sides).filter(({ link }) => isSourceLost(link))
  const [only, second] = standbys.length === 1 ? standbys : bereft
  if (standbys.length > 1 && (!only || second))
    throw new UsageError(`both clusters have mirrors. Choose one with --to ${sides.map(wordOf).join(' or --to ')}`)
  return second ? undefined : only
}

async function dryRun({ context, link }: Side, options: Options): Promise<AlterRow[]> {
  const rows = await context.admin.alterMirrors(link.link_name, 'failover', ALL, { ...options, validateOnly: true })
  return rows.filter(row => !hadStopped(row))
}

const needlessLoss = (pair: Pair, side: Side): string =>
  `The link reports no fault of the primary, ${otherText(pair, side)}, which stays writable. To lose no records, run lockstep ` +
  `${side.link.link_mode === 'BIDIRECTIONAL' ? 'switchover' : 'cutover'} instead.`

const accepting = (options: Options, code: string): Options => ({
  ...options,
  accept: [...(options.accept ?? []), code],
})

/** The first loss that the node has refused. `--force` accepts none, so the refusal then ends the command. */
function lossToAsk(preview: readonly AlterRow[], options: Options): { code: string; message: string } | undefined {
  if (options.force || options.dryRun) return undefined
  const row = preview.find(({ loss_code: code }) => code && !options.accept?.includes(code))
  return row?.loss_code ? { code: row.loss_code, message: row.error_message ?? '' } : undefined
}

async function run(side: Side, options: Options, timeoutMs: number): Promise<void> {
  const { admin, terminal } = side.context
  const link = side.link.link_name
  const onUnavailable = (error: Error): void => terminal.err(`Retrying: ${error.message}\n`)
  const response = await admin.alterMirrors(link, 'failover', ALL, {
    ...options,
    retryTimeoutMs: timeoutMs,
    onUnavailable,
  })
  const topics = response.flatMap(row => (isRefused(row) ? [] : row.mirror_topic_name))
  const waiting = awaitTopics(side, { action: 'failover', topics, timeoutMs, repeat: 'lockstep failover' })
  const hasEnded = await waiting.then(
    () => true,
    () => false,
  )
  // The stored report also has the topics of an interrupted run, and of a response that was lost.
  const stored = await admin.describeFailover(link).catch(() => undefined)
  const byTopic = new Map(stored?.data.map(row => [row.mirror_topic_name, row]))
  const rows = response.flatMap(row => {
    if (hadStopped(row)) return byTopic.get(row.mirror_topic_name) ?? []
    return isRefused(row) ? row : (byTopic.get(row.mirror_topic_name) ?? row)
  })
  const finished = rows.filter(row => !isRefused(row) && (hasEnded || !isStillRunning(row))).length
  const isComplete = hasEnded && finished === rows.length
  const unfinished = hasEnded ? 'Remove the cause of each refusal, and repeat the command.' : AWAIT_END
  const headline = `Failed over ${finished} of ${counted(rows.length, 'topic')} to ${sideText(side)}.`
  const next = isComplete ? nextSteps(side) : unfinished
  report(
    side,
    { result: isComplete ? 'COMPLETED' : 'INCOMPLETE', headline, next, rows, timeMs: Date.now() },
    options,
    hasEnded,
  )
  await waiting
}

const nextSteps = (side: Side): string =>
  restartText(side) +
  (side.link.link_mode === 'BIDIRECTIONAL' ? ' When the old primary is back, run: lockstep failback' : '')

/** A repeated command shows the stored report. */
async function reportEarlier(pair: Pair, chosen: Side | undefined, options: Options): Promise<void> {
  const [silent] = pair.silent
  // The silent cluster may be a standby that waits for this failover. An old report here would read as a success.
  if (!chosen && silent) throw silent.error
  const latest = await lastTakeover(pair)
  const asked = chosen ?? pair.sides[0]
  const none = new Error(
    `${sideText(asked)} has no mirror of link "${pair.name}" to fail over. To find the primary and the standby, run: lockstep status`,
  )
  if (!latest || hasStandby(pair) || (chosen && latest.side !== chosen)) throw none
  const { side, mirrors } = latest
  const stored = await side.context.admin.describeFailover(pair.name)
  // The old primary can be lost during a switchover, after this cluster has become writable.
  const isSwitched = mirrors.some(mirror => isReversing(mirror) && takeoverMsOf(mirror) > (stored.time_ms ?? 0))
  const [rows, timeMs] = isSwitched ? [[], latest.timeMs] : [stored.data, stored.time_ms ?? latest.timeMs]
  const isUnconfirmed = pair.sides.length === 1 && side.link.link_mode === 'BIDIRECTIONAL'
  const isDoubtful = isUnconfirmed && (!isSourceLost(side.link) || Date.now() - timeMs > REPEATED_WITHIN_MS)
  if (isDoubtful || (rows.length === 0 && !isSwitched)) throw none
  const done = isSwitched
    ? `A switchover has already made ${sideText(side)} writable`
    : `Already failed over ${counted(rows.length, 'topic')} to ${sideText(side)}`
  const next = (isUnconfirmed ? 'Check that the other cluster has not taken over since. ' : '') + nextSteps(side)
  report(side, { result: 'COMPLETED', headline: `${done}, by ${dateText(timeMs)} UTC.`, next, rows, timeMs }, options)
}

/** With `failsOnRefusal`, it throws after the output if a topic is refused. */
function report(side: Side, outcome: Outcome, { details }: Options, failsOnRefusal = true): void {
  const { context, clusterId, link, endpoint } = side
  const { result, headline, next, rows, timeMs } = outcome
  const sets = setOutcomes(rows, timeMs)
  if (context.format !== 'human') {
    const { lost, repeated, risks } = failoverSummary(rows)
    const findings = [...sets, ...risks].map(({ full }) => full)
    printData(context, {
      link_name: link.link_name,
      cluster_id: clusterId,
      result,
      lost,
      repeated,
      findings,
      topics: rows,
    })
  } else if (details) {
    printDetails(context, rows, timeMs, result === 'DRY_RUN')
    context.terminal.out(`\n${headline}\n${next}\n`)
  } else {
    const peer = endpoint.isPeer ? ` --context ${shellWord(endpoint.flags.context ?? '')}` : ''
    const stored = `lockstep mirror failover-report --link ${link.link_name} --details${peer}`
    const more = result === 'DRY_RUN' ? 'lockstep failover --dry-run --details' : stored
    printFailoverSummary(context, rows, { headline, sets, next, details: more })
  }
  const refusal = failsOnRefusal ? refusalText(rows) : undefined
  if (refusal !== undefined) throw new PartlyFailed(refusal)
}
