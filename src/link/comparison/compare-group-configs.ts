/** Compares the configs of one group at both clusters. Only overrides count: different broker defaults are usual. */

import { listed } from '../../core/listed.ts'
import { finding } from '../../core/vocabulary/findings.ts'
import type { GroupConfigResult } from '../../core/vocabulary/group-config-result.ts'
import type { Finding } from '../api/cutover-api.ts'

export interface GroupConfigsOfBoth {
  /** The group's id at the destination. */
  readonly group: string
  readonly source: GroupConfigResult
  readonly destination: GroupConfigResult
}

/** An absent value is the cluster's default. */
export interface ConfigDifference {
  readonly key: string
  readonly source: string | undefined
  readonly destination: string | undefined
}

const ISOLATION = 'share.isolation.level'
/** These defaults are the same in every cluster, because no broker property changes them. */
const FIXED_DEFAULTS: ReadonlyMap<string, string> = new Map([
  [ISOLATION, 'read_uncommitted'],
  ['share.auto.offset.reset', 'latest'],
  ['share.renew.acknowledge.enable', 'true'],
])
/** Without the source's value, the group receives other records or drops some. The other configs only tune it. */
const DELIVERY_KEYS: ReadonlySet<string> = new Set([
  ...FIXED_DEFAULTS.keys(),
  'share.delivery.count.limit',
  'errors.deadletterqueue.topic.name',
])

const NO_OVERRIDES: ReadonlyMap<string, string> = new Map()

/** Undefined if they are unknown. */
export function overridesOf(result: GroupConfigResult): ReadonlyMap<string, string> | undefined {
  if (result.kind === 'unsupported') return NO_OVERRIDES
  return result.kind === 'configs' ? result.overrides : undefined
}

/** True if a missing permission is the only cause of a finding: no request has failed, and no override is known. */
export function isOnlyDenied({ source, destination }: GroupConfigsOfBoth): boolean {
  return [source, destination].every(result => result.kind === 'denied' || overridesOf(result)?.size === 0)
}

export function configDifferences(
  source: ReadonlyMap<string, string>,
  destination: ReadonlyMap<string, string>,
): ConfigDifference[] {
  const effective = (value: string | undefined, key: string) => value ?? FIXED_DEFAULTS.get(key)
  return [...new Set([...source.keys(), ...destination.keys()])]
    .sort()
    .map(key => ({ key, source: source.get(key), destination: destination.get(key) }))
    .filter(each => effective(each.source, each.key) !== effective(each.destination, each.key))
}

/** The subject of each finding is the group. Its message does not name the group, so that equal findings can merge. */
export function compareGroupConfigs(
  { group, source, destination }: GroupConfigsOfBoth,
  remedyFor: (key: string) => string = () => REMEDY,
): Finding[] {
  const [wanted, present] = [overridesOf(source), overridesOf(destination)]
  if (!wanted || !present) {
    const known = [...(wanted ?? [])].map(([key, value]) => `${key}=${value}`)
    const unsynced = known.length > 0 ? ` The link has not synced ${listed(known)}.` : ''
    const texts = [unknownText('source', source), unknownText('destination', destination)]
    return texts.flatMap(text =>
      text === undefined ? [] : { ...finding('WARNING', group, `${text}${unsynced}`), code: 'GROUP_CONFIGS_UNKNOWN' },
    )
  }
  const differs = (status: Finding['status'], text: string): Finding => ({
    ...finding(status, group, text),
    code: 'GROUP_CONFIGS_DIFFER',
  })
  const differences = configDifferences(wanted, present).map(difference => {
    const { key } = difference
    const changesDelivery = key === ISOLATION || (DELIVERY_KEYS.has(key) && difference.source !== undefined)
    const remedy =
      destination.kind === 'unsupported' ? 'Group configs need Kafka 4.0 at the destination.' : remedyFor(key)
    const text =
      `The group config ${key} is ${difference.source ?? 'not set'} at the source and ` +
      `${difference.destination ?? 'not set'} at the destination. ${remedy}`
    return differs(changesDelivery ? 'FAILED' : 'WARNING', text)
  })
  const ignored = (destination.kind === 'configs' ? (destination.ignored ?? []) : []).filter(key => wanted.has(key))
  if (ignored.length === 0) return differences
  const text = `The destination stores ${listed(ignored)}, but ignores them: it does not run the Streams group protocol. Use group.protocol=classic there.`
  return [...differences, differs('WARNING', text)]
}

const REMEDY =
  'If the next offset sync does not copy it, lockstep group list shows why. You can also set it with kafka-configs --entity-type groups.'

const GRANTS = {
  source: "Grant the link's principal DescribeConfigs on the group at the source.",
  destination: "Grant the nodes' principal AlterConfigs on the group at the destination.",
}

function unknownText(side: keyof typeof GRANTS, result: GroupConfigResult): string | undefined {
  const unknown = `The group's configs at the ${side} are unknown`
  if (result.kind === 'denied') return `${unknown}. ${GRANTS[side]}`
  return result.kind === 'unknown' ? `${unknown}: ${result.message}.` : undefined
}
