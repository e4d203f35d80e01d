/** The part of `--check` that compares the node's file with the Kafka brokers' files, and those with each other. */
import { ownDefaults } from '../../broker/metadata/applied-properties.ts'
import { brokerConfig } from '../../broker/metadata/broker-configs.ts'
import { AUTHORIZER } from './authorizer-check.ts'
import { type BrokerFile, CANNOT_DESCRIBE, isLogLayout, SHARED_PROPERTIES } from './broker-file.ts'

type Properties = ReadonlyMap<string, string>

/** Kafka shows whether a broker's file has these, but not their values. */
const HIDDEN = ['super.users', 'allow.everyone.if.no.acl.found']

/** `listener` is the node's inter-broker listener. */
export function fileDifferences(own: Properties, listener: string, files: readonly BrokerFile[]): string[] {
  const [first] = files
  if (!first) return []
  if (!first.effective) return [`the brokers' settings cannot be compared with this node's: ${CANNOT_DESCRIBE}`]
  return [
    ...authorizerDifferences(own, first),
    ...listenerDifference(listener, first),
    ...ignoredValues(own, first),
    ...disagreements(files),
  ]
}

/** The differences with which a node may start. `authorizer-check.ts` has the others. */
function authorizerDifferences(own: Properties, { brokerId, effective }: BrokerFile): string[] {
  if (!own.get(AUTHORIZER)) return []
  if (!effective?.get(AUTHORIZER)) return [`${AUTHORIZER} is not set on broker ${brokerId}, but is set here: remove it`]
  const uncopied = HIDDEN.filter(name => effective.has(name) && !own.has(name))
  return [
    ...uncopied.map(name => `${name} is set on broker ${brokerId} but not here: copy it`),
    ...(own.get('super.users') && !effective.has('super.users')
      ? [`super.users is set here but not on broker ${brokerId}: remove it`]
      : []),
  ]
}

function listenerDifference(listener: string, { brokerId, effective }: BrokerFile): string[] {
  const theirs = effective?.get('inter.broker.listener.name') ?? effective?.get('security.inter.broker.protocol')
  if (!theirs || theirs.toUpperCase() === listener.toUpperCase()) return []
  return [
    `the inter-broker listener is ${theirs} on broker ${brokerId} and ${listener} here: ` +
      'copy inter.broker.listener.name',
  ]
}

const valueAt = ({ shared }: BrokerFile, name: string): string =>
  shared.get(name) ?? brokerConfig(name)?.property.default ?? 'not set'

function ignoredValues(own: Properties, file: BrokerFile): string[] {
  return [...own]
    .filter(([name, value]) => SHARED_PROPERTIES.has(name) && !isLogLayout(name) && value !== ownDefaults[name])
    .filter(([name, value]) => value !== valueAt(file, name))
    .map(
      ([name, value]) =>
        `${name}=${value} has no effect, ` +
        `because this node follows the brokers (${valueAt(file, name)} on broker ${file.brokerId}): remove it`,
    )
}

function disagreements(files: readonly BrokerFile[]): string[] {
  return [...SHARED_PROPERTIES]
    .filter(name => new Set(files.map(file => valueAt(file, name))).size > 1)
    .map(name => {
      const values = files.map(file => `${valueAt(file, name)} on broker ${file.brokerId}`).join(', ')
      return `the brokers disagree on ${name} (${values}); this node follows the one that started last`
    })
}
