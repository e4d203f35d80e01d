/**
 * A Lockstep node of the demo as a child process: fresh data, free ports, its own properties file; started by the
 * demos.
 */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, open, readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { AdminClient } from '../../admin/admin-client.ts'
import { type Clock, sleep } from '../../core/async/clock.ts'
import { randomUuid } from '../../core/uuid.ts'
import { DemoError } from './demo-error.ts'

export interface NodePlace {
  /** For people, and the name of its folder. */
  readonly name: string
  readonly nodeId: number
  /** The demo's folder. */
  readonly folder: string
  /** The script that has the `server` command. */
  readonly entry: string
  readonly clock: Clock
  /** Gives up waiting for the start. */
  readonly signal: AbortSignal
  /** The Kafka cluster of a node in joined or client mode. */
  readonly joins?: ClusterToJoin
}

/** A cluster of Apache Kafka. */
export interface ClusterToJoin {
  readonly clusterId: string
  /** Added to those of the node's file. */
  readonly properties: Readonly<Record<string, string>>
}

const READY_TIMEOUT_MS = 120_000
const READY_POLL_MS = 50
const PROBE_TIMEOUT_MS = 2000
/** Creating a link waits for a response from its source. */
const REQUEST_TIMEOUT_MS = 60_000
/** Another process may take a port between our look and the node's. */
const START_ATTEMPTS_MAX = 3
const LOG_TAIL_CHARS = 2000

export class NodeProcess {
  readonly name: string
  readonly clusterId: string
  /** `host:port` for Kafka clients. */
  readonly kafka: string
  /** Of the REST API. */
  readonly url: string
  readonly admin: AdminClient
  readonly pid: number
  /** Partition folders `TOPIC-N` are in it. */
  readonly dataDirectory: string
  readonly #child: ChildProcess
  readonly #logFile: string
  readonly #ended: Promise<string>
  #expectedEnd = false

  private constructor(layout: NodeLayout, child: ChildProcess) {
    this.name = layout.name
    this.clusterId = layout.clusterId
    this.kafka = `127.0.0.1:${layout.kafkaPort}`
    this.url = `http://127.0.0.1:${layout.restPort}`
    this.admin = new AdminClient({ url: this.url, cluster: layout.clusterId, timeoutMs: REQUEST_TIMEOUT_MS })
    this.pid = child.pid ?? 0
    this.dataDirectory = layout.dataDirectory
    this.#child = child
    this.#logFile = layout.logFile
    this.#ended = new Promise(resolve => {
      child.once('error', error => resolve(error.message))
      child.once('exit', (code, signal) => resolve(signal === null ? `exit code ${code}` : `signal ${signal}`))
    })
    const killWithUs = () => child.kill('SIGKILL')
    process.once('exit', killWithUs)
    void this.#ended.then(() => process.off('exit', killWithUs))
  }

  /** Starts a node and waits until it is ready. Throws DemoError with the end of its log, or the signal's reason. */
  static async start(place: NodePlace): Promise<NodeProcess> {
    for (let attempt = 1; ; attempt++) {
      const layout = await layOut(place)
      const log = await open(layout.logFile, 'w')
      const child = spawn(process.execPath, [place.entry, 'server', '--config', layout.configFile], {
        cwd: layout.folder,
        stdio: ['ignore', log.fd, log.fd],
      })
      const node = new NodeProcess(layout, child)
      await log.close()
      try {
        await node.#ready(place)
        return node
      } catch (error) {
        await node.kill()
        if (attempt === START_ATTEMPTS_MAX || !(await node.#log()).includes('EADDRINUSE')) throw error
      }
    }
  }

  /** Resolves with what ended the process, e.g. `signal SIGKILL`. */
  get ended(): Promise<string> {
    return this.#ended
  }

  /** The process was ended by the demo itself. */
  get endExpected(): boolean {
    return this.#expectedEnd
  }

  async createTopic(name: string, partitions: number): Promise<void> {
    const body = { topic_name: name, partitions_count: partitions, replication_factor: 1 }
    await this.admin.rest.post('/topics', { body })
  }

  /** kill -9, and waits for the end. */
  async kill(): Promise<void> {
    this.#expectedEnd = true
    this.#child.kill('SIGKILL')
    await this.#ended
  }

  /** A graceful end, or kill -9 after `graceMs`. */
  async stop(clock: Clock, graceMs: number): Promise<void> {
    this.#expectedEnd = true
    this.#child.kill('SIGTERM')
    const timer = clock.after(graceMs, () => this.#child.kill('SIGKILL'))
    await this.#ended
    timer.cancel()
  }

  /** The end of its log, for error messages. */
  async logTail(): Promise<string> {
    return (await this.#log()).slice(-LOG_TAIL_CHARS).trim()
  }

  #log(): Promise<string> {
    return readFile(this.#logFile, 'utf8').catch(() => '')
  }

  /** Empty if the node is ready, and undefined if it does not respond. */
  async #notReadyReasons(): Promise<readonly string[] | undefined> {
    try {
      const response = await fetch(`${this.url}/readyz`, { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) })
      const { reasons } = (await response.json()) as { reasons?: readonly string[] }
      return response.ok ? [] : (reasons ?? [`/readyz returned ${response.status}`])
    } catch {
      return undefined
    }
  }

  async #ready({ clock, signal }: NodePlace): Promise<void> {
    const deadlineMs = clock.monotonicMs() + READY_TIMEOUT_MS
    let end: string | undefined
    void this.#ended.then(reason => {
      end = reason
    })
    let reasons: readonly string[] = ['the REST API is not responding']
    for (;;) {
      signal.throwIfAborted()
      if (end !== undefined)
        throw new DemoError(`node ${this.name} exited during startup (${end}):\n${await this.logTail()}`)
      reasons = (await this.#notReadyReasons()) ?? reasons
      if (reasons.length === 0) return
      if (clock.monotonicMs() > deadlineMs)
        throw new DemoError(
          `node ${this.name} is not ready after ${READY_TIMEOUT_MS / 1000} s: ` +
            `${reasons.join('; ')}\n${await this.logTail()}`,
        )
      await sleep(clock, READY_POLL_MS, signal)
    }
  }
}

