/** The files that `lockstep import mirror-maker` reads and writes. What the settings mean is tested in mirror-maker/. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse } from 'yaml'
import { lockstepAt, type Result } from '../fakes/run-command.ts'

async function imported(content: string | Buffer, ...flags: string[]): Promise<Result> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'lockstep-import-'))
  const file = join(folder.path, 'f')
  await writeFile(file, content)
  return await lockstepAt('http://127.0.0.1:1', ['import', 'mirror-maker', file, ...flags], { columns: 400 })
}

const DEDICATED = 'clusters=A,B\nA.bootstrap.servers=a:1\nA->B.enabled=true\n'

test('the links file has the same values in YAML 1.1 and 1.2, and only characters that every reader accepts', async () => {
  const odd = String.raw`x\u0085y,x\u2028y,x\u007fy,x\u0000y,x\ufffey,x\ufeffy,x\ny,x\n?`
  const file = `${DEDICATED}groups=on,no,1e3,0123,12:30,=,<<,~,a:b,colou?r,${odd}\nB.${odd}=1`
  const [{ out }, json] = [await imported(file), await imported(file, '-o', 'json')]
  for (const version of ['1.1', '1.2'] as const) deepEqual(parse(out, { version }), JSON.parse(json.out))
  doesNotMatch(out, /[^\n -~]/)
  // PyYAML ends an unquoted value inside braces at a question mark.
  match(out, /\{name: 'colou\?r', /)
})

const configsOf = ({ out }: Result): unknown[] =>
  JSON.parse(out).links.map((link: { configs: unknown }) => link.configs)

async function assertSameLinks(content: string | Buffer, plain: string): Promise<void> {
  const [actual, expected] = [await imported(content, '-o', 'json'), await imported(plain, '-o', 'json')]
  equal(actual.code, 0, actual.err)
  deepEqual(configsOf(actual), configsOf(expected))
}

const PLAIN = `${DEDICATED}topics=a,b\ngroups=café\nrefresh.topics.interval.seconds=8\nreplication.factor=2\n`

for (const [form, content] of Object.entries({
  'ISO 8859-1': Buffer.from(PLAIN, 'latin1'),
  'UTF-16 with CR line ends': Buffer.from(`\ufeff${PLAIN.replaceAll('\n', '\r')}`, 'utf16le'),
  'escapes and continued lines': PLAIN.replace('é', '\\u00e9').replace('a,b', 'a,\\\n  b'),
  'colons and blanks as separators': PLAIN.replace('=', ' ').replaceAll('=', ' : '),
  'a section heading': `[mm2]\n${PLAIN}`,
  'a key that Kubernetes also has': `kind: test\n${PLAIN}`,
  'a line of dashes': PLAIN.replace('groups', '----- groups -----\ngroups'),
  'no-break spaces in free text': `! a\u00a0b\n${PLAIN}B.ssl.key.password=a\u00a0b`,
  'signs and leading zeros': PLAIN.replace('=8', '=+8').replace('factor=2', 'factor=02'),
}))
  test(`a properties file may have ${form}`, () => assertSameLinks(content, PLAIN))

const CLASS = 'org.apache.kafka.connect.mirror.MirrorSourceConnector'
const config = (more: object = {}): object => ({
  'connector.class': CLASS,
  'source.cluster.bootstrap.servers': 'a:1',
  ...more,
})
const resource = (...lines: string[]): string =>
  `apiVersion: kafka.strimzi.io/v1\nkind: KafkaConnector\nspec:\n  class: ${CLASS}\n  config:\n` +
  ['source.cluster.bootstrap.servers: a:1', ...lines].map(line => `    ${line}\n`).join('')

for (const [form, content, meaning] of [
  [
    'booleans of YAML 1.1',
    resource('topics: "no"', 'heartbeats.replication.enabled: off', 'refresh.topics.enabled: Yes'),
    { topics: 'no', 'heartbeats.replication.enabled': 'false' },
  ],
  [
    'integers of YAML 1.1',
    resource('replication.factor: 0x3', 'refresh.topics.interval.seconds: 010'),
    { 'replication.factor': '3', 'refresh.topics.interval.seconds': '8' },
  ],
  ['tags', resource('topics: !!str on', 'replication.factor: !!int "3"'), { topics: 'on', 'replication.factor': 3 }],
  ['a repeated key', JSON.stringify(config({ topics: 'a' })).replace('}', ',"topics":"b"}'), { topics: 'b' }],
  ['a merge after a key', resource('topics: a', '<<: [{topics: b}, {topics: c}]'), { topics: 'b' }],
  ['several documents', `---\napiVersion: v1\nkind: Secret\n---\n${resource('topics: a')}---\n`, { topics: 'a' }],
  [
    'a List',
    `apiVersion: v1\nkind: List\nitems:\n- ${resource('topics: a').replaceAll('\n', '\n  ')}`,
    { topics: 'a' },
  ],
  [
    'a request in YAML',
    `name: x\n${resource(`connector.class: ${CLASS}`, 'topics: "a"').replace(/^.*?(?=config:)/s, '')}`,
    { topics: 'a' },
  ],
] as const)
  test(`a connector's file may have ${form}`, () => assertSameLinks(content, JSON.stringify(config(meaning))))

test('successive JSON values are read like an array', async () => {
  const connectors = [config({ topics: 'a{2}[bc]' }), config({ 'source.cluster.alias': 'west' })]
  for (const separator of ['', '\n'])
    await assertSameLinks(
      connectors.map(one => JSON.stringify(one, null, 2)).join(separator),
      JSON.stringify(connectors),
    )
})

test('a connector that is not running is reported in every shape', async () => {
  const expanded = (state: string): string =>
    JSON.stringify({ x: { status: { connector: { state } }, info: { config: config() } } })
  const created = JSON.stringify({ config: config(), initial_state: 'STOPPED' })
  for (const file of [expanded('PAUSED'), created, `${resource()}  state: stopped`, `${resource()}  pause: yes`])
    match((await imported(file)).err, /This connector is not running/, file)
  doesNotMatch((await imported(expanded('RUNNING'))).err, /not running/)
})

test('a file that cannot be imported is refused with the cause', async () => {
  for (const [file, cause] of [
    [`// source\n${JSON.stringify(config(), null, 2)}`, /f:1: JSON has no comments/],
    ['["source","checkpoint"]', /save GET \/connectors\?expand=info/],
    [`${DEDICATED}topics=a,\u00a0b`, /f:4: replace the no-break space/],
    [resource('topics: "a'), /Missing closing quote/],
  ] as const) {
    const { code, err } = await imported(file)
    equal(code, 2)
    match(err, cause)
  }
})
