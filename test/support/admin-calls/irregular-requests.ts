// Requests that deviate from the protocol's encoding, to compare what Kafka and a node accept.
import { ZERO_UUID } from '../../../src/core/uuid.ts'
import { frameOf } from '../../../src/kafka/network/fakes/raw-client.ts'
import { apiOf } from '../../../src/kafka/protocol/api-registry.ts'
import type { ApiVersionsResponse } from '../../../src/kafka/protocol/messages/18-api-versions.ts'
import type { Fields } from '../../../src/kafka/protocol/schema/field.ts'
import { structOf } from '../../../src/kafka/protocol/schema/message-shape.ts'
import { requestFrame } from '../raw-request.ts'

const frame = (hex: string): Buffer => frameOf(Buffer.from(hex.replaceAll(' ', ''), 'hex'))
/** Request headers, with a null client id. */
const METADATA_V1 = '0003 0001 00000007 ffff'
const METADATA_V12 = '0003 000c 00000007 ffff 00'
/** Up to the tagged fields of a Fetch v12 request for no partitions. Tag 0 is the nullable cluster id. */
const FETCH_V12 = '0001 000c 00000007 ffff 00 ffffffff 00000000 00000000 00000400 00 00000000 ffffffff 01 01 01'

export const acceptedRequests: Readonly<Record<string, Buffer>> = {
  "librdkafka's request for all topics": frame(`${METADATA_V12} 00000000 01 00 00`),
  'a client id of length -2': frame('0003 0001 00000007 fffe 00000000'),
  'a client id that is not UTF-8': frame('0003 0001 00000007 0002 c328 00000000'),
  'an array of length -2': frame(`${METADATA_V1} fffffffe`),
  'a compact array of length -2': frame(`${METADATA_V12} ffffffff0f 00 00 00`),
  'a padded varint': frame(`${METADATA_V12} 8180808000 00 00 00`),
  'a varint of 35 bits': frame(`${METADATA_V12} 8180808070 00 00 00`),
  'a boolean of 2': frame(`${METADATA_V12} 01 02 00 00`),
  'repeated and descending tags': frame(`${METADATA_V12} 01 00 00 03 0900 0900 0500`),
  'a known tag that declares too few bytes': frame(`${FETCH_V12} 01 00 00 00`),
  'a known tag that declares too many bytes': frame(`${FETCH_V12} 01 00 7f 00`),
  'a future ApiVersions version': frame('0012 0063 00000007 ffff 00'),
}

export const refusedRequests: Readonly<Record<string, Buffer>> = {
  'a truncated body': frame(`${METADATA_V12} 01 00`),
  'an array that is longer than the request': frame(`${METADATA_V1} 00001000`),
  'null for a required string': frame(`${METADATA_V1} 00000001 ffff`),
  'a varint of six bytes': frame(`${METADATA_V12} 818080808000 00 00 00`),
  'an unknown tag of negative size': frame(`${METADATA_V12} 01 00 00 01 09 ffffffff0f`),
  'an unknown API key': frame('0fff 0000 00000007 ffff'),
}

const EMPTY: Readonly<Record<string, unknown>> = {
  array: [],
  string: '',
  bool: false,
  int64: 0n,
  uuid: ZERO_UUID,
  bytes: Buffer.alloc(0),
}

function emptyValue(fields: Fields): object {
  const required = Object.entries(fields).filter(([, field]) => field.options.default === undefined)
  return Object.fromEntries(
    required.map(([name, field]) => [
      name,
      field.kind === 'struct' ? emptyValue(structOf(field).fields) : (EMPTY[field.kind] ?? 0),
    ]),
  )
}

/** An empty request followed by three surplus bytes, for every version of the given APIs. */
export function* withTrailingBytes(apis: ApiVersionsResponse['apiKeys']): Generator<[string, Buffer]> {
  for (const { apiKey, minVersion, maxVersion } of apis) {
    const api = apiOf(apiKey)
    if (!api) throw new Error(`unknown API key ${apiKey}`)
    // A Produce request with acks=0 would get no response.
    const request = { ...emptyValue(api.request.fields), acks: 1 }
    for (let version = Math.max(minVersion, api.request.versions.min); version <= maxVersion; version++) {
      const regular = requestFrame(api, request as never, { version })
      yield [`${api.name} v${version}`, frameOf(regular.subarray(4), Buffer.from([1, 0, 0]))]
    }
  }
}
