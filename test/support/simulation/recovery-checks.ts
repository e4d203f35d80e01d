/**
 * Judges a failover as an application would. Any record that the source had before a commit may be the output of the
 * committed input. A group may therefore skip an input only if the mirrors have all records from before such a commit,
 * or if a warning names the group.
 */

import { textsOf } from '../../../src/core/vocabulary/warnings.ts'
import { isControl } from '../../../src/kafka/protocol/batches/batch-header.ts'
import type { AlterMirrorRow } from '../../../src/link/api/engine-api.ts'
import { failoverView } from '../../../src/link/operations/failover/report/stored-report.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import { placeText } from '../../../src/link/tasks/groups/plan-group.ts'
import { isUnrelated, openTransactionsOf } from './consumer-view.ts'
import type { SimulationFixture } from './fixture.ts'
import { excludedTopic, type LinkName, linkOf, progressTopic } from './link-names.ts'
import type { CommitModel, SourceTopicModel } from './source-model.ts'

/** The last failover request for each topic of a history. */
const lastRequests = new WeakMap<SimulationFixture, Map<string, { isShared: boolean }>>()

/** The failovers without a complete response. Each function returns true once it has judged the stored report. */
const unfinished = new WeakMap<SimulationFixture, Set<() => boolean>>()

/** Judges the failovers that the reconciler has finished since the last step. */
export function judgeResumedFailovers(fixture: SimulationFixture): void {
  const judges = unfinished.get(fixture) ?? new Set()
  for (const judge of judges) if (judge()) judges.delete(judge)
}

/** Call it when the failover is requested. The result takes the response. */
export function watchRecovery(fixture: SimulationFixture, topics: readonly string[]) {
  const { witness, clock } = fixture
  const requestedMs = clock.monotonicMs()
  const last = lastRequests.get(fixture) ?? new Map<string, { isShared: boolean }>()
  lastRequests.set(fixture, last)
  // Of two concurrent requests for a topic, either may have chosen its recovery point.
  const request = { isShared: false }
  for (const topic of topics) {
    const earlier = last.get(topic)
    if (earlier) earlier.isShared = true
    last.set(topic, request)
  }
  const recordOf = (topic: string) => {
    const link = witness.durable.linkByName(linkOf(topic))
    return link && witness.durable.mirror(link.linkId, topic)
  }
  const wasMirroring = new Set(
    topics.filter(topic => recordOf(topic)?.state !== 'STOPPED' && !recordOf(topic)?.stopping),
  )
  const judge = (rows: readonly AlterMirrorRow[]): void => {
    const stopped = rows.filter(({ errorCode }) => errorCode === null)
    const records = stopped.flatMap(({ mirrorTopicName }) => recordOf(mirrorTopicName) ?? [])
    if (request.isShared || records.some(({ state }) => state !== 'STOPPED')) return
    // A progress topic is held back on purpose, so it does not count as output.
    const outputs = records.filter(({ mirrorTopic }) => !fixture.has('progress') || mirrorTopic !== progressTopic)
    const unmirrored = unmirroredTopics(fixture, linkOf(topics[0] ?? ''))
    for (const { mirrorTopicName, warnings = [] } of stopped) {
      const record = recordOf(mirrorTopicName)
      const losses = textsOf(warnings).filter(text => /may be (missing|incomplete)|could not be lowered/.test(text))
      for (const group of fixture.cluster.groups.keys())
        if (losses.some(text => text.includes(group))) fixture.count('declaredLosses')
        else if (record && wasMirroring.has(mirrorTopicName) && isSteady(fixture, group, requestedMs))
          judgeGroup(fixture, { group, record, records: outputs, unmirrored })
    }
  }
  const judgeStored = (): boolean => {
    const accepted = [...wasMirroring].flatMap(topic => recordOf(topic) ?? []).filter(({ failover }) => failover)
    if (!accepted[0] || accepted.some(({ stopping }) => stopping)) return request.isShared
    const { rows } = failoverView({ desired: witness.durable }, accepted[0].linkId, () => [])
    judge(rows.filter(({ mirrorTopicName }) => wasMirroring.has(mirrorTopicName)))
    if (!request.isShared) fixture.count('judgedStoredReports')
    return true
  }
  unfinished.set(fixture, (unfinished.get(fixture) ?? new Set()).add(judgeStored))
  return (rows: readonly AlterMirrorRow[]): void => {
    judge(rows)
    if (rows.every(({ errorCode }) => errorCode === null)) unfinished.get(fixture)?.delete(judgeStored)
  }
}

