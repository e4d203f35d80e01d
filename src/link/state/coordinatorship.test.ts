/** When a node is the link coordinator: terms, what comes first, what keeps it out. */

import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { silentLogger } from '../../core/logger.ts'
import { sampleLink } from '../fakes/sample-records.ts'
import type { SecretBox, StateLog, StateRecord } from '../ports/index.ts'
import { missingKeyWarning } from './cluster-key.ts'
import { Coordinatorship } from './coordinatorship.ts'
import { DesiredState } from './desired-state.ts'
import { coordinatorStateRecord, decodeStateRecord, linkStateRecord } from './records/record-codec.ts'
import { StateJournal } from './state-journal.ts'

function fixture(how: { term?: number; vacancy?: string; missingKey?: () => string | undefined } = {}) {
  const clock = new ManualClock()
  const reported: string[] = []
  const listeners = new Set<() => void>()
  const state = { term: how.term, failure: undefined as Error | undefined, handOver: true }
  const stateLog: StateLog = {
    open: async () => {
      if (state.failure) throw state.failure
    },
    append: async records => {
      if (state.failure) throw state.failure
      reported.push(`append ${records.length}`)
    },
    close: async () => {},
    leadership: {
      get term() {
        return state.term
      },
      vacancy: how.vacancy,
      onChanged: listener => {
        listeners.add(listener)
        return () => listeners.delete(listener)
      },
      lateRequestsMs: 10_000,
      position: 0,
      reached: async () => {},
      caughtUp: async () => {},
      propose: async () => {},
      onProposal: () => {},
      handOver: async () => {
        reported.push('hand over')
        return state.handOver
      },
    },
  }
  const coordinatorship = new Coordinatorship({
    stateLog,
    journal: new StateJournal(stateLog),
    missingKey: how.missingKey ?? (() => undefined),
    onRecords: () => {},
    replayed: () => reported.push('replayed'),
    began: () => reported.push('began'),
    ended: () => reported.push('ended'),
    clock,
    random: seededRandom(1),
    logger: silentLogger,
  })
  const change = async (term: number | undefined) => {
    state.term = term
    for (const listener of listeners) listener()
    for (let turn = 0; turn < 20; turn++) await Promise.resolve()
  }
  return { coordinatorship, clock, reported, state, change }
}

test('a node replays first, and coordinates once its own no-op is durable in the term that it was offered', async () => {
  const { coordinatorship, reported, change } = fixture()
  await coordinatorship.start()
  deepEqual([reported, coordinatorship.isReplayed, coordinatorship.isHeld], [['replayed'], true, false])
  await change(4)
  deepEqual([reported.slice(1), coordinatorship.isHeld], [['append 1', 'began'], true])
  await coordinatorship.stop()
  equal(coordinatorship.isHeld, false)
})

test('another term ends the one before, also where the same node has it', async () => {
  const { coordinatorship, reported, change } = fixture({ term: 1 })
  await coordinatorship.start()
  reported.length = 0
  await change(3)
  deepEqual(reported, ['ended', 'append 1', 'began'])
  await change(undefined)
  deepEqual([reported.slice(3), coordinatorship.isHeld], [['ended'], false])
  await coordinatorship.stop()
})

test('what cannot be taken over now is tried again', async () => {
  const { coordinatorship, clock, reported, state } = fixture({ term: 1 })
  state.failure = new Error('no replica is in sync')
  await coordinatorship.start()
  equal(coordinatorship.isReplayed, false)
  state.failure = undefined
  await clock.advance(60_000)
  deepEqual(reported, ['replayed', 'append 1', 'began'])
  await coordinatorship.stop()
})

