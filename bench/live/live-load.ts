/** Controls LiveLoad.java. One JVM serves all copiers, so that each meets clients that are equally warm. */
import { ok } from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { kafkaJars } from '../../test/support/kafka/jars.ts'
import type { ManyPartitionsPlan } from '../../test/support/scenarios/many-partitions.ts'
import { MIRROR_MAKER_VERSION } from '../mirror/mirror-maker.ts'

export interface Traffic {
  readonly codec: string
  readonly recordBytes: number
  /** So many consecutive records go to one partition. */
  readonly batchRecords: number
}

export const SINGLE_RECORDS: Traffic = { codec: 'none', recordBytes: 500, batchRecords: 1 }
/** A consumer of all partitions would saturate two cores. */
const CONSUMED_PARTITIONS = 20

export interface LoadReport {
  readonly sent: number
  /** Those that were sent to the consumer's partitions. */
  readonly expected: number
  readonly received: number
  /** From the producer's call to the consumer of the copy. */
  readonly p50Ms: number
  readonly p99Ms: number
}

export interface LiveLoad {
  readonly pid: number
  start(plan: ManyPartitionsPlan, of: Traffic & { source: string; copies: readonly string[] }): Promise<unknown>
  setRate(recordsPerSecond: number): Promise<unknown>
  /** One for each copy. They cover the time since the last report. */
  report(): Promise<LoadReport[]>
  stop(): Promise<unknown>
  close(): Promise<void>
}

export interface JavaLoad {
  readonly pid: number
  /** Sends one line, and resolves to the response. */
  call(...words: readonly (string | number)[]): Promise<string>
  close(): Promise<void>
}

export async function startJavaLoad(sourceFile: string, args: readonly string[] = []): Promise<JavaLoad> {
  const classPath = join(await kafkaJars(MIRROR_MAKER_VERSION), '*')
  const jvm = ['-Xms512m', '-Xmx512m', '-XX:+UseSerialGC', '-Dorg.slf4j.simpleLogger.defaultLogLevel=error']
  const child = spawn('java', [...jvm, '-cp', classPath, sourceFile, ...args], { stdio: ['pipe', 'pipe', 'inherit'] })
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const call = async (...words: readonly (string | number)[]): Promise<string> => {
    child.stdin.write(`${words.join(' ')}\n`)
    const line = await lines.next()
    ok(!line.done, 'the load has ended')
    return line.value
  }
  return { pid: child.pid ?? 0, call, close: async () => void child.kill('SIGKILL') }
}

export async function openLiveLoad(): Promise<LiveLoad> {
  const { pid, call, close } = await startJavaLoad(join(import.meta.dirname, 'LiveLoad.java'))
  return {
    pid,
    start({ prefix, topics, partitions }, { source, copies, codec, recordBytes, batchRecords }) {
      const every = Math.ceil((topics * partitions) / CONSUMED_PARTITIONS)
      return call('start', source, copies.join(), prefix, topics, partitions, codec, recordBytes, batchRecords, every)
    },
    setRate: rate => call('rate', rate),
    async report() {
      const [sent = 0, expected = 0, ...ofCopies] = (await call('report')).split(' ').map(Number)
      return Array.from({ length: ofCopies.length / 3 }, (_, copy) => {
        const [received = 0, p50Ms = 0, p99Ms = 0] = ofCopies.slice(3 * copy)
        return { sent, expected, received, p50Ms, p99Ms }
      })
    },
    stop: () => call('stop'),
    close,
  }
}
