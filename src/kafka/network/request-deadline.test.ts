/**
 * A request with a deadline never reaches a broker late, whatever waits in the buffers of the process or the kernel.
 */
import { deepEqual, ok, rejects } from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { type TestContext, test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { createServer as createTlsServer } from 'node:tls'
import { Deadline } from '../../core/async/deadline.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { BrokerChannel } from './broker-channel.ts'
import { makeAuthority } from './tls/fakes/test-certificates.ts'

const TIMEOUT_MS = 1000
/** The size prefix and the header of a Produce request of version 3, without a client id. */
const HEADER_BYTES = 14

/** The broker reads nothing until `received` is called, which resolves when the connection has ended. */
async function connect(t: TestContext, isTls: boolean) {
  const { authority, host } = makeAuthority()
  const { key, certificate: cert } = host
  const server = isTls ? createTlsServer({ key, cert }) : createServer()
  t.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const accepted = once(server, isTls ? 'secureConnection' : 'connection')
  const clock = new ManualClock()
  const channel = await BrokerChannel.open({
    host: '127.0.0.1',
    port: (server.address() as AddressInfo).port,
    clientId: '',
    connectTimeoutMs: TIMEOUT_MS,
    clock,
    tls: isTls ? { options: { ca: authority.certificate }, checksHost: false } : undefined,
  })
  const socket: Socket = (await accepted)[0]
  t.after(() => socket.destroy())
  const ended = new Promise(resolve => socket.on('error', () => {}).on('close', resolve))
  const send = (body: Buffer, sendBy?: Deadline) =>
    channel.exchange({ apiKey: 0, version: 3, body: [body, Buffer.alloc(0)], timeoutMs: TIMEOUT_MS, sendBy })
  const received = async (bytesMax = Number.POSITIVE_INFINITY): Promise<Buffer> => {
    const chunks: Buffer[] = []
    let size = 0
    socket.on('data', (chunk: Buffer) => {
      chunks.push(chunk)
      size += chunk.length
      if (size >= bytesMax) socket.destroy()
    })
    await ended
    return Buffer.concat(chunks)
  }
  return { clock, send, received }
}

for (const [transport, isTls] of Object.entries({ TCP: false, TLS: true })) {
  test(`${transport}: requests with and without a deadline arrive whole and in order`, async t => {
    const { clock, send, received } = await connect(t, isTls)
    const deadline = new Deadline(clock, TIMEOUT_MS)
    const sent = Promise.allSettled(
      ['ab', 'cd', 'ef'].map(text => send(Buffer.from(text), text === 'cd' ? undefined : deadline)),
    )
    const size = HEADER_BYTES + 2
    const bytes = await received(3 * size)
    deepEqual(
      [1, 2, 3].map(count => bytes.toString('utf8', count * size - 2, count * size)),
      ['ab', 'cd', 'ef'],
    )
    await sent
  })

  test(`${transport}: a process that resumes after the deadline does not complete its request`, async t => {
    const { clock, send, received } = await connect(t, isTls)
    const body = Buffer.alloc(100)
    const sent = rejects(send(body, new Deadline(clock, TIMEOUT_MS)), /could not be sent before its timeout/)
    // No timer has fired yet.
    clock.setWallClock(clock.nowMs() + TIMEOUT_MS)
    const size = HEADER_BYTES + body.length
    ok((await received(size)).length < size)
    await sent
  })

  test(`${transport}: after a timeout, the kernel does not deliver the rest of a request`, async t => {
    const { clock, send, received } = await connect(t, isTls)
    // This fits the sender's socket buffer, but not the receiver's.
    const body = Buffer.alloc(1_000_000)
    const sent = rejects(send(body, new Deadline(clock, TIMEOUT_MS)), /no response/)
    for (let turn = 0; turn < 5; turn++) await nextTurn()
    await clock.advance(TIMEOUT_MS)
    await sent
    ok((await received()).length < body.length)
  })
}
