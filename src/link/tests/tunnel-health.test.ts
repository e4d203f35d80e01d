/** The state of an inbound link combines the health of its tunnel with that of its probe. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { EngineFixture, linkRequest } from '../fakes/engine-fixture.ts'

test('a failed inbound link stays FAILED while its tunnel is down', async t => {
  const fixture = new EngineFixture()
  const engine = await fixture.start()
  t.after(() => engine.stop())
  const request = { ...linkRequest('west'), configs: new Map([['connection.mode', 'INBOUND']]) }
  await engine.createLink(
    { ...request, sourceClusterId: fixture.source.clusterId },
    { validateOnly: false, validateLink: false },
  )
  const stateAfter = async (failure: 'tcp' | 'authorization') => {
    fixture.source.failure = { failure, message: failure }
    await fixture.settle()
    await fixture.clock.advance(60_000)
    await fixture.settle()
    const { state, errorMessage } = engine.describeLink('west')
    return [state, errorMessage]
  }
  deepEqual(await stateAfter('tcp'), ['UNAVAILABLE', 'the tunnel is being opened'])
  deepEqual(await stateAfter('authorization'), ['FAILED', 'authorization'])
})
