/**
 * Seeded mutations of valid input: every parser returns a value or throws its own error.
 */

import { match, ok, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import type { Random } from '../../../src/core/async/random.ts'
import { ConfigValueError } from '../../../src/core/config-rows.ts'
import { OperationalError } from '../../../src/core/errors.ts'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { JaasError, parseJaas } from '../../../src/core/jaas.ts'
import { parseProperties } from '../../../src/core/properties.ts'
import { decodeUserText } from '../../../src/core/user-file.ts'
import { parseRequestHeader, RequestRefused } from '../../../src/kafka/network/headers.ts'
import { KEYTOOL } from '../../../src/kafka/network/tls/fakes/keytool-stores.ts'
import { readJks } from '../../../src/kafka/network/tls/jks.ts'
import { KeyStoreError } from '../../../src/kafka/network/tls/key-store-error.ts'
import { pemCertificate } from '../../../src/kafka/network/tls/pem.ts'
import { decodePkcs12 } from '../../../src/kafka/network/tls/pkcs12-worker.ts'
import { loadTlsMaterial, TlsMaterialError } from '../../../src/kafka/network/tls/tls-material.ts'
import { BatchError } from '../../../src/kafka/protocol/batches/batch-error.ts'
import { compressionNames, isControl } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { buildBatch } from '../../../src/kafka/protocol/batches/build-batch.ts'
import { compress, decompress } from '../../../src/kafka/protocol/batches/compression/codecs.ts'
import { controlRecordsOf } from '../../../src/kafka/protocol/batches/control-batch.ts'
import { recordsOf } from '../../../src/kafka/protocol/batches/records-of.ts'
import { verifyBatch } from '../../../src/kafka/protocol/batches/verify-batch.ts'
import { everyMessageVersion } from '../../../src/kafka/protocol/fakes/every-message.ts'
import { randomValue } from '../../../src/kafka/protocol/fakes/random-value.ts'
import { DecodeError } from '../../../src/kafka/protocol/schema/codec-errors.ts'
import { parseAclFilters } from '../../../src/link/config/acl-filters.ts'
import { parseLinkConfigs } from '../../../src/link/config/link-configs.ts'
import { parseSettings } from '../../../src/node/settings.ts'
import { SettingsError } from '../../../src/node/settings-error.ts'
import { runTool } from '../../support/child-process.ts'
import { oversizedInputs } from '../../support/hostile/oversized-inputs.ts'
import { produceFrame } from '../../support/hostile/raw-topic.ts'

const SEED = chosenSeed()
const EXTREMES = ['00', 'ff', '7fffffff', 'ffffffff', '80000000', 'ffffffff07', '5c', '22', '0a', '5b']

/** Replaces up to three short ranges: with a random byte, an extreme length, another range, or nothing. */
function mutate(random: Random, valid: Buffer): Buffer {
  const below = (limit: number): number => Math.floor(random() * limit)
  let bytes = valid
  for (let edits = 1 + below(3); edits > 0; edits--) {
    const [at, from] = [below(bytes.length), below(bytes.length)]
    const patches = [
      Buffer.of(below(256)),
      Buffer.from(EXTREMES[below(EXTREMES.length)] ?? '', 'hex'),
      bytes.subarray(from, from + below(16)),
    ]
    const patch = patches[below(4)] ?? Buffer.alloc(0)
    const removed = random() < 0.75 ? patch.length : random() < 0.8 ? below(4) : bytes.length
    bytes = Buffer.concat([bytes.subarray(0, at), patch, bytes.subarray(at + removed)])
  }
  return bytes
}

interface Target {
  readonly valid: Buffer | string
  readonly parse: (bytes: Buffer) => unknown
  readonly refusal: new (...args: never[]) => Error
  readonly rounds?: number
}

function fuzz(name: string, ...targets: readonly Target[]): void {
  test(`${name} (seed ${SEED})`, async () => {
    const random = seededRandom(SEED)
    let refused = 0
    for (const { valid, parse, refusal, rounds = 3000 } of targets) {
      await parse(Buffer.from(valid))
      for (let round = 0; round < rounds; round++) {
        const bytes = mutate(random, Buffer.from(valid))
        try {
          await parse(bytes)
        } catch (cause) {
          if (!(cause instanceof refusal))
            throw new Error(`unexpected error for ${bytes.toString('base64')}`, { cause })
          refused++
        }
      }
    }
    ok(refused > 0)
  })
}

for (const [kind, decode] of [
  ['Request', 'decodeLenient'],
  ['Response', 'decode'],
] as const)
  fuzz(
    `every version of every ${kind.toLowerCase()}`,
    ...everyMessageVersion
      .filter(({ name }) => name.endsWith(kind))
      .map((shape, index) => ({
        valid: shape.message.encode(randomValue(seededRandom(SEED + index), shape), shape.version),
        parse: (bytes: Buffer) => shape.message[decode](bytes, shape.version),
        refusal: DecodeError,
        rounds: 60,
      })),
  )

fuzz('request headers', {
  valid: produceFrame({ name: 'a', partition: 0 }, 1).subarray(4, 48),
  parse: bytes => parseRequestHeader(bytes, new Map([[0, { min: 3, max: 11 }]])),
  refusal: RequestRefused,
})

const value = Buffer.from('a value that repeats, '.repeat(8))
const records = [1n, 2n].map(timestamp => ({ timestamp, key: null, value, headers: [{ key: 'h', value: null }] }))
const marker = buildBatch({ control: true, records: [{ timestamp: 1n, key: Buffer.alloc(4), value: Buffer.alloc(6) }] })

fuzz(
  'record batches',
  ...[marker, ...compressionNames.map(compression => buildBatch({ records, compression }))].map(valid => ({
    valid,
    refusal: BatchError,
    parse: (bytes: Buffer) => {
      for (const header of batchesIn(bytes)) {
        // The checksum comes last, or it would shield the decoders from nearly every mutation.
        if (isControl(header)) controlRecordsOf(bytes, header)
        else recordsOf(bytes, header)
        verifyBatch(bytes, header)
      }
    },
  })),
)

for (const codec of ['gzip', 'snappy', 'lz4', 'zstd'] as const)
  fuzz(`${codec} framing`, {
    valid: compress(codec, value),
    parse: bytes => ok(decompress(codec, bytes, 200).length <= 200),
    refusal: BatchError,
  })

fuzz('JKS stores', {
  valid: Buffer.from(KEYTOOL.keyJks, 'base64'),
  parse: bytes => readJks(bytes, undefined).keys.map(key => key.open('secret2')),
  refusal: KeyStoreError,
})

fuzz('PKCS12 stores', {
  valid: Buffer.from(KEYTOOL.umlauts, 'base64'),
  parse: bytes => {
    const result = decodePkcs12(bytes, 'pässwörd', false)
    if (typeof result === 'string') throw new KeyStoreError(result)
  },
  refusal: KeyStoreError,
  rounds: 300,
})

fuzz('PEM certificates', {
  valid: readJks(Buffer.from(KEYTOOL.jks, 'base64'), undefined)
    .trusted.map(der => pemCertificate(der))
    .join(''),
  parse: bytes =>
    loadTlsMaterial(name => (name === 'ssl.truststore.certificates' ? String(bytes) : undefined), { key: false }),
  refusal: TlsMaterialError,
  rounds: 300,
})

fuzz('JAAS', {
  valid: 'a.PlainLoginModule required /* c */ username=u password="\\101\\"" x=\'y\'; // end',
  parse: bytes => parseJaas(String(bytes)),
  refusal: JaasError,
})

fuzz('ACL filters', {
  valid: '{"aclFilters":[{"resourceFilter":{"resourceType":"topic"},"accessFilter":{"host":"*"}}]}',
  parse: bytes => parseAclFilters(String(bytes)),
  refusal: ConfigValueError,
})

const propertiesIn = (bytes: Buffer): Map<string, string> =>
  new Map(parseProperties(decodeUserText(bytes)).map(({ name, value }) => [name, value]))

fuzz('link files', {
  valid: `bootstrap.servers=SSL://a:1,\\\n [::1]:2\nsecurity.protocol=SSL\nmirror.start.offset.spec=2024-01-02T03:04:05Z
consumer.offset.group.filters={"groupFilters":[\n{"name":"a*","patternType":"LITERAL","filterType":"INCLUDE"}]}`,
  parse: bytes => parseLinkConfigs(propertiesIn(bytes)),
  refusal: OperationalError,
  rounds: 500,
})

fuzz('node files', {
  valid: 'listeners=PLAINTEXT://[::1]:1\nrest.advertised.listeners=https://lockstep.example.org:8443\nnode.id=1',
  parse: bytes => parseSettings(propertiesIn(bytes)),
  refusal: SettingsError,
  rounds: 300,
})

for (const [name, { refusal }] of Object.entries(oversizedInputs))
  test(`${name}: refused within a heap of 192 MiB`, async () => {
    const program = fileURLToPath(new URL('../../support/hostile/oversized-inputs.ts', import.meta.url))
    const { status, stdout, stderr } = await runTool(process.execPath, ['--max-old-space-size=192', program, name])
    strictEqual(status, 0, stderr)
    match(stdout, refusal)
  })
