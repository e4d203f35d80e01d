/** Which calls share a request, and how failures and aborts stay with their call. */
import { deepStrictEqual, rejects, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { Batcher } from './batcher.ts'

function doubler(options: { itemsMax?: number; serial?: boolean } = {}) {
  const requests: (readonly number[])[] = []
  const signals: AbortSignal[] = []
  const gate = Promise.withResolvers<void>()
  const batcher = new Batcher<number, number>(async (items, signal) => {
    requests.push(items)
    signals.push(signal)
    await gate.promise
    return items.map(item => (item < 0 ? new Error('negative') : item * 2))
  }, options)
  return { batcher, requests, signals, gate }
}

test('calls of one turn share a request, and a bad item fails alone', async () => {
  const { batcher, requests, gate } = doubler({ itemsMax: 3 })
  gate.resolve()
  const call = async (item: number): Promise<number | string> => {
    for (let step = 0; step < item * 10; step++) await undefined
    return batcher.call(item).catch(String)
  }
  deepStrictEqual(await Promise.all([-1, 1, 2, 3].map(call)), ['Error: negative', 2, 4, 6])
  deepStrictEqual(requests, [[-1, 1, 2], [3]])
})

for (const serial of [false, true])
  test(`a call does not join a request in flight (serial: ${serial})`, async () => {
    const { batcher, requests, gate } = doubler({ serial })
    const calls: Promise<number>[] = []
    for (const item of [1, 2, 3]) {
      calls.push(batcher.call(item))
      await turn()
    }
    gate.resolve()
    deepStrictEqual(await Promise.all(calls), [2, 4, 6])
    deepStrictEqual(requests, serial ? [[1], [2, 3]] : [[1], [2], [3]])
  })

test('a failed request fails all its calls', async () => {
  const { batcher, gate } = doubler()
  const calls = [1, 2].map(item => rejects(batcher.call(item), /disconnected/))
  await turn()
  gate.reject(new Error('disconnected'))
  await Promise.all(calls)
})

test('a request is aborted only when all its callers have aborted', async () => {
  const { batcher, signals } = doubler()
  const callers = [new AbortController(), new AbortController()]
  const calls = callers.map(({ signal }) => rejects(batcher.call(1, signal), /stopped/))
  await turn()
  for (const [index, caller] of callers.entries()) {
    strictEqual(signals[0]?.aborted, false)
    caller.abort(new Error('stopped'))
    await calls[index]
  }
  strictEqual(signals[0]?.aborted, true)
})
