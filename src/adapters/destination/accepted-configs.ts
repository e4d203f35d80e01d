/**
 * Finds the topic configs that a cluster accepts, when it refuses the wanted ones. Kafka accepts or refuses a request
 * as a whole, and a policy's rules cannot be read, so the search sends one request per attempt.
 */

import type { ApiError } from '../../broker/metadata/api-error.ts'
import { isRefusal } from '../../broker/metadata/missing-permission.ts'
import { RETENTION_KEYS } from '../../core/vocabulary/retention-limits.ts'
import { asValidation } from '../../kafka/network/mutation-quota.ts'
import { ErrorCode, errorName } from '../../kafka/protocol/errors.ts'
import type { RefusedConfig } from '../../link/ports/index.ts'

/** A null value deletes the override. */
export type ConfigChanges = ReadonlyMap<string, string | null>

export interface ConfigSearch {
  readonly overrides: ReadonlyMap<string, string>
  defaultOf(key: string): string | null | undefined
  /** It may apply the changes: no attempt deletes more than both the present and the wanted configs. */
  attempt(changes: ConfigChanges): Promise<ApiError>
  /** The last limit that was found for each key. Most policies have one for all topics, so it is tried first. */
  readonly limits?: Map<string, number>
}

export interface AcceptedConfigs {
  readonly changes: ConfigChanges
  readonly refused: readonly RefusedConfig[]
}

export const POLICY = 'cleanup.policy'
export const SIZE_LIMIT = 'max.message.bytes'
const RETENTION: ReadonlySet<string> = new Set(RETENTION_KEYS)
/** The numeric value of a retention of -1. */
const UNLIMITED = Number.MAX_SAFE_INTEGER

const REFUSALS: ReadonlySet<unknown> = new Set([
  ErrorCode.POLICY_VIOLATION,
  ErrorCode.INVALID_CONFIG,
  ErrorCode.INVALID_REQUEST,
])

/** False for an outage, after which the same request can succeed. */
export const isConfigRefusal = (errorCode: unknown): boolean => REFUSALS.has(errorCode) || isRefusal(Number(errorCode))

/** Rejects on an outage. */
export async function acceptedConfigs(search: ConfigSearch, wanted: ConfigChanges): Promise<AcceptedConfigs> {
  if (wanted.size === 0 || (await refusalOf(search, wanted)) === undefined) return { changes: wanted, refused: [] }
  const changes = new Map<string, string | null>()
  const refused: RefusedConfig[] = []
  // The policy decides whether retention is safe.
  for (const [key, value] of [...wanted].sort(([a], [b]) => Number(b === POLICY) - Number(a === POLICY))) {
    const inherited = search.defaultOf(key) ?? ''
    const [present, target] = [search.overrides.get(key) ?? inherited, value ?? inherited]
    const offer = async (candidate: string | null): Promise<ApiError | undefined> => {
      const refusal = await refusalOf(search, new Map([...changes, [key, candidate]]))
      if (!refusal) changes.set(key, candidate)
      return refusal
    }
    if (RETENTION.has(key) && refused.some(enablesRetention)) {
      const reason = `${POLICY} still includes delete, so this limit would delete records that the source keeps`
      if (present !== target) refused.push({ key, wanted: target, kept: present, reason })
      continue
    }
    const refusal = await offer(value)
    if (!refusal || isSame(key, present, target)) continue
    // A policy may refuse to delete an override, but accept the default as its value, or the other way round.
    if (target !== '' && target === inherited && !(await offer(value === null ? target : null))) continue
    if (target !== '' && !isRefusal(refusal.errorCode) && (key === SIZE_LIMIT || RETENTION.has(key))) {
      const accepts = async (candidate: number): Promise<boolean> => !(await offer(String(candidate)))
      const [from, to] = [numberOf(target), numberOf(present)]
      const limit = await nearest({ refused: from, accepted: to, guess: search.limits?.get(key) }, accepts)
      if (limit !== to) search.limits?.set(key, limit)
      else if (key === SIZE_LIMIT && to < Math.min(from, Number(inherited))) await offer(null)
    }
    const kept = changes.has(key) ? (changes.get(key) ?? inherited) : present
    refused.push({ key, wanted: target, kept, reason: textOf(refusal) })
  }
  return { changes, refused }
}

/** Where the search for an internal topic's limits ends: Kafka's default size, and a retention that deletes nothing. */
const FALLBACKS: Readonly<Record<string, string>> = { [SIZE_LIMIT]: '1048588', 'retention.ms': '-1' }

