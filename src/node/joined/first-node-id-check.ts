/** Checks the id of a node whose data directory has never been registered, before anything uses the id. */
import { MetadataObserver } from '../../broker/controller/joined/metadata-observer.ts'
import { nodeIdProblem, refuseNodeId, voterProblem } from '../../broker/controller/joined/node-id.ts'
import { type Uuid, ZERO_UUID } from '../../core/uuid.ts'
import { type JoiningNode, quorumClients } from './open-membership.ts'

/**
 * The log store binds its directory to the id, so that the operator could not correct it. A static quorum would also
 * count the node's metadata fetches as those of the voter with this id. Rejects with NODE_ID_TAKEN, or as
 * `openMembership`.
 */
export async function checkFirstNodeId(
  node: Pick<JoiningNode, 'settings' | 'clusterId' | 'clock' | 'logger'>,
  directoryId: Uuid | undefined,
): Promise<void> {
  const { nodeId } = node.settings
  const { newRequests, reach, observing } = await quorumClients(node)
  const requests = newRequests()
  let observer: MetadataObserver | undefined
  try {
    await reach(requests)
    observer = new MetadataObserver({ ...observing(), nodeId: -1, directoryId: ZERO_UUID })
    await observer.reached()
    refuseNodeId(nodeIdProblem(observer.image, { nodeId, directoryId }) ?? (await voterProblem(requests, nodeId)))
  } finally {
    requests.close()
    await observer?.close()
  }
}
