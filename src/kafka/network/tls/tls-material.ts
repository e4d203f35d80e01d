/**
 * From Kafka's `ssl.*` properties to what Node's TLS takes: keys, chains, trusted certificates, versions, ciphers.
 * Listeners, links and REST use it.
 */

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { createSecureContext, type SecureContextOptions, type SecureVersion } from 'node:tls'
import { messageOf } from '../../../core/errors.ts'
import { itemsOf } from '../../../core/properties.ts'
import { decodeUserText, readUserFile } from '../../../core/user-file.ts'
import { openSslCipher } from './cipher-suites.ts'
import { isJks, readJks } from './jks.ts'
import { KeyStoreError } from './key-store-error.ts'
import { isCertificate, isPrivateKey, type PemBlock, pemBlocks, pemCertificate } from './pem.ts'
import { openPkcs12 } from './pkcs12.ts'

/** The text of a property, or undefined if it is not set. */
export type PropertyLookup = (name: string) => string | undefined

/** A property or a file that TLS cannot be set up with. Holds no secret. */
export class TlsMaterialError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'TlsMaterialError'
  }
}

export interface TlsMaterial {
  readonly options: SecureContextOptions
  /** Where it was read from: a change of these files may change the material. */
  readonly files: readonly string[]
}

/** Reads everything anew. Rejects with TlsMaterialError; what resolves has been accepted by OpenSSL. */
export async function loadTlsMaterial(property: PropertyLookup, need: { readonly key: boolean }): Promise<TlsMaterial> {
  const files: string[] = []
  const read = async (name: string): Promise<Buffer | undefined> => {
    const path = property(name)
    if (path === undefined || path === '') return undefined
    files.push(path)
    try {
      return await readUserFile(path)
    } catch (error) {
      throw new TlsMaterialError(`${name}: ${messageOf(error)}`, { cause: error })
    }
  }
  const identity = await identityOf(property, read)
  if (need.key && identity === undefined)
    throw new TlsMaterialError(
      'ssl.keystore.location, or ssl.keystore.key and ssl.keystore.certificate.chain, is needed',
    )
  const ca = await trustedOf(property, read)
  const options = { ...identity, ...(ca ? { ca, allowPartialTrustChain: true } : {}), ...protocolsOf(property) }
  try {
    createSecureContext(options)
  } catch (error) {
    throw new TlsMaterialError(`the key store or trust store is invalid: ${explained(error)}`, { cause: error })
  }
  return { options, files }
}

type ReadFile = (name: string) => Promise<Buffer | undefined>

async function identityOf(property: PropertyLookup, read: ReadFile): Promise<SecureContextOptions | undefined> {
  const inlineKey = property('ssl.keystore.key')
  const inlineChain = property('ssl.keystore.certificate.chain')
  const keyPassword = property('ssl.key.password')
  if (inlineKey !== undefined || inlineChain !== undefined) {
    if (inlineKey === undefined || inlineChain === undefined)
      throw new TlsMaterialError('ssl.keystore.key and ssl.keystore.certificate.chain must be set together')
    return pemIdentity([...pemBlocks(inlineKey), ...pemBlocks(inlineChain)], keyPassword, 'ssl.keystore.key')
  }
  const file = await read('ssl.keystore.location')
  if (file === undefined) return undefined
  const password = property('ssl.keystore.password')
  const format = formatOf(file, property('ssl.keystore.type'), 'ssl.keystore')
  if (format === 'JKS') return jksIdentity(file, { password, keyPassword: keyPassword ?? password ?? '' })
  if (format === 'PEM')
    return pemIdentity(pemBlocks(decodeUserText(file)), keyPassword ?? password, 'ssl.keystore.location')
  return await pkcs12Identity(file, password)
}

async function pkcs12Identity(file: Buffer, password: string | undefined): Promise<SecureContextOptions> {
  try {
    const { keys, certificates } = await openPkcs12(file, password)
    if (!keys[0]) throw new KeyStoreError('holds no private key')
    const key = createPrivateKey({ key: Buffer.from(keys[0]), format: 'der', type: 'pkcs8' })
    const all = certificates.map(der => new X509Certificate(der))
    const own = all.find(certificate => certificate.checkPrivateKey(key))
    if (!own) throw new KeyStoreError('holds no certificate for its key')
    const others = all.filter(certificate => certificate !== own).map(String)
    return {
      key: key.export({ format: 'pem', type: 'pkcs8' }).toString(),
      cert: [own, ...others].join(''),
    }
  } catch (error) {
    throw new TlsMaterialError(`ssl.keystore.location ${messageOf(error)}`, { cause: error })
  }
}

