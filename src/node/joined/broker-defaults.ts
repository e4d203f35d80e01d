/** Keeps a joined node's defaults equal to those of the Kafka brokers, and passes DescribeConfigs on to them. */

import { isActiveBroker, javaBrokers } from '../../broker/metadata/lockstep-nodes.ts'
import { type BrokerImage, ConfigResourceType, type MetadataImage } from '../../broker/metadata/metadata-image.ts'
import { topicConfigs } from '../../broker/metadata/topic-configs.ts'
import type { BrokerConfigs, ConfigDefaults } from '../../broker/server/joined/joined-cluster.ts'
import { type Clock, sleep } from '../../core/async/clock.ts'
import { within } from '../../core/async/time-limit.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { Connection } from '../../kafka/client/shared-requests.ts'
import {
  DescribeConfigsApi,
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
} from '../../kafka/protocol/messages/32-describe-configs.ts'
import type { VersionRange } from '../../kafka/protocol/schema/version-range.ts'
import { type BrokerFile, CANNOT_DESCRIBE, isLogLayout, readBrokerFile, withBrokerFile } from './broker-file.ts'

type BrokerApis = ReadonlyMap<number, VersionRange>

export interface BrokerDefaultsOptions {
  /** The node's own properties file. */
  readonly own: ReadonlyMap<string, string>
  readonly image: () => MetadataImage
  /** Connections of their own, so that requests of clients do not delay those of links. */
  readonly connections: { to(brokerId: number): Promise<Connection & { readonly brokerApis?: BrokerApis }> }
  /** Called before a broker's file is read, also after that broker's restart. The read fails if this rejects. */
  readonly inspect?: (broker: { readonly connection: Connection; readonly brokerId: number }) => Promise<void>
  readonly clock: Clock
  readonly logger: Logger
}

const POLL_MS = 1000
const REQUEST_MS = 2000
/** A missing permission may be granted at any time. */
const PARTIAL_READ_MS = 60_000

export class BrokerDefaults implements BrokerConfigs {
  readonly #options: BrokerDefaultsOptions
  readonly #applied: Map<string, string>
  readonly #closing = new AbortController()
  #read:
    | { readonly of: BrokerFile; readonly file: Map<string, string>; readonly epoch: number; readonly atMs: number }
    | undefined
  #problem: string | undefined
  /** The broker whose last request failed. It is tried last. */
  #failedId: number | undefined
  #apis: BrokerApis | undefined

  constructor(options: BrokerDefaultsOptions) {
    this.#options = options
    // Until the brokers' retention is known, the node's own must not delete from a partition that it happens to lead.
    this.#applied = new Map([...options.own, ['log.retention.ms', '-1'], ['log.retention.bytes', '-1']])
  }

  /** The properties that the node applies. The map changes in place when a broker restarts with another file. */
  get properties(): ReadonlyMap<string, string> {
    return this.#applied
  }

  get apis(): BrokerApis | undefined {
    return this.#apis
  }

  /** Resolves after the first attempt. A node must start, and fail over, also while no broker responds. */
  async start(): Promise<void> {
    await this.#refresh()
    void this.#poll()
  }

  close(): void {
    this.#closing.abort()
  }

  defaults(resourceType: number): ConfigDefaults {
    const read = this.#read
    const isKnown = read && (read.of.effective !== undefined || resourceType === ConfigResourceType.TOPIC)
    if (isKnown) return { brokerId: read.of.brokerId, file: read.file }
    const problem = read ? CANNOT_DESCRIBE : (this.#problem ?? 'no Kafka broker has responded yet')
    return { unknown: `The defaults of the Kafka brokers are unknown: ${problem}` }
  }

  async describe(request: DescribeConfigsRequest): Promise<DescribeConfigsResponse['results']> {
    const [broker] = this.#brokers()
    if (!broker) return []
    const described = this.#request(broker.id, connection => connection.send(DescribeConfigsApi, request))
    return await described.then(
      ({ response }) => response.results,
      () => [],
    )
  }

  async #poll(): Promise<void> {
    const { signal } = this.#closing
    for (;;) {
      await sleep(this.#options.clock, POLL_MS, signal)
      if (signal.aborted) return
      await this.#refresh()
    }
  }

  /** A file changes only with a restart, which gives the broker a new epoch. */
  async #refresh(): Promise<void> {
    const { own, inspect, clock, logger } = this.#options
    const read = this.#read
    const isDue = !read || (!read.of.effective && clock.monotonicMs() - read.atMs >= PARTIAL_READ_MS)
    for (const { id, epoch } of this.#brokers().filter(({ epoch }) => isDue || epoch > read.epoch)) {
      try {
        const of = await this.#request(id, async connection => {
          await inspect?.({ connection, brokerId: id })
          return await readBrokerFile(connection, id)
        })
        this.#read = { of, file: withBrokerFile(own, of), epoch, atMs: clock.monotonicMs() }
        this.#apply(this.#read.file)
        return
      } catch (error) {
        const problem = `broker ${id}: ${messageOf(error)}`
        if (!this.#closing.signal.aborted && !read && this.#problem === undefined)
          logger.warn('could not read the defaults of the Kafka brokers yet', { problem })
        this.#problem = problem
      }
    }
  }

  #apply(file: ReadonlyMap<string, string>): void {
    const layout = [...this.#options.own].filter(([name]) => isLogLayout(name))
    this.#applied.clear()
    for (const [name, value] of file) this.#applied.set(name, value)
    // The brokers' log.roll.ms would outrank the node's log.roll.hours.
    for (const { synonyms } of topicConfigs.values())
      if (synonyms.some(({ name }) => layout.some(([own]) => own === name)))
        for (const { name } of synonyms) this.#applied.delete(name)
    for (const [name, value] of layout) this.#applied.set(name, value)
  }

  /** The broker that started last comes first, because it has the newest file. */
  #brokers(): BrokerImage[] {
    const hasFailed = ({ id }: BrokerImage): number => Number(id === this.#failedId)
    return javaBrokers(this.#options.image())
      .filter(isActiveBroker)
      .sort((a, b) => hasFailed(a) - hasFailed(b) || b.epoch - a.epoch)
  }

  async #request<T>(brokerId: number, send: (connection: Connection) => Promise<T>): Promise<T> {
    const { connections, clock } = this.#options
    const sent = connections.to(brokerId).then(connection => {
      this.#apis = connection.brokerApis
      return send(connection)
    })
    return await within(sent, clock, REQUEST_MS).catch(error => {
      this.#failedId = brokerId
      throw error
    })
  }
}
