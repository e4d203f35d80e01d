/**
 * Moves the source of a reverse from Kafka brokers to this node. To keep the outage short, the node copies the
 * partitions while clients still write, and only then sets the fence. The caller holds the mirror's queue.
 */

import { takeoverOf } from '../../state/abilities.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { operatorAclsOf } from '../acls/fence-acls.ts'
import { noteReversal, type ReversalParts, report, startOffsetsFor, topicOf } from './reversal-parts.ts'

/**
 * Resolves to the current record once writes are blocked and this node leads. Until then, it reports the progress and
 * resolves to undefined. With `isHurried`, it blocks writes without waiting for the copy. Calling it again takes back
 * any leadership that has moved to a Kafka broker.
 */
export async function refuseWriters(
  parts: ReversalParts,
  record: MirrorRecord,
  isHurried: boolean,
): Promise<MirrorRecord | undefined> {
  const { changes, destination, clock, topicConfigs, logger } = parts
  const { transfer } = takeoverOf(parts)
  const id = topicOf(record)
  const { topicId } = record
  if (!transfer || !record.reversal) return record
  let { writers } = record.reversal
  // A late request of the topic's last release would remove the new fence, and leave both copies writable.
  if (writers !== 'refused') await parts.undisturbed()
  const waitsFor = await transfer.stage(topicId)
  if (writers === 'admitted') {
    if (waitsFor !== undefined && !isHurried) {
      await report(parts, id, `preparing, still writable: ${waitsFor}`)
      return undefined
    }
    const trueConfigs = topicConfigs.keptOf(topicId)
    const operatorAcls = operatorAclsOf(parts, record.mirrorTopic)
    // Partitions may have been added meanwhile.
    const count = destination.topicById(topicId)?.partitions ?? record.startOffsets.length
    const startOffsets = startOffsetsFor(count, record.startOffsets)
    writers = 'leaving'
    const { reversal } = await changes.update(id, current => {
      if (current.reversal?.writers !== 'admitted' || current.reversal.givenUp !== undefined) return current
      const leaving = { ...current.reversal, writers: 'leaving' as const, sinceMs: clock.nowMs() }
      return {
        ...current,
        startOffsets,
        trueConfigs,
        operatorAcls,
        reason: 'blocking client writes',
        reversal: leaving,
      }
    })
    if (reversal?.writers !== 'leaving') return undefined
    logger.info('blocking client writes to the source of a reverse', { topic: record.mirrorTopic })
  }
  if (writers === 'leaving') {
    await takeoverOf(parts).transfer?.blockWrites(topicId)
    // A node that leads the topic rejects every producer. In client mode, only the fence's ACLs can.
    const isUnfenced = takeoverOf(parts).adoption && destination.fence?.weakness(record.mirrorTopic) !== undefined
    await noteReversal(parts, id, { writers: 'refused', ...(isUnfenced && { isUnfenced }) })
  }
  if (waitsFor !== undefined) {
    await report(parts, id, `writes are blocked; ${waitsFor}`)
    return undefined
  }
  await takeoverOf(parts).takeOver(topicId)
  return changes.current(id)
}
