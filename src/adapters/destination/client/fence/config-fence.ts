/** The topic configs that let a broker store the source's records unchanged while a topic is a mirror. */

import type { ApiError } from '../../../../broker/metadata/api-error.ts'
import type { Clock } from '../../../../core/async/clock.ts'
import type { Pending } from '../../../../core/async/maybe-promise.ts'
import { SerialQueue } from '../../../../core/async/serial-queue.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { RETENTION_KEYS } from '../../../../core/vocabulary/retention-limits.ts'
import { coded, type Warning } from '../../../../core/vocabulary/warnings.ts'
import { ErrorCode, errorName } from '../../../../kafka/protocol/errors.ts'
import {
  type DestinationTopic,
  type RefusedConfig,
  refusalText,
  refusalWarnings,
} from '../../../../link/ports/index.ts'
import {
  acceptedConfigs,
  type ConfigChanges,
  explainFenceRefusal,
  POLICY,
  refusalOf,
  SIZE_LIMIT,
} from '../../accepted-configs.ts'
import { type ConfigTarget, changeConfigs } from '../../config-changes.ts'
import { type PlannedRelease, ReleaseValidator } from '../../release-checks.ts'
import type { ClusterCache } from '../cache/cluster-cache.ts'
import type { ChangesInFlight } from '../changes-in-flight.ts'
import type { Store } from '../members/members.ts'
import { StoredValues } from '../stored-values.ts'
import { termCheck } from './fence-rules.ts'

type Configs = ReadonlyMap<string, string>

const UNLIMITED = '9223372036854775807'

/**
 * Retention would delete old records at once, so the mirror follows the source's log start offset instead. A broker
 * would overwrite the timestamps under LogAppendTime. A new mirror overrides these even if the brokers' defaults are
 * right, because a change of a default would damage it before a node notices.
 */
const requiredConfigs: Configs = new Map([
  ['retention.ms', '-1'],
  ['retention.bytes', '-1'],
  ['message.timestamp.type', 'CreateTime'],
])

/** Under a limit, a broker rejects some timestamps, which fails the mirror but does not damage it. */
export const timestampLimits: Configs = new Map([
  ['message.timestamp.before.max.ms', UNLIMITED],
  ['message.timestamp.after.max.ms', UNLIMITED],
  ['message.timestamp.difference.max.ms', UNLIMITED],
])

/** For another codec, a broker compresses the same records again. */
const fixedConfigs: Configs = new Map([...requiredConfigs, ...timestampLimits, ['compression.type', 'producer']])

/** A record that is compressed again, without its neighbours, can be larger than it was at the source. */
const HEADROOM_BYTES = 1024 * 1024
const INT_MAX = 2 ** 31 - 1
/** The fence is checked every few seconds, but a refused change is not sent that often. */
const RETRY_MS = 60_000

interface TopicState {
  /** A change can take several requests. Those of an earlier change must not follow the release. */
  readonly queue: SerialQueue
  /** By the changes that were wanted. */
  readonly refusals: Map<string, { readonly refused: readonly RefusedConfig[]; readonly untilMs: number }>
}

export interface ConfigFenceOptions {
  readonly cache: ClusterCache
  readonly store: Store
  readonly changes: Pick<ChangesInFlight, 'outlastLost'>
  readonly clock: Clock
  /** The term in which this node is the link coordinator. */
  readonly term: () => number | undefined
}

export class ConfigFence {
  readonly keys: ReadonlySet<string>
  readonly releases: ReleaseValidator
  readonly #cache: ClusterCache
  readonly #changes: ConfigFenceOptions['changes']
  readonly #clock: Clock
  readonly #term: ConfigFenceOptions['term']
  readonly #fixed: Configs
  /** The partitions that are copying records without a key, which a compacted topic rejects. */
  readonly #suspended: StoredValues<true>
  readonly #topics = new Map<Uuid, TopicState>()
  readonly #limits = new Map<string, number>()

