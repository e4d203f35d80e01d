// Damage on the disk of a source or a mirror; used by suites.
import { ok } from 'node:assert/strict'
import { open, readFile, truncate } from 'node:fs/promises'
import { readBatchHeader } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { crc32c } from '../../../src/kafka/protocol/batches/crc32c.ts'
import { settleJournal } from '../node-journal.ts'
import type { TopicSide } from './topic-side.ts'

/** Flips a bit of the last byte of a partition's first batch on the disk of the source; doing it again repairs it. */
export async function flipBit(source: TopicSide, topic: string): Promise<void> {
  const [file = ''] = await source.files(topic, 0, ['.log'])
  const log = await open(file, 'r+')
  try {
    const header = Buffer.alloc(61)
    await log.read(header, 0, header.length, 0)
    const position = readBatchHeader(header, 0).sizeBytes - 1
    const byte = Buffer.alloc(1)
    await log.read(byte, 0, 1, position)
    byte[0] = (byte[0] ?? 0) ^ 1
    await log.write(byte, 0, 1, position)
  } finally {
    await log.close()
  }
}

/**
 * Takes the last batch of a partition off the disk of a source that is dead, as a power failure takes what was not
 * flushed.
 */
export async function loseLastBatch(source: TopicSide, topic: string, partition: number): Promise<void> {
  await settleJournal(source.dataDirectory)
  const file = (await source.files(topic, partition, ['.log'])).at(-1) ?? ''
  const last = [...batchesIn(await readFile(file))].at(-1)
  if (last === undefined) throw new Error(`${file} holds no batch`)
  await truncate(file, last.position)
}

/** Changes a record of the second batch, and corrects the CRC. Resolves to the batch's base offset. */
export async function alterSecondBatch(files: readonly string[]): Promise<number> {
  const log = await open(files[0] ?? '', 'r+')
  try {
    const bytes = await log.readFile()
    const [, batch] = batchesIn(bytes)
    ok(batch)
    const { position, sizeBytes, baseOffset } = batch
    const whole = bytes.subarray(position, position + sizeBytes)
    whole[sizeBytes - 5] = (whole[sizeBytes - 5] ?? 0) ^ 1
    whole.writeUInt32BE(crc32c(whole.subarray(21)), 17)
    await log.write(whole, 0, sizeBytes, position)
    return baseOffset
  } finally {
    await log.close()
  }
}
