/**
 * Key stores and trust stores from properties: PEM in all its places, PKCS12 of keytool, and what is said when one
 * cannot be used.
 */
import { equal, match, rejects, throws } from 'node:assert/strict'
import { createCipheriv, hash } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { KEYTOOL } from './fakes/keytool-stores.ts'
import { encryptedKey, makeAuthority } from './fakes/test-certificates.ts'
import { readJks } from './jks.ts'
import { KeyStoreError } from './key-store-error.ts'
import { decodePkcs12 } from './pkcs12-worker.ts'
import { loadTlsMaterial } from './tls-material.ts'

const load = (properties: Record<string, string>, need = { key: true }) =>
  loadTlsMaterial(name => properties[name], need)

async function folderOf(t: TestContext, files: Record<string, string | Buffer>): Promise<(name: string) => string> {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-tls-'))
  t.after(() => rm(folder, { recursive: true }))
  for (const [name, content] of Object.entries(files)) await writeFile(join(folder, name), content)
  return name => join(folder, name)
}

test('PEM stands in properties, also with blanks for line breaks, with an encrypted key', async () => {
  const { authority, host } = makeAuthority()
  const oneLine = (text: string) => text.replaceAll('\n', ' ')
  const { options, files } = await load({
    'ssl.keystore.key': oneLine(encryptedKey(host, 'pass')),
    'ssl.key.password': 'pass',
    'ssl.keystore.certificate.chain': oneLine(host.certificate + authority.certificate),
    'ssl.truststore.certificates': oneLine(authority.certificate),
  })
  equal(files.length, 0)
  equal(options.cert, host.certificate + authority.certificate)
  equal(options.minVersion, 'TLSv1.2')
  equal(options.maxVersion, 'TLSv1.3')
})

test('PEM stands in files', async t => {
  const { authority, host } = makeAuthority()
  const path = await folderOf(t, { 'key.pem': host.key + host.certificate, 'ca.pem': authority.certificate })
  const { files } = await load({
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': path('key.pem'),
    'ssl.truststore.location': path('ca.pem'),
    'ssl.enabled.protocols': 'TLSv1.3',
    'ssl.cipher.suites': 'TLS_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,ECDHE-RSA-AES256-GCM-SHA384',
  })
  equal(files.join(), [path('key.pem'), path('ca.pem')].join())
})

test('PKCS12 of keytool is read, also under the name JKS', async t => {
  const files = { key: Buffer.from(KEYTOOL.key, 'base64'), trust: Buffer.from(KEYTOOL.trust, 'base64') }
  const path = await folderOf(t, files)
  const properties = {
    'ssl.keystore.type': 'JKS',
    'ssl.keystore.location': path('key'),
    'ssl.keystore.password': 'secret1',
    'ssl.truststore.location': path('trust'),
    'ssl.truststore.password': 'secret1',
  }
  const { options } = await load(properties)
  match(String(options.ca), /BEGIN CERTIFICATE/)
  await rejects(load({ ...properties, 'ssl.keystore.password': 'hunter2' }), /password is wrong/)
  await rejects(load({ ...properties, 'ssl.truststore.password': 'hunter2' }), /its password is wrong/)
})

test('JKS is read too, with a password of its own for the key', async t => {
  const path = await folderOf(t, {
    key: Buffer.from(KEYTOOL.keyJks, 'base64'),
    trust: Buffer.from(KEYTOOL.jks, 'base64'),
  })
  const properties = {
    'ssl.keystore.location': path('key'),
    'ssl.keystore.password': 'secret1',
    'ssl.key.password': 'secret2',
    'ssl.truststore.location': path('trust'),
    'ssl.truststore.password': 'secret1',
  }
  const { options } = await load(properties)
  match(String(options.key), /BEGIN PRIVATE KEY/)
  match(String(options.cert), /BEGIN CERTIFICATE/)
  match(String(options.ca), /BEGIN CERTIFICATE/)
  await rejects(load({ ...properties, 'ssl.key.password': 'hunter2' }), /different password; set ssl.key.password/)
  await rejects(load({ ...properties, 'ssl.keystore.password': 'hunter2' }), /its password is wrong/)
  await rejects(
    load({ ...properties, 'ssl.truststore.password': 'hunter2' }),
    /ssl.truststore.location.*password is wrong/,
  )
})

test('a store that is damaged is refused, whatever it says of its sizes', () => {
  const file = Buffer.from(KEYTOOL.keyJks, 'base64')
  for (const length of [4, 10, 24, 200, file.length - 1])
    throws(() => readJks(file.subarray(0, length), 'secret1'), KeyStoreError)
  for (let at = 0; at < file.length; at += 7) {
    const changed = Buffer.from(file)
    changed[at] = (changed[at] ?? 0) ^ 0xff
    throws(() => readJks(changed, 'secret1'), KeyStoreError)
  }
  const p12 = Buffer.from(KEYTOOL.trust, 'base64')
  for (let length = 0; length < p12.length; length += 11)
    match(String(decodePkcs12(p12.subarray(0, length), 'secret1')), /not a valid PKCS12 store/)
})

