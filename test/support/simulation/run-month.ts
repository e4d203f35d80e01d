/**
 * `npm run simulate -- month`: a virtual month under light load, in which groups, producers, topics, ACLs and leader
 * epochs come and go. What the node keeps must level off. The clock runs for some seconds of every third hour, and
 * skips the rest.
 */
import { mirrorRequest } from '../../../src/link/fakes/engine-fixture.ts'
import type { StateRecord } from '../../../src/link/ports/index.ts'
import { keptMax } from '../../../src/link/views/event-log.ts'
import { Checks } from './checks.ts'
import { SimulationFixture } from './fixture.ts'
import { linkOf, topicNames } from './link-names.ts'
import { createLinks } from './operator-actions.ts'
import { Promises } from './promises.ts'
import { retainedSizes } from './retained-sizes.ts'
import { SimulationFailure } from './simulate.ts'

const roundsPerDay = 8
const roundMs = 86_400_000 / roundsPerDay
const activeMs = 16_000
/** Kafka's default offsets.retention.minutes. */
const offsetsRetentionMs = 7 * 86_400_000
/** These still grow after two weeks, up to a limit. */
const limits: Readonly<Record<string, number>> = {
  'EventLog.#kept': 2 * keptMax,
  'EventLog.#kept[].event.cutover.topics': 2 * keptMax,
}

const fixture = new SimulationFixture(1, new Set(['forwarding', 'schemas']))
const { clock, cluster, east } = fixture
const promises = new Promises()
const checks = new Checks(fixture, promises)

function createMirror(topic: string): void {
  void fixture.request(`create ${topic}`, fixture.engine.createMirror(linkOf(topic), mirrorRequest(topic)))
}

/** A source topic lives for two days and an ACL for one. One mirror is cut over, deleted and created again. */
async function runDay(day: number): Promise<void> {
  // With a random partition count, two days could not be compared.
  fixture.createSourceTopic(`auto-day-${day}`, 2)
  east.delete(`auto-day-${day - 2}`)
  cluster.deleteTopic(`auto-day-${day - 3}`)
  const resource = { resourceType: 2, resourceName: 'audit', patternType: 3 }
  east.changeAcls([{ ...resource, principal: `User:day-${day}`, host: '*', operation: 3, permissionType: 3 }])
  cluster.deleteTopic('payments')
  await clock.advance(1000)
  createMirror('payments')
  for (let round = 0; round < roundsPerDay; round++) {
    clock.skip(roundMs - activeMs)
    if (round % 2 === 0) startGroup(`g-${day}-${round}`)
    expireGroups()
    writeRecords()
    await clock.advance(activeMs / 2)
    if (round < roundsPerDay - 1) checks.producers.produce()
    else
      void fixture.request(
        'cutover',
        fixture.engine.cutovers.begin('west', {
          selection: { names: ['payments'] },
          quietPeriodMs: 1000,
          blockWrites: false,
          accept: ['SOURCE_WRITES'],
        }),
      )
    await clock.advance(activeMs / 2)
    await checks.afterStep()
  }
}

function writeRecords(): void {
  for (const source of fixture.sources) {
    for (const log of [...source.topics.values()].flatMap(({ partitions }) => partitions)) {
      log.elect(0, clock.monotonicMs())
      log.append({
        count: 2,
        gap: 0,
        kind: 'idempotent',
        serial: fixture.batches++,
        producerId: BigInt(1000 + fixture.batches),
      })
      log.settleHighWatermark()
      log.raiseLogStart(log.logEndOffset - 20)
    }
    source.sample(clock.monotonicMs())
    source.wake()
  }
}

const startedGroups = new Map<string, number>()

/** It commits once, and never again. */
function startGroup(group: string): void {
  startedGroups.set(group, clock.monotonicMs())
  for (const topic of topicNames) {
    const model = fixture.modelOfTopic(topic)
    model.commit(group, {
      topic,
      partition: 0,
      offset: model.topics.get(topic)?.partitions[0]?.highWatermark ?? 0,
      metadata: '',
    })
  }
}

function expireGroups(): void {
  const isExpired = (committedMs = 0) => clock.monotonicMs() - committedMs > offsetsRetentionMs
  for (const [group, committedMs] of startedGroups) {
    if (isExpired(committedMs)) for (const source of fixture.sources) source.groups.delete(group)
    if (isExpired(cluster.committedMs.get(group) ?? committedMs)) cluster.groups.delete(group)
  }
}

/** The keys and bytes that compaction leaves. */
function compacted(name: string, records: readonly StateRecord[]): [string, number][] {
  const values = [...new Map(records.map(({ key, value }) => [key.toString('latin1'), value])).values()].filter(
    value => value !== null,
  )
  return [
    [`${name} keys`, values.length],
    [`${name} bytes`, values.reduce((sum, { length }) => sum + length, 0)],
  ]
}

const measure = (): Map<string, number> =>
  new Map([
    ...compacted('state topic', cluster.stateRecords),
    ...compacted('status topic', cluster.statusRecords),
    ['timers', clock.pending],
    ['topic listeners', fixture.nodes.coordinator.topicListeners.size],
    ['groups at the destination', cluster.groups.size],
    ...retainedSizes(fixture.engine),
  ])

const measured: Map<string, number>[] = []
try {
  for (const name of topicNames) fixture.createSourceTopic(name)
  fixture.nodes.start()
  await clock.advance(1000)
  await createLinks(fixture, promises)
  // Source epochs are dropped with the records, so the mirrors follow their source's retention.
  const retention = { name: 'topic.config.sync.include', operation: 'SET', value: 'retention.ms' } as const
  for (const link of ['west', 'east'])
    void fixture.request('retention', fixture.engine.alterLinkConfigs(link, [retention], { validateOnly: false }))
  promises.configs.clear()
  for (const name of ['orders', 'audit']) createMirror(name)
  for (let day = 1; day <= 30; day++) {
    await runDay(day)
    // Synced offsets expire at the destination a week after they have at the source.
    if (day === 16 || day === 30) measured.push(measure())
  }
} catch (error) {
  throw new SimulationFailure(fixture, error)
}
const rows = [...(measured[1] ?? [])].map(([name, end]) => ({ name, day16: measured[0]?.get(name) ?? 0, day30: end }))
const growing = rows.filter(({ name, day16, day30 }) => day30 > Math.max(day16 * 1.1 + 5, limits[name] ?? 0))
console.table(rows.filter(row => growing.includes(row) || !row.name.includes('.')))
console.log(`${growing.length} of ${rows.length} sizes grow. ${JSON.stringify(fixture.counts)}`)
process.exitCode = growing.length === 0 ? 0 : 1
