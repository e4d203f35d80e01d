/** The lookup of transactional ids is paced, and survives a failed coordinator. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { TransactionalIds } from './transactional-ids.ts'

test('each producer is looked up once, and again a minute after a failure', async () => {
  const clock = new ManualClock()
  const requested: bigint[] = []
  let fails = false
  const transactionalIdOf = async (producerId: bigint) => {
    requested.push(producerId)
    if (fails) throw new Error('the coordinator is loading')
    return producerId === 2n ? undefined : `job-${producerId}`
  }
  const ids = new TransactionalIds({ transactionalIdOf }, clock)
  const [first, hidden] = [ids.of(1n), ids.of(2n)]
  await clock.advance(1000)
  deepEqual(requested, [1n])
  await clock.advance(20_000)
  deepEqual([first.transactionalId, hidden.transactionalId, ids.of(2n)], ['job-1', undefined, hidden])
  fails = true
  ids.of(3n)
  await clock.advance(30_000)
  fails = false
  ids.of(3n)
  await clock.advance(31_000)
  const retried = ids.of(3n)
  await clock.advance(1)
  equal(retried.transactionalId, 'job-3')
  deepEqual(requested, [1n, 2n, 3n, 3n])
  await ids.close()
})
