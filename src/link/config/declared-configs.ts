/** Link properties as a links file declares them: in a canonical form, and with references in place of secrets. */
import { formatJaas, JaasError, parseJaas } from '../../core/jaas.ts'
import { linkError } from '../api/errors.ts'
import { type SecretBox, SecretBoxError } from '../ports/index.ts'
import { isLinkConfigKey, linkConfigRows } from './link-config-rows.ts'
import { type LinkConfigs, parseLinkConfigs } from './link-configs.ts'

/** The placeholder for a stored secret that is not a reference. */
const STORED = `\${stored}`
const REFERENCE = /^\$\{(file|env):[^{}]+\}$/
const CERTIFICATES = /^(-----BEGIN CERTIFICATE-----[\w+/=\s]+-----END CERTIFICATE-----\s*)+$/
/** Any other JAAS option counts as a secret. */
export const PUBLIC_OPTION =
  /^(username|tokenauth|clientId|scope|extension_(logicalCluster|identityPoolId)|principal|serviceName|keyTab|useKeyTab|storeKey|ticketCache|useTicketCache|renewTGT|doNotPrompt|refreshKrb5Config|debug|aws(ProfileName|RoleArn|RoleSessionName|StsRegion|MskRegionProvider))$/

type Properties = ReadonlyMap<string, string>

/** Converts stored properties. The result holds no secret, and equal settings give equal texts. */
export function declaredConfigs(stored: Properties, secrets: SecretBox | undefined): Map<string, string> {
  const declared = new Map<string, string>()
  for (const [key, text] of [...stored].sort(([a], [b]) => (a < b ? -1 : 1))) {
    if (!isLinkConfigKey(key)) continue
    const row = linkConfigRows[key]
    if (row.sensitive) declared.set(key, (secrets && referenceIn(key, text, secrets)) ?? STORED)
    else if (row.type === 'json' && text.trim() !== '') declared.set(key, JSON.stringify(JSON.parse(text)))
    else if (row.mutable || text !== String(row.default)) declared.set(key, text)
  }
  return declared
}

/** Checks the complete properties of a link. `stored` are its present ones. Throws OperationalError. */
export function parseDeclaredConfigs(
  given: Properties,
  stored: Properties,
  secrets: SecretBox | undefined,
): LinkConfigs {
  const kept = new Map<string, string>()
  for (const [key] of [...given].filter(([, text]) => text === STORED)) {
    const text = stored.get(key)
    if (text === undefined)
      throw linkError('LINK_CONFIG_INVALID', {
        key,
        problem: `has no stored value; replace ${STORED} with a reference`,
      })
    kept.set(key, text)
  }
  const others = new Map([...given].filter(([key]) => !kept.has(key)))
  const { configs } = parseLinkConfigs(others, secrets, kept, declaredConfigs(stored, secrets))
  for (const [key, text] of declaredConfigs(configs.overrides, secrets))
    if (text === STORED && configs.overrides.get(key) !== kept.get(key))
      throw linkError('LINK_CONFIG_INVALID', {
        key: key === 'sasl.jaas.config' && given.has('sasl.password') ? 'sasl.password' : key,
        problem: `holds a secret; use a reference such as \${file:PATH:KEY} or \${env:NAME}`,
      })
  return configs
}

/** The text of a sensitive property, if every secret in it is a reference. */
function referenceIn(key: string, sealed: string, secrets: SecretBox): string | undefined {
  try {
    const text = secrets.open(key, sealed).trim()
    if (REFERENCE.test(text) || CERTIFICATES.test(text)) return text
    if (!key.endsWith('sasl.jaas.config')) return undefined
    const { module, options } = parseJaas(text)
    const isPublic = [...options].every(([name, value]) => PUBLIC_OPTION.test(name) || REFERENCE.test(value))
    // Formatting drops comments, which may hold an old password.
    return isPublic ? formatJaas(module, Object.fromEntries(options)) : undefined
  } catch (error) {
    if (error instanceof SecretBoxError || error instanceof JaasError) return undefined
    throw error
  }
}
