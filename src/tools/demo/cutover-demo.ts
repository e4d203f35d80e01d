/** `lockstep demo --cutover`: two producers move one at a time, and then run through a cutover without a restart. */
import { sleep } from '../../core/async/clock.ts'
import { grouped } from '../../core/counted.ts'
import { durationText } from '../../core/duration-text.ts'
import { trafficText } from '../../rest/text/traffic-text.ts'
import { CountingProducer } from './counting-producer.ts'
import { DemoError } from './demo-error.ts'
import { type DemoStage, unexpectedEnd } from './demo-stage.ts'
import { caughtUp, interrupted } from './mirror-steps.ts'
import type { NodeProcess } from './node-process.ts'
import { TopicClient } from './topic-client.ts'

const TOPIC = 'orders'
const LINK = 'west'
const PARTITIONS = 4
const QUIET_PERIOD_MS = 3000
const AFTER_CUTOVER_MS = 1000
const POLL_MS = 250
const WAIT_MS_MAX = 60_000

/** Resolves to the line with the results. Rejects if a producer gets an error, or a record is not in its place. */
export async function playCutover(stage: DemoStage): Promise<string> {
  const [west, east] = await Promise.all([stage.startNode('west', 1), stage.startNode('east', 2)])
  stage.io.err(`west (${west.kafka}) and east (${east.kafka}) are ready, data in ${stage.folder}\n`)
  const play = new CutoverPlay(stage, west, east).play()
  return Promise.race([play, unexpectedEnd(west), unexpectedEnd(east), interrupted(stage.signal)])
}

class CutoverPlay {
  readonly #stage: DemoStage
  readonly #west: NodeProcess
  readonly #east: NodeProcess
  readonly #producerFailure = Promise.withResolvers<never>()

  constructor(stage: DemoStage, west: NodeProcess, east: NodeProcess) {
    this.#stage = stage
    this.#west = west
    this.#east = east
  }

  play(): Promise<string> {
    return Promise.race([this.#migrate(), this.#producerFailure.promise])
  }

  async #migrate(): Promise<string> {
    const { clock, signal, io } = this.#stage
    const { admin } = this.#east
    await this.#mirror()
    const [checkout, billing] = [new CountingProducer('checkout', clock), new CountingProducer('billing', clock)]
    const stopCheckout = this.#start(checkout, this.#east)
    const stopBillingAtWest = this.#start(billing, this.#west)
    io.err('checkout writes to the mirror at east, which forwards to west; billing still writes to west\n')
    await this.#showTraffic(0)

    await stopBillingAtWest()
    const stopBilling = this.#start(billing, this.#east)
    io.err('billing has moved to east\n')
    await this.#showTraffic(QUIET_PERIOD_MS)

    io.err('cutting over while both producers write\n')
    await admin.waitForCutover(await admin.startCutover(LINK, { quietPeriodMs: QUIET_PERIOD_MS }), { signal })
    await this.#west.kill()
    io.err('the cutover has completed, and west is killed; the producers continue\n')
    await sleep(clock, AFTER_CUTOVER_MS, signal)
    await Promise.all([stopCheckout(), stopBilling()])

    const records = await this.#withClient(
      this.#east,
      async client => (await checkout.verify(client)) + (await billing.verify(client)),
    )
    const pauseMs = Math.max(checkout.longestWaitMs, billing.longestWaitMs)
    return (
      `${grouped(records)} records, no producer error, longest pause ${durationText(pauseMs)}: ` +
      'east has every record once and in order'
    )
  }

  async #mirror(): Promise<void> {
    const { kafka, clusterId } = this.#west
    const configs = { 'bootstrap.servers': kafka, 'mirror.produce.forwarding.enable': 'true' }
    await this.#west.createTopic(TOPIC, PARTITIONS)
    await this.#east.admin.createLink(LINK, { configs, sourceClusterId: clusterId })
    await this.#east.admin.createMirror(LINK, TOPIC)
    await caughtUp(this.#stage, { node: this.#east, link: LINK, topic: TOPIC }, Array(PARTITIONS).fill(0))
  }

  /** Returns how to stop the producer. */
  #start(producer: CountingProducer, node: NodeProcess): () => Promise<void> {
    const stop = new AbortController()
    const signal = AbortSignal.any([stop.signal, this.#stage.signal])
    const running = this.#withClient(node, client => producer.run(client, signal))
    running.catch(this.#producerFailure.reject)
    return () => {
      stop.abort()
      return running
    }
  }

  /** Prints the traffic once it is known, and no record has reached west directly for `quietMs`. */
  async #showTraffic(quietMs: number): Promise<void> {
    const { clock, signal, io } = this.#stage
    for (const deadlineMs = clock.monotonicMs() + WAIT_MS_MAX; clock.monotonicMs() < deadlineMs;) {
      signal.throwIfAborted()
      const { produce_traffic: traffic } = await this.#east.admin.describeMirror(LINK, TOPIC)
      if (traffic?.forwarded_records_per_second && (traffic.direct_quiet_ms ?? -1) >= quietMs)
        return io.err(`  ${trafficText(traffic)}\n`)
      await sleep(clock, POLL_MS, signal)
    }
    throw new DemoError(`east has not reported the expected traffic within ${WAIT_MS_MAX / 1000} s`)
  }

  async #withClient<T>(node: NodeProcess, work: (client: TopicClient) => Promise<T>): Promise<T> {
    const client = await TopicClient.connect(node.kafka, TOPIC, this.#stage.clock)
    return await work(client).finally(() => client.close())
  }
}
