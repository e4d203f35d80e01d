/** Decodes a PKCS12 store with node-forge, which also has the ciphers of Java 8's stores. Started by pkcs12.ts. */
import { pbkdf2Sync } from 'node:crypto'
import { parentPort, workerData } from 'node:worker_threads'
import forge from 'node-forge'
import { messageOf } from '../../../core/errors.ts'
import { type Asn1, childrenOf, decodeAsn1, encodeAsn1, oidOf } from './asn1.ts'

/** DER; the keys as PKCS8. */
export interface Pkcs12Entries {
  readonly keys: readonly Uint8Array[]
  readonly certificates: readonly Uint8Array[]
}

// node-forge converts RSA keys and certificates to a model of its own, and keeps the original only if that fails.
const keepOriginal = (): never => {
  throw new Error('not converted')
}
Object.assign(forge.pki, { certificateFromAsn1: keepOriginal, privateKeyFromAsn1: keepOriginal })

// Its PBKDF2 is slow, and does not encode the password as UTF-8.
type Pbkdf2Arguments = [password: string, salt: string, count: number, length: number, digest: { algorithm: string }]
Object.assign(forge.pkcs5, {
  pbkdf2: (...[password, salt, count, length, digest]: Pbkdf2Arguments): string =>
    pbkdf2Sync(password, Buffer.from(salt, 'latin1'), count, length, digest.algorithm).toString('latin1'),
})

// It rejects a store with bags that TLS has no use for, so they are removed from each list of bags that it decodes.
const UNUSED_BAGS = [forge.pki.oids['secretBag'], forge.pki.oids['crlBag']]
const isUnusedBag = ({ value: [id] }: Asn1): boolean =>
  typeof id === 'object' && id.type === forge.asn1.Type.OID && UNUSED_BAGS.includes(oidOf(id))
const { fromDer } = forge.asn1
Object.assign(forge.asn1, {
  fromDer(...input: Parameters<typeof fromDer>): Asn1 {
    const decoded = fromDer(...input)
    if (Array.isArray(decoded.value)) decoded.value = decoded.value.filter(child => !isUnusedBag(child))
    return decoded
  },
})

/** The entries, or the problem. As in Java, the integrity of a store is checked only if there is a password. */
export function decodePkcs12(
  file: Buffer,
  password: string | undefined,
  checksMac = password !== undefined,
): Pkcs12Entries | string {
  try {
    const store = decodeAsn1(file)
    if (!checksMac) childrenOf(store).splice(2)
    const bags = forge.pkcs12.pkcs12FromAsn1(store, password ?? '').safeContents.flatMap(({ safeBags }) => safeBags)
    const entries = (areCertificates: boolean): Buffer[] =>
      bags
        .filter(({ type }) => (type === forge.pki.oids['certBag']) === areCertificates)
        .map(({ asn1 }) => encodeAsn1(asn1))
    return { keys: entries(false), certificates: entries(true) }
  } catch (error) {
    const message = messageOf(error)
    // node-forge lacks PBMAC1. A wrong password still fails when the content is decrypted.
    if (checksMac && /unsupported MAC|MAC was not validated/.test(message)) return decodePkcs12(file, password, false)
    if (/iteration count is (greater|too large)/.test(message))
      return 'exceeds the limit of 1,000,000 key derivation iterations'
    if (/unsupported/i.test(message))
      return (
        'has an unsupported cipher or entry; ' +
        'copy its key and certificates to a new store with keytool -importkeystore'
      )
    return 'is not a valid PKCS12 store, or its password is wrong or missing'
  }
}

parentPort?.postMessage(decodePkcs12(Buffer.from(workerData.file), workerData.password))
