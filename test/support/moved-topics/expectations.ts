/**
 * Every way in which a client may read a moved topic differently from its source. The suite `conformance/moved-topics`
 * permits nothing else, and a check compares the manual and the reports' sentence with these rows.
 */

import type { Isolation, TopicsReader } from '../clients/client-record.ts'
import { CONFLUENT_VERSION, readTopicsInPython } from '../clients/confluent.ts'
import { goReader } from '../clients/go-readers.ts'
import { javaReader } from '../clients/java.ts'
import { kafkaPythonReader } from '../clients/kafka-python.ts'
import { readTopicsWithKafkaJs } from '../clients/kafkajs.ts'
import type { JavaDriver } from '../java/driver.ts'
import { type KafkaVersion, NEWEST_KAFKA } from '../kafka/jars.ts'
import type { Tool } from '../requirements.ts'

export const MODES = ['standalone', 'joined', 'client'] as const
export type Mode = (typeof MODES)[number]

/** `gaps`: one at each offset without a committed record. `reset`: one after the last mirrored record. */
export type AddedMarkers = 'none' | 'gaps' | 'reset'

export interface TopicKind {
  readonly name: 'plain' | 'compacted' | 'transactional' | 'forwarded' | 'colliding'
  readonly description: string
  /** A mode that lacks this kind of topic has no entry. */
  readonly markers: Readonly<Partial<Record<Mode, AddedMarkers>>>
}

export const TOPIC_KINDS: readonly TopicKind[] = [
  { name: 'plain', description: 'Plain', markers: { standalone: 'none', joined: 'none', client: 'none' } },
  { name: 'compacted', description: 'Compacted', markers: { standalone: 'none', joined: 'none', client: 'gaps' } },
  {
    name: 'transactional',
    description: 'Transactional',
    markers: { standalone: 'none', joined: 'none', client: 'gaps' },
  },
  {
    name: 'forwarded',
    description: 'Written through produce forwarding',
    markers: { standalone: 'none', joined: 'none' },
  },
  {
    name: 'colliding',
    description: 'Written with a producer id that the destination has assigned too',
    markers: { standalone: 'none', joined: 'reset', client: 'none' },
  },
]

export interface Client {
  readonly name: string
  readonly version: string
  readonly tool: Tool
  /** The client hands a control batch to the application, at any cluster. */
  readonly deliversMarkers: boolean
  readonly isolations: readonly Isolation[]
  readonly reader: (driver: JavaDriver) => TopicsReader
}

export const JAVA_CLIENT_VERSION: KafkaVersion = NEWEST_KAFKA

const readWithJava =
  (driver: JavaDriver): TopicsReader =>
  async request => {
    const read = async (topic: string) => [topic, await javaReader(driver).read(request, topic, request.isolation)]
    return Object.fromEntries(await Promise.all(Object.keys(request.lastOffsets).map(read)))
  }

const readWithLibrdkafka: TopicsReader = request =>
  readTopicsInPython(request, Object.keys(request.lastOffsets), request.isolation)

const usual = { deliversMarkers: false, isolations: ['read_uncommitted', 'read_committed'] } as const

const kafkaPython = (version: string): Client => ({
  ...usual,
  name: 'kafka-python',
  version,
  tool: 'python',
  reader: () => kafkaPythonReader(version),
})

export const CLIENTS: readonly Client[] = [
  { ...usual, name: 'Java', version: JAVA_CLIENT_VERSION, tool: 'java', reader: readWithJava },
  {
    ...usual,
    name: 'librdkafka (confluent-kafka for Python)',
    version: CONFLUENT_VERSION,
    tool: 'python',
    reader: () => readWithLibrdkafka,
  },
  { ...usual, name: 'franz-go', version: '1.22.6', tool: 'go', reader: () => goReader('franz-go') },
  { ...usual, name: 'Sarama', version: '1.63.0', tool: 'go', reader: () => goReader('sarama') },
  { ...usual, name: 'KafkaJS', version: '2.2.4', tool: 'java', reader: () => readTopicsWithKafkaJs },
  kafkaPython('3.0.13'),
  { ...kafkaPython('2.0.2'), deliversMarkers: true, isolations: ['read_uncommitted'] },
  {
    ...usual,
    name: 'segmentio/kafka-go',
    version: '0.4.51',
    tool: 'go',
    deliversMarkers: true,
    reader: () => goReader('kafka-go'),
  },
]
