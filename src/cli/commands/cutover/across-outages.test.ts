/** The start of a cutover rides out a change of coordinator, but does not wait for a link that is simply not ready. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { RestFailure } from '../../../admin/rest-failure.ts'
import { acrossOutages } from './across-outages.ts'

function check(responses: string[]): Promise<string> {
  const request = async (isSettling: boolean) => {
    const response = responses.shift()
    if (response === 'away') throw new RestFailure(503, 'the coordinator has died', undefined)
    return response === 'not ready' && isSettling ? undefined : response
  }
  return acrossOutages(request, { deadlineMs: Number.POSITIVE_INFINITY, intervalMs: 1 })
}

test('a link that is not ready is checked again only after an outage', async () => {
  deepEqual([await check(['not ready', 'ready']), await check(['away', 'not ready', 'ready'])], ['not ready', 'ready'])
})
