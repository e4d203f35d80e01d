/**
 * The promise of client mode: every committed record at its source offset, with its key, value, headers and timestamp.
 */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'
import type { Consumed, RecordRow, TopicSide } from '../scenarios/topic-side.ts'

export const readCommitted = (side: TopicSide, topic: string): Promise<Consumed> =>
  side.consume(topic, { isolation: 'read_committed' })

/** A mirror of a LogAppendTime topic has the source's timestamps, but their type is CreateTime. */
const withoutTimestampType = (row: RecordRow | undefined) => row?.toSpliced(2, 1)

/**
 * Java consumers of the mirror read `committed` and nothing else, at both isolation levels. Reports the first
 * difference.
 */
export async function assertHoldsExactly(mirror: TopicSide, topic: string, committed: Consumed): Promise<void> {
  for (const isolation of ['read_committed', 'read_uncommitted'] as const) {
    const read = await mirror.consume(topic, { isolation })
    deepStrictEqual(Object.keys(read), Object.keys(committed), `the partitions of ${topic}`)
    for (const [partition, { records }] of Object.entries(committed)) {
      const copies = read[partition]?.records ?? []
      for (let index = 0; index < Math.max(records.length, copies.length); index++) {
        const [copy, original] = [copies[index], records[index]].map(row => JSON.stringify(withoutTimestampType(row)))
        strictEqual(
          copy,
          original,
          `${topic}-${partition}, ${isolation}: the mirror has ${copy}, the source ${original}`,
        )
      }
    }
  }
}
