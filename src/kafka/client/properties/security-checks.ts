/** Checks of security properties that inspect a secret before it is sealed, or several properties together. Pure. */
import { messageOf } from '../../../core/errors.ts'
import { parseJaas } from '../../../core/jaas.ts'
import { jaasWarnings } from './jaas-warnings.ts'
import { missingSaslProperty } from './sasl-config-rows.ts'

/** What is wrong with a secret, if anything. References are resolved only when connecting. */
export function secretProblem(key: string, text: string): string | undefined {
  if (text === '') return 'is empty'
  if (!key.endsWith('sasl.jaas.config') || /^\$\{[^}]*\}$/.test(text.trim())) return undefined
  try {
    parseJaas(text)
    return undefined
  } catch (error) {
    return messageOf(error)
  }
}

/** The first property that the security protocol or the SASL mechanism requires and that is missing. */
export function incompleteSecurity(
  overrides: ReadonlyMap<string, string>,
): { readonly key: string; readonly problem: string } | undefined {
  const protocol = overrides.get('security.protocol') ?? 'PLAINTEXT'
  if (!protocol.startsWith('SASL_')) return undefined
  const mechanism = overrides.get('sasl.mechanism')?.toUpperCase()
  const problem = `is required with security.protocol ${protocol}`
  if (mechanism === undefined) return { key: 'sasl.mechanism', problem }
  const key = missingSaslProperty(mechanism, overrides)
  return key === undefined ? undefined : { key, problem: `${problem} and sasl.mechanism ${mechanism}` }
}

type Properties = ReadonlyMap<string, string>

/** Kafka's default is PLAINTEXT, which would silently leave the given credentials and certificates unused. */
export function missingProtocol(
  given: Properties,
  overrides: Properties,
): { readonly key: string; readonly problem: string } | undefined {
  const { sasl, ssl } = impliedSecurity(given)
  if (overrides.has('security.protocol') || (sasl ?? ssl) === undefined) return undefined
  const suggestion = sasl === undefined ? 'SSL' : `SASL_SSL${ssl === undefined ? ' (or SASL_PLAINTEXT)' : ''}`
  const problem = `is not set, but ${sasl ?? ssl} implies a secured connection; add security.protocol=${suggestion}`
  return { key: 'security.protocol', problem }
}

export function securityWarnings(given: Properties, overrides: Properties): string[] {
  const protocol = overrides.get('security.protocol') ?? 'PLAINTEXT'
  const { sasl, ssl } = impliedSecurity(new Map([...overrides, ...given]))
  const warnings = jaasWarnings(given, overrides)
  if (sasl !== undefined && !protocol.startsWith('SASL_'))
    warnings.push(`security.protocol is ${protocol}, so the connection does not use SASL, although ${sasl} implies it.`)
  if (ssl !== undefined && !protocol.endsWith('SSL'))
    warnings.push(`security.protocol is ${protocol}, so the connection is not encrypted, although ${ssl} implies TLS.`)
  for (const [key, value] of given)
    if (isHostCheckTypo(key, value))
      warnings.push(
        `${key} is '${value}', which is treated as https: host names are verified. ` +
          'Only the empty value turns that off.',
      )
  return warnings
}

/** The first property that only makes sense with SASL, and the first that only makes sense with TLS. */
function impliedSecurity(properties: Properties): { sasl: string | undefined; ssl: string | undefined } {
  const first = (name: RegExp, scheme: RegExp): string | undefined =>
    [...properties].find(([key, text]) =>
      key === 'bootstrap.servers' ? scheme.test(text) : text && name.test(key),
    )?.[0]
  return {
    sasl: first(/^sasl\.(mechanism|jaas\.config|oauthbearer\.token\.endpoint\.url)$/, /SASL_(SSL|PLAINTEXT):\/\//i),
    ssl: first(/^ssl\.(key|trust)store\.(location|key|certificates)$/, /SSL:\/\//i),
  }
}

const hasReference = (text: string): boolean => /\$\{(file|env):/.test(text)

/** Elsewhere, the text of the reference would become the value. */
export const misplacedReference = (key: string, text: string): string | undefined =>
  hasReference(text) && !/(^|\.)(sasl|ssl|(basic|bearer)\.auth)\./.test(key)
    ? 'cannot contain a reference: only sasl.* and ssl.* properties resolve references; write the value itself'
    : undefined

/** Such a value is stored as https, so that a typo does not turn off the verification of host names. */
export const isHostCheckTypo = (key: string, value: string): boolean =>
  key === 'ssl.endpoint.identification.algorithm' && !/^(https)?$/i.test(value) && !hasReference(value)

export function tlsVersionProblem(key: string, value: string): string | undefined {
  const isValid =
    (key !== 'ssl.protocol' || /^(TLS|SSL|Default|TLSv1(\.[123])?)?$/i.test(value)) &&
    (key !== 'ssl.enabled.protocols' || value.split(',').every(name => /^(TLSv1(\.[123])?)?$/.test(name)))
  return isValid || hasReference(value) ? undefined : 'write TLS versions as TLSv1.2 or TLSv1.3'
}
