/**
 * Tells a revocation from a loss of the source's metadata. A cluster that has lost its disks can return under its old
 * id, and then lists no ACLs. Kafka stores topics and ACLs in one log, so a topic that still has its id is the evidence.
 */
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import type { AclBinding, SourceCluster } from '../../ports/index.ts'
import type { KeptAclRecord } from '../../state/records/kept-acl-record.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

interface Reader {
  readonly source: Pick<SourceCluster, 'describeTopics'>
  readonly signal: AbortSignal
}

/** The ids of the mirrors' source topics. A link without running mirrors takes every topic that the source shows. */
export async function witnessIds({ source, signal }: Reader, mirrors: readonly MirrorRecord[]): Promise<Set<Uuid>> {
  if (mirrors.length > 0) return new Set(mirrors.map(({ sourceTopicId }) => sourceTopicId))
  return new Set((await source.describeTopics('all', signal)).map(({ topicId }) => topicId))
}

/**
 * True if the source shows none of the witnesses. Call it after the ACLs are read. `earlier` are the `witnessIds` of the
 * previous round: a topic that was mirrored since then may have been created after the loss.
 */
export async function hasLostTopics(
  { source, signal }: Reader,
  mirrors: readonly MirrorRecord[],
  earlier: ReadonlySet<Uuid>,
): Promise<boolean> {
  const known = mirrors.filter(({ sourceTopicId }) => earlier.has(sourceTopicId))
  const witnesses = known.length > 0 ? known : mirrors
  if (witnesses.length === 0)
    return earlier.size > 0 && earlier.isDisjointFrom(await witnessIds({ source, signal }, []))
  // A request with names would fail at a source that has also lost the link's permissions.
  const ids = new Map((await source.describeTopics('all', signal)).map(({ name, topicId }) => [name, topicId]))
  return !witnesses.some(({ sourceTopic, sourceTopicId, state }) => {
    const id = ids.get(sourceTopic)
    // Without topic ids, only the failure of its mirror shows that a topic was recreated.
    return id !== undefined && isSameTopicId(id, sourceTopicId) && (id !== ZERO_UUID || state !== 'FAILED')
  })
}

/**
 * The ACLs that only seemed lost, because the source hid its topics for a while. Every topic that was mirrored at that
 * time must have its id again, because a single one may have been created after a real loss.
 */
export async function refutedLosses(
  { source, signal }: Reader,
  mirrors: readonly MirrorRecord[],
  kept: readonly KeptAclRecord[],
): Promise<AclBinding[]> {
  const lost = kept.filter(({ isLost }) => isLost)
  if (lost.length === 0 || mirrors.length === 0) return []
  const ids = new Set((await source.describeTopics('all', signal)).map(({ topicId }) => topicId))
  return [...Map.groupBy(lost, ({ timeMs }) => timeMs)].flatMap(([timeMs, records]) => {
    const witnesses = mirrors.filter(({ convertedMs, createdTimeMs }) => (convertedMs ?? createdTimeMs) <= timeMs)
    const isIntact = witnesses.every(({ sourceTopicId }) => sourceTopicId !== ZERO_UUID && ids.has(sourceTopicId))
    return witnesses.length > 0 && isIntact ? records.map(({ acl }) => acl) : []
  })
}
