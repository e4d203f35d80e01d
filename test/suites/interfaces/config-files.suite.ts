/** Files as people have them, given to the real command. The source is a second node, with SASL_SSL and PLAIN. */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { makeAuthority } from '../../../src/kafka/network/tls/fakes/test-certificates.ts'
import { repositoryRoot } from '../../support/cache.ts'
import { runTool, startProcess, type ToolResult } from '../../support/child-process.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { createRawTopic, produceMany } from '../../support/hostile/raw-topic.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { Credentials } from '../../support/security/credentials.ts'

const ENTRY = join(repositoryRoot, 'src/bin/lockstep.ts')
const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule'
const PASSWORD = 'hunter2+/x'
const JAAS = `sasl.jaas.config=${PLAIN_MODULE} required username='api' password='${PASSWORD}';`
const HOST_CHECK = 'ssl.endpoint.identification.algorithm'
const ALL = { name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }

const opened = new Opened()
const [cloudPort = 0, misnamedPort = 0, mutualPort = 0] = await freePorts(3)
let files: Credentials
let source: LockstepNode
let node: LockstepNode

before(async () => {
  files = await opened.add(Credentials.make())
  const misnamed = makeAuthority(['elsewhere.invalid'])
  await files.write('misnamed-ca.pem', misnamed.authority.certificate)
  const misnamedKey = await files.write('misnamed.pem', misnamed.host.key + misnamed.host.certificate)
  ;[source, node] = await opened.all<[LockstepNode, LockstepNode]>([
    LockstepNode.start({
      listeners: { CLOUD: cloudPort, MISNAMED: misnamedPort, SSL: mutualPort },
      properties: {
        'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CLOUD:SASL_SSL,MISNAMED:SSL,SSL:SSL',
        'sasl.enabled.mechanisms': 'PLAIN',
        'sasl.jaas.config': `${PLAIN_MODULE} required user_api="${PASSWORD}";`,
        'ssl.keystore.location': files.file('host.pem'),
        'ssl.truststore.location': files.file('ca.pem'),
        'listener.name.misnamed.ssl.keystore.location': misnamedKey,
        'listener.name.ssl.ssl.client.auth': 'required',
      },
    }),
    LockstepNode.start({
      // Stands for the public CA of a cloud service, whose client files name no trust store.
      env: { NODE_EXTRA_CA_CERTS: files.file('ca.pem'), LINK_PASSWORD: PASSWORD, OTHER_PASSWORD: PASSWORD },
      properties: {
        'config.providers.file.param.allowed.paths': files.folder,
        'config.providers.env.param.allowlist.pattern': 'LINK_.*',
        'org.apache.kafka.sasl.oauthbearer.allowed.urls': '',
      },
    }),
  ])
})
after(() => opened.close())

const environment = (): { cwd: string; env: Record<string, string> } => ({
  cwd: files.folder,
  env: {
    LOCKSTEP_URL: node.rest.origin,
    HOME: files.folder,
    NODE_COMPILE_CACHE: join(repositoryRoot, '.cache/compiled'),
  },
})

async function lockstep(status: number, ...args: string[]): Promise<ToolResult> {
  const result = await runTool(process.execPath, [ENTRY, ...args], environment())
  strictEqual(result.status, status, result.stdout + result.stderr)
  doesNotMatch(result.stdout + result.stderr, /hunter2/)
  return result
}

type Content = readonly string[] | Buffer

async function withFile(content: Content, status: number, ...args: string[]): Promise<ToolResult> {
  await writeFile(files.file('link.properties'), Buffer.isBuffer(content) ? content : `${content.join('\n')}\n`)
  return await lockstep(status, 'link', ...args, '--config-file', 'link.properties')
}

/** A dry run connects to the source and authenticates. */
const accepted = (content: Content, ...args: string[]): Promise<ToolResult> =>
  withFile(content, 0, 'create', 'tried', '--dry-run', ...args)
const refused = async (content: Content, ...args: string[]): Promise<string> =>
  (await withFile(content, 1, 'create', 'tried', '--dry-run', ...args)).stderr

const plaintext = (): string => `bootstrap.servers=${source.bootstrap}`
const CLOUD = `bootstrap.servers=127.0.0.1:${cloudPort}`
const CLEAN = [CLOUD, 'security.protocol=SASL_SSL', JAAS, 'sasl.mechanism=PLAIN']
const autoCreating = (json: string): string[] => [
  plaintext(),
  'auto.create.mirror.topics.enable=true',
  `auto.create.mirror.topics.filters=${json}`,
]
const marked = (lines: readonly string[], encoding: BufferEncoding): Buffer =>
  Buffer.from(`\uFEFF${lines.join('\r\n')}\r\n`, encoding)

async function fillTopic(name: string): Promise<void> {
  const port = Number(source.bootstrap.split(':')[1])
  await createRawTopic(port, name)
  await eventually(() => produceMany({ port, name, partition: 0 }, 1, 10))
}

