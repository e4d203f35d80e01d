/**
 * Records that a link owns an ACL of this cluster. A link deletes only ACLs that it owns. The record is durable before
 * the ACL is created, or a crash would leave an ACL that no link ever deletes.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { int8, string } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import type { AclBinding } from '../../ports/index.ts'

export interface OwnedAclRecord {
  readonly linkId: Uuid
  readonly acl: AclBinding
}

/** Newest version that is written and understood. */
export const ownedAclVersion = 0

export const aclFields = {
  resourceType: int8(),
  resourceName: string(),
  patternType: int8(),
  principal: string(),
  host: string(),
  operation: int8(),
  permissionType: int8(),
}

const table = message({ name: 'LockstepOwnedAclValue', versions: '0', flexibleFrom: 0, fields: aclFields })

export const encodeOwnedAcl = ({ acl }: OwnedAclRecord): Buffer => table.encode(acl, ownedAclVersion)

/** Throws DecodeError. */
export const decodeOwnedAcl = (body: Buffer, linkId: Uuid): OwnedAclRecord => ({
  linkId,
  acl: table.decode(body, ownedAclVersion),
})
