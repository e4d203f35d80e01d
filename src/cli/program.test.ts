/** The command line tried end to end against a REST server with a fake engine: outputs, prompts and exit codes. */

import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { test } from 'node:test'
import { OperationalError } from '../core/errors.ts'
import { ZERO_UUID } from '../core/uuid.ts'
import { coded } from '../core/vocabulary/warnings.ts'
import { FakeEngine, fakeLink, fakeMirror } from '../rest/fakes/fake-engine.ts'
import { lockstep, lockstepAt } from './fakes/run-command.ts'

const refusal = (message: string, hint?: string) =>
  new OperationalError(
    'X',
    { status: 400, restCode: 40002, kafka: 'INVALID_REQUEST', retriable: false, message: () => '' },
    { message, hint },
  )

test('link create sends its flags and prints the configs without secrets', async () => {
  const engine = new FakeEngine()
  const args = ['link', 'create', 'west', '--source-bootstrap-server', 'a:1,b:2', '--source-cluster', 'src']
  const result = await lockstep(engine, [...args, '--config', 'sasl.jaas.config=secret,acl.sync.ms=5100'])
  strictEqual(result.code, 0, result.err)
  strictEqual(
    result.out,
    'Created cluster link "west" with ' +
      'configs:\n"acl.sync.ms"="5100"\n"bootstrap.servers"="a:1,b:2"\n"link.mode"="DESTINATION"\n',
  )
  const [request] = (engine.calls[0]?.arguments ?? []) as [{ sourceClusterId: string; configs: Map<string, string> }]
  strictEqual(request.sourceClusterId, 'src')
  strictEqual(request.configs.get('sasl.jaas.config'), 'secret')
})

test('link configuration update sends properties and resets, and says what was cleared', async () => {
  const engine = new FakeEngine()
  const args = ['--config', 'acl.sync.enable=false,acl.sync.ms=7000', '--reset', 'acl.filters']
  const result = await lockstep(engine, ['link', 'configuration', 'update', 'west', ...args])
  deepStrictEqual([result.code, result.err], [0, ''])
  match(result.out, /Updated cluster link "west"\.\nCleared "acl\.filters"/)
  deepStrictEqual(engine.calls[0]?.arguments[1], [
    { name: 'acl.sync.enable', operation: 'SET', value: 'false' },
    { name: 'acl.sync.ms', operation: 'SET', value: '7000' },
    { name: 'acl.filters', operation: 'DELETE', value: null },
  ])
  const dry = await lockstep(engine, ['link', 'update', 'west', '--config', 'link.prefix=p.', '--dry-run'])
  match(dry.out, /^\[DRY RUN\] Would update/)
  deepStrictEqual(engine.calls[1]?.arguments[2], { validateOnly: true })
  strictEqual((await lockstep(engine, ['link', 'configuration', 'update', 'west'])).code, 2)
})

test('link configuration list shows every property and the own cluster', async () => {
  const engine = new FakeEngine()
  engine.links = [fakeLink('west', ZERO_UUID)]
  const result = await lockstep(engine, ['link', 'configuration', 'list', 'west', '-o', 'json'])
  const rows: { config_name: string; config_value: string | null; synonyms: string[] }[] = JSON.parse(result.out)
  deepStrictEqual(
    rows.map(row => row.config_name),
    ['bootstrap.servers', 'dest.cluster.id', 'sasl.jaas.config'],
  )
  strictEqual(rows[2]?.config_value, null)
  deepStrictEqual(rows[0]?.synonyms, [])
  match((await lockstep(engine, ['link', 'configuration', 'list', 'west'])).out, /Config Name +Config Value +Read-Only/)
})

test('a dry run says so and validates only', async () => {
  const engine = new FakeEngine()
  const result = await lockstep(engine, ['link', 'create', 'w', '--dry-run', '--no-validate'])
  match(result.out, /^\[DRY RUN\] Created/)
  deepStrictEqual(engine.calls[0]?.arguments[1], { validateOnly: true, validateLink: false })
})

