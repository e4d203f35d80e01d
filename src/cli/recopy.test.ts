/** `truncate-and-restore --recopy` from the command line through REST to the engine, between two fake clusters. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { globSync } from 'node:fs'
import { type FileHandle, mkdtemp, open, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { AdminClient } from '../admin/admin-client.ts'
import { batchesIn } from '../kafka/protocol/batches/batch-iteration.ts'
import { buildBatch } from '../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../kafka/protocol/batches/control-batch.ts'
import { linkError } from '../link/api/errors.ts'
import { batchAt, linkRequest, mirrorRequest } from '../link/fakes/engine-fixture.ts'
import { PeerFixture } from '../link/fakes/peer-clusters.ts'
import { runAction } from '../link/fakes/reversed-peers.ts'
import { FakeEngine, fakeContext } from '../rest/fakes/fake-engine.ts'
import type { Need } from '../rest/ports.ts'
import { buildRestApplication } from '../rest/server.ts'
import { openExport } from './commands/tail/exported-records.ts'
import { fakeTerminal } from './fakes/fake-terminal.ts'
import { Program } from './program.ts'
import type { Terminal } from './terminal.ts'

const inTransaction = (offset: number, count: number, producerId: bigint): Buffer =>
  batchAt(offset, count, { producerId, transactional: true })

const marker = (offset: number, producerId: bigint, type: 'commit' | 'abort'): Buffer =>
  buildEndMarker({ type, offset, producerId, producerEpoch: 0, coordinatorEpoch: 0, leaderEpoch: 0, timestamp: 1n })

/** West has mirrored `common` and was failed over. East, which cannot truncate, has then got `stranded`. */
async function failedOver(t: TestContext, common = [batchAt(0, 3)], stranded = [batchAt(3, 4, { timeMs: 2000 })]) {
  const fixture = new PeerFixture()
  const { east, west } = fixture
  east.cluster.canTruncate = false
  east.cluster.defaultConfigs.set('retention.ms', '-1')
  await fixture.start()
  east.cluster.addTopic('orders', 1)
  for (const batch of common) east.write('orders', batch)
  await west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  await runAction(west, 'failover')
  await fixture.pass(500)
  for (const batch of stranded) east.write('orders', batch)
  west.write('orders', batchAt(west.end('orders') ?? 0, 2, { timeMs: 3000 }))
  await fixture.pass(2000)
  return await served(t, fixture, 'orders')
}

/** Runs the CLI against east, which restores the topic `name`. */
async function served(t: TestContext, fixture: PeerFixture, name: string) {
  const { east } = fixture
  const denied = new Set<string>()
  const access = {
    firstDenied: (_: unknown, needs: readonly Need[]) => needs.find(n => denied.has(`${n.operation} ${n.resource}`)),
  }
  const app = await buildRestApplication(fakeContext(new FakeEngine(), { engine: east.engine, access }))
  const url = await app.listen({ port: 0, host: '127.0.0.1' })
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-recopy-'))
  t.after(() => Promise.all([app.close(), fixture.stop(), rm(directory, { recursive: true })]))
  // The engine's time passes only while it works on an action, so a slow disk cannot expire anything.
  const alterMirrors = east.engine.alterMirrors.bind(east.engine)
  east.engine.alterMirrors = async (...request) => {
    let isDone = false
    const rows = alterMirrors(...request).finally(() => {
      isDone = true
    })
    rows.catch(() => {})
    while (!isDone) await fixture.pass(250, 250)
    return await rows
  }
  const run = async (args: readonly string[], change: Partial<Terminal> & { answer?: string } = {}) => {
    const selection = args.includes('--pattern') ? [] : [name]
    const terminal = Object.assign(fakeTerminal({ answer: change.answer }), change)
    const program = new Program({ terminal, env: { LOCKSTEP_URL: url, HOME: '/nonexistent' } }, '')
    const code = await program.run(['mirror', 'truncate-and-restore', ...selection, '--link', 'twin', ...args])
    return { code, ...terminal.written, asked: terminal.asked }
  }
  const topic = east.cluster.topicNamed(name)
  ok(topic)
  return {
    fixture,
    denied,
    directory,
    topic,
    admin: new AdminClient({ url }),
    run,
    recopy: (more: readonly string[] = [], change?: Parameters<typeof run>[1]) =>
      run(['--recopy', '--export-dir', directory, ...more], change),
    files: (pattern = '**/*.log*') => globSync(join(directory, pattern)).sort(),
    isKept: () => east.cluster.topicNamed(name) === topic && east.isWritable(name),
  }
}

