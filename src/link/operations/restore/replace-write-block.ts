/**
 * Deletes the write block that a cutover has left on a topic which becomes a mirror. Otherwise the block would keep
 * producers out after the next failover, and its markers would pass an operator's later DENY off as a cutover's.
 */
import { checkRemoval } from '../../../core/evidence.ts'
import { allowEveryone, denyWrites, isWriteBlock, markerOf } from '../../ports/write-block-acls.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'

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
