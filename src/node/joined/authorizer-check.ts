/**
 * Decides whether a joined node would allow requests that its cluster denies. Such a node does not start, and `--check`
 * fails. It cannot copy the brokers' authorizer itself, because Kafka hides `super.users` and
 * `allow.everyone.if.no.acl.found`.
 */

import { type ControllerRequests, REPEATABLE } from '../../broker/controller/joined/controller-requests.ts'
import { ANY } from '../../broker/metadata/acl.ts'
import { AclResource } from '../../broker/metadata/authorizer.ts'
import type { MetadataImage } from '../../broker/metadata/metadata-image.ts'
import { isRefusal } from '../../broker/metadata/missing-permission.ts'
import { STANDARD_AUTHORIZER_CLASS } from '../../broker/metadata/standard-authorizer.ts'
import { probeName } from '../../core/probe-names.ts'
import { checked } from '../../kafka/client/broker-error.ts'
import { describeResource } from '../../kafka/client/config-requests.ts'
import { requestMetadata } from '../../kafka/client/metadata-request.ts'
import type { Connection } from '../../kafka/client/shared-requests.ts'
import { ErrorCode, errorName } from '../../kafka/protocol/errors.ts'
import { DescribeAclsApi } from '../../kafka/protocol/messages/29-describe-acls.ts'

type Properties = ReadonlyMap<string, string>

export const AUTHORIZER = 'authorizer.class.name'
const ALLOW_EVERYONE = 'allow.everyone.if.no.acl.found'

const withoutAuthorizer = (evidence: string): string =>
  `${evidence}, but this node has no authorizer, so every client could read and change its topics. ` +
  `Set ${AUTHORIZER}=${STANDARD_AUTHORIZER_CLASS}, and copy super.users and ${ALLOW_EVERYONE} from the brokers. ` +
  'With the Helm chart, set them in config'

/** `own` is the node's file, and the connection leads to that broker. Rejects if the broker does not respond. */
export async function brokerAuthorizerProblem(
  own: Properties,
  { connection, brokerId }: { readonly connection: Connection; readonly brokerId: number },
  image: MetadataImage,
): Promise<string | undefined> {
  const broker = `broker ${brokerId}`
  const described = await describeResource(connection, 'broker', brokerId)
  // Only an authorizer refuses a request.
  const configs = isRefusal(described.errorCode)
    ? undefined
    : checked(`DescribeConfigs for ${broker}`, described).configs
  const theirs = configs?.find(({ name }) => name === AUTHORIZER)?.value
  if (configs && !theirs) return undefined
  if (theirs && theirs !== STANDARD_AUTHORIZER_CLASS)
    return (
      `${broker} has the authorizer ${theirs}. A node cannot run it, and could allow requests that the brokers deny. ` +
      'Use client mode with this cluster'
    )
  if (!own.get(AUTHORIZER)) return withoutAuthorizer(`${broker} has an authorizer`)
  if (own.get(ALLOW_EVERYONE)?.toLowerCase() !== 'true') return undefined
  const isUnset = configs?.every(({ name }) => name !== ALLOW_EVERYONE)
  return isUnset || (await deniesWithoutAcl(connection, image))
    ? `${broker} denies access to a resource without an ACL, but this node has ${ALLOW_EVERYONE}=true. Remove that property`
    : undefined
}

/** False proves nothing, because the node may be a super user, or a wildcard ACL may cover every topic. */
async function deniesWithoutAcl(connection: Connection, { aclIndex }: MetadataImage): Promise<boolean> {
  const name = probeName('')
  if ([...aclIndex.covering(AclResource.TOPIC, name)].length > 0) return false
  const { topics } = await requestMetadata(connection, [name])
  return topics.some(({ errorCode }) => isRefusal(errorCode))
}

/**
 * For a node that no broker has responded to. It must still start, so that it can fail over. Without an authorizer, it
 * needs the controller's word that the cluster has none either.
 */
export async function controllerAuthorizerProblem(
  own: Properties,
  controllerRequests: Pick<ControllerRequests, 'send'>,
): Promise<string | undefined> {
  if (own.get(AUTHORIZER)) return undefined
  const filter = {
    resourceTypeFilter: AclResource.CLUSTER,
    resourceNameFilter: null,
    patternTypeFilter: ANY,
    principalFilter: null,
    hostFilter: null,
    operation: ANY,
    permissionType: ANY,
  }
  const { errorCode } = (await controllerRequests.send(DescribeAclsApi, filter, REPEATABLE)).response
  if (errorCode === ErrorCode.SECURITY_DISABLED) return undefined
  return withoutAuthorizer(
    errorCode === ErrorCode.NONE || isRefusal(errorCode)
      ? 'the controller has an authorizer'
      : `the cluster may have an authorizer (DescribeAcls returned ${errorName(errorCode)})`,
  )
}
