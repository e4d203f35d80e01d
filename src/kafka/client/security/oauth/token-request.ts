/** Builds a token request as Kafka's clients do: with a client secret, a client assertion or the jwt-bearer grant. */
import type { SaslSettings } from '../sasl-settings.ts'
import { assertionOf, hasAssertion } from './assertion.ts'

export interface TokenRequest {
  readonly form: URLSearchParams
  readonly authorization?: string
}

export async function tokenRequest(settings: SaslSettings): Promise<TokenRequest> {
  const { properties, options } = settings
  const clientId = properties['sasl.oauthbearer.client.credentials.client.id'] ?? options.get('clientId')
  const secret = properties['sasl.oauthbearer.client.credentials.client.secret'] ?? options.get('clientSecret')
  const scope = (properties['sasl.oauthbearer.scope'] ?? options.get('scope'))?.trim()
  const form = new URLSearchParams({ grant_type: 'client_credentials' })
  if (scope) form.set('scope', scope)

  if (properties['sasl.oauthbearer.jwt.retriever.class']?.trim().endsWith('.JwtBearerJwtRetriever')) {
    form.set('grant_type', 'urn:ietf:params:oauth:grant-type:jwt-bearer')
    form.set('assertion', await assertionOf(settings))
    return { form }
  }
  if (hasAssertion(settings)) {
    form.set('client_assertion_type', 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer')
    form.set('client_assertion', await assertionOf(settings))
    if (clientId) form.set('client_id', clientId)
    return { form }
  }
  const parts = [clientId ?? '', secret ?? '']
  const encoded = properties['sasl.oauthbearer.header.urlencode'] === 'true' ? parts.map(formEncoded) : parts
  return { form, authorization: `Basic ${Buffer.from(encoded.join(':')).toString('base64')}` }
}

const formEncoded = (text: string): string => new URLSearchParams({ '': text }).toString().slice('='.length)
