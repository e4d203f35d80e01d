/** Brokers and connections that do not respond. */

import { deepEqual, equal, notEqual, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { DEFAULTS } from '../../../adapters/source/fakes/fetch-bench.ts'
import { type Clock, systemClock } from '../../../core/async/clock.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../../core/logger.ts'
import { respondToApiVersions, startRaw } from '../../network/fakes/raw-server.ts'
import { MetadataApi } from '../../protocol/messages/03-metadata.ts'
import { BrokerPool, type Lane } from './broker-pool.ts'

test('a timeout also closes the idle connections to the same broker', async t => {
  const clock = new ManualClock()
  const settings = { ...DEFAULTS, clusterId: undefined }
  const pool = new BrokerPool({ settings, clock, random: () => 0.5, logger: silentLogger })
  t.after(() => pool.close())
  const startSilent = () =>
    startRaw(t, (frame, socket) => frame.readInt16BE(0) === 18 && respondToApiVersions(frame, socket))
  const connect = (port: number) => pool.connectToServer(`127.0.0.1:${port}`)
  const port = await startSilent()
  const [waiting, idle, elsewhere] = [await connect(port), await connect(port), await connect(await startSilent())]
  const timedOut = rejects(waiting.send(MetadataApi, { topics: [] }), { kind: 'timeout' })
  await clock.advance(29_000)
  const recent = await connect(port)
  await clock.advance(1000)
  await timedOut
  await waiting.closed
  deepEqual([idle.isOpen, recent.isOpen, elsewhere.isOpen], [false, true, true])
})

function destinationPool(t: TestContext, ports: readonly number[], clock: Clock = systemClock): BrokerPool {
  const settings = { ...DEFAULTS, clusterId: undefined }
  const pool = new BrokerPool({
    settings,
    remote: 'destination',
    failsFast: true,
    clock,
    random: () => 0.5,
    logger: silentLogger,
  })
  t.after(() => pool.close())
  pool.learnBrokers(ports.map((port, index) => ({ id: index + 1, host: '127.0.0.1', port, rack: null })))
  return pool
}

test('requests for the controller do not share a connection with the others', async t => {
  const pool = destinationPool(t, [await startRaw(t, respondToApiVersions)])
  const connectionOf = (lane: Lane) => pool.sendToAny(async connection => connection, undefined, lane)
  const forController = await connectionOf('controller')
  notEqual(await connectionOf('broker'), forController)
  equal(await pool.sendToFirstThatServes(async connection => connection, undefined, 'controller'), forController)
})

test('a broker that could not be reached is named, and avoided while another caller connects to it', async t => {
  let attempts = 0
  const cutOff = await startRaw(t, (_frame, socket) => ++attempts === 1 && socket.resetAndDestroy())
  const port = await startRaw(t, respondToApiVersions)
  const pool = destinationPool(t, [cutOff, port])
  await rejects(pool.sharedTo(1), /destination broker 1 cannot be reached/)
  pool.sharedTo(1).catch(() => {})
  equal(await pool.sendToAny(async connection => connection.port, AbortSignal.timeout(5000)), port)
})

test('after a connect timeout, callers get that error soon, and the broker is used again when it responds', async t => {
  const clock = new ManualClock()
  let isSilent = true
  const pool = destinationPool(t, [await startRaw(t, (...frame) => isSilent || respondToApiVersions(...frame))], clock)
  const secondsToFail = async (): Promise<number> => {
    let seconds = 0
    let hasFailed = false
    const failed = rejects(pool.connectTo(1), /broker 1 .*cannot be reached/).finally(() => (hasFailed = true))
    for (await clock.advance(0); !hasFailed; seconds++) await clock.advance(1000)
    await failed
    return seconds
  }
  ok((await secondsToFail()) > 5)
  equal(await secondsToFail(), 2)
  isSilent = false
  await pool.connectTo(1)
  deepEqual(pool.unreached, [])
})
