/** The security of the clusters on which the runbooks run, for Kafka brokers and for nodes alike. */
import type { Credentials } from '../security/credentials.ts'

/** PLAINTEXT stays open to the suite itself. SECURE has TLS and SCRAM, for every other client. */
export function securedProperties(credentials: Credentials): Record<string, string> {
  const listener = 'listener.name.secure'
  return {
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL',
    [`${listener}.ssl.keystore.type`]: 'PEM',
    [`${listener}.ssl.keystore.location`]: credentials.file('host.pem'),
    [`${listener}.sasl.enabled.mechanisms`]: 'SCRAM-SHA-512',
    [`${listener}.scram-sha-512.sasl.jaas.config`]: 'org.apache.kafka.common.security.scram.ScramLoginModule required;',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS;User:admin',
    'message.max.bytes': '12000000',
  }
}
