/**
 * Gives one side of a bidirectional link the id of the other. The ids differ if both sides were created before either
 * could read the other's status.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { aclText } from '../../ports/acl-names.ts'
import type { StateRecord } from '../../ports/index.ts'
import { linkQueue, type OperationContext } from '../../runtime/operation-context.ts'
import {
  commonAclStateRecord,
  groupOffsetsStateRecord,
  keptAclStateRecord,
  linkStateRecord,
  ownedAclStateRecord,
  tombstone,
} from '../../state/records/record-codec.ts'
import { commonAclKey, groupOffsetsKey, keptAclKey, linkKey, ownedAclKey } from '../../state/records/state-key.ts'

type Context = Pick<OperationContext, 'desired' | 'journal' | 'linkChanges' | 'operations' | 'logger'>

/**
 * Moves the link, its synced offsets and its ACLs to the peer's id in one durable write. Does nothing if the link has
 * mirrors or is being deleted, because other state then refers to its id. Resolves to true if a link has the peer's id.
 */
export async function adoptPeerId(context: Context, linkId: Uuid, peerId: Uuid): Promise<boolean> {
  const { desired, linkChanges, operations, logger } = context
  return await operations.run(linkQueue(linkId), async () => {
    await context.journal.certain()
    const name = desired.link(linkId)?.name
    await linkChanges.remove(linkId, () => renamed(context, linkId, peerId))
    if (!desired.link(peerId)) return false
    logger.info('adopted the link id of the remote cluster', { link: name, linkId: peerId })
    return true
  })
}

function renamed({ desired }: Context, linkId: Uuid, peerId: Uuid): StateRecord[] {
  const link = desired.link(linkId)
  if (!link || link.deletingSinceMs !== undefined || desired.link(peerId) || desired.problemOf(linkId) !== undefined)
    return []
  if (desired.mirrorsOf(linkId).length > 0 || desired.creations().some(creation => creation.linkId === linkId))
    return []
  const groups = desired.groupsWrittenBy(linkId).flatMap(group => {
    const written = desired.groupOffsets(linkId, group)
    return [groupOffsetsStateRecord({ linkId: peerId, group, written }), tombstone(groupOffsetsKey(linkId, group))]
  })
  const acls = desired
    .ownedAcls(linkId)
    .flatMap(acl => [ownedAclStateRecord({ linkId: peerId, acl }), tombstone(ownedAclKey(linkId, aclText(acl)))])
  const common = desired
    .commonAcls(linkId)
    .flatMap(acl => [commonAclStateRecord({ linkId: peerId, acl }), tombstone(commonAclKey(linkId, aclText(acl)))])
  const kept = desired
    .keptAcls(linkId)
    .flatMap(one => [keptAclStateRecord({ ...one, linkId: peerId }), tombstone(keptAclKey(linkId, aclText(one.acl)))])
  return [
    linkStateRecord({ ...link, linkId: peerId }),
    ...groups,
    ...acls,
    ...common,
    ...kept,
    ...desired.groupDetailKeysOf(linkId).map(tombstone),
    tombstone(linkKey(linkId)),
  ]
}
