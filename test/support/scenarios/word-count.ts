/** Runs the exactly-once word count of `test/support/java/streams` and reads its output. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type RunningProcess, startProcess } from '../child-process.ts'
import { streamsClassPath } from '../java/driver.ts'
import type { TopicSide } from './topic-side.ts'

export async function startWordCount(
  bootstrap: string,
  properties: Readonly<Record<string, string>> = {},
): Promise<RunningProcess & { close: () => Promise<void> }> {
  const state = await mkdtemp(join(tmpdir(), 'lockstep-streams-'))
  const quick = ['-Xmx256m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
  const logging = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error'
  const classPath = ['-cp', await streamsClassPath('4.3.1')]
  const further = Object.entries(properties).map(([name, value]) => `${name}=${value}`)
  const main = ['lockstep.streams.WordCount', bootstrap, 'word-count', state, ...further]
  const child = await startProcess('java', [...quick, logging, ...classPath, ...main])
  const close = async () => {
    await child.kill()
    await rm(state, { recursive: true, force: true })
  }
  return { ...child, close }
}

/** The counts of each word in the order in which they were written, of committed transactions only. */
export async function committedCounts(side: TopicSide): Promise<Map<string, number[]>> {
  const counts = new Map<string, number[]>()
  const read = await side.consume('counts', { isolation: 'read_committed', content: true })
  for (const { records } of Object.values(read))
    for (const row of records) {
      const [word, count] = [String(row[6]), Number(row[7])]
      counts.set(word, [...(counts.get(word) ?? []), count])
    }
  return counts
}
