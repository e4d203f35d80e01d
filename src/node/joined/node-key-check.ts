/**
 * Have the Lockstep nodes of a cluster the same `lockstep.secret.key.file`? Another node is sent a signed request;
 * asked by `--check`, and told in the log at the start.
 */

import { joinedView } from '../../adapters/destination/joined/joined-view.ts'
import { type LockstepNode, lockstepNodes, restUrlOf } from '../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../broker/metadata/metadata-image.ts'
import { systemClock } from '../../core/async/clock.ts'
import { fetchFailureOf, messageOf } from '../../core/errors.ts'
import { type Forwarding, nodeCallPath } from '../../rest/ports.ts'
import { NodeForwarding } from '../calls/node-forwarding.ts'
import { nodeSignatures } from '../calls/node-signatures.ts'
import type { NodeSettings } from '../settings.ts'

const TIMEOUT_MS = 5000
const UNAUTHORIZED = 401

export interface KeyVerdict {
  /** The node could not work with the others. */
  readonly problem?: string
  readonly warning?: string
}

/** Changes nothing and creates no key. Does not reject. */
export async function checkNodeKey(
  settings: Pick<NodeSettings, 'nodeId' | 'secretKeyFile' | 'dataDirectory'>,
  image: MetadataImage,
): Promise<KeyVerdict> {
  const { nodeId, secretKeyFile } = settings
  const other = lockstepNodes(image).find(({ brokerId, isActive }) => isActive && brokerId !== nodeId)
  if (!other) return {}
  if (secretKeyFile === undefined)
    return {
      warning:
        `lockstep.secret.key.file is not set, and node ${other.brokerId} is already in the cluster: ` +
        'copy its key file to this node',
    }
  try {
    const { ofRequests: signatures } = await nodeSignatures(settings)
    return await queryNode(
      other,
      new NodeForwarding({ nodeId, signatures, cluster: joinedView(() => image), clock: systemClock }),
    )
  } catch (error) {
    return { problem: messageOf(error) }
  }
}

/** A call that no node carries out, since no coordinator has that term. */
async function queryNode(other: LockstepNode, forwarding: Pick<Forwarding, 'vouch' | 'send'>): Promise<KeyVerdict> {
  const { brokerId } = other
  const url = nodeCallPath('reports')
  const body = JSON.stringify({ term: -1 })
  const client = { principal: { type: 'User', name: 'lockstep' }, host: '', loggedIn: true } as const
  const vouched = forwarding.vouch({ method: 'POST', url, body }, { client, nodeId: brokerId })
  try {
    const { status } = await forwarding.send(`${restUrlOf(other)}${url}`, {
      method: 'POST',
      headers: { 'x-lockstep-forwarded': vouched, 'content-type': 'application/json' },
      body,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    })
    if (status !== UNAUTHORIZED) return {}
    return {
      problem:
        `node ${brokerId} rejected this node's signature: all nodes need the same keys in ` +
        'lockstep.secret.key.file',
    }
  } catch (error) {
    return {
      warning: `could not compare secret keys with node ${brokerId} at ${restUrlOf(other)}: ${fetchFailureOf(error)}`,
    }
  }
}
