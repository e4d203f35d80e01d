/** The age of the oldest record that no Kafka broker has. */
import { equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { ReplicationClock } from './replication-clock.ts'

test('with many appends, the wait stays exact for the oldest record and is never understated', () => {
  const clock = new ReplicationClock()
  for (let atMs = 1; atMs <= 10_000; atMs++) clock.appended(atMs * 10, atMs)
  equal(clock.waitedMs(10_000), 9999)
  clock.replicated(90_000)
  ok(clock.waitedMs(10_000) >= 999)
  clock.replicated(100_000)
  equal(clock.waitedMs(10_000), 0)
})

test('truncated records do not wait', () => {
  const clock = new ReplicationClock()
  clock.appended(100, 1000)
  clock.appended(50, 2000)
  clock.replicated(50)
  equal(clock.waitedMs(9000), 0)
})
