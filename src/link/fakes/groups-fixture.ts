/** Links that sync the offsets of groups, and what the tests of consumer and share groups look at. */
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from './engine-fixture.ts'

const filters = JSON.stringify({
  groupFilters: [
    { name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' },
    { name: 'secret-', patternType: 'PREFIXED', filterType: 'EXCLUDE' },
  ],
})
/** Properties of a link that syncs all groups but the secret ones. */
export const syncing = { 'consumer.offset.sync.enable': 'true', 'consumer.offset.group.filters': filters }

/** With two mirrored partitions: 10 and 4 records. */
export async function mirroring(
  configs: Record<string, string> = syncing,
  fixture = new EngineFixture(),
): Promise<EngineFixture> {
  await fixture.start()
  const prefix = configs['cluster.link.prefix'] ?? ''
  const [first, second] = fixture.source.addTopic('orders', 2).partitions
  first?.append(batchAt(0, 10))
  second?.append(batchAt(0, 4))
  // The source has no other half of a bidirectional link.
  const validateLink = configs['link.mode'] !== 'BIDIRECTIONAL'
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink })
  const names = prefix === '' ? {} : { mirrorTopicName: `${prefix}orders` }
  await fixture.engine.createMirror('west', { ...mirrorRequest('orders'), ...names })
  await fixture.mirrorAll()
  return fixture
}

export const commitAtSource = (fixture: EngineFixture, group: string, offsets: Record<string, number>) =>
  fixture.source.groups.set(group, new Map(Object.entries(offsets)))

/** One period. */
export async function round(fixture: EngineFixture): Promise<void> {
  await fixture.clock.advance(30_000)
  await fixture.settle()
}

export const here = (fixture: EngineFixture, group: string) =>
  Object.fromEntries(
    [...(fixture.cluster.groups.get(group)?.offsets ?? [])].map(([place, { offset }]) => [place, offset]),
  )

export const rows = (fixture: EngineFixture) =>
  fixture.engine
    .listGroupOffsets('west')
    .map(({ group, partition, state, clamped }) => [group, partition, state, clamped])
