/** The work of a cutover in each state. A step is polled until it returns the next state, and is safe to repeat. */

import { messageOf } from '../../../core/errors.ts'
import type { CutoverRecord } from '../../api/cutover-api.ts'
import { listed } from '../../api/errors.ts'
import { CutoverFailure, type CutoverLink, hasBegunToStop, sourceTopicsOf } from './cutover-link.ts'
import type { Drain } from './drain.ts'
import { readingGroups } from './source-groups.ts'
import { liftBlock, prepareBlock, setBlock } from './write-block.ts'

/** What the step waits for, or the change to record. */
export type StepResult = string | Partial<CutoverRecord>

/** The check after the promote is retried this long. The operator waits for it before starting clients. */
const FINAL_CHECK_MS = 3000

export async function runStep(link: CutoverLink, cutover: CutoverRecord, drain: Drain): Promise<StepResult> {
  const { topics } = cutover
  switch (cutover.state) {
    case 'PREPARING':
      return (await prepareBlock(link, topics)) ?? { state: 'BLOCKING', writesEndedMs: link.clock.nowMs() }
    case 'BLOCKING':
      return (await setBlock(link, topics)) ?? { state: 'DRAINING' }
    case 'DRAINING': {
      assertMirroring(link, cutover)
      const waitingFor = await drain.poll(link, cutover)
      const writesEndedMs = cutover.blocksWrites ? cutover.writesEndedMs : drain.lastWriteMs
      return waitingFor ?? { state: 'PROMOTING', writesEndedMs }
    }
    case 'PROMOTING':
      return (await promote(link)) ?? (await complete(link, cutover))
    case 'ROLLING_BACK':
      return await rollBack(link, cutover)
    default:
      return {}
  }
}

function deletedTopics({ mirrors }: CutoverLink, { topics }: CutoverRecord): string[] {
  const present = new Set(mirrors.map(({ mirrorTopic }) => mirrorTopic))
  return topics.map(({ mirrorTopic }) => mirrorTopic).filter(topic => !present.has(topic))
}

function assertMirroring(link: CutoverLink, cutover: CutoverRecord): void {
  const [deleted] = deletedTopics(link, cutover)
  if (deleted) throw new CutoverFailure(`Mirror topic "${deleted}" was deleted.`)
  const changed = link.mirrors.find(({ state }) => state !== 'ACTIVE')
  if (changed) throw new CutoverFailure(`Mirror topic "${changed.mirrorTopic}" is now ${changed.state}.`)
}

/** The promote runs the final offset and config syncs. */
async function promote(link: CutoverLink): Promise<string | undefined> {
  if (!link.mirrors.every(hasBegunToStop)) {
    const refusal = (await link.promote({ validateOnly: false })).find(row => row.errorMessage)?.errorMessage
    if (refusal) throw new Error(refusal)
  }
  const pending = link.mirrors.filter(({ state }) => state !== 'STOPPED').length
  return pending > 0 ? `${pending} of ${link.mirrors.length} topics are not writable yet` : undefined
}

async function complete(link: CutoverLink, cutover: CutoverRecord): Promise<StepResult> {
  const deleted = deletedTopics(link, cutover)
  const warnings = warning('These mirror topics were deleted during the promote', deleted)
  const writableMs = link.mirrors.reduce((last, { stateTimeMs }) => Math.max(last, stateTimeMs), -1)
  try {
    const [strandedRecords, groups] = await Promise.all([countStranded(link), readingGroups(link)])
    const active = groups.filter(group => group.isActive).map(group => group.groupId)
    warnings.push(...warning('These groups are still active at the source, and later commits are not synced', active))
    return { state: 'COMPLETED', writableMs, strandedRecords, warnings }
  } catch (error) {
    if (link.clock.nowMs() < writableMs + FINAL_CHECK_MS) throw error
    warnings.push(`The source could not be checked after the promote: ${messageOf(error)}`)
    return { state: 'COMPLETED', writableMs, warnings }
  }
}

async function countStranded(link: CutoverLink): Promise<number> {
  const ends = await link.source.admin.logEndOffsets(sourceTopicsOf(link), link.signal)
  let stranded = 0
  for (const { sourceTopic, stopPoints } of link.mirrors) {
    const stops = new Map(stopPoints.map(({ partition, stopOffset }) => [partition, stopOffset]))
    for (const [partition, end] of ends.get(sourceTopic)?.entries() ?? [])
      stranded += Math.max(0, end - (stops.get(partition) ?? 0))
  }
  return stranded
}

/** A topic that the operator promoted or failed over stays blocked. Otherwise both clusters would accept writes. */
async function rollBack(link: CutoverLink, { topics, blocksWrites }: CutoverRecord): Promise<StepResult> {
  const kept = new Set(link.mirrors.filter(hasBegunToStop).map(({ mirrorTopic }) => mirrorTopic))
  const lifted = topics.filter(({ mirrorTopic }) => !kept.has(mirrorTopic))
  const warnings = blocksWrites ? warning('These topics were promoted or failed over, and stay blocked', [...kept]) : []
  return (await liftBlock(link, lifted)) ?? { state: 'ROLLED_BACK', warnings }
}

const warning = (text: string, names: readonly string[]): string[] =>
  names.length > 0 ? [`${text}: ${listed(names)}.`] : []
