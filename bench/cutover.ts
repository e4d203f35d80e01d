/** The time without writers of a cutover under Java and librdkafka load, in both modes: `npm run bench -- cutover`. */
import { equal } from 'node:assert/strict'
import { loadavg } from 'node:os'
import { setTimeout as latency } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import type { CutoverData } from '../src/rest/schemas/cutover.ts'
import { repositoryRoot } from '../test/support/cache.ts'
import {
  createLink,
  MODES,
  startDestination,
  startSource,
  unblock,
  waitUntilReady,
} from '../test/support/cutover/cutover-fixture.ts'
import { startLoad } from '../test/support/cutover/cutover-load.ts'
import type { LockstepNode } from '../test/support/lockstep-process.ts'
import { Opened } from '../test/support/opened.ts'

const { values } = parseArgs({
  options: { topics: { type: 'string', default: '200' }, rtt: { type: 'string', default: '50' } },
})
const topics = Array.from({ length: Number(values.topics) }, (_, index) => `topic-${index}`)
const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`

console.log(`${topics.length} topics, ${values.rtt} ms RTT; load average ${loadavg()[0]?.toFixed(1)}`)
const opened = new Opened()
try {
  const source = await startSource(opened, topics, Number(values.rtt))
  const load = await startLoad(opened, source.bootstrap, topics)
  for (const topic of topics.slice(0, 10))
    await source.admin.setOffsets({ groupId: `group-${topic}`, topic, partitions: [{ partition: 0, offset: '0' }] })
  for (const mode of MODES) {
    const { node, bootstrap } = await startDestination(opened, mode, repositoryRoot)
    await createLink(node, source)
    await waitUntilReady(node, topics.length)
    await load.progress()
    console.log(`${mode}: ${await measure(node)}`)
    console.log(`  ${(await load.assertPresentAt(bootstrap)).length} records, none stranded`)
    await node.kill()
    await unblock(source)
  }
} finally {
  await opened.close()
}

async function measure({ rest }: LockstepNode): Promise<string> {
  const path = '/links/old/cutover'
  const spentMs = new Map<string, number>()
  let cutover = (await rest.call('POST', path, { block_writes: true, source_allows_everyone: true })) as CutoverData
  while (cutover.state !== 'COMPLETED') {
    equal(cutover.rollback_reason, null)
    const [state, startMs] = [cutover.state, performance.now()]
    await latency(100)
    cutover = (await rest.call('GET', path)) as CutoverData
    spentMs.set(state, (spentMs.get(state) ?? 0) + performance.now() - startMs)
  }
  const ms = cutover.time_without_writers_ms ?? Number.NaN
  const states = [...spentMs].map(([state, spent]) => `${state} ${seconds(spent)}`).join(', ')
  const block = `block ${cutover.write_block}, quiet period ${seconds(cutover.quiet_period_ms)}`
  return `${seconds(ms)} without writers, ${Math.round(ms / Number(values.rtt))} times the RTT\n  ${states}\n  ${block}`
}
