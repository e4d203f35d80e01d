/** Waits for the forwarded writes of a mirror whose forwarding is held, on every node that leads its partitions. */
import { forwardsProduce } from '../../config/forwarding-configs.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'

export type DrainParts = Pick<EngineParts, 'desired' | 'forwarding' | 'nodes'>

/**
 * Afterwards the source's high watermark covers every forwarded record that was acknowledged. A promote that read the
 * source's offsets earlier could leave such a record behind.
 */
export async function drainForwarding({ desired, forwarding, nodes }: DrainParts, mirror: MirrorRecord): Promise<void> {
  if (forwardsProduce(desired.link(mirror.linkId)?.configs))
    await Promise.all([forwarding.drain(mirror.topicId), nodes.drainForwarding(mirror)])
}
