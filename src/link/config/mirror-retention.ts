/** Decides what deletes the records of a mirror, in every mode. Pure. */
import {
  type MirrorRetention,
  RETENTION_KEYS,
  type RetentionLimits,
  retentionLimits,
} from '../../core/vocabulary/retention-limits.ts'
import type { DestinationTopicConfig } from '../ports/index.ts'

export interface RetentionFacts {
  /** The configs that the link syncs. */
  readonly synced: ReadonlySet<string>
  /** The mirror's intended config. Undefined if it cannot be read. */
  readonly configOf: (key: string) => Pick<DestinationTopicConfig, 'value' | 'overridden'> | undefined
  /** The overrides that the operator did not set. */
  readonly copied: ReadonlyMap<string, string> | undefined
  /** The limits that the nodes can apply. */
  readonly keys: readonly string[]
  /** False if each broker may have its own defaults. */
  readonly knowsDefaults: boolean
}

const UNLIMITED = { retentionMs: -1, retentionBytes: -1, keepsSourceRecords: true } as const
const OF_SOURCE: MirrorRetention = { ...UNLIMITED, origin: 'SOURCE' }

export function isSetByOperator({ synced, configOf, copied }: RetentionFacts, key: string): boolean {
  const config = configOf(key)
  return !synced.has(key) && config?.overridden === true && config.value !== copied?.get(key)
}

/**
 * Only a limit that the operator has set deletes records that the source still has, and only if the link syncs no
 * retention. While the link syncs one of the two configs, the other can extend the retention but not shorten it.
 */
export function mirrorRetention(facts: RetentionFacts): MirrorRetention {
  const { synced, configOf, keys, knowsDefaults } = facts
  if (keys.every(key => synced.has(key))) return OF_SOURCE
  const policy = configOf('cleanup.policy')?.value
  if (policy == null || keys.some(key => !configOf(key))) return { ...UNLIMITED, origin: 'UNKNOWN' }
  const deletes = policy.includes('delete')
  const own = keys.filter(key => isSetByOperator(facts, key))
  const isPartlySynced = RETENTION_KEYS.some(key => synced.has(key))
  if (isPartlySynced && (own.length === 0 || !deletes)) return OF_SOURCE
  const applied = keys.filter(key =>
    own.length > 0 ? own.includes(key) || synced.has(key) : knowsDefaults || configOf(key)?.overridden,
  )
  const limits = retentionLimits(key => (deletes && applied.includes(key) ? configOf(key)?.value : undefined))
  return {
    ...limits,
    origin: own.length > 0 ? 'MIRROR' : 'DEFAULT',
    keepsSourceRecords: isPartlySynced || own.length === 0 || !deletes,
  }
}

/** The limits for the records that the source never had, in a mirror that otherwise follows its source. */
export function historyLimits({ configOf, keys, knowsDefaults }: RetentionFacts): RetentionLimits {
  const deletes = configOf('cleanup.policy')?.value?.includes('delete') === true
  const applies = (key: string): boolean => keys.includes(key) && (knowsDefaults || configOf(key)?.overridden === true)
  return retentionLimits(key => (deletes && applies(key) ? configOf(key)?.value : undefined))
}

export function retentionText({ origin, retentionMs, retentionBytes, keepsSourceRecords }: MirrorRetention): string {
  if (origin === 'SOURCE') return 'The mirror deletes what the source has deleted.'
  if (origin === 'UNKNOWN') return "The mirror deletes nothing, because the topic's configs cannot be read."
  const limits = [
    retentionMs >= 0 && `retention.ms=${retentionMs}`,
    retentionBytes >= 0 && `retention.bytes=${retentionBytes}`,
  ].filter(Boolean)
  if (limits.length === 0)
    return 'The mirror keeps all records, because the link does not sync its retention and no limit applies.'
  const whose = origin === 'MIRROR' ? 'its own' : 'the default or last synced'
  return `The mirror applies ${whose} ${limits.join(' and ')}, ${keepsSourceRecords ? 'but keeps what the source still has' : 'even to records that the source still has'}.`
}
