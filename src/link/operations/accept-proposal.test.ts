/** What the link coordinator writes of what leaders of mirror partitions propose, and what it refuses. */

import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import { sampleLink, sampleMirror } from '../fakes/sample-records.ts'
import type { StateRecord } from '../ports/index.ts'
import type { OperationContext } from '../runtime/operation-context.ts'
import { DesiredState } from '../state/desired-state.ts'
import { MirrorChanges } from '../state/mirror-changes.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import {
  decodeStateRecord,
  linkStateRecord,
  mirrorStateRecord,
  sourceEpochsStateRecord,
} from '../state/records/record-codec.ts'
import { StateJournal } from '../state/state-journal.ts'
import { acceptProposal } from './accept-proposal.ts'

const active = sampleMirror({ failures: [], transientErrors: [], stopPoints: [], together: [] })
const stopping = { action: 'failover', sinceMs: 1, keepsRetention: false, handOver: undefined } as const

/** The coordinator with one mirror; `propose` proposes and resolves to what was written, or why not. */
function coordinator(mirror: MirrorRecord = active) {
  const desired = new DesiredState()
  const appended: StateRecord[] = []
  const apply = (records: readonly StateRecord[]) => {
    for (const record of records) desired.apply(decodeStateRecord(record))
  }
  const journal = new StateJournal({
    open: async () => {},
    close: async () => {},
    append: async records => {
      appended.push(...records)
      apply(records)
    },
  })
  apply([linkStateRecord(sampleLink()), mirrorStateRecord(mirror)])
  let refusal: unknown
  const logAt = (level: string) => (_message: string, fields?: Record<string, unknown>) => {
    refusal = `${level}: ${fields?.['refusal']}`
  }
  const logger = { ...silentLogger, debug: logAt('debug'), warn: logAt('warn') }
  const changes = new MirrorChanges({ desired, journal, clock: new ManualClock() })
  const context = { desired, journal, changes, logger } as unknown as OperationContext
  const propose = async (record: StateRecord, how: { leads?: number; isCurrent?: boolean } = {}) => {
    const before = appended.length
    refusal = undefined
    await acceptProposal(context, {
      sender: 'node 1002',
      records: [record],
      isCurrent: () => how.isCurrent ?? true,
      leads: (_topicId, partition) => partition === (how.leads ?? 1),
    })
    return appended.length > before ? 'written' : String(refusal)
  }
  return { propose, desired }
}

const epochs = (partition: number) =>
  sourceEpochsStateRecord({
    topicId: active.topicId,
    partition,
    sourceClusterId: active.sourceClusterId,
    ranges: [{ epoch: 3, firstOffset: 10 }],
    ledEpochs: [7],
  })

test('epochs of a partition are written for who leads it', async () => {
  const { propose, desired } = coordinator()
  equal(await propose(epochs(1)), 'written')
  deepEqual(desired.ledEpochs(active.topicId, 1, active.sourceClusterId), [7])
  match(await propose(epochs(0)), /does not lead partition 0/)
  match(await propose(epochs(1), { isCurrent: false }), /^debug: .*outdated link state/)
})

// Who came to lead a partition after all leaders had said that they stopped would have appended behind the stop point.
test('a mirror that stops, or has stopped, begins no new leader epoch', async () => {
  match(await coordinator({ ...active, stopping }).propose(epochs(1)), /is stopping/)
  match(await coordinator({ ...active, state: 'STOPPED' }).propose(epochs(1)), /is not a mirror/)
})

test('a leader may tell of failures, troubles and incidents, and of nothing else', async () => {
  const failures = [{ partition: 1, error: 'CORRUPT_BATCH', reason: 'bad', timeMs: 4 }] as const
  const failed: MirrorRecord = { ...active, state: 'FAILED', failedFrom: 'ACTIVE', failures }
  const { propose, desired } = coordinator()
  match(await propose(mirrorStateRecord(failed), { leads: 5 }), /leads no partition/)
  match(await propose(mirrorStateRecord(failed), { isCurrent: false }), /^debug: .*outdated link state/)
  match(await propose(mirrorStateRecord({ ...active, state: 'STOPPED' })), /from ACTIVE to STOPPED is not allowed/)
  match(await propose(mirrorStateRecord({ ...active, stopping })), /may only report events/)
  match(await propose(mirrorStateRecord({ ...active, startOffsets: [0] })), /may only report events/)
  equal(await propose(mirrorStateRecord(failed)), 'written')
  equal(desired.mirror(active.linkId, active.mirrorTopic)?.state, 'FAILED')
})

test('nothing fails a mirror that stops, and nobody proposes links', async () => {
  const { propose } = coordinator({ ...active, stopping })
  match(
    await propose(mirrorStateRecord({ ...active, stopping, state: 'FAILED', failedFrom: 'ACTIVE' })),
    /the transition .* is not allowed/,
  )
  match(await propose(linkStateRecord(sampleLink({ name: 'east' }))), /may not write a record of kind link/)
  const another = { ...active, topicId: sampleLink().linkId }
  match(await propose(mirrorStateRecord(another)), /no such mirror/)
})
