/** The options of a cutover as they are typed, and the request that they make. Pure. */
import type { CutoverBody, ReadinessData } from '../../rest/schemas/cutover.ts'

/** An empty text leaves the choice to the node. */
export interface CutoverDraft {
  readonly blockWrites: boolean
  readonly declinesBlock: boolean
  readonly accept: readonly string[]
  readonly strict: boolean
  readonly allowLockout: boolean
  readonly allowsEveryone: string
  readonly timeout: string
  readonly quietPeriod: string
}

export const EMPTY_DRAFT: CutoverDraft = {
  blockWrites: false,
  declinesBlock: false,
  accept: [],
  strict: false,
  allowLockout: false,
  allowsEveryone: '',
  timeout: '',
  quietPeriod: '',
}

const msOf = (seconds: string): number | undefined =>
  seconds.trim() === '' ? undefined : Math.ceil(Number(seconds) * 1000)

export function draftProblem({ timeout, quietPeriod }: CutoverDraft): string | undefined {
  const [timeoutMs, quietMs] = [msOf(timeout), msOf(quietPeriod)]
  if ([timeoutMs, quietMs].some(ms => ms !== undefined && !(ms > 0 && Number.isFinite(ms))))
    return 'The timeout and the quiet period must be positive numbers of seconds.'
  return timeoutMs && quietMs && quietMs >= timeoutMs ? 'The timeout must be longer than the quiet period.' : undefined
}

/** The codes of the losses that prevent the cutover, or for which it waits. */
export const lossesIn = ({ checks }: Pick<ReadinessData, 'checks'>): string[] =>
  checks.flatMap(({ name, findings }) =>
    findings.flatMap(({ status, code }) =>
      status === 'FAILED' ? (code ?? []) : name === 'producers' ? 'SOURCE_WRITES' : [],
    ),
  )

export function cutoverBody(draft: CutoverDraft, pattern: string): CutoverBody {
  const { blockWrites, strict, allowsEveryone } = draft
  const [timeoutMs, quietMs] = [msOf(draft.timeout), msOf(draft.quietPeriod)]
  return {
    ...((blockWrites || draft.declinesBlock) && { block_writes: blockWrites }),
    ...(draft.accept.length > 0 && { accept: [...draft.accept] }),
    strict,
    ...(draft.allowLockout && { allow_lockout: true }),
    ...(pattern !== '' && { mirror_topic_name_pattern: pattern }),
    ...(blockWrites && allowsEveryone !== '' && { source_allows_everyone: allowsEveryone === 'true' }),
    ...(timeoutMs !== undefined && { timeout_ms: timeoutMs }),
    ...(quietMs !== undefined && { quiet_period_ms: quietMs }),
  }
}
