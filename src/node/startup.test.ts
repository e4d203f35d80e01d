/** A stop continues after a failure, and names its causes. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { Startup } from './startup.ts'

test('a stop that is not clean stops the other components, and names each failure', async () => {
  const startup = new Startup()
  const stopped: string[] = []
  startup.onStop('lock', () => stopped.push('lock'))
  startup.onStop('log store', () => Promise.reject(new Error('ENOSPC')))
  startup.onStop('listener', () => Promise.reject(new Error('busy')))
  await rejects(startup.stop(), { message: 'the node did not stop cleanly (listener: busy; log store: ENOSPC)' })
  deepEqual(stopped, ['lock'])
})
