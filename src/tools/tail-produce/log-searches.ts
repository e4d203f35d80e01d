/** What `lockstep tail produce` reads from partitions: whether a batch has arrived, and what an export shares with one. */

import type { ProducerStamp } from '../../adapters/destination/client/records/stamp-batch.ts'
import type { Producer } from '../../kafka/client/transaction-requests.ts'
import { type BatchHeader, isControl } from '../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { type ReadBatch, scanBatches } from '../../kafka/protocol/batches/batch-scan.ts'
import { type RawRecord, rawRecordsIn } from '../../kafka/protocol/batches/raw-records.ts'
import { verifyBatch } from '../../kafka/protocol/batches/verify-batch.ts'
import { type HostCluster, transientError } from '../host-cluster/host-cluster.ts'
import { type ExportFile, producedIdOf } from './export-file.ts'
import { nameOf, type Place } from './fenced-producer.ts'

const FETCH_BYTES = 1024 * 1024

export async function offsetOf({ kafka }: HostCluster, place: Place, spec: 'earliest' | 'latest'): Promise<number> {
  const offsets = await kafka.listOffsets(place.topic, [place.partition], { spec, isolation: 'read_uncommitted' })
  const offset = offsets.get(place.partition)
  if (offset === undefined) throw transientError(`the cluster returned no offset for ${nameOf(place)}`)
  return offset
}

const isOf = (header: BatchHeader, { producerId, producerEpoch }: Producer): boolean =>
  header.producerId === producerId && header.producerEpoch === producerEpoch

/**
 * The batches from `from` up to the marker of `fence`, after which no earlier run can write. Without a fence, they end
 * at the present end of the log. A caller that has just read that offset passes it as `end`.
 */
export async function* batchesUpTo(
  cluster: HostCluster,
  place: Place,
  { from, end, fence }: { readonly from: number; readonly end?: number; readonly fence: Producer | undefined },
): AsyncGenerator<ReadBatch> {
  const to = end ?? (await offsetOf(cluster, place, 'latest'))
  const read = async (offset: number): Promise<Buffer> =>
    (await cluster.kafka.readBatches(place.topic, place.partition, { offset, maxBytes: FETCH_BYTES })).records
  for await (const { buffer, header } of scanBatches({ from, to, read, emptyRead: 'no-more-batches' })) {
    verifyBatch(buffer, header)
    yield { buffer, header }
    if (fence && isControl(header) && isOf(header, fence)) return
  }
  if (fence) throw transientError(`${nameOf(place)} does not show the marker of this run`)
}

/** A batch that was about to be sent. */
export interface SentBatch extends Place {
  readonly topicId: string
  readonly stamp: ProducerStamp
  /** The end of the log before the batch was sent. */
  readonly searchFrom: number
}

/** A batch is absent only if the log still has every batch since the attempt. */
export async function searchBatch(
  cluster: HostCluster,
  sent: SentBatch,
  fence: Producer | undefined,
): Promise<'written' | 'absent' | 'uncertain'> {
  const { topicId } = await cluster.kafka.describeTopic(sent.topic)
  const start = await offsetOf(cluster, sent, 'earliest')
  const end = await offsetOf(cluster, sent, 'latest')
  // The topic was replaced or truncated.
  if (topicId !== sent.topicId || end < sent.searchFrom) return 'uncertain'
  if (end === sent.searchFrom) return 'absent'
  let [next, isWhole] = [sent.searchFrom, true]
  for await (const { header } of batchesUpTo(cluster, sent, { from: Math.max(start, next), fence })) {
    if (!isControl(header) && isOf(header, sent.stamp) && header.baseSequence === sent.stamp.sequence) return 'written'
    isWhole &&= header.baseOffset <= next
    next = header.lastOffset + 1
  }
  return isWhole && (fence !== undefined || next >= end) ? 'absent' : 'uncertain'
}

const isSame = (a: RawRecord, b: RawRecord): boolean =>
  a.offset === b.offset && a.timestamp === b.timestamp && a.content.equals(b.content)

/**
 * True if, from the first offset of an export on, its partition has a record that the export lacks, or if that cannot be
 * ruled out. An export can begin below the cut, and then shares records with the partition.
 */
export async function hasNewerRecords(cluster: HostCluster, files: readonly ExportFile[]): Promise<boolean> {
  for (const file of files) {
    const { origin } = file
    const [from, end] = [origin.fromOffset, await offsetOf(cluster, origin, 'latest')]
    if (from > end || from < (await offsetOf(cluster, origin, 'earliest'))) return true
    if (!(await hasAll(file, batchesUpTo(cluster, origin, { from, end, fence: undefined })))) return true
  }
  return false
}

