/** The listener over time: idle connections, answers that nobody reads, closing, too many connections. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventually } from '../../../test/support/eventually.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { completes } from './fakes/completes.ts'
import { echo, request, start, tick } from './fakes/listener-bench.ts'
import { RawClient } from './fakes/raw-client.ts'
import type { RequestHandler } from './request-handler.ts'

test('an idle connection is closed, one whose request is being handled is not', async t => {
  const clock = new ManualClock()
  const started = Promise.withResolvers<void>()
  const response = Promise.withResolvers<Buffer[]>()
  const handler: RequestHandler = () => {
    started.resolve()
    return response.promise
  }
  const { connect, server } = await start(t, handler, { clock, idleTimeoutMs: 1000 })
  const [idle, busy] = [await connect(), await connect()]
  while (server.connectionCount < 2) await tick()
  await busy.write(request(1))
  await started.promise
  await clock.advance(1200)
  await idle.closed
  response.resolve([])
  assert.equal((await busy.next()).readInt32BE(0), 1)
  await clock.advance(1200)
  await busy.closed
})

test('without an idle timeout nothing is closed', async t => {
  const clock = new ManualClock()
  const { connect, server } = await start(t, echo, { clock, idleTimeoutMs: -1 })
  const client = await connect()
  while (server.connectionCount < 1) await tick()
  await clock.advance(1e9)
  await client.write(request(6))
  assert.equal((await client.next()).readInt32BE(0), 6)
})

test('a client that never reads its answer is closed after the idle timeout', async t => {
  const clock = new ManualClock()
  const { connect, server } = await start(t, async () => [Buffer.alloc(64 << 20)], { clock, idleTimeoutMs: 1000 })
  const client = await connect()
  client.socket.pause()
  await client.write(request(1))
  for (let i = 0; i < 50; i++) await tick()
  assert.equal(server.connectionCount, 1)
  await clock.advance(1200)
  await eventually(() => assert.equal(server.connectionCount, 0))
})

test('close lets a running request end and refuses new connections', async t => {
  const started = Promise.withResolvers<void>()
  const response = Promise.withResolvers<Buffer[]>()
  const { connect, server } = await start(t, () => {
    started.resolve()
    return response.promise
  })
  const [idle, busy] = [await connect(), await connect()]
  await busy.write(request(1))
  await started.promise
  const closing = server.close()
  await idle.closed
  await assert.rejects(RawClient.connect(server.port), { code: 'ECONNREFUSED' })
  response.resolve([Buffer.from('done')])
  assert.equal((await busy.next()).subarray(4).toString(), 'done')
  await closing
  await busy.closed
})

test('close does not wait longer than its timeout for a request that never ends', async t => {
  const started = Promise.withResolvers<void>()
  const { connect, server } = await start(t, () => {
    started.resolve()
    return new Promise(() => {})
  })
  const client = await connect()
  await client.write(request(1))
  await started.promise
  await completes(server.close(10), 'closing the listener')
  await completes(client.closed, 'closing the connection')
})

test('more connections than allowed are refused with a line in the log', async t => {
  const { connect, logger } = await start(t, echo, { maxConnections: 1 })
  const first = await connect()
  const second = await connect()
  await second.closed
  assert.match(logger.lines[0] ?? '', /rejecting a connection from .*: the limit of 1 connections is reached/)
  await first.write(request(4))
  assert.equal((await first.next()).readInt32BE(0), 4)
})
