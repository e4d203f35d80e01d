/** Finds the running nodes of the cluster whose release is too old. The start of a joined node and `--check` call it. */
import { lockstepNodes, restUrlOf } from '../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../broker/metadata/metadata-image.ts'
import { releaseProblem } from '../../core/oldest-release.ts'
import type { Forwarding } from '../../rest/ports.ts'
import { probeNode } from '../calls/other-nodes-health.ts'

/**
 * A node that does not respond is no reason to refuse: it may have been stopped for the upgrade, or lost in the
 * disaster for which this node must start. Never rejects.
 */
export async function nodeReleaseProblems(
  ownId: number,
  image: MetadataImage,
  http: Pick<Forwarding, 'send'> = { send: fetch },
): Promise<string[]> {
  const others = lockstepNodes(image).filter(({ brokerId, fenced }) => !fenced && brokerId !== ownId)
  const problems = others.map(async node => {
    const { version } = await probeNode(restUrlOf(node), http)
    return version === undefined ? undefined : releaseProblem(`node ${node.brokerId}`, version)
  })
  return (await Promise.all(problems)).filter(problem => problem !== undefined)
}
