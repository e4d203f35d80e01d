/**
 * Synced ACLs that let every principal write to a mirror. They wait in the state topic until no mirror is left under
 * them, so that a failover can create them without the source. Until then, substitutes grant what is safe.
 */

import { ALL_OPERATIONS, aclKey } from '../../../../broker/metadata/acl.ts'
import { AclOperation } from '../../../../broker/metadata/authorizer.ts'
import type { AclBinding } from '../../../../link/ports/index.ts'
import { type AclCache, coversTopic } from '../cache/acl-cache.ts'
import type { Store } from '../members/members.ts'
import { StoredValues } from '../stored-values.ts'
import { CREATE_THEM, DELETE_THEM, grantsWrite, onTopic, requireNoRefusal, WITHOUT_FENCE } from './fence-rules.ts'
import type { KeptAccess } from './kept-access.ts'

interface WithheldGrant {
  readonly acl: AclBinding
  /** The ACLs that exist only in its place. Each is stored before it is created. */
  readonly substitutes: readonly AclBinding[]
}

const copiesOf = (acl: AclBinding, topics: readonly string[]): AclBinding[] =>
  topics.filter(topic => coversTopic(acl, topic)).map(topic => onTopic(acl, topic))

/** Calls must not overlap. */
export class WithheldGrants {
  readonly #acls: AclCache
  readonly #grants: StoredValues<WithheldGrant>
  /** Withheld or not. A grant that is not listed here is the operator's, and is never changed. */
  readonly #synced: StoredValues<AclBinding>
  readonly #kept: Pick<KeptAccess, 'all' | 'disown'>

  constructor(acls: AclCache, store: Store, kept: Pick<KeptAccess, 'all' | 'disown'>) {
    this.#kept = kept
    this.#acls = acls
    this.#grants = new StoredValues(store, 'withheld-acl/')
    this.#synced = new StoredValues(store, 'synced-grant/')
  }

  all(): WithheldGrant[] {
    return this.#grants.keys().flatMap(key => this.#grants.get(key) ?? [])
  }

  /** Call it before the grants are created, and after they are deleted. */
  async setSynced(grants: readonly AclBinding[], isSynced: boolean): Promise<void> {
    await Promise.all(grants.map(acl => this.#synced.put(aclKey(acl), isSynced ? acl : undefined)))
  }

  /**
   * Withholds the grants that were synced before these topics became mirrors. Clients may depend on such a grant by
   * now, so the `writable` topics keep it by name.
   */
  async withdraw(mirrors: readonly string[], writable: () => readonly string[]): Promise<void> {
    const recorded = this.#synced.keys().flatMap(key => this.#synced.get(key) ?? [])
    const acls = recorded.filter(acl => this.#acls.has(acl) && mirrors.some(topic => coversTopic(acl, topic)))
    if (acls.length === 0) return
    await this.withhold(acls, writable())
    requireNoRefusal(
      await this.#acls.delete(acls, { reason: 'ownership_record', recorded }),
      'a synced ACL that lets every client write could not be withheld',
      WITHOUT_FENCE,
    )
  }

  async withhold(acls: readonly AclBinding[], writable: readonly string[] = []): Promise<void> {
    const reading = (acl: AclBinding): AclBinding[] =>
      acl.operation === ALL_OPERATIONS
        ? [AclOperation.READ, AclOperation.DESCRIBE_CONFIGS].map(operation => ({ ...acl, operation }))
        : [{ ...acl, operation: AclOperation.DESCRIBE }]
    await this.#substitute(
      acls.map(acl => [
        this.#grants.get(aclKey(acl)) ?? { acl, substitutes: [] },
        [...reading(acl), ...copiesOf(acl, writable)],
      ]),
    )
  }

  /** Grants the writes to the `released` topics. `mirrors` are the topics that stay fenced. */
  async release(released: readonly string[], mirrors: readonly string[]): Promise<void> {
    const { waiting = [], due = [] } = Object.groupBy(this.all(), ({ acl }) =>
      mirrors.some(topic => coversTopic(acl, topic)) ? 'waiting' : 'due',
    )
    await this.#substitute(waiting.map(grant => [grant, copiesOf(grant.acl, released)]))
    const acls = due.map(({ acl }) => acl)
    requireNoRefusal(await this.#acls.create(acls), 'a withheld ACL could not be created', CREATE_THEM)
    await this.disown(acls)
    await this.drop(acls)
  }

  /** Forgets those of `acls` that are withheld, and deletes their substitutes. */
  async drop(acls: readonly AclBinding[]): Promise<void> {
    const dropped = new Set(acls.map(aclKey))
    const { gone = [], kept = [] } = Object.groupBy(this.all(), ({ acl }) =>
      dropped.has(aclKey(acl)) ? 'gone' : 'kept',
    )
    const needed = new Set(kept.flatMap(({ substitutes }) => substitutes.map(aclKey)))
    const recorded = gone.flatMap(({ substitutes }) => substitutes)
    const surplus = recorded.filter(acl => !needed.has(aclKey(acl)))
    requireNoRefusal(
      await this.#acls.delete(surplus, { reason: 'ownership_record', recorded }),
      'the substitute of a withheld ACL could not be deleted',
      DELETE_THEM,
    )
    await Promise.all(gone.map(({ acl }) => this.#grants.put(aclKey(acl), undefined)))
  }

  /** Takes back the writes that `release` has granted to earlier topics with these names. */
  async retract(topics: readonly string[]): Promise<void> {
    if (topics.length === 0) return
    const substitutes = this.all().flatMap(grant => grant.substitutes)
    const granted = substitutes.filter(acl => grantsWrite(acl) && topics.includes(acl.resourceName))
    requireNoRefusal(
      await this.#acls.delete(granted, { reason: 'ownership_record', recorded: substitutes }),
      'the substitute of a withheld ACL could not be deleted',
      DELETE_THEM,
    )
    await this.disown(granted)
  }

  /** These ACLs no longer count as substitutes. */
  async disown(acls: readonly AclBinding[]): Promise<void> {
    const keys = new Set(acls.map(aclKey))
    await Promise.all(
      this.all().map(({ acl, substitutes }) =>
        this.#grants.put(aclKey(acl), { acl, substitutes: substitutes.filter(one => !keys.has(aclKey(one))) }),
      ),
    )
  }

  async #substitute(wanted: readonly (readonly [WithheldGrant, readonly AclBinding[]])[]): Promise<void> {
    if (wanted.length === 0) return
    const ours = new Set([...this.all().flatMap(({ substitutes }) => substitutes), ...this.#kept.all()].map(aclKey))
    await Promise.all(
      wanted.map(([{ acl, substitutes }, more]) => {
        const added = more.filter(one => !this.#acls.has(one) || ours.has(aclKey(one)))
        const distinct = new Map([...substitutes, ...added].map(one => [aclKey(one), one]))
        return this.#grants.put(aclKey(acl), { acl, substitutes: [...distinct.values()] })
      }),
    )
    await this.#kept.disown(wanted.flatMap(([, more]) => more))
    const missing = wanted.flatMap(([, more]) => more).filter(acl => !this.#acls.has(acl))
    requireNoRefusal(
      await this.#acls.create(missing),
      'the substitute of a withheld ACL could not be created',
      CREATE_THEM,
    )
  }
}
