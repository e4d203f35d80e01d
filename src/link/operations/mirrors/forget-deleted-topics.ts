/** Removes the records of mirrors whose topic was deleted, except STOPPED ones, and the epochs of deleted topics. */

import type { Uuid } from '../../../core/uuid.ts'
import type { StateRecord } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { tombstone } from '../../state/records/record-codec.ts'
import { keptFenceAcls } from '../../tasks/acls/fence-acls.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'journal' | 'changes' | 'destination' | 'admin' | 'topicConfigs' | 'logger' | 'runtime'
>

/** The link's records, without those of stopped mirrors whose topic was deleted. */
export const presentMirrors = (
  { desired, destination }: Pick<Context, 'desired' | 'destination'>,
  linkId: Uuid,
): MirrorRecord[] =>
  desired.mirrorsOf(linkId).filter(({ state, mirrorTopic }) => state !== 'STOPPED' || destination.topic(mirrorTopic))

export async function forgetDeletedTopics(context: Context): Promise<void> {
  const { desired, destination, changes, logger } = context
  for (const record of [...desired.mirrors()]) {
    const { linkId, mirrorTopic, topicId, state } = record
    if (state === 'STOPPED' || destination.topicById(topicId) || desired.problemOf(linkId) !== undefined) continue
    // The new mirror needs the fence.
    if (desired.isBeingReplaced(record)) continue
    await context.runtime(linkId)?.stopFetching(mirrorTopic)
    // A mirror of the same name may have been created meanwhile.
    if (desired.mirror(linkId, mirrorTopic)?.topicId !== topicId) continue
    // Remove the external fence before the record. A fence left by a crash would block a new topic of this name.
    await context.admin().fence?.forget(mirrorTopic, keptFenceAcls(desired, record))
    await changes.transition({ linkId, mirrorTopic, topicId }, { event: 'delete', reason: 'its topic was deleted' })
    logger.info('removed a mirror whose topic was deleted', { topic: mirrorTopic })
  }
  context.topicConfigs.forgetOthers()
  const epochs: StateRecord[] = []
  for (const topicId of [...desired.topicsWithEpochs()]) {
    if (destination.topicById(topicId)) continue
    epochs.push(...desired.epochKeysOf(topicId).map(tombstone))
  }
  await context.journal.append(epochs)
}