test('link list prints a table for people, and the same facts as JSON and YAML', async () => {
  const engine = new FakeEngine()
  engine.links = [fakeLink('west', ZERO_UUID)]
  const human = await lockstep(engine, ['link', 'list'])
  const [head, row] = human.out.split('\n')
  match(head ?? '', /^Name +ID +Source Cluster +Destination Cluster +Remote Cluster +State +Error +Error Message$/)
  match(row ?? '', /^west +AAAAAAAAAAAAAAAAAAAAAA +source-cluster +ACTIVE$/)
  const expected = {
    link_name: 'west',
    link_id: ZERO_UUID,
    source_cluster: 'source-cluster',
    state: 'ACTIVE',
    error: 'NO_ERROR',
    health: 'HEALTHY',
    health_reasons: [],
  }
  deepStrictEqual(JSON.parse((await lockstep(engine, ['link', 'list', '-o', 'json'])).out), [expected])
  match((await lockstep(engine, ['-o', 'yaml', 'link', 'list'])).out, /^- link_name: west\n {2}link_id: AAAA/)
  const topics = JSON.parse((await lockstep(engine, ['link', 'list', '--include-topics', '-o', 'json'])).out)
  strictEqual(topics[0].topic_name, 'orders')
})

test('empty lists are a sentence for people and [] for machines', async () => {
  strictEqual((await lockstep(new FakeEngine(), ['mirror', 'list'])).out, 'No mirror topics.\n')
  strictEqual((await lockstep(new FakeEngine(), ['mirror', 'list', '-o', 'json'])).out, '[]\n')
})

test('link describe shows the counts of partition states', async () => {
  const engine = new FakeEngine()
  engine.links = [fakeLink('west', ZERO_UUID)]
  const result = await lockstep(engine, ['link', 'describe', 'west'])
  match(result.out, /Mirror Partition States Count +ACTIVE: 2\n/)
})

test('mirror list and describe show lags per topic and per partition', async () => {
  const engine = new FakeEngine()
  engine.mirrors = [fakeMirror('orders', { reason: 'because' })]
  const list = JSON.parse((await lockstep(engine, ['mirror', 'list', '-o', 'json'])).out)
  strictEqual(list[0].max_per_partition_mirror_lag, 5)
  const human = await lockstep(engine, ['mirror', 'describe', 'orders', '--link', 'west'])
  match(human.out, /west +orders +orders +ACTIVE +NO_ERROR +2023-11-14 22:13:20 +0 +5 +100 +12 ms\n/)
  match(human.out, /Reason: because\n\nAllowed actions: pause, promote, failover, delete\n/)
})

test('an ACTIVE mirror that cannot fetch is never shown as healthy', async () => {
  const engine = new FakeEngine()
  const message = 'topic \x1b[2J is missing'
  const cause = { code: 'PARTITION_BLOCKED', level: 'UNHEALTHY', message } as const
  const health = { level: cause.level, reasons: [{ ...cause, partitions: [1] }] }
  engine.mirrors = [fakeMirror('orders', { reason: message, health }), fakeMirror('payments')]
  const reasons = [{ ...cause, summary: 'blocked', mirrorCount: 3, mirrors: [{ topic: 'orders', message }] }]
  engine.links = [{ ...fakeLink('west', ZERO_UUID), health: { level: cause.level, reasons, mirrorCounts: [] } }]
  const warning = 'Warning: Mirror topic "orders" of link "west" is unhealthy: topic \\u001b[2J is missing\n'
  const more = 'Warning: PARTITION_BLOCKED affects 2 more mirror topics. Run: lockstep mirror list --link west\n'
  const run = (command: string) => lockstep(engine, command.split(' '))
  strictEqual((await run('mirror list')).err, warning)
  for (const command of ['link list', 'link describe west']) strictEqual((await run(command)).err, warning + more)
  strictEqual((await run('link list -o json')).err, '')
  match((await run('top --once')).out, /orders +2 +UNHEALTHY .*\npayments +2 +ACTIVE /)
  match((await run('top --once --partitions')).out, /orders +0 +ACTIVE .*orders +1 +UNHEALTHY /s)
  match(
    (await run('mirror describe orders --link west')).out,
    /Health +UNHEALTHY\nPARTITION_BLOCKED +partition 1: topic/,
  )
  strictEqual(JSON.parse((await run('mirror list -o json')).out)[0].health_reasons[0].code, 'PARTITION_BLOCKED')
})

