/**
 * Sends a mirror action until the link coordinator has accepted or refused each topic, across changes of coordinator.
 */
import { hasCompleted, type MirrorAction, mirrorActions } from '../core/vocabulary/mirror-actions.ts'
import type { WarningCode } from '../core/vocabulary/warning-codes.ts'
import type { AlterRow, MirrorData } from '../rest/schemas/mirrors.ts'
import { pause } from './pause.ts'
import { RETRY_MS, type RetryOptions, retryWhileAway } from './retry-while-away.ts'

export interface ActionRequests {
  readonly action: MirrorAction
  /** Sends the action for these topics, or for the original selection. */
  readonly send: (topics: readonly string[] | undefined) => Promise<AlterRow[]>
  readonly list: () => Promise<MirrorData[]>
}

const UNAVAILABLE = 50003

const RESPONSE_LOST = 'The response to an earlier attempt was lost. Describe the mirror to see its result.'

const isUnfinished = (row: AlterRow): boolean => row.error_name === 'MIRROR_BUSY'

const lacksResultFor = (row: AlterRow, code: WarningCode): boolean =>
  row.warning_codes.includes(code) && row.partitions.length === 0

/** The same as `isUnfinished` for a result of `startMirrorAction`, in which that error has become a warning. */
export const isStillRunning = (row: AlterRow): boolean => isUnfinished(row) || lacksResultFor(row, 'ACTION_PENDING')

/** True if the action was accepted, but has not finished or has lost its response. */
export const lacksResult = (row: AlterRow): boolean =>
  lacksResultFor(row, 'ACTION_PENDING') || lacksResultFor(row, 'RESPONSE_LOST')

/** Takes the missing results of a failover from its stored report, as far as that has them and can be read. */
export async function withStoredResults(
  rows: AlterRow[],
  readReport: () => Promise<{ readonly data: readonly AlterRow[] }>,
): Promise<AlterRow[]> {
  if (!rows.some(lacksResult)) return rows
  const { data } = await readReport().catch(() => ({ data: [] }))
  const stored = new Map(data.map(row => [row.mirror_topic_name, row]))
  // The end of one topic also changes the result of the others in its consistency set.
  return rows.map(row => (row.error_code ? row : (stored.get(row.mirror_topic_name) ?? row)))
}

/** An unreachable remote cluster is a refusal: the operator has to decide on a failover. */
const isInterrupted = (row: AlterRow): boolean =>
  row.error_code === UNAVAILABLE && !isUnfinished(row) && row.error_name !== 'SOURCE_NOT_AVAILABLE'

export async function startMirrorAction(requests: ActionRequests, options: RetryOptions): Promise<AlterRow[]> {
  const rows = new Map<string, AlterRow>()
  let attempts = 0
  let topics: string[] | undefined
  const send = (): Promise<AlterRow[]> => {
    attempts++
    return requests.send(topics)
  }
  for (;;) {
    const response = await retryWhileAway(send, options)
    for (const row of attempts > 1 ? await withEarlierAttempts(response, requests, options) : response) {
      const known = rows.get(row.mirror_topic_name)
      if (known && !isInterrupted(known)) continue
      rows.set(
        row.mirror_topic_name,
        isUnfinished(row) ? accepted(row, 'ACTION_PENDING', row.error_message ?? '') : row,
      )
    }
    topics = [...rows.values()].filter(isInterrupted).map(row => row.mirror_topic_name)
    if (topics.length === 0 || performance.now() > options.deadlineMs) return [...rows.values()]
    await pause(RETRY_MS, options.signal)
  }
}

/** An attempt whose response was lost may have been carried out. Its repetition is then refused. */
async function withEarlierAttempts(
  rows: readonly AlterRow[],
  { action, list }: ActionRequests,
  options: RetryOptions,
): Promise<readonly AlterRow[]> {
  if (!rows.some(row => row.error_code)) return rows
  const mirrors = await retryWhileAway(list, options)
  const begun = new Set(mirrors.filter(mirror => hasBegun(action, mirror)).map(mirror => mirror.mirror_topic_name))
  const isRepeated = (row: AlterRow) => row.error_code && !isInterrupted(row) && begun.has(row.mirror_topic_name)
  return rows.map(row => (isRepeated(row) ? accepted(row, 'RESPONSE_LOST', RESPONSE_LOST) : row))
}

function hasBegun(action: MirrorAction, mirror: MirrorData): boolean {
  const status = mirror.mirror_status
  if (mirrorActions[action].endsAtPeer)
    return mirror.reversal?.role === 'MIRROR' && ['PENDING_SYNCHRONIZE', 'PENDING_STOPPED', 'STOPPED'].includes(status)
  if (action === 'promote' && status === 'PENDING_STOPPED') return true
  return hasCompleted(action, mirror) || (action === 'truncate-and-restore' && status.endsWith('_RESTORE'))
}

const accepted = ({ error_name: _, ...row }: AlterRow, code: WarningCode, warning: string): AlterRow => ({
  ...row,
  error_code: null,
  error_message: null,
  warnings: [...row.warnings, warning],
  warning_codes: [...row.warning_codes, code],
})
