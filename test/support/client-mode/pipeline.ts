/**
 * An application to migrate: file, Connect source, `lines`, Streams word count, `counts`, Connect sink, file.
 * Each input line is the same word, so the counts are 1, 2, 3 … unless a line is lost or processed twice.
 */
import { appendFileSync } from 'node:fs'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { javaProperties } from '../clients/client-security.ts'
import { type ConnectWorker, startConnectWorker } from '../scenarios/connect-worker.ts'
import { startWordCount } from '../scenarios/word-count.ts'
import type { Acl } from '../security/acls-in-force.ts'
import { authOf } from '../security/plain-cluster.ts'
import { allow } from '../security/secured-cluster.ts'

export const PIPELINE_PERMISSIONS: readonly Acl[] = [
  ...['lines', 'counts'].flatMap(topic => allow('app', ['TOPIC', topic], 'READ', 'WRITE')),
  ...['word-count', 'connect-'].flatMap(prefix => [
    ...allow('app', ['TOPIC', prefix, 'PREFIXED'], 'ALL'),
    ...allow('app', ['GROUP', prefix, 'PREFIXED'], 'READ'),
    ...allow('app', ['TRANSACTIONAL_ID', prefix, 'PREFIXED'], 'WRITE'),
  ]),
]

type Streams = Awaited<ReturnType<typeof startWordCount>>

export class Pipeline {
  readonly #folder: string
  readonly #input: string
  readonly #output: string
  #processes: readonly [ConnectWorker, Streams] | undefined
  #lines = 0

  private constructor(folder: string) {
    this.#folder = folder
    this.#input = join(folder, 'input')
    this.#output = join(folder, 'output')
  }

  static async open(): Promise<Pipeline> {
    const pipeline = new Pipeline(await mkdtemp(join(tmpdir(), 'lockstep-pipeline-')))
    for (const file of [pipeline.#input, pipeline.#output]) await writeFile(file, '')
    return pipeline
  }

  /** The number of input lines. */
  get lines(): number {
    return this.#lines
  }

  get log(): string {
    return (this.#processes ?? []).map(({ output }) => `--- application\n${output().slice(-4000)}`).join('\n')
  }

  /** Kills the processes, and starts them against a cluster, without local state. */
  async startAt(bootstrap: string): Promise<ConnectWorker> {
    await this.#kill()
    const auth = authOf('app')
    // Streams deletes what it has read of its repartition topic, so the log start offset moves under the mirror.
    const streams = { ...javaProperties(auth), 'num.stream.threads': '1', 'repartition.purge.interval.ms': '3000' }
    this.#processes = await Promise.all([startConnectWorker({ bootstrap, auth }), startWordCount(bootstrap, streams)])
    return this.#processes[0]
  }

  /** Connect stores the connectors in a topic, so they are created once. */
  async createConnectors(worker: ConnectWorker): Promise<void> {
    await worker.create('source', { 'connector.class': 'FileStreamSource', file: this.#input, topic: 'lines' })
    await worker.create('sink', { 'connector.class': 'FileStreamSink', file: this.#output, topics: 'counts' })
  }

  feed(lines: number): void {
    appendFileSync(this.#input, 'word\n'.repeat(lines))
    this.#lines += lines
  }

  /** The counts that the sink has written. */
  async delivered(): Promise<number[]> {
    return (await readFile(this.#output, 'utf8')).split('\n').slice(0, -1).map(Number)
  }

  async close(): Promise<void> {
    await this.#kill()
    await rm(this.#folder, { recursive: true, force: true })
  }

  async #kill(): Promise<void> {
    await Promise.all(this.#processes?.map(({ close }) => close()) ?? [])
  }
}
