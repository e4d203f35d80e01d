/** Decides when a cutover or a promote sets a write block that its request has not asked for. */

import type { AlterMirrorRow } from '../../api/engine-api.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import { isInProgress } from '../../state/records/cutover-record.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { promotionUnits } from '../../tasks/promotion/promotion-units.ts'
import { awaitsProducers } from '../../tasks/promotion/source-producers.ts'
import { unboundTopics } from './block-reach.ts'
import type { CutoverLink } from './cutover-link.ts'
import { hasAcl } from './write-block.ts'

/** A mirror that is further behind would keep the producers blocked while it catches up. */
const LAG_MS_MAX = 10_000

type Unit = readonly MirrorRecord[]

/** True if the link is known to be able to block its selected topics without harm. Never rejects. */
export const mayBlockByDefault = async (link: CutoverLink): Promise<boolean> =>
  (await blockableUnits(link, [link.mirrors])).length > 0

/**
 * A topic's first ACL can lock out its readers, the block would hold forwarded producers for the whole wait, and the
 * relay of a tunnel may refuse it.
 */
async function blockableUnits(link: CutoverLink, units: readonly Unit[]): Promise<Unit[]> {
  const { source, signal, configs } = link
  if (link.mirrors.length === 0 || link.forwarding || configs.must('connection.mode') === 'INBOUND') return []
  try {
    const atSource = await source.whileResponding(() => source.describeAcls(signal))
    if (atSource.kind !== 'acls') return []
    const harmless = units.filter(
      mirrors =>
        mirrors.every(({ sourceTopic }) => hasAcl(atSource.acls, sourceTopic)) &&
        unboundTopics({ configs, mirrors }, atSource.acls, {}).length < mirrors.length,
    )
    const mayAlter = harmless.length > 0 && (await source.whileResponding(() => source.admin.mayAlterAcls(signal)))
    return mayAlter === true ? harmless : []
  } catch {
    // Without a block, the node waits for the producers.
    return []
  }
}

/**
 * The units of pending promotes that wait for producers. After a cutover has failed for them, the next one waits for its
 * deadline, so that a source that refuses the block is not asked at every check. An operator's abort declines the block.
 */
export function waitingUnits(desired: DesiredState, { linkId, cutover }: LinkRecord, nowMs: number): Unit[] {
  if (cutover && isInProgress(cutover)) return []
  const failed = cutover?.state === 'ROLLED_BACK' && (cutover.isAborted || nowMs < cutover.deadlineMs) && cutover
  const failedMs = new Map(failed ? failed.topics.map(({ mirrorTopic }) => [mirrorTopic, failed.startTimeMs]) : [])
  const waits = (record: MirrorRecord): boolean =>
    awaitsProducers(desired, record) && record.stateTimeMs > (failedMs.get(record.mirrorTopic) ?? -1)
  return promotionUnits(desired.mirrorsOf(linkId)).flatMap(({ records, blockedBy }) =>
    blockedBy === undefined && records.every(waits) ? [records] : [],
  )
}

/**
 * The topics of the units whose source has received a write since their promote was requested, if little else delays
 * that promote. An operator who has stopped the producers first therefore gets no block. All units share the requests.
 */
export async function topicsToBlock(
  units: readonly Unit[],
  open: (topics: readonly string[]) => CutoverLink,
): Promise<string[]> {
  const blockable = units.length > 0 ? await blockableUnits(open(namesOf(units)), units) : []
  if (blockable.length === 0) return []
  const link = open(namesOf(blockable))
  const rows = new Map((await link.previewPromote({ isPoll: true })).map(row => [row.mirrorTopicName, row]))
  const nowMs = link.clock.nowMs()
  const isWritten = ({ mirrorTopic, stateTimeMs: requestedMs }: MirrorRecord): boolean =>
    nowMs - (rows.get(mirrorTopic)?.sourceLastWriteAgeMs ?? Number.POSITIVE_INFINITY) >= requestedMs
  const isReady = ({ mirrorTopic }: MirrorRecord): boolean => isNearlyReady(rows.get(mirrorTopic))
  return namesOf(blockable.filter(unit => unit.some(isWritten) && unit.every(isReady)))
}

const isNearlyReady = (row: AlterMirrorRow | undefined): boolean =>
  row?.errorCode === null &&
  !row.groupsInUse?.length &&
  row.lags.every(({ lagMs }) => lagMs !== null && lagMs <= LAG_MS_MAX)

const namesOf = (units: readonly Unit[]): string[] => units.flat().map(({ mirrorTopic }) => mirrorTopic)
