/** The statement of a dry run: whether a mirror can be exact, and what its first copy costs the destination. */
import { byteText } from '../../../../core/byte-text.ts'
import { grouped } from '../../../../core/counted.ts'
import { durationText } from '../../../../core/duration-text.ts'
import { coded, type Warning } from '../../../../core/vocabulary/warnings.ts'
import type { FillPolicy } from '../append/writer-ports.ts'
import { MARKER_EFFECTS } from './marker-effects.ts'
import { type SourceSample, sum } from './source-sample.ts'

export interface PlannedCopy {
  readonly topic: string
  readonly startOffsets: readonly number[]
  readonly sample: SourceSample
  readonly isCompacted: boolean
  readonly usesLogAppendTime: boolean
  /** An exact copy without fillers then gets no statement. */
  readonly isBrief?: boolean
}

export interface FillAbilities {
  readonly policy: FillPolicy
  readonly mayWriteMarkers: boolean
  readonly brokers: number
  /** From this node to a broker. */
  readonly roundTripMs: number
  /** The limits of one node at one broker. */
  readonly fillOffsetsPerSecond: number
  readonly markersPerSecond: number
}

/** The order of magnitude on Kafka 4.3 with one replica. `npm run bench -- client` measures the rates. */
const FILLER_BYTES = 1.39
const FILLERS_PER_CORE_SECOND = 10_000_000
const MARKER_BYTES = 78
const TRANSACTIONS_PER_SECOND = 85
const TOMBSTONE_BYTES = 2.3
const TOMBSTONES_PER_SECOND = 1_400_000
/** The work of the node and the leader for a gap and the batch after it. */
const GAP_MS = 6

export function previewCopy(copy: PlannedCopy, abilities: FillAbilities): Warning[] {
  const { topic, startOffsets, sample, usesLogAppendTime } = copy
  const remedy = gapRemedy(abilities)
  if (remedy !== undefined && sample.gapOffsets > 0)
    return coded(
      'MIRROR_PREVIEW',
      `"${topic}" cannot be exact. About ${grouped(sample.gapOffsets)} of its source offsets have no committed ` +
        `record, and the mirror would fail at the first of them. ${remedy}.`,
    )
  const verdict =
    remedy === undefined
      ? `"${topic}" can be exact: every committed record gets its source offset.`
      : `"${topic}" can be exact only until its source has an offset gap, as compaction and transactions leave. ` +
        `${sample.isComplete ? 'It has none now' : 'A sample has none'}. ${remedy}.`
  const fillers = sum(startOffsets)
  const markers = remedy === undefined ? markerCause(copy, abilities) : undefined
  const costs = [
    ...(fillers > 0 ? [startCost(startOffsets, abilities)] : []),
    ...(sample.gapOffsets > 0 ? [gapCost(copy, abilities)] : []),
    ...(markers === undefined ? [] : [`${markers} ${MARKER_EFFECTS}`]),
    ...(usesLogAppendTime ? ["The mirror has the source's append times, with the timestamp type CreateTime."] : []),
  ]
  if (copy.isBrief && remedy === undefined && costs.length === 0) return []
  const basis = sample.isComplete ? '' : ', estimated from a sample'
  const statement = `${verdict} Its records take about ${byteText(sample.bytes)} per replica${basis}.`
  return [
    ...coded(remedy === undefined ? 'MIRROR_EXACT' : 'MIRROR_PREVIEW', statement),
    ...coded('MIRROR_PREVIEW', costs.length > 0 && `Mirror topic "${topic}": ${costs.join(' ')}`),
  ]
}

/** Undefined if nothing suggests that the mirror will get markers. */
function markerCause({ sample, isCompacted }: PlannedCopy, { policy }: FillAbilities): string | undefined {
  if (sample.gapOffsets > 0 && !(isCompacted && policy.tombstones)) return 'The markers stay in the mirror.'
  return isCompacted ? 'Offsets that the source compacts before they are mirrored get markers.' : undefined
}

/** Undefined if the nodes can fill offset gaps. */
function gapRemedy({ policy, mayWriteMarkers }: FillAbilities): string | undefined {
  if (policy.gaps === 'none') return 'To fill gaps, set lockstep.client.gap.fill to markers or transactions'
  if (policy.gaps === 'transactions' || mayWriteMarkers) return undefined
  return "To fill gaps, grant the nodes' principal Alter on the cluster, or set lockstep.client.gap.fill=transactions"
}

export interface FillCost {
  readonly seconds: number
  /** Per replica. */
  readonly bytes: number
}

/** A leader validates the fillers of one partition on one core. */
export function startFill(startOffsets: readonly number[], { brokers, fillOffsetsPerSecond }: FillAbilities): FillCost {
  const fillers = sum(startOffsets)
  const largest = startOffsets.reduce((a, b) => Math.max(a, b), 0)
  const seconds = Math.max(
    largest / Math.min(FILLERS_PER_CORE_SECOND, fillOffsetsPerSecond),
    fillers / (fillOffsetsPerSecond * brokers),
  )
  return { seconds, bytes: fillers * FILLER_BYTES }
}

export function gapFill(
  { sample, isCompacted }: Pick<PlannedCopy, 'sample' | 'isCompacted'>,
  { policy, brokers, roundTripMs, markersPerSecond }: FillAbilities,
): FillCost & { readonly fillers: string } {
  const { gapOffsets, gaps, largestShare } = sample
  const ofLargest = gapOffsets * largestShare
  if (isCompacted && policy.tombstones)
    return { fillers: 'tombstones', seconds: ofLargest / TOMBSTONES_PER_SECOND, bytes: gapOffsets * TOMBSTONE_BYTES }
  const bytes = gapOffsets * MARKER_BYTES
  if (policy.gaps === 'transactions')
    return { fillers: 'empty transactions', seconds: ofLargest / TRANSACTIONS_PER_SECOND, bytes }
  const markerSeconds = (gapOffsets * Math.max(largestShare, 1 / brokers)) / markersPerSecond
  // Each of the two requests also waits for the followers, which are taken to be as far away as this node.
  const gapMs = GAP_MS + (brokers > 1 ? 4 : 2) * roundTripMs
  return { fillers: 'markers', seconds: markerSeconds + (gaps * largestShare * gapMs) / 1000, bytes }
}

const costText = ({ seconds, bytes }: FillCost): string =>
  `about ${duration(seconds)} and ${byteText(bytes)} per replica`

const startCost = (startOffsets: readonly number[], abilities: FillAbilities): string =>
  `Reaching its start offsets takes ${grouped(sum(startOffsets))} fillers, which are then deleted: ` +
  `${costText(startFill(startOffsets, abilities))}. Start consumers afterwards.`

function gapCost(copy: PlannedCopy, abilities: FillAbilities): string {
  const { gapOffsets, gaps } = copy.sample
  const { fillers, ...cost } = gapFill(copy, abilities)
  const text = `Filling about ${grouped(gapOffsets)} offsets in ${grouped(gaps)} offset gaps with ${fillers} takes ${costText(cost)}.`
  return fillers === 'tombstones'
    ? `${text} Consumers see them as deletions, and the mirror cannot be stopped, until compaction has removed them.`
    : text
}

const duration = (seconds: number): string => durationText(Math.ceil(seconds) * 1000)
