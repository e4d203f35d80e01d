/** A share group of Apache Kafka continues in client mode, with its configs and despite other administrators. */
import { test } from 'node:test'
import { startClientFixture } from '../../support/client-mode/client-fixture.ts'
import { skipWithout } from '../../support/requirements.ts'
import { shareGroupsMove } from '../../support/scenarios/moving-groups.ts'

test('a share group keeps its isolation level and its start offset', { skip: skipWithout('java') }, async t => {
  const fixture = await startClientFixture()
  t.after(() => fixture.close())
  await shareGroupsMove({ ...fixture, mode: 'client', node: await fixture.startNode() })
})
