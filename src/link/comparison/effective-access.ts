/** Evaluates the ACLs of one cluster by the rules of Kafka's authorizer, for all operations on a resource at once. */

import { AclPermission } from '../../broker/metadata/acl.ts'
import { AclIndex, type PatternAcls } from '../../broker/metadata/acl-index.ts'
import { AclOperation, type AclOperationName, AclResource, type Requester } from '../../broker/metadata/authorizer.ts'
import { aclsOf, concerns } from '../../broker/metadata/standard-authorizer.ts'
import { isCidr } from '../../core/cidr.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import type { AccessRules, Unread } from '../ports/index.ts'

export type ResourceType = 'TOPIC' | 'GROUP' | 'TRANSACTIONAL_ID' | 'CLUSTER'

/** A set of operations, with the bit of each operation's number. */
export type Operations = number

export const operationsOf = (...names: readonly AclOperationName[]): Operations =>
  names.reduce((bits, name) => bits | (1 << AclOperation[name]), 0)

const NAMES = Object.keys(AclOperation) as AclOperationName[]
const NUMBERS = Object.values(AclOperation)

/** By the operation of an entry, the operations that the entry applies to. */
const concernedBy = (permissionType: number): Operations[] =>
  Array.from({ length: Math.max(...NUMBERS) + 1 }, (_, operation) =>
    operationsOf(...NAMES.filter(name => concerns({ operation, permissionType }, AclOperation[name]))),
  )
const ALLOWED_BY = concernedBy(AclPermission.ALLOW)
const DENIED_BY = concernedBy(AclPermission.DENY)

export const namesOf = (operations: Operations): AclOperationName[] =>
  NAMES.filter(name => operations & operationsOf(name))

/** As a principal, it stands for a client that no ACL names. */
export const EVERYONE = 'User:*'
/** As a host, it stands for an address that no ACL names. */
export const ANY_HOST = '*'
/** No client connects from this address. An entry with it only keeps its resource closed. */
const NO_HOST = '0.0.0.0'

/** Who may use one resource. Super users are not known. */
export interface ResourceAccess {
  /** `open` and `closed` resources have no ACL. An `unknown` one has none either, under an unknown default. */
  readonly kind: 'acls' | 'open' | 'closed' | 'unknown'
  readonly patterns: readonly PatternAcls[]
}

export class EffectiveAccess {
  readonly #index: AclIndex
  readonly #withoutAcl: ResourceAccess['kind']

  constructor(rules: Exclude<AccessRules, Unread>) {
    const editor = AclIndex.empty.edit()
    if (rules.kind === 'acls')
      for (const acl of rules.acls)
        editor.add({ ...acl, id: ZERO_UUID, host: rules.ignoresCidr && isCidr(acl.host) ? NO_HOST : acl.host })
    this.#index = editor.finish()
    const allows = rules.kind === 'no-authorizer' || rules.allowsIfNoAcl
    this.#withoutAcl = allows === undefined ? 'unknown' : allows ? 'open' : 'closed'
  }

  to(type: ResourceType, name: string): ResourceAccess {
    const patterns = [...this.#index.covering(AclResource[type], name)]
    return { kind: patterns.length > 0 ? 'acls' : this.#withoutAcl, patterns }
  }
}

/** An `unknown` resource counts as open. A CIDR block as the host stands for its addresses that no other entry names. */
export function allowed({ kind, patterns }: ResourceAccess, requester: Requester): Operations {
  if (kind !== 'acls') return kind === 'closed' ? 0 : ~0
  let [granted, denied] = [0, 0]
  for (const pattern of patterns)
    for (const acl of aclsOf(pattern, requester)) {
      if (acl.permissionType === AclPermission.DENY) denied |= DENIED_BY[acl.operation] ?? 0
      else granted |= ALLOWED_BY[acl.operation] ?? 0
    }
  return granted & ~denied
}

/** One requester for each class of clients that the ACLs of these resources can tell apart. */
export function requestersOf(...resources: readonly ResourceAccess[]): Requester[] {
  const hosts = new Map([[EVERYONE, new Set([ANY_HOST])]])
  for (const { byPrincipal } of resources.flatMap(({ patterns }) => patterns))
    for (const [principal, acls] of byPrincipal) {
      const own = hosts.get(principal) ?? new Set()
      for (const { host } of acls) if (host !== NO_HOST) own.add(host)
      hosts.set(principal, own)
    }
  const shared = hosts.get(EVERYONE) ?? []
  return [...hosts].flatMap(([principal, own]) => [...new Set([...shared, ...own])].map(host => ({ principal, host })))
}
