/** Compares the logs of a source and a mirror partition batch by batch; called at the end of `demo --once`. */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { type ReadBatch, scanBatches } from '../../kafka/protocol/batches/batch-scan.ts'
import { verifyBatch } from '../../kafka/protocol/batches/verify-batch.ts'
import { DemoError } from './demo-error.ts'
import type { TopicClient } from './topic-client.ts'

/** What identifies a batch: with the CRC checked against the content, equal facts are equal records. */
export interface BatchFacts {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly records: number
  readonly sizeBytes: number
  readonly crc: number
}

/** Reads a partition's log from its segment files, as a dead node left them. Throws BatchError for damage. */
export async function factsOnDisk(partitionDirectory: string): Promise<BatchFacts[]> {
  const segments = (await readdir(partitionDirectory)).filter(name => /^\d{20}\.log$/.test(name)).sort()
  const facts: BatchFacts[] = []
  for (const segment of segments) facts.push(...factsIn(await readFile(join(partitionDirectory, segment))))
  return facts
}

type LogClient = Pick<TopicClient, 'read' | 'topic'>

/** Reads a partition's log up to its high watermark, as a client. */
export function fetchLog(client: LogClient, partition: number): AsyncGenerator<ReadBatch> {
  let end = Infinity
  const read = async (offset: number): Promise<Buffer> => {
    const { records, highWatermark } = await client.read(partition, offset)
    end = highWatermark
    return records
  }
  const emptyRead = (offset: number): Error =>
    new DemoError(`${client.topic}-${partition} returned no batch at offset ${offset}, below its high watermark ${end}`)
  return scanBatches({ from: 0, to: () => end, read, emptyRead })
}

export async function factsByFetch(client: LogClient, partition: number): Promise<BatchFacts[]> {
  const facts: BatchFacts[] = []
  for await (const batch of fetchLog(client, partition)) facts.push(factsOf(batch))
  return facts
}

const factsIn = (buffer: Buffer): BatchFacts[] => Array.from(batchesIn(buffer), header => factsOf({ buffer, header }))

function factsOf({ buffer, header }: ReadBatch): BatchFacts {
  verifyBatch(buffer, header)
  const { baseOffset, lastOffset, recordCount, sizeBytes, crc } = header
  return { baseOffset, lastOffset, records: recordCount, sizeBytes, crc }
}

/** The first batch in which the two logs differ, in words; undefined = they are equal. */
export function firstDifference(source: readonly BatchFacts[], mirror: readonly BatchFacts[]): string | undefined {
  const batches = Math.max(source.length, mirror.length)
  for (let i = 0; i < batches; i++) {
    const ours = source[i]
    const theirs = mirror[i]
    if (ours === undefined) return `batch ${i} is only in the mirror: ${factsText(theirs)}`
    if (theirs === undefined) return `batch ${i} is only in the source: ${factsText(ours)}`
    if (factsText(ours) !== factsText(theirs))
      return `batch ${i} differs: source has ${factsText(ours)}, mirror has ${factsText(theirs)}`
  }
  return undefined
}

function factsText(facts: BatchFacts | undefined): string {
  if (facts === undefined) return 'nothing'
  const { baseOffset, lastOffset, records, sizeBytes, crc } = facts
  return (
    `offsets ${baseOffset} to ${lastOffset}, ${records} records, ${sizeBytes} bytes, ` +
    `CRC 0x${crc.toString(16).padStart(8, '0')}`
  )
}
