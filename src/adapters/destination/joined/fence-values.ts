/**
 * The topic configs and ACLs that keep clients from writing to a mirror while a Kafka broker leads it. JoinedFence
 * applies and removes them.
 */

import {
  type AclEntry,
  type AclImage,
  AclPattern,
  AclPermission,
  ALL_OPERATIONS,
  aclKey,
  WILDCARD,
} from '../../../broker/metadata/acl.ts'
import { AclOperation, AclResource } from '../../../broker/metadata/authorizer.ts'
import { isJavaBroker } from '../../../broker/metadata/lockstep-nodes.ts'
import { ConfigResourceType, configOverrides, type MetadataImage } from '../../../broker/metadata/metadata-image.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { FenceKind } from '../../../link/ports/index.ts'

/**
 * 78 bytes admit a transaction marker, but no record larger than 10 bytes. Markers must pass: if one were rejected, its
 * transaction coordinator would give up on every transaction in that response, including unrelated ones. Retention is
 * unlimited so that brokers follow the leader's log start offset and delete nothing on their own.
 */
export const fenceConfigs: ReadonlyMap<string, string> = new Map([
  ['max.message.bytes', '78'],
  ['retention.ms', '-1'],
  ['retention.bytes', '-1'],
])

/**
 * What the fence of a link that forwards has in place of ACLs. A Kafka leader compresses a client's batch, and then
 * checks its size again. With gzip, even an empty record exceeds the limit. Markers are never compressed.
 */
export const forwardingConfigs: ReadonlyMap<string, string> = new Map([['compression.type', 'gzip']])

/** The keys of the configs that a fence of this kind may have overridden. */
export const overriddenKeys = (kind: FenceKind): string[] => [
  ...fenceConfigs.keys(),
  ...(kind === 'standard' ? [] : forwardingConfigs.keys()),
]

/** The settings of the cluster's authorizer. Functions take undefined if there is none. */
export interface ClusterSecurity {
  /** `allow.everyone.if.no.acl.found`: a resource is open to all principals until it has an ACL. */
  readonly allowsIfNoAcl: boolean
}

const WILDCARD_PRINCIPAL = 'User:*'

const aboutTopic = (topic: string) => ({
  resourceType: AclResource.TOPIC,
  resourceName: topic,
  patternType: AclPattern.LITERAL,
  principal: WILDCARD_PRINCIPAL,
  host: WILDCARD,
})

/** Denies writes to all principals except super users. */
export const denyWrite = (topic: string): AclEntry => ({
  ...aboutTopic(topic),
  operation: AclOperation.WRITE,
  permissionType: AclPermission.DENY,
})

/** Preserves the access that `allow.everyone.if.no.acl.found` gave while the topic had no ACL. */
export const allowAll = (topic: string): AclEntry => ({
  ...aboutTopic(topic),
  operation: ALL_OPERATIONS,
  permissionType: AclPermission.ALLOW,
})

export const isFenceAcl = (acl: AclEntry): boolean => {
  const key = aclKey(acl)
  return key === aclKey(denyWrite(acl.resourceName)) || key === aclKey(allowAll(acl.resourceName))
}

/** The fence configs that the topic lacks. */
export function missingConfigs(
  image: MetadataImage,
  topic: string,
  wanted: ReadonlyMap<string, string> = fenceConfigs,
): Map<string, string> {
  const overrides = configOverrides(image, { type: ConfigResourceType.TOPIC, name: topic })
  return new Map([...wanted].filter(([key, value]) => overrides.get(key) !== value))
}

export const hasSizeLimit = (image: MetadataImage, topic: string): boolean =>
  !missingConfigs(image, topic).has('max.message.bytes')

/** True if a Kafka broker leads the partition, and has the size limit of the fence. */
export function isLedBehindFence(image: MetadataImage, topicId: Uuid, partition: number): boolean {
  const topic = image.topics.get(topicId)
  return !!topic && isJavaBroker(image, topic.partitions[partition]?.leader ?? -1) && hasSizeLimit(image, topic.name)
}

/** The fence ACLs that the topic lacks, in creation order. */
export function missingAcls(image: MetadataImage, topic: string, security: ClusterSecurity | undefined): AclEntry[] {
  if (!security) return []
  const covering = aclsAbout(image, topic)
  const present = new Set(covering.map(aclKey))
  const others = covering.some(acl => !isFenceAcl(acl))
  // Any ACL ends the default access, so the DENY entry alone would lock consumers out.
  const wanted = security.allowsIfNoAcl && !others ? [allowAll(topic), denyWrite(topic)] : [denyWrite(topic)]
  return wanted.filter(acl => !present.has(aclKey(acl)))
}

/** The topic's entries that equal a fence's, in deletion order. The DENY entry goes first, because alone it would lock consumers out. */
export function fenceAclsOf(image: MetadataImage, topic: string, security: ClusterSecurity | undefined): AclEntry[] {
  if (!security) return []
  const present = new Set(aclsAbout(image, topic).map(aclKey))
  return [denyWrite(topic), allowAll(topic)].filter(acl => present.has(aclKey(acl)))
}

/** The ALLOW entries of fences that `missingAcls` would no longer create, because the topic has other ACLs. */
export function obsoleteAllows(image: MetadataImage, security: ClusterSecurity | undefined): AclEntry[] {
  if (!security?.allowsIfNoAcl) return []
  return [...image.acls.values()]
    .filter(acl => acl.permissionType === AclPermission.ALLOW && isFenceAcl(acl))
    .map(({ resourceName }) => resourceName)
    .filter(topic => missingConfigs(image, topic).size === 0 && !aclsAbout(image, topic).every(isFenceAcl))
    .map(allowAll)
}

export const aclsAbout = (image: MetadataImage, topic: string): AclImage[] =>
  [...image.aclIndex.covering(AclResource.TOPIC, topic)].flatMap(({ byPrincipal }) => [...byPrincipal.values()].flat())
