/**
 * Deletes the write block that a cutover has left on a topic which becomes a mirror. Otherwise the block would keep
 * producers out after the next failover, and its markers would pass an operator's later DENY off as a cutover's.
 */
import { checkRemoval } from '../../../core/vocabulary/evidence.ts'
import { linkError } from '../../api/errors.ts'
import { aclText } from '../../ports/acl-names.ts'
import type { SourceCluster } from '../../ports/index.ts'
import { allowEveryone, denyWrites, isWriteBlock, markerOf } from '../../ports/write-block-acls.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { writeDeniedTopics } from '../../tasks/acls/fence-acls.ts'

/** The write gate must already be closed. The markers go last, so that a repeated call finds what is left. */
export async function replaceWriteBlock(
  { destination, admin }: Pick<OperationContext, 'destination' | 'admin'>,
  topic: string,
): Promise<void> {
  const { fence } = destination
  // The fence of client mode replaces the block by itself.
  const here = fence && !fence.forwarding ? undefined : destination.acls()
  if (here?.kind !== 'acls') return
  const entries = [denyWrites(topic), allowEveryone(topic)].filter(acl => isWriteBlock(acl, here.acls))
  // The fence of joined mode has the same entries, and they end with the mirror.
  const recorded = [...(fence ? [] : entries), ...entries.map(markerOf)]
  checkRemoval('ACL', recorded, { reason: 'ownership_record', recorded })
  for (const acl of recorded) {
    const [refusal] = await admin().deleteAcls([acl])
    if (refusal) throw new Error(`a cutover's write block could not be removed: ${refusal.message}`)
  }
}

/**
 * True if an operator has blocked the old primary's producers as a cutover would. A DENY that the new primary has too
 * belongs to the topic, and so does one of which that is unknown.
 */
export async function hasManualWriteBlock(
  { destination }: Pick<OperationContext, 'destination'>,
  source: Pick<SourceCluster, 'describeAcls'>,
  topic: string,
): Promise<boolean> {
  const [here, deny] = [destination.acls(), denyWrites(topic)]
  if (here.kind !== 'acls' || writeDeniedTopics(destination, [topic]).length === 0 || isWriteBlock(deny, here.acls))
    return false
  const there = await source.describeAcls().catch(() => undefined)
  return there?.kind === 'acls' && !there.acls.some(acl => acl.resourceName === topic && aclText(acl) === aclText(deny))
}

/** The DENY then stays until the restore is decided, and ends like that of a cutover. */
export async function markAsWriteBlock(
  { destination, admin }: Pick<OperationContext, 'destination' | 'admin'>,
  topic: string,
): Promise<void> {
  const [refusal] = await admin().createAcls([markerOf(denyWrites(topic))])
  if (refusal)
    throw linkError('MIRROR_CANNOT_RESTORE', {
      topic,
      reason: `its DENY WRITE for User:* cannot be replaced: ${refusal.message}`,
    })
  await destination.refreshAcls()
}
