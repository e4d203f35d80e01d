/** Builds the SASL mechanism that a link's `sasl.*` properties describe. */
import type { Clock } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import { isIamTokenHandler } from '../../../core/iam-token-handler.ts'
import { parseJaas } from '../../../core/jaas.ts'
import { usesDelegationToken } from '../../../core/jaas-options.ts'
import type { ClientMechanism } from '../../network/sasl/client-exchange.ts'
import { oauthBearerClient, plainClient, scramClient } from '../../network/sasl/client-mechanisms.ts'
import { isScram } from '../../network/sasl/scram.ts'
import { hasOwnKeys } from './aws/aws-credentials.ts'
import { mskIamClient, mskIamTokens } from './aws/msk-iam.ts'
import { gssapiClient, usesDefaultCache } from './kerberos/gssapi-client.ts'
import type { NodeIdentity } from './link-access.ts'
import { tokenSource } from './oauth/token-source.ts'
import type { SaslSettings } from './sasl-settings.ts'

/** Throws if the properties are incomplete. Files and servers are first contacted when a connection authenticates. */
export function mechanismOf(properties: SaslSettings['properties'], clock: Clock): ClientMechanism {
  const name = properties['sasl.mechanism']?.toUpperCase() ?? '(none)'
  const options = jaasOptions(properties['sasl.jaas.config'])
  const settings: SaslSettings = { properties, options, clock }
  if (name === 'GSSAPI') return gssapiClient(settings)
  if (name === 'AWS_MSK_IAM') return mskIamClient(settings)
  if (name === 'OAUTHBEARER') {
    const usesIam = isIamTokenHandler(properties['sasl.login.callback.handler.class'])
    const token = usesIam ? mskIamTokens(settings) : tokenSource(settings)
    return oauthBearerClient(token, extensionsIn(options))
  }
  const user = options.get('username')
  const password = options.get('password')
  if (user === undefined || password === undefined)
    throw new Error('sasl.jaas.config must have the options username and password')
  if (name === 'PLAIN') return plainClient({ user, password })
  if (isScram(name)) return scramClient(name, { user, password, isToken: usesDelegationToken(options) })
  throw new Error(`sasl.mechanism ${name} is not supported`)
}

/** Undefined if the properties hold or name all credentials. Their references must be resolved. */
export function nodeIdentityOf(properties: SaslSettings['properties']): NodeIdentity | undefined {
  const name = properties['sasl.mechanism']?.toUpperCase()
  const options = jaasOptions(properties['sasl.jaas.config'])
  if (name === 'GSSAPI') return usesDefaultCache(options) ? 'kerberos' : undefined
  const hasIamTokens = name === 'OAUTHBEARER' && isIamTokenHandler(properties['sasl.login.callback.handler.class'])
  return (name === 'AWS_MSK_IAM' || hasIamTokens) && !hasOwnKeys(options) ? 'aws' : undefined
}

export function jaasOptions(text: string | undefined): ReadonlyMap<string, string> {
  if (text === undefined) return new Map()
  try {
    return parseJaas(text).options
  } catch (error) {
    throw new Error(`sasl.jaas.config ${messageOf(error)}`)
  }
}

function extensionsIn(options: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const prefix = 'extension_'
  const extensions = [...options].filter(([name]) => name.startsWith(prefix))
  return new Map(extensions.map(([name, value]) => [name.slice(prefix.length), value]))
}