async function hasAll(file: ExportFile, batches: AsyncIterable<ReadBatch>): Promise<boolean> {
  const exported = file.records()
  try {
    for await (const { buffer, header } of batches)
      for (const record of isControl(header) ? [] : rawRecordsIn(buffer, header)) {
        if (record.offset < file.origin.fromOffset) continue
        let own = await exported.next()
        while (!own.done && own.value.offset < record.offset) own = await exported.next()
        if (own.done || !isSame(own.value, record)) return false
      }
    return true
  } finally {
    await exported.return()
  }
}

/**
 * Resolves to a test for the offsets of the export whose records were mirrored, and are committed in the partition. An
 * export has such records if its topic is compacted, or if it begins with a transaction that the failover has aborted.
 * The partition may have compacted some of them, so only a different record ends the comparison.
 */
export async function mirroredOffsets(
  cluster: HostCluster,
  place: Place,
  file: ExportFile,
  aborted?: ReadonlySet<string>,
): Promise<(offset: number) => boolean> {
  const [start, end] = [await offsetOf(cluster, place, 'earliest'), await offsetOf(cluster, place, 'latest')]
  const isRecopy = file.origin.topicId !== undefined
  const mayBeAborted = (transaction: string | undefined): boolean =>
    transaction !== undefined && (isRecopy || aborted?.has(transaction) === true)
  const uncommitted = new Set<number>()
  let common = 0
  let there: FetchedRecords | undefined
  for await (const exported of file.committed()) {
    const { offset, transaction } = exported
    if (offset >= end) break
    if (offset >= start && (!there || offset >= there.endOffset)) {
      there = await fetchRecords(cluster, place, offset)
      if (!there) break
    }
    const record = there?.byOffset.get(offset)
    if (record && !isSame(record, exported)) break
    if (record) common = offset + 1
    // Compaction removes aborted records, so a record that is gone may be one that the failover has aborted.
    if (record ? record.isHidden : mayBeAborted(transaction)) uncommitted.add(offset)
  }
  return offset => offset < common && !uncommitted.has(offset)
}

/**
 * Resolves to a test for the outgoing records that the journal does not list, although the partition has them or gets
 * them from the `earlier` records of this run. A journal stays at its cluster, but the produced records are mirrored
 * back, or are stranded and exported again.
 */
export async function producedElsewhere(
  cluster: HostCluster,
  { file, ...place }: Place & { readonly file: ExportFile },
  earlier: AsyncIterable<RawRecord>,
): Promise<(record: RawRecord) => boolean> {
  const { origin } = file
  const isOwn = origin.clusterId && origin.clusterId === (await cluster.kafka.pool.metadata([], {})).clusterId
  if (!isOwn && !(await hasProduced(file))) return () => false
  const [start, end] = [await offsetOf(cluster, place, 'earliest'), await offsetOf(cluster, place, 'latest')]
  const isContinued = place.topic === origin.topic && origin.fromOffset <= end
  const from = isContinued ? Math.max(start, origin.fromOffset) : start
  const found = new Set<string | undefined>()
  for await (const { buffer, header } of batchesUpTo(cluster, place, { from, end, fence: undefined }))
    for (const { content } of isControl(header) ? [] : rawRecordsIn(buffer, header))
      found.add(producedIdOf(content, origin))
  for await (const { content } of earlier) found.add(producedIdOf(content, origin))
  found.delete(undefined)
  return ({ content }) => found.has(producedIdOf(content, origin))
}

async function hasProduced(file: ExportFile): Promise<boolean> {
  for await (const { content } of file.committed()) if (producedIdOf(content, file.origin)) return true
  return false
}

interface FetchedRecords {
  /** Markers and aborted records are hidden. */
  readonly byOffset: ReadonlyMap<number, RawRecord & { readonly isHidden: boolean }>
  readonly endOffset: number
}

/** Undefined at the last stable offset. */
async function fetchRecords({ kafka }: HostCluster, place: Place, offset: number): Promise<FetchedRecords | undefined> {
  // Compressed batches grow when they are decoded.
  const range = { offset, maxBytes: FETCH_BYTES / 16, isolation: 'read_committed' } as const
  const { records: bytes, abortedBatches } = await kafka.readBatches(place.topic, place.partition, range)
  const byOffset = new Map<number, RawRecord & { readonly isHidden: boolean }>()
  let endOffset = offset
  for (const header of batchesIn(bytes)) {
    verifyBatch(bytes, header)
    const isHidden = isControl(header) || abortedBatches?.has(header.baseOffset) === true
    for (const record of rawRecordsIn(bytes, header)) byOffset.set(record.offset, { ...record, isHidden })
    endOffset = header.lastOffset + 1
  }
  return endOffset > offset ? { byOffset, endOffset } : undefined
}
