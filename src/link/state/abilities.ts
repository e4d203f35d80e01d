/** What follows from the optional abilities of the destination: which link properties and steps it supports. */

import type { Uuid } from '../../core/uuid.ts'
import type { TruncationEvidence } from '../../core/vocabulary/evidence.ts'
import { linkError } from '../api/errors.ts'
import { SETS_KEY } from '../config/consistency-configs.ts'
import { FORWARDING_KEY } from '../config/forwarding-configs.ts'
import type { LinkConfigs } from '../config/link-configs.ts'
import type { Destination, DestinationAdmin, Takeover } from '../ports/index.ts'
import type { MirrorRecord } from './records/mirror-record.ts'

type Abilities = Pick<Destination, 'appender' | 'holdBack'>

/** Throws LINK_CONFIG_INVALID for a property that the destination cannot honor. */
export function assertSupported({ appender, holdBack }: Abilities, configs: LinkConfigs): void {
  if (configs.must(SETS_KEY) !== '' && !holdBack) {
    const problem =
      'must be empty, because a client of the destination cannot hide the records that it has written. ' +
      'Use joined or standalone mode'
    throw linkError('LINK_CONFIG_INVALID', { key: SETS_KEY, problem })
  }
  if (configs.must(FORWARDING_KEY) && !appender.receivesProduce) {
    const problem =
      'cannot be true, because producers do not connect to the nodes of this destination. ' +
      'Use joined or standalone mode, or move the producers at the cutover'
    throw linkError('LINK_CONFIG_INVALID', { key: FORWARDING_KEY, problem })
  }
  const key = 'mirror.unclean.truncation.policy'
  if (appender.truncate || configs.must(key) !== 'truncate') return
  const problem =
    'cannot be truncate, because this destination cannot truncate its logs. ' +
    'Use fail, and recreate a mirror whose source was truncated'
  throw linkError('LINK_CONFIG_INVALID', { key, problem })
}

export const takeoverOf = ({ admin }: { readonly admin: () => DestinationAdmin }): Takeover => admin().takeover

export async function truncateLog(
  { appender }: Abilities,
  { topicId, partition }: { readonly topicId: Uuid; readonly partition: number },
  offset: number,
  evidence: TruncationEvidence,
): Promise<void> {
  if (!appender.truncate) throw new Error('this destination cannot truncate its logs')
  await appender.truncate(topicId, partition, offset, evidence)
}

/** Lets a client continue the logs of a decided restore. A failover that interrupts the restore needs that too. */
export async function adoptRestored(
  context: { readonly admin: () => DestinationAdmin },
  { topicId, restore }: MirrorRecord,
): Promise<void> {
  if (!restore || restore.truncations.length === 0) return
  const endOffsets = restore.truncations.map(({ offset }) => offset)
  await takeoverOf(context).adoption?.adopt({ topicId, endOffsets, sinceMs: restore.sinceMs })
}
