/**
 * Reads and sets the intended topic configs of mirrors. The fence may override some configs while mirroring, and the
 * mirror's record then keeps their intended values.
 */

import { isDeepStrictEqual } from 'node:util'
import type { Uuid } from '../../core/uuid.ts'
import { isRaisedSegmentBytes } from '../../core/vocabulary/raised-segment-bytes.ts'
import {
  keepsLess,
  type MirrorRetention,
  RETENTION_KEYS,
  type RetentionLimits,
} from '../../core/vocabulary/retention-limits.ts'
import { historyLimits, isSetByOperator, mirrorRetention, type RetentionFacts } from '../config/mirror-retention.ts'
import { copiedTopicConfigsOf } from '../config/topic-rules.ts'
import type { Destination, DestinationAdmin, DestinationTopicConfig, FenceKind } from '../ports/index.ts'
import type { DesiredState } from './desired-state.ts'
import { admitsWriters, isReleased } from './fenced-mirror.ts'
import type { MirrorChanges } from './mirror-changes.ts'
import { isFenced, isStopping } from './records/mirror-phase.ts'
import type { MirrorRecord } from './records/mirror-record.ts'

const NO_KEYS: ReadonlySet<string> = new Set()
const BY_AGE = ['retention.ms']

/** What a request would change. */
export interface RetentionChange {
  /** The configs that the link would sync. */
  readonly synced?: ReadonlySet<string>
  /** The mirror's overrides. Null resets one. */
  readonly configs?: ReadonlyMap<string, string | null>
}

export class MirrorTopicConfigs {
  readonly #desired: DesiredState
  readonly #changes: MirrorChanges
  readonly #destination: Destination
  readonly #admin: () => DestinationAdmin
  /** The source configs of each topic's last sync. After a restart, the first round of the sync fills it again. */
  readonly #followed = new Map<Uuid, ReadonlyMap<string, string>>()
  /** The source's retention as it was last read, also if the link does not sync it. */
  readonly #readForStop = new Map<Uuid, ReadonlyMap<string, string>>()

  constructor(parts: {
    desired: DesiredState
    changes: MirrorChanges
    destination: Destination
    admin: () => DestinationAdmin
  }) {
    this.#desired = parts.desired
    this.#changes = parts.changes
    this.#destination = parts.destination
    this.#admin = parts.admin
  }

