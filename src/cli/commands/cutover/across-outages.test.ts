/** The start of a cutover rides out a change of coordinator, but does not wait for a link that is simply not ready. */
import { deepEqual, match, notEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { RestFailure } from '../../../admin/rest-failure.ts'
import { FakeEngine } from '../../../rest/fakes/fake-engine.ts'
import { lockstep } from '../../fakes/run-command.ts'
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

test('the command waits for a node that is not ready no longer than --timeout', { timeout: 20_000 }, async () => {
  const engine = Object.assign(new FakeEngine(), { ready: false })
  const { code, err } = await lockstep(engine, 'cutover --link west --force --timeout 1ms'.split(' '))
  notEqual(code, 0)
  match(err, /Error: .*not ready/)
})