function pemIdentity(blocks: readonly PemBlock[], password: string | undefined, name: string): SecureContextOptions {
  const keys = blocks.filter(isPrivateKey)
  const chain = blocks.filter(isCertificate)
  if (keys.length !== 1) throw new TlsMaterialError(`${name} must hold one private key as PEM, not ${keys.length}`)
  if (chain.length === 0) throw new TlsMaterialError(`${name}: there is no certificate for the key`)
  for (const { text } of keys) if (/BEGIN ENCRYPTED|Proc-Type:/.test(text)) assertDecrypts(text, password, name)
  const key = keys.map(({ text }) => ({ pem: text, ...(password === undefined ? {} : { passphrase: password }) }))
  return { key, cert: chain.map(({ text }) => text).join('') }
}

/** One wrong password in 256 leaves a valid padding. OpenSSL then reports an unsupported key, not a bad password. */
function assertDecrypts(key: string, password: string | undefined, name: string): void {
  try {
    createPrivateKey({ key, passphrase: password ?? '' })
  } catch (cause) {
    const causes = 'the password is wrong or missing, or the key is damaged or has an unsupported cipher'
    throw new TlsMaterialError(`${name} cannot be decrypted: ${causes}. Check ssl.key.password`, { cause })
  }
}

function jksIdentity(
  file: Buffer,
  options: { password: string | undefined; keyPassword: string },
): SecureContextOptions {
  try {
    const { keys } = readJks(file, options.password)
    const [key, ...more] = keys
    if (!key || more.length > 0) throw new KeyStoreError(`must hold one key, not ${keys.length}`)
    const pkcs8 = createPrivateKey({ key: key.open(options.keyPassword), format: 'der', type: 'pkcs8' })
    return {
      key: pkcs8.export({ format: 'pem', type: 'pkcs8' }).toString(),
      cert: key.chain.map(der => pemCertificate(der)).join(''),
    }
  } catch (error) {
    throw new TlsMaterialError(`ssl.keystore.location ${messageOf(error)}`, { cause: error })
  }
}

async function trustedOf(property: PropertyLookup, read: ReadFile): Promise<string[] | undefined> {
  const inline = property('ssl.truststore.certificates')
  if (inline !== undefined) return pemTrusted(inline, 'ssl.truststore.certificates')
  const file = await read('ssl.truststore.location')
  if (file === undefined) return undefined
  const format = formatOf(file, property('ssl.truststore.type'), 'ssl.truststore')
  if (format === 'PEM') return pemTrusted(decodeUserText(file), 'ssl.truststore.location')
  try {
    const password = property('ssl.truststore.password') || undefined
    const found = format === 'JKS' ? jksTrusted(file, password) : (await openPkcs12(file, password)).certificates
    if (found.length === 0) throw new KeyStoreError('holds no certificate')
    return found.map(trustAnchor)
  } catch (error) {
    throw new TlsMaterialError(`ssl.truststore.location ${messageOf(error)}`, { cause: error })
  }
}

function pemTrusted(text: string, name: string): string[] {
  const found = pemBlocks(text).filter(isCertificate)
  if (found.length === 0) throw new TlsMaterialError(`${name} holds no certificate as PEM`)
  try {
    return found.map(({ label, text }) => (label.startsWith('TRUSTED') ? text : trustAnchor(text)))
  } catch (error) {
    throw new TlsMaterialError(`${name} ${messageOf(error)}`, { cause: error })
  }
}

/** What `openssl x509 -addtrust serverAuth -addtrust clientAuth` appends to a certificate. */
const TRUSTED_FOR_TLS = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex')

/**
 * Java trusts every certificate of a trust store. OpenSSL only ends a chain at a root, or at a certificate that is
 * marked as trusted. The mark works for listeners too, which ignore Node's allowPartialTrustChain.
 */
