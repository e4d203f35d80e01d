/** The cases in which the topic of a mirror's record has no write fence. */
import type { ExternalFence } from '../ports/index.ts'
import { isBecomingMirror, isFenced, type PhaseFields } from './records/mirror-phase.ts'
import type { MirrorRecord } from './records/mirror-record.ts'
import { isOrdinaryLog } from './records/mirror-topic-state.ts'

/** True for the source of a reverse that other brokers lead and clients still write, while this node copies it. */
export const admitsWriters = ({ state, reversal }: PhaseFields): boolean =>
  isOrdinaryLog(state) && reversal?.writers === 'admitted'

/** True for the source of an abandoned reverse, while it is handed back to its brokers. */
export const isReturning = ({ state, reversal }: PhaseFields): boolean =>
  isOrdinaryLog(state) && reversal?.givenUp !== undefined

/**
 * True if the kill switch or an operator has moved the mirror to the Kafka brokers and removed its fence. The topic then
 * belongs to its users. The kill switch deletes the fence's ACLs before the size limit, so any ACL is theirs too.
 */
export const isReleased = (fence: ExternalFence | undefined, record: MirrorRecord): boolean =>
  fence !== undefined &&
  isFenced(record) &&
  !isBecomingMirror(record) &&
  record.startOffsets.every((_, partition) => fence.isTakenAway(record.topicId, partition)) &&
  fence.forwarding?.hasSizeLimit(record.mirrorTopic) === false

export const RELEASED_WARNING =
  'the kill switch or an operator has already released the topic, so its configs and ACLs are left unchanged'
