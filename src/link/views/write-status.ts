/** Decides whether clients may write to a topic. The destination's write gate calls it for every produce request. */

import type { Uuid } from '../../core/uuid.ts'
import { forwardsProduce } from '../config/forwarding-configs.ts'
import { copiedTopicConfigsOf, isNeverMirrored } from '../config/topic-rules.ts'
import type { WriteStatus } from '../ports/index.ts'
import type { DesiredState } from '../state/desired-state.ts'
import { admitsWriters } from '../state/fenced-mirror.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { isOrdinaryLog, isWritable } from '../state/records/mirror-topic-state.ts'

const writable: WriteStatus = { kind: 'writable' }

export function writeStatus(
  state: { desired: DesiredState; replayed: boolean },
  { topicId, topic }: { topicId: string; topic: string },
): WriteStatus {
  const { desired, replayed } = state
  if (isNeverMirrored(topic)) return writable
  if (!replayed)
    return {
      kind: 'unknown',
      message: `The mirror state of topic '${topic}' is not loaded yet; try again in a moment.`,
    }
  for (const record of desired.mirrorsOfTopic(topicId as Uuid)) {
    if (admitsWriters(record)) return { kind: 'writable', isStaged: true }
    if (!isWritable(record.state)) return fenced(desired, record)
  }
  const creation = desired.creationOf(topic)
  if (creation) {
    const link = desired.link(creation.linkId)
    const subject = `Topic '${topic}' is being created as a mirror of link '${link?.name ?? creation.linkId}'`
    // Producers must retry until their records can be forwarded.
    if (forwardsProduce(link?.configs)) return { kind: 'unknown', message: `${subject}; try again in a moment.` }
    return mirror(`${subject} and is read-only.`)
  }
  const unreadable = desired.unreadableMirror(topic)
  if (unreadable) return mirror(`Topic '${topic}' is read-only because it may be a mirror: ${unreadable.reason}.`)
  return writable
}

function fenced(desired: DesiredState, record: MirrorRecord): WriteStatus {
  const link = desired.link(record.linkId)
  const message =
    `Topic '${record.mirrorTopic}' is a mirror of link '${link?.name ?? record.linkId}' ` +
    `(${record.state}) and read-only; ` +
    'promote it or fail it over to write to it.'
  return {
    kind: 'mirror',
    message,
    takesMarkers: isOrdinaryLog(record.state) && record.reversal?.closed !== true,
    copiedConfigs: link ? copiedTopicConfigsOf(link.configs) : undefined,
  }
}

const mirror = (message: string) =>
  ({ kind: 'mirror', message, takesMarkers: false, copiedConfigs: undefined }) as const
