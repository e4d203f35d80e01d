/** Which mirrors are reported to hold visible fillers, and how often their logs are read. */
import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { systemClock } from '../../../../core/async/clock.ts'
import { ZERO_UUID } from '../../../../core/uuid.ts'
import { StoredFacts } from '../append/stored-facts.ts'
import type { WriterStore } from '../append/writer-ports.ts'
import { FillerWatch } from './filler-watch.ts'

function fixture() {
  const values = new Map<string, Buffer | null>()
  const calls = { gets: 0, puts: 0 }
  const store = {
    get(key) {
      calls.gets++
      return values.get(key) ?? undefined
    },
    async put(key, value) {
      calls.puts++
      values.set(key, value)
    },
    version: () => calls.puts,
  } as WriterStore
  const log = { nowMs: 0, reads: 0, result: async () => false }
  const isClean = (): Promise<boolean> => {
    log.reads++
    return log.result()
  }
  const watch = new FillerWatch({ store, isClean, clock: { ...systemClock, monotonicMs: () => log.nowMs } })
  const warningAt = async (nowMs: number): Promise<string> => {
    log.nowMs = nowMs
    watch.warning(ZERO_UUID, 2)
    await setImmediate()
    return watch.warning(ZERO_UUID, 2) ?? ''
  }
  return { log, calls, watch, warningAt, facts: new StoredFacts(store, ZERO_UUID, 1) }
}

test('fillers before a start offset are reported until they are deleted, without a read', async () => {
  const { log, warningAt, facts } = fixture()
  await facts.save('startOffset', 100)
  match(await warningAt(0), /empty fillers in partition 1\./)
  await facts.remove('startOffset')
  equal(await warningAt(0), '')
  equal(log.reads, 0)
})

test('a topic without a warning is read again only when the store or its number of partitions has changed', async () => {
  const { calls, watch, facts } = fixture()
  await facts.save('startOffset', 100)
  equal(watch.warning(ZERO_UUID, 1), undefined)
  const { gets } = calls
  equal(watch.warning(ZERO_UUID, 1), undefined)
  equal(calls.gets, gets)
  match(watch.warning(ZERO_UUID, 2) ?? '', /empty fillers in partition 1\./)
  await facts.remove('startOffset')
  equal(watch.warning(ZERO_UUID, 2), undefined)
  await facts.save('acceptsFillers', true)
  match(watch.warning(ZERO_UUID, 2) ?? '', /partition 1 can still get fillers/)
})

test('tombstones are reported until a read finds none, also while reads fail', async () => {
  const { log, warningAt, facts } = fixture()
  await facts.save('tombstonesEnd', 100)
  match(await warningAt(0), /filler tombstones.* in partition 1\./)
  log.result = () => Promise.reject(new Error('no leader'))
  match(await warningAt(15_000), /filler tombstones/)
  log.result = async () => true
  match(await warningAt(29_999), /filler tombstones/)
  equal(await warningAt(30_000), '')
  equal(await warningAt(90_000), '')
  equal(log.reads, 3)
})
