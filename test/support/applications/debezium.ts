/** A table that changes all the time, and Debezium on a Connect worker, which captures it exactly once. */
import { setTimeout as delay } from 'node:timers/promises'
import type { ClientPlace } from '../clients/client-record.ts'
import { type ConnectWorker, startConnectWorker } from '../scenarios/connect-worker.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import { mavenJars } from './maven-jars.ts'
import { type Postgres, startPostgres } from './postgres.ts'

const CHANGES_TOPIC = 'shop.public.orders'
const INITIAL_ROWS = 20

const CONNECTOR = {
  'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
  'plugin.name': 'pgoutput',
  'database.hostname': '127.0.0.1',
  'database.user': 'postgres',
  'database.dbname': 'postgres',
  'topic.prefix': 'shop',
  'exactly.once.support': 'required',
  'topic.creation.default.partitions': '1',
  'topic.creation.default.replication.factor': '-1',
  'key.converter': 'org.apache.kafka.connect.json.JsonConverter',
  'key.converter.schemas.enable': 'false',
  'value.converter': 'org.apache.kafka.connect.json.JsonConverter',
  'value.converter.schemas.enable': 'false',
}

export class Debezium {
  /** The events of the snapshot and of every committed change, in the form of `readChanges`. */
  readonly expected: string[] = Array.from({ length: INITIAL_ROWS }, (_, index) => `r ${index + 1} 0`)
  readonly #postgres: Postgres
  readonly #plugins: string
  #worker: ConnectWorker | undefined
  #lastId = INITIAL_ROWS
  #changing: Promise<void> | undefined
  #isChanging = false

  private constructor(postgres: Postgres, plugins: string) {
    this.#postgres = postgres
    this.#plugins = plugins
  }

  static async open(): Promise<Debezium> {
    const plugins = await mavenJars('debezium')
    const postgres = await startPostgres()
    await postgres.sql(`create table orders (id int primary key, quantity int);
      insert into orders select generate_series(1, ${INITIAL_ROWS}), 0`)
    return new Debezium(postgres, plugins)
  }

  get output(): string {
    return this.#worker?.output() ?? ''
  }

  /** Kills the worker, and starts one against this cluster. */
  async startWorker(place: ClientPlace): Promise<void> {
    await this.#worker?.close()
    this.#worker = await startConnectWorker(place, { 'plugin.path': this.#plugins })
  }

  /** Connect stores the connector in a topic, so it is created once. */
  async createConnector(): Promise<void> {
    await this.#worker?.create('shop', { ...CONNECTOR, 'database.port': String(this.#postgres.port) })
  }

  /** Commits an insert, an update and a delete a few times a second, until `stopChanges`. */
  startChanges(): void {
    this.#isChanging = true
    this.#changing = this.#change()
    // `stopChanges` reports the error.
    this.#changing.catch(() => {})
  }

  async stopChanges(): Promise<void> {
    this.#isChanging = false
    await this.#changing
  }

  async close(): Promise<void> {
    await this.stopChanges().catch(() => {})
    await this.#worker?.close()
    await this.#postgres.close()
  }

  async #change(): Promise<void> {
    while (this.#isChanging) {
      const id = ++this.#lastId
      const oldest = id - INITIAL_ROWS
      await this.#postgres.sql(`insert into orders values (${id}, 0);
        update orders set quantity = ${id} where id = ${id - 1};
        delete from orders where id = ${oldest}`)
      this.expected.push(`c ${id} 0`, `u ${id - 1} ${id}`, `d ${oldest}`, `tombstone ${oldest}`)
      await delay(300)
    }
  }
}

/** The committed change events, as `OPERATION ID QUANTITY`. */
export async function readChanges(side: TopicSide): Promise<string[]> {
  const read = await side.consume(CHANGES_TOPIC, { isolation: 'read_committed', content: true })
  return (read[0]?.records ?? []).map(row => {
    const { id } = JSON.parse(String(row[6])) as { id: number }
    const event = JSON.parse(String(row[7])) as { op: string; after: { quantity: number } | null } | null
    return [event?.op ?? 'tombstone', id, ...(event?.after ? [event.after.quantity] : [])].join(' ')
  })
}
