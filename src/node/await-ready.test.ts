/** The wait between the start of a node and its log line, over a manual clock. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../core/fakes/manual-clock.ts'
import { silentLogger } from '../core/logger.ts'
import { awaitReady } from './await-ready.ts'

function waiting() {
  const [clock, stop] = [new ManualClock(), new AbortController()]
  const reasons = ['the link state is being replayed']
  const logged: unknown[] = []
  const logger = { ...silentLogger, info: (_message: string, fields: unknown) => void logged.push(fields) }
  const node = { health: { notReadyReasons: () => reasons }, restUrl: 'http://node:8090' }
  return { clock, stop, reasons, logged, ready: awaitReady(node, { clock, logger, signal: stop.signal }) }
}

test('a node is ready when it has no reason left, and logs the reasons of a slow start once', async () => {
  const { clock, reasons, logged, ready } = waiting()
  await clock.advance(9000)
  deepEqual(logged, [])
  await clock.advance(60_000)
  deepEqual(logged, [{ reasons: 'the link state is being replayed', rest: 'http://node:8090' }])
  equal(await Promise.race([ready, 'waiting']), 'waiting')
  reasons.pop()
  await clock.advance(50)
  equal(await ready, true)
})

test('a node that is stopped first is never ready', async () => {
  const { clock, stop, ready } = waiting()
  stop.abort()
  deepEqual([await ready, clock.pending], [false, 0])
})
