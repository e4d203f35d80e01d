/** `lockstep drill` between two standalone nodes. The tests run in order, and the last one loses the source. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Partitioners } from 'kafkajs'
import { AdminClient } from '../../../src/admin/admin-client.ts'
import { NodeUnreachable } from '../../../src/admin/rest-failure.ts'
import type { DrillReport } from '../../../src/cli/commands/drill/drill-report.ts'
import { runDrill } from '../../../src/cli/commands/drill/run-drill.ts'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { RawClient } from '../../../src/kafka/network/fakes/raw-client.ts'
import { OffsetCommitApi } from '../../../src/kafka/protocol/messages/08-offset-commit.ts'
import { FindCoordinatorApi } from '../../../src/kafka/protocol/messages/10-find-coordinator.ts'
import { retryingKafkaJs } from '../../support/clients/kafkajs.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/free-port.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { Opened } from '../../support/opened.ts'
import { requestFrame, responseOf } from '../../support/raw-request.ts'
import { drill, summaryOf, unpassed } from '../../support/scenarios/drills.ts'

const opened = new Opened()
let west: LockstepNode
let east: LockstepNode
let folder: string

async function lockstep(line: string, node = east): Promise<string> {
  const { code, out, err } = await lockstepAt(node.rest.origin, line.split(' '))
  equal(code, 0, `${line}: ${out}${err}`)
  return out
}

/** KafkaJS would join the group for this, which takes several seconds. */
async function commitOffset(): Promise<void> {
  const client = await RawClient.connect(Number(west.bootstrap.split(':')[1]))
  const topics = [
    { name: 'shop.orders', partitions: [{ partitionIndex: 0, committedOffset: 20n, committedMetadata: '' }] },
  ]
  await eventually(async () => {
    await client.write(requestFrame(FindCoordinatorApi, { key: 'billing' }, { version: 2 }))
    await client.next()
    await client.write(requestFrame(OffsetCommitApi, { groupId: 'billing', memberId: '', topics }, { version: 8 }))
    equal(responseOf(OffsetCommitApi, await client.next(), 8).topics[0]?.partitions[0]?.errorCode, 0)
  })
  await client.close()
}

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'lockstep-drill-'))
  ;[west, east] = await opened.all<[LockstepNode, LockstepNode]>([LockstepNode.start(), LockstepNode.start()])
  for (const topic of ['shop.orders', 'shop.empty', 'local']) await lockstep(`topic create ${topic}`, west)
  await lockstep('topic create local')
  const producer = retryingKafkaJs(west.bootstrap).producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  for (let batch = 0; batch < 5; batch++)
    await producer.send({ topic: 'shop.orders', messages: Array(10).fill({ value: 'an order' }) })
  await producer.disconnect()
  await commitOffset()
  const configs =
    'consumer.offset.sync.ms=1000,recovery.point.objective.ms=60000,mirror.failover.source.timeout.ms=5000'
  await lockstep(`link create west --source-bootstrap-server ${west.bootstrap} --groups * --config ${configs}`)
})
after(async () => {
  await opened.close()
  await rm(folder, { recursive: true, force: true })
})

test('a drill over no mirror fails', async () => {
  deepEqual(unpassed(await drill(east, '--link west', 3)), ['mirrors FAILED'])
})

