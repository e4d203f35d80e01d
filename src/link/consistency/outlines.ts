/**
 * The leader's side of a cut: notes the headers of the batches that this node mirrors, until the link coordinator
 * collects them. No record is decoded, and nothing is read from disk.
 */
import type { Uuid } from '../../core/uuid.ts'
import { BatchCursor } from '../../kafka/protocol/batches/batch-cursor.ts'
import { controlRecordAt } from '../../kafka/protocol/batches/control-batch.ts'
import type { BatchOutline, OutlineRequest, PartitionOutline } from '../api/node-api.ts'
import type { PartitionMetrics } from '../mirror/partition/partition-metrics.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'

/** These bound the memory while no coordinator collects. */
const BATCHES_MAX = 100_000
const UNCOLLECTED_MS_MAX = 10_000

/** Undefined if compaction has changed the batch, or if it does not continue the log at `offset`. */
export function outlineOf(cursor: BatchCursor, offset: number): BatchOutline | undefined {
  const { baseOffset: first, lastOffset, recordCount } = cursor
  const end = lastOffset + 1
  if (first !== offset || recordCount !== end - first) return undefined
  if (!cursor.isTransactional) return ['plain', first, end, '', 0]
  const kind = cursor.isControl ? controlRecordAt(cursor)?.type : 'data'
  const isKnown = kind === 'data' || kind === 'commit' || kind === 'abort'
  return isKnown ? [kind, first, end, cursor.producerIdText, cursor.producerEpoch] : undefined
}

/** The batches from `from` to `end`. */
interface Outline {
  from: number
  end: number
  batches: BatchOutline[]
  collectedMs: number
  /** The log end offset at the last collection. An append moves it shortly before its batches are noted. */
  logEndOffset: number
}

type MetricsOf = (topicId: Uuid, partition: number) => PartitionMetrics | undefined

export class Outlines {
  readonly #parts: Pick<EngineParts, 'destination' | 'clock'>
  readonly #metricsOf: MetricsOf
  readonly #outlines = new WeakMap<PartitionMetrics, Outline>()

  constructor(parts: Pick<EngineParts, 'destination' | 'clock'>, metricsOf: MetricsOf) {
    this.#parts = parts
    this.#metricsOf = metricsOf
  }

  /** Omits the partitions that this node does not lead, or whose log is not open. */
  async collect(requests: readonly OutlineRequest[]): Promise<PartitionOutline[]> {
    const { destination } = this.#parts
    const share = destination.holdBack?.shareWhenFull(new Set(requests.map(({ topicId }) => topicId))) ?? 0
    const room = { shareWhenFull: share, fillPerMs: destination.holdBack?.fillPerMs() }
    const led = requests.filter(({ topicId, partition }) => destination.leads(topicId, partition))
    const outlines = await Promise.all(led.map(request => this.#collect(request, room).catch(() => undefined)))
    return outlines.filter(outline => outline !== undefined)
  }

  async #collect(
    { topicId, partition, from }: OutlineRequest,
    room: Pick<PartitionOutline, 'shareWhenFull' | 'fillPerMs'>,
  ): Promise<PartitionOutline | undefined> {
    const { destination, clock } = this.#parts
    const metrics = this.#metricsOf(topicId, partition)
    if (!metrics) return undefined
    // The metrics lack the log of a mirror that was paused or had failed before this node began to lead.
    const before = metrics.logState() ?? (await destination.appender.open(topicId, partition)).state()
    const known = this.#outlines.get(metrics)
    const isIntact = known?.from === from && known.end >= known.logEndOffset && known.end <= before.logEndOffset
    const outline = isIntact ? known : await this.#begin(metrics, topicId)
    const state = isIntact ? before : (metrics.logState() ?? before)
    const { logStartOffset, logEndOffset, visibleEnd } = state
    const { end, batches } = outline
    outline.from = end
    outline.batches = []
    outline.collectedMs = clock.monotonicMs()
    outline.logEndOffset = logEndOffset
    return {
      topicId,
      partition,
      isContinued: isIntact,
      batches,
      end,
      logStartOffset,
      logEndOffset,
      visibleEnd: visibleEnd ?? logEndOffset,
      isHeld: visibleEnd !== undefined && destination.holdBack?.isDurable(topicId) === true,
      ...room,
      cannotRefillCut: metrics.cannotRefillCut,
      sourceLeaderEpoch: metrics.sourceLeaderEpoch ?? null,
      sourceLogStart: metrics.sourceLogStart,
    }
  }

  /** A new outline begins at the log end, with one batch for each transaction that is open there. */
  async #begin(metrics: PartitionMetrics, topicId: Uuid): Promise<Outline> {
    const log = await this.#parts.destination.appender.open(topicId, metrics.partition)
    const { logEndOffset: end } = log.state()
    const batches = log.openTransactions().map(({ firstOffset, producerId, producerEpoch }): BatchOutline => {
      return ['data', firstOffset, firstOffset + 1, String(producerId), producerEpoch]
    })
    const outline = { from: end, end, batches, collectedMs: this.#parts.clock.monotonicMs(), logEndOffset: end }
    this.#outlines.set(metrics, outline)
    metrics.onAppended = records => {
      if (this.#note(outline, records)) return
      this.#outlines.delete(metrics)
      metrics.onAppended = undefined
    }
    return outline
  }

  /** False if the outline can no longer describe the log. */
  #note(outline: Outline, records: Buffer): boolean {
    const isAbandoned = this.#parts.clock.monotonicMs() - outline.collectedMs > UNCOLLECTED_MS_MAX
    if (isAbandoned || outline.batches.length > BATCHES_MAX) return false
    const cursor = new BatchCursor()
    for (let position = 0; cursor.moveTo(records, position) === 'whole'; position += cursor.sizeBytes) {
      const batch = outlineOf(cursor, outline.end)
      if (!batch) return false
      if (cursor.isTransactional || cursor.recordCount > 1) outline.batches.push(batch)
      outline.end = batch[2]
    }
    return true
  }
}
