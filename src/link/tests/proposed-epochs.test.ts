/** The link coordinator becomes a partition's leader just after it has accepted the ranges of the former one. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { randomUuid } from '../../core/uuid.ts'
import { EpochLedger } from '../mirror/partition/epoch-ledger.ts'
import type { StateLog, StateRecord } from '../ports/index.ts'
import { DesiredState } from '../state/desired-state.ts'
import { decodeStateRecord, sourceEpochsStateRecord } from '../state/records/record-codec.ts'
import { StateJournal } from '../state/state-journal.ts'

const key = { topicId: randomUuid(), partition: 0, sourceClusterId: 'west' }
const ranges = [
  { epoch: 0, firstOffset: 0 },
  { epoch: 1, firstOffset: 4 },
]
const writes = {
  confirm: (ledger: EpochLedger) => ledger.confirm(),
  saveGaps: (ledger: EpochLedger) => ledger.saveGaps(undefined),
  extend: (ledger: EpochLedger) =>
    ledger.extend([{ epoch: 1, firstOffset: 9 }], { logStartOffset: 0, logEndOffset: 9, leaderEpoch: 3 }),
}

for (const outcome of ['slow', 'reported as failed'])
  for (const [name, write] of Object.entries(writes))
    test(`${name} keeps the ranges of a proposal whose append is ${outcome}`, async () => {
      const desired = new DesiredState()
      const response = Promise.withResolvers<void>()
      const responses = [response.promise]
      const unreplayed: StateRecord[] = []
      const append: StateLog['append'] = async records => {
        unreplayed.push(...records)
        await responses.shift()
        for (const record of unreplayed.splice(0)) desired.apply(decodeStateRecord(record))
      }
      const journal = new StateJournal({ open: async () => {}, append, close: async () => {} })
      journal
        .appendProposal(sourceEpochsStateRecord({ ...key, ranges, ledEpochs: [2], gaps: undefined }))
        .catch(() => {})
      const written = write(new EpochLedger(key, { desired, journal, recordsLed: true }))
      await turn()
      if (outcome === 'slow') response.resolve()
      else response.reject(new Error('timed out'))
      await written
      deepEqual(desired.epochRanges(key.topicId, 0, 'west'), ranges)
      deepEqual(desired.ledEpochs(key.topicId, 0, 'west'), name === 'extend' ? [2, 3] : [2])
    })
