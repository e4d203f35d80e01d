/** Handshakes with trust stores that hold no root, on the side of a client and on the side of a listener. */
import { deepEqual } from 'node:assert/strict'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { connect, createServer } from 'node:tls'
import { makeAuthority, makeCertificate, type TestIdentity } from './fakes/test-certificates.ts'
import { loadTlsMaterial } from './tls-material.ts'

const { authority: root, issue } = makeAuthority()
const issuing = issue({ name: [['CN', 'issuing']], isAuthority: true })
const sibling = issue({ name: [['CN', 'sibling']], isAuthority: true })
const leafOf = (issuer: TestIdentity, name: string, days = 30): TestIdentity =>
  makeCertificate({ name: [['CN', name]], issuer, hosts: ['127.0.0.1'], days })
const leaf = leafOf(issuing, 'leaf')

for (const [name, trusted, own, issuer, byClient, byListener = byClient] of [
  ['the root is enough', root, leaf, issuing, true],
  ['the issuing CA is enough', issuing, leaf, issuing, true],
  ['the certificate itself is enough for a client, but a listener needs its issuer', leaf, leaf, issuing, true, false],
  ['another CA of the same root is not', sibling, leaf, issuing, false],
  ['an expired certificate of the issuing CA is refused', issuing, leafOf(issuing, 'old', -1), issuing, false],
  ['a trusted certificate that is no CA cannot issue others', leaf, leafOf(leaf, 'forged'), leaf, false],
] as const)
  test(name, async t => {
    const properties: Record<string, string> = {
      'ssl.keystore.key': own.key,
      'ssl.keystore.certificate.chain': own.certificate + issuer.certificate,
      'ssl.truststore.certificates': trusted.certificate,
    }
    const material = await loadTlsMaterial(key => properties[key], { key: true })
    const options = { ...material.options, requestCert: true, rejectUnauthorized: false }
    const server = createServer(options, socket => socket.end()).listen(0, '127.0.0.1')
    t.after(() => server.close())
    await once(server, 'listening')
    const client = connect({ ...options, host: '127.0.0.1', port: (server.address() as AddressInfo).port }).resume()
    const [[accepted]] = await Promise.all([once(server, 'secureConnection'), once(client, 'secureConnect')])
    accepted.resume()
    deepEqual([client.authorized, accepted.authorized], [byClient, byListener])
  })
