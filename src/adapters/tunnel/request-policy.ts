/** Decides which Kafka requests of the destination may reach the source cluster. */

import { type ParsedHeader, RequestRefused } from '../../kafka/network/headers.ts'
import { apiOf } from '../../kafka/protocol/api-registry.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { ProduceRequest, ProduceResponse } from '../../kafka/protocol/messages/00-produce.ts'
import { FetchRequest } from '../../kafka/protocol/messages/01-fetch.ts'
import { MetadataRequest } from '../../kafka/protocol/messages/03-metadata.ts'
import { CreateAclsRequest, CreateAclsResponse } from '../../kafka/protocol/messages/30-create-acls.ts'
import { DeleteAclsRequest, DeleteAclsResponse } from '../../kafka/protocol/messages/31-delete-acls.ts'
import type { OutboundSettings } from '../../link/ports/index.ts'
import { sourceApis } from '../source/source-apis.ts'

export type RequestPolicy = Pick<OutboundSettings, 'allowsWriteBlock' | 'allowsProduce'>

const TOPIC = 2
const TRANSACTIONAL_ID = 5
const WRITE = 4
const DENY = 2
/** A cutover marks its ACLs with entries for this principal, which no client has. */
const MARKER_PRINCIPAL = 'User:lockstep-cutover'

function isWriteBlock(
  resource: number,
  principal: string | null,
  acl: { operation: number; permissionType: number },
): boolean {
  if (acl.permissionType !== DENY) return false
  return resource === TOPIC ? acl.operation === WRITE : resource === TRANSACTIONAL_ID && principal === MARKER_PRINCIPAL
}

/**
 * Returns undefined if the request may pass, or the error response for a write that may not. Throws for a request that
 * no link sends.
 */
export function screenRequest(
  { apiKey, apiVersion }: Pick<ParsedHeader, 'apiKey' | 'apiVersion'>,
  body: Buffer,
  { allowsWriteBlock, allowsProduce }: RequestPolicy,
): Buffer | undefined {
  const name = apiOf(apiKey)?.name ?? `API ${apiKey}`
  const violation = {
    errorCode: ErrorCode.POLICY_VIOLATION,
    errorMessage: allowsWriteBlock
      ? 'A source-initiated link can only change ACLs that deny WRITE on topics.'
      : 'The source-initiated link is read-only. ' +
        'To block writes, set tunnel.allow.write.block=true at the source site.',
  }
  switch (name) {
    case 'Produce':
      return screenProduce(body, apiVersion, allowsProduce)
    case 'Fetch': {
      // A follower's fetch would advance the high watermark.
      const { replicaId, replicaState } = FetchRequest.decode(body, apiVersion)
      return refuseIf(replicaId >= 0 || replicaState.replicaId >= 0, 'Fetch as a replica')
    }
    case 'Metadata':
      return refuseIf(MetadataRequest.decode(body, apiVersion).allowAutoTopicCreation, 'Automatic topic creation')
    case 'CreateAcls': {
      const { creations } = CreateAclsRequest.decode(body, apiVersion)
      if (allowsWriteBlock && creations.every(acl => isWriteBlock(acl.resourceType, acl.principal, acl)))
        return undefined
      return CreateAclsResponse.encode({ throttleTimeMs: 0, results: creations.map(() => violation) }, apiVersion)
    }
    case 'DeleteAcls': {
      const { filters } = DeleteAclsRequest.decode(body, apiVersion)
      if (allowsWriteBlock && filters.every(acl => isWriteBlock(acl.resourceTypeFilter, acl.principalFilter, acl)))
        return undefined
      const filterResults = filters.map(() => ({ ...violation, matchingAcls: [] }))
      return DeleteAclsResponse.encode({ throttleTimeMs: 0, filterResults }, apiVersion)
    }
    default:
      return refuseIf(!sourceApis.has(apiKey) || sourceApis.get(apiKey)?.writes === true, name)
  }
}

function screenProduce(body: Buffer, version: number, isAllowed: boolean): Buffer | undefined {
  const { acks, transactionalId, topicData } = ProduceRequest.decode(body, version)
  // A link sends only acks=all. The relay would wait forever for the response to acks=0.
  refuseIf(acks !== -1 || transactionalId !== null, 'Produce')
  if (isAllowed) return undefined
  const violation = {
    errorCode: ErrorCode.POLICY_VIOLATION,
    baseOffset: -1n,
    errorMessage:
      'The source-initiated link is read-only. To forward records, set tunnel.allow.produce=true at the source site.',
  }
  const responses = topicData.map(({ name, topicId, partitionData }) => ({
    name,
    topicId,
    partitionResponses: partitionData.map(({ index }) => ({ index, ...violation })),
  }))
  return ProduceResponse.encode({ responses }, version)
}

function refuseIf(isRefused: boolean, what: string): undefined {
  if (isRefused) throw new RequestRefused(`${what} is not allowed through a source-initiated link`)
}
