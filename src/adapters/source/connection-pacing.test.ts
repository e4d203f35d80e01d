/** When connections to a source broker start: the pace of a node, the reconnect backoff, and the backfill's room. */

import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { sleep } from '../../core/async/clock.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { BrokerGates } from '../../kafka/client/pool/broker-gates.ts'
import { type ConnectionPurpose, ReconnectBackoff } from '../../kafka/client/pool/reconnect-backoff.ts'
import type { BrokerConnection } from '../../kafka/network/broker-connection.ts'
import { ConnectionError, type ConnectionErrorKind } from '../../kafka/network/connection-error.ts'
import { BackfillConnections } from './fetch/backfill-connections.ts'

const { signal } = new AbortController()

test('links share the pace of a broker, essential connections go first, and a rejection slows all', async () => {
  const clock = new ManualClock()
  const gates = new BrokerGates(clock)
  const starts: string[] = []
  const note = (name: string, turn: Promise<void>) => turn.then(() => starts.push(`${name} ${clock.monotonicMs()}`))
  await note('first', gates.of('a').turn(250, signal))
  void note('optional', gates.of('a').optionalTurn(250, signal))
  const given = new AbortController()
  const abandoned = rejects(gates.of('a').turn(250, given.signal))
  void note('second', gates.of('a').turn(250, signal))
  void note('elsewhere', gates.of('b').turn(250, signal))
  given.abort()
  await Promise.all([abandoned, clock.advance(500)])
  await note('unpaced', gates.of('a').turn(0, signal))
  gates.of('a').slowDown()
  void note('slowed', gates.of('a').turn(0, signal))
  await clock.advance(2000)
  deepEqual(starts, ['first 0', 'elsewhere 0', 'second 250', 'optional 500', 'unpaced 500', 'slowed 1500'])
})

function failingBroker(
  kind: ConnectionErrorKind,
  reconnectBackoff = { initialMs: 50, maxMs: 1000, isExplicit: false },
) {
  const clock = new ManualClock()
  const settings = { reconnectBackoff, connectTimeoutMs: 3000 }
  const backoff = new ReconnectBackoff({ settings, clock, random: () => 0.5 })
  const broker = { attemptsMs: [] as number[], isUp: false }
  const open = async (): Promise<void> => {
    broker.attemptsMs.push(clock.monotonicMs())
    if (!broker.isUp) throw new ConnectionError(kind, 'no')
  }
  return { clock, broker, connect: (purpose: ConnectionPurpose) => backoff.connect('a', purpose, open, signal) }
}

test('a retriable rejection is repeated with a doubling backoff until the connect timeout', async () => {
  const { clock, broker, connect } = failingBroker('retriable')
  await Promise.all([rejects(connect('request'), { kind: 'retriable' }), clock.advance(5000)])
  deepEqual(broker.attemptsMs, [0, 50, 150, 350, 750, 1550, 2550])
})

test('fetch slots share one attempt per backoff, while a request tries at once', async () => {
  const { clock, broker, connect } = failingBroker('tcp')
  const slots = () => Promise.all([rejects(connect('fetch')), rejects(connect('fetch'))])
  await slots()
  await Promise.all([slots().then(slots), clock.advance(150)])
  broker.isUp = true
  await connect('request')
  await connect('fetch')
  deepEqual(broker.attemptsMs, [0, 0, 50, 150, 150, 150])
})

test('a backoff that the link sets holds for requests too, which fail without waiting', async () => {
  const { clock, broker, connect } = failingBroker('tcp', { initialMs: 5000, maxMs: 5000, isExplicit: true })
  await rejects(connect('request'))
  broker.isUp = true
  await clock.advance(3000)
  await rejects(connect('request'), { kind: 'tcp' })
  await rejects(connect('fetch'), { kind: 'tcp' })
  await clock.advance(2000)
  await connect('request')
  deepEqual(broker.attemptsMs, [0, 5000])
})

test('a backfill that holds exactly the last places notices it, and also yields to a stalled connection', async () => {
  const clock = new ManualClock()
  const gates = new BrokerGates(clock)
  let free = 8
  const connectOptional = async (): Promise<BrokerConnection> => {
    await sleep(clock, 10)
    if (free === 0) throw new ConnectionError('closed', 'the broker closed the connection')
    free--
    return { isOpen: true, close: () => void free++ } as BrokerConnection
  }
  const onRoomNeeded = (makeRoom: (id: number) => boolean) => gates.onRoomNeeded(key => makeRoom(Number(key)), signal)
  const pool = { connectOptional, onRoomNeeded, hasQueue: () => false, signal }
  const connections = new BackfillConnections({ pool, clock, logger: silentLogger }).to(1)
  const acquired = Promise.all(Array.from({ length: 8 }, () => connections.acquire()))
  await clock.advance(100)
  for (const connection of await acquired) connections.release(connection)
  equal(free, 0)
  await clock.advance(500)
  equal(free, 4)
  const gate = gates.of('1')
  gate.watch(() => gate.makeRoom())
  await clock.advance(2000)
  equal(free, 6)
  equal(gates.of('2').makeRoom(), false)
})
