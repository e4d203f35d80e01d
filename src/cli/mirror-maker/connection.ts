/** Translates the properties of MirrorMaker's source consumer into those of a link, with references for secrets. */

import { messageOf } from '../../core/errors.ts'
import { formatJaas, JaasError, parseJaas } from '../../core/jaas.ts'
import { ignoredByClient } from '../../core/jaas-options.ts'
import { clientConfigRows } from '../../kafka/client/properties/client-config-rows.ts'
import { keyOf, translateProperties } from '../../kafka/client/properties/client-properties.ts'
import { clientSchema } from '../../kafka/client/properties/parse-client-properties.ts'
import { checkedValue } from '../../kafka/client/properties/property-checks.ts'
import { PUBLIC_OPTION } from '../../link/config/declared-configs.ts'
import { type Connector, hasPlaceholder, isClusterProperty, type Setting, withoutPrefix } from './flow.ts'
import type { Report } from './report.ts'

/** In the order of precedence. */
const PREFIXES = ['source.consumer.', 'consumer.', 'source.cluster.']
const REFERENCE = /^\$\{(file:[^{}]+|env:\w+)\}$/
/** The options of Strimzi's OAuth client that have the same meaning as Kafka's. */
const STRIMZI_OPTIONS: ReadonlyMap<string, string> = new Map([
  ['oauth.client.id', 'clientId'],
  ['oauth.client.secret', 'clientSecret'],
  ['oauth.scope', 'scope'],
])

/** `secretsPath` is the start of the paths of new references. */
export function connectionConfigs(connector: Connector, report: Report, secretsPath: string): Map<string, string> {
  const keys = PREFIXES.toReversed().flatMap(prefix =>
    withoutPrefix(connector, prefix)
      .map(([key]) => key)
      .filter(key => prefix !== 'source.cluster.' || isClusterProperty(key)),
  )
  const given = (key: string): Setting | undefined => PREFIXES.map(prefix => connector.get(prefix + key)).find(Boolean)
  const protocol = given('security.protocol')?.value.toUpperCase() ?? 'PLAINTEXT'
  const usesSasl = protocol.startsWith('SASL')
  const configs = new Map<string, string>()
  for (const key of new Set(keys)) {
    const setting = given(key)
    if (!setting) continue
    const isIdle =
      (key.startsWith('sasl.') && !usesSasl) || (key.startsWith('ssl.') && /^(SASL_)?PLAINTEXT$/.test(protocol))
    // MirrorMaker's client is Java's, which ignores librdkafka's spellings.
    const isKnown = keyOf(key, clientSchema) === key
    if (isIdle || !isKnown) {
      const [problem] = translateProperties(new Map([[key, '']]), clientSchema).problems
      if (!isIdle && key === 'ssl.engine.factory.class' && problem) report.error(setting, problem.message)
      if (isIdle || isClusterProperty(key)) report.skip(setting, isIdle ? 'ineffective' : 'unknown')
      continue
    }
    report.take(connector, ...PREFIXES.map(prefix => prefix + key))
    const context = { setting, report, secretsPath, property: (name: string) => given(name)?.value }
    const value = translatedValue(key as keyof typeof clientConfigRows, context)
    if (value !== undefined) configs.set(key, value)
  }
  if (usesSasl && !given('sasl.mechanism')) configs.set('sasl.mechanism', 'GSSAPI')
  const [, tokenUrl] =
    /oauth\.token\.endpoint\.uri\s*=\s*"(https?:[^"@?]+)"/.exec(given('sasl.jaas.config')?.value ?? '') ?? []
  if (usesSasl && tokenUrl) configs.set('sasl.oauthbearer.token.endpoint.url', tokenUrl)
  return configs
}

interface ValueContext {
  readonly setting: Setting
  readonly report: Report
  readonly secretsPath: string
  readonly property: (name: string) => string | undefined
}

function translatedValue(key: keyof typeof clientConfigRows, context: ValueContext): string | undefined {
  const { setting, report } = context
  const { value } = setting
  const isSecret = clientConfigRows[key].sensitive || /PRIVATE KEY|:\/\/[^/]*@|(password|secret)\s*=/i.test(value)
  if (value === '' && key !== 'ssl.endpoint.identification.algorithm') return undefined
  if (/^(ssl|sasl)\.(?!mechanism$)/.test(key)) {
    if (key === 'sasl.jaas.config' && !REFERENCE.test(value)) return jaasWithReferences(context)
    if (isSecret || hasPlaceholder(value)) return referenceFor(key, value, context)
    if (/\.(location|file)$/.test(key)) report.warn(setting, `Copy the file of ${key} to the same path on every node.`)
  }
  try {
    if (!isSecret && !hasPlaceholder(value)) return checkedValue({ key, name: key, text: value }, clientSchema)
    report.error(setting, `${setting.name} contains a placeholder or a secret. Set ${key} in the links file.`)
  } catch (error) {
    report.error(setting, messageOf(error))
  }
  return undefined
}

function referenceFor(name: string, value: string, { setting, report, secretsPath }: ValueContext): string {
  if (REFERENCE.test(value)) {
    report.warn(setting, `Every node must be able to resolve ${value}.`)
    return value
  }
  const path = `${secretsPath}-${name}`
  const what = name.includes('.') ? `value of ${setting.name}` : `option ${name} of ${setting.name}`
  report.warn(setting, `Write the ${what} to ${path} on every node.`)
  return `\${file:${path}}`
}

function jaasWithReferences(context: ValueContext): string {
  const { setting, report, property } = context
  try {
    const { module, options: given } = parseJaas(setting.value)
    if (!/^[\w.]+LoginModule$/.test(module)) throw new JaasError('names no login module')
    const options = new Map([...given].map(([name, value]) => [STRIMZI_OPTIONS.get(name) ?? name, value]))
    options.delete('oauth.token.endpoint.uri')
    const ignored = ignoredByClient(
      options,
      name => property(name) ?? (name === 'sasl.mechanism' ? 'GSSAPI' : undefined),
    )
    // A misplaced quote can turn part of a password into a name, so only the names of known families are shown.
    const shown = ignored.map(name =>
      /^(oauth\.[a-z.]+|aws[A-Z][a-zA-Z]+)$/.test(name) || PUBLIC_OPTION.test(name) ? name : '[hidden]',
    )
    if (ignored.length > 0)
      report.warn(setting, `These options of ${setting.name} have no equivalent: ${shown.join(', ')}.`)
    const kept = [...options]
      .filter(([name]) => !ignored.includes(name))
      .map(([name, value]) => {
        const isPublic = PUBLIC_OPTION.test(name) && !hasPlaceholder(value) && !/password|secret/i.test(value)
        return [name, isPublic ? value : referenceFor(name, value, context)]
      })
    return formatJaas(module, Object.fromEntries(kept))
  } catch (error) {
    if (!(error instanceof JaasError)) throw error
    if (!hasPlaceholder(setting.value)) report.warn(setting, `${setting.name} ${error.message}.`)
    return referenceFor('sasl.jaas.config', '', context)
  }
}
