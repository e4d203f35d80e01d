/** Changes topic configs as far as the cluster allows. A refused value must never keep a write fence in place. */

import type { ApiError } from '../../broker/metadata/api-error.ts'
import { RETENTION_KEYS } from '../../core/vocabulary/retention-limits.ts'
import type { RefusedConfig } from '../../link/ports/index.ts'
import {
  type AcceptedConfigs,
  acceptedConfigs,
  type ConfigChanges,
  type ConfigSearch,
  POLICY,
  refusalOf,
} from './accepted-configs.ts'

export interface ConfigTarget extends Omit<ConfigSearch, 'attempt'> {
  validate(changes: ConfigChanges): Promise<ApiError>
  alter(changes: ConfigChanges): Promise<ApiError>
}

const COMPACT: ConfigChanges = new Map([[POLICY, 'compact']])

/** Resolves to the configs that did not get their wanted value. Rejects on an outage, and is safe to repeat. */
export async function changeConfigs(target: ConfigTarget, wanted: ConfigChanges): Promise<readonly RefusedConfig[]> {
  const real = { ...target, attempt: target.alter }
  const policy = wanted.get(POLICY) ?? null
  if (limitsRetentionAsDeleteEnds(target, wanted) && !(await refusalOf(real, new Map([[POLICY, policy]]))))
    return await changeConfigs(withPolicy(target, policy), wanted)
  if (wanted.size === 0 || !(await refusalOf(real, wanted))) return []
  const accepted = await acceptedConfigs({ ...target, attempt: target.validate }, wanted)
  if (needsStep(accepted) && !(await refusalOf(real, COMPACT)))
    return await changeConfigs(withPolicy(target, 'compact'), wanted)
  if (accepted.changes.size === 0 || !(await refusalOf(real, accepted.changes))) return accepted.refused
  // This cluster does not apply all of its rules to validateOnly.
  return (await acceptedConfigs(real, wanted)).refused
}

/** What `changeConfigs` would return. A step that follows another cannot be validated, and counts as accepted. */
export async function validateConfigs(target: ConfigTarget, wanted: ConfigChanges): Promise<readonly RefusedConfig[]> {
  const search = { ...target, attempt: target.validate }
  const accepted = await acceptedConfigs(search, wanted)
  if (!needsStep(accepted) || (await refusalOf(search, COMPACT))) return accepted.refused
  return (await acceptedConfigs(search, new Map([...wanted, ...COMPACT]))).refused
}

/**
 * A broker reads the policy and then the retention, and a change can fall between the two reads
 * (`UnifiedLog.deleteOldSegments`). With both in one request, it could apply the new retention to a compacted topic.
 */
function limitsRetentionAsDeleteEnds({ overrides, defaultOf }: ConfigTarget, wanted: ConfigChanges): boolean {
  const present = (key: string): string => overrides.get(key) ?? defaultOf(key) ?? ''
  const next = (key: string): string => (wanted.has(key) ? (wanted.get(key) ?? defaultOf(key) ?? '') : present(key))
  const isLimited = RETENTION_KEYS.some(key => next(key) !== present(key) && next(key) !== '-1')
  return isLimited && present(POLICY).includes('delete') && !next(POLICY).includes('delete')
}

/** Some services change `delete` to `compact,delete` and back only through `compact`, which deletes nothing more. */
const needsStep = ({ refused }: AcceptedConfigs): boolean =>
  refused.some(
    ({ key, wanted, kept }) =>
      key === POLICY && wanted !== 'compact' && kept !== 'compact' && `${wanted},${kept}`.includes('compact'),
  )

function withPolicy(target: ConfigTarget, policy: string | null): ConfigTarget {
  const overrides = new Map(target.overrides)
  if (policy === null) overrides.delete(POLICY)
  else overrides.set(POLICY, policy)
  return { ...target, overrides }
}
