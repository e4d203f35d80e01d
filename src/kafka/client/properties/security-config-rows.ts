/** The security properties of a Kafka client. */
import { type ConfigRow, enumRow, listRow, stringRow } from '../../../core/config-rows.ts'
import { saslMechanismRows, saslMechanisms } from './sasl-config-rows.ts'

const text = (doc: string): ConfigRow<string> => stringRow({ doc })
const secret = (doc: string): ConfigRow<string> => stringRow({ doc, sensitive: true })

export const saslRows = {
  'sasl.mechanism': text(`SASL mechanism: ${saslMechanisms.join(', ')}.`),
  'sasl.jaas.config': secret('JAAS login module with the options of the mechanism, such as username and password.'),
  'sasl.login.callback.handler.class': text(
    'IAMOAuthBearerLoginCallbackHandler selects AWS IAM. Other classes are ignored.',
  ),
  'sasl.oauthbearer.token.endpoint.url': text('URL of the OAuth token endpoint.'),
}

export const sslRows = {
  'ssl.cipher.suites': listRow({ doc: 'Enabled cipher suites. If not set, the defaults of the TLS versions apply.' }),
  'ssl.enabled.protocols': listRow({ default: ['TLSv1.2', 'TLSv1.3'], doc: 'Enabled TLS versions.' }),
  'ssl.protocol': stringRow({ default: 'TLSv1.3', doc: 'Highest TLS version to use.' }),
  'ssl.endpoint.identification.algorithm': stringRow({
    default: 'https',
    doc: 'Host names are verified unless this is set to the empty value.',
  }),
  'ssl.keystore.type': text('PEM, PKCS12 or JKS. Detected from the content if not set.'),
  'ssl.keystore.location': text('Key store file with the client key and certificate.'),
  'ssl.keystore.password': secret('Password of the key store.'),
  'ssl.keystore.key': secret('Private key as PEM.'),
  'ssl.keystore.certificate.chain': text('Certificate chain as PEM.'),
  'ssl.key.password': secret('Password of the private key.'),
  'ssl.truststore.type': text('PEM, PKCS12 or JKS. Detected from the content if not set.'),
  'ssl.truststore.location': text('Trust store file.'),
  'ssl.truststore.password': secret('Password of the trust store.'),
  'ssl.truststore.certificates': secret('Trusted certificates as PEM.'),
}

export const protocols = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const

export const securityRows = {
  'security.protocol': enumRow({
    default: 'PLAINTEXT',
    values: protocols,
    doc: 'Protocol used to connect to the remote cluster.',
  }),
  ...saslRows,
  ...saslMechanismRows,
  ...sslRows,
}
