/** The names that MirrorMaker's replication policies give to topics, and the topics that they keep it from copying. */
import { prefixProblem } from '../../link/config/config-values.ts'
import { type Connector, hasPlaceholder, type Place } from './flow.ts'
import { quoted } from './java-patterns.ts'
import type { Report } from './report.ts'

/** Each pattern is a regular expression that Java and RE2 read alike. */
export interface Policy {
  readonly prefix: string
  readonly isIdentity: boolean
  /** Internal topics, and topics that came from the target. */
  readonly neverCopied: readonly string[]
  /** The heartbeat topics, which MirrorMaker copies whatever its filters say. */
  readonly heartbeats: string | undefined
}

export interface PolicyContext {
  readonly place: Place
  readonly report: Report
  /** Before Kafka 4.0, every name that ends in `-internal` or `.internal` is internal. */
  readonly isBeforeKafka4: boolean
  /** From Kafka 4.2 on, a list loses its repeated items, even those that are parts of different patterns. */
  readonly dropsRepeatedItems: boolean
}

export function policyOf(connector: Connector, { place, report, isBeforeKafka4 }: PolicyContext): Policy {
  const policy = report.take(connector, 'replication.policy.class')
  const [alias, targetAlias, given] = [
    'source.cluster.alias',
    'target.cluster.alias',
    'replication.policy.separator',
  ].map(key => report.take(connector, key))
  const [source, target, separator] = [alias?.value ?? 'source', targetAlias?.value ?? 'target', given?.value ?? '.']
  const name = policy?.value.replace('org.apache.kafka.connect.mirror.', '') ?? 'DefaultReplicationPolicy'
  const isIdentity = name !== 'DefaultReplicationPolicy'
  // Strimzi's extension preceded Kafka's class.
  if (isIdentity && name.replace('io.strimzi.kafka.connect.mirror.', '') !== 'IdentityReplicationPolicy')
    report.error(
      policy ?? place,
      'A link cannot run a custom replication policy. This one keeps the names of the source. ' +
        'If the policy adds a prefix, set cluster.link.prefix before you create the link.',
    )
  else if (isIdentity && source === target)
    report.error(alias ?? place, 'MirrorMaker copies no topic, because the source and the target have the same alias.')
  const problem = isIdentity ? undefined : prefixProblem(source + separator)
  if (problem !== undefined) {
    const cause = hasPlaceholder(source + separator) ? 'contain a placeholder' : problem
    report.error(given ?? alias ?? place, `The alias and the separator form cluster.link.prefix, and ${cause}.`)
  }
  if (!isIdentity && separator === '' && target.length === 1)
    report.warn(
      given ?? place,
      `With an empty separator, MirrorMaker takes most names that contain "${target}" for copies from the target. ` +
        'An EXCLUDE filter skips them too.',
    )
  const usesSeparator = report
    .take(connector, 'replication.policy.internal.topic.separator.enabled')
    ?.value.toLowerCase()
  const inner = quoted((usesSeparator ?? 'true') === 'true' ? separator : '.')
  const internal = isBeforeKafka4
    ? [`.*${inner}internal`, '.*[-.]internal']
    : [`mm2.*${inner}internal`, `.*${inner}checkpoints${inner}internal`]
  return {
    prefix: isIdentity || problem !== undefined ? '' : source + separator,
    isIdentity,
    neverCopied: ['__.*', '\\..*', ...internal, ...(isIdentity ? [] : cycleOf(target, separator))],
    heartbeats: separator === '' ? undefined : `${aliasesOf(separator)}heartbeats`,
  }
}

/** Any number of aliases, each followed by the separator. A separator such as `__` is found from left to right. */
function aliasesOf(separator: string): string {
  const [first = ''] = separator
  const isRun = separator.length > 1 && separator === first.repeat(separator.length)
  return isRun ? `((.*[^${quoted(first)}])?(${quoted(separator)})+)?` : `(.*${quoted(separator)})?`
}

/** Names in which the target is one of the aliases. The empty separator makes an alias of every character. */
function cycleOf(target: string, separator: string): string[] {
  if (separator === '') return target.length === 1 ? [`.*${quoted(target)}.+`] : []
  if (target.includes(separator)) return []
  const rest = separator.length === 1 ? `.*[^${separator.replace(/[\\\]]/, '\\$&')}].*` : '.+'
  return [`${aliasesOf(separator)}${quoted(target + separator)}${rest}`]
}
