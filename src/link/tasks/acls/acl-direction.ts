/** Applies the rule of the primary side to ACLs: which cluster decides about an entry. */

import type { LinkConfigs } from '../../config/link-configs.ts'
import { isSelected, parseNameFilters } from '../../config/name-filters.ts'
import { isNeverMirrored } from '../../config/topic-rules.ts'
import { aclResourceTypes, coversName } from '../../ports/acl-names.ts'
import type { AclBinding, Destination } from '../../ports/index.ts'
import { type LinkedTopic, type PrimarySides, type Side, sideOf } from '../../remote/status/primary-sides.ts'
import { isWide } from './acl-patterns.ts'
import type { AclState } from './acl-rules.ts'
import { isDeny } from './withheld-acls.ts'

/** True for a writable copy that the peer has taken over from, and that has not been restored. */
export const isDeposed = (topic: LinkedTopic | undefined): boolean => topic?.isLeftOver === true && !topic.isMirrored

/** A deposed copy is not among them. Its entries follow the link's other topics, or it would keep revoked users. */
export function topicsOf(sides: PrimarySides, acl: AclBinding): readonly LinkedTopic[] {
  if (aclResourceTypes[acl.resourceType] !== 'TOPIC') return []
  const topics = isWide(acl)
    ? sides.topics.filter(({ name }) => coversName(acl, name))
    : [sides.topic(acl.resourceName)]
  return topics.flatMap(topic => (topic && !isDeposed(topic) ? topic : []))
}

export function sideOfAcl(sides: PrimarySides, acl: AclBinding): Side {
  const topics = topicsOf(sides, acl)
  return topics.length > 0 ? sideOf(topics) : sides.ofLink
}

export interface RoundSides {
  /** From before the source's ACLs were read. A cluster that was still the standby then may have outdated ones. */
  readonly before: PrimarySides
  readonly sides: PrimarySides
}

/** The source of a one-way link has no copies of this cluster's entries, so its new ones still arrive after a stop. */
export function primaryOf({ before, sides }: RoundSides, acl: AclBinding): AclState['primary'] {
  const [earlier, now] = [sideOfAcl(before, acl), sideOfAcl(sides, acl)]
  if (sides.peer && (earlier === 'local' || now === 'local')) return 'local'
  return (now === 'remote' && earlier !== 'both') || (now === 'none' && !sides.peer) ? 'remote' : 'shared'
}

interface TopicParts {
  readonly destination: Pick<Destination, 'topicNames'>
  readonly configs: LinkConfigs
}

/** This cluster's topics that the link neither mirrors nor selects. */
export function otherTopics({ destination, configs }: TopicParts, sides: PrimarySides): string[] {
  const own = parseNameFilters(configs.must('auto.create.mirror.topics.filters'), 'topicFilters')
  const isLinked = (name: string): boolean =>
    sides.topic(name) !== undefined || isSelected(own, name) || isSelected(sides.peerSelection, name)
  return destination.topicNames().filter(name => !isNeverMirrored(name) && !isLinked(name))
}

/**
 * This cluster stays the primary of the topics outside the link. The result is true for an entry that their clients may
 * need: one that covers such a topic, one for the groups and transactional ids of its users, or one on the cluster.
 */
export function servesOtherTopics(
  others: readonly string[],
  here: readonly AclBinding[],
): (acl: AclBinding) => boolean {
  const coversOther = (acl: AclBinding): boolean =>
    aclResourceTypes[acl.resourceType] === 'TOPIC' && others.some(topic => coversName(acl, topic))
  return acl => {
    const type = aclResourceTypes[acl.resourceType]
    if (type === 'TOPIC') return coversOther(acl)
    const isOfUser = ({ principal }: AclBinding): boolean => principal === acl.principal || acl.principal === 'User:*'
    return type === 'CLUSTER' || here.some(grant => isOfUser(grant) && !isDeny(grant) && coversOther(grant))
  }
}
