/** Certificates, users and link properties for source-initiated links; used by their suites and their benchmark. */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setDefaultCACertificates } from 'node:tls'
import { makeAuthority } from '../../../src/kafka/network/tls/fakes/test-certificates.ts'
import { eventually } from '../eventually.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import { MirrorLink } from './mirror-link.ts'
import { type Broker, batchesOnDisk, type Peer } from './peers-fixture.ts'

export type Configs = Readonly<Record<string, string>>
export type TunnelSecurity = Awaited<ReturnType<typeof tunnelSecurity>>

const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required'

export const jaasOf = (user: string, password = `${user}-s3cret`): string =>
  `${MODULE} username="${user}" password="${password}";`

/** Also makes this process trust the new certificate authority. */
export async function tunnelSecurity(hosts: readonly string[] = ['127.0.0.1']) {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-tunnel-'))
  const write = async (name: string, text: string): Promise<string> => {
    await writeFile(join(folder, name), text)
    return join(folder, name)
  }
  const { authority, host } = makeAuthority(hosts)
  setDefaultCACertificates([authority.certificate])
  const caFile = await write('ca.pem', authority.certificate)
  const keyStore = await write('host.pem', host.key + host.certificate)
  const client = (user: string, prefix = ''): Configs => ({
    [`${prefix}security.protocol`]: 'SASL_SSL',
    [`${prefix}sasl.mechanism`]: 'PLAIN',
    [`${prefix}sasl.jaas.config`]: jaasOf(user),
    [`${prefix}ssl.truststore.location`]: caFile,
  })
  return {
    caFile,
    keyStore,
    write,
    client,
    /** Broker properties for a SASL_SSL listener named SECURE. */
    listener: (user: string): Configs => ({
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL',
      'listener.name.secure.ssl.keystore.type': 'PEM',
      'listener.name.secure.ssl.keystore.location': keyStore,
      'listener.name.secure.sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.secure.plain.sasl.jaas.config': `${MODULE} user_${user}="${user}-s3cret";`,
    }),
    /** Options of a node whose REST listener requires TLS and a password. */
    node: {
      httpsCredentials: 'admin:admin-s3cret',
      env: { NODE_EXTRA_CA_CERTS: caFile },
      properties: {
        'rest.users': await write('users', 'admin: admin-s3cret\ntunnel: tunnel-s3cret\nguest: guest-s3cret\n'),
        'listener.name.rest.ssl.keystore.location': keyStore,
        'lockstep.secret.key.file': await write('secret.key', randomBytes(32).toString('base64')),
      },
    },
    /** The properties of a SOURCE link. Its users are `tunnel` at the destination and `reader` at the source. */
    sourceSide: (destination: string, source: string): Configs => ({
      'link.mode': 'SOURCE',
      'bootstrap.servers': destination,
      ...client('tunnel'),
      'local.bootstrap.servers': source,
      ...client('reader', 'local.'),
    }),
    close: () => rm(folder, { recursive: true, force: true }),
  }
}

export async function createLink(node: LockstepNode, name: string, configs: Configs, query = ''): Promise<Peer> {
  const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value }))
  await node.rest.call('POST', `/links?link_name=${name}${query}`, { configs: entries })
  return { node, link: MirrorLink.of(node, name) }
}

/** Without `error`, the link must report none. */
export function reaches({ link }: Peer, state: string, error = /^$/): Promise<void> {
  return eventually(async () => {
    const found = await link.describeLink()
    match(found.link_error_message ?? '', error)
    strictEqual(found.link_state, state)
  })
}

/** Waits until partitions 0 and 1 have the same batches on both disks. */
export function becomeEqual(source: Broker, mirror: Broker, topic: string): Promise<void> {
  return eventually(async () => {
    for (const partition of [0, 1]) {
      const batches = await batchesOnDisk(source, topic, partition)
      ok(batches.length > 0)
      deepStrictEqual(await batchesOnDisk(mirror, topic, partition), batches)
    }
  })
}
