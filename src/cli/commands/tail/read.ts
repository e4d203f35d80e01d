/** `lockstep tail read`: prints the records that a restore or a failover has exported. It needs no node. */
import { isUtf8 } from 'node:buffer'
import { isControl, isTransactional } from '../../../kafka/protocol/batches/batch-header.ts'
import { recordsOf } from '../../../kafka/protocol/batches/records-of.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { wholeNumber } from '../../number-option.ts'
import { type Column, printRows } from '../../output.ts'
import { counted, dateText } from '../../words.ts'
import { filesOf } from './export-layout.ts'
import { TailFile, type TransactionEnd } from './tail-file.ts'

interface Options {
  readonly fromOffset?: string
  readonly max?: string
}

/** A key or value: text where it is text. */
interface Bytes {
  readonly text: string | null
  readonly encoding: 'text' | 'base64'
}

interface Row {
  readonly path: string
  readonly offset: number
  readonly timestampMs: number
  readonly key: Bytes
  readonly value: Bytes
  readonly headers: readonly { readonly key: string; readonly value: Bytes }[]
  readonly transaction: TransactionEnd | undefined
  readonly producerId: string
}

/** Printed unless told otherwise. */
const rowsDefault = 1000

const COLUMNS: readonly Column<Row>[] = [
  { heading: 'File', key: 'file', value: row => row.path, fit: 'section' },
  { heading: 'Offset', key: 'offset', value: row => row.offset },
  { heading: 'Time (UTC)', key: 'timestamp_ms', value: row => row.timestampMs, text: row => dateText(row.timestampMs) },
  { heading: 'Transaction', key: 'transaction', value: row => row.transaction },
  { heading: 'Key', key: 'key', value: row => row.key.text },
  { heading: 'Value', key: 'value', value: row => row.value.text },
]

/** What a program needs to write the records again. */
const MORE: readonly Column<Row>[] = [
  { heading: 'Key Encoding', key: 'key_encoding', value: row => row.key.encoding },
  { heading: 'Value Encoding', key: 'value_encoding', value: row => row.value.encoding },
  {
    heading: 'Headers',
    key: 'headers',
    value: row => row.headers.map(({ key, value }) => ({ key, value: value.text, value_encoding: value.encoding })),
  },
  { heading: 'Producer Id', key: 'producer_id', value: row => row.producerId },
]

export const readTails: CommandAction<Options> = async (context, paths, options) => {
  const max = wholeNumber('--max', options.max, 1) ?? rowsDefault
  const from = wholeNumber('--from-offset', options.fromOffset) ?? 0
  const rows: Row[] = []
  let left = 0
  for (const path of (await Promise.all(paths.map(filesOf))).flat())
    left += await readFrom(await TailFile.open(path), { from, max, rows })
  const columns = context.format === 'human' ? COLUMNS : [...COLUMNS, ...MORE]
  printRows(context, rows, { columns, empty: 'No records.' })
  if (left > 0) printRemaining(context, left)
}

function printRemaining({ terminal }: CommandContext, left: number): void {
  terminal.err(`Warning: ${counted(left, 'more record')} not shown. Raise --max or use --from-offset.\n`)
}

/** Resolves to how many records are left out. */
async function readFrom(
  file: TailFile,
  { from, max, rows }: { readonly from: number; readonly max: number; readonly rows: Row[] },
): Promise<number> {
  let left = 0
  for await (const batch of file.batches()) {
    const { header } = batch
    if (isControl(header) || header.lastOffset < from) continue
    if (rows.length >= max) {
      left += header.recordCount
      continue
    }
    const transaction = isTransactional(header) ? file.endOf(batch) : undefined
    for (const { offset, timestamp, key, value, headers } of file.decode(batch, recordsOf)) {
      if (offset < from) continue
      if (rows.length >= max) left++
      else
        rows.push({
          path: file.path,
          offset,
          timestampMs: Number(timestamp),
          key: bytesText(key),
          value: bytesText(value),
          headers: headers.map(one => ({ key: one.key, value: bytesText(one.value) })),
          transaction,
          producerId: String(header.producerId),
        })
    }
  }
  return left
}

/** Nothing is lost: what is no text is told in base64. */
function bytesText(bytes: Buffer | null): Bytes {
  if (bytes === null) return { text: null, encoding: 'text' }
  return isUtf8(bytes)
    ? { text: bytes.toString(), encoding: 'text' }
    : { text: bytes.toString('base64'), encoding: 'base64' }
}
