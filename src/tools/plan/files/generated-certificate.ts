/** Gives the nodes of a plan a certificate if the operator has none, so that no password crosses a network in plain text. */
import { createHash, generateKeyPairSync, randomBytes } from 'node:crypto'
import { appendFile } from 'node:fs/promises'
import { isIP } from 'node:net'
import { join } from 'node:path'
import forge from 'node-forge'
import { readUserText } from '../../../core/user-file.ts'
import { isCertificate, pemBlocks } from '../../../kafka/network/tls/pem.ts'
import { type NodeAddress, type PlanRequest, type RestTls, reachesNetwork } from '../plan-request.ts'
import { createSecret, type PlanPlace } from './plan-place.ts'

const DAY_MS = 86_400_000
const VALID_MS = 3650 * DAY_MS
const CA_FILE = 'tls-ca.pem'

type Wish = Pick<PlanRequest, 'restTls' | 'purpose' | 'mode' | 'nodes'>

/** Undefined if the REST API can stay on loopback. */
export async function nodeTls({ restTls, purpose, mode, nodes }: Wish, place: PlanPlace): Promise<RestTls | undefined> {
  // The only node of a migration is managed from its own host. A standalone node also needs TLS for its clients.
  const isCalledRemotely = nodes.length > 1 || purpose === 'disaster-recovery' || mode === 'standalone'
  return restTls ?? (isCalledRemotely && reachesNetwork(nodes) ? await openCertificate(place, nodes) : undefined)
}

/**
 * Each set of hosts has its own key store, and the CA file only grows. A new plan therefore changes no certificate
 * under a running node, and nodes of the earlier plan and of the new one trust each other.
 */
async function openCertificate({ directory }: PlanPlace, nodes: readonly NodeAddress[]): Promise<RestTls> {
  const hosts = [...new Set(nodes.map(({ host }) => host.toLowerCase()))].sort()
  const keyStore = join(directory, `tls-${createHash('sha256').update(hosts.join()).digest('hex').slice(0, 8)}.pem`)
  await createSecret(keyStore, newKeyStore(hosts, Date.now()))
  const [, authority] = pemBlocks(await readUserText(keyStore)).filter(isCertificate)
  if (!authority) throw new Error(`${keyStore} lacks the certificate of its CA. Delete it, and plan again`)
  const ca = join(directory, CA_FILE)
  await appendFile(ca, '')
  const text = authority.text.trim()
  if (!(await readUserText(ca)).includes(text)) await appendFile(ca, `${text}\n`)
  return { keyStore, ca, isGenerated: true }
}

interface Party {
  readonly name: forge.pki.CertificateField[]
  readonly key: forge.pki.rsa.PrivateKey
}

/** The key, its certificate and that of the CA, as PEM. The CA's key is not kept, so it can certify no other host. */
function newKeyStore(hosts: readonly string[], nowMs: number): string {
  const authority = newParty(`Lockstep plan CA ${randomBytes(8).toString('hex')}`)
  const node = newParty('Lockstep nodes')
  const certify = ({ name, key }: Party, extensions: readonly object[]): forge.pki.Certificate => {
    const certificate = forge.pki.createCertificate()
    certificate.publicKey = forge.pki.setRsaPublicKey(key.n, key.e)
    // The first byte keeps the number positive.
    certificate.serialNumber = `01${randomBytes(15).toString('hex')}`
    // The clock of another host may be behind.
    certificate.validity.notBefore = new Date(nowMs - DAY_MS)
    certificate.validity.notAfter = new Date(nowMs + VALID_MS)
    certificate.setSubject(name)
    certificate.setIssuer(authority.name)
    certificate.setExtensions([...extensions, { name: 'subjectKeyIdentifier' }])
    certificate.sign(authority.key, forge.md.sha256.create())
    return certificate
  }
  const ofAuthority = certify(authority, [
    { name: 'basicConstraints', critical: true, cA: true },
    { name: 'keyUsage', critical: true, keyCertSign: true },
  ])
  const ofNode = certify(node, [
    { name: 'keyUsage', critical: true, digitalSignature: true, keyEncipherment: true },
    { name: 'extKeyUsage', serverAuth: true },
    { name: 'subjectAltName', altNames: hosts.map(alternativeName) },
    { name: 'authorityKeyIdentifier', keyIdentifier: ofAuthority.generateSubjectKeyIdentifier().getBytes() },
  ])
  const key = forge.pki.privateKeyInfoToPem(forge.pki.wrapRsaPrivateKey(forge.pki.privateKeyToAsn1(node.key)))
  return [key, ...[ofNode, ofAuthority].map(each => forge.pki.certificateToPem(each))].join('').replaceAll('\r', '')
}

/** The types are `dNSName` and `iPAddress` of RFC 5280. */
const alternativeName = (host: string): object => (isIP(host) === 0 ? { type: 2, value: host } : { type: 7, ip: host })

function newParty(commonName: string): Party {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 3072 })
  const key = forge.pki.privateKeyFromPem(String(privateKey.export({ type: 'pkcs8', format: 'pem' })))
  return { name: [{ name: 'commonName', value: commonName }], key }
}
