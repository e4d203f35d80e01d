/** What follows from the optional abilities of the destination: which actions and link properties it supports. */

import type { TruncationEvidence } from '../../core/evidence.ts'
import { type MirrorAction, mirrorActions } from '../../core/mirror-actions.ts'
import type { Uuid } from '../../core/uuid.ts'
import { linkError } from '../api/errors.ts'
import { FORWARDING_KEY } from '../config/forwarding-configs.ts'
import type { LinkConfigs } from '../config/link-configs.ts'
import type { Destination, DestinationAdmin, Takeover } from '../ports/index.ts'

export type Abilities = Pick<Destination, 'appender' | 'takeover'>

export const NO_TAKEOVER =
  'this destination cannot truncate a topic and take it over as a mirror. To mirror in the other direction, ' +
  'promote or fail over, then delete the outdated topic and create a mirror in its place'

/** True if a topic that has records can become a mirror, as restores, repairs and reverses require. */
export const canTakeOver = ({ appender, takeover }: Abilities): boolean =>
  takeover !== undefined && appender.truncate !== undefined

export const supportsAction = (destination: Abilities, action: MirrorAction): boolean =>
  !mirrorActions[action].needsTakeover || canTakeOver(destination)

/** Throws LINK_CONFIG_INVALID for a property that the destination cannot honor. */
export function assertSupported({ appender }: Abilities, configs: LinkConfigs): void {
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

/** For the steps of an action that `supportsAction` has admitted, like `truncateLog`. */
export function takeoverOf({ admin }: { readonly admin: () => DestinationAdmin }): Takeover {
  const { takeover } = admin()
  if (!takeover) throw new Error(NO_TAKEOVER)
  return takeover
}

export async function truncateLog(
  { appender }: Abilities,
  { topicId, partition }: { readonly topicId: Uuid; readonly partition: number },
  offset: number,
  evidence: TruncationEvidence,
): Promise<void> {
  if (!appender.truncate) throw new Error(NO_TAKEOVER)
  await appender.truncate(topicId, partition, offset, evidence)
}
