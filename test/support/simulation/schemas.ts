/** The schemas of a history: producers register them, registries fail, and a promote must wait for all of them. */
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import type { Action } from './action.ts'
import type { SimulationFixture } from './fixture.ts'

const subjectOf = (topic: string): string => `${topic}-value`

export const schemaActions: readonly Action[] = [
  {
    name: 'new schema',
    needs: 'schemas',
    weight: 15,
    act: fixture => {
      const { source, registries } = fixture
      const topic = fixture.pick([...source.topics.values()])
      const log = topic?.partitions[0]
      if (!log || source.isBlocked(topic.name)) return
      const subject = subjectOf(topic.name)
      const version = (registries.source.get(subject) ?? 0) + 1
      registries.source.set(subject, version)
      log.append({ count: 1, gap: 0, kind: 'plain', serial: fixture.batches++ })
      log.settleHighWatermark()
      source.wake()
      fixture.schemaUses.push({ subject, version, crc: log.batches.at(-1)?.header.crc })
      fixture.note(`version ${version} of ${subject} is used at offset ${log.logEndOffset - 1}`)
    },
  },
  {
    name: 'registry outage',
    needs: 'schemas',
    weight: 4,
    act: fixture => {
      const { outages } = fixture.registries
      if (outages.size > 0) outages.clear()
      else if (fixture.random() < 0.5) outages.set(fixture.random() < 0.5 ? 'source' : 'destination', 'refuses')
      fixture.note(`registries that are down: ${[...outages.keys()]}`)
    },
  },
]

/** Call it when a promote has completed. */
export function* missingSchemas(fixture: SimulationFixture, record: MirrorRecord): Generator<string> {
  const { destination } = fixture.registries
  const mirrored = new Set(fixture.logsOf(record)[0]?.batches.map(({ header }) => header.crc))
  const needed = fixture.schemaUses.findLast(({ crc }) => crc !== undefined && mirrored.has(crc))
  if (!needed) return
  fixture.count('promotedSchemas')
  if ((destination.get(needed.subject) ?? 0) < needed.version)
    yield `${record.mirrorTopic} was promoted without version ${needed.version} of its schema`
}

/** Once faults have stopped, a running mirror has all its schemas, and a stopped one accepts new ones. */
export function* schemaProblems({ witness, registries }: SimulationFixture): Generator<string> {
  const west = witness.durable.linkByName('west')
  const mirrors = west ? witness.durable.mirrorsOf(west.linkId) : []
  for (const { sourceTopic, state } of mirrors) {
    const subject = subjectOf(sourceTopic)
    if (state !== 'STOPPED' && registries.destination.get(subject) !== registries.source.get(subject))
      yield `subject ${subject} is not in sync`
  }
  const stopped = mirrors.filter(({ state }) => state === 'STOPPED').map(({ sourceTopic }) => subjectOf(sourceTopic))
  for (const subject of registries.locked)
    if (stopped.includes(subject) || (stopped.length > 0 && stopped.length === mirrors.length))
      yield `subject ${subject} stays locked`
}
