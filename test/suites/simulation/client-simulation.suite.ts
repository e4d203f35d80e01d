/** Two or three nodes of client mode between two brokers in memory, under faults and operator actions. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { simulateClient } from '../../support/simulation/client/simulate-client.ts'

test('a seed gives the same history every time', async () => {
  deepEqual(await simulateClient(14), await simulateClient(14))
})
