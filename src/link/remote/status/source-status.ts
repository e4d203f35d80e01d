/** Reads a remote cluster's `__lockstep_status` incrementally. The link runtime creates one per connection. */
import type { Clock } from '../../../core/async/clock.ts'
import { SerialQueue } from '../../../core/async/serial-queue.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { type BatchHeader, compressionOf, isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { recordsOf } from '../../../kafka/protocol/batches/records-of.ts'
import { verifyBatch } from '../../../kafka/protocol/batches/verify-batch.ts'
import { type SourceCluster, SourceError, type SourceTopic } from '../../ports/index.ts'
import type { SourceStatusView } from './source-chain.ts'
import { decodeStatusRecord } from './status-codec.ts'
import { StatusContents } from './status-contents.ts'
import { statusTopicName } from './status-key.ts'

/** Limits of one read. The next read continues where it stopped. */
export const readingLimits = { timeoutMs: 15_000, readBytes: 1024 * 1024, bytesMax: 256 * 1024 * 1024 } as const

/** How long `recent()` caches that the topic is absent or that access is denied. */
const absentMs = 60_000

/** The interval of full rereads. A reader that falls behind can miss tombstones, which compaction removes. */
const wholeAgainMs = 60 * 60_000

const UNREAD: SourceStatusView = { kind: 'failed', error: new Error('it has not been read yet'), contents: undefined }

/** What has been read of the topic so far. */
interface Reading {
  readonly topicId: Uuid
  /** After a leader change the log may have been truncated, so it is read again from the start. */
  readonly leaderEpoch: number
  readonly contents: StatusContents
  readonly beganMs: number
  /** All records below this offset have been applied. */
  position: number
}

export interface SourceStatusOptions {
  readonly source: SourceCluster
  /** Id of the cluster that the link belongs to; undefined until it is pinned. */
  readonly clusterId: () => string | undefined
  readonly clock: Clock
}

export class SourceStatus {
  readonly #options: SourceStatusOptions
  readonly #queue = new SerialQueue()
  readonly #closing = new AbortController()
  /** The last read that reached the log end. */
  #whole: Reading | undefined
  /** The read that the next call continues. */
  #reading: Reading | undefined
  #view = UNREAD
  /** When the reading of `#view` began. */
  #viewMs = Number.NEGATIVE_INFINITY
  /** The number of reads started. */
  #readings = 0

  constructor(options: SourceStatusOptions) {
    this.#options = options
  }

  /** What the last reading found, which may be old; for display. */
  get latest(): SourceStatusView {
    return this.#view
  }

  /** The result includes everything that was published before the call. Never rejects. */
  newest(): Promise<SourceStatusView> {
    const requested = this.#readings + 1
    // Callers that wait for the same read share it.
    return this.#queue.run(() => (this.#readings < requested ? this.#read() : this.#view))
  }

  /** Like `newest()`, but reuses an 'absent' or 'refused' result for `absentMs`. Never rejects. */
  recent(): Promise<SourceStatusView> {
    const isThere = this.#view.kind === 'read' || this.#view.kind === 'failed'
    return isThere || this.#options.clock.monotonicMs() - this.#viewMs >= absentMs
      ? this.newest()
      : this.#queue.run(() => this.#view)
  }

  /** No result has the contents that were read so far, until a read has reached the log end again. */
  forget(): void {
    this.#whole = undefined
    this.#view = UNREAD
  }

  /** Aborts the read in flight. */
  async close(): Promise<void> {
    this.#closing.abort(new SourceError('retriable', 'the link is disconnected'))
    await this.#queue.idle()
  }

