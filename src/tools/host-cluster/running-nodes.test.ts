/** Which clusters the kill switch applies to. */
import { doesNotThrow, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { refuseClientMode } from './running-nodes.ts'

test('a cluster that only nodes in client mode write to is refused, with the alternative', () => {
  throws(() => refuseClientMode(['orders', '__lockstep_client_state']), /client mode.*lockstep mirror failover/)
  doesNotThrow(() => refuseClientMode(['__lockstep_client_state', '__lockstep_state']))
  doesNotThrow(() => refuseClientMode(['orders']))
})
