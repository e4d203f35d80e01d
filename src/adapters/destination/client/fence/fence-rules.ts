/** Which ACLs let a client write to a mirror, which keep it out, and which would lock the link out. */

import { AclPattern, AclPermission, ALL_OPERATIONS, WILDCARD } from '../../../../broker/metadata/acl.ts'
import { AclOperation, AclResource } from '../../../../broker/metadata/authorizer.ts'
import { listed } from '../../../../core/listed.ts'
import { type AclBinding, type AclRefusal, coversName, NotLinkCoordinator } from '../../../../link/ports/index.ts'
import { coversTopic } from '../cache/acl-cache.ts'
import { clientInboxTopicName, clientStateTopicName, nodesGroupId, stateTransactionalId } from '../members/names.ts'

export const EVERYONE = 'User:*'

export type ResourcePattern = Pick<AclBinding, 'resourceType' | 'resourceName' | 'patternType'>

export const NOT_CREATED = 'the write fence could not be created'
export const WITHOUT_FENCE =
  'If the destination cannot create ACLs, set lockstep.client.acl.fence.enable=false on all nodes, and keep ' +
  'producers away from the mirrors yourself'
export const DELETE_THEM =
  'The nodes retry until they succeed, or until they see that you have deleted these ACLs by other means, which needs DESCRIBE on the cluster'
export const CREATE_THEM = 'The nodes retry until they succeed, or until you have created these ACLs by other means'

const nameIn = (codes: Readonly<Record<string, number>>, code: number): string | undefined =>
  Object.keys(codes).find(name => codes[name] === code)

export class AclsRefused extends Error {
  readonly #refused: readonly AclRefusal[]
  readonly #texts: readonly [failure: string, remedy: string]

  constructor(refused: readonly AclRefusal[], failure: string, remedy: string) {
    const entries = refused.map(
      ({ acl }) =>
        `${nameIn(AclPermission, acl.permissionType)} ${nameIn(AclOperation, acl.operation) ?? 'ALL'} for ${acl.principal} ` +
        `on '${acl.resourceName}'`,
    )
    super(`${failure}: ${refused[0]?.message.replace(/\.$/, '')} (refused: ${listed(entries)}). ${remedy}`)
    this.#refused = refused
    this.#texts = [failure, remedy]
  }

  /** Undefined if no refused ACL covers the topic. */
  partFor(topic: string): AclsRefused | undefined {
    const refused = this.#refused.filter(({ acl }) => coversTopic(acl, topic))
    return refused.length === 0 ? undefined : new AclsRefused(refused, ...this.#texts)
  }
}

export function requireNoRefusal(refused: readonly AclRefusal[], failure: string, remedy: string): void {
  if (refused.length > 0) throw new AclsRefused(refused, failure, remedy)
}

export const grantsWrite = ({ resourceType, permissionType, operation }: AclBinding): boolean =>
  resourceType === AclResource.TOPIC &&
  permissionType === AclPermission.ALLOW &&
  (operation === AclOperation.WRITE || operation === ALL_OPERATIONS)

export const deniesWrite = (acl: AclBinding): boolean =>
  acl.permissionType === AclPermission.DENY && grantsWrite({ ...acl, permissionType: AclPermission.ALLOW })

/** A DENY for `User:*` would stop the link too, so the fence cannot counter such a grant. */
export const grantsWriteToEveryone = (acl: AclBinding): boolean => grantsWrite(acl) && acl.principal === EVERYONE

export const onTopic = (acl: AclBinding, topic: string): AclBinding => ({
  ...acl,
  resourceName: topic,
  patternType: AclPattern.LITERAL,
})

export const topicPattern = (topic: string): ResourcePattern => ({
  resourceType: AclResource.TOPIC,
  resourceName: topic,
  patternType: AclPattern.LITERAL,
})

export const allow = (pattern: ResourcePattern, principal: string, operation: number): AclBinding => ({
  ...pattern,
  principal,
  host: WILDCARD,
  operation,
  permissionType: AclPermission.ALLOW,
})

export const denyWrite = (topic: string, principal: string): AclBinding => ({
  ...allow(topicPattern(topic), principal, AclOperation.WRITE),
  permissionType: AclPermission.DENY,
})

const ownResources: readonly (readonly [number, string])[] = [
  [AclResource.TOPIC, clientStateTopicName],
  [AclResource.TOPIC, clientInboxTopicName],
  [AclResource.GROUP, nodesGroupId],
  [AclResource.TRANSACTIONAL_ID, stateTransactionalId],
]

/** The name of a mirror, or of a resource of the nodes, from which this ACL would exclude the link. */
export function lockedOutOf(
  acl: AclBinding,
  link: { readonly principals: ReadonlySet<string>; readonly mirrors: readonly string[] },
): string | undefined {
  const appliesToLink = link.principals.has(acl.principal) || (acl.principal === EVERYONE && acl.host === WILDCARD)
  if (acl.permissionType !== AclPermission.DENY || !appliesToLink) return undefined
  const own = ownResources.find(([type, name]) => acl.resourceType === type && coversName(acl, name))
  return own?.[1] ?? link.mirrors.find(topic => coversTopic(acl, topic))
}

/**
 * Returns a check that throws once the present term has ended. A frozen node has a lease again as soon as it rejoins, so
 * it would otherwise continue to change a topic that its successor has fenced or released meanwhile.
 */
export function termCheck(term: () => number | undefined): () => void {
  const began = term()
  return () => {
    if (term() !== began) throw new NotLinkCoordinator('this node is no longer the link coordinator')
  }
}