async function committedOffsets(path = ''): Promise<number[]> {
  const offsets: number[] = []
  for await (const { offset } of (await openExport(path)).committed()) offsets.push(offset)
  return offsets
}

test('a recopy shows its cost, asks, exports the stranded batches, and then replaces the topic', async t => {
  const { fixture, topic, run, recopy, files, isKept } = await failedOver(t)
  match((await run([])).out, /lockstep mirror truncate-and-restore --recopy/)
  match((await run(['--recopy'])).err, /--recopy needs --export-dir/)
  match((await run(['--export-dir', 'x'])).err, /need --recopy/)
  match((await run(['--recopy', '--dry-run'])).out, /History Offsets\norders +\d+ \w+ +\S.* +4 +0\n/)
  const [preview] = JSON.parse((await recopy(['--dry-run', '-o', 'json'])).out)
  deepEqual(preview.recopy.ranges, [{ partition: 0, from_offset: 3, to_offset: 7, kind: 'stranded' }])
  const declined = await recopy([], { answer: 'n' })
  match(declined.asked[0] ?? '', /^After the export, 1 topic will be deleted on this cluster/)
  deepEqual([declined.code, files(), isKept()], [1, [], true])

  const { code, out, err } = await recopy([], { answer: 'y' })
  equal(code, 0, out + err)
  const [path = ''] = files()
  ok(err.includes(path))
  const created = [path, path.replace(/log$/, 'json'), dirname(path), dirname(dirname(path))]
  deepEqual(await Promise.all(created.map(async one => (await stat(one)).mode & 0o777)), [0o600, 0o600, 0o700, 0o700])
  deepEqual(await readFile(path), topic.logs[0]?.batches.at(-1)?.bytes)
  const { origin } = await openExport(path)
  deepEqual([origin.topic, origin.topicId, origin.fromOffset, origin.toOffset], ['orders', topic.topicId, 3, 7])
  for (const command of ['read', 'produce'])
    deepEqual(
      globSync(new RegExp(`lockstep tail ${command} (\\S+)`).exec(out)?.[1]?.replace('TOPIC', 'orders') ?? ''),
      [path],
    )
  await fixture.pass(5000)
  deepEqual(
    [fixture.east.status('orders'), fixture.east.contents('orders')],
    ['ACTIVE', fixture.west.contents('orders')],
  )
})

test("on a link with a prefix, the printed command writes foreign records to the source's topic", async t => {
  const fixture = new PeerFixture()
  const { east, west } = fixture
  east.cluster.canTruncate = false
  for (const side of [east, west]) await side.start()
  await fixture.settle()
  const request = linkRequest('twin', { 'cluster.link.prefix': 'west.' })
  await east.engine.createLink(request, { validateOnly: false, validateLink: true })
  west.cluster.addTopic('orders', 1)
  west.write('orders', batchAt(0, 3))
  await east.engine.createMirror('twin', { ...mirrorRequest('orders'), mirrorTopicName: 'west.orders' })
  await fixture.pass(1000)
  const { recopy, topic, files } = await served(t, fixture, 'west.orders')
  const [log] = topic.logs
  ok(log)
  log.refusal = { kind: 'fatal', reason: 'another client has written offset 3', isForeignWrite: true }
  west.write('orders', batchAt(3, 2))
  await fixture.pass(1000)
  log.append(batchAt(3, 1, { timeMs: 2000 }))
  log.refusal = undefined
  const { code, out, err } = await recopy()
  equal(code, 0, out + err)
  const [, pattern = ''] = /lockstep tail produce (\S+)[\s\\]+--topic TOPIC/.exec(out) ?? []
  deepEqual([globSync(pattern.replace('TOPIC', 'orders')), files().length], [files(), 1])
})

