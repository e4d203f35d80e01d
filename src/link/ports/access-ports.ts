/** What decides who may use a cluster, as it was read for the comparison of the two clusters. */
import { messageOf } from '../../core/errors.ts'
import type { AclBinding } from './acl-ports.ts'

/** Stands for a value that could not be read. */
export interface Unread {
  readonly kind: 'unknown'
  readonly reason: string
}

export type AccessRules =
  | {
      readonly kind: 'acls'
      readonly acls: readonly AclBinding[]
      /** `allow.everyone.if.no.acl.found`. Undefined if it is unknown. */
      readonly allowsIfNoAcl: boolean | undefined
      /** The brokers store CIDR hosts without effect. */
      readonly ignoresCidr?: true
    }
  | { readonly kind: 'no-authorizer' }
  | Unread

/** The mechanisms of each user who has SCRAM credentials. 1 is SCRAM-SHA-256, and 2 is SCRAM-SHA-512. */
export type ScramUsers = ReadonlyMap<string, readonly number[]>

export interface ClientQuota {
  /** Parts of the types `user`, `client-id` or `ip`. A name of null is the default entity. */
  readonly entity: readonly { readonly type: string; readonly name: string | null }[]
  readonly values: ReadonlyMap<string, number>
}

export interface AccessFacts {
  readonly rules: AccessRules
  readonly scramUsers: ScramUsers | Unread
  readonly quotas: readonly ClientQuota[] | Unread
  /** The principals that only Lockstep uses at this cluster. */
  readonly ownPrincipals: readonly string[]
  /** Clients may have IAM identities, to which ACLs do not apply. */
  readonly usesIam: boolean
  /** Set if a client that does not authenticate is known to be a super user. */
  readonly admitsAnonymous?: boolean
}

export const isUnread = (value: object): value is Unread => 'kind' in value && value.kind === 'unknown'

export const unread = (error: unknown): Unread => ({ kind: 'unknown', reason: messageOf(error).replace(/\.$/, '') })
