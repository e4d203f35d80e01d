/** References in node properties and in `--command-config` files. */
import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { describeBrokerConfigs } from '../broker/metadata/config-resolution.ts'
import { checkStore } from '../kafka/client/security/link-access.ts'
import { resolveProperties } from '../kafka/client/security/resolved-properties.ts'
import { resolveReferences } from '../kafka/client/security/secret-references.ts'
import { readCommandConfig } from './command-config.ts'
import { loadSettings } from './load-settings.ts'

const folder = mkdtempSync(join(tmpdir(), 'lockstep-providers-'))
after(() => rmSync(folder, { recursive: true }))

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text)
  return join(folder, name)
}

const ref = (text: string): string => `\${${text}}`
const secrets = write('secrets.properties', 'store=hunter2\n')
const whole = write('whole', 'pa$&word\n')
const environment = {
  ID: '7',
  SECRET: 'hunter2',
  EMPTY: '',
  NESTED: ref('env:ID'),
  LINES: 'first-secret-line\nhunter2',
}
const load = (entries: Record<string, string>) => loadSettings(new Map(Object.entries(entries)), { environment })
const PACKAGE = 'org.apache.kafka.common.config.provider'
const JAAS = 'listener.name.a.plain.sasl.jaas.config'

test('references resolve once, with or without declared providers, and outside the allow-lists of links', async () => {
  const { settings } = await load({
    'config.providers': 'vars,dir,file',
    'config.providers.vars.class': `${PACKAGE}.EnvVarConfigProvider`,
    'config.providers.dir.class': `${PACKAGE}.DirectoryConfigProvider`,
    'config.providers.file.class': `${PACKAGE}.FileConfigProvider`,
    'config.providers.env.param.allowlist.pattern': 'LINK_.*',
    'node.id': `100${ref('vars:ID')}`,
    'ssl.keystore.password': ref(`file:${secrets}:store`),
    'ssl.key.password': ref(`dir:${folder}:whole`),
    'ssl.truststore.password': ref('env:NESTED'),
    [JAAS]: `M required user_a="${ref(`file:${whole}`)}";`,
  })
  equal(settings.nodeId, 1007)
  deepEqual(
    ['ssl.keystore.password', 'ssl.key.password', 'ssl.truststore.password', JAAS].map(key => settings.kafka.get(key)),
    ['hunter2', 'pa$&word', ref('env:ID'), 'M required user_a="pa$&word";'],
  )
  deepEqual(settings.warnings, [])
  const described = describeBrokerConfigs({ broker: new Map(), defaultBroker: new Map(), file: settings.kafka }, null)
  doesNotMatch(JSON.stringify(described), /hunter2|pa\$&word/)
})

for (const [name, value, problem] of [
  ['ssl.key.password', ref('env:ABSENT'), /ssl.key.password: \$\{env:ABSENT\}: the environment variable is not set/],
  ['ssl.key.password', ref('env:ID:default'), /without a path or default value/],
  ['ssl.key.password', ref(`file:${secrets}:absent`), /the file has no absent/],
  ['ssl.key.password', ref(`file:${folder}/absent:key`), /no such file/],
  ['ssl.key.password', ref('vault:a:b'), /cannot load Java classes/],
  [JAAS, `M required user_a="${ref('other:a')}";`, /taken for the password/],
  [JAAS, `M required user_a="${ref('env:EMPTY')}";`, /resolves to an empty value/],
  ['authorizer.class.name', ref('env:EMPTY'), /resolves to an empty value/],
] as const)
  test(`${name} is refused: ${problem.source}`, () =>
    rejects(load({ 'config.providers.vault.class': 'com.example.Vault', [name]: value }), problem))

test('a property without effect may keep an unresolved reference', async () => {
  match((await load({ 'rsm.config.key': ref('env:ABSENT') })).settings.warnings.join(), /no effect/)
})

test('an error shows the reference in place of a misplaced secret', async () => {
  for (const name of ['node.id', 'listeners', 'cluster.id', 'rest.listeners', 'process.roles', 'lockstep.log.level'])
    for (const variable of ['SECRET', 'LINES'])
      await rejects(load({ [name]: ref(`env:${variable}`) }), ({ message }: Error) => {
        doesNotMatch(message, /hunter2|secret-line/i)
        return message.includes(ref(`env:${variable}`))
      })
})

