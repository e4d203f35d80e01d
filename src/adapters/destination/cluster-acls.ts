/** Lists, creates and deletes the ACLs of this cluster for links. */

import { AclPermission } from '../../broker/metadata/acl.ts'
import type { AclCommands } from '../../broker/metadata/acl-commands.ts'
import type { ApiError } from '../../broker/metadata/api-error.ts'
import { AclOperation } from '../../broker/metadata/authorizer.ts'
import { LOCKSTEP_LISTENER, lockstepNodes } from '../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../broker/metadata/metadata-image.ts'
import { parseSuperUsers } from '../../broker/metadata/standard-authorizer.ts'
import { ErrorCode, errorName } from '../../kafka/protocol/errors.ts'
import type { AccessFacts, AclBinding, AclRefusal, ClusterAcls } from '../../link/ports/index.ts'

/** The metadata.version (4.4-IV1) from which every Kafka broker enforces CIDR hosts. */
const CIDR_LEVEL = 32
/** The number of the security protocol on the wire. */
const PLAINTEXT = 0

/** Only a joined cluster has registered Lockstep nodes. A standalone node enforces CIDR hosts at every level. */
const ignoresCidr = (image: MetadataImage): boolean =>
  lockstepNodes(image).length > 0 && (image.features.get('metadata.version') ?? 0) < CIDR_LEVEL

/** `file` holds the node's properties. */
export const aclsOf = (image: MetadataImage, file: ReadonlyMap<string, string>): ClusterAcls => ({
  kind: 'acls',
  acls: [...image.acls.values()].map(({ id: _id, ...acl }) => acl),
  ...(ignoresCidr(image) ? { ignoresCidr: true } : {}),
  ...(file.get('allow.everyone.if.no.acl.found')?.toLowerCase() === 'true' ? { allowsIfNoAcl: true } : {}),
})

export function accessOf(
  image: MetadataImage,
  acls: ClusterAcls,
  { brokerId, file }: { readonly brokerId: number; readonly file: ReadonlyMap<string, string> },
): AccessFacts {
  const listeners = [...(image.brokers.get(brokerId)?.listeners.values() ?? [])]
  const hasPlaintext = listeners.some(
    ({ name, securityProtocol }) => securityProtocol === PLAINTEXT && name !== LOCKSTEP_LISTENER,
  )
  // Only brokers and nodes need ClusterAction.
  const ofBrokers = [...image.acls.values()].filter(
    acl => acl.operation === AclOperation.CLUSTER_ACTION && acl.permissionType === AclPermission.ALLOW,
  )
  const credentials = Map.groupBy(image.scramCredentials.values(), ({ user }) => user)
  return {
    rules: acls.kind === 'acls' ? { ...acls, allowsIfNoAcl: acls.allowsIfNoAcl === true } : { kind: 'no-authorizer' },
    scramUsers: new Map([...credentials].map(([user, own]) => [user, own.map(({ mechanism }) => mechanism)])),
    quotas: [...image.clientQuotas.values()],
    ownPrincipals: ofBrokers.map(({ principal }) => principal),
    usesIam: false,
    admitsAnonymous: hasPlaintext && parseSuperUsers(file.get('super.users') ?? '').has('User:ANONYMOUS'),
  }
}

/** Returns the ACLs that the controller rejected. */
export async function createAcls(
  commands: Pick<AclCommands, 'createAcls'>,
  acls: readonly AclBinding[],
): Promise<AclRefusal[]> {
  return refusals(acls, await commands.createAcls(acls))
}

/** Returns the ACLs that could not be deleted. An ACL that no longer exists counts as deleted. */
export async function deleteAcls(
  commands: Pick<AclCommands, 'deleteAcls'>,
  acls: readonly AclBinding[],
): Promise<AclRefusal[]> {
  return refusals(acls, await commands.deleteAcls(acls))
}

/** `responses` has one entry per ACL, in the same order. */
export const refusals = (acls: readonly AclBinding[], responses: readonly ApiError[]): AclRefusal[] =>
  responses.flatMap(({ errorCode, errorMessage }, index) => {
    const acl = acls[index]
    if (errorCode === ErrorCode.NONE || !acl) return []
    const what = `the ACL of ${acl.principal} on '${acl.resourceName}'`
    return [{ acl, message: `${what}: ${errorMessage ?? errorName(errorCode)}` }]
  })