const awaitMirror = (link: string, topic: string): Promise<void> =>
  eventually(async () => {
    const mirror = (await node.rest.call('GET', `/links/${link}/mirrors/${topic}`)) as {
      mirror_status: string
      mirror_lags: { log_end_offset: number }[]
    }
    deepStrictEqual([mirror.mirror_status, mirror.mirror_lags[0]?.log_end_offset], ['ACTIVE', 1])
  })

/** Creates a link, mirrors a topic over it, and returns the warnings. */
async function mirrorsWith(name: string, content: Content): Promise<string> {
  await fillTopic(name)
  const { stderr } = await withFile(content, 0, 'create', name)
  await lockstep(0, 'mirror', 'create', name, '--link', name)
  await awaitMirror(name, name)
  return stderr
}

const createByRest = (configs: Record<string, string | null>): ReturnType<LockstepNode['rest']['call']> =>
  node.rest.call('POST', '/links?link_name=tried&validate_only=true', {
    configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
  })

test('a Java client file works, with one warning for the keys that a link does not need', async () => {
  const more = ['client.dns.lookup=use_all_dns_ips', 'session.timeout.ms=45000', 'acks=all', 'client.id=billing-1']
  strictEqual(
    await mirrorsWith('java', [...CLEAN, ...more]),
    'Warning: link.properties:6: Ignored client properties that a link does not need: session.timeout.ms, acks.\n',
  )
  match(String((await node.rest.request('GET', '/metrics')).body), /lockstep_source_request_seconds_count\{link="java"/)
})

test('a librdkafka file works, with a password or with PEM files, and can update a link', async () => {
  const sasl = [
    CLOUD,
    'security.protocol=sasl_ssl',
    'sasl.mechanisms=PLAIN',
    'sasl.username=api',
    `sasl.password=${PASSWORD}`,
  ]
  strictEqual(await mirrorsWith('librdkafka', sasl), '')
  strictEqual((await withFile(sasl, 0, 'update', 'librdkafka')).stderr, '')
  await accepted([
    `metadata.broker.list=127.0.0.1:${mutualPort}`,
    'security.protocol=ssl',
    `ssl.ca.location=${files.file('ca.pem')}`,
    `ssl.certificate.location=${files.file('client.pem')}`,
    `ssl.key.location=${files.file('client-key.pem')}`,
  ])
})

test('a byte order mark, UTF-16 and trailing blanks give the same result as the clean file', async () => {
  const expected = await accepted(CLEAN)
  for (const content of [
    marked(CLEAN, 'utf8'),
    marked(['# west', ...CLEAN], 'utf8'),
    marked(CLEAN, 'utf16le'),
    CLEAN.map(line => `${line} `),
  ])
    deepStrictEqual(await accepted(content), expected)
})

test('a bootstrap server may have a scheme, in REST too', async () => {
  const lines = CLEAN.with(0, CLOUD.replace('=', '=SASL_SSL://'))
  strictEqual((await accepted(lines)).stderr, '')
  await createByRest(Object.fromEntries(lines.map(line => line.split(/=(.*)/, 2))))
})

test('credentials without a protocol are refused with a suggestion', async () => {
  match(await refused(CLEAN.toSpliced(1, 1)), /link.properties:2: .*add security.protocol=SASL_SSL/)
})

test('only the empty value turns host name verification off', async () => {
  const configs = {
    'bootstrap.servers': `127.0.0.1:${misnamedPort}`,
    'security.protocol': 'SSL',
    'ssl.truststore.location': files.file('misnamed-ca.pem'),
  }
  const lines = Object.entries(configs).map(entry => entry.join('='))
  for (const value of ['htps', 'true', '"https"'])
    match(await refused([...lines, `${HOST_CHECK}=${value}`]), /does not match the host name/)
  match(
    String(await createByRest({ ...configs, [HOST_CHECK]: null }).catch(error => error)),
    /does not match the host name/,
  )
  await accepted([...lines, `${HOST_CHECK}=`])
  match((await accepted([...CLEAN, `${HOST_CHECK}=htps`])).stderr, /link.properties:5: .*host names are verified/)
})

test('filters may span lines, or come from JSON files', async () => {
  const json = JSON.stringify({ topicFilters: [ALL] }, null, 1)
  strictEqual((await accepted(autoCreating(json))).stderr, '')
  for (const [flag, key, filters] of [
    ['topic', 'auto.create.mirror.topics.filters', { topicFilters: [ALL] }],
    ['consumer-group', 'consumer.offset.group.filters', { groupFilters: [ALL] }],
    ['acl', 'acl.filters', { aclFilters: [{}] }],
  ] as const) {
    await writeFile(files.file('filters.json'), marked([JSON.stringify(filters, null, 2)], 'utf16le'))
    const { stdout } = await accepted([plaintext()], `--${flag}-filters-json-file`, 'filters.json', '-o', 'json')
    strictEqual(JSON.parse(stdout).configs[key], JSON.stringify(filters))
  }
  await files.write('filters.json', '\n{\n  "aclFilters": [{},]\n}')
  match(await refused([plaintext()], '--acl-filters-json-file', 'filters.json'), /filters.json: .* line 3, column 21/)
})

test('all problems are reported at once, with file, line and position', async () => {
  const json = `{"topicFilters":[${JSON.stringify(ALL)},]}`
  deepStrictEqual(
    (await refused([...autoCreating(json), '# tuning', 'sesion.timeout.ms=1', 'acl.sync.enable=yes'])).split('\n'),
    [
      'Error: The link properties have 3 problems:',
      "  - link.properties:5: Invalid Config Name. 'sesion.timeout.ms' is not a property of cluster links; " +
        "did you mean 'session.timeout.ms'?",
      `  - link.properties:3: Link property 'auto.create.mirror.topics.filters' must be JSON, ` +
        `but has an unexpected ']' at position ${json.length - 1} of the value; remove the comma before it.`,
      `  - link.properties:6: Link property 'acl.sync.enable' must be true or false, not "yes".`,
      '',
    ],
  )
})

test('a wildcard in a filter and a misspelt topic config give warnings with the right spelling', async () => {
  const topicFilters = [ALL, { name: 'private*', patternType: 'PREFIXED', filterType: 'EXCLUDE' }]
  const { stderr } = await accepted([
    ...autoCreating(JSON.stringify({ topicFilters })),
    'topic.config.sync.include=retention.byte',
  ])
  match(stderr, /link.properties:3: .*"private\*" can match no topic.*Write "name":"private","patternType":"PREFIXED"/)
  match(stderr, /link.properties:4: .*"retention.byte".*did you mean "retention.bytes"/)
})

test('offset sync without group filters gives a warning, and a promote completes', async () => {
  await fillTopic('orders')
  const lines = [
    ...autoCreating(JSON.stringify({ topicFilters: [ALL] })),
    'cluster.link.prefix=eu_',
    'consumer.offset.sync.enable=true',
  ]
  match(
    (await withFile(lines, 0, 'create', 'eu')).stderr,
    /consumer.offset.group.filters is not set, so no offsets are synced/,
  )
  await awaitMirror('eu', 'eu_orders')
  await lockstep(0, 'mirror', 'promote', 'eu_orders', '--link', 'eu', '--wait')
  match(JSON.stringify(await node.rest.call('GET', '/links/eu/mirrors/eu_orders')), /"mirror_status":"STOPPED"/)
})

test("references and token URLs obey the allow-lists, and never reach the node's files", async () => {
  const withPassword = (reference: string): string[] => CLEAN.with(2, JAAS.replace(PASSWORD, `\${${reference}}`))
  await accepted(withPassword('env:LINK_PASSWORD'))
  match(await refused(withPassword('env:OTHER_PASSWORD')), /not allowed by .*allowlist.pattern/)
  match(await refused(withPassword(`file:${source.dataDirectory}/meta.properties`)), /not allowed by .*allowed.paths/)
  for (const name of ['lockstep-secret.key', '../server.properties'])
    match(await refused(withPassword(`file:${node.dataDirectory}/${name}`)), /node's own files/)
  const oauth = ['sasl.mechanism=OAUTHBEARER', `sasl.oauthbearer.token.endpoint.url=${source.rest.origin}/token`]
  match(await refused([...CLEAN.slice(0, 2), ...oauth]), /not allowed by .*allowed.urls/)
})

test('the content of a referenced file is in no response and no log', async () => {
  const lines = [...CLEAN, `ssl.truststore.location=\${file:${await files.write('secret', PASSWORD)}}`]
  match(await refused(lines), /ssl.truststore.location is not allowed by .*allowed.paths/)
  await files.write('secret', files.file(PASSWORD))
  match(await refused(lines), /ssl.truststore.location cannot be used \(no such file\)/)
  await withFile(lines, 1, 'preflight')
  await withFile([...lines, 'availability.check.ms=100'], 0, 'create', 'broken', '--no-validate')
  await eventually(async () =>
    match((await lockstep(0, 'link', 'describe', 'broken', '-o', 'json')).stdout, /withheld/),
  )
  doesNotMatch(node.output, /hunter2/)
})

for (const encoding of ['utf8', 'utf16le'] as const)
  test(`a node starts from a file in ${encoding} with a byte order mark`, async t => {
    const [kafka, rest] = await freePorts(2)
    const origin = `http://127.0.0.1:${rest}`
    const lines = [
      'node.id=47',
      `listeners=PLAINTEXT://127.0.0.1:${kafka}`,
      `rest.listeners=${origin}`,
      `log.dirs=${encoding}`,
    ]
    await writeFile(files.file('node.properties'), marked(lines, encoding))
    const server = await startProcess(process.execPath, [ENTRY, 'server', '--config', 'node.properties'], environment())
    t.after(() => server.kill())
    await eventually(() => ok(server.output().includes('the node is ready'), server.output()))
    match((await lockstep(0, 'node', 'list', '--url', origin)).stdout, /^\W*47\b/m)
  })

test('the problems of a node file have their lines', async () => {
  await files.write('node.properties', '# node\nnode.id=one\nlog.dirz=data\nlisteners=9092\n')
  const { stderr } = await lockstep(2, 'server', '--check', '--config', 'node.properties')
  for (const problem of [
    /node.properties:2: node.id must/,
    /node.properties:3: unknown property/,
    /node.properties:4: listeners/,
  ])
    match(stderr, problem)
})
