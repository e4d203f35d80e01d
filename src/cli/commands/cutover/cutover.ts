/** `lockstep cutover`: begins a cutover on the node, or attaches to the one in progress, and follows it to its end. */

import { setTimeout as delay } from 'node:timers/promises'
import type { CutoverOptions } from '../../../admin/cutover.ts'
import { isAway, RestFailure } from '../../../admin/rest-failure.ts'
import type { RetryOptions } from '../../../admin/retry-while-away.ts'
import type { CutoverData, ReadinessData } from '../../../rest/schemas/cutover.ts'
import { hasEnded } from '../../../rest/text/cutover-text.ts'
import type { CommandAction } from '../../command-row.ts'
import { type CommandContext, confirm } from '../../context.ts'
import { Interrupted, PartlyFailed } from '../../failure.ts'
import { lengthOfTime } from '../../number-option.ts'
import { ProgressLines } from '../../progress-lines.ts'
import { wrapText } from '../../text-width.ts'
import { UsageError } from '../../usage-error.ts'
import { counted, dateText } from '../../words.ts'
import { acrossOutages } from './across-outages.ts'
import { assertStillBlocked, replayText, unblockHint } from './block-notices.ts'
import { printCutover, printReadiness, readinessWarnings } from './cutover-output.ts'
import { printStatus } from './status.ts'
import { unblock } from './unblock.ts'

interface Options {
  readonly link: string
  readonly pattern?: string
  readonly dryRun?: boolean
  readonly details?: boolean
  readonly strict?: boolean
  readonly maxLag?: string
  readonly blockWrites?: boolean
  readonly sourceAllowsEveryone?: string
  readonly allowLockout?: boolean
  readonly accept?: readonly string[]
  readonly quietPeriod?: string
  readonly timeout?: string
  readonly status?: boolean
  readonly abort?: boolean
  readonly unblock?: boolean
  readonly force?: boolean
}

const POLL_MS = 200
/** How long the command waits for an unreachable node, or for a promote or rollback that makes no progress. */
const STALL_MS_MAX = 300_000
const CONTINUES = 'The node continues the cutover. Run the command again to follow it.'
const MAY_CONTINUE = 'The node continues the cutover unless it has ended. Check lockstep cutover --status.'

export const cutOver: CommandAction<Options> = async (context, topics, options) => {
  const body = bodyOf(topics, options)
  if (options.status) return await printStatus(context, options.link)
  if (options.unblock) return await unblock(context, topics, options)
  if (options.abort) return await abort(context, options)
  const last = await checkAndConfirm(context, body, options)
  if (options.dryRun) return
  await steering(context, async ({ signal, lines }) => {
    const begun = await begin(context, body, { ...options, signal })
    const cutover = await follow(context, begun, { signal, lines })
    const isReplay = last?.state === 'COMPLETED' && last.start_time_ms === cutover.start_time_ms
    if (isReplay) printNotice(context, replayText(cutover))
    printCutover(context, cutover)
    const stranded = cutover.stranded_records
    if (cutover.state === 'ROLLED_BACK') throw new (signal.aborted ? Interrupted : Error)(rollbackText(cutover))
    if (stranded === 0 && cutover.write_block === 'MISSING')
      throw new PartlyFailed('Both clusters accept writes. Stop the producers at the source.')
    if (stranded === 0 && isReplay && options.blockWrites) assertStillBlocked(cutover)
    if (stranded === 0) return
    const amount = stranded === null ? 'Records may have' : counted(stranded, 'record')
    throw new PartlyFailed(`${amount} reached the source after the promote. Check lockstep mirror list.`)
  })
}

interface Steering {
  /** Aborted by Ctrl-C or SIGTERM. */
  readonly signal: AbortSignal
  readonly lines: ProgressLines
}

/** Reports an interrupt at once, because a SIGKILL may follow it, and any forced exit. */
function steering({ terminal }: CommandContext, work: (steering: Steering) => Promise<void>): Promise<void> {
  const lines = new ProgressLines(terminal)
  return terminal.interruptible(
    signal => {
      signal.addEventListener('abort', () => {
        lines.end()
        terminal.err('Rolling back, unless the promote has begun. Press Ctrl-C again to exit now.\n')
      })
      return work({ signal, lines })
    },
    wrapText(MAY_CONTINUE, terminal.columns()),
  )
}

const printNotice = ({ terminal }: CommandContext, text: string): void =>
  terminal.err(`${wrapText(text, terminal.columns())}\n`)

