/** The destination's ACLs. */

import { AclPattern, aclKey, WILDCARD } from '../../../../broker/metadata/acl.ts'
import { AclResource } from '../../../../broker/metadata/authorizer.ts'
import { explained } from '../../../../broker/metadata/missing-permission.ts'
import { checkRemoval, type RemovalEvidence } from '../../../../core/vocabulary/evidence.ts'
import { SourceError } from '../../../../core/vocabulary/source-error.ts'
import { describeAcls } from '../../../../kafka/client/acl-requests.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import { type AclBinding, type AclRefusal, coversName } from '../../../../link/ports/index.ts'
import { refusals } from '../../cluster-acls.ts'
import type { Command } from '../../controller-batches.ts'
import type { SendChange } from '../changes-in-flight.ts'
import { aclCreations, aclDeletions } from './admin-requests.ts'
import type { Propagation } from './propagation.ts'

export const coversTopic = (acl: AclBinding, topic: string): boolean =>
  acl.resourceType === AclResource.TOPIC && coversName(acl, topic)

/** The changes must not overlap one another. A poll may overlap them. */
export class AclCache {
  readonly #client: KafkaClient
  readonly #propagation: Propagation
  readonly #create: Command<AclBinding>
  readonly #delete: Command<AclBinding>
  #access: 'readable' | 'no-authorizer' | 'not-authorized' = 'no-authorizer'
  #acls = new Map<string, AclBinding>()
  /** Topic ACLs by literal name. Prefixed ones are listed under the wildcard. */
  #byTopic: Map<string, AclBinding[]> | undefined
  /** Grows when a change of this node begins and when it ends, so it is odd during one. */
  #version = 0
  #lostDeletions = 0

  constructor(client: KafkaClient, propagation: Propagation, underLease: SendChange) {
    this.#client = client
    this.#propagation = propagation
    this.#create = aclCreations(client, underLease)
    // The client repeats a request whose connection has failed, and the first one can arrive after that has succeeded.
    this.#delete = aclDeletions(client, send =>
      underLease(send).catch(error => {
        this.#lostDeletions++
        throw error
      }),
    )
  }

  get access(): 'readable' | 'no-authorizer' | 'not-authorized' {
    return this.#access
  }

  /** Counts the deletions with an unknown result, which may have deleted ACLs that the cache shows, or may still. */
  get lostDeletions(): number {
    return this.#lostDeletions
  }

  all(): AclBinding[] {
    return [...this.#acls.values()]
  }

  has(acl: AclBinding): boolean {
    return this.#acls.has(aclKey(acl))
  }

  covering(topic: string): AclBinding[] {
    this.#byTopic ??= Map.groupBy(
      this.#acls.values().filter(({ resourceType }) => resourceType === AclResource.TOPIC),
      ({ patternType, resourceName }) => (patternType === AclPattern.PREFIXED ? WILDCARD : resourceName),
    )
    const patterns = this.#byTopic.get(WILDCARD)?.filter(acl => coversName(acl, topic))
    return [...(this.#byTopic.get(topic) ?? []), ...(patterns ?? [])]
  }

  /** Resolves to true if the ACLs have changed. */
  async poll(): Promise<boolean> {
    const version = this.#version
    const found = await this.#describe().catch(error => {
      if (error instanceof SourceError && error.failure === 'authorization') return 'not-authorized' as const
      throw error
    })
    if (version !== this.#version || version % 2 === 1) return false
    this.#access = Array.isArray(found) ? 'readable' : (found ?? 'no-authorizer')
    const acls = new Map(Array.isArray(found) ? found.map(acl => [aclKey(acl), acl]) : [])
    if (acls.size === this.#acls.size && acls.keys().every(key => this.#acls.has(key))) return false
    this.#acls = acls
    this.#byTopic = undefined
    return true
  }

  create(acls: readonly AclBinding[]): Promise<AclRefusal[]> {
    return this.#change(acls, true)
  }

  async delete(acls: readonly AclBinding[], evidence: RemovalEvidence<AclBinding>): Promise<AclRefusal[]> {
    checkRemoval('ACL', acls, evidence)
    return await this.#change(acls, false)
  }

  /** For the port of the same name, whose callers have the evidence. */
  deleteAcls(acls: readonly AclBinding[]): Promise<AclRefusal[]> {
    return this.#change(acls, false)
  }

  async #change(acls: readonly AclBinding[], isPresent: boolean): Promise<AclRefusal[]> {
    if (acls.length === 0) return []
    this.#version++
    try {
      const results = await Promise.all(acls.map(isPresent ? this.#create : this.#delete))
      // Kafka's own message for a missing permission is a dump of the request.
      const explanations = results.map(result => explained(result, { operation: 'ALTER', resource: 'CLUSTER' }))
      const refused = await this.#stillNeeded(refusals(acls, explanations), isPresent)
      const unchanged = new Set(refused.map(({ acl }) => acl))
      const changed = acls.filter(acl => !unchanged.has(acl))
      for (const acl of changed)
        if (isPresent) this.#acls.set(aclKey(acl), acl)
        else this.#acls.delete(aclKey(acl))
      this.#byTopic = undefined
      if (changed.length > 0) await this.#propagation.confirm(brokerId => this.#shows(brokerId, changed, isPresent))
      return refused
    } catch (error) {
      if (!isPresent) this.#lostDeletions++
      throw error
    } finally {
      this.#version++
    }
  }

  /** Some authorizers refuse even a change without effect. The operator may have made it by other means. */
  async #stillNeeded(refused: AclRefusal[], isPresent: boolean): Promise<AclRefusal[]> {
    const found = refused.length === 0 ? undefined : await this.#describe().catch(() => undefined)
    if (!found) return refused
    const shown = new Set(found.map(aclKey))
    return refused.filter(({ acl }) => shown.has(aclKey(acl)) !== isPresent)
  }

  #describe(): ReturnType<typeof describeAcls> {
    return this.#propagation.read((to, signal) => describeAcls(to, { signal }))
  }

  async #shows(brokerId: number, acls: readonly AclBinding[], isPresent: boolean): Promise<boolean> {
    const { pool } = this.#client
    const shown = new Set((await describeAcls(await pool.sharedTo(brokerId), { signal: pool.signal }))?.map(aclKey))
    return acls.every(acl => shown.has(aclKey(acl)) === isPresent)
  }
}
