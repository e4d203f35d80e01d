// A node that has joined an Apache Kafka cluster: mirrors of a real Kafka equal their source on it and on every broker
// that follows.
import { after, before, describe } from 'node:test'
import { sourceVersions } from '../../support/kafka/jars.ts'
import { skipWithout } from '../../support/requirements.ts'
import { borrowed, chosenDestination, type Destination, startDestination } from '../../support/scenarios/destination.ts'
import { startMirrorFixture } from '../../support/scenarios/mirror-fixture.ts'
import { mirrorScenarios } from '../../support/scenarios/mirror-scenarios.ts'

let destination: Promise<Destination> | undefined

before(() => {
  if (skipWithout('java') === false) destination = startDestination(chosenDestination() ?? { version: '4.4.0' })
  // The first scenario tells.
  destination?.catch(() => {})
})
after(async () => (await destination?.catch(() => undefined))?.close())

// One source after the other is mirrored into the same cluster.
for (const version of sourceVersions())
  describe(`from Kafka ${version}`, () =>
    mirrorScenarios(
      version,
      () => startMirrorFixture(version, { destination: destination && borrowed(destination) }),
      'joined',
    ))