test('nothing of a predecessor can be on its way once the node has coordinated for long enough', async () => {
  const { coordinatorship, clock } = fixture({ term: 1 })
  await coordinatorship.start()
  let isOver = false
  const waited = coordinatorship.undisturbed().then(() => {
    isOver = true
  })
  await clock.advance(9999)
  equal(isOver, false)
  await clock.advance(1)
  await waited
  await coordinatorship.undisturbed()
  await coordinatorship.stop()
  const another = fixture({ term: 1 })
  await another.coordinatorship.start()
  const stopped = rejects(another.coordinatorship.undisturbed())
  await another.coordinatorship.stop()
  await stopped
})

test('a node that lacks a secret key hands over to another node and does not begin', async () => {
  const { coordinatorship, reported, change } = fixture({ missingKey: () => 'the key is missing' })
  await coordinatorship.start()
  await change(2)
  deepEqual([reported.slice(1), coordinatorship.isHeld], [['hand over'], false])
  await coordinatorship.stop()
})

test('a node that lacks a secret key coordinates while no other node can', async () => {
  const { coordinatorship, state, reported, change } = fixture({ term: 1, missingKey: () => 'the key is missing' })
  state.handOver = false
  await coordinatorship.start()
  deepEqual([reported.at(-1), coordinatorship.isHeld], ['began', true])
  state.handOver = true
  await change(1)
  equal(reported.at(-1), 'hand over')
  await coordinatorship.stop()
})

test('the cluster key and the keys of stored secrets are reported when missing', () => {
  const knowing = (...ids: string[]): Pick<SecretBox, 'knows'> => ({ knows: id => ids.includes(id) })
  const state = (...records: StateRecord[]) => {
    const desired = new DesiredState()
    for (const record of records) desired.apply(decodeStateRecord(record))
    return desired
  }
  const sealing = (keyId: string) =>
    linkStateRecord(sampleLink({ configs: new Map([['sasl.jaas.config', `sealed:1:${keyId}:AAAA`]]) }))
  equal(missingKeyWarning(state(), undefined), undefined)
  equal(missingKeyWarning(state(coordinatorStateRecord()), knowing()), undefined)
  equal(missingKeyWarning(state(coordinatorStateRecord('new'), sealing('old')), knowing('new', 'old')), undefined)
  match(missingKeyWarning(state(coordinatorStateRecord('new'), sealing('old')), knowing('new')) ?? '', /key old,/)
  match(missingKeyWarning(state(coordinatorStateRecord('new')), knowing('old')) ?? '', /key new,/)
  // A no-op that names none leaves it as it was.
  match(missingKeyWarning(state(coordinatorStateRecord('new'), coordinatorStateRecord()), knowing()) ?? '', /new/)
})

test('a state topic that cannot be opened and a missing coordinator are faults', async () => {
  const { coordinatorship, state, clock } = fixture({ vacancy: 'it has no leader' })
  state.failure = new Error('broker 1001 is cordoned')
  await coordinatorship.start()
  deepEqual(coordinatorship.fault, 'the link state cannot be loaded: broker 1001 is cordoned')
  state.failure = undefined
  for (let step = 0; step < 3; step++) await clock.advance(10_000)
  deepEqual(coordinatorship.fault, 'there is no link coordinator: it has no leader')
  await coordinatorship.stop()
})

test('a term is taken over however soon after the previous change it is offered', async () => {
  for (let microtasks = 0; microtasks < 10; microtasks++) {
    const { coordinatorship, change } = fixture()
    await coordinatorship.start()
    void change(undefined)
    for (let count = 0; count < microtasks; count++) await Promise.resolve()
    await change(2)
    equal(coordinatorship.isHeld, true, `after ${microtasks} microtasks`)
    await coordinatorship.stop()
  }
})

test('a node reports whether link requests wait for the replay or for a takeover', async () => {
  const { coordinatorship, change } = fixture()
  equal(coordinatorship.whyLoading, 'the link state is being replayed')
  await coordinatorship.start()
  equal(coordinatorship.whyLoading, undefined)
  const takenOver = change(2)
  equal(coordinatorship.whyLoading, 'this node is taking over as link coordinator')
  await takenOver
  equal(coordinatorship.whyLoading, undefined)
  await coordinatorship.stop()
})
