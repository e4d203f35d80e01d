/** A NAT drops a flow after about four idle minutes. TCP keepalive began after two hours, so a record waited a minute. */
import { equal, ok } from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { test } from 'node:test'
import { createServer as createTlsServer } from 'node:tls'
import { systemClock } from '../../src/core/async/clock.ts'
import { ManualClock } from '../../src/core/fakes/manual-clock.ts'
import { BrokerConnection } from '../../src/kafka/network/broker-connection.ts'
import { dial } from '../../src/kafka/network/dial.ts'
import { respondToApiVersions, startRaw } from '../../src/kafka/network/fakes/raw-server.ts'
import { makeAuthority } from '../../src/kafka/network/tls/fakes/test-certificates.ts'
import { FakeEngine, fakeContext } from '../../src/rest/fakes/fake-engine.ts'
import { buildRestApplication } from '../../src/rest/server.ts'
import { eventually } from '../support/eventually.ts'

const SOCKETS = '/proc/net/tcp'
const skip = !existsSync(SOCKETS) && 'needs Linux'
const KEEPALIVE_TIMER = '02'
const host = '127.0.0.1'

/** Reads the kernel's timer of the socket with these ports, which it shows in hundredths of a second. */
const probesWithinAMinute = (localPort = 0, remotePort = 0): Promise<void> =>
  eventually(
    () => {
      const portOf = (address = ''): number => Number.parseInt(address.split(':')[1] ?? '', 16)
      const rows = readFileSync(SOCKETS, 'utf8')
        .split('\n')
        .map(line => line.trim().split(/\s+/))
      const row = rows.find(([, local, remote]) => portOf(local) === localPort && portOf(remote) === remotePort)
      const [timer, left = ''] = row?.[5]?.split(':') ?? []
      equal(timer, KEEPALIVE_TIMER)
      ok(Number.parseInt(left, 16) <= 6000, `the first probe follows in ${Number.parseInt(left, 16) / 100} s`)
    },
    { timeoutMs: 5000 },
  )

for (const isTls of [false, true])
  test(`a connection to a broker ${isTls ? 'with' : 'without'} TLS is probed after a minute`, { skip }, async t => {
    const { authority, host: identity } = makeAuthority()
    const server = isTls ? createTlsServer({ key: identity.key, cert: identity.certificate }) : createServer()
    t.after(() => server.close())
    await once(server.listen(0, host), 'listening')
    const { port } = server.address() as AddressInfo
    const tls = isTls ? { options: { ca: authority.certificate }, checksHost: false } : undefined
    const socket = await dial({ host, port, tls, connectTimeoutMs: 5000, clock: systemClock, onBytes: () => {} })
    t.after(() => socket.destroy())
    await probesWithinAMinute(socket.localPort, port)
  })

test('a connection to the REST listener, which tunnels use, is probed after a minute', { skip }, async t => {
  const app = await buildRestApplication(fakeContext(new FakeEngine()))
  t.after(() => app.close())
  await app.listen({ host, port: 0 })
  const { port } = app.server.address() as AddressInfo
  const socket = connect(port, host)
  t.after(() => socket.destroy())
  await once(socket, 'connect')
  await probesWithinAMinute(port, socket.localPort)
})

test('a connection to a broker or controller is closed after three idle minutes', async t => {
  const port = await startRaw(t, respondToApiVersions)
  const clock = new ManualClock()
  const times = { connectTimeoutMs: 5000, requestTimeoutMs: 5000 }
  const connection = await BrokerConnection.connect({ host, port, clientId: 'test', clock, ...times })
  await clock.advance(179_999)
  ok(connection.isOpen)
  await clock.advance(1)
  equal(connection.isOpen, false)
})
