/**
 * Records an ACL that the source no longer has. The link keeps each one that it deletes, so that the operator can
 * restore it. The record is durable before the deletion.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { bool } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import type { AclBinding } from '../../ports/index.ts'
import { aclFields } from './owned-acl-record.ts'
import { long } from './stored-fields.ts'

export interface KeptAclRecord {
  readonly linkId: Uuid
  readonly acl: AclBinding
  readonly timeMs: number
  /** The source has lost it together with its topics. The link deletes it only if those topics return. */
  readonly isLost: boolean
}

export const keptAclVersion = 0

const table = message({
  name: 'LockstepKeptAclValue',
  versions: '0',
  flexibleFrom: 0,
  fields: { ...aclFields, timeMs: long(), isLost: bool() },
})

export const encodeKeptAcl = ({ acl, timeMs, isLost }: KeptAclRecord): Buffer =>
  table.encode({ ...acl, timeMs, isLost }, keptAclVersion)

/** Throws DecodeError. */
export function decodeKeptAcl(body: Buffer, linkId: Uuid): KeptAclRecord {
  const { timeMs, isLost, ...acl } = table.decode(body, keptAclVersion)
  return { linkId, acl, timeMs, isLost }
}
