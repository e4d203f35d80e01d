/** Offsets of a partition that its leading node has dropped, and that all Kafka brokers have lost. */
import type { StartEvidence, TruncationEvidence } from './evidence.ts'

/** The log cannot keep both the brokers' records below `from` and the node's from `to` on. It travels as JSON. */
export interface LostRange {
  readonly from: number
  readonly to: number
  /** The id and the log end offset of every Kafka replica. */
  readonly brokerEnds: readonly (readonly [number, number])[]
}

interface LogBounds {
  readonly logStartOffset: number
  readonly logEndOffset: number
}

/** A stop keeps the history and loses the newest records, unless the brokers have no record at all. */
export const keepsHistory = ({ from }: LostRange, { logStartOffset }: LogBounds): boolean => from > logStartOffset

export const lossText = ({ from, to }: LostRange): string => `the Kafka brokers have lost offsets ${from} to ${to - 1}`

/** What a stop keeps, and what it loses. */
export function stopEffectText(lost: LostRange, log: LogBounds): string {
  const { from, to } = lost
  return keepsHistory(lost, log)
    ? `the stopped topic ends at offset ${from}, and loses the ${log.logEndOffset - from} newest offsets that were ` +
        'mirrored. The recovery point allows for that only if they were mirrored in the last minutes'
    : `the stopped topic starts at offset ${to}, and loses the ${to - from} offsets before it`
}

export const stopLossText = (lost: LostRange, log: LogBounds): string =>
  `${lossText(lost)}, so ${stopEffectText(lost, log)}`

const LOSSES_SHOWN = 3

/** Takes one text for each partition. */
export function firstLosses(texts: readonly string[]): string[] {
  if (texts.length <= LOSSES_SHOWN + 1) return [...texts]
  return [
    ...texts.slice(0, LOSSES_SHOWN),
    `${texts.length - LOSSES_SHOWN} more partitions are affected in the same way`,
  ]
}

export const evidenceToTruncate = (lost: LostRange): TruncationEvidence => ({
  reason: 'brokers_log_end',
  ...reportsOf(lost),
})

export const evidenceToSkip = (lost: LostRange): StartEvidence => ({
  reason: 'lost_range',
  localStartOffset: lost.to,
  ...reportsOf(lost),
})

const reportsOf = ({ brokerEnds }: LostRange) => ({
  brokers: brokerEnds.map(([id]) => id),
  reportedEnds: new Map(brokerEnds),
})
