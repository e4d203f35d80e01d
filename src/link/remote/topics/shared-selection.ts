/**
 * The halves of a bidirectional link share a topic selection, whichever of them has it. The selection applies on the
 * standby of its topics, so a new topic of the primary gets a mirror after any number of switches.
 */
import type { LinkConfigs } from '../../config/link-configs.ts'
import { isSelected, type NameFilter, parseNameFilters } from '../../config/name-filters.ts'
import { type LinkedTopic, type PrimarySides, sideOf } from '../status/primary-sides.ts'

export interface SharedSelection {
  /** This cluster has become the primary of the topics that its own filters select. */
  readonly isSuspended: boolean
  /** The peer's filters, if the peer has become the primary of topics that they select. */
  readonly inherited: readonly NameFilter[]
  /** The peer still mirrors some of those topics, so a new one has no primary side. */
  readonly isSplit: boolean
  readonly deletedHere: PrimarySides['deletedHere']
}

export const UNSHARED: SharedSelection = { isSuspended: false, inherited: [], isSplit: false, deletedHere: new Map() }

const ENABLE = 'auto.create.mirror.topics.enable'

export function sharedSelection(configs: LinkConfigs, sidesNow: () => PrimarySides): SharedSelection {
  // A topic with a prefix cannot change its direction.
  if (configs.must('link.mode') !== 'BIDIRECTIONAL' || configs.must('cluster.link.prefix') !== '') return UNSHARED
  const { topics, peerSelection, deletedHere } = sidesNow()
  const isEnabled = configs.must(ENABLE)
  const own = isEnabled ? parseNameFilters(configs.must('auto.create.mirror.topics.filters'), 'topicFilters') : []
  const ofOwn = selectedBy(topics, { filters: own, primary: 'remote', opposite: peerSelection })
  const ofPeer = selectedBy(topics, { filters: peerSelection, primary: 'local', opposite: own })
  const peerSide = sideOf(ofPeer.filter(({ isMirrored }) => isMirrored))
  const isTurnedOff = !isEnabled && configs.overrides.has(ENABLE)
  return {
    isSuspended: sideOf(ofOwn) === 'local',
    inherited: !isTurnedOff && (peerSide === 'remote' || peerSide === 'both') ? peerSelection : [],
    isSplit: peerSide === 'both',
    deletedHere,
  }
}

interface Selection {
  readonly filters: readonly NameFilter[]
  /** The primary of its topics before any switch. */
  readonly primary: LinkedTopic['primary']
  /** The filters of the other half. */
  readonly opposite: readonly NameFilter[]
}

/** A topic that the other half has selected for the opposite direction is no sign of a switch. */
const selectedBy = (topics: readonly LinkedTopic[], { filters, primary, opposite }: Selection): LinkedTopic[] =>
  topics.filter(
    topic =>
      isSelected(filters, topic.name) &&
      (topic.primary === primary || topic.hasSwitched || !isSelected(opposite, topic.name)),
  )

/** True if either half's selection can create mirrors on this cluster. */
export const createsMirrors = (configs: LinkConfigs, shared: () => SharedSelection): boolean =>
  configs.must(ENABLE) || shared().inherited.length > 0