interface NodeLayout {
  readonly name: string
  readonly clusterId: string
  readonly kafkaPort: number
  readonly restPort: number
  readonly folder: string
  readonly configFile: string
  readonly logFile: string
  readonly dataDirectory: string
}

async function layOut({ name, nodeId, folder, joins }: NodePlace): Promise<NodeLayout> {
  const own = join(folder, name)
  await mkdir(own, { recursive: true })
  const [kafkaPort = 0, restPort = 0] = await freePorts(2)
  const layout = {
    name,
    clusterId: joins?.clusterId ?? randomUuid(),
    kafkaPort,
    restPort,
    folder: own,
    configFile: join(own, 'server.properties'),
    logFile: join(own, 'node.log'),
    dataDirectory: join(own, 'data'),
  }
  const ofBroker = {
    'node.id': String(nodeId),
    'cluster.id': layout.clusterId,
    listeners: `PLAINTEXT://127.0.0.1:${kafkaPort}`,
    'log.dirs': layout.dataDirectory,
  }
  const isClient = joins !== undefined && 'destination.bootstrap.servers' in joins.properties
  const properties = {
    ...(isClient ? {} : ofBroker),
    'rest.listeners': `http://127.0.0.1:${restPort}`,
    ...joins?.properties,
  }
  const lines = Object.entries(properties).map(([key, value]) => `${key}=${escapeValue(value)}\n`)
  await writeFile(layout.configFile, lines.join(''))
  return layout
}

/** A backslash is an escape in properties files. */
const escapeValue = (value: string) => value.replaceAll('\\', '\\\\')

/** Ports of 127.0.0.1 that were free a moment ago. */
async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer())
  try {
    return await Promise.all(
      servers.map(async server => {
        server.listen(0, '127.0.0.1')
        await once(server, 'listening')
        const address = server.address()
        return address === null || typeof address === 'string' ? 0 : address.port
      }),
    )
  } finally {
    await Promise.all(servers.map(server => new Promise(resolve => server.close(resolve))))
  }
}
