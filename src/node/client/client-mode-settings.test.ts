/** The properties of a node in client mode. */
import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { emptyImage } from '../../broker/metadata/metadata-image.ts'
import { loadSettings } from '../load-settings.ts'
import type { NodeSettings } from '../settings.ts'
import type { SettingsError } from '../settings-error.ts'

const minimal = { 'destination.bootstrap.servers': 'a:9092,b:9092', 'lockstep.secret.key.file': '/keys/secret' }

async function load(properties: Record<string, string>): Promise<NodeSettings> {
  const environment = { PASSWORD: 'hunter2' }
  return (await loadSettings(new Map(Object.entries(properties)), { environment })).settings
}

const problemsOf = (properties: Record<string, string>): Promise<readonly string[]> =>
  load(properties).then(
    () => [],
    (error: SettingsError) => error.problems,
  )

test('bootstrap servers and a key file suffice', async () => {
  const { client, joined, warnings } = await load(minimal)
  deepEqual([client?.destination.bootstrapServers, joined, warnings], [['a:9092', 'b:9092'], undefined, []])
  deepEqual(client?.appender.fillPolicy, { gaps: 'markers', tombstones: false, acceptsFillers: false })
})

test('every problem is reported under the name that the file uses', async () => {
  const problems = await problemsOf({
    'destination.bootstrap.server': 'a:9092',
    'destination.request.timeout.ms': 'soon',
    listeners: 'PLAINTEXT://:9092',
    'process.roles': 'broker',
  })
  const expected = [
    /^unknown property "destination.bootstrap.server"; did you mean "destination.bootstrap.servers"/,
    /^destination.request.timeout.ms /,
    /^destination.bootstrap.servers is required/,
    /^process.roles cannot be used in client mode/,
    /^listeners cannot be used in client mode/,
    /^lockstep.secret.key.file is required in client mode/,
  ]
  equal(problems.length, expected.length, problems.join('\n'))
  for (const [index, pattern] of expected.entries()) match(problems[index] ?? '', pattern)
})

test('the allow-list of schema registries applies without a warning', async () => {
  const { warnings, linkAccess } = await load({ ...minimal, 'lockstep.schema.registry.allowed.urls': '' })
  deepEqual([warnings, linkAccess.allowedRegistryUrls], [[], []])
})

test('properties of another mode give one warning', async () => {
  const { warnings } = await load({ ...minimal, 'log.dirs': '/data', 'node.id': '3', 'destination.acks': 'all' })
  deepEqual(warnings, ['these properties have no effect in client mode: destination.acks, log.dirs, node.id'])
  const standalone = await load({ 'lockstep.client.gap.fill': 'none' })
  equal(standalone.client, undefined)
  match(standalone.warnings.join(), /no effect without destination.bootstrap.servers: lockstep.client.gap.fill/)
})

test("links cannot read the node's credentials for the destination", async () => {
  const sasl = { 'destination.security.protocol': 'SASL_SSL', 'destination.sasl.mechanism': 'PLAIN' }
  const { client, linkAccess } = await load({
    ...minimal,
    ...sasl,
    'destination.sasl.username': 'lockstep',
    'destination.sasl.password': `\${env:PASSWORD}`,
    'destination.ssl.keystore.location': '/keys/store.p12',
  })
  match(client?.destination.security['sasl.jaas.config'] ?? '', /hunter2/)
  deepEqual([linkAccess.nodeVariables, linkAccess.nodeKeyStores], [['PASSWORD'], ['/keys/store.p12']])
  const jaas =
    'com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/keys/a.keytab" principal="a";'
  const kerberos = { 'destination.sasl.mechanism': 'GSSAPI', 'destination.sasl.kerberos.service.name': 'kafka' }
  const withKeytab = await load({ ...minimal, ...sasl, ...kerberos, 'destination.sasl.jaas.config': jaas })
  deepEqual(withKeytab.linkAccess.nodePaths, ['/keys/a.keytab', '/keys/secret'])
  const invalid = await problemsOf({ ...minimal, ...sasl, 'destination.sasl.jaas.config': 'password hunter2' })
  match(invalid.join(), /^destination.sasl.jaas.config /)
  doesNotMatch(invalid.join(), /hunter2/)
})

test('only super users may change anything, and a public listener needs a restriction', async () => {
  const { authorizer, warnings } = await load({ ...minimal, 'super.users': 'User:admin' })
  const allows = (name: string, operation: 'DESCRIBE' | 'ALTER' | 'READ'): boolean =>
    authorizer.allows(
      emptyImage(''),
      { principal: `User:${name}`, host: '' },
      { operation, resource: 'CLUSTER', name: '' },
    )
  deepEqual(
    [
      allows('admin', 'ALTER'),
      allows('guest', 'DESCRIBE'),
      allows('guest', 'ALTER'),
      allows('guest', 'READ'),
      warnings,
    ],
    [true, true, false, false, []],
  )
  await rejects(load({ ...minimal, 'rest.listeners': 'http://0.0.0.0:8090' }), /set super.users or rest.users/)
})
