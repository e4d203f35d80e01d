/** PeerCheck: checks that the peer's side of a bidirectional link exists and matches this one. */
import type { TaskError } from '../api/statuses.ts'
import { peerOf, supportedPeer, takesOtherId } from '../remote/status/peer-link.ts'
import type { SourceStatusView } from '../remote/status/source-chain.ts'
import type { LinkRecord } from '../state/records/link-record.ts'
import type { EngineParts } from './engine-parts.ts'

export const peerCheckPeriodMs = 5000

/** If the two sides were created concurrently and have different ids, one adopts the id of the other. */
export async function checkPeer(
  { desired, destination, adoptPeerId }: Pick<EngineParts, 'desired' | 'destination' | 'adoptPeerId'>,
  view: SourceStatusView,
  link: LinkRecord,
): Promise<readonly TaskError[]> {
  const peer = supportedPeer(peerOf(view, link, destination.clusterId))
  if (peer.kind === 'linked') return []
  const { code, message, other } = peer
  if (other) {
    const own = { linkId: link.linkId, hasMirrors: desired.mirrorsOf(link.linkId).length > 0 }
    if (takesOtherId(own, other) && (await adoptPeerId(link.linkId, other.linkId))) return []
    if (takesOtherId(other, own))
      return [{ code, message: `the remote side of link '${link.name}' has not adopted this link's id yet` }]
  }
  return [{ code, message }]
}