  async #read(): Promise<SourceStatusView> {
    this.#readings++
    this.#viewMs = this.#options.clock.monotonicMs()
    this.#view = await this.#query(this.#viewMs)
    return this.#view
  }

  async #query(nowMs: number): Promise<SourceStatusView> {
    const timeout = new AbortController()
    const { timeoutMs } = readingLimits
    const late = new SourceError('timeout', `the remote cluster did not respond within ${timeoutMs / 1000} s`)
    const timer = this.#options.clock.after(timeoutMs, () => timeout.abort(late))
    const signal = AbortSignal.any([timeout.signal, this.#closing.signal])
    try {
      signal.throwIfAborted()
      const found = await this.#follow(nowMs, signal)
      if (!found) return { kind: 'absent' }
      if (found.clusterId === undefined) return { kind: 'absent', hasTopic: true }
      this.#checkCluster(found.clusterId)
      return { kind: 'read', contents: found }
    } catch (error) {
      if (error instanceof SourceError && error.failure === 'authorization')
        return { kind: 'refused', message: `the link is not authorized to read ${statusTopicName}: ${error.message}` }
      return { kind: 'failed', error, contents: this.#whole?.contents }
    } finally {
      timer.cancel()
    }
  }

  #checkCluster(publishedId: string): void {
    const expected = this.#options.clusterId()
    if (expected === undefined || expected === publishedId) return
    throw new SourceError(
      'cluster-id',
      `the remote ${statusTopicName} describes cluster ${publishedId}, not ${expected}`,
    )
  }

  /** Everything up to the end of the topic; undefined = there is no such topic. */
  async #follow(nowMs: number, signal: AbortSignal): Promise<StatusContents | undefined> {
    const { source } = this.#options
    const [topic] = await source.describeTopics([statusTopicName], signal)
    if (!topic || topic.partitions.length === 0) {
      this.#whole = undefined
      this.#reading = undefined
      return undefined
    }
    const [earliest, latest] = await Promise.all([this.#offset('earliest', signal), this.#offset('latest', signal)])
    const range = { earliest, latest }
    const reading = this.#continued(topic, range, nowMs)
    this.#reading = reading
    let bytes = 0
    while (reading.position < range.latest) {
      const { readBytes, bytesMax } = readingLimits
      const { position: offset } = reading
      const batches = await source.readBatches(statusTopicName, 0, { offset, maxBytes: readBytes, signal })
      applyBatches(reading, batches, range.latest)
      bytes += batches.length
      if (reading.position === offset)
        throw new SourceError('retriable', `the remote cluster returned no records at offset ${offset}`)
      if (bytes > bytesMax) throw new SourceError('protocol', `it holds more than ${bytesMax} bytes`)
    }
    this.#whole = reading
    return reading.contents
  }

  async #offset(spec: 'earliest' | 'latest', signal: AbortSignal): Promise<number> {
    const query = { spec, isolation: 'read_uncommitted', signal } as const
    return (await this.#options.source.listOffsets(statusTopicName, [0], query)).get(0) ?? 0
  }

  /** Continues the last read, or restarts if the topic was recreated, may have lost records, or is due for a reread. */
  #continued(
    { topicId, partitions }: SourceTopic,
    range: { readonly earliest: number; readonly latest: number },
    nowMs: number,
  ): Reading {
    const leaderEpoch = partitions[0]?.leaderEpoch ?? -1
    const known = this.#reading
    const isSame =
      known?.topicId === topicId &&
      known.leaderEpoch === leaderEpoch &&
      known.position >= range.earliest &&
      known.position <= range.latest &&
      nowMs - known.beganMs < wholeAgainMs
    if (known && isSame) return known
    return { topicId, leaderEpoch, contents: new StatusContents(), beganMs: nowMs, position: range.earliest }
  }
}

/** Records unreadable data as damage in the contents, and skips it. */
function applyBatches(reading: Reading, bytes: Buffer, end: number): void {
  const { contents } = reading
  try {
    for (const header of batchesIn(bytes)) {
      if (header.lastOffset < reading.position) continue
      if (!isControl(header)) applyBatch(contents, bytes, header)
      reading.position = header.lastOffset + 1
    }
  } catch (error) {
    if (error instanceof RangeError) throw new SourceError('protocol', error.message, { cause: error })
    contents.damaged(`at offset ${reading.position}: ${messageOf(error)}`)
    reading.position = end
  }
}

function applyBatch(contents: StatusContents, bytes: Buffer, header: BatchHeader): void {
  let records: ReturnType<typeof recordsOf>
  try {
    verifyBatch(bytes, header)
    // Lockstep never compresses this topic, and decompression could exceed the byte limit of a read.
    if (compressionOf(header) !== 'none') throw new Error(`a batch is compressed (${compressionOf(header)})`)
    records = recordsOf(bytes, header)
  } catch (error) {
    return contents.damaged(`at offset ${header.baseOffset}: ${messageOf(error)}`)
  }
  for (const { key, value } of records) {
    if (key === null) contents.damaged('a record has no key')
    else contents.apply(decodeStatusRecord({ key, value }))
  }
}
