/** A team's application, with the ledger of what Kafka has acknowledged to it and what it has processed. */
import { ok } from 'node:assert/strict'
import { eventually } from '../eventually.ts'
import type { Acl } from '../security/acls-in-force.ts'
import { allow } from '../security/secured-cluster.ts'
import { type Region, WAIT } from './region.ts'

/** `exactly-once` is a job that commits its output and its offsets in one transaction. */
export type Kind = 'plain' | 'transactional' | 'job' | 'exactly-once'

interface Report {
  readonly acknowledged: readonly (readonly [value: string, partition: number, offset: number])[]
  readonly processed: readonly string[]
  readonly error: string
}

export class Application {
  /** Also its user, its group and its transactional id. */
  readonly name: string
  readonly topic: string
  /** A job copies every record of its topic to this one. */
  readonly output: string | undefined
  /** By value, the records that the primary must have. */
  readonly acknowledged = new Map<string, { readonly partition: number; readonly offset: number }>()
  readonly processed = new Set<string>()
  /** The flaws of an exactly-once job's output that earlier failovers have left. */
  readonly knownFlaws = new Set<string>()
  readonly kind: Kind
  lastError = ''
  readonly #isTransactional: boolean
  #region: Region | undefined

  constructor(name: string, kind: Kind) {
    this.name = name
    this.kind = kind
    this.#isTransactional = kind === 'transactional' || kind === 'exactly-once'
    this.topic = `shop.${name}`
    this.output = kind === 'job' || kind === 'exactly-once' ? `shop.${name}.out` : undefined
  }

  get topics(): string[] {
    return [this.topic, this.output ?? []].flat()
  }

  get acls(): Acl[] {
    const { name } = this
    return [
      ...this.topics.flatMap(topic => allow(name, ['TOPIC', topic], 'READ', 'WRITE')),
      ...allow(name, ['GROUP', name], 'READ'),
      ...(this.#isTransactional ? allow(name, ['TRANSACTIONAL_ID', name], 'WRITE') : []),
    ]
  }

  get isRunning(): boolean {
    return this.#region !== undefined
  }

  async start(region: Region): Promise<void> {
    const { name, topic, output } = this
    await region
      .as(name)
      .call('year-application', { op: 'start', name, topic, output, transactional: this.#isTransactional })
    this.#region = region
  }

  /** Updates the ledger. */
  async collect(op: 'take' | 'stop' | 'kill' = 'take'): Promise<void> {
    if (!this.#region) return
    const report = await this.#region.admin.driver.call<Report>('year-application', { op, name: this.name })
    if (op !== 'take') this.#region = undefined
    for (const [value, partition, offset] of report.acknowledged) this.acknowledged.set(value, { partition, offset })
    for (const value of report.processed) this.processed.add(value)
    this.lastError = report.error
  }

  /** Waits until it has written and read a new record in each of the topic's partitions. */
  async awaitWork(): Promise<void> {
    await this.collect()
    const known = this.acknowledged.size
    await eventually(async () => {
      const partitions = (await this.#region?.admin.describe(this.topic))?.partitions.length
      await this.collect()
      const done = [...this.acknowledged].slice(known).filter(([value]) => this.processed.has(value))
      ok(
        new Set(done.map(([, { partition }]) => partition)).size === partitions,
        `${this.name} does not work: ${this.lastError}`,
      )
    }, WAIT)
  }
}
