/** What the Kafka brokers report about tiered storage decides whether a node may truncate. */
import { equal, fail, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { javaBroker, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { EARLIEST_LOCAL, type OffsetLookup } from '../../../kafka/client/partition-requests.ts'
import { FakeJoinedCluster } from './fakes/fake-joined-cluster.ts'
import { tieredTruncationRefusal } from './tiered-truncation.ts'

type Reported = { readonly localStart: number; readonly lastTiered: number }

/** A broker without a report does not respond. */
function refusalAt(offset: number, reports: Readonly<Record<number, Reported>>, isTiered = true) {
  const cluster = new FakeJoinedCluster([javaBroker(1), javaBroker(2), lockstepBroker(1001)])
  cluster.addTopic('orders', [[1001, 1, 2]])
  cluster.configs.set('orders', { 'remote.storage.enable': String(isTiered) })
  const { image } = cluster.controller
  const [topicId = fail()] = image.topics.keys()
  const listOffset = async (broker: number, { timestamp }: OffsetLookup): Promise<number> => {
    const reported = reports[broker]
    if (!reported) throw new Error(`broker ${broker} does not respond`)
    return timestamp === EARLIEST_LOCAL ? reported.localStart : reported.lastTiered
  }
  return tieredTruncationRefusal({ image, client: { listOffset } }, { topicId, partition: 0, offset })
}

test('a truncation must lie above all that any broker has uploaded or deleted locally', async () => {
  const untiered = { localStart: 0, lastTiered: -1 }
  for (const tiered of [
    { localStart: 0, lastTiered: 99 },
    { localStart: 100, lastTiered: -1 },
  ]) {
    match((await refusalAt(99, { 1: untiered, 2: tiered })) ?? '', /^offsets 99 to 99 of orders-0 .* tiered storage/)
    equal(await refusalAt(100, { 1: untiered, 2: tiered }), undefined)
  }
  equal(await refusalAt(0, { 1: untiered, 2: untiered }), undefined)
})

test('a silent broker holds up the truncation of a tiered topic, and of no other', async () => {
  await rejects(refusalAt(100, { 1: { localStart: 0, lastTiered: -1 } }), /broker 2 does not respond/)
  equal(await refusalAt(100, {}, false), undefined)
})
