/** What all actions on mirrors share: the selection of their topics, and a row for each that fails independently. */
import { RE2JS } from 're2js'
import { messageOf, OperationalError } from '../../../core/errors.ts'
import type { MirrorAction, MirrorActionOptions } from '../../../core/vocabulary/mirror-actions.ts'
import { type Warning, warned } from '../../../core/vocabulary/warnings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import type { AlterMirrorRow, ExportedRange } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { NodeUnreachable } from '../../api/node-api.ts'
import type { MirrorSelection } from '../../api/statuses.ts'
import { UnacceptedLoss } from '../../api/unaccepted-loss.ts'
import { conditionOf, MirrorLogConflict, NotLinkCoordinator } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { warningsOf } from '../comparison/compare-clusters.ts'
import type { ActionResult } from '../stop/mirror-positions.ts'
import { presentMirrors } from './forget-deleted-topics.ts'

export interface AlterMirrorsRequest extends MirrorActionOptions {
  readonly link: string
  readonly action: MirrorAction
  readonly selection: MirrorSelection
  readonly validateOnly: boolean
  readonly isDrill?: boolean
  readonly awaitExport?: boolean | undefined
  readonly exported?: readonly ExportedRange[] | undefined
  /** A cutover repeats this dry run while it waits, so it must be quick. It waits for no round of schema sync. */
  readonly isPoll?: boolean
  /** The dry run is part of a cutover, whose readiness report compares the clusters itself. */
  readonly isOfCutover?: boolean
}

/**
 * Names are returned unchecked. A pattern must match the whole name of a mirror, or of a topic in `more`. Throws
 * PATTERN_INVALID.
 */
export function selectedTopics(
  context: Pick<OperationContext, 'desired' | 'destination'>,
  link: LinkRecord,
  { selection, more = [] }: { readonly selection: MirrorSelection; readonly more?: readonly string[] },
): string[] {
  if ('names' in selection) return [...new Set(selection.names)]
  let pattern: RE2JS
  try {
    pattern = RE2JS.compile(selection.pattern)
  } catch (error) {
    throw linkError('PATTERN_INVALID', { pattern: selection.pattern, problem: messageOf(error) })
  }
  const mirrors = presentMirrors(context, link.linkId).map(mirror => mirror.mirrorTopic)
  const names = [...new Set([...mirrors, ...more])]
  return names.filter(name => pattern.matches(name)).sort()
}

type Outcome = Omit<AlterMirrorRow, 'mirrorTopicName' | 'lags'>

/** An action that moves partitions must not run while this node's metadata is outdated. */
export function assertCurrentMetadata({ destination }: Pick<OperationContext, 'destination'>): void {
  const stale = conditionOf(destination, 'STALE_METADATA')
  if (stale !== undefined) throw new NotLinkCoordinator(stale)
}

export const successOf = (result: ActionResult): Outcome => ({ errorCode: null, errorMessage: null, ...result })

export function failureOf(
  context: Pick<OperationContext, 'logger'>,
  error: unknown,
  of: { readonly verb: MirrorAction; readonly topic: string },
): Outcome {
  if (error instanceof NodeUnreachable || error instanceof MirrorLogConflict) {
    const errorMessage = `A partition leader is unavailable: ${error.message}. Retry when it is back or replaced.`
    return { errorCode: 50003, errorMessage, partitions: [], openTransactions: 0 }
  }
  const known = error instanceof OperationalError ? error : undefined
  // An unexpected error becomes a row too. Throwing it would hide the results of the other topics.
  if (!known) context.logger.error('a mirror action failed', { ...of, error })
  const errorCode = known?.row.restCode ?? (error instanceof NotLinkCoordinator ? 50003 : 500)
  return {
    errorCode,
    ...(known && { errorName: known.code }),
    ...(error instanceof UnacceptedLoss && { lossCode: error.loss.code }),
    errorMessage: messageOf(error),
    partitions: [],
    openTransactions: 0,
  }
}

/** A warning about the whole request is returned once, with the first accepted row. */
export function withRequestWarnings(rows: readonly AlterMirrorRow[], warnings: readonly Warning[]): AlterMirrorRow[] {
  const first = rows.find(({ errorCode }) => errorCode === null)
  return rows.map(row => (row === first ? warned(row, warnings) : row))
}

/** A refusal already names the records that its mirror lacks. */
export function comparisonWarnings(findings: readonly Finding[], rows: readonly AlterMirrorRow[]): Warning[] {
  const refused = new Set(rows.flatMap(row => (row.errorCode === null ? [] : row.mirrorTopicName)))
  return warningsOf(findings.filter(({ code, subject }) => code !== 'RECORDS_DIFFER' || !refused.has(subject)))
}
