/** Derives the principal under which a cluster's ACLs know the plan's client. No Kafka API returns it. */
import { itemsOf } from '../../../core/properties.ts'
import { MappingError, principalMapping } from '../../../kafka/network/tls/principal-mapping.ts'

export interface PrincipalFacts {
  /** The client's security properties. */
  readonly security: ReadonlyMap<string, string>
  /** The user name by Kafka's default rules. Undefined if the credentials name none. */
  readonly user: string | undefined
  readonly manager: string | undefined
  /** Of the listener to which the client connects. */
  readonly port: number | undefined
  /** Undefined if the broker's configs could not be read, so that Kafka's default rules are the best guess. */
  readonly brokerValue: (name: string) => string | undefined
}

/** Undefined if it cannot be derived. */
export function principalOf(facts: PrincipalFacts): string | undefined {
  const name = userOf(facts)
  return name === undefined ? undefined : `User:${name}`
}

function userOf({ security, user, manager, port, brokerValue }: PrincipalFacts): string | undefined {
  const listener = itemsOf(brokerValue('advertised.listeners') || brokerValue('listeners'))
    .find(address => address.endsWith(`:${port}`))
    ?.split(':')[0]
  const value = (name: string): string | undefined =>
    (listener && brokerValue(`listener.name.${listener.toLowerCase()}.${name}`)) ?? brokerValue(name)
  // The user name at Confluent Cloud is an API key, and ACLs name the key's owner.
  if (manager === 'Confluent Cloud' || value('principal.builder.class')?.startsWith('org.apache.kafka.') === false)
    return undefined
  if (/^SASL/i.test(security.get('security.protocol') ?? '')) {
    const mechanism = security.get('sasl.mechanism') ?? security.get('sasl.mechanisms') ?? 'GSSAPI'
    const rules = value('sasl.kerberos.principal.to.local.rules') ?? 'DEFAULT'
    return mechanism.toUpperCase() === 'GSSAPI' && rules !== 'DEFAULT' ? undefined : user
  }
  if (user === undefined || (listener && value('ssl.client.auth') === 'none')) return 'ANONYMOUS'
  try {
    return principalMapping(value('ssl.principal.mapping.rules') ?? 'DEFAULT')(user)
  } catch (error) {
    if (error instanceof MappingError) return undefined
    throw error
  }
}