test('history needs its flag, and transactions that cross the end of a range keep their outcome', async t => {
  const common = [
    inTransaction(0, 1, 1n),
    inTransaction(1, 3, 2n),
    marker(4, 2n, 'commit'),
    marker(5, 1n, 'abort'),
    inTransaction(6, 1, 1n),
    marker(7, 1n, 'commit'),
  ]
  const { fixture, recopy, files, isKept } = await failedOver(t, common, [
    inTransaction(8, 1, 3n),
    marker(9, 3n, 'commit'),
  ])
  const log = fixture.west.cluster.topicNamed('orders')?.logs[0]
  ok(log)
  log.logStartOffset = 3
  match((await recopy(['--dry-run'])).err, /Warning: .*--export-history/)
  const refused = await recopy()
  match(refused.err, /old records of orders .* Add --export-history/)
  deepEqual([refused.code, files(), isKept()], [1, [], true])
  const { code, out } = await recopy(['--export-history', '-o', 'json'])
  const [history = '', stranded] = files()
  deepEqual([code, JSON.parse(out)[0].exported_files], [0, [history, stranded]])
  match(history, /history\/orders-/)
  deepEqual(
    [...batchesIn(await readFile(history))].map(batch => batch.baseOffset),
    [0, 1, 4, 5],
  )
  // The other cluster has offset 3, which shares a batch with the history.
  deepEqual([await committedOffsets(history), await committedOffsets(stranded)], [[1, 2], [8]])
})

test('an export takes several bounded reads, and passes offset gaps', async t => {
  const large = (baseOffset: number) =>
    buildBatch({ baseOffset, leaderEpoch: 0, records: [{ timestamp: 1n, key: null, value: Buffer.alloc(3_000_000) }] })
  const { admin, topic, recopy, files } = await failedOver(t, undefined, [large(3), large(4), large(5)])
  topic.logs[0]?.batches.splice(2, 1)
  const read = (from_offset: number, to_offset: number) =>
    admin.readBatches('twin', 'orders', { topic_id: topic.topicId, partition: 0, from_offset, to_offset })
  equal((await read(3, 6)).next_offset, 4)
  const gap = await read(4, 5)
  deepEqual([gap.batches, gap.next_offset], ['', 5])
  equal((await recopy()).code, 0)
  deepEqual(await committedOffsets(files()[0]), [3, 5])
})

test('a read needs the permissions of a restore and of a consumer, the id of the topic, and a range in the log', async t => {
  const { admin, topic, denied } = await failedOver(t)
  const range = { topic_id: topic.topicId as string, partition: 0, from_offset: 3, to_offset: 7 }
  const read = (change: Partial<typeof range> = {}) => admin.readBatches('twin', 'orders', { ...range, ...change })
  for (const need of ['read topic', 'alter topic', 'alter cluster']) {
    denied.add(need)
    await rejects(read(), { status: 403 })
    denied.clear()
  }
  await rejects(read({ topic_id: 'other' }), /no such topic with id other/)
  await rejects(read({ partition: 1 }), /has no partition 1/)
  await rejects(read({ to_offset: 3 }), /is empty/)
  await rejects(read({ to_offset: 8 }), /high watermark is 7/)
  await rejects(read({ from_offset: -1 }), { status: 400 })
  equal((await read()).next_offset, 7)
})

test('an export that fails, is damaged or is interrupted leaves the topic, and no producer overtakes one', async t => {
  const { fixture, directory, topic, run, recopy, files, isKept } = await failedOver(t)
  const { engine } = fixture.east
  const expectFailure = async (running: ReturnType<typeof run>, message: RegExp, expectedCode = 1) => {
    const { code, err } = await running
    match(err, message)
    deepEqual([code, files(), fixture.east.cluster.topicNamed('orders')], [expectedCode, [], topic])
  }
  const file = join(directory, 'a file')
  await writeFile(file, '')
  await expectFailure(run(['--recopy', '--export-dir', file]), /has failed, and no topic was changed: E/)
  ok(isKept())

  const handle = await open(file)
  await handle.close()
  const prototype: FileHandle = Object.getPrototypeOf(handle)
  const { appendFile } = prototype
  const withDisk = async (write: (bytes: Buffer) => Buffer, message: RegExp) => {
    const { mock } = t.mock.method(prototype, 'appendFile', async function (this: FileHandle, bytes: Buffer) {
      await appendFile.call(this, bytes.toString().startsWith('{') ? bytes : write(bytes))
    })
    await expectFailure(recopy(), message).finally(() => mock.restore())
  }
  await withDisk(() => {
    throw new Error('ENOSPC: no space left on device')
  }, /were not deleted: ENOSPC/)
  await withDisk(() => Buffer.alloc(0), /ends at offset 3, but the range ends at 7/)
  await withDisk(bytes => Buffer.from(bytes).fill(1, 70, 71), /CRC/)
  await withDisk(bytes => Buffer.from(bytes).fill(1, 12, 13), /differs from what was written/)

  const { readBatches } = engine
  const during = (effect: () => void) =>
    Object.assign(engine, {
      readBatches: (...request: Parameters<typeof readBatches>) => readBatches(...request).finally(effect),
    })
  const stop = new AbortController()
  during(() => stop.abort())
  await expectFailure(
    recopy([], { interruptible: work => work(stop.signal) }),
    /interrupted\. Its topics were not deleted/,
    130,
  )

  during(() => equal(fixture.east.isWritable('orders'), false))
  equal((await recopy()).code, 0)
})

