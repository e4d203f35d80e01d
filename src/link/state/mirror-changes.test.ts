/** Recovery points compare serials, so those must grow in the order in which topics durably become mirrors. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { systemClock } from '../../core/async/clock.ts'
import { sampleLink, sampleMirror } from '../fakes/sample-records.ts'
import type { StateLog, StateRecord } from '../ports/index.ts'
import { DesiredState } from './desired-state.ts'
import { MirrorChanges } from './mirror-changes.ts'
import { decodeStateRecord, linkStateRecord, mirrorStateRecord } from './records/record-codec.ts'
import { StateJournal } from './state-journal.ts'

const link = sampleLink()

function stateWithLink(): DesiredState {
  const desired = new DesiredState()
  desired.apply(decodeStateRecord(linkStateRecord(link)))
  return desired
}

function coordinatorOf(desired: DesiredState): MirrorChanges {
  const append = async (records: readonly StateRecord[]) => {
    for (const record of records) desired.apply(decodeStateRecord(record))
  }
  return new MirrorChanges({ desired, journal: new StateJournal({ append } as StateLog), clock: systemClock })
}

const serialsOf = (desired: DesiredState) => [...desired.mirrors()].map(({ serial }) => serial)

test('mirrors that share an append get different serials, and the next coordinator continues them', async () => {
  const desired = stateWithLink()
  const changes = coordinatorOf(desired)
  await Promise.all(['a', 'b'].map(mirrorTopic => changes.create(sampleMirror({ mirrorTopic }), [])))
  await coordinatorOf(desired).create(sampleMirror({ mirrorTopic: 'c' }), [])
  deepEqual(serialsOf(desired), [1, 2, 3])
})

test('a writable topic gets a new serial when it becomes a mirror, and a mirror keeps its own', async () => {
  const desired = stateWithLink()
  const changes = coordinatorOf(desired)
  const [writable, other] = [
    sampleMirror({ mirrorTopic: 'a', state: 'PENDING_MIRROR' }),
    sampleMirror({ state: 'ACTIVE' }),
  ]
  for (const record of [writable, other]) await changes.create(record, [])
  await changes.transition(other, { event: 'pause', reason: 'the operator has paused it' })
  deepEqual(serialsOf(desired), [1, 2])
  await changes.transition(writable, { event: 'caughtUp', reason: 'the other side is writable' })
  deepEqual(serialsOf(desired), [3, 2])
})

/** Each append takes a turn of the event loop. */
function slowCoordinator() {
  const desired = stateWithLink()
  const append = async (records: readonly StateRecord[]) => {
    await setImmediate()
    for (const record of records) desired.apply(decodeStateRecord(record))
  }
  const journal = new StateJournal({ append } as StateLog)
  const changes = new MirrorChanges({ desired, journal, clock: systemClock })
  const remove = () =>
    journal.appendRemoval(link.linkId, () =>
      [...desired.mirrorsOf(link.linkId).map(mirrorStateRecord), linkStateRecord(link)].map(record => ({
        ...record,
        value: null,
      })),
    )
  return { desired, changes, remove }
}

test("a change that follows the removal of its link into the journal does not bring the mirror's record back", async () => {
  const { desired, changes, remove } = slowCoordinator()
  const mirror = sampleMirror({ state: 'STOPPED' })
  await changes.create(mirror, [])
  const removed = remove()
  await rejects(
    changes.update(mirror, now => ({ ...now, stateTimeMs: 1 })),
    { code: 'LINK_NOT_FOUND' },
  )
  await removed
  deepEqual([...desired.mirrors()], [])
})

test('the removal of a link sees a mirror whose record is in flight, and no mirror is created after it', async () => {
  const { desired, changes, remove } = slowCoordinator()
  const mirror = sampleMirror({ state: 'PENDING_MIRROR' })
  await Promise.all([setImmediate().then(remove), changes.create(mirror, [])])
  deepEqual([...desired.mirrors()], [])
  await rejects(changes.create(mirror, []), { code: 'LINK_NOT_FOUND' })
})
