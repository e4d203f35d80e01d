/** Writes and reads orders with the Avro, Protobuf and JSON Schema serializers of confluent-kafka for Python. */
import { strictEqual } from 'node:assert/strict'
import { join } from 'node:path'
import { runTool } from '../child-process.ts'
import { python } from '../clients/confluent.ts'

/** Also the names of the topics. */
export const FORMATS = ['avro', 'json', 'protobuf'] as const
export type Format = (typeof FORMATS)[number]

export interface SerializerPlace {
  readonly bootstrap: string
  readonly registry: string
  /** Of the topics' names. */
  readonly prefix?: string
}

/** A record with its schema id, or the registry's error. */
export interface Outcome {
  readonly id?: number
  readonly order?: object
  readonly errorCode?: number
}

export const serializersPython = (): Promise<string> => python(['avro', 'json', 'protobuf'])

async function run<T>(action: string, request: object): Promise<Record<Format, T>> {
  const args = [join(import.meta.dirname, 'serializers.py'), action]
  const options = { input: JSON.stringify(request), env: { ...process.env, no_proxy: '*' } }
  const { status, stdout, stderr } = await runTool(await serializersPython(), args, options)
  strictEqual(status, 0, stderr)
  return JSON.parse(stdout)
}

/** Registers this version of the schema, and writes one record to each topic. */
export const writeOrders = (place: SerializerPlace, version: number) => run<Outcome>('write', { ...place, version })

export const readOrders = (place: SerializerPlace) => run<Outcome[] | Outcome>('read', place)
