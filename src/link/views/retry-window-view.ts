/** Which stopped mirrors are in their retry window, and the notice for them. The record stores only the fact. */

import { listed } from '../../core/listed.ts'
import type { Uuid } from '../../core/uuid.ts'
import { coded, type Warning } from '../../core/vocabulary/warnings.ts'
import { RETRY_WINDOW_KEY } from '../config/forwarding-configs.ts'
import { LinkConfigs } from '../config/link-configs.ts'
import type { DesiredState } from '../state/desired-state.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'

export const isInRetryWindow = ({ state, retryWindow }: MirrorRecord): boolean =>
  state === 'STOPPED' && retryWindow !== undefined

export function retryWindowMs(desired: DesiredState, linkId: Uuid): number {
  const link = desired.link(linkId)
  return link ? new LinkConfigs(link.configs).must(RETRY_WINDOW_KEY) : 0
}

export const retryWindowNotice = (desired: DesiredState, linkId: Uuid, topics: readonly string[]): string =>
  `Lockstep nodes lead ${listed(topics)} for up to ${Math.ceil(retryWindowMs(desired, linkId) / 1000)} s after the stop, ` +
  'to recognize the retries of forwarded producers. Keep a node running until the Kafka brokers have taken over'

/** The notice for the link's mirrors that are in their retry window now, if any. */
export function retryWindowWarnings(desired: DesiredState, linkId: Uuid): Warning[] {
  const topics = desired.mirrorsOf(linkId).flatMap(record => (isInRetryWindow(record) ? record.mirrorTopic : []))
  return coded('RETRY_WINDOW', topics.length > 0 && retryWindowNotice(desired, linkId, topics))
}
