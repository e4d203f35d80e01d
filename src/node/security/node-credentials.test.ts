/** A node's credentials are renewed while it runs, and a refusal on a new connection is reported. */
import { deepEqual, equal, match, notEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { ConnectionError } from '../../kafka/network/connection-error.ts'
import { makeAuthority } from '../../kafka/network/tls/fakes/test-certificates.ts'
import { joinedSettings } from '../joined/joined-settings.ts'
import { parseSettings } from '../settings.ts'
import { CredentialWatch } from './credential-watch.ts'
import { NodeCredentials } from './node-credentials.ts'

const { issue } = makeAuthority()

function joinedWith(days: number, more: Record<string, string> = {}) {
  const { key, certificate } = issue({ name: [['CN', 'node']], days })
  const properties = {
    'process.roles': 'broker',
    'node.id': '1001',
    'controller.quorum.bootstrap.servers': '127.0.0.1:9093',
    'controller.listener.names': 'CONTROLLER',
    'listener.security.protocol.map': 'CONTROLLER:SSL,PLAINTEXT:PLAINTEXT',
    'ssl.keystore.key': key,
    'ssl.keystore.certificate.chain': certificate,
    ...more,
  }
  const kafka = new Map(Object.entries(properties))
  return { kafka, joined: joinedSettings(kafka, []), client: undefined }
}

const clientWith = (user: string, password: string) =>
  parseSettings(
    new Map(
      Object.entries({
        'destination.bootstrap.servers': '127.0.0.1:9092',
        'destination.security.protocol': 'SASL_SSL',
        'destination.sasl.mechanism': 'PLAIN',
        'destination.sasl.username': user,
        'destination.sasl.password': password,
        'lockstep.secret.key.file': 'secret.key',
      }),
    ),
  )

test('outgoing connections get a renewed certificate, and keep it while the files are invalid', async () => {
  const credentials = new NodeCredentials(joinedWith(1))
  const security = await credentials.ofPeer('controllers')
  const first = security()
  await credentials.reload()
  equal(security(), first)
  credentials.reread = async () => joinedWith(9, { 'ssl.client.auth': 'none' })
  await credentials.reload()
  const renewed = security()
  notEqual(renewed.tls?.options.cert, first.tls?.options.cert)
  equal(credentials.applyTo(new Map([['ssl.client.auth', 'required']])).get('ssl.client.auth'), 'required')
  equal(Math.round(((credentials.expiriesMs.get('controllers') ?? 0) - Date.now()) / 86_400_000), 9)
  credentials.reread = async () => joinedWith(9, { 'ssl.keystore.key': 'half' })
  await credentials.reload()
  equal(security(), renewed)
  match(credentials.reloadError ?? '', /one private key/)
})

test('client mode takes a new password at once, and a new user only at a restart', async () => {
  const { credentials } = clientWith('old', 'first')
  for (const next of [clientWith('old', 'second'), clientWith('new', 'third')]) {
    credentials.reread = async () => next
    await credentials.reload()
    match(credentials.ofDestination()['sasl.jaas.config'] ?? '', /"old".*"second"/)
  }
  match(credentials.reloadError ?? '', /Restart the nodes/)
})

test('a refusal lasts until a new connection works, and an expired certificate needs no refusal', async () => {
  const { credentials } = clientWith('user', 'password')
  const clock = new ManualClock()
  let failure: 'tcp' | 'login' | undefined
  const connect = async () => (failure ? Promise.reject(new ConnectionError(failure, 'no')) : { close() {} })
  const connectors = () => new Map([['the destination', connect]])
  const watch = new CredentialWatch({ credentials, connectors, tlsReloadMs: 60_000, clock, logger: silentLogger })
  const isRefused = async () => {
    await Promise.all([watch.check(), clock.advance(2000)])
    return watch.error !== undefined
  }
  const results: boolean[] = []
  for (failure of ['tcp', 'login', 'tcp', undefined] as const) results.push(await isRefused())
  credentials.noteExpiry('destination', clock.nowMs())
  deepEqual([...results, await isRefused()], [false, true, true, false, true])
  credentials.reread = () => Promise.reject(new Error('a typo'))
  await isRefused()
  match(watch.warning ?? '', /cannot reload its files/)
  watch.close()
})
