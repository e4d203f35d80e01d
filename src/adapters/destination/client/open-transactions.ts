/**
 * Asks the transaction coordinators which transactions can still append a marker to a topic. A leader does not know a
 * transaction that has added its partition and not written to it, and no ACL stops a coordinator's marker.
 */

import { AclPattern, AclPermission, WILDCARD } from '../../../broker/metadata/acl.ts'
import { AclResource } from '../../../broker/metadata/authorizer.ts'
import { isRefusal } from '../../../broker/metadata/missing-permission.ts'
import { Batcher } from '../../../core/async/batcher.ts'
import { probeName } from '../../../core/probe-names.ts'
import { FIRST_ACL_WARNING } from '../../../core/vocabulary/first-acl-warning.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import {
  describeTransactions,
  type UnfinishedTransaction,
  unfinishedTransactions,
} from '../../../kafka/client/unfinished-transactions.ts'
import { DescribeTransactionsApi } from '../../../kafka/protocol/messages/65-describe-transactions.ts'
import { sendToAny } from './cache/admin-requests.ts'
import type { ClusterCache } from './cache/cluster-cache.ts'

export class OpenTransactions {
  readonly #client: KafkaClient
  readonly #cache: Pick<ClusterCache, 'acls' | 'topics'>
  readonly #probes = new Batcher<undefined, string | undefined>(async calls => {
    const blocker = await this.#probe()
    return calls.map(() => blocker)
  })
  readonly #listings = new Batcher<undefined, readonly UnfinishedTransaction[]>(async calls => {
    const [blocker, ...byBroker] = await Promise.all([this.blocker(), ...this.coordinators().map(id => this.#at(id))])
    if (blocker !== undefined) throw new Error(blocker)
    const all = byBroker.flat()
    return calls.map(() => all)
  })

  constructor(client: KafkaClient, cache: Pick<ClusterCache, 'acls' | 'topics'>) {
    this.#client = client
    this.#cache = cache
  }

  /** Why the nodes cannot see all transactions, with the remedy. Concurrent calls share a request. */
  blocker(): Promise<string | undefined> {
    return this.#probes.call(undefined)
  }

  /** Rejects unless every coordinator has listed all of its transactions. Concurrent calls share the requests. */
  list(): Promise<readonly UnfinishedTransaction[]> {
    return this.#listings.call(undefined)
  }

  /** Throws if a coordinator is known to be missing. */
  readonly coordinators = (): number[] => {
    const lost = this.#cache.topics.byName('__transaction_state')?.partitions.find(({ leader }) => leader < 0)
    if (lost) throw new Error(`partition ${lost.partition} of __transaction_state has no transaction coordinator`)
    return this.#client.pool.brokers.map(({ id }) => id)
  }

  #at(brokerId: number): Promise<UnfinishedTransaction[]> {
    return this.#client.timeout.run(async signal =>
      unfinishedTransactions(await this.#client.connections.to(brokerId), signal),
    )
  }

  /** ListTransactions silently omits the ids that the nodes may not describe, so this tries each id that has an ACL. */
  async #probe(): Promise<string | undefined> {
    const acls = this.#cache.acls.all().filter(acl => acl.resourceType === AclResource.TRANSACTIONAL_ID)
    const patterns = new Map([[probeName('', acls), 'every transactional id']])
    for (const { resourceName: name, patternType, permissionType } of acls) {
      if (permissionType !== AclPermission.ALLOW || name === WILDCARD) continue
      if (patternType === AclPattern.LITERAL) patterns.set(name, `the transactional id '${name}'`)
      else patterns.set(probeName(name, acls), `the transactional ids with the prefix '${name}'`)
    }
    return await sendToAny(this.#client, async (to, signal) => {
      if (to.versionFor(DescribeTransactionsApi.key) === undefined)
        return 'the cluster does not serve DescribeTransactions, so the nodes cannot see its open transactions'
      const described = await describeTransactions(to, [...patterns.keys()], signal)
      const hidden = described.find(({ errorCode }) => isRefusal(errorCode))
      if (!hidden) return undefined
      return (
        `the nodes need DESCRIBE on ${patterns.get(hidden.transactionalId)}, because the marker of an open ` +
        `transaction would take the offset of a mirrored record. ${FIRST_ACL_WARNING.replace(/\.$/, '')}`
      )
    })
  }
}
