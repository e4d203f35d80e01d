/** The size of the request for pending transactional commits. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import type { GroupPartitions, SourceCluster } from '../../ports/index.ts'
import { readStableOffsets } from './stable-offsets.ts'

test('thousands of groups without a commit do not each name every partition', async () => {
  const groupIds = ['billing', ...Array.from({ length: 2000 }, (_, index) => `console-${index}`)]
  const commit = { topic: 'orders', partition: 0, offset: 7, metadata: '' }
  const offsets = new Map(groupIds.map(groupId => [groupId, groupId === 'billing' ? [commit] : []]))
  let requested: readonly GroupPartitions[] = []
  const source: Partial<SourceCluster> = {
    groupOffsets: async () => ({ offsets, failures: new Map() }),
    async stableGroupOffsets(groups) {
      requested = groups
      return { offsets: new Map(), failures: new Map(), pending: [] }
    },
  }
  const parts = { source: source as SourceCluster, clock: new ManualClock(), signal: AbortSignal.any([]) }
  const topics = new Map([
    ['orders', 10],
    ['clicks', 4990],
  ])
  const found = await readStableOffsets(parts, groupIds, { topics })
  deepEqual(
    requested.map(group => group.topics.length),
    [1, ...Array(10).fill(2)],
  )
  deepEqual(found.offsets, offsets)
  match(found.unverified ?? '', /exceeds 50,000\. For billing, console-10, .* is therefore unknown/)
  equal((await readStableOffsets(parts, groupIds.slice(0, 10), { topics })).unverified, undefined)
})