const retryOptions = (
  { terminal }: CommandContext,
  { signal, waitMs = STALL_MS_MAX }: { readonly signal?: AbortSignal; readonly waitMs?: number | undefined },
): RetryOptions => ({
  deadlineMs: performance.now() + Math.min(waitMs, STALL_MS_MAX),
  signal,
  onUnavailable: error => terminal.err(`Retrying: ${error.message}\n`),
})

/** The node attaches a repeated request to the cutover that the first one began. */
function begin(
  context: CommandContext,
  body: CutoverOptions,
  options: Options & { readonly signal: AbortSignal },
): Promise<CutoverData> {
  const { signal } = options
  const request = (isSettling: boolean) =>
    context.admin.startCutover(options.link, body).catch(error => {
      if (isSettling && error instanceof RestFailure && error.status === 400) return undefined
      throw error
    })
  return acrossOutages(request, retryOptions(context, { signal })).catch(error => {
    const mayHaveBegun = 'The cutover may have begun. Run the command with --abort to roll it back.'
    if (error === signal.reason) throw new Interrupted(mayHaveBegun)
    if (!(error instanceof RestFailure && error.status < 500)) printNotice(context, mayHaveBegun)
    throw error
  })
}

/** There is no report while a cutover is in progress. */
async function check(
  context: CommandContext,
  body: CutoverOptions,
  options: Options,
): Promise<{ last?: CutoverData | undefined; report?: ReadinessData }> {
  const reportNow = () => context.admin.checkCutover(options.link, body)
  let isReported = false
  const lastNow = async (): Promise<CutoverData | undefined> => {
    const last = await lastCutover(context, options)
    if (last?.state === 'ROLLED_BACK' && !isReported) printNotice(context, earlierRollbackText(last))
    isReported = true
    return last
  }
  if (options.dryRun) return { last: await lastNow(), report: await reportNow() }
  // A wrong URL fails at once.
  await context.rest.clusterId()
  // A cutover must not begin long after the time that the operator has allowed for it.
  const retry = retryOptions(context, { waitMs: body.timeoutMs })
  return await acrossOutages(async isSettling => {
    const last = await lastNow()
    if (last && !hasEnded(last)) return { last }
    const report = await reportNow()
    return report.ready || !isSettling ? { last, report } : undefined
  }, retry)
}

/** Returns the completed cutover whose result the command repeats, if any. */
async function checkAndConfirm(
  context: CommandContext,
  body: CutoverOptions,
  options: Options,
): Promise<CutoverData | undefined> {
  const { last, report } = await check(context, body, options)
  if (!report) {
    const exception = options.accept?.includes('SOURCE_WRITES') ? ', but no longer waits for slow producers' : ''
    context.terminal.err(`A cutover is in progress. It keeps its original options${exception}.\n`)
    return undefined
  }
  // A repeated command prints the result of the first.
  const promoted = new Set(last?.topics.map(topic => topic.mirror_topic_name))
  const isRepeated = !Array.isArray(body.topics) || body.topics.every(name => promoted.has(name))
  if (!options.dryRun && last?.state === 'COMPLETED' && isRepeated && report.mirror_topic_names.length === 0)
    return last
  if (context.format === 'human' || options.dryRun || !report.ready) printReadiness(context, report, options)
  if (!report.ready) throw new PartlyFailed(`Link "${options.link}" is not ready for a cutover. Nothing was changed.`)
  if (options.dryRun) return undefined
  await confirm(context, options.force, async () => {
    if (last?.state === 'ROLLED_BACK') printNotice(context, earlierRollbackText(last))
    for (const warning of readinessWarnings(report)) printNotice(context, warning)
    const source = `the source of link "${options.link}"`
    const blocks = options.blockWrites ?? report.checks.some(({ name }) => name === 'write-block')
    const action = blocks ? `Block writes at ${source}` : `Wait until producers at ${source} have stopped`
    const topics = counted(report.mirror_topic_names.length, 'topic')
    return `${action}, then permanently promote ${topics} on cluster ${await context.rest.clusterId()}?`
  })
  return undefined
}

async function lastCutover({ admin }: CommandContext, options: Options): Promise<CutoverData | undefined> {
  try {
    return await admin.describeCutover(options.link)
  } catch (error) {
    if (error instanceof RestFailure && error.status === 404) return undefined
    throw error
  }
}

