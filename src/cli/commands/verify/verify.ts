/**
 * `lockstep verify`: starts a verification on the node, shows its progress and prints its result. Differences: exit
 * code 3.
 */

import type { VerifyOptions } from '../../../admin/admin-client.ts'
import { pause } from '../../../admin/pause.ts'
import { RestFailure } from '../../../admin/rest-failure.ts'
import { retryWhileAway } from '../../../admin/retry-while-away.ts'
import type { VerificationData } from '../../../rest/schemas/verification.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { Interrupted, PartlyFailed } from '../../failure.ts'
import { wholeNumber } from '../../number-option.ts'
import { ProgressLines } from '../../progress-lines.ts'
import { UsageError } from '../../usage-error.ts'
import { counted } from '../../words.ts'
import { printVerification, progressText, verdictText } from './verification-text.ts'

interface Options {
  readonly link: string
  readonly pattern?: string
  readonly partition?: readonly string[]
  readonly fromOffset?: string
  readonly toOffset?: string
  readonly maxBytesPerSecond?: string
  readonly strict?: boolean
}

const PERIOD_MS = 250
/** How long the command waits for an unavailable node or link coordinator. */
const AWAY_MS_MAX = 300_000

export const verifyMirrors: CommandAction<Options> = async (context, topics, options) => {
  const { link, pattern } = options
  if (topics.length > 0 === (pattern !== undefined)) throw new UsageError('specify topic names or --pattern')
  const limits = limitsOf(options)
  const start = () => context.admin.startVerification(link, pattern === undefined ? topics : { pattern }, limits)
  const started = await start()
  const result = await context.terminal.interruptible(signal => follow(context, started, { start, signal }))
  printVerification(context, result)
  const findings = result.findings.filter(({ status }) => options.strict && status !== 'INFO')
  if (result.outcome === 'EQUAL' && findings.length > 0)
    throw new PartlyFailed(`the records are equal, but the comparison has ${counted(findings.length, 'finding')}`)
  if (result.outcome === 'EQUAL') return
  const failed = result.topics.filter(topic => topic.error_code !== null).length
  if (failed === result.topics.length && failed > 0) throw new Error(verdictText(result))
  throw new PartlyFailed(verdictText(result))
}

/** Polls until the verification has ended. Ctrl-C ends the verification on the node, too. */
async function follow(
  context: CommandContext,
  started: VerificationData,
  { start, signal }: { readonly start: () => Promise<VerificationData>; readonly signal: AbortSignal },
): Promise<VerificationData> {
  const lines = new ProgressLines(context.terminal)
  let now = started
  // A verification lives in the memory of the link coordinator, so its successor starts from the beginning.
  const poll = (): Promise<VerificationData> =>
    context.admin.describeVerification(now.link_name, now.verification_id).catch(async error => {
      if (!(error instanceof RestFailure && error.status === 404)) throw error
      const restarted = await start()
      lines.end()
      context.terminal.err('The link coordinator has changed or restarted. The verification starts again.\n')
      return restarted
    })
  while (now.state === 'RUNNING') {
    if (context.terminal.errIsScreen) lines.show([{ name: 'verify', text: progressText(now) }])
    await pause(PERIOD_MS, signal)
    if (signal.aborted) {
      await context.admin.cancelVerification(now.link_name, now.verification_id)
      throw new Interrupted('\nThe verification was cancelled.')
    }
    now = await retryWhileAway(poll, { deadlineMs: performance.now() + AWAY_MS_MAX, signal }).catch(error => {
      throw signal.aborted ? new Interrupted('\nStopped waiting for the node.') : error
    })
  }
  if (context.terminal.errIsScreen) lines.show([{ name: 'verify', text: progressText(now) }])
  return now
}

const limitsOf = (options: Options): VerifyOptions => ({
  fromOffset: wholeNumber('--from-offset', options.fromOffset),
  toOffset: wholeNumber('--to-offset', options.toOffset),
  maxBytesPerSecond: wholeNumber('--max-bytes-per-second', options.maxBytesPerSecond, 1),
  partitions: options.partition?.map(text => wholeNumber('--partition', text) ?? 0),
})
