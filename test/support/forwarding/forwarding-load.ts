/**
 * Java, librdkafka, franz-go and KafkaJS producers with every `acks` and codec, which are never restarted. Each client
 * is a process that gets a `LoadPlan` as JSON. For each record it appends `name topic number outcome` to its ledger,
 * where the outcome is the acknowledged offset or `failed: reason`.
 */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type RunningProcess, startProcess } from '../child-process.ts'
import type { ClientPlace, ClientSecurity, Codec } from '../clients/client-record.ts'
import { javaProperties, kafkaJsOptions, librdkafkaProperties } from '../clients/client-security.ts'
import { python } from '../clients/confluent.ts'
import { franzGoProgram } from '../clients/franz-go.ts'
import { eventually } from '../eventually.ts'
import { quickJvm } from '../kafka/class-archive.ts'
import { kafkaJars } from '../kafka/jars.ts'
import type { Opened } from '../opened.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import {
  firstOutOfSequence,
  firstReordered,
  missingRecords,
  type NumberedRecord,
  type ProducerSpec,
} from './ledger-check.ts'

export const PARTITIONS = 3

export interface LoadPlan {
  readonly bootstrap: string
  readonly ledger: string
  readonly topics: readonly string[]
  /** Each producer sends this many records to each topic, once per period. */
  readonly burst: number
  readonly periodMs: number
  /** Values are padded with spaces, because some clients send a batch uncompressed if that is smaller. */
  readonly valueBytes: number
  /** The credentials and other settings, in the client's own form. */
  readonly properties: object
  readonly producers: readonly ProducerSpec[]
}

interface Client {
  readonly codecs: readonly Codec[]
  readonly properties: (auth: ClientSecurity | undefined) => object
  readonly command: () => Promise<[command: string, ...args: string[]]>
}

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
const ACKS = ['all', '1', '0'] as const
const JVM = ['-Xmx256m', ...quickJvm, '-Dorg.slf4j.simpleLogger.defaultLogLevel=error']
const fileHere = (name: string): string => join(import.meta.dirname, name)

const CLIENTS = {
  java: {
    codecs: CODECS,
    properties: javaProperties,
    command: async () => ['java', ...JVM, '-cp', join(await kafkaJars('4.3.1'), '*'), fileHere('ForwardingLoad.java')],
  },
  librdkafka: {
    codecs: CODECS,
    properties: librdkafkaProperties,
    command: async () => [await python(), fileHere('forwarding_load.py')],
  },
  'franz-go': {
    codecs: CODECS,
    properties: auth => ({ user: auth?.user, password: auth?.password }),
    command: async () => [await franzGoProgram('producer')],
  },
  kafkajs: {
    codecs: ['none', 'gzip'],
    properties: kafkaJsOptions,
    command: async () => [process.execPath, fileHere('kafkajs-load.ts')],
  },
} satisfies Record<string, Client>

export type ClientName = keyof typeof CLIENTS

export interface LoadOptions extends ClientPlace {
  readonly topics: readonly string[]
  /** Reads all partitions of a topic at the destination. */
  readonly read: (topic: string) => Promise<readonly (readonly NumberedRecord[])[]>
  readonly clients?: readonly ClientName[]
  /** Default: 500. */
  readonly periodMs?: number
  /** Further properties, in the form of the chosen clients. */
  readonly properties?: Readonly<Record<string, string>>
}

interface Running {
  readonly plan: LoadPlan
  readonly child: RunningProcess
}

type Acknowledged = ReadonlyMap<ProducerSpec, readonly NumberedRecord[]>

/** An idempotent producer for each codec, and a plain one for each `acks`, whose codec varies with the client. */
function specsOf(client: ClientName): ProducerSpec[] {
  const { codecs }: Client = CLIENTS[client]
  const shift = Object.keys(CLIENTS).indexOf(client)
  const idempotent = codecs.map(codec => ({ acks: 'all' as const, idempotent: true, codec }))
  const plain = ACKS.map((acks, index) => ({
    acks,
    idempotent: false,
    codec: codecs[(index + 2 * shift) % codecs.length] as Codec,
  }))
  return [...idempotent, ...plain].map((spec, index) => ({
    ...spec,
    name: `${client}-${spec.idempotent ? 'idempotent' : spec.acks}-${spec.codec}`,
    partition: (index + shift) % PARTITIONS,
  }))
}

const lastNumber = (records: readonly NumberedRecord[], { name }: ProducerSpec): number =>
  records.reduce((last, record) => (record.name === name ? Math.max(last, record.number) : last), -1)

/** The records of a topic, by partition. */
export async function readNumbered(side: TopicSide, topic: string): Promise<NumberedRecord[][]> {
  return Object.values(await side.consume(topic, { content: true })).map(({ records }) =>
    records.map(row => ({ offset: row[0], name: String(row[6]), number: Number(row[7]) })),
  )
}

export class ForwardingLoad {
  readonly #options: LoadOptions
  readonly #running: readonly Running[]
  /** The records with acks=1 that a fault was allowed to lose, as `topic name number`. */
  readonly #lost = new Set<string>()
  #brokerMayHaveLed = false
  /** The records that the write fence has rejected, as of the last check. */
  rejectedRecords = 0

