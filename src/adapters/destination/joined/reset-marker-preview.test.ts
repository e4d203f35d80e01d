/** When the preview of a handover warns of reset markers. */

import { deepEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import { ZERO_UUID } from '../../../core/uuid.ts'
import { textsOf } from '../../../core/vocabulary/warnings.ts'
import type { ProducerState } from '../../../kafka/client/partition-requests.ts'
import type { FinalLog } from '../../../link/ports/index.ts'
import { previewWithResetMarkers } from './reset-marker-preview.ts'

/** The log has the producers 1 and 2. The periodic run reserves `reserved` while the preview waits. */
async function previewed(reserved: readonly bigint[], coordinatorEpoch: number | Error) {
  let inUse = [1n, 2n]
  const preview = previewWithResetMarkers({
    previewLogs: async () => ({
      logs: [{ partition: 0, overlappingProducerIds: inUse } as unknown as FinalLog],
      warnings: [],
    }),
    barrier: {
      mayBeInUse: id => inUse.includes(id),
      settled: async () => {
        inUse = inUse.filter(id => !reserved.includes(id))
      },
    },
    producersAtLeader: async () => {
      if (coordinatorEpoch instanceof Error) throw coordinatorEpoch
      return [{ coordinatorEpoch } as ProducerState]
    },
  })
  const { logs, warnings } = await preview(ZERO_UUID, [0])
  return { ids: logs[0]?.overlappingProducerIds, warning: textsOf(warnings).join() }
}

test('ids that the periodic run reserves meanwhile cause no warning', async () => {
  deepEqual(await previewed([1n, 2n], -1), { ids: [], warning: '' })
})

test('remaining markers cause a warning, unless the topic is known to have transactions', async () => {
  for (const state of [-1, new Error('no response')]) match((await previewed([2n], state)).warning, /kafka-go/)
  deepEqual(await previewed([2n], 0), { ids: [1n], warning: '' })
})
