// confluent-kafka for Python (librdkafka) as reader and writer, in a venv of its own; used by the client suite.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { runTool } from '../child-process.ts'
import {
  type ClientPlace,
  type ClientReader,
  type ClientSecurity,
  type ClientWriter,
  type Isolation,
  inOrder,
  type PlacedRecord,
  type TransactionalWriter,
} from './client-record.ts'
import { librdkafkaProperties } from './client-security.ts'
import type { Follower, Following, Seen } from './follower.ts'
import { pythonWith } from './python-environment.ts'

export const CONFLUENT_VERSION = '2.16.2'
const script = fileURLToPath(new URL('confluent_client.py', import.meta.url))

/** Path of a Python that has confluent-kafka with these extras; makes the venv the first time. */
export function python(extras: readonly string[] = []): Promise<string> {
  const requirement = `confluent-kafka${extras.length > 0 ? `[${extras}]` : ''}==${CONFLUENT_VERSION}`
  return pythonWith(['confluent-kafka', CONFLUENT_VERSION, ...extras].join('-'), requirement)
}

async function run(command: string, args: readonly string[], input = ''): Promise<string> {
  const { status, stdout, stderr } = await runTool(command, args, { input, timeoutMs: 120_000 })
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} ended with ${status}:\n${stdout}${stderr}`)
  return stdout
}

/** Reads all partitions of the topics to their ends. */
export async function readTopicsInPython(
  { bootstrap, auth }: ClientPlace,
  topics: readonly string[],
  isolation: Isolation,
): Promise<Record<string, PlacedRecord[]>> {
  const request = { bootstrap, topics, isolation, config: librdkafkaProperties(auth) }
  return JSON.parse(await run(await python(), [script, 'read'], JSON.stringify(request)))
}

export const confluentReader: ClientReader = {
  name: 'confluent-kafka',
  read: async (place, topic, isolation) => inOrder((await readTopicsInPython(place, [topic], isolation))[topic] ?? []),
}

export const confluentWriter: ClientWriter = {
  name: 'confluent-kafka',
  codecs: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  idempotent: true,
  write: async request => {
    const { deadlineMs = 60_000 } = request
    const config = { ...librdkafkaProperties(request.security), 'message.timeout.ms': deadlineMs }
    await run(await python(), [script, 'write'], JSON.stringify({ ...request, config }))
  },
}

export const confluentTransactions: TransactionalWriter = {
  name: 'confluent-kafka',
  write: async request => {
    await run(await python(), [script, 'transactions'], JSON.stringify(request))
  },
}

/** Reads as a member of a group until it has seen `count` records, commits and leaves. */
export async function readGroupInPython(reading: {
  bootstrap: string
  topic: string
  group: string
  count: number
  commitEvery?: number
  security?: ClientSecurity
}): Promise<string[]> {
  const request = { ...reading, config: librdkafkaProperties(reading.security) }
  return JSON.parse(await run(await python(), [script, 'group'], JSON.stringify(request))) as string[]
}

/** Reads on until it is closed. */
export async function followInPython(of: Following, seen: Seen): Promise<Follower> {
  const child = spawn(await python(), [script, 'follow'], { stdio: ['pipe', 'pipe', 'inherit'] })
  child.stdin.on('error', () => {})
  child.stdin.write(`${JSON.stringify(of)}\n`)
  createInterface({ input: child.stdout }).on('line', line => {
    const [topic, partition, offset, value] = JSON.parse(line) as [string, number, number, string]
    seen.add(`${topic}-${partition}`, offset, value)
  })
  const ended = once(child, 'close')
  ended.catch(() => {})
  const close = async () => {
    // It leaves its group and ends.
    child.stdin.end()
    await ended
  }
  return { ended, close }
}