test('mirror create names the topic and passes overrides', async () => {
  const engine = new FakeEngine()
  const args = [
    'mirror',
    'create',
    'orders',
    '--link',
    'west',
    '--replication-factor',
    '1',
    '--config',
    'min.insync.replicas=1',
  ]
  const result = await lockstep(engine, args)
  deepStrictEqual([result.code, result.out], [0, 'Created mirror topic "orders".\n'])
  const [link, request] = (engine.calls[0]?.arguments ?? []) as [string, { replicationFactor: number }]
  deepStrictEqual([link, request.replicationFactor], ['west', 1])
})

test('topic create passes partitions and configs', async () => {
  const engine = new FakeEngine()
  const args = ['topic', 'create', 'numbers', '--partitions', '2', '--config', 'cleanup.policy=compact']
  const result = await lockstep(engine, args)
  deepStrictEqual([result.code, result.out], [0, 'Created topic "numbers".\n'], result.err)
  strictEqual((await lockstep(engine, ['topic', 'create', 'numbers', '--partitions', 'two'])).code, 2)
})

test('failover asks on a terminal, naming what will be missing, and does nothing after "n"', async () => {
  const engine = new FakeEngine()
  const { lags } = fakeMirror('orders')
  const partitions = [{ partition: 0, endOffset: 100, stopOffset: 100, lastKnownLag: 5, waitingFor: null }]
  const row = { mirrorTopicName: 'orders', errorCode: null, errorMessage: null, lags, partitions }
  engine.rows = [{ ...row, openTransactions: 2 }]
  const result = await lockstep(engine, ['mirror', 'failover', 'orders', '--link', 'west'], 'n')
  match(result.asked[0] ?? '', /5 records of the source will be missing here\. 2 open transactions will be aborted/)
  strictEqual(result.code, 1)
  match(result.err, /nothing was changed/)
  deepStrictEqual(
    engine.calls.map(call => (call.arguments[2] as { validateOnly: boolean }).validateOnly),
    [true],
  )
})

test('failover with --force does not ask; refused topics give -1 rows and exit code 3', async () => {
  const engine = new FakeEngine()
  const done = fakeMirror('orders')
  engine.rows = [
    {
      mirrorTopicName: 'orders',
      errorCode: null,
      errorMessage: null,
      lags: done.lags,
      partitions: [{ partition: 0, endOffset: 100, stopOffset: 100, lastKnownLag: 5, waitingFor: null }],
      openTransactions: 2,
    },
    {
      mirrorTopicName: 'gone',
      errorCode: 404,
      errorMessage: 'no such mirror',
      lags: [],
      partitions: [],
      openTransactions: 0,
    },
  ]
  const result = await lockstep(engine, ['mirror', 'failover', 'orders', 'gone', '--link', 'west', '--force'], 'n')
  strictEqual(result.code, 3)
  deepStrictEqual(result.asked, [])
  match(result.out, /orders +0 +5 +100 +100\n/)
  match(result.out, /gone +-1 +-1 +-1 +no such mirror +404 +-1\n/)
  match(result.out, /Open transactions aborted: 2\n/)
})

