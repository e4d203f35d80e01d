/** What the link coordinator reports must be true at every moment: health, lag and the state of synced groups. */
import type { GroupOffsetView, MirrorView } from '../../../src/link/api/engine-api.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import { placeText } from '../../../src/link/tasks/groups/plan-group.ts'
import type { SimulationFixture } from './fixture.ts'

/** A HEALTHY mirror holds what its source had this long ago. */
const healthyMs = 30_000
/** The time lag is an estimate until the source has not confirmed the mirror's end for this long. */
const estimatedMs = 15_000
/** The longest way of a response from the source, with and without faults. */
const responseMs = { sound: 250, bad: 1000 }
/** A SYNCED offset was read at most this long ago: two periods, and an allowance for the rounds. */
const syncedMs = 17_000

export async function statusProblems(fixture: SimulationFixture): Promise<string[]> {
  const { engine, witness } = fixture
  if (!engine.ready || fixture.process.killed) return []
  const problems: string[] = []
  for (const { linkId, name } of [...witness.durable.links()]) {
    if (!isReplayed(fixture, name)) continue
    for (const view of engine.listMirrors({ link: name, status: undefined })) {
      const record = witness.durable.mirror(linkId, view.mirrorTopicName)
      if (record) problems.push(...mirrorProblems(fixture, record, view))
    }
    // As the REST route does.
    await engine.checkGroupOffsets(name)
    for (const row of engine.listGroupOffsets(name)) problems.push(...groupProblems(fixture, row))
  }
  return problems
}

function isReplayed({ engine }: SimulationFixture, link: string): boolean {
  try {
    return engine.listSubjects(link) !== undefined
  } catch {
    return false
  }
}

function* mirrorProblems(fixture: SimulationFixture, record: MirrorRecord, view: MirrorView): Generator<string> {
  const { clock, witness, cluster } = fixture
  const logs = cluster.topics.get(record.topicId)?.logs
  const model = fixture.modelOf(record.sourceClusterId)
  const source = model.everyTopic.get(record.sourceTopicId)
  // The engine replays a record a moment after it has become durable.
  if (!logs || !source || view.stateTimeMs !== record.stateTimeMs || view.status === 'STOPPED') return
  const nowMs = clock.monotonicMs()
  const isHealthy = view.health.level === 'HEALTHY'
  if (isHealthy) fixture.count('healthy')
  if (isHealthy && nowMs - (source.deletedMs ?? nowMs) > healthyMs) yield `${source.name} is HEALTHY without a source`
  for (const [partition, theirs] of source.partitions.entries()) {
    // The promise covers what the source has reported.
    if (!logs[partition] && nowMs - (model.describedMs.get(theirs) ?? nowMs) < healthyMs) continue
    const end = logs[partition]?.logEndOffset ?? 0
    const holds = (ageMs: number): boolean => theirs.samplesSince(nowMs - ageMs).some(({ keptEnd }) => keptEnd <= end)
    const { lag = null, lagMs = null, lastFetchTimeMs = null } = view.lags[partition] ?? {}
    const untrue = (claim: string) => `${source.name}-${partition} ${claim} at ${end} of ${theirs.highWatermark}`
    if (isHealthy && !holds(healthyMs)) yield untrue('is HEALTHY')
    const marginMs = (ageMs: number): number => responseMs[nowMs - ageMs < witness.slowUntilMs ? 'bad' : 'sound']
    const isExact = view.lags[partition]?.isLedHere && marginMs(lagMs ?? 0) === responseMs.sound
    if (lagMs !== null && !holds(isExact ? lagMs + responseMs.sound : Math.max(lagMs, estimatedMs)))
      yield untrue(`reports a lag of ${lagMs} ms`)
    // The lag in records is that of the last response. This process must have received one for a partition that it
    // leads, unless a stop has recorded the lag.
    const isOwn = view.lags[partition]?.isLedHere && record.stopPoints.length === 0
    const unknownMs = isOwn ? nowMs - fixture.process.startedMs : nowMs
    const ageMs = lastFetchTimeMs === null ? unknownMs : clock.nowMs() - lastFetchTimeMs
    if (lag === 0 && !holds(ageMs + marginMs(ageMs))) yield untrue('reports a lag of 0')
  }
}

function* groupProblems(fixture: SimulationFixture, row: GroupOffsetView): Generator<string> {
  if (row.state !== 'SYNCED') return
  fixture.count('synced')
  const { cluster, witness } = fixture
  const { group, topic, partition, sourceOffset: offset } = row
  const place = placeText(row)
  const claim = `group ${group} is SYNCED at ${offset} in ${place}`
  if (!fixture.modelOfTopic(topic).hadCommit(group, { topic, partition, offset }, witness.nowMs - syncedMs))
    yield `${claim}, which the source has not had for ${syncedMs} ms`
  const here = cluster.groups.get(group)?.offsets.get(place)?.offset
  // The row changes only when the response to the link's commit of a newer offset has arrived.
  const isReplaced = here !== undefined && witness.recentlyMeant(group, place).slice(-3).includes(here)
  if (here !== offset && !isReplaced) yield `${claim}, but the destination has ${here}`
}
