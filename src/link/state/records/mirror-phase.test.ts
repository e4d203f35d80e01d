/** The table of phases against the meaning of the stored fields, in every combination that the engine can store. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import type { MirrorState } from '../../../core/vocabulary/mirror-states.ts'
import * as phases from './mirror-phase.ts'
import { newReversal } from './mirror-record.ts'
import { followsSource, hasMirrorLog, isOrdinaryLog, mirrorTopicTable, outcomeOf } from './mirror-topic-state.ts'

const predicates = { ...phases }
const states = Object.keys(mirrorTopicTable).filter(state => state !== 'none') as MirrorState[]
const handOvers = [undefined, { plan: '', endOffsets: [], warnings: [] }]
const reversals = (['admitted', 'leaving', 'refused'] as const).flatMap(writers =>
  [undefined, 'why'].map(givenUp => ({
    ...newReversal({ paused: false, sinceMs: 0, request: 0, together: [], writers }),
    givenUp,
  })),
)
const restore = { paused: false, exportsTail: false, sinceMs: 0, truncations: [], plan: '', awaitsExport: false }

function* records(): Generator<phases.PhaseFields> {
  for (const state of states) {
    const actions = state === 'PENDING_STOPPED' ? (['failover', 'promote'] as const) : (['failover'] as const)
    const stops = actions.flatMap(action =>
      handOvers.map(handOver => ({ action, handOver, sinceMs: 0, keepsRetention: false })),
    )
    for (const stopping of [undefined, ...(hasMirrorLog(state) ? stops : [])])
      for (const failedFrom of state === 'FAILED' ? states.filter(from => outcomeOf(from, 'fail')) : [undefined])
        for (const held of new Set([false, state === 'PENDING_SYNCHRONIZE']))
          for (const reversal of [undefined, ...reversals])
            for (const givenUp of state === 'PENDING_SETUP_FOR_RESTORE' ? [undefined, 'why'] : [undefined])
              yield {
                state,
                stopping,
                failedFrom,
                held,
                reversal,
                restore: state.endsWith('RESTORE') ? { ...restore, givenUp } : undefined,
              }
  }
}

test('every phase occurs, and permits what its fields mean', () => {
  for (const record of records()) {
    const { state, stopping, held, failedFrom = state, reversal } = record
    const isRunning = state !== 'STOPPED' && !stopping
    const isOpen =
      isOrdinaryLog(state) && (reversal?.writers === 'admitted' || reversal?.givenUp || record.restore?.givenUp)
    const expected = {
      isRunning,
      isStopping: stopping !== undefined,
      hasStopped: !isRunning,
      hasRemotePrimary: isRunning && !isOrdinaryLog(state),
      isFetched: isRunning && !held && followsSource(failedFrom),
      isFollowing: isRunning && !held && followsSource(state),
      hasSourceOffsets: isRunning && (followsSource(failedFrom) || failedFrom === 'PAUSED'),
      isSettled: isRunning && !state.startsWith('PENDING_'),
      isCatchingUp: isRunning && (state === 'PENDING_STOPPED' || state === 'PENDING_SYNCHRONIZE'),
      isEstablished: isRunning && hasMirrorLog(state) && !record.restore,
      isFenced: state !== 'STOPPED' && !stopping?.handOver && !isOpen,
      isBecomingMirror: isOrdinaryLog(state) || state === 'PENDING_RESTORE',
      canBeCut: hasMirrorLog(state) && state !== 'PENDING_RESTORE' && stopping?.action !== 'promote',
    }
    const names = Object.keys(expected) as (keyof typeof expected)[]
    deepEqual(Object.fromEntries(names.map(name => [name, predicates[name](record)])), expected, JSON.stringify(record))
  }
  equal(new Set(records().map(phases.phaseOf)).size, 19)
})
