/** Runs `RunningCount.java` on a Flink MiniCluster, one process for each run, and keeps its last savepoint. */
import { doesNotMatch, ok, strictEqual } from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type RunningProcess, runTool, startProcess } from '../child-process.ts'
import type { ClientPlace } from '../clients/client-record.ts'
import { javaProperties } from '../clients/client-security.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-port.ts'
import { quickJvm } from '../kafka/class-archive.ts'
import { mavenJars } from './maven-jars.ts'

export interface FlinkRun {
  readonly sinkUid: string
  /** The option that `flink run --allowNonRestoredState` sets. */
  readonly ignoreUnclaimedState?: boolean
}

interface OperationResult {
  readonly status: { readonly id: string }
  readonly operation: { readonly location?: string }
}

const OPTIONS = {
  // The test triggers the checkpoints, so that it knows which records a savepoint's transactions hold.
  'execution.checkpointing.interval': '1000d',
  'restart-strategy.type': 'none',
  'rest.address': '127.0.0.1',
  'rest.bind-address': '127.0.0.1',
  'jobmanager.bind-host': '127.0.0.1',
  'taskmanager.bind-host': '127.0.0.1',
}

export class FlinkJob {
  readonly #folder: string
  readonly #classPath: string
  #process: RunningProcess | undefined
  #origin = ''
  #savepoint: string | undefined

  private constructor(folder: string, classPath: string) {
    this.#folder = folder
    this.#classPath = classPath
  }

  static async compile(): Promise<FlinkJob> {
    const jars = join(await mavenJars('flink'), 'flink/*')
    const folder = await mkdtemp(join(tmpdir(), 'lockstep-flink-'))
    const source = join(import.meta.dirname, 'RunningCount.java')
    const { status, stderr } = await runTool('javac', ['-proc:none', '-cp', jars, '-d', folder, source])
    strictEqual(status, 0, stderr)
    return new FlinkJob(folder, `${folder}:${jars}`)
  }

  get output(): string {
    return this.#process?.output() ?? ''
  }

  /** Starts from the last savepoint, if there is one. */
  async start({ bootstrap, auth }: ClientPlace, { sinkUid, ignoreUnclaimedState = false }: FlinkRun): Promise<void> {
    await this.#process?.kill()
    const [port] = await freePorts(1)
    this.#origin = `http://127.0.0.1:${port}`
    const kafka = Object.entries({ 'bootstrap.servers': bootstrap, ...javaProperties(auth) })
    const options = Object.entries({
      ...OPTIONS,
      uid: sinkUid,
      'rest.bind-port': port,
      'execution.state-recovery.ignore-unclaimed-state': ignoreUnclaimedState,
      ...(this.#savepoint && { 'execution.state-recovery.path': this.#savepoint }),
    })
    const properties = ['-Dorg.slf4j.simpleLogger.defaultLogLevel=error', `-Djava.io.tmpdir=${this.#folder}`]
    this.#process = await startProcess('java', [
      ...['-Xmx512m', ...quickJvm, ...properties, '-cp', this.#classPath, 'RunningCount'],
      ...options.map(([name, value]) => `${name}=${value}`),
      ...kafka.map(([name, value]) => `kafka.${name}=${value}`),
    ])
  }

  /** The sink commits its transactions shortly afterwards. */
  async checkpoint(): Promise<void> {
    await this.#operate('checkpoints', 'checkpoints', {})
  }

  /** Sends the requests of `flink stop --savepointPath`, and waits until the job has finished. */
  async stopWithSavepoint(): Promise<void> {
    const { location } = await this.#operate('stop', 'savepoints', { targetDirectory: this.#folder, drain: false })
    ok(location)
    this.#savepoint = location
    await this.ended()
  }

  /** Waits until the process has ended by itself, and returns its output. */
  async ended(): Promise<string> {
    await eventually(() => ok(!this.#process?.alive(), 'the Flink job still runs'))
    return this.output
  }

  async close(): Promise<void> {
    await this.#process?.kill()
    await rm(this.#folder, { recursive: true, force: true })
  }

  /** Starts an asynchronous operation and fetches its result, without which the MiniCluster would not shut down. */
  async #operate(action: string, results: string, body: object): Promise<OperationResult['operation']> {
    const { jobs } = await this.#call<{ jobs: { id: string }[] }>('/jobs')
    const job = `/jobs/${jobs[0]?.id}`
    const { 'request-id': id } = await this.#call<{ 'request-id': string }>(`${job}/${action}`, body)
    const fetchResult = async (): Promise<OperationResult> => {
      const result = await this.#call<OperationResult>(`${job}/${results}/${id}`)
      strictEqual(result.status.id, 'COMPLETED')
      return result
    }
    const { operation } = await eventually(fetchResult, { intervalMs: 200 })
    doesNotMatch(JSON.stringify(operation), /"failure-?cause"/i)
    return operation
  }

  async #call<Result>(path: string, body?: object): Promise<Result> {
    const response = await fetch(`${this.#origin}${path}`, body && { method: 'POST', body: JSON.stringify(body) })
    const text = await response.text()
    ok(response.ok, text)
    return JSON.parse(text)
  }
}