test('failover --wait follows the topics until they are STOPPED', async () => {
  const engine = new FakeEngine()
  engine.mirrors = [fakeMirror('orders', { status: 'STOPPED' })]
  engine.rows = [
    { mirrorTopicName: 'orders', errorCode: null, errorMessage: null, lags: [], partitions: [], openTransactions: 0 },
  ]
  const result = await lockstep(engine, ['mirror', 'failover', 'orders', '--link', 'west', '--wait=5'])
  strictEqual(result.code, 0)
  match(result.err, /^orders: STOPPED\nStop the clients .*\n$/)
})

test('failover --wait prints the warnings of a failover that has needed a retry', async t => {
  const engine = new FakeEngine()
  const row = {
    mirrorTopicName: 'orders',
    errorCode: null,
    errorMessage: null,
    lags: [],
    partitions: [],
    openTransactions: 0,
  }
  engine.mirrors = [fakeMirror('orders', { status: 'STOPPED' })]
  engine.rows = [{ ...row, errorCode: 50003, errorName: 'MIRROR_BUSY', errorMessage: 'not finished' }]
  const finished = { ...row, warnings: coded('GROUPS_NEED_RESET', 'Reset billing to 100.') }
  const reports = [
    { timeMs: null, rows: [] },
    { timeMs: 1, rows: [finished] },
  ]
  t.mock.method(engine, 'describeFailover', () => reports.shift())
  const { code, out, err } = await lockstep(engine, ['mirror', 'failover', 'orders', '--link', 'west', '--wait=5'])
  strictEqual(code, 0)
  match(out + err, /Reset billing to 100/)
  doesNotMatch(out + err, /not finished/)
})

test('an error of the node goes to stderr with its hint and exit code 1', async () => {
  const engine = new FakeEngine()
  engine.failure = refusal('link "west" already exists', 'choose another name')
  const result = await lockstep(engine, ['link', 'create', 'west'])
  deepStrictEqual(
    [result.code, result.out, result.err],
    [1, '', 'Error: link "west" already exists\nHint: choose another name\n'],
  )
})

test('wrong usage exits with 2 and says how to get help', async () => {
  const unknown = await lockstep(new FakeEngine(), ['link', 'creat'])
  strictEqual(unknown.code, 2)
  ok(unknown.err.includes('create'), unknown.err)
  strictEqual((await lockstep(new FakeEngine(), ['mirror', 'describe', 'x'])).code, 2)
  strictEqual((await lockstep(new FakeEngine(), ['link', 'list', '-o', 'xml'])).code, 2)
  strictEqual((await lockstep(new FakeEngine(), ['link', 'create', 'w', '--config', 'nofile'])).code, 2)
})

test('a node that does not answer exits with 4 and names the URL', async () => {
  const result = await lockstepAt('http://127.0.0.1:1', ['link', 'list'])
  strictEqual(result.code, 4)
  match(result.err, /cannot reach a Lockstep node at http:\/\/127\.0\.0\.1:1: /)
})

test('deleting several links reports each and exits with 3 when one fails', async () => {
  const engine = new FakeEngine()
  engine.failure = refusal('link "a" has mirrors')
  const result = await lockstep(engine, ['link', 'delete', 'a', 'b'])
  strictEqual(result.code, 3)
  match(result.err, /link "a" has mirrors/)
  match(result.out, /Deleted cluster link "b"\./)
})

test('deleting a link with stranded records says so before it asks', async () => {
  const engine = new FakeEngine()
  engine.links = [fakeLink('west', ZERO_UUID)]
  const warnings = ['Records of clicks are stranded at the source.']
  engine.deleteLink = async (_name, { force }) => ({
    failedOver: force ? ['orders'] : [],
    warnings: coded('LINK_STATE_DELETED', ...warnings),
  })
  for (const flags of [[], ['--fail-over-mirrors']]) {
    const { asked } = await lockstep(engine, ['link', 'delete', 'west', ...flags], 'n')
    match(asked.join(), /Records of clicks are stranded at the source\. Are you sure/)
  }
})

