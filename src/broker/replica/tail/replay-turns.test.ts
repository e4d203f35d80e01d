/** Old clients replay a mirror through a node that has only its tail. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ByteBudget } from '../../../core/async/byte-budget.ts'
import { offsets, query, target } from '../fakes/fetches.ts'
import { dated, Mirror } from '../fakes/tailed-mirror.ts'
import { fetchFromLog } from '../fetch-from-log.ts'
import type { FetchQuery, FetchTarget } from '../fetch-query.ts'
import { ResponseMemory } from '../response-memory.ts'
import { TURN_BYTES_MAX } from './replay-turns.ts'

/** The node's reads from brokers wait while `held` is set. */
async function start(t: TestContext) {
  const mirror = await Mirror.start()
  t.after(() => mirror.cluster.close())
  await mirror.append(60, dated)
  await mirror.cluster.kill(2, 'process')
  const brokers = mirror.leader.tails?.brokers
  ok(brokers)
  const gate = { held: undefined as Promise<void> | undefined }
  const read = brokers.read.bind(brokers)
  const { mock } = t.mock.method(brokers, 'read', async (...args: Parameters<typeof read>) => {
    await gate.held
    return await read(...args)
  })
  const fetch = (targets: readonly Partial<FetchTarget>[], change: Partial<FetchQuery> = {}) => {
    const wanted = targets.map(each => target(mirror.leader, each))
    return fetchFromLog(mirror.replicas, query(wanted, change), mirror.clock)
  }
  const requested = () => mock.calls.map(call => call.arguments[1])
  return { mirror, gate, fetch, requested }
}

test('sixty replays take turns with pauses, and neither live data nor a follower waits for them', async t => {
  const { mirror, gate, fetch, requested } = await start(t)
  const { clock } = mirror
  const slowBroker = Promise.withResolvers<void>()
  gate.held = slowBroker.promise
  const budget = new ByteBudget(100 * TURN_BYTES_MAX)
  const clients = Array.from({ length: 60 }, () => new AbortController())
  const replays = clients.map(({ signal }, client) =>
    fetch([{ fetchOffset: client % 10, partitionBytesMax: 1e9 }], {
      signal,
      bytesMax: 1e9,
      memory: new ResponseMemory(budget, signal),
    }),
  )
  await clock.advance(20)
  deepStrictEqual([requested().length, budget.usedBytes], [2, 2 * TURN_BYTES_MAX])
  ok(requested().every(({ allocate }) => allocate !== undefined))

  gate.held = undefined
  deepStrictEqual(offsets((await fetch([{ fetchOffset: 59 }]))[0]), [59])
  const follower = fetch([{ fetchOffset: 20 }], { replicaId: 2, maxWaitMs: 500 })
  await clock.advance(0)
  await follower
  await clock.advance(0)
  strictEqual(offsets((await fetch([{ fetchOffset: 20 }], { replicaId: 2 }))[0])[0], 20)

  clients.at(-1)?.abort()
  const before = requested().length
  slowBroker.resolve()
  await clock.advance(0)
  await clock.advance(39)
  strictEqual(requested().length, before)
  await clock.advance(1)
  const firstOffsets = (await Promise.all(replays)).map(([fetched]) => offsets(fetched)[0])
  deepStrictEqual(firstOffsets, [...clients.slice(1).map((_, client) => client % 10), undefined])
  strictEqual(requested().length, before + 57)
})

test('a replay reads nothing from a broker that its response may have no room for', async t => {
  const { fetch, requested } = await start(t)
  const targets = Array.from({ length: 8 }, (_, fetchOffset) => ({ fetchOffset, partitionBytesMax: 2000 }))
  const fetched = await fetch(targets, { bytesMax: 4500 })
  deepStrictEqual(fetched.map(offsets), [[0, 1], [1, 2], [], [], [], [], [], []])
  strictEqual(requested().length, 2)
})
