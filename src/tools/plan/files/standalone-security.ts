/** The security of a standalone node that other hosts can reach: TLS, SASL, an authorizer and one administrator. */
import { join } from 'node:path'
import { formatJaas } from '../../../core/jaas.ts'
import type { PlanDraft } from '../plan.ts'
import { reachesNetwork } from '../plan-request.ts'
import { ADMIN_PASSWORD_FILE, type PlanPlace } from './plan-place.ts'

type Facts = Pick<PlanDraft, 'request' | 'place'>

const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule'

/** The administrator uses PLAIN, which also works on the data of an earlier plan that created no SCRAM user. */
export const STANDALONE_MECHANISMS = ['SCRAM-SHA-512', 'SCRAM-SHA-256', 'PLAIN'] as const

/** Otherwise a standalone node listens only on loopback. */
export const isSecuredStandalone = ({ request }: Pick<PlanDraft, 'request'>): boolean =>
  request.mode === 'standalone' && reachesNetwork(request.nodes)

export const adminOf = ({ user }: PlanPlace): string => `${user}-admin`

const passwordOf = ({ directory }: PlanPlace): string => `\${file:${join(directory, ADMIN_PASSWORD_FILE)}:password}`

export const standaloneAuthorizer = (place: PlanPlace): Map<string, string> =>
  new Map([
    ['authorizer.class.name', 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'],
    ['super.users', `User:${place.user};User:${adminOf(place)}`],
  ])

/** The node's properties for its listener `SASL_SSL`. */
export const standaloneSecurity = ({ request, place }: Facts): Map<string, string> =>
  new Map([
    ['ssl.keystore.location', request.restTls?.keyStore ?? ''],
    ['ssl.keystore.type', 'PEM'],
    ['sasl.enabled.mechanisms', STANDALONE_MECHANISMS.join(',')],
    [
      'listener.name.sasl_ssl.plain.sasl.jaas.config',
      formatJaas(PLAIN_MODULE, { [`user_${adminOf(place)}`]: passwordOf(place) }),
    ],
    ...standaloneAuthorizer(place),
  ])

/** The administrator's client properties, for Kafka's tools and for the way back. */
export function adminSecurity({ request, place }: Facts): Map<string, string> {
  const ca = request.restTls?.ca
  const security = new Map([
    ['security.protocol', 'SASL_SSL'],
    ['sasl.mechanism', 'PLAIN'],
    ['sasl.jaas.config', formatJaas(PLAIN_MODULE, { username: adminOf(place), password: passwordOf(place) })],
  ])
  return ca === undefined ? security : security.set('ssl.truststore.type', 'PEM').set('ssl.truststore.location', ca)
}
