/** Refresh, backoff and limits of a JWKS endpoint. */

import { equal, rejects } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type TestContext, test } from 'node:test'
import { exportJWK, generateKeyPair } from 'jose'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../../core/logger.ts'
import { jsonWebKeys } from './json-web-keys.ts'

const jwk = await exportJWK((await generateKeyPair('ES256')).publicKey)
const documentWith = (kid: string): string => JSON.stringify({ keys: [{ ...jwk, kid }] })

async function issuer(t: TestContext) {
  const endpoint = { status: 200, body: documentWith('old'), requests: 0 }
  const server = createServer((_, response) => {
    endpoint.requests++
    response.writeHead(endpoint.status, { connection: 'close', location: '/' }).end(endpoint.body)
  }).listen(0, '127.0.0.1')
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  const clock = new ManualClock()
  const times = { refreshMs: 60_000, retryBackoffMs: 1000, retryBackoffMaxMs: 5000 }
  const keys = jsonWebKeys({ url, ...times, clock, logger: silentLogger })
  const find = async (kid: string) => await keys({ alg: 'ES256', kid }, { payload: '', signature: '' })
  return { endpoint, clock, find }
}

test('cached keys stay valid during an outage, and retries back off up to the maximum', async t => {
  const { endpoint, clock, find } = await issuer(t)
  await Promise.all([find('old'), find('old')])
  endpoint.status = 503
  await clock.advance(60_000)
  for (const [index, backoffMs] of [2000, 4000, 5000, 5000].entries()) {
    await Promise.all([find('old'), rejects(find('new'), /503/)])
    await clock.advance(backoffMs - 1)
    await rejects(find('new'), /no applicable key/)
    equal(endpoint.requests, index + 2)
    await clock.advance(1)
  }
})

test('a token with a new key waits for the refresh, which removes the old key', async t => {
  const { endpoint, clock, find } = await issuer(t)
  await find('old')
  endpoint.body = documentWith('new')
  await clock.advance(60_000)
  await find('new')
  await rejects(find('old'), /no applicable key/)
  equal(endpoint.requests, 2)
})

test('oversized responses and redirects are rejected', async t => {
  const { endpoint, find } = await issuer(t)
  endpoint.body += ' '.repeat(1024 * 1024)
  await rejects(find('old'), /too large/)
  endpoint.status = 302
  await rejects(find('old'), /302/)
})
