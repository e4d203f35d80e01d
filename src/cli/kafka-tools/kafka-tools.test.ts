/** Flags, topic selection and output of the two tools, against a REST server with a fake engine. */
import { deepEqual, equal, match, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { AdminClient } from '../../admin/admin-client.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import { FAKE_CLUSTER_ID, FakeEngine, fakeLink, fakeMirror } from '../../rest/fakes/fake-engine.ts'
import { fakeTerminal } from '../fakes/fake-terminal.ts'
import { whileServed } from '../fakes/served-engine.ts'
import { kafkaClusterLinks } from './kafka-cluster-links.ts'
import { kafkaMirrors } from './kafka-mirrors.ts'
import { type KafkaTool, runKafkaTool } from './kafka-tool.ts'

async function run<Flags>(tool: KafkaTool<Flags>, line: string, failure?: Error) {
  const engine = new FakeEngine()
  const stateTransitionErrors = [{ code: 'AUTHORIZATION_ERROR', message: 'denied\u001b[2J', sinceMs: 0 }] as const
  engine.failure = failure
  engine.links = [fakeLink('west', ZERO_UUID), fakeLink('north', ZERO_UUID)]
  engine.mirrors = [
    fakeMirror('orders'),
    fakeMirror('orders', { linkName: 'north', status: 'STOPPED' }),
    fakeMirror('clicks', { linkName: 'north', status: 'PENDING_STOPPED', stateTransitionErrors }),
  ]
  const terminal = fakeTerminal()
  const args = `--bootstrap-server unused:9092 ${line}`.split(' ')
  const code = await whileServed(engine, url => {
    const connect = async () => ({ admin: new AdminClient({ url }), clusterId: FAKE_CLUSTER_ID })
    return runKafkaTool(tool, args, { terminal, version: '1', connect })
  })
  return { code, ...terminal.written, calls: engine.calls.map(call => call.arguments) }
}

test('ambiguous or incomplete flags change nothing', async () => {
  for (const [line, message] of [
    ['--promote --failover --topics orders', /exactly one action/],
    ['--failover', /Specify --topics or --link/],
    ['--failover --link=', /exactly one name/],
    ['--failover --link west --link north', /exactly one name/],
    ['--failover --topics=', /at least one name/],
    ['--failover --topics orders --link west', /Cannot specify both --topics and --link\./],
    ['--failover --link west --mirror-topic orders', /Cannot specify --mirror-topic with --failover/],
    ['--create --mirror-topic a --link west --validate-only', /Cannot specify --validate-only/],
    ['--truncate-and-restore --link west', /requires --topics/],
    ['--failover --topics orders clicks', /too many arguments/],
  ] as const) {
    const { code, err, calls } = await run(kafkaMirrors, line)
    deepEqual([code, calls], [1, []], line)
    match(err, message)
  }
})

test('each topic goes to its current link, and a failure does not hold up other topics', async () => {
  const { code, err, calls } = await run(kafkaMirrors, '--failover --topics typo,orders,clicks', new Error('broken'))
  partialDeepStrictEqual(calls, [
    ['west', 'failover', { selection: { names: ['orders'] }, validateOnly: false }],
    ['north', 'failover', { selection: { names: ['clicks'] } }],
  ])
  equal(code, 1)
  match(err, /^Error: Mirror topic 'typo' was not found\.\norders: /)
})

test('--validate-only reaches the engine', async () => {
  for (const [flag, action] of [
    ['pause', 'pause'],
    ['reverse-and-start', 'reverse-and-start-mirror'],
  ]) {
    const { calls } = await run(kafkaMirrors, `--${flag} --topics orders --validate-only`)
    partialDeepStrictEqual(calls, [['west', action, { validateOnly: true }]])
  }
  const { calls } = await run(kafkaClusterLinks, '--delete --link west --force --validate-only')
  deepEqual(calls, [['west', { force: true, validateOnly: true }]])
})

test('listings are filtered, and control characters are escaped', async () => {
  const out = async (line: string): Promise<string> => (await run(kafkaMirrors, line)).out
  equal(await out('--list --link north --include-stopped'), 'clicks\norders\n')
  equal(await out('--describe --links west --pending-stopped-only'), 'No mirror topics found.\n')
  deepEqual((await out('--describe --pending-stopped-only')).match(/^Topic: \w+/gm), ['Topic: clicks'])
  equal(
    await out('--list-state-transition-errors --topics clicks'),
    'Topic: clicks\tErrorCode: AUTHORIZATION_ERROR\tErrorMessage: denied\\u001b[2J\n',
  )
  match((await run(kafkaClusterLinks, '--describe --link west')).out, /\n\tTask: AclSync\tState: NOT_CONFIGURED\n$/)
})

test('--create passes on lists, filters, names and the cluster ID that fits the link mode', async () => {
  const flags = '--config link.mode=SOURCE,a=[b,c],d=[::1]:1 --consumer-group-filters-json {} --exclude-validate-link'
  const link = await run(kafkaClusterLinks, `--create --link east --cluster-id -id ${flags}`)
  const configs = { 'link.mode': 'SOURCE', a: 'b,c', d: '[::1]:1', 'consumer.offset.group.filters': '{}' }
  partialDeepStrictEqual(link.calls, [
    [{ destinationClusterId: '-id', configs: new Map(Object.entries(configs)) }, { validateLink: false }],
  ])
  const mirror = await run(
    kafkaMirrors,
    '--create --link west --mirror-topic w.a --source-topic a --replication-factor 2 --config k=v',
  )
  deepEqual(mirror.calls, [
    ['west', { sourceTopicName: 'a', mirrorTopicName: 'w.a', replicationFactor: 2, configs: new Map([['k', 'v']]) }],
  ])
})
