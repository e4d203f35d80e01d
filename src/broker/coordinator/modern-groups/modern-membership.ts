/** The writes and member timers of the modern groups of one type, in a shard that this node coordinates. */
import type { Clock } from '../../../core/async/clock.ts'
import type { Logger } from '../../../core/logger.ts'
import { ConfigResourceType, configOverrides, type MetadataImage } from '../../metadata/metadata-image.ts'
import type { CoordinatorError } from '../runtime/coordinator-error.ts'
import type { StateRecord } from '../runtime/load-records.ts'
import { type MemberTimer, MemberTimers } from './member-timers.ts'

export interface ModernContext<Group> {
  readonly groups: {
    get(id: string): Group | undefined
    all(): Group[]
    put(group: Group): void
    remove(id: string): void
  }
  readonly brokerId: number
  readonly clock: Clock
  readonly logger: Logger
  image(): MetadataImage
  /** True if the id belongs to a group that cannot be converted to this type. */
  isTaken(groupId: string): boolean
  /** Why a write would be rejected. */
  refusal(records: readonly StateRecord[]): CoordinatorError | undefined
  write(records: readonly StateRecord[]): Promise<void>
  /** Resolves when all earlier writes are durable. */
  settled(): Promise<void>
}

/** Records that are written together with those of a draft. */
export interface AlsoWritten {
  readonly before?: readonly StateRecord[]
  readonly after?: readonly StateRecord[]
}

export type GroupTimings = Readonly<Record<'sessionTimeoutMs' | 'heartbeatIntervalMs' | 'assignmentIntervalMs', number>>

/** The delay before the next attempt to remove an expired member. */
export const RETRY_MS = 1000

export abstract class ModernMembership<Group, Context extends ModernContext<Group>> {
  readonly context: Context
  readonly timers: MemberTimers

  constructor(context: Context) {
    this.context = context
    this.timers = new MemberTimers(context.clock, timer => this.expired(timer))
  }

  protected abstract expired(timer: MemberTimer): void

  get nowMs(): number {
    return this.context.clock.nowMs()
  }

  get(groupId: string): Group | undefined {
    return this.context.groups.get(groupId)
  }

  close(): void {
    this.timers.close()
  }

  /** Replaces the group with the draft and queues the write. Throws CoordinatorError before anything has changed. */
  commit(
    draft: { readonly group: Group; readonly records: readonly StateRecord[] },
    { before = [], after = [] }: AlsoWritten = {},
  ): void {
    const records = [...before, ...draft.records, ...after]
    if (records.length === 0) return
    const { groups, refusal, write } = this.context
    const refused = refusal(records)
    if (refused) throw refused
    groups.put(draft.group)
    // A failed write reloads the shard, and `settled` reports it.
    write(records).catch(() => {})
  }

  /** Group configs override dynamic broker configs, which override the server properties. */
  protected timingsOf(groupId: string, type: 'consumer' | 'share', server: GroupTimings): GroupTimings {
    const image = this.context.image()
    const own = configOverrides(image, { type: ConfigResourceType.GROUP, name: groupId })
    const [dynamic] = [String(this.context.brokerId), '']
      .map(name => configOverrides(image, { type: ConfigResourceType.BROKER, name }))
      .flatMap(configs => configs.get(`group.${type}.assignment.interval.ms`) ?? [])
    return {
      sessionTimeoutMs: Number(own.get(`${type}.session.timeout.ms`) ?? server.sessionTimeoutMs),
      heartbeatIntervalMs: Number(own.get(`${type}.heartbeat.interval.ms`) ?? server.heartbeatIntervalMs),
      assignmentIntervalMs: Number(own.get(`${type}.assignment.interval.ms`) ?? dynamic ?? server.assignmentIntervalMs),
    }
  }
}
