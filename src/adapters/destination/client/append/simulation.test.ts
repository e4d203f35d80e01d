/** Random histories of faults. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chosenSeeds } from '../../../../core/fakes/chosen-seed.ts'
import { isControl } from '../../../../kafka/protocol/batches/batch-header.ts'
import { TOPIC_ID } from './fakes/fake-kafka.ts'
import { type FakeNode, type MirrorFixture, REQUEST_TIMEOUT_MS } from './fakes/mirror-fixture.ts'
import { PARTITIONS, simulate } from './fakes/random-history.ts'

const seeds = chosenSeeds(4)

async function forEachSeed(run: (seed: number) => Promise<void>): Promise<void> {
  for (const seed of seeds)
    await run(seed).catch(error => {
      throw new Error(`seed ${seed}: ${error.message}`, { cause: error })
    })
}

test('with lost and delayed requests, leader changes, expired producers and zombies, the copy is exact', () =>
  forEachSeed(async seed => {
    const fixture = await simulate(seed, { isWithinAssumptions: true })
    for (let partition = 0; partition < PARTITIONS; partition++) fixture.assertExact(partition)
  }))

test('with foreign writers and unbounded delays, the copy is exact or the mirror fails', async t => {
  let failed = 0
  await forEachSeed(async seed => {
    const fixture = await simulate(seed, { isWithinAssumptions: false })
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const reason = fixture.failures.get(partition)
      if (reason === undefined) fixture.assertExact(partition)
      else assert.match(reason, /offsets? \d+.*Kafka cannot undo an append/)
    }
    failed += fixture.failures.size
  })
  t.diagnostic(`${failed} of ${PARTITIONS * seeds.length} partitions failed`)
})

async function stop(fixture: MirrorFixture, owner: FakeNode, isCaughtUp: boolean): Promise<void> {
  if (isCaughtUp) await fixture.caughtUp(owner)
  owner.mirroring.abort()
  for (const [partition, log] of fixture.kafka.partitions.entries()) {
    let endOffset: number | undefined
    for (let attempts = 0; endOffset === undefined; attempts++) {
      assert(attempts < 100, 'the stop does not complete')
      const finishing = owner.appender.finish(TOPIC_ID, partition, { startOffset: fixture.startOffset, isCaughtUp })
      endOffset = (await fixture.result(finishing).catch(() => undefined))?.endOffset
    }
    await fixture.clock.advance(5 * REQUEST_TIMEOUT_MS)
    assert.equal(fixture.difference(partition, 0, endOffset), undefined)
    if (isCaughtUp) assert.equal(log.logEnd, fixture.sourceEnd)
    assert(log.batches.every(({ header }) => header.lastOffset < endOffset || isControl(header)))
  }
}

test('after a failover or promote amid such faults, the copy is exact and no record follows it', () =>
  forEachSeed(
    async seed =>
      void (await simulate(seed, { isWithinAssumptions: true, stop: (...at) => stop(...at, seed % 2 === 0) })),
  ))
