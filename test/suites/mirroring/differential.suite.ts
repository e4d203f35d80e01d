/**
 * Random histories against real Kafka. Kafka's Java clients compare source and mirror, and a difference without a
 * matching incident fails. LOCKSTEP_ROUNDS is the number of histories, and LOCKSTEP_SEED the seed of the first. A seed
 * fixes the actions of a history, but not when Kafka's cleaner runs.
 */

import { notEqual } from 'node:assert/strict'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { chosenSeed } from '../../../src/core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../src/core/fakes/seeded-random.ts'
import { compareAgedTopics } from '../../support/differential/aged-topics.ts'
import { hasFailed, keepsDeletedKeys } from '../../support/differential/compare.ts'
import { historyWithBacklog, roundCount } from '../../support/differential/history.ts'
import { compareKnownCases, knownCases } from '../../support/differential/known-cases.ts'
import { createLinks, eagerLogs, forgetfulSource, hasFaults, roundMsMin } from '../../support/differential/settings.ts'
import { Wave } from '../../support/differential/wave.ts'
import { eventually } from '../../support/eventually.ts'
import { sourceVersion } from '../../support/kafka/jars.ts'
import { skipWithout } from '../../support/requirements.ts'
import { chosenRounds, integerBelow } from '../../support/scenarios/chance.ts'
import { chosenDestination, startDestination } from '../../support/scenarios/destination.ts'
import { type MirrorFixture, startMirrorFixture } from '../../support/scenarios/mirror-fixture.ts'

const skip = skipWithout('java')
const seed = chosenSeed()
const mode = chosenDestination() ? 'joined' : 'standalone'
const count = chosenRounds(60)

let fixture: MirrorFixture

before(async () => {
  if (skip !== false) return
  const destination = startDestination(chosenDestination(), eagerLogs)
  const properties = { ...forgetfulSource, 'log.flush.start.offset.checkpoint.interval.ms': '500' }
  fixture = await startMirrorFixture(sourceVersion(), { properties, destination })
  await createLinks(fixture.node, fixture.cluster.bootstrap)
})
after(() => fixture?.close())

/** A single broker that is killed before its next checkpoint forgets a DeleteRecords that the mirror has followed. */
async function logStartsStored(): Promise<void> {
  const file = join(fixture.cluster.node(1).dataDirectory, 'log-start-offset-checkpoint')
  // The first checkpoint may have begun before the deletion.
  for (let checkpoint = 0; checkpoint < 2; checkpoint++) {
    const { mtimeMs } = await stat(file)
    await eventually(async () => notEqual((await stat(file)).mtimeMs, mtimeMs))
  }
}

test('aged topics have the searches, offsets, lag, retention and compaction of their sources', { skip }, () =>
  compareAgedTopics(fixture, 'batches'),
)

test(
  `markers and tombstones that the source removes during a pause are repaired and reported [aborted: ${mode}] [compaction: ${mode}] [repair: ${mode}]`,
  { skip },
  () => compareKnownCases(fixture, knownCases),
)

test(`every difference has an incident in ${count} random histories from seed ${seed} [offsets: ${mode}] [aborted: ${mode}]`, {
  skip,
}, async t => {
  const wave = new Wave(
    fixture,
    Array.from({ length: count }, (_, index) => historyWithBacklog(seed + index)),
  )
  const random = seededRandom(seed)
  const someRound = () => 2 + integerBelow(roundCount - 3, random)
  const [sourceKill, throttled, ...nodeKills] = hasFaults ? Array.from({ length: 4 }, someRound) : []
  const setQuota = (bytesPerSecond?: number) =>
    fixture.sides.source.call('history-step', { op: 'quota', bytesPerSecond })
  await wave.create()
  for (let round = 0; round < roundCount; round++) {
    if (round === throttled) await setQuota(100 * count)
    await wave.playRound(round, () => (nodeKills.includes(round) ? fixture.node.crash() : delay(roundMsMin)))
    if (round - 1 === throttled) await setQuota()
    if (round === 0) await wave.caughtUp()
    if (round !== sourceKill) continue
    await logStartsStored()
    await fixture.cluster.node(1).kill()
    await fixture.cluster.node(1).start()
  }
  for (const topic of hasFaults ? await wave.omitHangingSources() : [])
    t.diagnostic(`${topic} is left out, because a transaction hangs at the source since the kill`)
  await wave.finish()
  const seen = [...wave.observations.values()]
  for (const kind of ['out_of_range', 'lost_marker', 'lost_tombstone'])
    t.diagnostic(`histories with ${kind}: ${seen.filter(one => one.events.some(({ event }) => event === kind)).length}`)
  t.diagnostic(
    `without room for markers: ${seen.filter(hasFailed).length}, for tombstones: ` +
      `${seen.filter(keepsDeletedKeys).length}`,
  )
  wave.assertNoFailures()
})
