/** The topic configs that a destination refuses when a write fence is removed, and the words for them. */

import type { Uuid } from '../../core/uuid.ts'
import { RETENTION_KEYS } from '../../core/vocabulary/retention-limits.ts'
import { coded, type Warning } from '../../core/vocabulary/warnings.ts'

/** The values are effective ones, whether or not the topic has an override. */
export interface RefusedConfig {
  readonly key: string
  readonly wanted: string
  /** The nearest value that the cluster accepts. */
  readonly kept: string
  readonly reason: string
}

export interface ReleaseCheck {
  readonly refused: readonly RefusedConfig[]
  /** The one whose kept value is the fence's, and keeps clients from writing. */
  readonly blocker: RefusedConfig | undefined
}

export interface ReleaseChecks {
  /**
   * Tries the release with `validateOnly`. It repeats that if a config has changed, after some minutes, and after
   * `maxAgeMs`. Rejects within seconds if the controller does not respond.
   */
  check(topicId: Uuid, intended: ReadonlyMap<string, string>, maxAgeMs?: number): Promise<ReleaseCheck>
  /** The result of this node's last check or release of the topic. */
  refused(topicId: Uuid): readonly RefusedConfig[]
}

/** `keeps` is the verb for the topic, such as "would keep". */
export const refusalText = (refused: readonly RefusedConfig[], keeps: string): string =>
  `the destination refuses ${refused.map(({ key, wanted, reason }) => `${key}=${wanted} (${reason})`).join(' and ')}` +
  `, so the topic ${keeps} ${refused.map(({ key, kept }) => `${key}=${kept}`).join(' and ')}`

/** The command sets all keys in one request, because a retention must not take effect before its cleanup policy. */
export const refusalWarnings = (topic: string, refused: readonly RefusedConfig[], keeps = 'keeps'): Warning[] =>
  coded(
    'CONFIG_NOT_RESTORED',
    refused.length > 0 &&
      `${refusalText(refused, keeps)}. To set the rest once the destination accepts it, use kafka-configs.sh or run: ` +
        `lockstep topic update ${topic} ${refused.map(({ key, wanted }) => `--config ${key}=${wanted}`).join(' ')}`,
  )

export const blockerText = (blocker: RefusedConfig): string =>
  `the write fence cannot be removed, because ${refusalText([blocker], 'keeps')}`

export const REFUSAL_REMEDY = "Change the source topic's config, or the destination's config or policy that conflicts"

/** For an attempt to set configs that the link copies from the source. */
export const copiedConfigRemedy = (keys: readonly string[]): string =>
  "Change the source topic's config instead." +
  (RETENTION_KEYS.some(key => keys.includes(key))
    ? " To give the link's mirrors their own retention, first remove retention.ms and retention.bytes from the link " +
      'property topic.config.sync.include.'
    : '')
