/** Client properties, warnings, and errors that list every problem. */

import { deepEqual, equal, match, ok, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { topicConfigs } from '../../broker/metadata/topic-configs.ts'
import { parseJaas } from '../../core/jaas.ts'
import { translateProperties } from '../../kafka/client/properties/client-properties.ts'
import { alterConfigs } from './alter-configs.ts'
import { includeListProblem } from './config-values.ts'
import { syncableTopicConfigs } from './config-warnings.ts'
import { parsedJson } from './filter-json.ts'
import { LinkConfigs, parseLinkConfigs } from './link-configs.ts'
import { linkSchema } from './link-schema.ts'

const mapOf = (values: Record<string, string>): Map<string, string> => new Map(Object.entries(values))
const parse = (values: Record<string, string>): ReturnType<typeof parseLinkConfigs> =>
  parseLinkConfigs(mapOf({ 'bootstrap.servers': 'a:1', ...values }))

test("librdkafka's credentials become JAAS options, whatever characters they have", () => {
  const optionsOf = (values: Record<string, string>): object =>
    Object.fromEntries(
      parseJaas(translateProperties(mapOf(values), linkSchema).properties.get('sasl.jaas.config') ?? '').options,
    )
  const password = 'a"b\\n\'; c\n//'
  deepEqual(optionsOf({ 'sasl.username': '1', 'sasl.password': password }), { username: '1', password })
  deepEqual(optionsOf({ 'sasl.oauthbearer.extensions': 'a=1,b=2' }), { extension_a: '1', extension_b: '2' })
  const kerberos = { 'sasl.kerberos.principal': 'link@REALM', 'sasl.kerberos.keytab': '/k' }
  deepEqual(optionsOf(kerberos), { useKeyTab: 'true', keyTab: '/k', principal: 'link@REALM' })
  equal(translateProperties(mapOf(kerberos), linkSchema).properties.get('sasl.mechanism'), 'GSSAPI')
  throws(() => parse({ 'sasl.password': 'p' }), /set sasl.username and sasl.password together/)
})

test('security properties are never silently ignored', () => {
  throws(() => parse({ 'enable.ssl.certificate.verification': 'false' }), /always verifies certificates/)
  throws(() => parse({ 'ssl.crl.location': '/crl' }), /cannot be enforced/)
  throws(() => parse({ 'ssl.protocol': 'TLS1.3' }), /TLSv1.2 or TLSv1.3/)
  throws(() => parse({ 'ssl.truststore.location': '/ca' }), /add security.protocol=SSL\./)
  throws(() => parse({ 'bootstrap.servers': 'SASL_SSL://a:1' }), /add security.protocol=SASL_SSL\./)
  match(parse({ 'ssl.ca.location': '/ca', 'security.protocol': 'plaintext' }).warnings.join(), /not encrypted/)
  const key = 'ssl.endpoint.identification.algorithm'
  for (const value of ['true', 'false', 'none', '"https"', '""'])
    equal(parse({ [key]: value }).configs.value(key), 'https')
})

test('a stored link with values that are now refused can still be changed', () => {
  const stored = new LinkConfigs(mapOf({ 'bootstrap.servers': 'a:1', 'sasl.mechanism': 'PLAIN', 'ssl.protocol': 'x' }))
  const { configs } = alterConfigs(stored, [{ name: 'cluster.link.paused', operation: 'SET', value: 'true' }])
  equal(configs.value('cluster.link.paused'), true)
})

test('the list of problems is bounded, and holds no control characters', () => {
  const many = Object.fromEntries(Array.from({ length: 9999 }, (_, index) => [`\u001b[2J${index}`, '']))
  throws(() => parse(many), { message: /^.*at least 50 problems:(\n {2}- .*'\\u001b\[2J\d+'.*){50}$/ })
})

test('a JSON error has its position', () => {
  throws(() => parsedJson('[1,]'), /'\]' at position 4 of the value; remove the comma/)
  throws(() => parsedJson('{\n"a": true,\n“b”: 1}'), /'“' at line 3, column 1/)
  throws(() => parsedJson('{"a":"\\u00e9"}}'), /'}' at position 15/)
  throws(() => parsedJson('{"a":['), /ends at position 6/)
})

test('filters that select nothing get a warning', () => {
  const warningOf = (...filters: string[]): string => {
    const topicFilters = filters.map(text => {
      const [filterType, patternType, name] = text.split(' ')
      return { name, patternType, filterType }
    })
    const values = {
      'auto.create.mirror.topics.enable': 'true',
      'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters }),
    }
    return parse(values).warnings.join()
  }
  equal(warningOf('INCLUDE LITERAL *', 'INCLUDE PREFIXED a', 'EXCLUDE LITERAL a', 'EXCLUDE PREFIXED ab'), '')
  match(warningOf('INCLUDE PREFIXED *'), /Write "name":"\*","patternType":"LITERAL"/)
  match(warningOf('INCLUDE LITERAL .*'), /Write "name":"\*","patternType":"LITERAL"/)
  match(warningOf('INCLUDE LITERAL a,b'), /one filter for each .* REGEX/)
  match(warningOf('EXCLUDE LITERAL a'), /no INCLUDE filter/)
  match(warningOf('INCLUDE LITERAL a', 'EXCLUDE LITERAL *'), /INCLUDE "a" selects no topic/)
})

test('every topic config is either syncable or refused', () => {
  for (const name of topicConfigs.keys()) ok(syncableTopicConfigs.includes(name) || includeListProblem([name]), name)
})
