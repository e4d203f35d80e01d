/** Compares a copy with its source as consumers would, without the product's own verification. */
import { deepStrictEqual, ok } from 'node:assert/strict'
import { isControl } from '../../src/kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../src/kafka/protocol/batches/batch-iteration.ts'
import { type RawRecord, rawRecordsIn } from '../../src/kafka/protocol/batches/raw-records.ts'
import type { ClusterClient } from '../mirror/cluster-client.ts'
import type { Site } from './site.ts'

export interface Copy {
  readonly topic: string
  readonly mirror: string
  readonly partitions?: number
  /** Records below this offset are not compared. */
  readonly fromOffset?: number
}

/** Both logs have the same end, and the same records at the same offsets. The source has no aborted records there. */
export async function assertSameRecords(site: Site, copy: Copy): Promise<void> {
  const { source, destination, brokers } = site
  const { topic, mirror, partitions = 1, fromOffset = 0 } = copy
  const ends = await source.client.endOffsets(topic, partitions)
  deepStrictEqual(await site.endOffsets(mirror, partitions), ends, `the log ends of ${mirror}`)
  const replicas = await destination.client.replicasOf(mirror)
  for (const [partition, end] of ends.entries()) {
    const leader = brokers[(replicas[partition]?.[0] ?? 0) - 1]
    ok(leader && replicas[partition]?.length === brokers.length, `every broker has ${mirror}-${partition}`)
    ok(end > fromOffset, `${topic}-${partition} has records`)
    const range = { partition, fromOffset, end }
    const copies = pagesOf(leader, mirror, range)
    let page: RawRecord[] = []
    for await (const originals of pagesOf(source.client, topic, range))
      for (const { offset, timestamp, content } of originals) {
        if (page.length === 0) page = (await copies.next()).value?.reverse() ?? []
        const copied = page.pop()
        if (copied?.offset !== offset || copied.timestamp !== timestamp || !copied.content.equals(content))
          throw new Error(`${mirror}-${partition} differs from its source at offset ${offset}`)
      }
    ok(page.length === 0 && (await copies.next()).done, `${mirror}-${partition} has records that its source lacks`)
  }
}

/** No page is empty. */
async function* pagesOf(
  client: ClusterClient,
  topic: string,
  { partition, fromOffset, end }: { partition: number; fromOffset: number; end: number },
): AsyncGenerator<RawRecord[], undefined> {
  for (let offset = fromOffset; offset < end;) {
    const [fetched] = await client.fetch(topic, [...new Array<undefined>(partition), offset])
    ok(fetched, `${topic}-${partition} has nothing at offset ${offset}`)
    const page: RawRecord[] = []
    for (const header of batchesIn(fetched.records)) {
      offset = header.lastOffset + 1
      if (isControl(header)) continue
      for (const record of rawRecordsIn(fetched.records, header)) if (record.offset >= fromOffset) page.push(record)
    }
    if (page.length > 0) yield page
  }
}
