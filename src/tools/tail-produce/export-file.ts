/** An export as `lockstep tail produce` needs it, and the records and batches that are made of it. */
import { hash } from 'node:crypto'
import type { Compression } from '../../kafka/protocol/batches/batch-header.ts'
import { HEADER_BYTES } from '../../kafka/protocol/batches/batch-layout.ts'
import { buildRawBatch, type RawRecord, RECORD_OVERHEAD_BYTES_MAX } from '../../kafka/protocol/batches/raw-records.ts'
import { RecordCursor } from '../../kafka/protocol/batches/record-cursor.ts'
import { varintSize, writeVarint } from '../../kafka/protocol/batches/varint.ts'

export interface ExportFile {
  readonly path: string
  readonly origin: {
    readonly topic: string
    readonly partition: number
    readonly fromOffset: number
    /** Only the export of a recopy has these ids. */
    readonly clusterId: string | undefined
    readonly topicId: string | undefined
  }
  readonly oldestTimestampMs: number | undefined
  /** Also the aborted and undecided ones. */
  records(): AsyncGenerator<RawRecord, void>
  /** In the order of their offsets. A transaction is `producerId:epoch`. */
  committed(): AsyncIterable<
    RawRecord & { readonly compression: Compression; readonly transaction: string | undefined }
  >
}

/** A record with its origin header. The offset is that of the export. */
export interface OutgoingRecord extends RawRecord {
  readonly compression: Compression
  readonly transaction: string | undefined
  readonly digest: string
}

const ORIGIN_HEADER = Buffer.from('lockstep.origin')
const BATCH_BYTES_MAX = 512 * 1024
/** Bounds the size of a journal entry. */
const BATCH_RECORDS_MAX = 2000

/**
 * Identifies a record by its place and its content. Offsets alone would confuse the records of two disasters, a
 * batch's CRC changes with compaction, and only some exports have a topic id.
 */
const digestOf = ({ topic, partition }: ExportFile['origin'], { offset, timestamp, content }: RawRecord): string =>
  hash(
    'sha256',
    Buffer.concat([Buffer.from(`${topic} ${partition} ${offset} ${timestamp} `), content]),
    'base64url',
  ).slice(0, 16)

/** The committed records in groups that fit a batch of `bytesMax`. A larger record is alone in its group. */
export async function* recordGroups(file: ExportFile, bytesMax: number): AsyncGenerator<OutgoingRecord[]> {
  const { origin } = file
  let group: OutgoingRecord[] = []
  let bytes = HEADER_BYTES
  // Compression enlarges random data a little.
  const limit = Math.min(BATCH_BYTES_MAX, 0.9 * bytesMax)
  for await (const record of file.committed()) {
    const content = withOrigin(record, origin)
    const size = content.length + RECORD_OVERHEAD_BYTES_MAX
    if (group.length > 0 && (bytes + size > limit || group.length === BATCH_RECORDS_MAX)) {
      yield group
      group = []
      bytes = HEADER_BYTES
    }
    group.push({ ...record, content, digest: digestOf(origin, record) })
    bytes += size
  }
  if (group.length > 0) yield group
}

/** Uses the producer's codec, without which a large record might not fit `max.message.bytes`. */
export const batchOf = (records: readonly OutgoingRecord[]): Buffer =>
  buildRawBatch(records, records[0]?.compression ?? 'none')

/** Appends the header, and decodes none of the others, whose keys need not be valid UTF-8. */
function withOrigin({ offset, content }: RawRecord, origin: ExportFile['origin']): Buffer {
  const { clusterId, topicId, topic, partition } = origin
  const value = Buffer.from(JSON.stringify({ cluster_id: clusterId, topic_id: topicId, topic, partition, offset }))
  const { keyAndValue, cursor } = atHeaders(content)
  const count = varintOf(cursor.varint() + 1)
  const header = [varintOf(ORIGIN_HEADER.length), ORIGIN_HEADER, varintOf(value.length), value]
  return Buffer.concat([keyAndValue, count, cursor.rest(), ...header])
}

/**
 * Identifies a record that was produced from an export of this partition, by its content up to its first such origin
 * header. That stays the same when the record is mirrored, or exported and produced again. Undefined for other records.
 */
export function producedIdOf(content: Buffer, { topic, partition }: ExportFile['origin']): string | undefined {
  if (!content.includes(ORIGIN_HEADER)) return undefined
  const place = JSON.stringify({ topic, partition }).slice(1, -1)
  const { keyAndValue, cursor } = atHeaders(content)
  let count = cursor.varint()
  for (const start = cursor.position; count > 0; count--) {
    const [name, value] = [cursor.nullableBytes(), cursor.nullableBytes()]
    if (name?.equals(ORIGIN_HEADER) && value?.includes(`${place},`))
      return hash('sha256', Buffer.concat([keyAndValue, content.subarray(start, cursor.position)]), 'base64url')
  }
  return undefined
}

function atHeaders(content: Buffer): { keyAndValue: Buffer; cursor: RecordCursor } {
  const cursor = new RecordCursor(content)
  cursor.nullableBytes()
  cursor.nullableBytes()
  return { keyAndValue: content.subarray(0, cursor.position), cursor }
}

function varintOf(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(varintSize(value))
  writeVarint(bytes, value, 0)
  return bytes
}
