/** A new leader whose link state lags behind its log does not take a new source epoch for a truncation. */
import { deepEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { silentLogger } from '../../core/logger.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import { MirrorPartition, type MirrorPartitionOptions } from './mirror-partition.ts'
import { EpochLedger, type LedgerOptions } from './partition/epoch-ledger.ts'

const OLD = { epoch: 0, firstOffset: 0 }
const NEW = { epoch: 1, firstOffset: 50 }
const RESPONSE = { requestedEpoch: 0, epoch: 0, endOffset: 50 }

/** The log has 100 records. The node knows only the first of the stored ranges until its first write has failed. */
function lagging(stored: readonly (typeof OLD)[]) {
  let replayed = stored.slice(0, 1)
  const failures: string[] = []
  const desired = {
    get version() {
      return replayed.length
    },
    sourceEpochs: () => ({ ranges: replayed, ledEpochs: [0] }),
    gapState: () => undefined,
    mirrorsOfTopic: () => [],
  }
  const report = async () => {
    if (replayed.length === stored.length) return
    replayed = [...stored]
    throw new Error('the link state changed concurrently')
  }
  const key = { topicId: ZERO_UUID, partition: 0, sourceClusterId: 'source' }
  const journal = { report, certainOfProposals: async () => {} }
  const ledger = new EpochLedger(key, { desired, journal, recordsLed: true } as unknown as LedgerOptions)
  const partition = new MirrorPartition({
    sourceTopicId: ZERO_UUID,
    log: { state: () => ({ logStartOffset: 0, logEndOffset: 100 }), reclaim: async () => {} },
    ledger,
    copies: {},
    metrics: { partition: 0 },
    owner: {
      failed: async (_: number, { error }: { error: string }) => void failures.push(error),
      incident: async () => {},
      onDelayed: () => {},
    },
    topicErrors: { diagnose: async () => undefined },
    settings: () => ({ truncationPolicy: 'fail' }),
    clock: new ManualClock(),
    random: seededRandom(1),
    logger: silentLogger,
  } as unknown as MirrorPartitionOptions)
  return { partition, failures }
}

test('an epoch that the node has not replayed yet is no truncation', async () => {
  const { partition, failures } = lagging([OLD, NEW])
  // The second response arrives when the node has caught up, but is for the epoch that it knew before.
  for (const decision of [await partition.onEpochEnd(RESPONSE), await partition.onEpochEnd(RESPONSE)])
    ok(typeof decision === 'object' && 'retryAfterMs' in decision)
  deepEqual([partition.position().lastSourceEpoch, failures], [1, []])
  deepEqual(await partition.onEpochEnd({ requestedEpoch: 1, epoch: 1, endOffset: 100 }), 'continue')
})

test('a truncation that the current state confirms fails the mirror', async () => {
  const { partition, failures } = lagging([OLD])
  deepEqual([await partition.onEpochEnd(RESPONSE), failures], ['stop', ['UNEXPECTED_TRUNCATION']])
})
