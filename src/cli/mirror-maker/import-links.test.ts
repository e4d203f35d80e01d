/** The import of each form of file. The import-mirror-maker suite compares the selection with MirrorMaker's. */
import { deepEqual, doesNotMatch, equal, match, ok, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { parseAclFilters } from '../../link/config/acl-filters.ts'
import { parseDeclaredConfigs } from '../../link/config/declared-configs.ts'
import { isSelected, parseNameFilters } from '../../link/config/name-filters.ts'
import { readYaml } from '../commands/apply/yaml-reader.ts'
import { UNSEALED } from './flow-link.ts'
import { type ImportOptions, importLinks } from './import-links.ts'

const MIRROR = 'org.apache.kafka.connect.mirror'
const IDENTITY = `replication.policy.class=${MIRROR}.IdentityReplicationPolicy`
const TOPIC_FILTERS = 'auto.create.mirror.topics.filters'
const GROUP_FILTERS = 'consumer.offset.group.filters'

function imported(text: string, options: Partial<ImportOptions> = {}) {
  const readDocuments = (_file: string, content: string) => readYaml(content)
  const result = importLinks(new Map([['f', text]]), { secretsDir: '/s', readDocuments, ...options })
  const configs = result.links[0]?.configs ?? {}
  const findings = (wanted: string): string =>
    result.findings.flatMap(({ level, line, text }) => (level === wanted ? `${line}: ${text}` : [])).join('\n')
  return {
    links: result.links,
    configs,
    all: JSON.stringify(result),
    errors: findings('Error'),
    warnings: findings('Warning'),
    unused: result.unused.flatMap(({ heading, entries }) => entries.map(entry => `${entry} - ${heading}`)).join('\n'),
    selected: (...names: string[]) =>
      names.filter(name => isSelected(parseNameFilters(JSON.stringify(configs[TOPIC_FILTERS]), 'topicFilters'), name)),
  }
}

/** The given lines start on line 4. */
const fileWith = (...lines: string[]): string =>
  ['clusters=A,B', 'A.bootstrap.servers=a:1', 'A->B.enabled=true', ...lines].join('\n')

const dedicated = (...lines: string[]) => imported(fileWith(...lines))

test('from Kafka 4.2 on, a repeated item is dropped even inside a pattern', () => {
  // The second "[x" is a repeated item, which leaves the alternative "y]b".
  const file = fileWith('topics=[x,y]a, [x,y]b')
  const selectedBy = (version?: string) => imported(file, { version }).selected('xa', 'xb')
  deepEqual(['3.9', '4.1.2', '4.2', undefined].map(selectedBy), [['xa', 'xb'], ['xa', 'xb'], ['xa'], ['xa']])
})

test('the defaults add a prefix, skip internal topics and cycles, and leave offset sync off', () => {
  const { configs, selected, errors, warnings } = dedicated()
  deepEqual([errors, configs['cluster.link.prefix'], configs['consumer.offset.sync.enable']], ['', 'A.', false])
  deepEqual(selected('a', 'a-internal', 'a.replica', '__a', 'B.a', 'C.B.a', 'AB.a', 'mm2-a.internal'), [
    'a',
    'a-internal',
    'AB.a',
  ])
  match(warnings, /^3: MirrorMaker syncs topic ACLs by default\. A link with a prefix cannot/m)
  match(warnings, /_schemas/)
  deepEqual(imported(fileWith(), { version: '3.9' }).selected('a', 'a-internal', 'a.internal'), ['a'])
})

test('a flow overrides a global key, and every setting without effect is listed with its line', () => {
  const { selected, unused } = dedicated(
    'topics=a',
    'A->B.topics=b',
    'A->B.topics=c',
    'A.topics=d',
    'B->A.topics=e',
    'topic.exclude=c',
    'A->C.topics=f',
  )
  deepEqual(selected('a', 'b', 'c', 'd', 'e'), ['c'])
  const reasons = { 4: 'overrides', 5: 'overrides', 7: 'ignores', 8: 'disabled', 9: 'no equivalent', 10: 'ignores' }
  for (const [line, reason] of Object.entries(reasons)) match(unused, new RegExp(`f:${line}: .*${reason}`))
})

test('the deprecated blacklist applies unless the new name is set too', () => {
  deepEqual(dedicated('topics.blacklist=a').selected('a', 'b'), ['b'])
  deepEqual(dedicated('topics.blacklist=a', 'topics.exclude=b').selected('a', 'b'), ['a'])
})

for (const [line, cause] of [
  ['topics.exclude=(?!keep).*', /look-around/],
  ['topics=a{1,3}', /splits the list at every comma/],
  ['topics=[[:alpha:]]+', /nested character class/],
  ['topics=*', /Write \.\* to match any text/],
  [`topics=\${TOPICS}`, /placeholder/],
  ['topics=_confluent-metrics', /never mirrors/],
  ['topic.filter.class=com.example.Filter', /custom class/],
  ['replication.policy.class=com.example.Policy', /custom replication policy/],
  ['replication.policy.separator=/', /cluster\.link\.prefix/],
  ['A->B.transforms=route', /transforms/],
] as const)
  test(`${line} is an error, and leaves the creation of mirrors off`, () => {
    const { errors, configs } = dedicated(line)
    match(errors, /^4: /)
    match(errors, cause)
    equal(configs['auto.create.mirror.topics.enable'], false)
  })

for (const [kind, itemOf] of Object.entries({
  'names with dots': (name: string) => name,
  'names with escaped dots': (name: string) => name.replaceAll('.', '\\\\.'),
  prefixes: (name: string) => `${name.replaceAll('.', '\\\\.')}.*`,
}))
  test(`long lists of ${kind} fit into the record of a link, and select the same names`, () => {
    const names = Array.from({ length: 600 }, (_, index) => `com.example.shop.orders.region${index}.events.v1`)
    const [excluded, kept] = [names.slice(0, 300), names.slice(300)]
    const others = ['com.example.shop.orders.region600.events.v1', 'com.example.shop.orders.region']
    const [list, exclusions] = [names.map(itemOf), excluded.map(itemOf)]
    for (const text of [list.join(), `^(${list.join('|')})$`]) {
      const lines = ['topics', 'groups'].flatMap(key => [`${key}=${text}`, `${key}.exclude=${exclusions}`])
      const { errors, selected, configs } = dedicated(...lines)
      const [topics, groups] = [JSON.stringify(configs[TOPIC_FILTERS]), JSON.stringify(configs[GROUP_FILTERS])]
      deepEqual([errors, selected(...names, ...others)], ['', kept])
      const filters = parseNameFilters(groups, 'groupFilters')
      deepEqual(
        [...names, ...others].filter(name => isSelected(filters, name)),
        kept,
      )
      ok(Math.max(topics.length, groups.length) <= 32_767)
    }
  })

test('joined patterns keep their quantifiers, escapes and flags', () => {
  const fill = Array.from({ length: 31 }, (_, index) => `ab.${index}`)
  const selected = (items: string, ...names: string[]): string[] =>
    dedicated(IDENTITY, `topics=${fill},${items}`).selected(...names)
  deepEqual(selected('ab*c', 'ac', 'abbc', 'ab-7', 'ab'), ['ac', 'abbc', 'ab-7'])
  deepEqual(selected('ab\\\\.x.', 'ab.xy', 'ab-xy'), ['ab.xy'])
  deepEqual(selected('(?i)c.', 'CD', 'AB.7'), ['CD'])
})

test('a list that no link can store is an error with a remedy', () => {
  const names = Array.from({ length: 1000 }, (_, index) => `${index}.${'x'.repeat(40)}`)
  match(dedicated(`topics=${names}`).errors, /has \d+ bytes \(limit 32767\)\. Replace lists of names/)
})

test('names with dots count as listed names for the ACL sync and for mirrors that need a request', () => {
  const { configs, warnings, links, selected } = dedicated(IDENTITY, 'topics=shop.orders,strimzi.cruisecontrol.metrics')
  const names = new Set(parseAclFilters(JSON.stringify(configs['acl.filters'])).map(({ name }) => name))
  deepEqual([configs['acl.sync.enable'], [...names]], [true, ['shop.orders', 'strimzi.cruisecontrol.metrics']])
  deepEqual([links[0]?.mirrors, selected('shop-orders')], [['strimzi.cruisecontrol.metrics'], ['shop-orders']])
  match(warnings, /A dot in 'shop\.orders' matches any character/)
})

test('a topic that is never created automatically is listed if the file names it', () =>
  deepEqual(dedicated('topics=_schemas,a').links[0]?.mirrors, ['_schemas']))

test('intervals and excluded topic configs are translated', () => {
  const { configs, warnings } = dedicated(
    'config.properties.exclude=retention.*,cleanup.policy',
    'sync.group.offsets.enabled=TRUE',
    'sync.group.offsets.interval.seconds=5',
  )
  const keys = ['consumer.offset.sync.enable', 'consumer.offset.sync.ms']
  deepEqual(
    keys.map(key => configs[key]),
    [true, 5000],
  )
  doesNotMatch(String(configs['topic.config.sync.include']), /,retention/)
  match(warnings, /^4: A link always syncs cleanup\.policy/m)
})

test('mirrors start at the earliest offset, because MirrorMaker applies auto.offset.reset only once', () => {
  const { configs, warnings } = dedicated('A.consumer.auto.offset.reset=latest')
  equal(configs['mirror.start.offset.spec'], undefined)
  match(warnings, /^4: Mirrors start at the earliest offset/m)
})

test('a replication factor is kept, and without one the mirrors follow their source topics', () => {
  const lines = ['', 'replication.factor=2', 'A->B.replication.factor=3', 'replication.factor=-1']
  deepEqual(
    lines.map(line => dedicated(line).configs['mirror.replication.factor']),
    [undefined, 2, 3, undefined],
  )
  match(dedicated('replication.factor=0').errors, /^4: replication.factor must be a whole number/)
})

test('read_committed must move to the consumers', () => {
  match(dedicated('A.consumer.isolation.level=read_committed').warnings, /^4: .*Set isolation.level=read_committed/m)
  doesNotMatch(dedicated('A.consumer.isolation.level=read_uncommitted').all, /isolation/)
})

test('ACL sync is enabled only if its filters cover no other topics', () => {
  const enabled = (line: string): unknown => dedicated(IDENTITY, line).configs['acl.sync.enable']
  deepEqual(['', 'topics=a,b', 'topics=a.*', 'topics.exclude=a'].map(enabled), [true, true, false, false])
})

test('with several targets, one must be chosen, and each of its sources becomes a link', () => {
  const text = fileWith('clusters=A,B,C', 'C.bootstrap.servers=c:1', 'C->B.enabled=true', 'A->C.enabled=true')
  throws(() => imported(text), /the targets are "B", "C"; choose one with --target/)
  throws(() => imported(text, { target: 'A' }), /no enabled flow has the target "A"/)
  deepEqual(
    imported(text, { target: 'B' }).links.map(({ name }) => name),
    ['A', 'C'],
  )
})

const JAAS = 'A.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required'

for (const lines of [
  [`${JAAS} username="u" password="hunter2"; // hunter2`],
  [`${JAAS} username="u" password="x"hunter2="y" token=hunter2;`],
  [`${JAAS} username="u" password="x" hunter="y";`],
  [`${JAAS} username="u password=hunter2";`],
  [`${JAAS} username="u" password="hunter2`, 'hunter2.hunter2'],
  [`${JAAS} username="u" password="\${vault:hunter2}";`],
  [`${JAAS};`, 'ssl.key.password=hunter2', 'B.ssl.key.password=hunter2', 'A.ssl.keystore.key=-----BEGIN', 'hunter2=='],
  [`${JAAS};`, 'A.ssl.truststore.location=/a\\', 'A.ssl.truststore.password=hunter2'],
  [`${JAAS};`, 'A.sasl.oauthbearer.token.endpoint.url=https://u:hunter2@login/token'],
])
  test(`secrets become references that apply accepts: ${lines.join(' ').slice(JAAS.length)}`, () => {
    const { all, configs, errors } = dedicated('security.protocol=SASL_SSL', 'A.sasl.mechanism=PLAIN', ...lines)
    doesNotMatch(all, /hunter/)
    equal(errors, '')
    const security = Object.entries(configs).filter(([key]) => /^(bootstrap|security|sasl|ssl)\./.test(key))
    ok(parseDeclaredConfigs(new Map(security as [string, string][]), new Map(), UNSEALED))
  })

test("the references of Kafka's file and environment providers are kept", () => {
  const { configs } = dedicated('A.security.protocol=SSL', `A.ssl.key.password=\${file:/a:b}`)
  equal(configs['ssl.key.password'], `\${file:/a:b}`)
})

test('a connector is found in every shape', () => {
  const config = {
    'connector.class': `${MIRROR}.MirrorSourceConnector`,
    'source.cluster.bootstrap.servers': 'a:1',
    topics: 'a',
  }
  const { 'connector.class': name, ...rest } = config
  const resource = { apiVersion: 'kafka.strimzi.io/v1', kind: 'KafkaConnector', spec: { class: name, config: rest } }
  const shapes = [config, { name: 'x', config }, [{ config }], { x: { info: { config } } }, resource]
  const properties = Object.entries(config)
    .map(pair => pair.join('='))
    .join('\n')
  for (const text of [...shapes.map(shape => JSON.stringify(shape, null, '\t')), properties]) {
    const { selected, configs, errors } = imported(text)
    deepEqual([errors, selected('a', 'b'), configs['cluster.link.prefix']], ['', ['a'], 'source.'], text)
  }
})

test('a checkpoint connector is paired with its source connector, and their differences are reported', () => {
  const connector = (role: string, more: object): string =>
    JSON.stringify({ 'connector.class': `Mirror${role}Connector`, 'source.cluster.bootstrap.servers': 'a:1', ...more })
  const checkpoint = connector('Checkpoint', {
    'sync.group.offsets.enabled': true,
    topics: 'b',
    'replication.factor': 3,
  })
  const { links, configs, warnings, unused } = imported(`[${connector('Source', { topics: 'a' })},\n${checkpoint}]`)
  deepEqual([links.length, configs['consumer.offset.sync.enable']], [1, true])
  match(warnings, /^2: The two connectors differ in topics/m)
  match(unused, /f:2: replication\.factor - .*ignores/)
})

test('an invalid address is reported once', () =>
  match(dedicated('A.bootstrap.servers=a').errors, /^4: .* must list host:port, not "a"\.$/))

const v1beta2 = (authentication: string): string => `apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaMirrorMaker2
spec:
  version: 3.7.0
  clusters:
    - {alias: east, bootstrapServers: "e:1", authentication: {type: plain}}
    - {alias: west, bootstrapServers: "w:1", tls: {}, authentication: ${authentication}}
  mirrors:
    - sourceCluster: west
      targetCluster: east
      topicsBlacklistPattern: b
      topicPattern: c
      sourceConnector: {}`

test('a v1beta2 resource has the defaults of its version, and its Secrets become references', () => {
  const tls = imported(v1beta2('{type: tls, certificateAndKey: {secretName: u, certificate: c, key: k}}'))
  deepEqual([tls.errors, tls.selected('a', 'b', 'a-internal')], ['', ['a']])
  deepEqual([tls.configs['security.protocol'], tls.configs['ssl.keystore.key']], ['SSL', `\${file:/s/u/k}`])
  match(tls.unused, /f:12: mirrors\.topicPattern - .*no equivalent/)
  match(tls.unused, /f:6: clusters\.authentication - .*other than the link's source/)
  const oauth = imported(
    v1beta2(
      '{type: oauth, tokenEndpointUri: "https://t/", clientId: c, clientSecret: {secretName: o, key: k}, audience: x}',
    ),
  )
  deepEqual([oauth.errors, oauth.configs['security.protocol']], ['', 'SASL_SSL'])
  match(String(oauth.configs['sasl.jaas.config']), /clientId="c" clientSecret="\$\{file:\/s\/o\/k\}"/)
  match(oauth.unused, /f:7: authentication\.audience - .*no equivalent/)
})

test('a file of another kind is refused', () => {
  throws(() => imported('bootstrap.servers=a:1'), /not a MirrorMaker 2 configuration/)
  throws(() => imported('apiVersion: v1\nkind: Secret'), /contains no connector/)
  throws(() => imported('clusters=A,B'), /f:1: no flow between these clusters is enabled/)
})
