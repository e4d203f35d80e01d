/** The health of other nodes in `GET /nodes`. */
import { deepStrictEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeView } from '../../rest/cluster-ports.ts'
import { withOtherNodesHealth } from './other-nodes-health.ts'

test('a node whose REST API cannot be reached is unhealthy, with the network error', async () => {
  const node = { nodeId: 1002, version: null, health: 'HEALTHY', restUrl: 'http://west:8090' } as NodeView
  const send = () => Promise.reject(new TypeError('fetch failed', { cause: new Error('connect ECONNREFUSED') }))
  const healthMessage = 'its REST API cannot be reached at http://west:8090: connect ECONNREFUSED'
  deepStrictEqual(await withOtherNodesHealth([node], 1001, { send }), [{ ...node, health: 'UNHEALTHY', healthMessage }])
})

test('a node that is ready but warns of its clock is unhealthy', async () => {
  const node = { nodeId: 1002, version: null, health: 'HEALTHY', restUrl: 'http://west:8090' } as NodeView
  const headers = { 'x-lockstep-version': '1.2.3' }
  const send = async () => Response.json({ status: 'ready', reasons: [], warnings: ['the clock is off'] }, { headers })
  deepStrictEqual(await withOtherNodesHealth([node], 1001, { send }), [
    { ...node, version: '1.2.3', health: 'UNHEALTHY', healthMessage: 'the clock is off' },
  ])
})

test('the version of another node is the one that it reports', async () => {
  const node = { nodeId: 1002, version: null, health: 'HEALTHY', restUrl: 'http://west:8090' } as NodeView
  const send = async () => Response.json({ reasons: [] }, { headers: { 'x-lockstep-version': '1.2.3' } })
  deepStrictEqual(await withOtherNodesHealth([node], 1001, { send }), [{ ...node, version: '1.2.3' }])
})

test('a node of an older release that joins later is unhealthy, with the upgrade step', async () => {
  const node = { nodeId: 1002, version: null, health: 'HEALTHY', restUrl: 'http://west:8090' } as NodeView
  const send = async () => Response.json({ status: 'ready' }, { headers: { 'x-lockstep-version': '0.5.0' } })
  const [view] = await withOtherNodesHealth([node], 1001, { send })
  match(`${view?.health} ${view?.healthMessage}`, /^UNHEALTHY it runs release 0\.5\.0.*upgrade to 0\.6\.0 first$/)
})
