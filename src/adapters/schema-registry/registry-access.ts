/** Checks a registry's URL against the node's allow-list, and loads its credentials and TLS settings. */

import type { Clock } from '../../core/async/clock.ts'
import { isSealed, type SecretBox } from '../../core/secret-box.ts'
import { checkRegistryUrl, type LinkAccess } from '../../kafka/client/security/link-access.ts'
import { resolveProperties } from '../../kafka/client/security/resolved-properties.ts'
import { SourceSecurity } from '../../kafka/client/security/source-security.ts'
import type { ClientTls } from '../../kafka/network/tls/client-tls.ts'
import type { RegistrySettings } from '../../link/ports/index.ts'

/** What the node provides to every link. */
export interface RegistryEnvironment {
  readonly secrets: Pick<SecretBox, 'open'> | undefined
  readonly access?: LinkAccess | undefined
  readonly clock: Clock
}

export interface RegistryAccess {
  readonly url: URL
  readonly tls: ClientTls | undefined
  readonly authorization: string | undefined
  /** Removes the credentials from a message of the registry, which may repeat them. */
  readonly redact: (message: string) => string
}

const BASIC = 'basic.auth.user.info'
const BEARER = 'bearer.auth.token'

/** The error is safe to show. */
export async function loadRegistryAccess(
  { prefix, properties }: RegistrySettings,
  { secrets, access = {}, clock }: RegistryEnvironment,
): Promise<RegistryAccess> {
  const url = URL.parse(properties[`${prefix}url`] ?? '')
  if (!url || !/^https?:$/.test(url.protocol) || url.username || url.password || url.search || url.hash)
    throw new Error(`${prefix}url must have the form http[s]://host[:port][/path]`)
  checkRegistryUrl(access, `${prefix}url`, url)

  const texts = new Map<string, string>()
  for (const [name, text] of Object.entries(properties)) {
    if (!name.startsWith(prefix)) continue
    if (isSealed(text) && !secrets) throw new Error(`${name} is encrypted, and this node has no key`)
    texts.set(name.slice(prefix.length), secrets && isSealed(text) ? secrets.open(name, text) : text)
  }
  const protocol = url.protocol === 'https:' ? 'SSL' : 'PLAINTEXT'
  const security = { ...Object.fromEntries(texts), 'security.protocol': protocol }
  const { tls } = await new SourceSecurity(security, { secrets: undefined, access, clock }).forConnection()

  const resolved = await resolveProperties(
    new Map([...texts].filter(([name]) => [BASIC, BEARER].includes(name))),
    access,
  )
  const { [BASIC]: basic, [BEARER]: bearer } = resolved.texts
  if (basic && bearer) throw new Error(`set only one of ${prefix}${BASIC} and ${prefix}${BEARER}`)
  if (bearer && !/^[!-~]+$/.test(bearer)) throw new Error(`${prefix}${BEARER} must be printable ASCII without spaces`)
  const token = basic ? Buffer.from(basic).toString('base64') : bearer
  const hidden = [token, basic, basic?.slice(basic.indexOf(':') + 1)]
  return {
    url,
    tls,
    authorization: token ? `${basic ? 'Basic' : 'Bearer'} ${token}` : undefined,
    redact: message =>
      resolved.redact(hidden.reduce<string>((text, one) => (one ? text.replaceAll(one, '[hidden]') : text), message)),
  }
}
