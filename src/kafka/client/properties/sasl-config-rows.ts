/** Link properties that belong to one SASL mechanism, and the properties that each mechanism requires. */
import { isAwsRegion } from '../../../core/aws-region.ts'
import { booleanRow, type ConfigRow, enumRow, intRow, stringRow } from '../../../core/config-rows.ts'
import { isIamTokenHandler } from '../../../core/iam-token-handler.ts'

const text = (doc: string): ConfigRow<string> => stringRow({ doc })
const secret = (doc: string): ConfigRow<string> => stringRow({ doc, sensitive: true })

export const saslMechanisms: readonly string[] = [
  'PLAIN',
  'SCRAM-SHA-256',
  'SCRAM-SHA-512',
  'OAUTHBEARER',
  'GSSAPI',
  'AWS_MSK_IAM',
]

const retrievers: readonly string[] = ['Default', 'ClientCredentials', 'JwtBearer', 'File'].map(
  name => `org.apache.kafka.common.security.oauthbearer.${name}JwtRetriever`,
)

export const saslMechanismRows = {
  'sasl.aws.region': stringRow({
    doc:
      'Region for which IAM authentication is signed. ' +
      "If not set, it is found from the broker's host name or the node's environment.",
    check: name => (isAwsRegion(name.trim()) ? undefined : 'must be an AWS region, such as eu-west-1'),
  }),
  'sasl.client.callback.handler.class': text('Accepted for Amazon MSK client files. No Java class is loaded.'),
  'sasl.kerberos.service.name': text('First component of the Kerberos principal of the source brokers, often kafka.'),
  'sasl.login.connect.timeout.ms': intRow({
    default: 10_000,
    min: 1,
    doc: 'Time allowed for connecting to the OAuth token endpoint.',
  }),
  'sasl.login.read.timeout.ms': intRow({
    default: 10_000,
    min: 1,
    doc: 'Time allowed for the response of the OAuth token endpoint, once connected.',
  }),
  'sasl.oauthbearer.client.credentials.client.id': text('OAuth client ID. Overrides the JAAS option clientId.'),
  'sasl.oauthbearer.client.credentials.client.secret': secret(
    'OAuth client secret. Overrides the JAAS option clientSecret.',
  ),
  'sasl.oauthbearer.scope': text('OAuth scope to request. Overrides the JAAS option scope.'),
  'sasl.oauthbearer.header.urlencode': booleanRow({
    default: false,
    doc: 'URL-encode the client ID and secret in the Authorization header (RFC 6749, section 2.3.1).',
  }),
  'sasl.oauthbearer.jwt.retriever.class': stringRow({
    doc: "One of Kafka's retriever classes. JwtBearerJwtRetriever selects the jwt-bearer grant.",
    check: name => (retrievers.includes(name.trim()) ? undefined : `must be one of ${retrievers.join(', ')}`),
  }),
  'sasl.oauthbearer.assertion.file': text('File with a signed assertion. It is read for every token request.'),
  'sasl.oauthbearer.assertion.private.key.file': text('PEM file with the private key that signs assertions.'),
  'sasl.oauthbearer.assertion.private.key.passphrase': secret('Passphrase of the key that signs assertions.'),
  'sasl.oauthbearer.assertion.algorithm': enumRow({
    default: 'RS256',
    values: ['RS256', 'ES256'],
    doc: 'Signature algorithm of assertions.',
  }),
  'sasl.oauthbearer.assertion.template.file': text('JSON file whose header and payload are added to assertions.'),
  'sasl.oauthbearer.assertion.claim.aud': text('Audience claim of assertions.'),
  'sasl.oauthbearer.assertion.claim.iss': text('Issuer claim of assertions.'),
  'sasl.oauthbearer.assertion.claim.sub': text('Subject claim of assertions.'),
  'sasl.oauthbearer.assertion.claim.exp.seconds': intRow({
    default: 300,
    min: 0,
    max: 86_400,
    doc: 'Lifetime of an assertion.',
  }),
  'sasl.oauthbearer.assertion.claim.nbf.seconds': intRow({
    default: 60,
    min: 0,
    max: 3600,
    doc: 'How long before its creation an assertion is valid, to allow for clock skew.',
  }),
  'sasl.oauthbearer.assertion.claim.jti.include': booleanRow({
    default: false,
    doc: 'Give each assertion a unique ID.',
  }),
}

/** The property that the mechanism requires and that is not set, if any. */
export function missingSaslProperty(mechanism: string, overrides: ReadonlyMap<string, string>): string | undefined {
  if (mechanism === 'AWS_MSK_IAM') return undefined
  if (mechanism === 'OAUTHBEARER' && isIamTokenHandler(overrides.get('sasl.login.callback.handler.class')))
    return undefined
  const key = mechanism === 'OAUTHBEARER' ? 'sasl.oauthbearer.token.endpoint.url' : 'sasl.jaas.config'
  return overrides.has(key) ? undefined : key
}
