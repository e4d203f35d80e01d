/** This node's copy of the state topic. It keeps the store's records, and passes the others to the link engine. */

import { Batcher } from '../../../../core/async/batcher.ts'
import { keptCopy } from '../../../../core/kept-copy.ts'
import { LATEST } from '../../../../kafka/client/partition-requests.ts'
import type { StateRecord } from '../../../../link/ports/index.ts'
import { CommittedReader } from '../../internal-topics/committed-reader.ts'
import { WriteOffsets } from '../../internal-topics/write-offsets.ts'
import { ReplayedTopic } from '../../replayed-topic.ts'
import type { Environment } from './environment.ts'
import { Listeners } from './listeners.ts'
import type { RemoteTopic } from './remote-topic.ts'
import { SignedState, type SignedStateOptions } from './signed-state.ts'
import { isStoreRecord, storeKeyOf } from './store-records.ts'

/** How long this node waits to replay up to an offset that is known to exist. */
const BEHIND_MS = 8000
const READ_COMMITTED = 1

type OnRecords = (records: readonly StateRecord[]) => void

export class StateReplica {
  readonly stored = new Map<string, Buffer>()
  /** Counts the changes of `stored`. */
  storeVersion = 0
  /** Notified after `stored` has changed. */
  readonly storeChanges = new Listeners()
  /** Called for every batch, after it has taken effect. */
  onReplayed: ((records: readonly StateRecord[], offset: number) => void) | undefined
  /** Called after a batch, while records of another client wait for their repair. */
  onForeign: (() => void) | undefined
  readonly signed: SignedState
  readonly #environment: Environment
  readonly #topic: RemoteTopic
  readonly #replayed: ReplayedTopic
  readonly #reader: CommittedReader
  readonly #written = new WriteOffsets()
  readonly #catchUps = new Batcher<undefined, undefined>(calls => this.#replayToEnd().then(() => calls))
  #engineOffset = -1
  /** The engine's batches from before it subscribed. */
  #backlog: (readonly StateRecord[])[] = []
  #toEngine: OnRecords = records => this.#backlog.push(records)

  constructor(environment: Environment, topic: RemoteTopic, signing: SignedStateOptions) {
    const replayed = new ReplayedTopic(topic.name)
    this.signed = new SignedState(signing, (records, offset) => this.#apply(records, offset))
    replayed.onRecords = (records, offset) => {
      this.signed.take(records, offset)
      if (this.signed.foreignKeys > 0) this.onForeign?.()
    }
    this.#environment = environment
    this.#topic = topic
    this.#replayed = replayed
    this.#reader = new CommittedReader({
      ...environment,
      topic,
      isolation: 'read_committed',
      connections: { open: brokerId => environment.client.pool.connectTo(brokerId) },
      position: () => replayed.offset,
      onBatches: bytes => replayed.deliver(bytes),
      onGone: logStartOffset => replayed.skipTo(logStartOffset),
    })
  }

  /** The next offset to replay. */
  get position(): number {
    return this.#replayed.offset
  }

  /** The offset of the engine's last batch, or -1. */
  get engineOffset(): number {
    return this.#engineOffset
  }

  get readError(): string | undefined {
    return this.#reader.transientError
  }

  /** The offset of the last batch with the record's key, or -1. It can be too high for a key without a value. */
  writtenAt(record: StateRecord): number {
    return this.#written.of(record)
  }

  /** Resolves when everything that was committed is replayed. */
  async load(): Promise<void> {
    this.#reader.start()
    await this.catchUp()
    this.signed.endLoad()
  }

  /**
   * Resolves when everything that was committed at the time of the call is replayed. The topic has one writer at a
   * time, so nothing is committed behind an open transaction. Concurrent calls share one wait.
   */
  catchUp(): Promise<void> {
    return this.#catchUps.call(undefined)
  }

  async #replayToEnd(): Promise<void> {
    const topic = this.#topic
    const { brokers } = this.#environment.client
    const lookup = { topic: topic.name, partition: 0, timestamp: LATEST, isolationLevel: READ_COMMITTED }
    const end = await topic.retrying(() => brokers.listOffset(topic.leader, lookup))
    // A long replay may take any time, as long as it advances.
    for (let before = this.position; this.position < end; before = this.position)
      await this.reached(end).catch(error => {
        if (this.position === before) throw error
      })
  }

  async reached(position: number): Promise<void> {
    try {
      await this.#replayed.reached(position, { clock: this.#environment.clock, timeoutMs: BEHIND_MS })
    } catch (cause) {
      if (this.readError === undefined) throw cause
      throw new Error(`${this.#topic.name} cannot be read: ${this.readError}`, { cause })
    }
  }

  /** Delivers all of the engine's batches. If `onRecords` throws, the next call continues with that batch. */
  subscribe(onRecords: OnRecords): void {
    let delivered = 0
    try {
      for (const records of this.#backlog) {
        onRecords(records)
        delivered++
      }
    } finally {
      this.#backlog = this.#backlog.slice(delivered)
    }
    this.#toEngine = onRecords
  }

  unsubscribe(): void {
    this.#toEngine = () => {}
  }

  close(): Promise<void> {
    return this.#reader.stop()
  }

  #apply(records: readonly StateRecord[], offset: number): void {
    const ofEngine = records.filter(record => !isStoreRecord(record))
    if (ofEngine.length > 0) {
      this.#engineOffset = offset
      this.#toEngine(ofEngine)
    }
    for (const record of records) {
      this.#written.add(record, offset)
      if (!isStoreRecord(record)) continue
      const key = storeKeyOf(record)
      this.storeVersion++
      if (record.value === null) this.stored.delete(key)
      else this.stored.set(key, keptCopy(record.value))
    }
    if (ofEngine.length < records.length) this.storeChanges.notify()
    this.onReplayed?.(records, offset)
  }
}