/** Another node has been faster, or the cluster has too few brokers. The last request then reports that to the caller. */
const NOT_OF_CONFIGS: ReadonlySet<number> = new Set([
  ErrorCode.TOPIC_ALREADY_EXISTS,
  ErrorCode.INVALID_REPLICATION_FACTOR,
])

/** Creates an internal topic with as much of the `optional` configs as the cluster accepts. Rejects on an outage. */
export async function createWithAccepted(
  optional: ReadonlyMap<string, string>,
  create: (configs: ReadonlyMap<string, string>, validateOnly: boolean) => Promise<ApiError>,
): Promise<ApiError & Pick<AcceptedConfigs, 'refused'>> {
  const first = await create(optional, false)
  if (!REFUSALS.has(first.errorCode)) return { ...first, refused: [] }
  const set = (changes: ConfigChanges): Map<string, string> =>
    new Map([...changes].flatMap(([key, value]) => (value === null ? [] : [[key, value] as const])))
  const attempt = async (changes: ConfigChanges): Promise<ApiError> => {
    const result = asValidation(await create(set(changes), true))
    return NOT_OF_CONFIGS.has(result.errorCode) ? { ...result, errorCode: ErrorCode.NONE } : result
  }
  const { changes, refused } = await acceptedConfigs(
    { overrides: new Map(), defaultOf: key => FALLBACKS[key], attempt },
    optional,
  )
  return { ...(await create(set(changes), false)), refused }
}

/** Undefined if the cluster accepts the changes. Rejects on an outage. */
export async function refusalOf(
  { attempt }: Pick<ConfigSearch, 'attempt'>,
  changes: ConfigChanges,
): Promise<ApiError | undefined> {
  const result = await attempt(changes)
  if (result.errorCode === ErrorCode.NONE) return undefined
  if (isConfigRefusal(result.errorCode)) return result
  // Kafka returns this code for a failed controller, but also for a policy that throws an unexpected exception.
  if (result.errorCode === ErrorCode.UNKNOWN_SERVER_ERROR && (await attempt(new Map())).errorCode === ErrorCode.NONE)
    return result
  throw new Error(`${[...changes.keys()].join(', ')} could not be set: ${textOf(result)}`, { cause: result.errorCode })
}

/** The accepted value that is nearest to the refused one, between the two. The last accepted attempt has it. */
async function nearest(
  range: { readonly refused: number; readonly accepted: number; readonly guess: number | undefined },
  accepts: (value: number) => Promise<boolean>,
): Promise<number> {
  let { refused, accepted } = range
  const isUpwards = refused < accepted
  const narrow = async (value: number): Promise<boolean> => {
    if (!(value > Math.min(refused, accepted) && value < Math.max(refused, accepted))) return false
    if (await accepts(value)) accepted = value
    else refused = value
    return refused === value
  }
  if (range.guess !== undefined && !(await narrow(range.guess)) && accepted === range.guess)
    await narrow(accepted + (isUpwards ? -1 : 1))
  // A policy may accept unlimited retention but no large value, so the search begins near the refused end.
  while (await narrow(isUpwards ? refused * 2 + 1 : Math.floor(refused / 2)));
  while (Math.abs(accepted - refused) > 1) await narrow(refused + Math.trunc((accepted - refused) / 2))
  return accepted
}

const enablesRetention = ({ key, wanted, kept }: RefusedConfig): boolean =>
  key === POLICY && kept.includes('delete') && !wanted.includes('delete')

const numberOf = (value: string): number => (Number(value) < 0 ? UNLIMITED : Math.min(Number(value), UNLIMITED))

const isSame = (key: string, a: string, b: string): boolean =>
  key === POLICY ? String(a.split(',').sort()) === String(b.split(',').sort()) : a === b

const textOf = ({ errorCode, errorMessage }: ApiError): string =>
  (errorMessage ?? errorName(errorCode)).replace(/\.$/, '')

/** The operator has not asked for the configs of a write fence, so their refusal needs an explanation. */
export function explainFenceRefusal(message: string, needed: ReadonlyMap<string, string>): string {
  const named = [...needed].filter(([key]) => message.includes(key)).map(entry => entry.join('='))
  if (named.length === 0) return message
  return `${message.replace(/\.$/, '')}. A mirror needs ${named.join(' and ')} until it stops, so exempt it from that rule`
}