test('a recopy waits for a fence that fails at first, and a needless one is refused', async t => {
  const { fixture, recopy } = await failedOver(t)
  const { east, west } = fixture
  east.process.failNext('take over', new Error('the controller does not respond'))
  const err = (text: string) => text.includes('does not respond') && east.process.failNext('take over', undefined)
  equal((await recopy(['--pattern', '.*'], { err })).code, 0)
  await fixture.pass(5000)
  deepEqual([east.status('orders'), east.contents('orders')], ['ACTIVE', west.contents('orders')])
  const needless = await recopy(['--pattern', '.*'])
  deepEqual([needless.code, needless.err], [1, 'Error: 1 of 1 topic was refused\n'])
  match(needless.out, /is ACTIVE, so restore is not allowed/)
})

test('with --wait, the next topic is deleted only when the last one is copied', async t => {
  const { fixture, recopy } = await failedOver(t)
  const { east, west } = fixture
  const topics = ['orders', 'payments']
  east.cluster.addTopic('payments', 1)
  east.write('payments', batchAt(0, 5))
  await west.engine.createMirror('twin', mirrorRequest('payments'))
  await fixture.pass(1000)
  await runAction(west, 'failover', { selection: { names: ['payments'] } })
  await fixture.pass(500)
  east.write('payments', batchAt(5, 1))
  const { mock } = t.mock.method(west.asSource, 'deliver', async () => {})
  const stalled = await recopy(['--pattern', '.*', '--wait=1s'])
  match(stalled.err, /has not replaced orders.*copy of payments has made no\sprogress/s)
  deepEqual([stalled.code, ...topics.map(topic => east.end(topic))], [1, 7, 0])

  mock.restore()
  const { listMirrors } = east.engine
  t.mock.method(east.engine, 'listMirrors', (...request: Parameters<typeof listMirrors>) => {
    void fixture.pass(1000)
    return listMirrors.apply(east.engine, request)
  })
  const { code, err } = await recopy(['--pattern', '.*', '--wait'])
  match(err, /payments: \[#{20}] 100% copied.*Wrote and checked/s)
  match(err, /orders: \[#{20}] 100% copied/)
  deepEqual([code, east.contents('orders')], [0, west.contents('orders')])
})

test('a recopy whose request fails says that it may have to be repeated', async t => {
  const { fixture, recopy } = await failedOver(t)
  const { engine } = fixture.east
  const { alterMirrors } = engine
  engine.alterMirrors = async (link, action, request) => {
    if (request.validateOnly) return await alterMirrors(link, action, request)
    throw linkError('COORDINATOR_NOT_AVAILABLE', { reason: 'this node is stopping' })
  }
  match((await recopy()).err, /Warning: The command has not replaced orders.*repeat.*\nError: .*is stopping/s)
})

test('a topic whose new copy does not appear is not reported as restored', async t => {
  const { fixture, recopy } = await failedOver(t)
  fixture.east.cluster.beforeCreation = async () => void fixture.east.cluster.refusedTopics.add('orders')
  const { code, out } = await recopy(['--force', '--wait=1s', '-o', 'json'])
  deepEqual([code, JSON.parse(out)[0].error_code], [1, '50003'])
})
