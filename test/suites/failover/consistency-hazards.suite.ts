/**
 * Consistency sets on real Kafka, one hazard at a time: restarts, a standby, lost nodes, an unclean election, retention
 * and the other operations. Each test has its own application and link. Any test can be left out, but their order
 * matters: the last ones lose nodes for good, and kill the source.
 */
import { deepStrictEqual, doesNotMatch, match, notStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { globSync } from 'node:fs'
import { readFile, truncate } from 'node:fs/promises'
import { after, before, test } from 'node:test'
import { promisify } from 'node:util'
import { isControl } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../src/kafka/protocol/batches/batch-iteration.ts'
import { recordsOf } from '../../../src/kafka/protocol/batches/records-of.ts'
import type { LinkData } from '../../../src/rest/schemas/links.ts'
import { setOutcomes } from '../../../src/rest/text/consistency-text.ts'
import { runTool } from '../../support/child-process.ts'
import {
  type BankOptions,
  endOnDisk,
  type MirrorSite,
  SteppedBank,
  valuesIn,
} from '../../support/consistency/stepped-bank.ts'
import { eventually } from '../../support/eventually.ts'
import { JavaDriver } from '../../support/java/driver.ts'
import { KafkaCluster } from '../../support/kafka/cluster.ts'
import { startJoinedNode } from '../../support/kafka/joined-node.ts'
import { LockstepNode } from '../../support/lockstep-process.ts'
import { settleJournal } from '../../support/node-journal.ts'
import { Opened } from '../../support/opened.ts'
import { skipWithout } from '../../support/requirements.ts'
import { kafkaSide } from '../../support/scenarios/both-modes.ts'
import { partitionsAt } from '../../support/scenarios/broker-view.ts'
import { lockstep } from '../../support/scenarios/command-line.ts'
import { eagerCleaner } from '../../support/scenarios/compacted-topic.ts'
import { endsOf } from '../../support/scenarios/joined-copies.ts'
import { TopicSide } from '../../support/scenarios/topic-side.ts'
import { verifyMirrors } from '../../support/scenarios/verification.ts'
import { writeSecretKey } from '../../support/security/secret-key-file.ts'

const skip = skipWithout('java')
const opened = new Opened()
const version = '4.3.1'
const LOCAL_BYTES = 4 << 20
const POLL = { intervalMs: 200 }
const modes = ['standalone', 'joined'] as const
const sourceProperties = {
  ...eagerCleaner,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.replication.factor': '1',
}

/** Its broker 2 is stopped, except in the test of an unclean election. */
let origin: KafkaCluster
let source: TopicSide
let cluster: KafkaCluster
let standalone: MirrorSite
let joinedSide: TopicSide
let keyFile: string
/** The joined nodes that run, by id. */
const nodes = new Map<number, LockstepNode>()

async function join(nodeId: number): Promise<void> {
  const properties = { 'lockstep.secret.key.file': keyFile, 'lockstep.log.local.max.bytes': String(LOCAL_BYTES) }
  nodes.set(nodeId, await opened.add(startJoinedNode(cluster, { nodeId, properties })))
}

before(async () => {
  if (skip) return
  keyFile = await writeSecretKey(opened)
  const [from, to, node, driver] = await opened.all<[KafkaCluster, KafkaCluster, LockstepNode, JavaDriver]>([
    KafkaCluster.start({ version, brokers: { combined: 1, more: 1 }, properties: sourceProperties }),
    KafkaCluster.start({ version, properties: eagerCleaner }),
    LockstepNode.start({ properties: { 'offsets.topic.num.partitions': '4', 'log.cleaner.backoff.ms': '100' } }),
    JavaDriver.start({ version }),
  ])
  origin = from
  cluster = to
  source = new TopicSide(driver, { bootstrap: from.node(1).address, dataDirectory: from.node(1).dataDirectory })
  standalone = { node, side: new TopicSide(driver, node) }
  joinedSide = kafkaSide(driver, cluster)
  await Promise.all([origin.node(2).stop(), join(1001).then(() => join(1002))])
})
after(() => opened.close())

function siteOf(mode: (typeof modes)[number]): MirrorSite {
  const [node] = nodes.values()
  ok(node)
  return mode === 'joined' ? { node, side: joinedSide } : standalone
}

const open = (name: string, mode: (typeof modes)[number], options?: BankOptions): Promise<SteppedBank> =>
  SteppedBank.open(`${mode}-${name}`, source, siteOf(mode), options)

/** Waits until a node leads the partition, and all nodes and the Kafka broker are in sync. Resolves to the leader. */
const inSync = (topic: string): Promise<number> =>
  eventually(async () => {
    const [placed] = await partitionsAt(cluster.bootstrap, topic)
    ok(placed && nodes.has(placed.leader), JSON.stringify(placed))
    deepStrictEqual(new Set(placed.isr), new Set([1, ...nodes.keys()]))
    return placed.leader
  }, POLL)

const logStartOf = async (side: TopicSide, topic: string): Promise<number | undefined> =>
  (await side.describe(topic)).partitions[0]?.logStart

async function loseRecords(side: TopicSide, topic: string): Promise<void> {
  await settleJournal(side.dataDirectory)
  for (const file of await side.files(topic, 0, ['.log'])) await truncate(file, 0)
}

async function healthOf(bank: SteppedBank): Promise<string> {
  const { health_reasons: reasons } = await bank.link.describe(bank.debits)
  return JSON.stringify(reasons)
}

async function kafkaTool(tool: string, ...args: readonly string[]): Promise<void> {
  const request = { tool: `org.apache.kafka.tools.${tool}`, args: ['--bootstrap-server', source.bootstrap, ...args] }
  const { status, out, err } = await source.driver.call<{ status: number; out: string; err: string }>(
    'run-tool',
    request,
  )
  strictEqual(status, 0, out + err)
}

const reassign = (topic: string, brokers: readonly number[]): Promise<unknown> =>
  source.call('admin-cluster', { op: 'reassign', partitions: { [`${topic}-0`]: brokers } })

/** A recovery point would also keep the records that the source has deleted. */
const withoutRecoveryPoints: BankOptions = { link: { 'consumer.offset.rewind.max.ms': '0' } }
const withLateMarker: BankOptions = { topics: { late: {} } }

/** The source cannot write a marker below `min.insync.replicas`, so the transaction stays open there in every cut. */
async function commitWithoutMarker(bank: SteppedBank): Promise<void> {
  const topic = `${bank.name}-late`
  await reassign(topic, [1, 2])
  await bank.catchUp()
  await bank.transfer(1, async producer => {
    await producer.send(topic, 0, ['committed'])
    await source.alterConfigs(topic, { 'min.insync.replicas': '2' })
    await eventually(async () => strictEqual((await source.describe(topic)).configs['min.insync.replicas'], '2'))
  })
  await source.produce(bank.inputs, { records: [{ value: 'open' }], transaction: { id: topic, end: 'open' } })
  await bank.catchUp()
  deepStrictEqual(await endsOf(source, topic), [1], 'the source has written the marker')
  deepStrictEqual(await valuesIn(bank.site.side, topic, 'read_committed'), [])
}

async function assertMarkersWritten({ name, inputs, site }: SteppedBank): Promise<void> {
  // The source's coordinator would retry its marker for the rest of the suite.
  await source.alterConfigs(`${name}-late`, { 'min.insync.replicas': '1' })
  await eventually(async () => {
    deepStrictEqual(await valuesIn(site.side, `${name}-late`, 'read_committed'), ['committed'])
    strictEqual((await site.side.describe(inputs)).partitions[0]?.lastStable, 22)
  }, POLL)
  strictEqual((await valuesIn(site.side, inputs, 'read_committed'))?.at(-1), '19')
}

test('joined: hidden records reach no consumer and no follower, and a standby takes the cut over', {
  skip,
}, async () => {
  const bank = await open('standby', 'joined')
  const { debits } = bank
  await inSync(debits)
  await bank.hide(3)
  const assertHidden = async (): Promise<number> => {
    const leader = await inSync(debits)
    await bank.awaitDebits()
    await bank.assertBooks(2)
    strictEqual(await endOnDisk(cluster.node(1), debits), 4)
    for (const [id, node] of nodes) strictEqual(await endOnDisk(node, debits), id === leader ? 10 : 4, `node ${id}`)
    return leader
  }
  const leader = await assertHidden()
  await eventually(async () => strictEqual((await bank.link.describe(debits)).max_lag, 6))
  strictEqual((await verifyMirrors(bank.site.node, bank.name, [debits])).outcome, 'EQUAL')

  const lost = nodes.get(leader)
  await lost?.kill()
  nodes.delete(leader)
  bank.site = siteOf('joined')
  await assertHidden()
  await bank.reports('CONSISTENT')
  await bank.link.must('resume', [bank.credits])
  await bank.hide(2)
  // The former leader must join the ISR, and take its partitions back, while records are hidden.
  await lost?.start()
  if (lost) nodes.set(leader, lost)
  await eventually(async () => {
    const placement = (await bank.site.node.rest.call('GET', '/placement')) as { misplaced_partitions: unknown[] }
    deepStrictEqual([await inSync(debits), placement.misplaced_partitions], [leader, []])
  }, POLL)
  await bank.reports('CONSISTENT')
  await bank.awaitDebits()
  await bank.failOverAt(5)
})

test('joined: a former leader exports its hidden records, and keeps them until the mirror has them again', {
  skip,
}, async () => {
  const bank = await open('deposed', 'joined')
  const exported = () =>
    [...nodes.values()].flatMap(({ dataDirectory }) => globSync(`${dataDirectory}-exports/${bank.debits}-*/0/*.log`))
  const restartLeader = async (): Promise<void> => {
    const id = await inSync(bank.debits)
    await bank.hide(3)
    // No other leader can fetch the records again.
    await bank.link.must('pause', [bank.debits])
    await nodes.get(id)?.stop()
    await nodes.get(id)?.start()
    await eventually(async () => {
      const placement = (await bank.site.node.rest.call('GET', '/placement')) as { misplaced_partitions: unknown[] }
      deepStrictEqual([await inSync(bank.debits), placement.misplaced_partitions, exported().length], [id, [], 1])
    }, POLL)
  }
  await restartLeader()
  await bank.link.must('resume', [bank.debits, bank.credits])
  await bank.transfer(1)
  await eventually(() => deepStrictEqual(exported(), []), POLL)
  await restartLeader()
  await bank.failOverAt(6)
  const bytes = await readFile(exported()[0] ?? '')
  const records = [...batchesIn(bytes)].flatMap(batch => (isControl(batch) ? [] : recordsOf(bytes, batch)))
  deepStrictEqual(
    records.map(({ value }) => String(value)),
    ['6', '7', '8'],
  )
})

test('joined: a purge overtakes an empty log of a new leader, and the printed command writes each input back once', {
  skip,
}, async () => {
  const bank = await open('back', 'joined', { ...withoutRecoveryPoints, topics: { purged: {} } })
  const { inputs, site } = bank
  const purged = `${bank.name}-purged`
  const awaitEnd = (topic: string, end: number): Promise<void> =>
    eventually(async () => strictEqual((await bank.link.describe(topic)).mirror_lags[0]?.log_end_offset, end), POLL)
  await source.produce(purged, { generate: { count: 5 } })
  await bank.catchUp()
  await source.deleteRecords(purged, { 0: 5 })
  await eventually(async () => strictEqual(await logStartOf(site.side, purged), 5), POLL)
  await bank.hide(3)
  await bank.link.must('pause', [purged])
  await source.produce(inputs, { records: [{ value: 'a' }, { value: 'b' }] })
  await awaitEnd(inputs, 22)
  for (const node of nodes.values()) {
    await node.stop()
    await node.start()
    for (const topic of bank.topics) await inSync(topic)
  }
  await source.produce(inputs, { records: [{ value: 'c' }] })
  await source.produce(purged, { generate: { count: 5 } })
  await source.deleteRecords(purged, { 0: 10 })
  await bank.link.must('resume', [purged])
  await Promise.all([awaitEnd(purged, 10), awaitEnd(inputs, 23)])
  const [outcome] = setOutcomes((await bank.failOverAt(2)) as never, 0)
  const args = outcome?.writeBack?.command.replace('HOST:PORT', cluster.bootstrap).split(' ').slice(1) ?? []
  const paths = args.slice(2, -3)
  ok(paths.length >= 2 && paths.every(path => path.includes(inputs)), JSON.stringify(outcome))
  await promisify(execFile)(process.execPath, ['src/bin/lockstep.ts', ...args])
  deepStrictEqual((await valuesIn(site.side, inputs, 'read_committed'))?.slice(19), ['19', 'a', 'b', 'c'])
})

test('joined: a cut that stalls is reported as that, and not as a fault of replication', { skip }, async () => {
  const bank = await open('stalled', 'joined')
  await bank.hide(3)
  const seen = new Set<string>()
  await eventually(async () => {
    const health = await healthOf(bank)
    seen.add(health)
    match(health, /CUT_STALLED.*is paused/)
  }, POLL)
  doesNotMatch([...seen].join('\n'), /BROKERS_BEHIND|NOT_REPLICATED|RECORDS_DIFFER/)
  const rows = await bank.failOverAt(2)
  strictEqual(rows.find(row => row.mirror_topic_name === bank.debits)?.consistency?.exported_records, 3)
})

for (const mode of modes) {
  test(`${mode}: a failover commits a transaction of the cut that lacks a marker, and aborts an open one`, {
    skip,
  }, async () => {
    const bank = await open('markers', mode, withLateMarker)
    await commitWithoutMarker(bank)
    await bank.failOverAt(3)
    await assertMarkersWritten(bank)
  })

  test(`${mode}: a purge at the source deletes nothing that the cut needs, until the cut has passed it`, {
    skip,
  }, async () => {
    const bank = await open('purge', mode, withoutRecoveryPoints)
    const { inputs, site } = bank
    const purge = async (): Promise<void> => {
      await bank.hide(3)
      await source.deleteRecords(inputs, { 0: bank.transfers })
      // The response with this record also has the new log start offset.
      const { last } = await source.produce(inputs, { records: [{ value: 'hidden' }] })
      await eventually(async () => {
        strictEqual((await bank.link.describe(inputs)).mirror_lags[0]?.log_end_offset, (last[0] ?? 0) + 1)
      })
    }
    await purge()
    strictEqual(await logStartOf(site.side, inputs), 0)
    await bank.link.must('resume', [bank.credits])
    await eventually(async () => strictEqual(await logStartOf(site.side, inputs), 5), POLL)
    await purge()
    await bank.failOverAt(5)
    strictEqual((await valuesIn(site.side, inputs, 'read_committed'))?.[0], '5')
  })

  test(`${mode}: retention that overtakes a mirror leaves the cut whole`, { skip }, async () => {
    const bank = await open('overtaken', mode, withoutRecoveryPoints)
    await bank.hide(3)
    await source.deleteRecords(bank.credits, { 0: 8 })
    // The debits now keep the cut where it is, while the credits cross the offset gap.
    await bank.link.must('pause', [bank.debits])
    await bank.transfer(1)
    await bank.link.must('resume', [bank.credits])
    await eventually(async () => {
      const mirror = await bank.link.describe(bank.credits)
      strictEqual(mirror.mirror_lags[0]?.log_end_offset, 12, JSON.stringify(mirror))
    })
    await bank.assertBooks(2)
    await bank.failOverAt(2)
  })

  // The recovery point keeps the records below the offset gap. A consumer passes a gap only with the batch after it.
  test(`${mode}: a purge overtakes a mirror without a set, and consumers still reach its end`, { skip }, async () => {
    const bank = await open('gap', mode, { link: { 'mirror.consistency.sets': '' } })
    const { inputs, site } = bank
    await bank.assertResumesAt(2)
    await eventually(async () => {
      const link = (await site.node.rest.call('GET', `/links/${bank.name}`)) as LinkData
      ok(link.recovery_point?.time_ms)
    }, POLL)
    await bank.link.must('pause', [inputs])
    await bank.pauseCredits()
    await bank.transfer(1)
    await source.produce(inputs, { generate: { count: 10 } })
    await source.deleteRecords(inputs, { 0: 30 })
    await bank.link.must('resume', [inputs])
    await eventually(async () => deepStrictEqual(await endsOf(site.side, inputs), [30]), POLL)
    await bank.failOver()
    strictEqual((await valuesIn(site.side, inputs, 'read_committed'))?.at(-1), '19')
  })

  test(`${mode}: a promote waits for the cut, and drops nothing`, { skip }, async () => {
    const bank = await open('promote', mode)
    await bank.hide(3)
    await bank.link.promoteAtOnce([bank.inputs, bank.debits])
    await bank.link.must('resume', [bank.credits])
    await bank.link.promoteAtOnce([bank.credits])
    for (const topic of bank.topics) await bank.link.waitForStatus(topic, 'STOPPED')
    await bank.assertResumesAt(5)
    await bank.reports('INACTIVE')
  })

  test(`${mode}: a cutover moves a set`, { skip }, async () => {
    const bank = await open('cutover', mode)
    await bank.catchUp()
    await bank.transfer(3)
    const { status, stdout, stderr } = await lockstep(bank.site.node, [
      'cutover',
      ...bank.topics,
      '--link',
      bank.name,
      '--force',
      '--quiet-period',
      '1s',
      '--accept',
      'SOURCE_WRITES',
    ])
    strictEqual(status, 0, stdout + stderr)
    await bank.assertResumesAt(5)
  })
}

test('standalone: the cleaner stops at the cut, although a hidden record has the same key', {
  skip,
}, async () => {
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0' }
  const link = { 'topic.config.sync.include': 'segment.ms,min.cleanable.dirty.ratio' }
  const bank = await open('cleaner', 'standalone', { topics: { store: { configs } }, link })
  const topic = `${bank.name}-store`
  let timestamp = Date.now() - 600_000
  const put = async (...values: string[]): Promise<void> => {
    for (const value of values) {
      timestamp += 10_000
      await source.produce(topic, { records: [{ key: 'key', value, timestamp }] })
    }
  }
  const holds = (side: TopicSide, values: readonly string[]): Promise<void> =>
    eventually(async () => deepStrictEqual(await valuesIn(side, topic, 'read_committed'), values), POLL)
  await bank.catchUp()
  await put('a', 'b', 'c')
  await bank.hide(1)
  await put('d', 'e', 'f')
  await holds(source, ['e', 'f'])
  await eventually(async () => strictEqual((await bank.link.describe(topic)).mirror_lags[0]?.log_end_offset, 6))
  // The cleaner can remove 'b' only after a hidden record has closed the segment of 'c'.
  await holds(standalone.side, ['c'])
  await bank.failOverAt(2)
  await holds(standalone.side, ['c'])
})

test('a librdkafka producer ends the cut, and the set and the failover name it', {
  skip: skipWithout('java', 'kcat'),
}, async () => {
  const bank = await open('old-producer', 'standalone')
  await bank.catchUp()
  const args = ['-b', source.bootstrap, '-m', '60', '-P', '-t', bank.inputs, '-X', 'transactional.id=old']
  const { status, stderr } = await runTool('kcat', args, { input: 'old\n' })
  strictEqual(status, 0, stderr)
  const reason = /writes to standalone-old-producer-inputs-0 with transaction version 1/
  await bank.reports('NO_CUT', reason)
  await eventually(async () =>
    strictEqual((await valuesIn(standalone.side, bank.inputs, 'read_committed'))?.at(-1), 'old'),
  )
  await bank.fallBack(reason)
})

test('a link that may not read __consumer_offsets names the permission, and finds a cut once it has it', {
  skip,
}, async () => {
  const acl = ['--force', '--topic', '__consumer_offsets', '--allow-principal', 'User:*', '--operation', 'Describe']
  await kafkaTool('AclCommand', '--add', ...acl)
  const bank = await open('denied', 'standalone')
  try {
    await bank.reports('NO_CUT', /may not read __consumer_offsets.*Grant the link's principal READ/)
    await eventually(() => bank.assertBooks(2), POLL)
  } finally {
    await kafkaTool('AclCommand', '--remove', ...acl)
  }
  await bank.catchUp()
  await bank.failOverAt(2)
})

test('an unclean election at the source fails the mirror, and the failover ends at the last cut', {
  skip,
}, async () => {
  await origin.node(2).start()
  const options = { topics: { debits: { assignments: [[2]] } } }
  const banks = await Promise.all(modes.map(mode => open('unclean', mode, options)))
  await Promise.all(banks.map(bank => bank.catchUp()))
  await origin.node(2).stop()
  for (const bank of banks) {
    await reassign(bank.debits, [1])
    await eventually(async () => {
      await source.electLeaders(bank.debits, 'unclean')
      strictEqual((await partitionsAt(source.bootstrap, bank.debits))[0]?.leader, 1)
    }, POLL)
    // The empty log grows beyond the end of the mirror.
    await bank.transfer(4)
    await bank.link.waitForStatus(bank.debits, 'FAILED')
    await bank.reports('CONSISTENT')
    await bank.failOverAt(2)
  }
})

test('standalone: a cut that a power loss has torn returns with the records, or the failover falls back', {
  skip,
}, async () => {
  const banks = await Promise.all([open('mended', 'standalone'), open('torn', 'standalone')])
  await Promise.all(banks.map(bank => bank.hide(1)))
  await standalone.node.kill()
  for (const { credits } of banks) await loseRecords(standalone.side, credits)
  await standalone.node.start()
  const reason = /the cut is torn: \S+-credits-0 ends at offset 0 instead of 4/
  for (const bank of banks) await bank.reports('NO_CUT', reason)
  const [mended, torn] = banks
  await torn.fallBack(reason)
  await mended.link.must('resume', [mended.credits])
  await mended.catchUp()
  await mended.failOverAt(3)
})

test('joined: hidden records above the disk limit end their own cut, and block no other topic', { skip }, async () => {
  const [bank, other] = await Promise.all([open('full', 'joined'), open('bystander', 'joined')])
  await other.catchUp()
  await bank.hide(1)
  const generate = { count: (2 * LOCAL_BYTES) / 32_768, valueBytes: 32_768, random: true }
  await source.produce(bank.inputs, { batch: 2, generate })
  const reason = /took half of lockstep.log.local.max.bytes/
  await bank.reports('NO_CUT', reason)
  await eventually(async () => deepStrictEqual(await endsOf(joinedSide, bank.inputs), [20 + generate.count]), POLL)
  await other.transfer(1)
  deepStrictEqual(await other.status().then(({ state, reason }) => [state, reason]), ['CONSISTENT', null])
  await other.catchUp()
  await other.failOverAt(3)
  await bank.fallBack(reason)
})

test('joined: after the loss of both nodes, a new one ends the logs of the Kafka broker at the cut', {
  skip,
}, async () => {
  const bank = await open('orphaned', 'joined', withLateMarker)
  await commitWithoutMarker(bank)
  await bank.pauseCredits()
  for (const topic of [bank.credits, bank.debits]) await source.produce(topic, { records: [{ value: 'hidden' }] })
  await eventually(async () => strictEqual((await bank.link.describe(bank.debits)).mirror_lags[0]?.log_end_offset, 7))
  await Promise.all(nodes.values().map(node => node.kill()))
  nodes.clear()
  await eventually(async () => strictEqual((await partitionsAt(cluster.bootstrap, bank.debits))[0]?.leader, 1), POLL)
  await bank.assertBooks(3)
  await join(1003)
  bank.site = siteOf('joined')
  await bank.link.waitForStatus(bank.credits, 'PAUSED')
  await bank.reports('UNKNOWN', /no node that responds leads/)
  for (const topic of bank.topics) strictEqual((await partitionsAt(cluster.bootstrap, topic))[0]?.leader, 1)
  await bank.failOverAt(3)
  await assertMarkersWritten(bank)
  // No client of this cluster has had a producer id yet, so the failover has no reason to take the leadership.
  strictEqual(await endOnDisk(cluster.node(1), `${bank.name}-late`), 2, 'a node has written a reset marker')
  await bank.moveOn(3)
  await bank.transfer(1)
  await bank.assertResumesAt(4)
})

test('a restore after a failover at a cut, and a reverse, keep the books and the set', { skip }, async () => {
  const home = siteOf('joined')
  const bank = await SteppedBank.open('failback', home.side, standalone, { peer: home.node })
  await bank.hide(3)
  await bank.failOverAt(2)
  await bank.moveOn(2, home)
  await bank.transfer(2)
  for (const topic of bank.topics) {
    const row = await bank.link.restore(topic)
    strictEqual(row?.error_code ?? 0, 0, row?.error_message ?? '')
  }
  await bank.catchUp()
  await bank.transfer(1)
  await bank.link.must('reverse-and-start-mirror', bank.topics)
  for (const topic of bank.topics) await bank.link.waitForStatus(topic, 'STOPPED')
  await bank.assertResumesAt(5)
  await bank.moveOn(5, standalone)
  await bank.transfer(1)
  await bank.hide(2)
  await bank.failOverAt(6)
})

test('joined: a failover falls back if the Kafka broker lacks a part of the cut after the loss of the nodes', {
  skip,
}, async () => {
  const bank = await open('torn', 'joined')
  await bank.hide(1)
  await Promise.all(nodes.values().map(node => node.kill()))
  await eventually(async () => strictEqual((await partitionsAt(cluster.bootstrap, bank.credits))[0]?.leader, 1), POLL)
  await cluster.node(1).kill()
  await loseRecords(joinedSide, bank.credits)
  await cluster.node(1).start()
  await Promise.all(nodes.values().map(node => node.start()))
  const firstKnown = await eventually(async () => {
    const { state } = await bank.status()
    notStrictEqual(state, 'UNKNOWN')
    return state
  })
  strictEqual(firstKnown, 'NO_CUT')
  await bank.fallBack(/the cut is torn: joined-torn-credits-0 ends at offset 0 instead of 4/)
})

test('standalone: restarts show no hidden record, and a failover without the source ends at the cut', {
  skip,
}, async () => {
  const bank = await open('restart', 'standalone')
  const { node, side } = standalone
  // At the cut, this transaction is open. Its marker is hidden, so a reopened log takes it for committed.
  await bank.catchUp()
  await source.produce(bank.inputs, { records: [{ value: 'open' }], transaction: { id: 'open-at-cut', end: 'open' } })
  await bank.hide(3)
  await source.endTransaction('open-at-cut', 'commit')
  await eventually(async () => strictEqual((await bank.link.describe(bank.inputs)).mirror_lags[0]?.log_end_offset, 22))
  await origin.node(1).kill()
  for (const end of ['kill', 'stop'] as const) {
    await node[end]()
    // These consumers are already retrying when the node begins to lead.
    const [debits, inputs] = await Promise.all([
      valuesIn(side, bank.debits, 'read_uncommitted'),
      valuesIn(side, bank.inputs, 'read_committed'),
      node.start(),
    ])
    deepStrictEqual([debits, inputs?.at(-1)], [['0', '1'], '19'])
    await bank.reports('CONSISTENT')
    await bank.assertBooks(2)
    deepStrictEqual(
      (await side.describe(bank.inputs)).partitions.map(each => [each.lastStable, each.highWatermark]),
      [[20, 21]],
    )
    strictEqual(await endOnDisk(node, bank.debits), 10)
  }
  await bank.failOverAt(2)
  strictEqual((await valuesIn(side, bank.inputs, 'read_committed'))?.at(-1), '19')
})
