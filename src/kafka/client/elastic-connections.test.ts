/** Growing and shrinking against a broker with a connection limit. */

import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { sleep } from '../../core/async/clock.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { type Closable, ElasticConnections } from './elastic-connections.ts'

function limitedBroker(limit: number, min = 0) {
  const clock = new ManualClock()
  const broker = { limit, open: 0, attempts: 0, hangs: false }
  const open = async (): Promise<Closable> => {
    broker.attempts++
    await sleep(clock, broker.hangs ? 1e6 : 10)
    if (broker.open >= broker.limit) throw new Error('refused')
    broker.open++
    const connection = {
      isOpen: true,
      close: () => {
        connection.isOpen = false
        broker.open--
      },
    }
    return connection
  }
  const connections = new ElasticConnections({ open, min, max: 32, clock })
  const request = async (): Promise<void> => {
    const connection = await connections.acquire()
    await sleep(clock, 100)
    connections.release(connection)
  }
  const load = async (): Promise<void> => {
    await Promise.all([clock.advance(5000), ...Array.from({ length: 40 }, request)])
  }
  return { clock, broker, connections, request, load }
}

test('at a limit no request fails, half of the places stay free, and each repetition holds twice as long', async () => {
  const { clock, broker, connections, load } = limitedBroker(10)
  await load()
  deepEqual([broker.open, connections.limit], [5, 5])
  await clock.advance(26_000)
  deepEqual([broker.open, connections.limit], [0, 32])
  await load()
  await clock.advance(50_000)
  equal(connections.limit, 5)
  await clock.advance(6000)
  broker.limit = 100
  await load()
  equal(broker.open, 32)
})

test('attempts that hang are few, and delay no request', async () => {
  const { clock, broker, request, load } = limitedBroker(10)
  await Promise.all([request(), clock.advance(200)])
  broker.hangs = true
  await load()
  equal(broker.attempts, 5)
})

test('reports of one shortage halve the connections once', async () => {
  const { broker, connections, load } = limitedBroker(100)
  await load()
  connections.shrink()
  connections.shrink()
  equal(broker.open, 16)
})

test('without any connection requests fail, and only optional connections are then held back', async () => {
  for (const [min, limit] of [
    [0, 0],
    [1, 32],
  ]) {
    const { clock, connections, request } = limitedBroker(0, min)
    await Promise.all([rejects(request(), /refused/), rejects(request(), /refused/), clock.advance(100)])
    equal(connections.limit, limit)
  }
})
