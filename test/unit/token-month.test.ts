/** A link's connection for a virtual month, in which its tokens and the issuer's keys keep expiring. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { type CryptoKey, exportJWK, generateKeyPair, SignJWT } from 'jose'
import { ManualClock } from '../../src/core/fakes/manual-clock.ts'
import { silentLogger } from '../../src/core/logger.ts'
import { startFormEndpoint } from '../../src/kafka/client/security/fakes/credential-services.ts'
import { SourceSecurity } from '../../src/kafka/client/security/source-security.ts'
import { BrokerConnection } from '../../src/kafka/network/broker-connection.ts'
import { API_VERSIONS, METADATA, start } from '../../src/kafka/network/fakes/listener-bench.ts'
import type { RequestHandler } from '../../src/kafka/network/request-handler.ts'
import { jsonWebKeys } from '../../src/kafka/network/sasl/json-web-keys.ts'
import { OauthBearerServer } from '../../src/kafka/network/sasl/oauthbearer-server.ts'
import { tokenValidator } from '../../src/kafka/network/sasl/token-validator.ts'
import { MetadataApi, MetadataResponse } from '../../src/kafka/protocol/messages/03-metadata.ts'
import { ApiVersionsResponse } from '../../src/kafka/protocol/messages/18-api-versions.ts'

const HOUR_MS = 3_600_000
const TOKEN_HOURS = 6
const VERSIONS = { [METADATA]: 13, 17: 1, [API_VERSIONS]: 4, 36: 2 }
const served = new Map(Object.entries(VERSIONS).map(([key, max]) => [Number(key), { min: 0, max }]))
const apiKeys = [...served].map(([apiKey, { max }]) => ({ apiKey, minVersion: 0, maxVersion: max }))

/** Returns the principal as the cluster id. */
const handler: RequestHandler = async ({ apiKey, apiVersion }, { principal }) => [
  apiKey === API_VERSIONS
    ? ApiVersionsResponse.encode({ errorCode: 0, apiKeys }, apiVersion)
    : MetadataResponse.encode({ brokers: [], topics: [], clusterId: principal.name, controllerId: -1 }, apiVersion),
]

/** It publishes its newest two keys. */
async function startIssuer(t: TestContext, clock: ManualClock) {
  const [tokens, keys] = [await startFormEndpoint(t), await startFormEndpoint(t)]
  const pairs: { privateKey: CryptoKey; jwk: { kid: string; alg: string } }[] = []
  const rotate = async (kid: string) => {
    const { publicKey, privateKey } = await generateKeyPair('ES256', { extractable: true })
    pairs.unshift({ privateKey, jwk: { ...(await exportJWK(publicKey)), kid, alg: 'ES256' } })
    keys.body = JSON.stringify({ keys: pairs.slice(0, 2).map(({ jwk }) => jwk) })
  }
  const issue = async () => {
    ok(pairs[0])
    const { privateKey, jwk } = pairs[0]
    const iat = clock.nowMs() / 1000
    const claims = new SignJWT({ sub: 'link', iat, exp: iat + TOKEN_HOURS * 3600 })
    tokens.body = JSON.stringify({ access_token: await claims.setProtectedHeader(jwk).sign(privateKey) })
  }
  return { tokens, keys, rotate, issue }
}

async function startBroker(t: TestContext, clock: ManualClock, url: string) {
  const times = { refreshMs: 24 * HOUR_MS, retryBackoffMs: 100, retryBackoffMaxMs: 10_000 }
  const keys = jsonWebKeys({ url: new URL(url), ...times, clock, logger: silentLogger })
  const claims = { audiences: [], issuer: undefined, clockSkewSeconds: 0, subjectClaim: 'sub', scopeClaim: 'scope' }
  const validate = tokenValidator({ keys, ...claims, clock })
  const mechanisms = new Map([['OAUTHBEARER', { begin: () => new OauthBearerServer(validate), sessionMsMax: 0 }]])
  const sasl = { mechanisms, requestBytesMax: 10_000, failureDelayMs: 0 }
  return (await start(t, handler, { security: { sasl }, served, clock, idleTimeoutMs: 2 * HOUR_MS })).server
}

test('one connection outlasts a month of tokens, key rotations and short outages of the issuer', async t => {
  const clock = new ManualClock()
  const issuer = await startIssuer(t, clock)
  const { port } = await startBroker(t, clock, issuer.keys.url)
  await issuer.rotate('first')
  await issuer.issue()
  const properties = {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'OAUTHBEARER',
    'sasl.oauthbearer.token.endpoint.url': issuer.tokens.url,
    'sasl.jaas.config': 'OAuthBearerLoginModule required clientId="link" clientSecret="made-up";',
  }
  const { sasl } = await new SourceSecurity(properties, { clock, secrets: undefined }).forConnection()
  const times = { connectTimeoutMs: 5000, requestTimeoutMs: 5000, idleMsMax: -1 }
  const connection = await BrokerConnection.connect({ host: '127.0.0.1', port, clientId: 'a', ...times, clock, sasl })
  t.after(() => connection.close())
  // A promise keeps each of its callbacks until it settles.
  const callbacks = t.mock.method(connection.closed, 'then')
  const timers = new Set()
  let refused = 0
  for (let halfHour = 1; halfHour <= 30 * 48; halfHour++) {
    await clock.advance(HOUR_MS / 2)
    if (halfHour % 48 === 0) await issuer.rotate(`key-${halfHour}`)
    await issuer.issue()
    issuer.tokens.status = halfHour % 7 === 0 ? 401 : 200
    const before = issuer.tokens.requests.length
    equal((await connection.send(MetadataApi, { topics: [] })).response.clusterId, 'link', `after ${halfHour / 2} h`)
    if (issuer.tokens.status !== 200) refused += issuer.tokens.requests.length - before
    timers.add(clock.pending)
  }
  const issued = issuer.tokens.requests.length - refused
  const needed = (30 * 24) / TOKEN_HOURS
  ok(refused > 0 && issued >= needed && issued <= needed / 0.8 + 1, `${issued} tokens, ${refused} refusals`)
  ok(issuer.keys.requests.length <= 61, `${issuer.keys.requests.length} requests for keys`)
  deepEqual({ timers: timers.size, callbacks: callbacks.mock.callCount() }, { timers: 1, callbacks: 0 })
})