test('what cannot be used is named, with what to do, and without secrets', async t => {
  const { host } = makeAuthority()
  const other = makeAuthority().host
  const path = await folderOf(t, { jceks: Buffer.from('cececece00', 'hex'), text: 'no key', cert: host.certificate })
  const refused = async (properties: Record<string, string>, message: RegExp) =>
    rejects(load(properties), error => {
      match(String(error), message)
      return !String(error).includes('hunter2')
    })
  const chain = { 'ssl.keystore.certificate.chain': host.certificate }
  await refused({}, /ssl.keystore.location, or/)
  await refused({ 'ssl.keystore.location': path('jceks') }, /is a JCEKS file.*keytool -importkeystore/)
  await refused({ 'ssl.keystore.location': path('missing') }, /ssl.keystore.location: cannot read .*ENOENT/)
  await refused({ 'ssl.keystore.location': path('text'), 'ssl.keystore.type': 'PEM' }, /is not a PEM file/)
  await refused({ 'ssl.keystore.location': path('text'), 'ssl.keystore.type': 'BCFKS' }, /BCFKS is not supported/)
  await refused({ 'ssl.keystore.location': path('cert') }, /one private key/)
  await refused(
    { 'ssl.keystore.location': path('text'), 'ssl.keystore.password': 'hunter2' },
    /is not a valid PKCS12 store/,
  )
  await refused(chain, /must be set together/)
  await refused({ ...chain, 'ssl.keystore.key': other.key }, /does not match the key/)
  await refused(
    { ...chain, 'ssl.keystore.key': encryptedKey(host, 'x'), 'ssl.key.password': 'hunter2' },
    /password is wrong/,
  )
  await refused({ ...chain, 'ssl.keystore.key': encryptedKey(host, 'x') }, /password is wrong or missing/)
  const good = { ...chain, 'ssl.keystore.key': host.key }
  await refused({ ...good, 'ssl.truststore.certificates': 'none' }, /holds no certificate/)
  await refused({ ...good, 'ssl.enabled.protocols': 'TLSv9' }, /TLSv9/)
  await refused({ ...good, 'ssl.cipher.suites': 'TLS_NULL_WITH_NULL_NULL' }, /is not supported/)
})

test('a JKS trust store needs no password, and an encrypted PKCS12 store says that it does', async t => {
  const path = await folderOf(t, { jks: Buffer.from(KEYTOOL.jks, 'base64'), p12: Buffer.from(KEYTOOL.trust, 'base64') })
  match(
    String((await load({ 'ssl.truststore.location': path('jks') }, { key: false })).options.ca),
    /BEGIN CERTIFICATE/,
  )
  await rejects(load({ 'ssl.truststore.location': path('p12') }, { key: false }), /password is wrong or missing/)
})

for (const [name, password] of [
  ['legacy', 'secret1'],
  ['secretKey', 'secret1'],
  ['umlauts', 'pässwörd'],
] as const)
  test(`a PKCS12 store serves as key store and trust store: ${name}`, async t => {
    const path = await folderOf(t, { store: Buffer.from(KEYTOOL[name], 'base64') })
    const { options } = await load({
      'ssl.keystore.location': path('store'),
      'ssl.keystore.password': password,
      'ssl.truststore.location': path('store'),
      'ssl.truststore.password': password,
    })
    match(String(options.key), /BEGIN PRIVATE KEY/)
    equal(String(options.ca), options.cert)
  })

test('the CA in a PKCS12 key store is sent with the chain, but is not trusted', async t => {
  const path = await folderOf(t, { store: Buffer.from(KEYTOOL.withCa, 'base64') })
  const { options } = await load({ 'ssl.keystore.location': path('store'), 'ssl.keystore.password': 'secret1' })
  equal(String(options.cert).match(/BEGIN CERTIFICATE/g)?.length, 2)
  equal(options.ca, undefined)
})

test('a PEM file may be UTF-16', async t => {
  const { certificate } = makeAuthority().authority
  const path = await folderOf(t, { ca: Buffer.from(`\uFEFF${certificate.replaceAll('\n', '\r\n')}`, 'utf16le') })
  equal(String((await load({ 'ssl.truststore.location': path('ca') }, { key: false })).options.ca), certificate)
})

test('no version or suite is enabled unless it is listed', async () => {
  const older = await load({ 'ssl.cipher.suites': 'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384' }, { key: false })
  equal(older.options.maxVersion, 'TLSv1.2')
  equal((await load({ 'ssl.enabled.protocols': 'TLSv1.1,TLSv1.3' }, { key: false })).options.minVersion, 'TLSv1.3')
})

test('a wrong password is named even if it leaves a valid padding', async () => {
  const vector = Buffer.alloc(16)
  const secret = hash('md5', Buffer.concat([Buffer.from('hunter2'), vector.subarray(0, 8)]), 'buffer')
  const cipher = createCipheriv('aes-128-cbc', secret, vector)
  const body = Buffer.concat([cipher.update('what another password would decrypt'), cipher.final()]).toString('base64')
  const headers = `Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,${vector.toString('hex')}`
  const label = 'EC PRIVATE KEY'
  const properties = {
    'ssl.keystore.certificate.chain': makeAuthority().host.certificate,
    'ssl.keystore.key': `-----BEGIN ${label}-----\n${headers}\n\n${body}\n-----END ${label}-----\n`,
    'ssl.key.password': 'hunter2',
  }
  await rejects(load(properties), /password is wrong/)
})
