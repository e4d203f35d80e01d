/**
 * Tells a revocation from a loss of the source's metadata. A cluster that has lost its disks can return under its old
 * id, and then lists no ACLs. Kafka stores topics and ACLs in one log, so a topic that still has its id is the evidence.
 */
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import type { SourceCluster } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

/**
 * True if the source shows none of the mirrors' topics. Call it after the ACLs are read. `earlier` are the source topic
 * ids of the previous round: a topic that was mirrored since then may have been created after the loss.
 */
export async function hasLostTopics(
  { source, signal }: { readonly source: Pick<SourceCluster, 'describeTopics'>; readonly signal: AbortSignal },
  mirrors: readonly MirrorRecord[],
  earlier: ReadonlySet<Uuid>,
): Promise<boolean> {
  const known = mirrors.filter(({ sourceTopicId }) => earlier.has(sourceTopicId))
  const witnesses = known.length > 0 ? known : mirrors
  if (witnesses.length === 0) return false
  // A request with names would fail at a source that has also lost the link's permissions.
  const ids = new Map((await source.describeTopics('all', signal)).map(({ name, topicId }) => [name, topicId]))
  return !witnesses.some(({ sourceTopic, sourceTopicId, state }) => {
    const id = ids.get(sourceTopic)
    // Without topic ids, only the failure of its mirror shows that a topic was recreated.
    return id !== undefined && isSameTopicId(id, sourceTopicId) && (id !== ZERO_UUID || state !== 'FAILED')
  })
}
