/** Applies the rule of the primary side to ACLs: which differences between the clusters ACL sync may remove. */

import type { LinkConfigs } from '../../config/link-configs.ts'
import { isSelected, parseNameFilters } from '../../config/name-filters.ts'
import { isNeverMirrored } from '../../config/topic-rules.ts'
import { aclPatternTypes, aclResourceTypes, coversName } from '../../ports/acl-names.ts'
import type { AclBinding, Destination } from '../../ports/index.ts'
import { type LinkedTopic, type PrimarySides, type Side, sideOf } from '../../remote/status/primary-sides.ts'
import { isDeny } from './withheld-acls.ts'
import type { AclDirection, WithheldChange } from './withheld-changes.ts'

function topicsOf(sides: PrimarySides, acl: AclBinding): readonly LinkedTopic[] {
  if (aclResourceTypes[acl.resourceType] !== 'TOPIC') return []
  if (aclPatternTypes[acl.patternType] === 'PREFIXED' || acl.resourceName === '*')
    return sides.topics.filter(({ name }) => coversName(acl, name))
  const topic = sides.topic(acl.resourceName)
  return topic ? [topic] : []
}

export function sideOfAcl(sides: PrimarySides, acl: AclBinding): Side {
  const topics = topicsOf(sides, acl)
  return topics.length > 0 ? sideOf(topics) : sides.ofLink
}

export interface DirectionFacts {
  /** From before the source's ACLs were read. A cluster that was still the standby then may have outdated ones. */
  readonly before: PrimarySides
  readonly sides: PrimarySides
  /** True if both clusters have had the entry. */
  readonly wasCommon: (acl: AclBinding) => boolean
}

/** True if the peer has been the entry's primary throughout the round. */
export const isPeers = ({ before, sides }: DirectionFacts, acl: AclBinding): boolean =>
  sides.peer !== undefined && sideOfAcl(before, acl) === 'remote' && sideOfAcl(sides, acl) === 'remote'

/**
 * The peer of a bidirectional link copies this cluster's ACLs, so an entry that only the peer has may be the copy of a
 * revoked one. The source of a one-way link has no such copies, and its new entries still arrive after a stop.
 */
export function aclDirection(
  { before, sides, wasCommon }: DirectionFacts,
  isNew: (acl: AclBinding) => boolean,
): AclDirection {
  return (change, acl) => {
    const side = sideOfAcl(sides, acl)
    const withheld = (reason: string): WithheldChange => {
      const topic = [...topicsOf(sides, acl), ...sides.topics].find(({ primary }) => primary === 'local')?.name ?? ''
      return { change, acl, topic, reason }
    }
    if (sides.peer && (side === 'local' || sideOfAcl(before, acl) === 'local'))
      return { change, acl, topic: '', reason: 'This cluster is its primary.', isUnlisted: true }
    const isRemote = side === 'remote' && sideOfAcl(before, acl) !== 'both'
    if (change === 'DELETE' || isRemote || (side === 'none' && !sides.peer)) return undefined
    if (wasCommon(acl))
      return withheld(
        'It was deleted on this cluster or its creation has failed, and the source is not its only primary.',
      )
    if (sides.peer && !isDeny(acl) && topicsOf(sides, acl).length > 0)
      return withheld('Each cluster is the primary of some of its topics. Create or delete it on both clusters.')
    // The peer must see its own entry before the copy exists. After a revocation, it would take the copy for a new grant.
    if (sides.peer && side === 'both' && !isDeny(acl) && isNew(acl))
      return { ...withheld('It waits for the next round.'), isUnlisted: true }
    return undefined
  }
}

/**
 * This cluster stays the primary of the topics outside the link. The result is true for an entry that their clients may
 * need: one that covers such a topic, one for the groups and transactional ids of its users, or one on the cluster.
 */
export function servesOtherTopics(
  { destination, configs }: { readonly destination: Pick<Destination, 'topicNames'>; readonly configs: LinkConfigs },
  sides: PrimarySides,
  here: readonly AclBinding[],
): (acl: AclBinding) => boolean {
  const own = parseNameFilters(configs.must('auto.create.mirror.topics.filters'), 'topicFilters')
  const isLinked = (name: string): boolean =>
    sides.topic(name) !== undefined || isSelected(own, name) || isSelected(sides.peerSelection, name)
  const others = destination.topicNames().filter(name => !isNeverMirrored(name) && !isLinked(name))
  const coversOther = (acl: AclBinding): boolean =>
    aclResourceTypes[acl.resourceType] === 'TOPIC' && others.some(topic => coversName(acl, topic))
  return acl => {
    const type = aclResourceTypes[acl.resourceType]
    if (type === 'TOPIC') return coversOther(acl)
    const isOfUser = ({ principal }: AclBinding): boolean => principal === acl.principal || acl.principal === 'User:*'
    return type === 'CLUSTER' || here.some(grant => isOfUser(grant) && !isDeny(grant) && coversOther(grant))
  }
}
