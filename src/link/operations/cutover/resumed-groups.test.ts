/** What cannot be read of a group after a cutover is unknown, and hides nothing else. */

import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { resumedGroups } from './resumed-groups.ts'

const at = (topic: string) => [{ topic, partition: 0, offset: 7 }]
const found = (topic: string) => ({ kind: 'offsets', offsets: at(topic), hasMembers: true })

test('a silent or loading coordinator, an offline partition and expired offsets are never shown as 0', async () => {
  const here: Record<string, unknown> = {
    expired: { kind: 'offsets', offsets: [], hasMembers: false },
    fine: found('orders'),
    loading: { kind: 'retriable', message: 'the coordinator is loading' },
    offline: found('payments'),
    silent: new Promise(() => {}),
  }
  const clock = new ManualClock()
  const context = {
    clock,
    desired: {
      linkByName: () => ({ cutover: { topics: [{ mirrorTopic: 'orders' }, { mirrorTopic: 'payments' }] } }),
      problemOf: () => undefined,
      groupsWrittenBy: () => [...Object.keys(here), 'unrelated'],
      groupOffsets: (_: unknown, group: string) => at(group === 'unrelated' ? 'audit' : 'orders'),
    },
    destination: {
      groups: { offsets: async (group: string) => here[group] },
      topic: (topicId: string) => ({ topicId }),
      openLog: async (topicId: string) =>
        topicId === 'orders'
          ? { refresh: async () => ({ highWatermark: 10 }) }
          : Promise.reject(new Error('no leader')),
    },
  }
  const groups = resumedGroups(context as never, 'west')
  await new Promise(setImmediate)
  await clock.advance(3000)
  deepEqual(
    (await groups).map(({ group, hasResumed, lag, problem }) => [group, hasResumed, lag, problem]),
    [
      ['expired', false, null, 'its offsets have expired or were deleted'],
      ['fine', true, 3, null],
      ['loading', null, null, 'the coordinator is loading'],
      ['offline', true, null, 'no leader'],
      ['silent', null, null, 'no response within 3 s'],
    ],
  )
})