  private constructor(options: LoadOptions, running: readonly Running[]) {
    this.#options = options
    this.#running = running
  }

  static async start(opened: Opened, options: LoadOptions): Promise<ForwardingLoad> {
    const { bootstrap, auth, topics, clients = Object.keys(CLIENTS) as ClientName[] } = options
    const folder = await mkdtemp(join(tmpdir(), 'lockstep-forwarding-'))
    await opened.add(Promise.resolve({ close: () => rm(folder, { recursive: true }) }))
    const running: Running[] = []
    for (const name of clients) {
      const client: Client = CLIENTS[name]
      const pace = { burst: 2, periodMs: options.periodMs ?? 500, valueBytes: 100 }
      const ledger = join(folder, name)
      const plan = {
        bootstrap,
        ledger,
        topics,
        ...pace,
        properties: { ...client.properties(auth), ...options.properties },
        producers: specsOf(name),
      }
      await writeFile(ledger, '')
      const [command, ...args] = await client.command()
      const child = await startProcess(command, [...args, JSON.stringify(plan)])
      await opened.add(Promise.resolve({ close: child.kill }))
      running.push({ plan, child })
      // A JVM that starts beside the other clients gets so little CPU time that its first records can take minutes.
      if (name === 'java' && clients.length > 1)
        await eventually(async () => {
          const lines = await readFile(ledger, 'utf8')
          for (const { name: producer } of plan.producers) ok(lines.includes(`${producer} `), child.output())
        })
    }
    return new ForwardingLoad(options, running)
  }

  /**
   * Waits until every producer has stored another record in every topic. Then asserts that none has seen an error,
   * that each acknowledged record is at its offset, and that the idempotent ones are stored once and in order.
   * `mayLoseAcksOne` is for faults in which Kafka itself loses such records, and covers those since the last check.
   * `brokerMayHaveLed` allows the error of the write fence from now on, because a Kafka broker cannot forward. A
   * rejected record leaves a gap, and a batch that Java splits can be stored twice, but the order must still hold.
   */
  async check({ mayLoseAcksOne = false, brokerMayHaveLed = false } = {}): Promise<void> {
    this.#brokerMayHaveLed ||= brokerMayHaveLed
    for (const topic of this.#options.topics) {
      const { acknowledged, partitions } = await this.#afterProgress(topic)
      for (const [spec, records] of acknowledged) {
        const partition = partitions[spec.partition] ?? []
        const idOf = ({ number }: NumberedRecord) => `${topic} ${spec.name} ${number}`
        const missing = missingRecords(spec, records, partition)
        if (mayLoseAcksOne && spec.acks === '1') for (const record of missing) this.#lost.add(idOf(record))
        deepEqual(missing.filter(record => !this.#lost.has(idOf(record))).slice(0, 10), [], `lost in ${topic}`)
        const firstWrong = this.#brokerMayHaveLed ? firstReordered : firstOutOfSequence
        equal(firstWrong(spec, partition), undefined, `out of sequence in ${topic}`)
      }
    }
  }

  /** For compacted topics: every producer stores another record in every topic, and none has seen an error. */
  async progress(): Promise<void> {
    for (const topic of this.#options.topics) await this.#afterProgress(topic)
  }

  /** The partitions have a later record of each producer than any that is in `acknowledged`. */
  async #afterProgress(topic: string) {
    const acknowledged = await this.#acknowledged(topic)
    const advanced = async () => {
      const partitions = await this.#options.read(topic)
      const stuck = [...acknowledged]
        .filter(([spec, records]) => lastNumber(partitions[spec.partition] ?? [], spec) <= lastNumber(records, spec))
        .map(([{ name }]) => name)
      deepEqual(
        stuck,
        [],
        `stuck in ${topic}: ${stuck}\n${this.#running.map(({ child }) => child.output().slice(-1500))}`,
      )
      return partitions
    }
    // A producer's error explains more than its lack of progress.
    const partitions = await eventually(advanced, { intervalMs: 1000 }).finally(() => this.#acknowledged(topic))
    return { acknowledged, partitions }
  }

  /** Throws if a producer has reported an error, or its process has ended. */
  async #acknowledged(topic: string): Promise<Acknowledged> {
    const acknowledged = new Map<ProducerSpec, NumberedRecord[]>()
    this.rejectedRecords = 0
    for (const { plan, child } of this.#running) {
      ok(child.alive(), `the producers of ${plan.ledger} have ended:\n${child.output().slice(-3000)}`)
      const all = (await readFile(plan.ledger, 'utf8')).split('\n').slice(0, -1)
      const lines = this.#brokerMayHaveLed ? all.filter(line => !line.includes('RecordTooLargeException')) : all
      this.rejectedRecords += all.length - lines.length
      deepEqual(lines.filter(line => line.includes(' failed: ')).slice(0, 10), [])
      const fields = lines.map(line => line.split(' ')).filter(([, of]) => of === topic)
      const records = fields.map(([name = '', , number, offset]) => ({
        name,
        number: Number(number),
        offset: Number(offset),
      }))
      const byName = Map.groupBy(records, ({ name }) => name)
      for (const spec of plan.producers) acknowledged.set(spec, byName.get(spec.name) ?? [])
    }
    return acknowledged
  }
}
