/**
 * Which cluster of a link is the primary of a resource. Changes flow only from there, so every sync asks here. The
 * result follows from the states of the mirrors on both clusters.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { type NameFilter, parsePublishedFilters } from '../../config/name-filters.ts'
import type { Destination } from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import { hasRemotePrimary, isStopping } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { peerOf } from './peer-link.ts'
import type { SourceStatusView } from './source-chain.ts'
import { isMirroring, type LinkStatus, type MirrorStatus } from './status-records.ts'

/** `both`: its topics flow both ways, or only some of them have stopped. `none`: no topic of the link decides. */
export type Side = 'local' | 'remote' | 'both' | 'none'

export interface LinkedTopic {
  /** Its name on this cluster. */
  readonly name: string
  readonly primary: 'local' | 'remote'
  /** The other side mirrors it now. */
  readonly isMirrored: boolean
  /** Its primary side was a mirror before. */
  readonly hasSwitched: boolean
  /**
   * Its mirror has failed, or the peer has taken over from this writable copy. Such a topic stays behind in a switch,
   * for example after its deletion at the primary, and must not make the other topics look undecided.
   */
  readonly isLeftOver: boolean
}

interface Parts {
  readonly desired: Pick<DesiredState, 'link' | 'mirrorsOf'>
  readonly destination: Pick<Destination, 'clusterId' | 'topic'>
}

/** A snapshot. */
export class PrimarySides {
  /** The other half of a bidirectional link. Undefined if there is none, or its status has not been read. */
  readonly peer: LinkStatus | undefined
  /** True if the link is bidirectional, and may not read the remote status or has never read it. */
  readonly isPeerUnknown: boolean
  /** The topics that the peer creates mirrors of. */
  readonly peerSelection: readonly NameFilter[]
  readonly topics: readonly LinkedTopic[]
  /** The side of everything that belongs to no single topic. */
  readonly ofLink: Side
  /** The topics that this cluster has deleted as their primary, each with the id of the peer's outdated copy. */
  readonly deletedHere: ReadonlyMap<string, Uuid>
  readonly #byName: ReadonlyMap<string, LinkedTopic>

  constructor(parts: Parts, linkId: Uuid, view: SourceStatusView | undefined) {
    const link = parts.desired.link(linkId)
    const contents = view && 'contents' in view && link?.mode === 'BIDIRECTIONAL' ? view.contents : undefined
    const found = link && contents && peerOf({ kind: 'read', contents }, link, parts.destination.clusterId)
    const peer = found?.kind === 'linked' ? found : undefined
    this.peer = peer?.link
    this.isPeerUnknown =
      link?.mode === 'BIDIRECTIONAL' && (view?.kind === 'failed' || view?.kind === 'refused') && !contents
    this.peerSelection = parsePublishedFilters(this.peer?.topicFilters, 'topicFilters') ?? []
    const [records, ofPeer] = [parts.desired.mirrorsOf(linkId), peer?.contents.mirrorsOfLink(linkId) ?? []]
    this.topics = linkedTopics(parts, records, ofPeer)
    this.deletedHere = deletedAsPrimary(parts, records, ofPeer)
    this.#byName = new Map(this.topics.map(topic => [topic.name, topic]))
    // Before the first mirror exists, the only half that selects topics is about to become the standby.
    const onlyPeerSelects =
      this.peerSelection.length > 0 && link?.configs.get('auto.create.mirror.topics.enable') !== 'true'
    this.ofLink = this.topics.length === 0 && onlyPeerSelects ? 'local' : sideOf(this.topics)
  }

  topic(name: string): LinkedTopic | undefined {
    return this.#byName.get(name)
  }

  /** True if the peer is the primary of all the link's topics. */
  get isStandby(): boolean {
    return this.peer !== undefined && this.ofLink === 'remote'
  }

  /** True if the peer is the standby of all the link's topics. */
  get isPrimary(): boolean {
    return (
      this.peer !== undefined &&
      this.ofLink === 'local' &&
      this.topics.every(topic => topic.isMirrored || topic.isLeftOver)
    )
  }

  /** True for a standby that has been the primary, and so has the original ACLs and group configs. */
  get isFormerPrimary(): boolean {
    return this.isStandby && this.topics.some(({ hasSwitched }) => hasSwitched)
  }
}

/** The side of a resource that belongs to these topics. */
export function sideOf(topics: readonly LinkedTopic[]): Side {
  const current = topics.filter(({ isLeftOver }) => !isLeftOver)
  const [first = 'none', second] = new Set((current.length > 0 ? current : topics).map(({ primary }) => primary))
  return second ? 'both' : first
}

/**
 * The peer has followed this cluster in other topics since the stop, so the stop was no test. It has not followed in
 * these topics, so its copies are from before the stop.
 */
function deletedAsPrimary(
  { destination }: Parts,
  records: readonly MirrorRecord[],
  ofPeer: readonly MirrorStatus[],
): Map<string, Uuid> {
  const deleted = records.filter(({ state, mirrorTopic }) => state === 'STOPPED' && !destination.topic(mirrorTopic))
  return new Map(
    deleted.flatMap(({ mirrorTopic, sourceTopic, sourceTopicId, stateTimeMs }) => {
      const since = ofPeer.filter(mirror => mirror.stateTimeMs > stateTimeMs)
      const isOutdated = since.length > 0 && since.every(mirror => mirror.mirrorTopic !== sourceTopic)
      return isOutdated ? [[mirrorTopic, sourceTopicId]] : []
    }),
  )
}

/** After a failover, each cluster is the primary of its own writable copy until one of the two is restored. */
function linkedTopics(
  { destination }: Parts,
  records: readonly MirrorRecord[],
  ofPeer: readonly MirrorStatus[],
): LinkedTopic[] {
  const own = new Map(records.map(record => [record.mirrorTopic, record]))
  const peers = new Map(ofPeer.map(mirror => [mirror.chain[0]?.topic ?? mirror.mirrorTopic, mirror]))
  return [...new Set([...own.keys(), ...peers.keys()])].flatMap((name): LinkedTopic | [] => {
    const [record, peer] = [own.get(name), peers.get(name)]
    if (record && hasRemotePrimary(record)) {
      const isLeftOver = record.state === 'FAILED'
      return { name, primary: 'remote', isMirrored: true, hasSwitched: peer !== undefined, isLeftOver }
    }
    // The record of a stopped mirror outlives its topic.
    if (!destination.topic(name)) return []
    const isDeposed = peer?.state === 'STOPPED' && !isStopping(record) && peer.stateTimeMs > (record?.stateTimeMs ?? 0)
    return {
      name,
      primary: 'local',
      isMirrored: peer !== undefined && isMirroring(peer),
      hasSwitched: record !== undefined,
      isLeftOver: isDeposed || peer?.state === 'FAILED',
    }
  })
}
