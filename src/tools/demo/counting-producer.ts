/** An idempotent producer that writes consecutive numbers to every partition, and can check that they are there. */
import { type Clock, sleep } from '../../core/async/clock.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { recordsIn } from '../../kafka/protocol/batches/records-of.ts'
import { fetchLog } from './compare-logs.ts'
import { DemoError } from './demo-error.ts'
import type { TopicClient } from './topic-client.ts'

const PERIOD_MS = 20

export class CountingProducer {
  /** The longest wait for an acknowledgement. */
  longestWaitMs = 0
  /** The key of its records. */
  readonly #name: string
  readonly #clock: Clock
  #next = 0

  constructor(name: string, clock: Clock) {
    this.#name = name
    this.#clock = clock
  }

  /** Writes until the abort, and then waits for the last acknowledgement. It never retries, so any error rejects. */
  async run(client: Pick<TopicClient, 'partitions' | 'append' | 'initProducerId'>, signal: AbortSignal): Promise<void> {
    const producer = await client.initProducerId()
    for (let baseSequence = 0; !signal.aborted; baseSequence++) {
      const value = Buffer.from(String(this.#next))
      const records = [{ timestamp: BigInt(this.#clock.nowMs()), key: Buffer.from(this.#name), value }]
      const batches = buildBatch({ ...producer, baseSequence, records })
      const sentMs = this.#clock.monotonicMs()
      await client.append(Array.from({ length: client.partitions }, (_, partition) => ({ partition, batches })))
      this.longestWaitMs = Math.max(this.longestWaitMs, this.#clock.monotonicMs() - sentMs)
      this.#next++
      await sleep(this.#clock, PERIOD_MS, signal)
    }
  }

  /** Resolves to the number of records. Rejects unless each partition has every acknowledged one once, in order. */
  async verify(client: Pick<TopicClient, 'topic' | 'partitions' | 'read'>): Promise<number> {
    for (let partition = 0; partition < client.partitions; partition++) {
      const numbers = await this.#numbersIn(client, partition)
      const wrong = numbers.findIndex((number, index) => number !== index)
      const subject = `${client.topic}-${partition} has`
      if (wrong !== -1) throw new DemoError(`${subject} record ${numbers[wrong]} of ${this.#name} in place of ${wrong}`)
      if (numbers.length !== this.#next)
        throw new DemoError(
          `${subject} ${numbers.length} records of ${this.#name}, and ${this.#next} were acknowledged`,
        )
    }
    return this.#next * client.partitions
  }

  async #numbersIn(client: Pick<TopicClient, 'read' | 'topic'>, partition: number): Promise<number[]> {
    const numbers: number[] = []
    for await (const { buffer, header } of fetchLog(client, partition))
      for (const { key, value } of recordsIn(buffer, header))
        if (String(key) === this.#name) numbers.push(Number(String(value)))
    return numbers
  }
}
