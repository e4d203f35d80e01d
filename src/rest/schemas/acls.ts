/** Bodies and answers about ACLs: those of the cluster, and those that a link created (our own addition). */
import { type Static, Type } from 'typebox'
import type { AclView } from '../cluster-ports.ts'
import { item, list, nullable } from './envelope.ts'

const entry = {
  resource_type: Type.String(),
  resource_name: Type.String(),
  pattern_type: Type.String(),
  principal: Type.String(),
  host: Type.String(),
  operation: Type.String(),
  permission: Type.String(),
}
export type AclEntry = { [K in keyof typeof entry]: string }

/** An ACL as bodies and answers write it. */
export const aclFields = (acl: AclView): AclEntry => ({
  resource_type: acl.resourceType,
  resource_name: acl.resourceName,
  pattern_type: acl.patternType,
  principal: acl.principal,
  host: acl.host,
  operation: acl.operation,
  permission: acl.permission,
})

export const entryOf = (fields: Readonly<AclEntry>): AclView => ({
  resourceType: fields.resource_type,
  resourceName: fields.resource_name,
  patternType: fields.pattern_type,
  principal: fields.principal,
  host: fields.host,
  operation: fields.operation,
  permission: fields.permission,
})

export const LinkAclData = item('KafkaLinkAclData', {
  link_name: Type.String(),
  ...entry,
  has_login: nullable(Type.Boolean()),
})
export type LinkAclData = Static<typeof LinkAclData>

const WithheldAclChange = Type.Object({
  change: Type.Union([Type.Literal('CREATE'), Type.Literal('DELETE')]),
  ...entry,
  /** One of the affected topics that are writable on this cluster. Empty if the link has none. */
  mirror_topic_name: Type.String(),
  reason: Type.String(),
  /** The kafka-acls command that applies the change to this cluster. */
  command: Type.String(),
})
export type WithheldAclChange = Static<typeof WithheldAclChange>

const DeletedLinkAcl = Type.Object({ ...entry, deleted_time_ms: Type.Integer() })
export type DeletedLinkAcl = Static<typeof DeletedLinkAcl>

/** The oldest comes first. */
export const DeletedLinkAcls = Type.Object({ data: Type.Array(DeletedLinkAcl) })
export type DeletedLinkAcls = Static<typeof DeletedLinkAcls>

export const RestoredAcls = Type.Object({ data: Type.Array(Type.Object(entry)) })
export type RestoredAcls = Static<typeof RestoredAcls>

export const LinkAclDataList = Type.Object({
  ...list('KafkaLinkAclDataList', LinkAclData).properties,
  /** Null until the link coordinator has read the source's ACLs. */
  withheld_changes: nullable(Type.Array(WithheldAclChange)),
})
export type LinkAclDataList = Static<typeof LinkAclDataList>

export const AclData = item('KafkaAcl', { cluster_id: Type.String(), ...entry })
export type AclData = Static<typeof AclData>

export const AclDataList = list('KafkaAclList', AclData)
export type AclDataList = Static<typeof AclDataList>

export const CreateAclBody = Type.Object(entry, { additionalProperties: false })
export const CreateAclsBody = Type.Object(
  { data: Type.Array(CreateAclBody, { maxItems: 1000 }) },
  { additionalProperties: false },
)

const anyEntry = {
  resource_name: Type.Optional(Type.String()),
  principal: Type.Optional(Type.String()),
  host: Type.Optional(Type.String()),
}

export const AclFilterQuery = Type.Object({
  resource_type: Type.Optional(Type.String()),
  pattern_type: Type.Optional(Type.String()),
  operation: Type.Optional(Type.String()),
  permission: Type.Optional(Type.String()),
  ...anyEntry,
})

/** What is not narrowed on purpose is not deleted: ANY has to be said. */
export const DeleteAclsQuery = Type.Object({
  resource_type: Type.String(),
  pattern_type: Type.String(),
  operation: Type.String(),
  permission: Type.String(),
  ...anyEntry,
})

export const DeletedAcls = Type.Object({ data: Type.Array(AclData) })