test('mirrors show their direct and forwarded traffic, and an unknown or rare one is not 0', async () => {
  const engine = new FakeEngine()
  engine.links = [fakeLink('west', ZERO_UUID)]
  const known = { directRecordsPerSecond: 0.0167, forwardedRecordsPerSecond: 1200, directQuietMs: 42_000 }
  const unknown = { directRecordsPerSecond: null, forwardedRecordsPerSecond: null, directQuietMs: null }
  engine.mirrors = [
    { ...fakeMirror('orders'), traffic: known },
    { ...fakeMirror('clicks'), traffic: unknown },
  ]
  const print = async (text: string) => (await lockstep(engine, `${text} --link west`.split(' '))).out
  match(await print('mirror list'), /orders .* 0\.0167\/s\W+1,200\/s.*\n.*clicks .* unknown\W+unknown/)
  match(await print('mirror describe orders'), /source: 0\.0167\/s\. Forwarded: 1,200\/s.*at\sleast\s42\ss/s)
  const rows = JSON.parse(await print('mirror list -o json')) as { direct_records_per_second: unknown }[]
  deepStrictEqual(
    rows.map(row => row.direct_records_per_second),
    [0.0167, null],
  )
})

test('--version and --help exit with 0', async () => {
  deepStrictEqual((await lockstep(new FakeEngine(), ['--version'])).out, '1.2.3\n')
  strictEqual((await lockstep(new FakeEngine(), ['mirror', '--help'])).code, 0)
})

test('apply and group move fail at once if the node is unreachable', async () => {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  let connections = 0
  server.on('connection', socket => {
    connections++
    socket.resetAndDestroy()
  })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  try {
    for (const command of ['apply -f src/cli/fakes/links.yaml', 'group move billing --link west'])
      match((await lockstepAt(url, command.split(' '))).err, /cannot reach a Lockstep node/)
  } finally {
    server.close()
  }
  strictEqual(connections, 2)
})

test('apply waits for a node that is still starting', async () => {
  const engine = new FakeEngine()
  let refusals = 2
  Object.defineProperty(engine, 'ready', { get: () => refusals-- <= 0 })
  const { code, out, err } = await lockstep(engine, ['apply', '-f', 'src/cli/fakes/links.yaml', '--dry-run'])
  const settled = await lockstep(engine, ['apply', '-f', 'src/cli/fakes/links.yaml', '--dry-run'])
  deepStrictEqual([code, out, err], [settled.code, settled.out, settled.err])
  match(out + err, /west/)
})

test('--link may be left out if there is one link beside the canary of a drill', async () => {
  const engine = new FakeEngine()
  strictEqual((await lockstep(engine, ['group', 'list'])).code, 2)
  engine.links = [fakeLink('west', ZERO_UUID), fakeLink('__lockstep-drill-1', ZERO_UUID)]
  await lockstep(engine, ['mirror', 'pause', 'orders'])
  strictEqual(engine.calls[0]?.arguments[0], 'west')
  strictEqual((await lockstep(engine, ['cutover'])).code, 2)
  engine.links.push(fakeLink('north', ZERO_UUID))
  for (const args of [['group', 'list'], ['failover', '--force'], ['drill']]) {
    const { code, err } = await lockstep(engine, args)
    deepStrictEqual([code, err], [2, 'Error: choose a link with --link: west, north\n'])
  }
})

test('--help fits a screen, and a near miss gets a suggestion', async () => {
  const engine = new FakeEngine()
  ok((await lockstep(engine, ['--help'], undefined, 80)).out.split('\n').length <= 24)
  match((await lockstep(engine, ['help', 'all'])).out, /consumer-group/)
  match((await lockstep(engine, ['promote'])).err, /Did you mean "lockstep mirror promote"\?/)
  match((await lockstep(engine, ['-o', 'json', 'promote'])).err, /Did you mean "lockstep mirror promote"\?/)
  match((await lockstep(engine, ['fail-over'])).err, /Did you mean "lockstep failover"\?/)
})
