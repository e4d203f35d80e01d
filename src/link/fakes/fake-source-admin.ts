/** The administrative requests of a fake source with two brokers. */
import { aclText } from '../ports/acl-names.ts'
import type { AclBinding, ClientQuota, ClusterAcls, ScramUsers, SourceAdmin } from '../ports/index.ts'
import type { FakeSourcePartition } from './fake-source-partition.ts'

interface Source {
  acls: ClusterAcls
  readonly topics: ReadonlyMap<string, { readonly partitions: readonly FakeSourcePartition[] }>
}

export class FakeSourceAdmin implements SourceAdmin {
  /** While set, broker 2 enforces these ACLs instead of the current ones. */
  staleAcls: readonly AclBinding[] | undefined
  /** The offsets that each leader has above its high watermark. */
  unreplicated = 0
  hidesUnreplicated = false
  /** By producer id, the timestamp of its last record. */
  readonly producers = new Map<bigint, number>()
  transactions: { transactionalId: string; topics: string[] }[] = []
  version2Ids: string[] = []
  users: string[] = []
  ownUsers: string[] = []
  hasAlter = true
  /** True for a group that the source would not list for the link. */
  hidesGroup: (groupId: string) => boolean = () => false
  /** Wraps each change of ACLs, so that a test can refuse it or crash at it. */
  effect = async (change: () => void): Promise<void> => change()
  readonly #source: Source

  constructor(source: Source) {
    this.#source = source
  }

  get acls(): readonly AclBinding[] {
    return this.#source.acls.kind === 'acls' ? this.#source.acls.acls : []
  }

  async hiddenGroups(groupIds: readonly string[]): Promise<string[]> {
    return groupIds.filter(this.hidesGroup)
  }

  async mayAlterAcls(): Promise<boolean> {
    return this.hasAlter
  }

  createAcls(acls: readonly AclBinding[]): Promise<void> {
    return this.#replace(acls, acls)
  }

  deleteAcls(acls: readonly AclBinding[]): Promise<void> {
    return this.#replace(acls, [])
  }

  async aclsByBroker(): Promise<Map<number, readonly AclBinding[]>> {
    return new Map([
      [1, this.acls],
      [2, this.staleAcls ?? this.acls],
    ])
  }

  async unfinishedTransactions(): Promise<{ transactionalId: string; topics: string[] }[]> {
    return this.transactions
  }

  async version2TransactionalIds(): Promise<string[]> {
    return this.version2Ids
  }

  async logEndOffsets(topics: readonly string[]): Promise<Map<string, number[]>> {
    const endsOf = (topic: string) =>
      this.#source.topics.get(topic)?.partitions.map(({ highWatermark }) => highWatermark + this.unreplicated) ?? []
    return new Map(topics.map(topic => [topic, endsOf(topic)]))
  }

  async partitionSize({ topic, partition }: { readonly topic: string; readonly partition: number }): Promise<number> {
    return this.#source.topics.get(topic)?.partitions[partition]?.from(0).length ?? 0
  }

  /** The only topic of a producer. One without an entry writes every topic. */
  readonly topicOfProducer = new Map<bigint, string>()

  async lastTimestamps(topics: readonly string[]): Promise<Map<bigint, number>> {
    const writes = (topic: string | undefined): boolean => topic === undefined || topics.includes(topic)
    return new Map([...this.producers].filter(([id]) => writes(this.topicOfProducer.get(id))))
  }

  async ownUserNames(): Promise<string[]> {
    return this.ownUsers
  }

  async scramUsers(): Promise<ScramUsers> {
    return new Map(this.users.map(user => [user, [1]]))
  }

  async clientQuotas(): Promise<ClientQuota[]> {
    return []
  }

  async #replace(removed: readonly AclBinding[], added: readonly AclBinding[]): Promise<void> {
    if (removed.length === 0) return
    const texts = new Set(removed.map(aclText))
    await this.effect(() => {
      this.#source.acls = { kind: 'acls', acls: [...this.acls.filter(acl => !texts.has(aclText(acl))), ...added] }
    })
  }
}
