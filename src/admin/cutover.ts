/** The options of a cutover, and the wait for its end. */
import type { CutoverSettings } from '../core/vocabulary/cutover-settings.ts'
import type { CutoverData } from '../rest/schemas/cutover.ts'
import { type PollOptions, pollUntil } from './poll-until.ts'
import { selectionBody, type TopicSelection } from './topic-selection.ts'

export interface CutoverOptions extends CutoverSettings {
  /** The default is all mirrors of the link that are not stopped. */
  readonly topics?: TopicSelection | undefined
}

export const cutoverBody = (options: CutoverOptions): object => ({
  ...(options.topics && selectionBody(options.topics)),
  block_writes: options.blockWrites,
  source_allows_everyone: options.sourceAllowsEveryone,
  allow_lockout: options.allowLockout,
  accept: options.accept,
  strict: options.strict,
  max_lag_ms: options.maxLagMs,
  quiet_period_ms: options.quietPeriodMs,
  timeout_ms: options.timeoutMs,
})

/** A cutover was rolled back, or a later one has replaced it. Clients must not be moved. */
export class CutoverFailed extends Error {
  /** The link's last cutover. */
  readonly cutover: CutoverData

  constructor(message: string, cutover: CutoverData) {
    super(message)
    this.name = 'CutoverFailed'
    this.cutover = cutover
  }
}

export async function waitForCutover(
  describe: () => Promise<CutoverData>,
  startTimeMs: number,
  options: PollOptions<CutoverData>,
): Promise<CutoverData> {
  const isReplaced = (cutover: CutoverData): boolean => cutover.start_time_ms !== startTimeMs
  const hasEnded = (cutover: CutoverData): boolean =>
    isReplaced(cutover) || cutover.state === 'COMPLETED' || cutover.state === 'ROLLED_BACK'
  const last = await pollUntil(describe, hasEnded, options)
  if (isReplaced(last))
    throw new CutoverFailed('a later cutover has replaced this one; check the states of its mirrors', last)
  if (last.state === 'ROLLED_BACK')
    throw new CutoverFailed(`the cutover was rolled back: ${last.rollback_reason}`, last)
  return last
}
