/** Measures the longest wait of an idempotent Java producer that runs through a cutover. */
import { equal, ok } from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { QUIET_PERIOD_MS } from '../../src/link/operations/cutover/cutover-link.ts'
import type { CutoverData } from '../../src/rest/schemas/cutover.ts'
import type { MirrorDataList } from '../../src/rest/schemas/mirrors.ts'
import { startProcess } from '../../test/support/child-process.ts'
import type { CutoverDestination } from '../../test/support/cutover/cutover-fixture.ts'
import { eventually } from '../../test/support/eventually.ts'
import { kafkaJars } from '../../test/support/kafka/jars.ts'
import { jvmArguments, KAFKA_VERSION } from '../broker/kafka-tools.ts'

const PERIOD_MS = 250
/** The producer is observed for this many rounds before and after the cutover. */
const ROUNDS = 20

/** Each round writes to every topic, so its wait is that of the slowest topic. `usualMs` is the median before. */
export async function producerPause(
  { node: { rest }, bootstrap }: CutoverDestination,
  topics: readonly string[],
): Promise<{ usualMs: number; longestMs: number }> {
  const classPath = join(await kafkaJars(KAFKA_VERSION), '*')
  const java = ['-Xmx256m', ...jvmArguments, '-cp', classPath, join(import.meta.dirname, 'PacedProducer.java')]
  const producer = await startProcess('java', [...java, bootstrap, String(PERIOD_MS), ...topics])
  const waits = (): number[] => {
    ok(producer.alive(), `the producer has failed:\n${producer.output().slice(-3000)}`)
    return [...producer.output().matchAll(/^waited (\d+)\n/gm)].map(([, ms]) => Number(ms))
  }
  const moreRounds = async (): Promise<void> => {
    const count = waits().length + ROUNDS
    while (waits().length < count) await delay(PERIOD_MS)
  }
  const assertAllMoved = async (): Promise<void> => {
    const { data } = (await rest.call('GET', '/links/old/mirrors')) as MirrorDataList
    ok(data.every(({ produce_traffic: traffic }) => (traffic?.direct_quiet_ms ?? 0) >= QUIET_PERIOD_MS))
  }
  try {
    await moreRounds()
    await eventually(assertAllMoved, { intervalMs: 1000 })
    await moreRounds()
    const before = waits()
    const path = '/links/old/cutover'
    let cutover = (await rest.call('POST', path, { block_writes: true, source_allows_everyone: true })) as CutoverData
    while (cutover.state !== 'COMPLETED') {
      equal(cutover.rollback_reason, null)
      await delay(PERIOD_MS)
      cutover = (await rest.call('GET', path)) as CutoverData
    }
    await moreRounds()
    const usualMs = before.slice(-ROUNDS).sort((a, b) => a - b)[ROUNDS / 2] ?? Number.NaN
    return { usualMs, longestMs: Math.max(...waits().slice(before.length)) }
  } finally {
    await producer.kill()
  }
}
