/** A writer that knows when it can continue keeps the engine from backing off for longer. */
import { equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { LEASE_MS, MirrorFixture, REQUEST_TIMEOUT_MS } from './fakes/mirror-fixture.ts'

/** Asks a node that has mirrored one record to fill a gap behind it. */
async function retryLimitAfter({ isClean, hasLease }: { isClean: boolean; hasLease: boolean }) {
  const fixture = new MirrorFixture()
  fixture.produce('r')
  const first = fixture.assign()
  await fixture.caughtUp(first)
  fixture.kill(first)
  const node = fixture.assign(undefined, { isClean })
  await fixture.caughtUp(node)
  await fixture.clock.advance(LEASE_MS + 100)
  if (!hasLease) node.leaseEndMs = 0
  const [log] = node.logs
  ok(log)
  const result = await fixture.result(
    Promise.resolve(log.append(Buffer.alloc(0), { expectedEndOffset: 1, nextOffset: 2 })),
  )
  ok(result.kind === 'retry')
  return result.retryWithinMs
}

test('a node without a lease retries within half a lease', async () => {
  equal(await retryLimitAfter({ isClean: true, hasLease: false }), LEASE_MS / 2)
})

test('a node that waits for late requests retries when the wait ends', async () => {
  const limitMs = await retryLimitAfter({ isClean: false, hasLease: true })
  ok(limitMs !== undefined && limitMs > 0 && limitMs < REQUEST_TIMEOUT_MS, `${limitMs} ms`)
})
