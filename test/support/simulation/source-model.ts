/**
 * The source cluster of the simulation: topics that outlive every process here, and what is wrong with it at the
 * moment.
 */
import type { Clock } from '../../../src/core/async/clock.ts'
import { randomUuid, type Uuid } from '../../../src/core/uuid.ts'
import { aclText } from '../../../src/link/ports/acl-names.ts'
import type { AclBinding, GroupOffset, SourceFailure } from '../../../src/link/ports/index.ts'
import { denyWrites } from '../../../src/link/ports/write-block-acls.ts'
import { placeText } from '../../../src/link/tasks/groups/plan-group.ts'
import { type Compaction, SourceLog } from './source-log.ts'

export interface SourceTopicModel {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: SourceLog[]
  /** Overrides. */
  readonly configs: Map<string, string>
  /** A fetch was refused for lack of a permission. */
  wasDenied?: true
  /** A listing has omitted it for that reason, so the link could not know of it. */
  wasHidden?: true
  deletedMs?: number
}

/** A commit, with the logs as they were then. An application may have written any of those records before it. */
export interface CommitModel {
  readonly offset: number
  readonly ends: ReadonlyMap<SourceLog, { readonly offset: number; readonly histories: number }>
}

export class SourceModel {
  readonly clusterId: string
  readonly topics = new Map<string, SourceTopicModel>()
  /** Every topic that there ever was: a mirror is bound to one of them. */
  readonly everyTopic = new Map<Uuid, SourceTopicModel>()
  /** Set: nobody answers. */
  outage: SourceFailure | undefined
  /** Topics that the link may not see. */
  readonly forbidden = new Set<string>()
  /** The next answers with records are damaged on the way. */
  damagedResponses = 0
  /** Committed offsets by group, then by topic/partition. */
  readonly groups = new Map<string, Map<string, GroupOffset>>()
  /** Every commit, by group and topic/partition. */
  readonly commits = new Map<string, CommitModel[]>()
  /** As the controller and one broker have them. */
  acls: readonly AclBinding[] = []
  /** As the broker that leads all partitions has them. It applies changes later. */
  enforcedAcls: readonly AclBinding[] = []
  /** When the link coordinator first got each partition in a Metadata response. */
  readonly describedMs = new Map<SourceLog, number>()
  readonly clock: Clock
  readonly #aclVersions = { latest: 0, enforced: 0 }
  readonly #replacedMs = new Map<string, number>()
  readonly #waiting = new Set<() => void>()

  constructor(clusterId: string, clock: Clock) {
    this.clock = clock
    this.clusterId = clusterId
  }

  create(name: string, partitions: number, compaction?: Compaction): void {
    const logs = Array.from({ length: partitions }, () => new SourceLog(compaction))
    const configs = new Map<string, string>()
    if (compaction)
      configs.set('cleanup.policy', 'compact,delete').set('delete.retention.ms', `${compaction.deleteRetentionMs}`)
    const topic = { name, topicId: randomUuid(), partitions: logs, configs }
    this.topics.set(name, topic)
    this.everyTopic.set(topic.topicId, topic)
  }

  changeAcls(acls: readonly AclBinding[], lagMs = 0): void {
    const version = ++this.#aclVersions.latest
    this.acls = acls
    this.clock.after(lagMs, () => {
      if (version < this.#aclVersions.enforced) return
      this.#aclVersions.enforced = version
      this.enforcedAcls = acls
    })
  }

  /** True if the leaders refuse records for this topic. Transaction markers still arrive. */
  isBlocked(topic: string): boolean {
    const deny = aclText(denyWrites(topic))
    return this.enforcedAcls.some(acl => acl.resourceName === topic && aclText(acl) === deny)
  }

  delete(name: string): void {
    const topic = this.topics.get(name)
    if (topic) topic.deletedMs = this.clock.monotonicMs()
    this.topics.delete(name)
  }

  commit(group: string, offset: GroupOffset): void {
    const offsets = this.groups.get(group) ?? new Map<string, GroupOffset>()
    const before = offsets.get(placeText(offset))
    if (before) this.#replacedMs.set(`${group} ${placeText(before)} ${before.offset}`, this.clock.monotonicMs())
    this.groups.set(group, offsets.set(placeText(offset), offset))
    const logs = [...this.topics.values()].flatMap(({ partitions }) => partitions)
    const ends = new Map(logs.map(log => [log, { offset: log.logEndOffset, histories: log.histories.length }]))
    const key = `${group} ${placeText(offset)}`
    this.commits.set(key, [...(this.commits.get(key)?.slice(-200) ?? []), { offset: offset.offset, ends }])
  }

  /** True if this was the group's committed offset at some time since `sinceMs`. */
  hadCommit(group: string, offset: Omit<GroupOffset, 'metadata'>, sinceMs: number): boolean {
    if (this.groups.get(group)?.get(placeText(offset))?.offset === offset.offset) return true
    return (
      (this.#replacedMs.get(`${group} ${placeText(offset)} ${offset.offset}`) ?? Number.NEGATIVE_INFINITY) >= sinceMs
    )
  }

  /** One partition more; returns how many there are. */
  grow(name: string): number {
    const partitions = this.topics.get(name)?.partitions ?? []
    return partitions.push(new SourceLog(partitions[0]?.compaction))
  }

  settleElections(nowMs: number): void {
    for (const topic of this.topics.values())
      for (const log of topic.partitions) if (log.settleAfterElection(nowMs)) this.wake()
  }

  /** What can be read stays like this until the next step. */
  sample(nowMs: number): void {
    for (const topic of this.topics.values()) for (const log of topic.partitions) log.sample(nowMs)
  }

  /** Something changed: long polls look again. */
  wake(): void {
    for (const wake of this.#waiting) wake()
    this.#waiting.clear()
  }

  /** Calls back at the next change. */
  onChange(wake: () => void): void {
    this.#waiting.add(wake)
  }
}
