/** Inputs that would take far more memory or time than their size suggests. As a program, prints the refusal of one. */
import { messageOf } from '../../../src/core/errors.ts'
import { parseJaas } from '../../../src/core/jaas.ts'
import { childrenOf, decodeAsn1, encodeAsn1 } from '../../../src/kafka/network/tls/asn1.ts'
import { KEYTOOL } from '../../../src/kafka/network/tls/fakes/keytool-stores.ts'
import { openPkcs12 } from '../../../src/kafka/network/tls/pkcs12.ts'
import { loadTlsMaterial } from '../../../src/kafka/network/tls/tls-material.ts'
import { compress, decompress } from '../../../src/kafka/protocol/batches/compression/codecs.ts'
import { MetadataRequest } from '../../../src/kafka/protocol/messages/03-metadata.ts'
import { ListGroupsResponse } from '../../../src/kafka/protocol/messages/16-list-groups.ts'

const MIB = 1024 * 1024
const hex = (text: string): Buffer => Buffer.from(text, 'hex')
const repeated = (head: Buffer, unit: string, count: number): Buffer =>
  Buffer.concat([head, Buffer.alloc((count * unit.length) / 2, hex(unit))])

function storeWithManyIterations(): Buffer {
  const store = decodeAsn1(Buffer.from(KEYTOOL.trust, 'base64'))
  Object.assign(childrenOf(childrenOf(store)[2])[2] ?? {}, { value: '\x7f\xff\xff\xff' })
  return encodeAsn1(store)
}

export const oversizedInputs: Readonly<Record<string, { parse: () => unknown; refusal: RegExp }>> = {
  'a request with 16 million empty topics': {
    parse: () => MetadataRequest.decodeLenient(repeated(hex('01000000'), '0000', 16 * MIB), 1),
    refusal: /limit of 1000000 array elements/,
  },
  'a response with 16 million empty groups': {
    parse: () => ListGroupsResponse.decode(repeated(hex('000001000000'), '00000000', 16 * MIB), 0),
    refusal: /limit of 8000000 array elements/,
  },
  'an LZ4 frame of empty blocks': {
    parse: () => decompress('lz4', repeated(compress('lz4', hex('')).subarray(0, 7), '00000080', 4 * MIB), MIB),
    refusal: /limit of 65536 blocks/,
  },
  'a Snappy frame of empty blocks': {
    parse: () => decompress('snappy', repeated(compress('snappy', hex('')), '0000000100', 4 * MIB), MIB),
    refusal: /limit of 65536 blocks/,
  },
  'a zstd frame that expands to 64 MiB': {
    parse: () => decompress('zstd', compress('zstd', Buffer.alloc(64 * MIB)), MIB),
    refusal: /exceeds the size limit/,
  },
  'a JAAS text of 4 MiB': { parse: () => parseJaas('='.repeat(4 * MIB)), refusal: /longer than the limit/ },
  'a JAAS text with 250,000 options': {
    parse: () => parseJaas(`M required ${'a=b '.repeat(250_000)}`),
    refusal: /does not end with a semicolon/,
  },
  'PEM blocks that never end': {
    parse: () => {
      const text = '-----BEGIN A-----'.repeat(240_000)
      return loadTlsMaterial(name => (name === 'ssl.truststore.certificates' ? text : undefined), { key: false })
    },
    refusal: /holds no certificate/,
  },
  'a PKCS12 store with two billion iterations': {
    parse: () => openPkcs12(storeWithManyIterations(), 'secret1'),
    refusal: /limit of 1,000,000 key derivation iterations/,
  },
  'a PKCS12 store of two million empty values': {
    parse: () => openPkcs12(repeated(hex('3083400000'), '3000', 2 * MIB), ''),
    refusal: /limit of 1 MiB/,
  },
}

if (import.meta.main) {
  try {
    await oversizedInputs[process.argv[2] ?? '']?.parse()
  } catch (error) {
    process.stdout.write(messageOf(error))
  }
}
