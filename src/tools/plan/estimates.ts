/** Estimates the first copy and the nodes' resources. An estimate whose input is unknown is undefined. */
import { type FillAbilities, gapFill, startFill } from '../../adapters/destination/client/preview/mirror-preview.ts'
import { HIDDEN_SHARE_MAX } from '../../core/vocabulary/visible-end.ts'
import { DEFAULT_HOLD_MS } from '../../link/config/consistency-configs.ts'
import { clientModeProperties } from '../../node/client/client-mode-properties.ts'
import { workingNodes } from './node-count.ts'
import type { Mode } from './plan-request.ts'
import { mayHaveGaps, offsetsIn, type SourceScan } from './scan/source-scan.ts'
import { total, wholeBytes } from './scan/topic-inventory.ts'

export interface Fill {
  /** The offsets below the log start offsets. Their fillers are deleted. */
  readonly startOffsets: number | undefined
  /** The offsets without a committed record. Their markers stay. */
  readonly gapOffsets: number | undefined
  readonly startMs: number
  readonly ms: number | undefined
  /** Per replica. */
  readonly bytes: number | undefined
}

export interface Estimates {
  readonly bytes: number | undefined
  readonly writeBytesPerSecond: number | undefined
  /** The assumed rate of the line, or what the source's send buffer allows. */
  readonly copyBytesPerSecond: number
  readonly isLimitedByBuffer: boolean
  /** Infinity if the source writes faster than that. */
  readonly copyMs: number | undefined
  readonly fill: Fill | undefined
  readonly nodes: number
  readonly memoryBytes: number
  /** `lockstep.log.local.max.bytes` of a joined node. */
  readonly localBytes: number
  readonly diskBytes: number | undefined
}

const GIB = 2 ** 30
const BACKFILL_CONNECTIONS = 32
const SEND_BUFFER_BYTES = 102_400

export function fillOf({ selected, samples }: Pick<SourceScan, 'selected' | 'samples'>, brokers: number): Fill {
  const abilities: FillAbilities = {
    policy: { gaps: 'markers', tombstones: false },
    mayWriteMarkers: true,
    brokers,
    roundTripMs: 1,
    fillOffsetsPerSecond: Number(clientModeProperties['lockstep.client.fill.offsets.per.second'].default),
    markersPerSecond: Number(clientModeProperties['lockstep.client.markers.per.second'].default),
  }
  const start = startFill(
    selected.flatMap(topic => topic.startOffsets ?? []),
    abilities,
  )
  const startOffsets = total(selected.map(topic => topic.startOffsets && total(topic.startOffsets)))
  const offsets = total(selected.filter(mayHaveGaps).map(offsetsIn)) ?? 0
  const sampled = total(samples.map(sample => sample.offsets)) ?? 0
  const isKnown =
    startOffsets !== undefined &&
    (sampled > 0 || offsets === 0) &&
    selected.every(topic => topic.isCompacted !== undefined && topic.isTransactional !== undefined)
  if (!isKnown)
    return { startOffsets, gapOffsets: undefined, startMs: start.seconds * 1000, ms: undefined, bytes: undefined }
  const scale = sampled === 0 ? 0 : offsets / sampled
  const gapOffsets = Math.round(scale * (total(samples.map(sample => sample.gapOffsets)) ?? 0))
  const gaps = samples.map(sample => gapFill({ sample, isCompacted: false }, abilities))
  // Topics are filled at the same time, within one limit for each broker.
  const gapSeconds = Math.max(
    gapOffsets / (abilities.markersPerSecond * brokers),
    ...gaps.map(({ seconds }) => seconds),
  )
  const bytes = start.bytes + scale * (total(gaps.map(gap => gap.bytes)) ?? 0)
  return { startOffsets, gapOffsets, startMs: start.seconds * 1000, ms: (start.seconds + gapSeconds) * 1000, bytes }
}

export function estimate(
  { selected, line }: Pick<SourceScan, 'selected' | 'line'>,
  {
    mode,
    fill,
    lineBytesPerSecond,
    setTopics = [],
  }: { mode: Mode; fill: Fill; lineBytesPerSecond: number; setTopics?: readonly string[] },
): Estimates {
  const bytes = total(selected.map(wholeBytes))
  const writeBytesPerSecond = total(selected.map(topic => topic.bytesPerSecond))
  const { roundTripMs = 0, sendBufferBytes = SEND_BUFFER_BYTES } = line ?? {}
  const bufferLimit = sendBufferBytes > 0 ? (BACKFILL_CONNECTIONS * sendBufferBytes * 1000) / roundTripMs : Infinity
  const copyBytesPerSecond = Math.min(lineBytesPerSecond, bufferLimit)
  const spare = copyBytesPerSecond - (writeBytesPerSecond ?? 0)
  const isKnown = bytes !== undefined && writeBytesPerSecond !== undefined
  const lineMs = !isKnown ? undefined : spare > 0 ? (bytes / spare) * 1000 : Infinity
  const fillMs = mode === 'client' ? fill.ms : 0
  const busyPartitions = total(selected.map(topic => topic.busyPartitions)) ?? 0
  const tailBytes =
    writeBytesPerSecond === undefined
      ? 20 * GIB
      : Math.max(GIB, busyPartitions * 10 * 2 ** 20, 120 * writeBytesPerSecond)
  // After an outage, the sets hide their whole backlog, and one node may lead all their partitions.
  const setRates = selected.map(({ name, bytesPerSecond = 0 }) => (setTopics.includes(name) ? bytesPerSecond : 0))
  const hiddenBytes = ((total(setRates) ?? 0) * DEFAULT_HOLD_MS) / 1000
  const localBytes = Math.ceil(Math.max(tailBytes + hiddenBytes, hiddenBytes / HIDDEN_SHARE_MAX) / GIB) * GIB
  return {
    bytes,
    writeBytesPerSecond,
    copyBytesPerSecond,
    isLimitedByBuffer: bufferLimit < lineBytesPerSecond,
    copyMs: total([lineMs, fillMs]),
    fill: mode === 'client' ? fill : undefined,
    nodes: mode === 'standalone' ? 1 : 1 + workingNodes(selected),
    memoryBytes: selected.length < 1000 ? GIB : 2 * GIB,
    localBytes,
    diskBytes: { client: 0, joined: 2 * localBytes, standalone: bytes }[mode],
  }
}
