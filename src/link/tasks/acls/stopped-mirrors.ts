/**
 * Finds the topics whose clients ACL sync protects from changes at the source. The result follows from durable state
 * alone.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { isInProgress } from '../../state/records/cutover-record.ts'
import { hasRemotePrimary, isCatchingUp } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'

export interface StoppedMirror {
  readonly topic: string
  /** True while the stop is incomplete, so that the topic may still have the ACLs of a write fence. */
  readonly isPending: boolean
}

type Parts = Pick<EngineParts, 'desired' | 'destination'>

/**
 * The stopped mirrors of the link's source cluster, whichever link mirrored them. A requested stop counts: an operator
 * may revoke write access at the source to end the wait of a promote or cutover.
 */
export function stoppedMirrors({ desired, destination }: Parts, linkId: Uuid): StoppedMirror[] {
  const clusterId = desired.link(linkId)?.remoteClusterId
  // A new link can read ACLs before it has pinned the id of its source.
  const isSource = (id: string): boolean => clusterId === undefined || id === clusterId
  const inCutover = new Set(
    desired
      .links()
      .flatMap(({ cutover }) => (cutover && isInProgress(cutover) ? cutover.topics : []))
      .map(({ mirrorTopic }) => mirrorTopic),
  )
  // The source epochs of a topic outlive the deletion of its link.
  const topicIds = new Set([
    ...desired.mirrors().flatMap(record => (isSource(record.sourceClusterId) ? [record.topicId] : [])),
    ...desired.topicsWithEpochs().filter(topicId => desired.epochKeysOf(topicId).some(key => isSource(key.name))),
  ])
  return [...topicIds].flatMap(topicId => {
    const topic = destination.topicById(topicId)?.name
    const records = [...desired.mirrorsOfTopic(topicId)]
    if (topic === undefined || (records.some(staysMirror) && !inCutover.has(topic))) return []
    return { topic, isPending: records.some(({ state }) => state !== 'STOPPED') }
  })
}

const staysMirror = (record: MirrorRecord): boolean => hasRemotePrimary(record) && !isCatchingUp(record)
