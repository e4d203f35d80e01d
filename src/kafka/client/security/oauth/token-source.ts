/** Access tokens for OAUTHBEARER, from a file or a token endpoint. A token can be a JWT or opaque. */
import { fileURLToPath } from 'node:url'
import { decodeJwt } from 'jose'
import { messageOf } from '../../../../core/errors.ts'
import { readUserText } from '../../../../core/user-file.ts'
import { AuthenticationAborted } from '../../../network/sasl/client-exchange.ts'
import { type Expiring, renewedCredential } from '../renewed-credential.ts'
import type { SaslSettings } from '../sasl-settings.ts'
import { postTokenRequest } from './token-endpoint.ts'
import { tokenRequest } from './token-request.ts'

/** The returned function resolves to a token that is valid now, or rejects with AuthenticationAborted. */
export function tokenSource(settings: SaslSettings): () => Promise<string> {
  const url = URL.parse(settings.properties['sasl.oauthbearer.token.endpoint.url'] ?? '')
  if (!url || !/^(https?|file):$/.test(url.protocol))
    throw new Error('sasl.oauthbearer.token.endpoint.url must be a file:, http: or https: address')
  const isFile = url.protocol === 'file:'
  return renewedCredential(settings.clock, async () => {
    try {
      const token = isFile ? await readToken(url) : await fetchToken(url, settings)
      // Control characters separate the fields of the SASL message.
      if (!/^[!-~]+$/.test(token.value)) throw new Error('a token must be one word of printable ASCII characters')
      return token
    } catch (error) {
      throw new AuthenticationAborted(`no token from ${isFile ? url.pathname : url.origin}: ${messageOf(error)}`)
    }
  })
}

async function readToken(url: URL): Promise<Expiring<string>> {
  return { value: (await readUserText(fileURLToPath(url))).trim(), expiresAtMs: undefined }
}

async function fetchToken(url: URL, settings: SaslSettings): Promise<Expiring<string>> {
  const requestedAtMs = settings.clock.nowMs()
  const response = await postTokenRequest(url, await tokenRequest(settings), settings)
  const value = response['access_token'] ?? response['id_token']
  if (typeof value !== 'string') throw new Error('the response is not a JSON object with an access_token')
  // Some providers send the number as a string.
  const lifetimeMs = Number(response['expires_in']) * 1000
  return { value, expiresAtMs: jwtExpiryMs(value) ?? (lifetimeMs > 0 ? requestedAtMs + lifetimeMs : undefined) }
}

/** Undefined for an opaque token. */
function jwtExpiryMs(token: string): number | undefined {
  try {
    const { exp } = decodeJwt(token)
    return typeof exp === 'number' ? exp * 1000 : undefined
  } catch {
    return undefined
  }
}