  constructor({ cache, store, changes, clock, term }: ConfigFenceOptions) {
    this.#term = term
    this.#changes = changes
    this.#cache = cache
    this.#clock = clock
    this.#fixed = new Map([...fixedConfigs].filter(([key]) => cache.defaultConfig(key) !== undefined))
    this.#suspended = new StoredValues(store, 'uncompacted/')
    this.keys = new Set([...this.#fixed.keys(), POLICY, SIZE_LIMIT])
    const plan = (topicId: Uuid, intended: Configs) =>
      this.#planRelease(cache.requireTopic(topicId), intended, { known: cache.configs.of(topicId) })
    this.releases = new ReleaseValidator({ plan, blocksWrites: () => false, clock })
  }

  /**
   * The configs to create a mirror with, or the cluster's refusal of the intended ones or of those that a mirror needs.
   * Rejects on an outage.
   */
  async configsOf(
    intended: Configs,
    validate: (configs: Configs) => Promise<ApiError>,
  ): Promise<{ readonly configs: Configs } | { readonly refusal: ApiError }> {
    const isInherited = ([key, value]: readonly [string, string]): boolean =>
      this.keys.has(key) && this.#cache.defaultConfig(key) === value
    const needed = [...intended].filter(entry => !isInherited(entry) && !timestampLimits.has(entry[0]))
    const refusal = await refusalOf({ attempt: () => validate(new Map(needed)) }, intended)
    if (refusal) return { refusal }

    const fence = [...this.#fixed, ...this.#derived(intended, { isSuspended: false })].filter(
      ([key, value]) => requiredConfigs.has(key) || key === POLICY || !this.#cache.isDefault(key, value),
    )
    const isRequired = (entry: readonly [string, string]): boolean =>
      (requiredConfigs.has(entry[0]) || entry[0] === POLICY) && !isInherited(entry)
    const overrides = new Map([
      ...needed.filter(([key]) => !this.keys.has(key) || key === SIZE_LIMIT),
      ...fence.filter(isRequired),
    ])
    const configsWith = (changes: ConfigChanges): Configs =>
      new Map([
        ...overrides,
        ...[...changes].flatMap(([key, value]) => (value === null ? [] : [[key, value] as const])),
      ])
    const search = {
      ...this.#defaults(),
      overrides,
      attempt: (changes: ConfigChanges) => validate(configsWith(changes)),
    }
    const optional = new Map(fence.filter(entry => !isRequired(entry)))
    if (!(await refusalOf(search, optional))) return { configs: configsWith(optional) }
    const ofRequired = await refusalOf(search, new Map())
    if (ofRequired) {
      const errorMessage = ofRequired.errorMessage && explainFenceRefusal(ofRequired.errorMessage, requiredConfigs)
      return { refusal: { ...ofRequired, errorMessage } }
    }
    return { configs: configsWith((await acceptedConfigs(search, optional)).changes) }
  }

  /** Why an existing topic cannot get the configs that a mirror needs. Changes nothing. */
  async refusal(topic: DestinationTopic): Promise<string | undefined> {
    const unreadable = await this.#cache.configs.loadOrReason(topic)
    if (unreadable !== undefined) return unreadable
    const changes = new Map([...requiredConfigs].filter(([key, value]) => this.#lacks(topic.topicId, key, value)))
    const { errorCode, errorMessage } = changes.size > 0 ? await this.#cache.configs.validate(topic, changes) : {}
    if (errorCode === undefined || errorCode === ErrorCode.NONE) return undefined
    return explainFenceRefusal(errorMessage ?? errorName(errorCode), requiredConfigs)
  }

  /** Resolves to the keys that it had to set again. */
  async restore(topic: DestinationTopic): Promise<string[]> {
    const { changed, refused } = await this.#converge(topic, () => this.#fixed)
    requireAccepted(refused.filter(({ key }) => requiredConfigs.has(key)))
    return changed
  }

  /** Sets the configs that depend on the intended ones. The check of the release reports a refused size limit. */
  async follow(topic: DestinationTopic, intended: Configs): Promise<void> {
    const { refused } = await this.#converge(topic, () => {
      const wanted = this.#derived(intended, { isSuspended: false })
      if (wanted.get(POLICY) !== 'delete' && suspensionKeys(topic).some(key => this.#suspended.get(key)))
        wanted.set(POLICY, 'delete')
      // The source keeps the records that it accepted before its limit was lowered.
      if (Number(this.#cache.config(topic.topicId, SIZE_LIMIT)?.value) > Number(wanted.get(SIZE_LIMIT)))
        wanted.delete(SIZE_LIMIT)
      // With a limited retention, `delete` in the policy would delete the old records of a compacted topic.
      if (RETENTION_KEYS.some(key => this.#lacks(topic.topicId, key, '-1'))) wanted.delete(POLICY)
      return wanted
    })
    requireAccepted(refused.filter(({ key }) => key === POLICY))
  }

  /** `mayAlter` is checked right before each change, which must not reach a topic that has been handed over. */
  async suspendCompaction(topic: DestinationTopic, partition: number, mayAlter: () => boolean): Promise<void> {
    await this.#suspended.put(`${topic.topicId}/${partition}`, true)
    const target = this.#target(topic, new Map([[POLICY, 'compact,delete']]))
    const permit = (): void => {
      if (!mayAlter()) throw new Error(`this node no longer mirrors ${topic.name}-${partition}`)
    }
    requireAccepted(await changeConfigs(checkedBy(permit, target), new Map([[POLICY, 'delete']])))
  }

  /** The link coordinator changes the policy at its next check. */
  resumeCompaction(topicId: Uuid, partition: number): Pending {
    const key = `${topicId}/${partition}`
    return this.#suspended.get(key) === undefined ? undefined : this.#suspended.put(key, undefined)
  }

  /** Sets the intended configs, or the nearest that the cluster accepts. Resolves to warnings. */
  release(topic: DestinationTopic, intended: Configs): Promise<Warning[]> {
    const assertTerm = termCheck(this.#term)
    return this.#stateOf(topic.topicId).queue.run(async () => {
      // A change without a response could arrive after the release, and override a config for good.
      await this.#changes.outlastLost()
      // An earlier link coordinator may have changed them since this node's last poll.
      const unreadable = await this.#cache.configs.loadOrReason(topic)
      const known = unreadable ? undefined : this.#cache.configs.of(topic.topicId)
      const behind = new Set<number>()
      const { target, changes } = this.#planRelease(topic, intended, { known, onBehind: id => behind.add(id) })
      const refused = await changeConfigs(checkedBy(assertTerm, target), changes)
      this.releases.end(topic.topicId, refused)
      return [
        ...refusalWarnings(topic.name, refused),
        ...coded(
          'NOT_COMPARED',
          unreadable && `Check the retention of "${topic.name}". Its restored configs could not be read: ${unreadable}`,
        ),
        ...[...behind].flatMap(id =>
          coded(
            'BROKER_UNAVAILABLE',
            `broker ${id} has not confirmed the restored topic configs, and may apply them late`,
          ),
        ),
      ]
    })
  }

  async forget(topic: DestinationTopic): Promise<void> {
    this.#topics.delete(topic.topicId)
    await Promise.all(suspensionKeys(topic).map(key => this.#suspended.put(key, undefined)))
  }

  /**
   * The changes always name the policy, which another node may just have set to `delete`. The intended retention would
   * then delete the old records of a compacted topic. If the topic's configs are not `known`, the changes name every key.
   */
  #planRelease(
    topic: DestinationTopic,
    intended: Configs,
    { known, onBehind }: { readonly known: Configs | undefined; readonly onBehind?: (brokerId: number) => void },
  ): PlannedRelease {
    const overrides = known ?? new Map([...this.#fixed, ...this.#derived(intended, { isSuspended: true })])
    const keys = [...this.keys].filter(key => !known || key === POLICY || known.get(key) !== intended.get(key))
    const changes = new Map(keys.map(key => [key, intended.get(key) ?? null]))
    return { target: this.#target(topic, overrides, onBehind), changes }
  }

  /** Changes nothing while the topic's configs are unknown. */
  #converge(
    topic: DestinationTopic,
    wantedNow: () => Configs,
  ): Promise<{ readonly changed: string[]; readonly refused: readonly RefusedConfig[] }> {
    const { queue, refusals } = this.#stateOf(topic.topicId)
    const assertTerm = termCheck(this.#term)
    return queue.run(async () => {
      const wanted = [...wantedNow()]
      const missing = (): Configs => new Map(wanted.filter(([key, value]) => this.#lacks(topic.topicId, key, value)))
      const [changes, overrides] = [missing(), this.#cache.configs.of(topic.topicId)]
      if (changes.size === 0 || !overrides) return { changed: [], refused: [] }
      for (const [key, { untilMs }] of refusals) if (untilMs <= this.#clock.monotonicMs()) refusals.delete(key)
      const inputOf = (): string =>
        String([...missing()].map(([key, value]) => [key, value, this.#cache.config(topic.topicId, key)?.value]))
      const known = refusals.get(inputOf())
      if (known) return { changed: [], refused: known.refused }
      const target = checkedBy(assertTerm, this.#target(topic, overrides))
      const refused = await changeConfigs(target, changes)
      // The step through `compact` has led nowhere, and DeleteRecords needs `delete`.
      if (refused.some(({ key, kept }) => key === POLICY && kept === 'compact'))
        await target.alter(new Map([[POLICY, overrides.get(POLICY) ?? null]]))
      const left = missing()
      if (left.size > 0) refusals.set(inputOf(), { refused, untilMs: this.#clock.monotonicMs() + RETRY_MS })
      return { changed: [...changes.keys()].filter(key => !left.has(key)), refused }
    })
  }

  #lacks(topicId: Uuid, key: string, value: string): boolean {
    const override = this.#cache.configs.of(topicId)?.get(key)
    return override === undefined ? !this.#cache.isDefault(key, value) : override !== value
  }

  /** DeleteRecords needs `delete` in the policy. With unlimited retention, that deletes nothing else. */
  #derived(intended: Configs, { isSuspended }: { readonly isSuspended: boolean }): Map<string, string> {
    const effective = (key: string): string => intended.get(key) ?? this.#cache.defaultConfig(key) ?? ''
    return new Map([
      [POLICY, effective(POLICY).includes('compact') && !isSuspended ? 'compact,delete' : 'delete'],
      [SIZE_LIMIT, String(Math.min(INT_MAX, Number(effective(SIZE_LIMIT)) + HEADROOM_BYTES))],
    ])
  }

  #target(topic: DestinationTopic, overrides: Configs, onBehind?: (brokerId: number) => void): ConfigTarget {
    const { configs } = this.#cache
    return {
      ...this.#defaults(),
      overrides,
      validate: changes => configs.validate(topic, changes),
      async alter(changes) {
        const { behind, ...result } = await configs.send(topic, changes)
        for (const brokerId of behind) onBehind?.(brokerId)
        return result
      },
    }
  }

  #defaults(): Pick<ConfigTarget, 'defaultOf' | 'limits'> {
    return { defaultOf: key => this.#cache.defaultConfig(key), limits: this.#limits }
  }

  #stateOf(topicId: Uuid): TopicState {
    const state = this.#topics.getOrInsertComputed(topicId, () => ({ queue: new SerialQueue(), refusals: new Map() }))
    return state
  }
}

/** `permit` runs before each change, and throws to withhold it. */
const checkedBy = (permit: () => void, target: ConfigTarget): ConfigTarget => ({
  ...target,
  async alter(changes) {
    permit()
    return await target.alter(changes)
  },
})

function requireAccepted(refused: readonly RefusedConfig[]): void {
  if (refused.length > 0) throw new Error(refusalText(refused, 'keeps'))
}

const suspensionKeys = ({ topicId, partitions }: DestinationTopic): string[] =>
  Array.from({ length: partitions }, (_, partition) => `${topicId}/${partition}`)
