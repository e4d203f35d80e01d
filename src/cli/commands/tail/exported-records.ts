/** The records of an export that a read_committed consumer would have read, and a count of the others. */
import {
  type BatchHeader,
  type Compression,
  compressionOf,
  isControl,
  isTransactional,
} from '../../../kafka/protocol/batches/batch-header.ts'
import { FILLER_HEADER } from '../../../kafka/protocol/batches/filler-record.ts'
import { type RawRecord, rawRecordsIn } from '../../../kafka/protocol/batches/raw-records.ts'
import { recordsOf } from '../../../kafka/protocol/batches/records-of.ts'
import { type ExportOrigin, readOrigin } from './export-layout.ts'
import { type FileBatch, TailFile, type TransactionEnd } from './tail-file.ts'

/** A transaction whose marker the export lacks. */
export interface UndecidedTransaction {
  readonly producerId: bigint
  readonly firstOffset: number
  readonly lastOffset: number
  readonly records: number
}

type CommittedRecord = RawRecord & { readonly compression: Compression; readonly transaction: string | undefined }

export interface ExportedRecords {
  readonly path: string
  readonly origin: ExportOrigin
  readonly abortedRecords: number
  readonly undecided: readonly UndecidedTransaction[]
  /** The smallest timestamp of a committed record. Undefined if none has one. */
  readonly oldestTimestampMs: number | undefined
  /** Reads the file again. */
  committed(): AsyncIterable<CommittedRecord>
  /** Also the aborted and undecided ones. */
  records(): AsyncGenerator<RawRecord, void>
}

/** Decodes the whole file, so that damage is found before a record is used. */
export async function openExport(path: string): Promise<ExportedRecords> {
  const file = await TailFile.open(path)
  const origin = await readOrigin(path)
  const undecided = new Map<bigint, UndecidedTransaction>()
  let abortedRecords = 0
  let oldestTimestampMs: number | undefined
  for await (const { header, end, records } of dataBatches(file, origin))
    for (const { offset, timestamp } of records) {
      const { producerId } = header
      if (end === 'aborted') abortedRecords++
      else if (end === 'open') {
        const { firstOffset = offset, records: count = 0 } = undecided.get(producerId) ?? {}
        undecided.set(producerId, { producerId, firstOffset, lastOffset: offset, records: count + 1 })
      } else if (timestamp >= 0n) oldestTimestampMs = Math.min(oldestTimestampMs ?? Infinity, Number(timestamp))
    }
  async function* committed(): AsyncGenerator<CommittedRecord> {
    for await (const { header, end, records } of dataBatches(file, origin))
      if (end === 'committed')
        for (const record of records)
          yield { ...record, compression: compressionOf(header), transaction: transactionOf(header) }
  }
  async function* records(): AsyncGenerator<RawRecord, void> {
    for await (const batch of dataBatches(file, origin)) yield* batch.records
  }
  return { path, origin, abortedRecords, undecided: [...undecided.values()], oldestTimestampMs, committed, records }
}

/** With transaction version 2, this identifies a transaction in every partition. */
const transactionOf = (header: BatchHeader): string | undefined =>
  isTransactional(header) ? `${header.producerId}:${header.producerEpoch}` : undefined

async function* dataBatches(
  file: TailFile,
  { fromOffset, toOffset = Infinity }: ExportOrigin,
): AsyncGenerator<{ header: BatchHeader; end: TransactionEnd; records: RawRecord[] }> {
  let nextOffset = 0
  for await (const batch of file.batches()) {
    const { header } = batch
    // The CRC does not cover the offsets.
    if (header.baseOffset < nextOffset || header.lastOffset < fromOffset)
      throw new Error(
        `${file.path}: the batch at byte ${batch.filePosition} has offset ${header.baseOffset}, which is below ` +
          `${Math.max(nextOffset, fromOffset)}. Use the file as it was exported`,
      )
    nextOffset = header.lastOffset + 1
    if (isControl(header)) continue
    const records = withoutFillers(file, batch).filter(({ offset }) => offset >= fromOffset && offset < toOffset)
    yield { header, end: isTransactional(header) ? file.endOf(batch) : 'committed', records }
  }
}

/** A topic that was a mirror in client mode can have fillers. No producer wrote them, and each would delete a key. */
const withoutFillers = (file: TailFile, batch: FileBatch): RawRecord[] =>
  file.decode(batch, (bytes, header) => {
    const isFiller = recordsOf(bytes, header).map(
      ({ value, headers }) => value === null && headers.some(({ key }) => key === FILLER_HEADER.key),
    )
    return [...rawRecordsIn(bytes, header)].filter((_, index) => !isFiller[index])
  })