  get #overridden(): ReadonlySet<string> {
    return this.#destination.fence?.overriddenConfigs ?? NO_KEYS
  }

  /** The configs that the topic's fence overrides, which depend on its kind. */
  #overriddenOf(topicId: Uuid): ReadonlySet<string> {
    const more = this.#destination.fence?.forwarding?.overriddenConfigs
    return more && this.#fenced(topicId)?.fence ? new Set([...this.#overridden, ...more]) : this.#overridden
  }

  /** Builds no set for the many keys that no fence overrides. */
  #overrides(topicId: Uuid, key: string): boolean {
    if (this.#overridden.has(key)) return true
    return (
      this.#destination.fence?.forwarding?.overriddenConfigs.has(key) === true && this.#overriddenOf(topicId).has(key)
    )
  }

  /** Like `Destination.topicConfig`, but returns the intended value of a config that the fence overrides. */
  of(topicId: Uuid, key: string): DestinationTopicConfig | undefined {
    const record = this.#overrides(topicId, key) ? this.#fenced(topicId) : undefined
    if (!record) return this.#destination.topicConfig(topicId, key)
    const inherited = this.#destination.topicById(topicId) && this.#destination.defaultTopicConfig(key)
    if (inherited === undefined) return undefined
    const override = record.trueConfigs.get(key)
    return { value: override ?? inherited, overridden: override !== undefined, inherited }
  }

  /**
   * The intended overrides of the configs that the fence overrides. Undefined if the topic is not a fenced mirror, or
   * the fence overrides no configs.
   */
  intendedOf(topicId: Uuid): ReadonlyMap<string, string | null> | undefined {
    const record = this.#overridden.size > 0 ? this.#fenced(topicId) : undefined
    return record && new Map([...this.#overriddenOf(topicId)].map(key => [key, record.trueConfigs.get(key) ?? null]))
  }

  /**
   * Like `DestinationAdmin.alterTopicConfigs`. A config that the fence overrides takes effect at the release. A topic
   * that is already released keeps all its configs.
   */
  async alter(topicId: Uuid, changes: ReadonlyMap<string, string | null>): Promise<void> {
    if (this.#isReleased(topicId)) return
    const record = this.#overridden.size > 0 ? this.#fenced(topicId) : undefined
    const keys = this.#overriddenOf(topicId)
    const overridden = [...changes].filter(([key]) => record && keys.has(key))
    const own = new Map([...changes].filter(([key]) => !record || !keys.has(key)))
    // The record comes first. Otherwise one refused config would leave a stop with an outdated retention.
    if (record && overridden.length > 0) await this.#changes.update(record, now => withConfigs(now, overridden))
    if (own.size > 0) await this.#alterEach(topicId, own)
    const inherited = this.#inheritedRetention(key => own.get(key) === null)
    const mirror = inherited.length > 0 ? this.#fenced(topicId) : undefined
    if (mirror) await this.#changes.update(mirror, now => withConfigs(now, inherited))
    if (overridden.length > 0) await this.updateFence(topicId)
  }

  /** One refused config must not hold back the others. Only a response of the cluster has an error code as its cause. */
  async #alterEach(topicId: Uuid, changes: ReadonlyMap<string, string | null>): Promise<void> {
    try {
      await this.#admin().alterTopicConfigs(topicId, changes)
    } catch (error) {
      if (changes.size === 1 || !(error instanceof Error && typeof error.cause === 'number')) throw error
      const alterations = [...changes].map(change => this.#admin().alterTopicConfigs(topicId, new Map([change])))
      for (const result of await Promise.allSettled(alterations)) if (result.status === 'rejected') throw result.reason
    }
  }

  /**
   * Passes the intended values to a fence whose own values depend on them, and tries their release for the mirror's
   * health. It leaves a stopping mirror alone, because a refusal of the fence's values must not block the stop.
   */
  async updateFence(topicId: Uuid): Promise<void> {
    const record = this.#fenced(topicId)
    if (!record || !isFenced(record) || isStopping(record)) return
    try {
      await this.#admin().fence?.follow(topicId, record.trueConfigs)
    } finally {
      // The next call repeats a check that an outage has ended.
      this.#destination.fence?.releases.check(topicId, record.trueConfigs).catch(() => {})
    }
  }

  /** The overrides to set, or to delete (null), to reach these effective values. Unknown keys are skipped. */
  changesTowards(topicId: Uuid, wanted: ReadonlyMap<string, string>): Map<string, string | null> {
    const changes = new Map<string, string | null>()
    for (const [key, value] of wanted) {
      const here = this.of(topicId, key)
      if (!here) continue
      // The brokers could not replicate a batch of the mirror with the source's value.
      const bytes = key === 'segment.bytes' ? Number(here.value) : 0
      if (bytes > Number(value) && isRaisedSegmentBytes(bytes)) continue
      if (!this.#destination.needsOverride(key, value)) {
        if (here.overridden) changes.set(key, null)
      } else if (!here.overridden || here.value !== value) changes.set(key, value)
    }
    return changes
  }

  /** Remembers the values that config sync has applied to the topic. */
  followed(topicId: Uuid, wanted: ReadonlyMap<string, string>): void {
    this.#followed.set(topicId, wanted)
    this.#readForStop.delete(topicId)
  }

  /** Keeps a source topic's present configs for `retentionOverrides`, and the earlier value of any other key. */
  readForStop(topicId: Uuid, values: ReadonlyMap<string, string>): void {
    this.#readForStop.set(topicId, new Map([...(this.#readForStop.get(topicId) ?? []), ...values]))
  }

  /** True if these are the source's last known values. */
  hasRead(topicId: Uuid, values: ReadonlyMap<string, string>): boolean {
    const known = [this.#readForStop.get(topicId), this.#followed.get(topicId)]
    return [...values].every(([key, value]) => value === known.find(each => each?.has(key))?.get(key))
  }

  /** The mirror's retention, now or after a change. */
  retentionOf(record: MirrorRecord, change?: RetentionChange): MirrorRetention {
    return mirrorRetention(this.#retentionFacts(record, change))
  }

  /** What deletes the records below the record's `historyEnds` while the mirror follows its source. */
  historyLimitsOf(record: MirrorRecord): RetentionLimits {
    return historyLimits(this.#retentionFacts(record))
  }

  /** The retention configs that the operator has set on the mirror. */
  ownRetentionOf(record: MirrorRecord): string[] {
    const facts = this.#retentionFacts(record)
    return RETENTION_KEYS.filter(key => isSetByOperator(facts, key))
  }

  syncsRetention({ linkId }: Pick<MirrorRecord, 'linkId'>, synced = this.#syncedOf(linkId)): boolean {
    return RETENTION_KEYS.every(key => synced.has(key))
  }

  /** The record's `copiedRetention`, now or after a change. */
  copiedRetention(record: MirrorRecord, { synced, configs }: RetentionChange = {}): Map<string, string> {
    const copied = new Map(record.copiedRetention)
    for (const key of RETENTION_KEYS) {
      const { value, overridden } = this.of(record.topicId, key) ?? {}
      const isCopy = this.#syncedOf(record.linkId).has(key)
        ? synced?.has(key) === false
        : !record.copiedRetention && this.#seemsCopied(record, key, value)
      if (configs?.has(key)) copied.delete(key)
      else if (isCopy && overridden && value != null) copied.set(key, value)
    }
    return copied
  }

  /** Must precede the end of a sync. Afterwards, a value of the source would pass for one that the operator has set. */
  async recordCopiedRetention(record: MirrorRecord, change: RetentionChange = {}): Promise<void> {
    if (this.syncsRetention(record, change.synced)) return
    await this.#changes.update(record, now => {
      const copiedRetention = this.copiedRetention(now, change)
      return isDeepStrictEqual(copiedRetention, now.copiedRetention) ? now : { ...now, copiedRetention }
    })
  }

  /** Sets the limits that a stop has chosen. They do not count as the operator's if the topic becomes a mirror again. */
  async raiseRetention(record: MirrorRecord, limits: ReadonlyMap<string, string>): Promise<void> {
    await this.alter(record.topicId, limits)
    if (this.syncsRetention(record)) return
    await this.#changes.update(record, now => ({
      ...now,
      copiedRetention: new Map([...this.copiedRetention(now), ...limits]),
    }))
  }

  /** For a record that does not say where a value came from. */
  #seemsCopied({ topicId, milestones, reversal, restore }: MirrorRecord, key: string, value: unknown): boolean {
    if (milestones.retentionKeys.includes(key)) return false
    return Boolean(reversal ?? restore) || value === this.#readForStop.get(topicId)?.get(key)
  }

  #retentionFacts(record: MirrorRecord, change: RetentionChange = {}): RetentionFacts {
    const { synced = this.#syncedOf(record.linkId), configs } = change
    // Nodes that write through the client port know the brokers' defaults, but not the sizes of their segments.
    const isClient = this.#destination.appender.comparison === 'record'
    return {
      synced,
      configOf: key => {
        const [config, value] = [this.of(record.topicId, key), configs?.get(key)]
        return config && value !== undefined ? { value: value ?? config.inherited, overridden: value !== null } : config
      },
      copied: this.syncsRetention(record, synced) ? undefined : this.copiedRetention(record, change),
      keys: isClient ? BY_AGE : RETENTION_KEYS,
      knowsDefaults: isClient || !this.#destination.fence,
    }
  }

  #syncedOf(linkId: Uuid): ReadonlySet<string> {
    const link = this.#desired.link(linkId)
    return link ? copiedTopicConfigsOf(link.configs) : NO_KEYS
  }

  /**
   * The overrides that keep a stop from applying a shorter retention than the source's, unless the operator has set it.
   * If the source's is unknown and the topic's value cannot be relied on, retention becomes unlimited.
   */
  retentionOverrides(record: MirrorRecord): Map<string, string> {
    const { topicId, trueConfigs } = record
    const facts = this.#retentionFacts(record)
    const { origin } = mirrorRetention(facts)
    const overrides = new Map<string, string>()
    for (const key of RETENTION_KEYS) {
      const { value, overridden } = this.of(topicId, key) ?? {}
      if (value == null || isSetByOperator(facts, key)) continue
      const read = this.#readForStop.get(topicId)?.get(key)
      if (facts.synced.has(key)) {
        const atSource = read ?? (overridden ? value : (this.#followed.get(topicId)?.get(key) ?? trueConfigs.get(key)))
        if (!overridden && this.#destination.needsOverride(key, value)) overrides.set(key, atSource ?? '-1')
        else if (atSource !== undefined && keepsLess(value, atSource)) overrides.set(key, atSource)
      } else if (!overridden && !facts.knowsDefaults) overrides.set(key, (origin === 'SOURCE' && read) || '-1')
      else {
        // Beside the operator's own limit, this one has deleted nothing so far.
        const floor = (origin !== 'MIRROR' && read) || '-1'
        if (keepsLess(value, floor)) overrides.set(key, floor)
      }
    }
    return overrides
  }

  /**
   * Config sync calls this before it changes the topic. Otherwise `takeBack` would mistake that change for an external
   * one, and revert it.
   */
  unfollow(topicId: Uuid): void {
    this.#followed.delete(topicId)
  }

  /** Reverts external changes to these keys since the last sync. Resolves to the keys that it reverted. */
  async takeBack(topicId: Uuid, owned: ReadonlySet<string>): Promise<readonly string[]> {
    const wanted = [...(this.#followed.get(topicId) ?? [])].filter(([key]) => owned.has(key))
    const changes = this.changesTowards(topicId, new Map(wanted))
    if (changes.size > 0) await this.alter(topicId, changes)
    return [...changes.keys()]
  }

  forgetAll(): void {
    this.#followed.clear()
    this.#readForStop.clear()
  }

  /** Forgets the topics that are no longer mirrors. */
  forgetOthers(): void {
    for (const known of [this.#followed, this.#readForStop])
      for (const topicId of known.keys()) if (!this.#fenced(topicId)) known.delete(topicId)
  }

  /** The part of a new mirror's overrides that its record keeps. */
  kept(configs: ReadonlyMap<string, string>, fence: FenceKind = 'standard'): ReadonlyMap<string, string> {
    const more = fence === 'standard' ? undefined : this.#destination.fence?.forwarding?.overriddenConfigs
    const overridden = [...configs].filter(([key]) => this.#overridden.has(key) || more?.has(key))
    return new Map([...overridden, ...this.#inheritedRetention(key => !configs.has(key))])
  }

  /**
   * A mirror may have no override where the source's retention equals this cluster's default. Its record keeps that
   * value, because the default can be shortened while the source is down.
   */
  #inheritedRetention(isInherited: (key: string) => boolean): [string, string][] {
    return RETENTION_KEYS.filter(isInherited).flatMap((key): [string, string][] => {
      const value = this.#destination.defaultTopicConfig(key)
      return value == null || this.#destination.needsOverride(key, value) ? [] : [[key, value]]
    })
  }

  /** Undefined if the topic's configs are known. Unknown ones must not pass for those of a topic without overrides. */
  unknownReason(topicId: Uuid): string | undefined {
    if (this.#destination.topicConfig(topicId, 'retention.ms')) return undefined
    return "the topic's configs on this cluster cannot be read. The nodes need DESCRIBE_CONFIGS on the topic"
  }

  /** The topic's overrides of these keys, before a fence replaces them. Throws if they are unknown. */
  keptOf(topicId: Uuid, keys: ReadonlySet<string> = this.#overridden): ReadonlyMap<string, string> {
    const unknown = keys.size > 0 && this.unknownReason(topicId)
    if (unknown) throw new Error(unknown)
    return new Map(
      [...keys].flatMap(key => {
        const { overridden = false, value = null } = this.#destination.topicConfig(topicId, key) ?? {}
        return overridden && value !== null ? [[key, value] as const] : []
      }),
    )
  }

  #fenced(topicId: Uuid): MirrorRecord | undefined {
    for (const record of this.#desired.mirrorsOfTopic(topicId))
      if (record.state !== 'STOPPED' && !admitsWriters(record)) return this.#isReleased(topicId) ? undefined : record
    return undefined
  }

  #isReleased(topicId: Uuid): boolean {
    return [...this.#desired.mirrorsOfTopic(topicId)].some(record => isReleased(this.#destination.fence, record))
  }
}

export function withConfigs(
  record: MirrorRecord,
  changes: readonly (readonly [string, string | null])[],
): MirrorRecord {
  const trueConfigs = new Map(record.trueConfigs)
  for (const [key, value] of changes) {
    if (value === null) trueConfigs.delete(key)
    else trueConfigs.set(key, value)
  }
  return { ...record, trueConfigs }
}
