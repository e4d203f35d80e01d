/** A periodic task outlives the faults of its rounds. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { SyncTask } from './sync-task.ts'

test('a task runs again after one of its conditions has thrown', async t => {
  const clock = new ManualClock()
  const isConfigured = t.mock.fn(() => true)
  isConfigured.mock.mockImplementationOnce(() => {
    throw new Error('the properties are not loaded')
  })
  const work = t.mock.fn(async () => [])
  const task = new SyncTask({ name: 'AclSync', periodMs: () => 1000, isConfigured, work, clock, logger: silentLogger })
  task.start()
  await clock.advance(1500)
  equal(work.mock.callCount(), 1)
  await task.stop()
})