/** The source topics that the link selects, and of which the destination has never had a record. */
function unmirroredTopics(fixture: SimulationFixture, link: LinkName): SourceTopicModel[] {
  return [...fixture.east.topics.values()].filter(
    ({ name, wasDenied, wasHidden }) =>
      link === 'east' &&
      name.startsWith('auto-') &&
      name !== excludedTopic &&
      !wasDenied &&
      !wasHidden &&
      !fixture.deletedMirrors.has(name) &&
      !fixture.cluster.topicNamed(name),
  )
}

/** A group whose members come or go during the failover is the operator's race. */
function isSteady({ cluster }: SimulationFixture, group: string, sinceMs: number): boolean {
  return (
    (cluster.membersChangedMs.get(group) ?? -1) < sinceMs && !cluster.lateCommits.some(late => late.group === group)
  )
}

interface Judged {
  readonly group: string
  readonly record: MirrorRecord
  readonly records: readonly MirrorRecord[]
  readonly unmirrored: readonly SourceTopicModel[]
}

function judgeGroup(fixture: SimulationFixture, { group, record, records, unmirrored }: Judged): void {
  const { cluster, witness } = fixture
  const model = fixture.modelOf(record.sourceClusterId)
  for (const [partition, log] of fixture.logsOf(record).entries()) {
    const place = placeText({ topic: record.mirrorTopic, partition })
    const here = cluster.groups.get(group)?.offsets.get(place)?.offset
    // An offset that a client has chosen here says nothing about the source's output.
    if (here === undefined || cluster.isCommittedByClient(group, place)) continue
    const commits = model.commits.get(`${group} ${place}`) ?? []
    const isCovered = (commit: CommitModel) =>
      records.every(each => hasOutput(fixture, each, commit)) &&
      unmirrored.every(({ partitions }) => partitions.every(each => !commit.ends.get(each)?.offset))
    const maySkipTo = (offset: number) =>
      offset <= log.logStartOffset || commits.some(commit => commit.offset >= offset && isCovered(commit))
    // A stop moves a group past its markers, which skips no input.
    const stopOffset = record.stopPoints.find(point => point.partition === partition)?.stopOffset ?? here
    const passesRecords = log.batches.some(
      ({ header }) => !isControl(header) && header.lastOffset >= stopOffset && header.baseOffset < here,
    )
    witness.demand(
      maySkipTo(passesRecords ? here : Math.min(here, stopOffset)),
      () => `group ${group} resumes at ${here} in ${place}, ahead of its output`,
    )
    fixture.count(cluster.groups.get(group)?.hasMembers ? 'judgedLiveGroups' : 'recoveredGroups')
    // The control: the latest commit would have skipped inputs without output.
    if (!maySkipTo(Math.min(commits.at(-1)?.offset ?? 0, log.logEndOffset))) fixture.count('savedOutputs')
  }
}

/** True if the stopped mirror has all that its source had at the commit, and the failover has aborted none of it. */
function hasOutput(fixture: SimulationFixture, record: MirrorRecord, { ends }: CommitModel): boolean {
  const model = fixture.modelOf(record.sourceClusterId)
  const source = model.everyTopic.get(record.sourceTopicId)
  // The deletion of a topic has discarded its output at the source too, so no group repeats it.
  if (!source || model.topics.get(source.name) !== source) return true
  return source.partitions.every((sourceLog, partition) => {
    const end = ends.get(sourceLog)
    // An unclean election has lost that output at the source too.
    if (!end || end.histories !== sourceLog.histories.length) return true
    const stopOffset = record.stopPoints[partition]?.stopOffset ?? 0
    const mirrored = fixture.logsOf(record)[partition]?.batches.filter(({ header }) => header.baseOffset < stopOffset)
    if (sourceLog.hasReplaced(mirrored ?? [], end.offset)) return false
    const aborted = openTransactionsOf(mirrored ?? []).find(({ producerId }) => !isUnrelated(producerId))
    const earlier = sourceLog.batches.filter(({ header }) => header.baseOffset < end.offset)
    const idle = openTransactionsOf(earlier).filter(({ producerId }) => isUnrelated(producerId))
    const isIdle = ({ header }: (typeof earlier)[number]) =>
      idle.some(({ producerId, firstOffset }) => header.producerId === producerId && header.baseOffset >= firstOffset)
    const outputEnd =
      earlier.slice(earlier.findLastIndex(batch => !isIdle(batch)) + 1)[0]?.header.baseOffset ?? end.offset
    return Math.min(stopOffset, aborted?.firstOffset ?? stopOffset) >= outputEnd
  })
}
