/** A Java application that keeps producing and consuming while a runbook runs. It authenticates as `app`. */
import { deepStrictEqual, ok } from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { eventually } from '../eventually.ts'
import type { JavaDriver } from '../java/driver.ts'

const SEND_INTERVAL_MS = 200
const WAIT = { timeoutMs: 45_000, intervalMs: 200 }

type Row = readonly [partition: string, offset: number, key: null, value: string]

export class Application {
  readonly topics: readonly string[]
  readonly group: string
  /** The next offset of each `TOPIC-PARTITION`, as committed by the last `assertWorks`. */
  committed: ReadonlyMap<string, number> = new Map()
  /** The error that ended the producer. Like most applications, it does not retry one. */
  producerError: string | undefined
  readonly #driver: JavaDriver
  readonly #security: Readonly<Record<string, string>>
  readonly #positions = new Map<string, number>()
  readonly #processed = new Set<string>()
  readonly #repeated: string[] = []
  #acknowledged: string[] = []
  /** The values below `committed`, which no restart may deliver again. */
  #settled: ReadonlySet<string> = new Set()
  #settledAtStart: ReadonlySet<string> = new Set()
  #sent = 0
  #producing: Promise<void> | undefined
  #isProducing = false
  #isConsuming = false

  constructor(name: string, driver: JavaDriver, security: Readonly<Record<string, string>>) {
    this.topics = [`${name}-orders`, `${name}-payments`]
    this.group = `${name}-billing`
    this.#driver = driver
    this.#security = security
  }

  /** Starts new clients, as a restart does. */
  async start(bootstrap: string): Promise<void> {
    await this.startConsumer(bootstrap)
    await this.startProducer(bootstrap)
  }

  async startConsumer(bootstrap: string): Promise<void> {
    const consuming = { 'group.id': this.group, 'enable.auto.commit': 'true', 'auto.commit.interval.ms': '200' }
    const polling = { 'fetch.max.wait.ms': '200', 'heartbeat.interval.ms': '1000' }
    await this.#consumer('open', { bootstrap, properties: { ...this.#security, ...consuming, ...polling } })
    await this.#consumer('subscribe', { topics: this.topics })
    this.#settledAtStart = this.#settled
    this.#isConsuming = true
  }

  async startProducer(bootstrap: string): Promise<void> {
    await this.#producer('open', { bootstrap, properties: this.#security })
    this.producerError = undefined
    this.#isProducing = true
    this.#producing = this.#produce()
  }

  /** New records are acknowledged, every acknowledged record is processed, and no committed one was repeated. */
  async assertWorks(): Promise<void> {
    await this.awaitWrites()
    await this.awaitProcessed()
    await this.#consumer('pollable', { on: false })
    await this.#take()
    await this.#consumer('commit')
    await this.#consumer('pollable', { on: true })
    deepStrictEqual(this.#repeated, [], `${this.group} processed committed records again`)
    this.#settled = new Set(this.#processed)
    this.committed = new Map(this.#positions)
  }

  async awaitWrites(): Promise<void> {
    const wanted = this.#acknowledged.length + 3 * this.topics.length
    await eventually(() => ok(this.producerError ?? this.#acknowledged.length >= wanted, 'no write completes'), WAIT)
    deepStrictEqual(this.producerError, undefined, `the producer of ${this.topics} failed: ${this.producerError}`)
  }

  async awaitProcessed(): Promise<void> {
    const wanted = [...this.#acknowledged]
    const failure = await eventually(async () => {
      const { failure } = await this.#consumer<{ failure?: object }>('state')
      await this.#take()
      const missing = wanted.filter(value => !this.#processed.has(value))
      ok(failure ?? missing.length === 0, `${this.group} has not processed ${missing}`)
      return failure
    }, WAIT)
    deepStrictEqual(failure, undefined, `${this.group} failed: ${JSON.stringify(failure)}`)
  }

  /** A failover may lose the records that were acknowledged after the last `assertWorks`. */
  acceptLoss(): void {
    this.#acknowledged = this.#acknowledged.filter(value => this.#settled.has(value))
  }

  /** A rollback leaves behind the offsets that were committed since the last start. */
  acceptRepeats(): void {
    this.#settled = this.#settledAtStart
  }

  async stopProducer(): Promise<void> {
    if (!this.#isProducing) return
    this.#isProducing = false
    await this.#producer('close')
    await this.#producing
  }

  /** The consumer has `seconds` to commit and to leave its group. */
  async stopConsumer(seconds = 10): Promise<void> {
    if (!this.#isConsuming) return
    this.#isConsuming = false
    await this.#consumer('pollable', { on: false })
    await this.#take()
    await this.#consumer('close', { seconds })
  }

  async close(seconds?: number): Promise<void> {
    await this.stopProducer()
    await this.stopConsumer(seconds)
  }

  async #produce(): Promise<void> {
    while (this.#isProducing && this.producerError === undefined) {
      const partition = this.#sent++ % 2
      for (const topic of this.topics) await this.#send(topic, partition)
      await delay(SEND_INTERVAL_MS)
    }
  }

  async #send(topic: string, partition: number): Promise<void> {
    const value = `${topic}:${this.#sent}`
    const request = this.#producer<{ error?: string }[]>('send', { topic, partition, records: [{ value }] })
    const [result] = await request.catch((error: unknown) => [{ error: String(error) }])
    if (result?.error === undefined) this.#acknowledged.push(value)
    else if (this.#isProducing) this.producerError ??= result.error
  }

  async #take(): Promise<void> {
    for (const [partition, offset, , value] of await this.#consumer<Row[]>('take')) {
      if (this.#settled.has(value)) this.#repeated.push(value)
      this.#processed.add(value)
      this.#positions.set(partition, offset + 1)
    }
  }

  #producer<Result>(op: string, args: object = {}): Promise<Result> {
    return this.#driver.call('producer', { id: this.group, op, ...args })
  }

  #consumer<Result>(op: string, args: object = {}): Promise<Result> {
    return this.#driver.call('consumer', { id: this.group, op, ...args })
  }
}
