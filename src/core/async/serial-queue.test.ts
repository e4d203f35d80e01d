/** Jobs that start at once keep their turn. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { SerialQueue } from './serial-queue.ts'

const rethrow = (error: unknown): never => {
  throw error
}

test('an idle queue returns the result of a job that does not wait, and rejects if it throws', async () => {
  const queue = new SerialQueue()
  deepEqual([queue.runNow(() => 1, rethrow), queue.length], [1, 0])
  await rejects(Promise.resolve(queue.runNow(() => rethrow(new Error('full')), rethrow)), /full/)
  equal(queue.length, 0)
})

test('later jobs wait for the job and its error handler, even if the job itself has queued them', async () => {
  const queue = new SerialQueue()
  const order: string[] = []
  const job = async () => {
    void queue.run(() => order.push('inner'))
    await turn()
    throw new Error('first')
  }
  void queue.runNow(job, error => turn().then(() => order.push((error as Error).message)))
  void queue.runNow(() => order.push('second'), rethrow)
  await queue.idle()
  deepEqual([order, queue.length], [['first', 'inner', 'second'], 0])
})
