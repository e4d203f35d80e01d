/** Token requests, caching and errors, against a loopback token endpoint. */

import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { createPublicKey } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { jwtVerify, UnsecuredJWT } from 'jose'
import { type Clock, systemClock } from '../../../../core/async/clock.ts'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { encryptedKey, makeAuthority } from '../../../network/tls/fakes/test-certificates.ts'
import { startFormEndpoint, temporaryFile } from '../fakes/credential-services.ts'
import { tokenSource } from './token-source.ts'

type Texts = Record<string, string>

const tokens = (url: string, given: { properties?: Texts; options?: Texts; clock?: Clock } = {}) =>
  tokenSource({
    properties: { 'sasl.oauthbearer.token.endpoint.url': url, ...given.properties },
    options: new Map(Object.entries({ clientId: 'me', clientSecret: 'hunter2', scope: 'kafka', ...given.options })),
    clock: given.clock ?? new ManualClock(),
  })

test("client credentials come from the JAAS options, unless Kafka 4.1's properties override them", async t => {
  const { url, requests } = await startFormEndpoint(t)
  const properties = {
    'sasl.oauthbearer.client.credentials.client.id': 'a:b',
    'sasl.oauthbearer.client.credentials.client.secret': 'c d+',
    'sasl.oauthbearer.scope': 'read write',
    'sasl.oauthbearer.header.urlencode': 'true',
  }
  await tokens(url)()
  await tokens(url, { properties })()
  deepEqual(requests, [
    { authorization: `Basic ${btoa('me:hunter2')}`, form: { grant_type: 'client_credentials', scope: 'kafka' } },
    { authorization: `Basic ${btoa('a%3Ab:c+d%2B')}`, form: { grant_type: 'client_credentials', scope: 'read write' } },
  ])
})

for (const kind of ['a JWT', 'an opaque token'])
  test(`${kind} is shared and reused for 80% of its lifetime`, async t => {
    const endpoint = await startFormEndpoint(t)
    const clock = new ManualClock()
    const jwt = new UnsecuredJWT({ exp: clock.nowMs() / 1000 + 100 }).encode()
    const response = kind === 'a JWT' ? { access_token: jwt } : { access_token: 'x+/=', expires_in: '100' }
    endpoint.body = JSON.stringify(response)
    const token = tokens(endpoint.url, { clock })
    deepEqual(await Promise.all([token(), token()]), [response.access_token, response.access_token])
    endpoint.body = '{"access_token":"next"}'
    await clock.advance(79_000)
    equal(await token(), response.access_token)
    await clock.advance(1000)
    equal(await token(), 'next')
    equal(endpoint.requests.length, 2)
  })

test('a token file is read for every authentication', async t => {
  const file = await temporaryFile(t, 'first\n')
  const token = tokens(pathToFileURL(file).href)
  equal(await token(), 'first')
  await writeFile(file, 'second')
  equal(await token(), 'second')
  await writeFile(file, 'two\nlines')
  await rejects(token(), /one word of printable ASCII/)
})

test('a private CA is trusted through the JAAS options, and the host name is still verified', async t => {
  const { authority, host, issue } = makeAuthority()
  const options = { 'ssl.truststore.location': await temporaryFile(t, authority.certificate) }
  const { url } = await startFormEndpoint(t, { key: host.key, cert: host.certificate })
  equal(await tokens(url, { options })(), 'opaque')
  await rejects(tokens(url)(), /not trusted.*inside sasl.jaas.config, such as ssl.truststore.location/)
  const other = issue({ name: [['CN', 'other']], hosts: ['other.example'] })
  const misnamed = await startFormEndpoint(t, { key: other.key, cert: other.certificate })
  await rejects(tokens(misnamed.url, { options })(), /does not match the host name/)
  deepEqual(misnamed.requests, [])
})

test('the jwt-bearer grant sends an assertion built from the properties and the template', async t => {
  const { url, requests } = await startFormEndpoint(t)
  const { host: signer } = makeAuthority()
  const properties = {
    'sasl.oauthbearer.jwt.retriever.class': 'org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever',
    'sasl.oauthbearer.assertion.algorithm': 'ES256',
    'sasl.oauthbearer.assertion.private.key.file': await temporaryFile(t, encryptedKey(signer, 'open')),
    'sasl.oauthbearer.assertion.private.key.passphrase': 'open',
    'sasl.oauthbearer.assertion.template.file': await temporaryFile(t, '{"header":{"kid":"k"},"payload":{"sub":"s"}}'),
    'sasl.oauthbearer.assertion.claim.iss': 'link',
    'sasl.oauthbearer.assertion.claim.jti.include': 'true',
  }
  await tokens(url, { properties, clock: systemClock })()
  const { assertion = '', ...form } = requests[0]?.form ?? {}
  deepEqual(form, { grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer', scope: 'kafka' })
  const { payload, protectedHeader } = await jwtVerify(assertion, createPublicKey(signer.key))
  const { iat = 0, jti = '', ...claims } = payload
  deepEqual(protectedHeader, { kid: 'k', alg: 'ES256', typ: 'JWT' })
  deepEqual(claims, { iss: 'link', sub: 's', nbf: iat - 60, exp: iat + 300 })
  match(jti, /^[\da-f-]{36}$/)

  const changed = (name: string, value: string) =>
    tokens(url, { properties: { ...properties, [`sasl.oauthbearer.assertion.${name}`]: value } })()
  await rejects(changed('private.key.passphrase', 'wrong'), /passphrase is wrong/)
  await rejects(changed('algorithm', 'RS256'), /the key does not fit/)
})

test('a client assertion replaces the client secret', async t => {
  const { url, requests } = await startFormEndpoint(t)
  await tokens(url, { properties: { 'sasl.oauthbearer.assertion.file': await temporaryFile(t, 'a.b.c\n') } })()
  const form = {
    grant_type: 'client_credentials',
    scope: 'kafka',
    client_id: 'me',
    client_assertion: 'a.b.c',
    client_assertion_type: 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer',
  }
  deepEqual(requests, [{ authorization: undefined, form }])
})

test('errors name the endpoint and the cause, and never quote the response', async t => {
  const endpoint = await startFormEndpoint(t)
  for (const [status, body, cause] of [
    [401, '{"error":"invalid_client"}', 'the endpoint returned HTTP 401 (invalid_client)'],
    [400, '{"error":"hunter2"}', 'the endpoint returned HTTP 400'],
    [200, 'hunter2', 'the response is not a JSON object with an access_token'],
    [200, 'x'.repeat(300_000), 'the response is larger than 256 KiB'],
  ] as const) {
    Object.assign(endpoint, { status, body })
    await rejects(tokens(endpoint.url)(), { message: `no token from ${endpoint.url}: ${cause}` })
  }
  endpoint.body = undefined
  const shortTimeout = tokens(endpoint.url, { properties: { 'sasl.login.read.timeout.ms': '1' }, clock: systemClock })
  await rejects(shortTimeout(), /timed out \(sasl.login.read.timeout.ms\)/)
})
