/** Changes topic configs as far as the cluster allows. A refused value must never keep a write fence in place. */

import type { ApiError } from '../../broker/metadata/api-error.ts'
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
  if (wanted.size === 0 || !(await refusalOf(real, wanted))) return []
  const accepted = await acceptedConfigs({ ...target, attempt: target.validate }, wanted)
  if (needsStep(accepted) && !(await refusalOf(real, COMPACT))) return await changeConfigs(compacted(target), wanted)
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

/** Some services change `delete` to `compact,delete` and back only through `compact`, which deletes nothing more. */
const needsStep = ({ refused }: AcceptedConfigs): boolean =>
  refused.some(
    ({ key, wanted, kept }) =>
      key === POLICY && wanted !== 'compact' && kept !== 'compact' && `${wanted},${kept}`.includes('compact'),
  )

const compacted = (target: ConfigTarget): ConfigTarget => ({
  ...target,
  overrides: new Map([...target.overrides, [POLICY, 'compact']]),
})