test('a healthy standby passes, changes no mirror, and leaves a dated report in both formats [drill: standalone]', async () => {
  await lockstep('link update west --topics shop.*')
  await eventually(async () => equal((await drill(east, '--link west')).result, 'PASSED'))
  const history = await lockstep('mirror history shop.orders --link west')
  const report = await drill(east, `--link west --sample 15 --report-dir ${folder}/new`)
  deepEqual(
    [report.mode, report.source_cluster_id, report.mirror_topics, report.cost?.known_lost_records],
    ['STANDALONE', west.clusterId, ['shop.empty', 'shop.orders'], 0],
  )
  match(summaryOf(report, 'records'), /^15 offsets /)
  match(report.not_tested.join(' '), /addresses, credentials and restart.*does not select these source topics: local\./)
  equal(await lockstep('mirror history shop.orders --link west'), history)
  const [json = '', markdown = ''] = (await readdir(`${folder}/new`)).sort()
  ok(json.startsWith(`drill-west-${report.start_time.slice(0, 10).replaceAll('-', '')}T`), json)
  deepEqual(JSON.parse(await readFile(`${folder}/new/${json}`, 'utf8')), report)
  match(await readFile(`${folder}/new/${markdown}`, 'utf8'), /^# Failover drill of link "west", 2.*\n\n\*\*PASSED\./)
})

test('a paused mirror fails the drill, and so does a selected topic whose name is taken', async () => {
  await lockstep('mirror pause shop.empty --link west')
  await lockstep('link update west --topics local')
  const { checks } = await drill(east, '--link west', 3)
  deepEqual(
    checks.slice(0, 2).map(({ status, findings }) => [status, findings[0]?.topics]),
    [
      ['FAILED', ['shop.empty']],
      ['FAILED', ['local']],
    ],
  )
  await lockstep('link update west --exclude-topics local')
  await lockstep('mirror resume shop.empty --link west')
})

const NAME = '__lockstep-drill-0123456789ab'

const everything = (): Promise<string[]> =>
  Promise.all(['topic list', 'consumer-group list', 'link list -o json'].map(line => lockstep(line))).then(lists =>
    lists.flatMap(list => list.match(/^\S+|"link_name".*/gm) ?? []),
  )

/** Runs a canary with a known name. `onStep` can interrupt it. */
async function canaryWith({
  admin = new AdminClient({ url: east.rest.origin }),
  onStep = (_step: string, _abort: () => void) => {},
} = {}): Promise<DrillReport> {
  const interrupt = new AbortController()
  const { report } = await runDrill({
    admin,
    link: 'west',
    sample: 10,
    timeoutMs: 60_000,
    accepted: new Set(),
    canary: { topic: 'shop.orders', name: NAME },
    signal: interrupt.signal,
    progress: step => onStep(step, () => interrupt.abort()),
  })
  return report
}

test('a canary fails a clone over with its group, and leaves nothing behind', async () => {
  await eventually(async () => equal((await drill(east, '--link west')).result, 'PASSED'))
  const before = await everything()
  const report = await drill(east, '--link west --canary shop.orders')
  deepEqual([report.result, report.canary?.topic], ['PASSED', 'shop.orders'])
  match(summaryOf(report, 'canary'), /^A clone of shop.orders failed over in .*, with 1 group$/)
  equal(summaryOf(report, 'clean_up'), 'Removed 1 topic, 1 link, 1 group')
  deepEqual(await everything(), before)
  deepEqual(unpassed(await drill(east, '--link west --canary local', 3)), ['canary UNKNOWN'])
})

test('a canary is removed after an interrupt, and after a creation whose response was lost', async t => {
  const before = await everything()
  // The clone has its recovery point before its group, so the last request before the failover waits for the group.
  const waiting = new AdminClient({ url: east.rest.origin })
  t.mock.method(waiting, 'listGroups', async (link: string) => {
    if ((await everything()).some(name => name.includes(NAME)))
      await eventually(async () => ok((await everything()).includes(`${NAME}.billing`)))
    return await new AdminClient(waiting.rest).listGroups(link)
  })
  const interrupted = await canaryWith({
    admin: waiting,
    onStep: (step, abort) => step.startsWith('Failing') && abort(),
  })
  deepEqual([unpassed(interrupted), interrupted.canary], [['canary UNKNOWN'], null])
  equal(summaryOf(interrupted, 'clean_up'), 'Removed 1 topic, 1 link, 1 group')
  const admin = new AdminClient({ url: east.rest.origin })
  t.mock.method(admin, 'createMirror', async (link: string, topic: string) => {
    await new AdminClient(admin.rest).createMirror(link, topic)
    throw new NodeUnreachable(east.rest.origin, 'socket hang up')
  })
  deepEqual(unpassed(await canaryWith({ admin })), ['canary UNKNOWN'])
  deepEqual(await everything(), before)
})

test('the leftovers of a killed canary are named, keep their name, and go only with --clean-up', async () => {
  await lockstep(`topic create ${NAME}-mine`)
  const before = await everything()
  const configs = `cluster.link.prefix=${NAME}.,consumer.group.prefix.enable=true,consumer.offset.sync.ms=1000`
  await lockstep(`link create ${NAME} --connection-from west --topics shop.orders --groups * --config ${configs}`)
  await eventually(async () => ok((await everything()).includes(`${NAME}.billing`)))
  const left = await everything()
  const refused = JSON.stringify((await canaryWith()).checks.slice(-2))
  match(refused, /UNKNOWN.*name is taken.*WARNING.*left these behind: topic \S+orders, link \S+, group \S+billing\./)
  deepEqual(await everything(), left)
  equal((await drill(east, '--link west --clean-up')).result, 'PASSED')
  deepEqual(await everything(), before)
})

test('a node that cannot be reached leaves a report whose result is unknown', async () => {
  const [closed] = await freePorts(1)
  const args = ['drill', '--link', 'west', '--report-dir', `${folder}/away`]
  equal((await lockstepAt(`http://127.0.0.1:${closed}`, args)).code, 4)
  const [json] = (await readdir(`${folder}/away`)).sort()
  equal(JSON.parse(await readFile(`${folder}/away/${json}`, 'utf8')).result, 'UNKNOWN')
})

test('without its source, a drill does not pass, although the health has not changed yet', async () => {
  await west.kill()
  const report = await drill(east, '--link west', 3)
  for (const check of ['topics', 'failover', 'records', 'comparison'])
    ok(unpassed(report).includes(`${check} UNKNOWN`), JSON.stringify(report.checks))
  equal(report.cost?.known_lost_records, null)
})
