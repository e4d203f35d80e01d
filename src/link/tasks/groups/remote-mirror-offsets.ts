/** Syncs back the offsets that groups commit in the peer's mirrors of this cluster's topics (REMOTE_MIRROR). */
import type { TaskError } from '../../api/statuses.ts'
import { includesType, parsePublishedFilters } from '../../config/name-filters.ts'
import { peerOf } from '../../remote/status/peer-link.ts'
import type { SourceStatusView } from '../../remote/status/source-chain.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { type GroupOffsetsParts, syncGroupOffsets } from './group-offsets-sync.ts'
import { remoteMirrors } from './synced-topics.ts'

export interface RemoteMirrorOffsetsParts extends Omit<GroupOffsetsParts, 'peerFilters'> {
  readonly link: LinkRecord
  /** Reads the peer's status topic. */
  readonly readStatus: () => Promise<SourceStatusView>
}

/** Runs one round. Sends no request unless a filter includes REMOTE_MIRROR. */
export async function syncRemoteMirrorOffsets(parts: RemoteMirrorOffsetsParts): Promise<readonly TaskError[]> {
  const { filters, states, link, destination } = parts
  if (!includesType(filters, 'REMOTE_MIRROR')) {
    states.keepOnly(({ topicType }) => topicType !== 'REMOTE_MIRROR')
    return []
  }
  const check = async () => peerOf(await parts.readStatus(), link, destination.clusterId)
  const peer = await check()
  if (peer.kind === 'problem') return [{ code: peer.code, message: peer.message }]
  const again = async () => {
    const found = await check()
    return found.kind === 'problem' ? undefined : found.contents
  }
  const topics = remoteMirrors(parts, link, { contents: peer.contents, again })
  states.keepOnly(
    ({ topicType, topic, partition }) => topicType !== 'REMOTE_MIRROR' || topics.isSynced(topic, partition),
  )
  if (topics.topics.length === 0) return []
  return await syncGroupOffsets(
    { ...parts, peerFilters: parsePublishedFilters(peer.link.groupFilters, 'groupFilters') },
    topics,
  )
}
