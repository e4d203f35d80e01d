/** Compares the mirrors, groups and ACLs of the endurance run with the source, through Kafka's Java clients. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { assertCompactedCopy, COMPACTED } from '../chaos/client-load.ts'
import { assertHoldsExactly, readCommitted } from '../client-mode/committed-records.ts'
import { eventually } from '../eventually.ts'
import type { Consumed, TopicSide } from '../scenarios/topic-side.ts'
import { GROUPS, LEDGER, type Load } from './load.ts'
import { PATIENT, type Site } from './site.ts'

const recordsOf = (read: Consumed) => Object.values(read).map(({ records }) => records)

/** Both logs must start at the same record. Returns the number of committed records. */
export async function assertSameRecords({ mode, here, there }: Site, topic: string): Promise<number> {
  const committed = await readCommitted(there, topic)
  if (mode === 'client') await assertHoldsExactly(here, topic, committed)
  else {
    deepStrictEqual(recordsOf(await readCommitted(here, topic)), recordsOf(committed))
    deepStrictEqual(recordsOf(await here.consume(topic)), recordsOf(await there.consume(topic)))
  }
  return recordsOf(committed).flat().length
}

/** An offset that has expired at the source remains at the destination for a while. */
export async function assertSameOffsets({ here, there }: Site, group: string): Promise<void> {
  const offsetsAt = async (side: TopicSide) => {
    const found = await side.call<Record<string, unknown>>('admin-groups', { op: 'offsets', group })
    const rows = Object.entries(found)
    ok(rows.length > 0 && rows.every(([, row]) => Array.isArray(row)), `${group}: ${JSON.stringify(found)}`)
    return new Map(rows.map(([partition, row]) => [partition, (row as number[])[0]]))
  }
  const [synced, committed] = [await offsetsAt(here), await offsetsAt(there)]
  for (const [partition, offset] of committed) strictEqual(synced.get(partition), offset, `${group} in ${partition}`)
}

/** Needs a load that has just stopped. Returns the number of records that it compared outside the compacted topic. */
export async function compareEverything(site: Site, load: Load): Promise<number> {
  const { here, there } = site
  // The groups expire soon.
  for (const group of GROUPS) await eventually(() => assertSameOffsets(site, group), PATIENT)
  for (const topic of load.wideTopics) await there.alterConfigs(topic, { 'retention.ms': '-1' })
  await eventually(() => assertCompactedCopy(here, there), PATIENT)
  let compared = await eventually(() => assertSameRecords(site, LEDGER), PATIENT)
  for (const topic of load.wideTopics) compared += await eventually(() => assertSameTail(site, topic), PATIENT)
  return compared
}

/** In client mode, a mirror's log start offset may stay at a marker, below records that the source has deleted. */
async function assertSameTail(site: Site, topic: string): Promise<number> {
  if (site.mode === 'joined') return assertSameRecords(site, topic)
  const committed = await readCommitted(site.there, topic)
  const tails = Object.entries(await site.here.consume(topic)).map(([partition, { records }]) =>
    records.filter(([offset]) => offset >= (committed[partition]?.start ?? 0)),
  )
  deepStrictEqual(tails, recordsOf(committed))
  return tails.flat().length
}

/** A run in which nothing was deleted or compacted proves nothing about either. */
export async function assertTrimmed({ here }: Site, load: Load): Promise<void> {
  for (const topic of load.wideTopics) {
    const { partitions } = await here.describe(topic)
    const untrimmed = partitions.filter(({ logStart }) => logStart === 0).map(({ partition }) => partition)
    ok(untrimmed.length === 0, `retention has deleted nothing from the partitions ${untrimmed} of the mirror ${topic}`)
  }
  for (const { end, records } of Object.values(await here.consume(COMPACTED)))
    ok(records.length < end / 2, `a partition of the compacted mirror has ${records.length} of ${end} records`)
}
