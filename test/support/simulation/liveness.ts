/** A mirror fails only for a cause that its history contains. Once faults have stopped, all the others catch up. */

import { isControl } from '../../../src/kafka/protocol/batches/batch-header.ts'
import type { FakePartition } from '../../../src/link/fakes/fake-mirror-log.ts'
import type { MirrorRecord, PartitionFailure } from '../../../src/link/state/records/mirror-record.ts'
import type { SimulationFixture } from './fixture.ts'
import { progressTopic } from './link-names.ts'
import type { SourceLog } from './source-log.ts'
import { unitMembers } from './unit-members.ts'

const lacksRoom = ({ reason }: PartitionFailure): boolean => reason.includes('too few offsets are free')

/** True if the cause that the failure names has occurred. */
export function isFounded(fixture: SimulationFixture, record: MirrorRecord, failure: PartitionFailure): boolean {
  const { everyTopic } = fixture.modelOf(record.sourceClusterId)
  const log = everyTopic.get(record.sourceTopicId)?.partitions[failure.partition]
  const namesakes = [...everyTopic.values()].filter(({ name }) => name === record.sourceTopic)
  const isDeleted = fixture.sourceOf(record) === undefined
  switch (failure.error) {
    case 'SOURCE_TOPIC_MAY_BE_DELETED':
      return isDeleted
    case 'SOURCE_TOPIC_ID_CHANGED':
      return namesakes.at(-1)?.topicId !== record.sourceTopicId
    case 'AUTHORIZATION_ERROR':
      return namesakes.some(({ wasDenied }) => wasDenied)
    case 'CORRUPT_BATCH':
      return log?.wasDamaged === true
    case 'UNEXPECTED_TRUNCATION':
    // Retention can hide an unclean election: the mirror then ends inside a batch of the later history.
    case 'UNALIGNED_BATCH':
      return Number.isFinite(log?.truncatedAt) || (lacksRoom(failure) && log?.hasRemoved === true)
    default:
      return false
  }
}

/** Call this after the faults have stopped, and the operator has resumed every mirror. */
export function* livenessProblems(fixture: SimulationFixture): Generator<string> {
  const { durable } = fixture.witness
  for (const request of fixture.openRequests) yield `the request "${request}" has no response`
  for (const record of durable.mirrors()) {
    const { mirrorTopic, state } = record
    if (record.stopping && state !== 'STOPPED') yield `${mirrorTopic} is still being stopped`
    if (state === 'STOPPED') continue
    if (!fixture.cluster.topics.has(record.topicId)) yield `${mirrorTopic} was deleted, and is still listed`
    if (waitsForLostData(fixture, record)) continue
    if (state === 'PENDING_STOPPED' && !unitOf(fixture, record).some(member => member.state === 'FAILED'))
      yield `${mirrorTopic} is still being promoted`
    if (state === 'PAUSED') yield `${mirrorTopic} stays PAUSED`
    yield* mirrorProblems(fixture, record)
  }
}

/** True for a progress topic that reports that it waits for a mirror which has failed, or was failed over. */
export function waitsForLostData(fixture: SimulationFixture, { linkId, mirrorTopic, state }: MirrorRecord): boolean {
  if (!fixture.has('progress') || mirrorTopic !== progressTopic) return false
  // The health of a failed mirror names only its failure, but its other partitions still wait.
  const { health, lags } = fixture.engine.describeMirror('west', mirrorTopic)
  const [, name = ''] = /must not run ahead of (\w+)/.exec(JSON.stringify(state === 'FAILED' ? lags : health)) ?? []
  const data = fixture.witness.durable.mirror(linkId, name)
  return data?.state === 'FAILED' || (data?.state === 'STOPPED' && data.history.at(-1)?.event === 'failover')
}

/** The mirrors that are promoted together with this one, directly or through others. */
export function unitOf({ witness }: SimulationFixture, record: MirrorRecord): MirrorRecord[] {
  const running = witness.durable.mirrorsOf(record.linkId).filter(({ state }) => state !== 'STOPPED')
  const names = (one: MirrorRecord, other: MirrorRecord) =>
    unitMembers(running, one.together).includes(other.mirrorTopic)
  const unit = new Set([record])
  for (const one of unit) for (const other of running) if (names(one, other) || names(other, one)) unit.add(other)
  return [...unit]
}

function* mirrorProblems(fixture: SimulationFixture, record: MirrorRecord): Generator<string> {
  const { mirrorTopic, state, failures } = record
  const source = fixture.sourceOf(record)
  if (!source) {
    if (state === 'FAILED') fixture.count('failedWithoutSource')
    else yield `${mirrorTopic} is ${state}, although its source topic was deleted`
    return
  }
  if (state !== 'FAILED' && source.partitions.length !== record.startOffsets.length)
    yield `${mirrorTopic} has not grown`
  const partitions = fixture.logsOf(record).flatMap((log, partition) => {
    const theirs = source.partitions[partition]
    return theirs ? { partition, log, theirs, failure: failures.find(one => one.partition === partition) } : []
  })
  // One such partition keeps the whole mirror from being resumed.
  const isLost = partitions.some(({ log, theirs, failure }) => failure && (lacksRoom(failure) || diverges(log, theirs)))
  if (isLost) fixture.count('failedByDivergence')
  for (const { partition, log, theirs, failure } of partitions) {
    const problem = failure ? !isLost && `stays FAILED: ${failure.reason}` : lagProblem(log, theirs)
    if (problem) yield `${mirrorTopic}-${partition} ${problem}\n${comparison(log, theirs)}\n  ${historyText(record)}`
    if (!failure) fixture.count('caughtUp')
  }
}

/** True if the mirror has offsets that an unclean election has since removed from the source. */
function diverges(log: FakePartition, source: SourceLog): boolean {
  const last = log.batches.at(-1)?.header
  if (source.truncatedAt >= log.logEndOffset) return false
  // An offset gap or a marker of the mirror's own says nothing about the history that it came from.
  if (last?.lastOffset !== log.logEndOffset - 1 || isControl(last)) return true
  return !source.batches.some(({ header }) => header.crc === last.crc && header.baseOffset === last.baseOffset)
}

function lagProblem(log: FakePartition, source: SourceLog): string | undefined {
  if (log.logEndOffset !== source.highWatermark)
    return `ends at ${log.logEndOffset}, its source at ${source.highWatermark}`
  // Earlier batches may be of any history. The last one can only be of the present one.
  const isDeleted = source.highWatermark <= Math.max(log.logStartOffset, source.logStartOffset)
  if (!isDeleted && log.batches.at(-1)?.header.crc !== source.batches.at(-1)?.header.crc)
    return 'ends with another batch than its source'
  return undefined
}

/** Both logs in a line each, for reports. */
export function comparison(log: FakePartition, source: SourceLog): string {
  const text = (batches: SourceLog['batches']) =>
    batches.map(({ header }) => `${header.baseOffset}-${header.lastOffset}@${header.leaderEpoch}`).join(' ')
  const histories = source.histories
    .map(found => `  source (from ${found.deletedBelow}) ${text(found.batches)}`)
    .join('\n')
  return `  mirror from ${log.logStartOffset} to ${log.logEndOffset}: ${text(log.batches)}\n${histories}`
}

export const historyText = (record: MirrorRecord): string =>
  record.history.map(({ event, reason }) => `${event}: ${reason}`).join('\n  ')