test("a link cannot read the sources of the node's passwords", async () => {
  const { settings } = await load({
    'node.id': ref('env:ID'),
    'ssl.key.password': ref('env:SECRET'),
    'ssl.keystore.password': ref(`file:${secrets}:store`),
    'config.providers.file.param.allowed.paths': folder,
    'config.providers.env.param.allowlist.pattern': '.*',
  })
  const asLink = (text: string) => resolveReferences(ref(text), settings.linkAccess, environment)
  await rejects(asLink('env:SECRET'), /links may never read/)
  await rejects(asLink(`file:${secrets}:store`), /links may never read/)
  equal((await asLink('env:ID')).text, '7')
})

test('without allow-lists, a link can refer to no file and no variable', async () => {
  const { linkAccess } = (await load({})).settings
  await rejects(resolveReferences(ref('env:ID'), linkAccess, environment), /allowlist.pattern. Add the variable/)
  await rejects(resolveReferences(ref(`file:${whole}`), linkAccess), /allowed.paths. Add the file/)
  await rejects(checkStore(linkAccess, 'ssl.truststore.location', whole), /allowed.paths. Add the file/)
})

test("a link can use the node's own AWS or Kerberos identity only if the node allows that identity", async () => {
  const iam = { 'sasl.mechanism': 'aws_msk_iam' }
  const kerberos = { 'sasl.mechanism': 'GSSAPI' }
  const handler = { 'sasl.login.callback.handler.class': 'a.IAMOAuthBearerLoginCallbackHandler' }
  const keys = 'awsRoleAccessKeyId="made-up" awsRoleSecretAccessKey="made-up"'
  const rows: [properties: Record<string, string>, options: string, identity?: string][] = [
    [iam, '', 'aws'],
    [iam, 'awsRoleArn="role"', 'aws'],
    [iam, 'awsRoleArn="role" awsRoleAccessKeyId="" awsRoleSecretAccessKey=""', 'aws'],
    [iam, keys, 'aws'],
    [iam, `awsProfileName="a" awsRoleArn="role" ${keys}`, 'aws'],
    [iam, `awsRoleArn="role" ${keys}`],
    [{ 'sasl.mechanism': 'OAUTHBEARER', ...handler }, '', 'aws'],
    [{ 'sasl.mechanism': 'OAUTHBEARER' }, ''],
    [kerberos, 'useTicketCache=true', 'kerberos'],
    [kerberos, `useTicketCache=true useKeyTab=true keyTab="${whole}"`, 'kerberos'],
    [kerberos, `useTicketCache=true useKeyTab=true keyTab="${whole}" principal="a"`],
    [kerberos, `useTicketCache=true ticketCache="${whole}"`],
  ]
  for (const allowed of [undefined, 'aws', 'kerberos']) {
    const list = allowed && { 'lockstep.link.allowed.identities': allowed }
    const { linkAccess } = (await load({ 'config.providers.file.param.allowed.paths': folder, ...list })).settings
    for (const [properties, options, identity] of rows) {
      const given = new Map(Object.entries({ ...properties, 'sasl.jaas.config': `M required ${options};` }))
      const resolving = resolveProperties(given, linkAccess)
      if (identity === undefined || identity === allowed) await resolving
      else await rejects(resolving, new RegExp(`allowed.identities. Add ${identity} to`), options)
    }
  }
})

test('shell syntax gives a warning', async () => {
  const { warnings } = (await load({ 'log.dirs': `${ref('DATA_DIR')}/lockstep # data volume` })).settings
  match(warnings.join('\n'), /not expanded.*: log.dirs\na comment needs its own line.*: log.dirs$/)
})

test('a command config resolves providers, and leaves its secrets for the connection to resolve', async () => {
  const lines = [
    `config.providers.dir.class=${PACKAGE}.DirectoryConfigProvider`,
    `security.protocol=${ref(`file:${write('protocol', 'SSL\n')}`)}`,
    `ssl.key.password=${ref(`dir:${folder}:whole`)}`,
    `basic.auth.user.info=${ref(`file:${folder}/absent`)}`,
  ]
  const properties = await readCommandConfig(write('client', lines.join('\n')))
  deepEqual([properties.get('security.protocol'), properties.get('ssl.key.password')], ['SSL', ref(`file:${whole}`)])
  await rejects(readCommandConfig(write('client', `ssl.key.password=${ref(`file:${secrets}:x`)}`)), /has no x/)
})
