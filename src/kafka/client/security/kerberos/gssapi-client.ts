/** The GSSAPI mechanism, configured with the JAAS options of Java's Krb5LoginModule. */
import { messageOf } from '../../../../core/errors.ts'
import { readUserFile } from '../../../../core/user-file.ts'
import {
  AuthenticationAborted,
  type ClientExchange,
  type ClientMechanism,
} from '../../../network/sasl/client-exchange.ts'
import { requirePackage } from '../optional-package.ts'
import type { SaslSettings } from '../sasl-settings.ts'
import { KerberosProcess } from './kerberos-process.ts'

export function gssapiClient({ properties, options, clock }: SaslSettings): ClientMechanism {
  const service = options.get('serviceName') ?? properties['sasl.kerberos.service.name']?.trim()
  if (!service) throw new Error('GSSAPI needs sasl.kerberos.service.name, which is usually kafka')
  const { file, environment } = credentialStore(options)
  requirePackage('koffi', 'Kerberos')
  let current: KerberosProcess | undefined

  async function start(host: string): Promise<ClientExchange> {
    // The library reports an unreadable file only as "no credentials available".
    if (file !== undefined)
      await readUserFile(file).catch(error => {
        throw new AuthenticationAborted(messageOf(error))
      })
    if (!current?.acceptsExchanges) current = new KerberosProcess(environment, clock)
    return current.begin({ principal: options.get('principal'), service: `${service}@${host}` })
  }

  return {
    name: 'GSSAPI',
    begin(host) {
      let exchange: ClientExchange | undefined
      return {
        async next(challenge) {
          exchange ??= await start(host)
          return await exchange.next(challenge)
        },
      }
    },
  }
}

const isOn = (options: SaslSettings['options'], name: string): boolean => options.get(name)?.toLowerCase() === 'true'

const keytabOf = (options: SaslSettings['options']): string | undefined =>
  isOn(options, 'useKeyTab') && options.has('principal') ? options.get('keyTab') : undefined

/** True if the Kerberos library takes the tickets of the node's user. */
export const usesDefaultCache = (options: SaslSettings['options']): boolean =>
  keytabOf(options) === undefined && isOn(options, 'useTicketCache') && !options.has('ticketCache')

/** The keytab or ticket cache, and the environment variables that point the Kerberos library to it. */
function credentialStore(options: SaslSettings['options']): { file?: string; environment: Record<string, string> } {
  const keytab = keytabOf(options)
  if (keytab !== undefined)
    return { file: keytab, environment: { KRB5_CLIENT_KTNAME: `FILE:${keytab}`, KRB5CCNAME: 'MEMORY:link' } }
  if (!isOn(options, 'useTicketCache'))
    throw new Error('sasl.jaas.config must have useKeyTab=true with keyTab and principal, or useTicketCache=true')
  const cache = options.get('ticketCache')
  return cache === undefined ? { environment: {} } : { file: cache, environment: { KRB5CCNAME: `FILE:${cache}` } }
}