async function abort(context: CommandContext, options: Options): Promise<void> {
  const aborted = await context.admin.abortCutover(options.link)
  if (aborted.state === 'PROMOTING' || aborted.state === 'COMPLETED')
    throw new Error(`The cutover is ${aborted.state}, and a promote cannot be rolled back.${unblockHint(aborted)}`)
  await steering(context, async steered => {
    const cutover = await follow(context, aborted, steered)
    printCutover(context, cutover)
    context.terminal.err(`${rollbackText(cutover)}\n`)
  })
}

/** Polls through restarts of the node. After Ctrl-C, each poll is an abort. */
async function follow(
  context: CommandContext,
  begun: CutoverData,
  { signal: interrupt, lines }: Steering,
): Promise<CutoverData> {
  const { admin } = context
  const link = begun.link_name
  let cutover = begun
  let progressMs = performance.now()
  const isStalled = () => performance.now() - progressMs > STALL_MS_MAX
  while (!hasEnded(cutover)) {
    try {
      const before = statusText(cutover)
      cutover = await (interrupt.aborted ? admin.abortCutover(link) : admin.describeCutover(link))
      if (cutover.state === 'DRAINING' || statusText(cutover) !== before) progressMs = performance.now()
      lines.show([{ name: 'cutover', text: statusText(cutover) }])
    } catch (error) {
      if (!isAway(error) || isStalled()) {
        printNotice(context, MAY_CONTINUE)
        throw error
      }
      lines.show([{ name: 'cutover', text: 'The node is unavailable. A write block stays until it returns.' }])
    }
    if (interrupt.aborted && cutover.state === 'PROMOTING')
      throw new Interrupted(`The promote has begun and cannot be rolled back. ${CONTINUES}`)
    if (isStalled()) throw new Error(`No progress in ${statusText(cutover)}. Check lockstep mirror list. ${CONTINUES}`)
    if (!hasEnded(cutover)) await delay(POLL_MS)
  }
  return cutover
}

const statusText = ({ state, waiting_for: reason }: CutoverData): string => (reason ? `${state}: ${reason}` : state)

function rollbackText(cutover: CutoverData): string {
  const lifted = cutover.write_block === 'LIFTED' ? ', and its write block is lifted' : ''
  return `The cutover was rolled back${lifted}.${unblockHint(cutover)} Cause: ${cutover.rollback_reason ?? ''}`
}

const earlierRollbackText = ({ start_time_ms: startMs, rollback_reason: reason }: CutoverData): string =>
  `Warning: The previous cutover, started at ${dateText(startMs)} UTC, was rolled back. Cause: ${reason ?? ''}`

function bodyOf(topics: readonly string[], options: Options): CutoverOptions {
  const { pattern, sourceAllowsEveryone: allows, maxLag, quietPeriod, timeout } = options
  if (topics.length > 0 && pattern !== undefined) throw new UsageError('give topic names or --pattern, not both')
  if (options.status && (options.abort || options.unblock))
    throw new UsageError('--status cannot be combined with --abort or --unblock')
  if (options.abort && options.dryRun) throw new UsageError('--abort cannot be combined with --dry-run')
  if (options.unblock && (options.abort || options.blockWrites || pattern !== undefined))
    throw new UsageError('--unblock cannot be combined with --abort, --block-writes or --pattern')
  if (allows !== undefined && allows !== 'true' && allows !== 'false')
    throw new UsageError(`--source-allows-everyone must be true or false, not "${allows}"`)
  const ms = (flag: string, text: string) => Math.ceil(lengthOfTime(flag, text))
  if (
    quietPeriod !== undefined &&
    timeout !== undefined &&
    ms('--quiet-period', quietPeriod) >= ms('--timeout', timeout)
  )
    throw new UsageError('--timeout must be longer than --quiet-period')
  const optionalMs = (flag: string, text: string | undefined) => (text === undefined ? undefined : ms(flag, text))
  return {
    ...(topics.length > 0 && { topics }),
    ...(pattern !== undefined && { topics: { pattern } }),
    blockWrites: options.blockWrites,
    strict: options.strict === true,
    sourceAllowsEveryone: allows === undefined ? undefined : allows === 'true',
    allowLockout: options.allowLockout,
    accept: options.accept,
    maxLagMs: optionalMs('--max-lag', maxLag),
    quietPeriodMs: optionalMs('--quiet-period', quietPeriod),
    timeoutMs: optionalMs('--timeout', timeout),
  }
}
