/** Decides when a cutover or a promote sets a write block that its request has not asked for. */

import type { AlterMirrorRow } from '../../api/engine-api.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import { isInProgress } from '../../state/records/cutover-record.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { promotionUnits } from '../../tasks/promotion/promotion-units.ts'
import { awaitsProducers } from '../../tasks/promotion/source-producers.ts'
import { unboundTopics } from './block-reach.ts'
import { type CutoverLink, sourceTopicsOf } from './cutover-link.ts'
import { hasAcl } from './write-block.ts'

/** A mirror that is further behind would keep the producers blocked while it catches up. */
const LAG_MS_MAX = 10_000

/**
 * True if the link is known to be able to block these topics without harm. A topic's first ACL can lock out its readers,
 * the block would hold forwarded producers for the whole wait, and the relay of a tunnel may refuse it. Never rejects.
 */
export async function mayBlockByDefault(link: CutoverLink): Promise<boolean> {
  const { source, signal, configs, mirrors } = link
  if (mirrors.length === 0 || link.forwarding || configs.must('connection.mode') === 'INBOUND') return false
  try {
    const atSource = await source.whileResponding(() => source.describeAcls(signal))
    if (atSource.kind !== 'acls' || !sourceTopicsOf(link).every(topic => hasAcl(atSource.acls, topic))) return false
    if (unboundTopics(link, atSource.acls, {}).length === mirrors.length) return false
    return (await source.whileResponding(() => source.admin.mayAlterAcls(signal))) === true
  } catch {
    // Without a block, the node waits for the producers.
    return false
  }
}

/** The units of pending promotes that wait for producers, unless a cutover has failed since they were requested. */
export function waitingUnits(desired: DesiredState, { linkId, cutover }: LinkRecord): (readonly MirrorRecord[])[] {
  if (cutover && isInProgress(cutover)) return []
  const failedMs = cutover?.state === 'ROLLED_BACK' ? cutover.startTimeMs : -1
  const waits = (record: MirrorRecord): boolean => awaitsProducers(desired, record) && record.stateTimeMs > failedMs
  return promotionUnits(desired.mirrorsOf(linkId)).flatMap(({ records, blockedBy }) =>
    blockedBy === undefined && records.every(waits) ? [records] : [],
  )
}

/**
 * True if the source has received a write since the promote of these mirrors was requested, and little else delays that
 * promote. An operator who has stopped the producers first therefore gets no block.
 */
export async function needsBlock(link: CutoverLink): Promise<boolean> {
  const rows = await link.previewPromote({ isPoll: true })
  const requestedMs = new Map(link.mirrors.map(({ mirrorTopic, stateTimeMs }) => [mirrorTopic, stateTimeMs]))
  const nowMs = link.clock.nowMs()
  const isWritten = ({ mirrorTopicName, sourceLastWriteAgeMs: ageMs }: AlterMirrorRow): boolean =>
    ageMs !== undefined && nowMs - ageMs >= (requestedMs.get(mirrorTopicName) ?? nowMs)
  const isNearlyReady = ({ errorCode, groupsInUse = [], lags }: AlterMirrorRow): boolean =>
    errorCode === null && groupsInUse.length === 0 && lags.every(({ lagMs }) => lagMs !== null && lagMs <= LAG_MS_MAX)
  return rows.some(isWritten) && rows.every(isNearlyReady)
}