function trustAnchor(encoded: string | Uint8Array): string {
  try {
    const { raw, subject, issuer } = new X509Certificate(encoded)
    return subject === issuer
      ? pemCertificate(raw)
      : pemCertificate(Buffer.concat([raw, TRUSTED_FOR_TLS]), 'TRUSTED CERTIFICATE')
  } catch (cause) {
    throw new KeyStoreError('holds a damaged certificate', { cause })
  }
}

/** As in Java, the certificate of a key entry is trusted too. */
function jksTrusted(file: Buffer, password: string | undefined): Buffer[] {
  const { trusted, keys } = readJks(file, password)
  return [...trusted, ...keys.flatMap(({ chain }) => chain.slice(0, 1))]
}

const JCEKS_MAGIC = 0xcececece

/** By content; Java reads PKCS12 under the name JKS too, which is the default of the type. */
function formatOf(file: Buffer, type: string | undefined, what: string): 'PEM' | 'PKCS12' | 'JKS' {
  const name = type?.trim().toUpperCase()
  if (name !== undefined && !['', 'JKS', 'PKCS12', 'PEM'].includes(name))
    throw new TlsMaterialError(`${what}.type ${name} is not supported: use PEM, PKCS12 or JKS`)
  if (file.length === 0) throw new TlsMaterialError(`${what}.location is an empty file`)
  if (isJks(file)) return 'JKS'
  if (file.length >= 4 && file.readUInt32BE(0) === JCEKS_MAGIC)
    throw new TlsMaterialError(
      `${what}.location is a JCEKS file; convert it to PKCS12: keytool -importkeystore -srckeystore FILE ` +
        '-srcstoretype JCEKS -destkeystore FILE.p12 -deststoretype PKCS12',
    )
  if (decodeUserText(file).includes('-----BEGIN ')) return 'PEM'
  if (name === 'PEM') throw new TlsMaterialError(`${what}.location is not a PEM file`)
  return 'PKCS12'
}

const VERSIONS: readonly SecureVersion[] = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3']

/** OpenSSL has a separate list of suites for TLS 1.3, which stays open when only older suites are named. */
function protocolsOf(property: PropertyLookup): SecureContextOptions {
  const options = { ...versionsOf(property), ...ciphersOf(property) }
  const { ciphers, minVersion, maxVersion = 'TLSv1.3' } = options
  if (ciphers === undefined || /(^|:)TLS_/i.test(ciphers) || maxVersion !== 'TLSv1.3') return options
  if (minVersion === 'TLSv1.3') throw new TlsMaterialError('ssl.cipher.suites has no suite for TLSv1.3')
  return { ...options, maxVersion: 'TLSv1.2' }
}

function versionsOf(property: PropertyLookup): SecureContextOptions {
  const names = itemsOf(property('ssl.enabled.protocols') ?? 'TLSv1.2,TLSv1.3')
  const unknown = names.find(name => !VERSIONS.some(version => version === name))
  if (unknown !== undefined)
    throw new TlsMaterialError(`ssl.enabled.protocols may list ${VERSIONS.join(', ')}, not "${unknown}"`)
  const enabled = VERSIONS.filter(version => names.includes(version))
  const maxVersion = enabled.at(-1)
  // OpenSSL takes a range, which must not include TLS 1.2 unless it is listed.
  const minVersion = enabled.includes('TLSv1.2') ? enabled[0] : maxVersion
  return minVersion && maxVersion ? { minVersion, maxVersion } : {}
}

function ciphersOf(property: PropertyLookup): SecureContextOptions {
  const suites = itemsOf(property('ssl.cipher.suites'))
  if (suites.length === 0) return {}
  const ciphers = suites.map(suite => {
    const name = openSslCipher(suite)
    if (name === undefined) throw new TlsMaterialError(`ssl.cipher.suites: "${suite}" is not supported`)
    return name
  })
  return { ciphers: ciphers.join(':') }
}

/** OpenSSL's words for the usual mistakes. */
function explained(error: unknown): string {
  const text = messageOf(error)
  if (/key values mismatch/i.test(text)) return `the certificate does not match the key (${text})`
  return text
}
