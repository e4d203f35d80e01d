/** The tests of `lockstep tail produce` that run against a standalone node and against Apache Kafka. */
import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { RUN_NODES } from '../../../src/bin/node-commands.ts'
import { openExport } from '../../../src/cli/commands/tail/exported-records.ts'
import { fakeTerminal } from '../../../src/cli/fakes/fake-terminal.ts'
import { Program } from '../../../src/cli/program.ts'
import { type BatchInput, buildBatch } from '../../../src/kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../../src/kafka/protocol/batches/control-batch.ts'
import { tailExports } from '../../../src/node/tail-exports.ts'
import { HostCluster } from '../../../src/tools/host-cluster/host-cluster.ts'
import { produceExports } from '../../../src/tools/tail-produce/produce-exports.ts'
import type { HeldRequest, HoldingProxy } from '../hostile/holding-proxy.ts'

export interface ReadRecord {
  readonly timestamp: number
  readonly key: string | null
  readonly value: string | null
  readonly headers: readonly (readonly [string, string | null])[]
}

export interface TailSite {
  /** Leads through `proxy`. */
  readonly bootstrap: string
  readonly proxy: HoldingProxy
  readonly exportDirectory: string
  createTopic(topic: string, configs?: Record<string, string>): Promise<unknown>
  /** Writes to partition 0, with the timestamp `TIME_MS` plus the record's index. */
  write(topic: string, values: readonly string[]): Promise<unknown>
  /** Of partition 0. */
  deleteAllRecords(topic: string): Promise<unknown>
  /** What a consumer with read_uncommitted reads, which includes the records of aborted transactions. */
  read(topic: string, partition?: number): Promise<ReadRecord[]>
}

export const TIME_MS = Date.now() - 3_600_000
const PRODUCE = 0
/** Produce, InitProducerId, AddPartitionsToTxn and EndTxn. */
const CHANGES: readonly number[] = [PRODUCE, 22, 24, 26]

const bytesOf = (text: string | null): Buffer | null => (text === null ? null : Buffer.from(text))

/** Each value is also its record's key. */
export const batch = (baseOffset: number, values: readonly string[], more: Partial<BatchInput> = {}): Buffer =>
  buildBatch({
    baseOffset,
    records: values.map((value, index) => ({
      timestamp: BigInt(TIME_MS + baseOffset + index),
      key: bytesOf(value),
      value: bytesOf(value),
    })),
    ...more,
  })

export const of = (producerId: bigint): Partial<BatchInput> => ({ producerId, producerEpoch: 0, transactional: true })

export const marker = (offset: number, producerId: bigint, type: 'commit' | 'abort'): Buffer =>
  buildEndMarker({ type, producerId, offset, producerEpoch: 0, coordinatorEpoch: 0, timestamp: 0n, leaderEpoch: 0 })

let exportTimeMs = TIME_MS

/** Writes the file as a node does. */
export async function exportOf(directory: string, topic: string, batches: Buffer[], partition = 0): Promise<string> {
  const tail = { topic, partition, baseOffset: Number(batches[0]?.readBigInt64BE(0)), timeMs: exportTimeMs++ }
  await tailExports(directory).write(tail, batches)
  return tailExports(directory).pathOf(tail)
}

export interface Outcome {
  readonly code: number
  readonly err: string
  /** For each file, the records that were produced, present and uncertain. */
  readonly counts: number[][]
  readonly warnings: string[]
}

export async function tailProduce(bootstrap: string, args: readonly string[]): Promise<Outcome> {
  const terminal = fakeTerminal()
  const program = new Program({ terminal, env: {} }, '', RUN_NODES)
  const code = await program.run(['tail', 'produce', '--bootstrap-server', bootstrap, '-o', 'json', ...args])
  const { files = [], warnings = [] } = JSON.parse(terminal.written.out || '{}')
  const counts = files.map((file: Record<string, number>) => [file['produced'], file['present'], file['uncertain']])
  return { code, err: terminal.written.err, counts, warnings }
}

/** Runs until its nth request that `keys` lists is held. Undefined if it has finished with fewer. */
async function heldRun(
  { bootstrap, proxy }: TailSite,
  path: string,
  { nth, keys = CHANGES }: { nth: number; keys?: readonly number[] },
): Promise<(HeldRequest & { kill: () => Promise<void>; ended: Promise<unknown> }) | undefined> {
  const cluster = new HostCluster(new Map(Object.entries({ 'bootstrap.servers': bootstrap, 'client.id': 'held' })))
  const stop = new AbortController()
  let seen = 0
  const holding = proxy.hold(({ apiKey, clientId }) => clientId === 'held' && keys.includes(apiKey) && ++seen === nth)
  const options = { topic: undefined, overwritesNewerValues: true, dryRun: false, repeatsUncertain: false }
  const ended = produceExports(cluster, [await openExport(path)], { ...options, signal: stop.signal }).finally(() =>
    cluster.close(),
  )
  const held = await Promise.race([holding, ended.then(() => undefined)])
  proxy.holdNothing()
  const kill = async (): Promise<void> => {
    stop.abort()
    await cluster.close()
  }
  return held && { ...held, kill, ended }
}

export function tailProduceTests(siteOf: () => TailSite): void {
  const run = (...args: string[]): Promise<Outcome> => tailProduce(siteOf().bootstrap, args)
  const exported = (topic: string, ...batches: Buffer[]) => exportOf(siteOf().exportDirectory, topic, batches)
  const valuesIn = async (topic: string) => (await siteOf().read(topic)).map(({ value }) => value)
  const countsOf = async (...args: string[]): Promise<number[][]> => {
    const { code, err, counts } = await run(...args)
    strictEqual(code, 0, err)
    return counts
  }

  test('--skip-transactions writes only the other records', async () => {
    await siteOf().createTopic('mixed')
    const path = await exported('mixed', batch(5, ['a'], of(7n)), batch(6, ['b']), marker(7, 7n, 'commit'))
    deepStrictEqual(await countsOf(path, '--skip-transactions'), [[1, 0, 0]])
    deepStrictEqual(await valuesIn('mixed'), ['b'])
  })

  test('--except also writes the named transactions, and no other one of their producers', async () => {
    await siteOf().createTopic('named')
    const named = [batch(5, ['a'], of(7n)), batch(6, ['b'], of(8n)), marker(7, 7n, 'commit'), marker(8, 8n, 'commit')]
    const later = [batch(9, ['c'], { ...of(7n), producerEpoch: 1 }), marker(10, 7n, 'commit'), batch(11, ['d'])]
    const path = await exported('named', ...named, ...later)
    match((await run(path, '--except', '7:0')).err, /needs --skip-transactions/)
    match((await run(path, '--skip-transactions', '--except', '7')).err, /producer ids with their epochs/)
    deepStrictEqual(await countsOf(path, '--skip-transactions', '--except', '9:1,7:0'), [[2, 0, 0]])
    deepStrictEqual(await valuesIn('named'), ['a', 'd'])
  })

  test("a set's export needs no consent for a compacted topic, unless that has newer records", async () => {
    await siteOf().createTopic('table', { 'cleanup.policy': 'compact' })
    await siteOf().write('table', ['old'])
    deepStrictEqual(await countsOf(await exported('table', batch(1, ['a'])), '--skip-transactions'), [[1, 0, 0]])
    match((await run(await exported('table', batch(1, ['b'])), '--skip-transactions')).err, /--overwrite-newer-values/)
    deepStrictEqual(await valuesIn('table'), ['old', 'a'])
  })

  // A former leader's export begins at an older cut, so the partition has its first records.
  test('the records that an export shares with a compacted topic are not newer records', async () => {
    await siteOf().createTopic('ledgers', { 'cleanup.policy': 'compact' })
    await siteOf().write('ledgers', ['a', 'b', 'c'])
    const undecided = batch(2, ['c'], of(7n))
    const former = await exported('ledgers', batch(1, ['b']), undecided, batch(3, ['d']), batch(4, ['e']))
    const current = await exported('ledgers', batch(3, ['d']))
    const earlier = await exported('ledgers', batch(1, ['b']), batch(2, ['stale']))
    match((await run(earlier, current, '--skip-transactions')).err, /--overwrite-newer-values/)
    deepStrictEqual(await countsOf(former, '--skip-transactions', '--dry-run'), [[2, 1, 0]])
    await countsOf(former, current, '--skip-transactions')
    deepStrictEqual(await valuesIn('ledgers'), ['a', 'b', 'c', 'd', 'e'])
  })

  test('committed records arrive whole with their origin, and a second run writes nothing', async () => {
    const site = siteOf()
    await site.createTopic('whole')
    const headers = [
      { key: 'trace', value: bytesOf('t') },
      { key: 'trace', value: null },
    ]
    const special = [
      { timestamp: BigInt(TIME_MS), key: null, value: bytesOf(''), headers },
      { timestamp: BigInt(TIME_MS - 5), key: bytesOf('deleted'), value: null },
    ]
    const batches = [
      buildBatch({ baseOffset: 100, records: special, compression: 'zstd' }),
      batch(102, ['aborted'], of(1n)),
      batch(103, ['committed'], of(2n)),
      marker(104, 1n, 'abort'),
      marker(105, 2n, 'commit'),
      batch(106, ['open', 'open too'], of(2n)),
    ]
    const path = await exportOf(site.exportDirectory, 'whole', batches, 1)
    deepStrictEqual(await countsOf(path, '--dry-run'), [[3, 0, 0]])
    deepStrictEqual(await site.read('whole', 1), [])
    const { counts, warnings, err } = await run(path)
    deepStrictEqual(counts, [[3, 0, 0]], err)
    match(warnings.join(), /Left out 2 records of whole-1 at offsets 106 to 107, .* producer 2\./)
    deepStrictEqual(await countsOf(path), [[0, 3, 0]])
    const origin = (offset: number) => ['lockstep.origin', `{"topic":"whole","partition":1,"offset":${offset}}`]
    deepStrictEqual(await site.read('whole', 1), [
      { timestamp: TIME_MS, key: null, value: '', headers: [['trace', 't'], ['trace', null], origin(100)] },
      { timestamp: TIME_MS - 5, key: 'deleted', value: null, headers: [origin(101)] },
      { timestamp: TIME_MS + 103, key: 'committed', value: 'committed', headers: [origin(103)] },
    ])
    deepStrictEqual(await site.read('whole', 0), [])
  })

  test('an overlapping export adds what is new, and other records at the same offsets are new', async () => {
    await siteOf().createTopic('overlap')
    const shared = [batch(10, ['a', 'b']), batch(12, ['late'], of(1n)), batch(13, ['c'])]
    const first = await exported('overlap', ...shared)
    const longer = await exported('overlap', ...shared, marker(14, 1n, 'commit'), batch(15, ['d']))
    deepStrictEqual(await countsOf(longer, first), [
      [3, 0, 0],
      [2, 3, 0],
    ])
    deepStrictEqual(await countsOf(await exported('overlap', batch(10, ['x', 'y']))), [[2, 0, 0]])
    deepStrictEqual(await valuesIn('overlap'), ['a', 'b', 'c', 'late', 'd', 'x', 'y'])
  })

  test('records that the topic has at their own offsets are not produced', async () => {
    await siteOf().createTopic('common')
    await siteOf().write('common', ['a', 'b', 'successor'])
    deepStrictEqual(await countsOf(await exported('common', batch(0, ['a', 'b', 'stranded']))), [[1, 2, 0]])
    deepStrictEqual(await valuesIn('common'), ['a', 'b', 'successor', 'stranded'])
  })

  test('records that retention has deleted are not produced again', async () => {
    await siteOf().createTopic('expired')
    const path = await exported('expired', batch(10, ['a', 'b']))
    await countsOf(path)
    await siteOf().deleteAllRecords('expired')
    deepStrictEqual(await countsOf(path), [[0, 2, 0]])
    deepStrictEqual(await valuesIn('expired'), [])
  })

  for (const arrival of ['before', 'after'])
    test(`a run is killed at each request, which arrives ${arrival} the next run`, async () => {
      const topic = `killed-${arrival}`
      // Each record then needs a batch of its own.
      await siteOf().createTopic(topic, { 'max.message.bytes': '300' })
      const expected: string[] = []
      const produceRequests = { nth: 0, keys: [PRODUCE] }
      for (const step of [{ nth: 0, keys: CHANGES.slice(1) }, produceRequests])
        for (;;) {
          const values = [`${expected.length} first`, `${expected.length} second`]
          const path = await exported(topic, batch(1000 + expected.length, values))
          expected.push(...values)
          const held = await heldRun(siteOf(), path, { ...step, nth: ++step.nth })
          if (!held) break
          await held.kill()
          if (arrival === 'before') await held.deliver()
          await countsOf(path)
          if (arrival === 'after') await held.deliver()
          // How often a run polls the coordinator varies.
          if (step !== produceRequests && step.nth === 4) break
        }
      strictEqual(produceRequests.nth, 7, 'each batch takes three requests')
      deepStrictEqual(await valuesIn(topic), expected)
    })

  test('of two concurrent runs, the later one takes over', async () => {
    await siteOf().createTopic('concurrent')
    const path = await exported('concurrent', batch(10, ['a', 'b']))
    const earlier = await heldRun(siteOf(), path, { nth: 2, keys: [PRODUCE] })
    ok(earlier)
    deepStrictEqual(await countsOf(path), [[2, 0, 0]])
    await earlier.deliver()
    await rejects(earlier.ended, /another run of this command has taken over/)
    const next = await exported('concurrent', batch(12, ['c', 'd']))
    const codes = (await Promise.all([run(next), run(next), run(next)])).map(({ code }) => code)
    ok(codes.includes(0), `exit codes ${codes}`)
    deepStrictEqual(await valuesIn('concurrent'), ['a', 'b', 'c', 'd'])
  })

  test('a batch whose fate the log no longer shows is named, and repeated only on request', async () => {
    await siteOf().createTopic('uncertain')
    const path = await exported('uncertain', batch(10, ['a', 'b']))
    const held = await heldRun(siteOf(), path, { nth: 2, keys: [PRODUCE] })
    await held?.kill()
    await held?.deliver()
    await siteOf().deleteAllRecords('uncertain')
    const { code, counts, warnings } = await run(path)
    deepStrictEqual([code, counts], [3, [[0, 0, 2]]])
    match(warnings.join(), /2 records of uncertain-0 at offsets 10 to 11, which an interrupted run may have written/)
    deepStrictEqual(await valuesIn('uncertain'), [])
    deepStrictEqual(await countsOf(path, '--repeat-uncertain'), [[2, 0, 0]])
    deepStrictEqual(await countsOf(path, '--repeat-uncertain'), [[0, 2, 0]])
  })

  test('a topic that cannot take the records is named with the remedy', async () => {
    const site = siteOf()
    await site.createTopic('compacted', { 'cleanup.policy': 'compact' })
    await site.createTopic('small', { 'max.message.bytes': '300' })
    const path = await exported('compacted', batch(10, ['a', 'x'.repeat(300)]))
    match((await run(path)).err, /replaces any newer value of its key\. Accept that with --overwrite-newer-values/)
    match((await run(path, '--topic', 'absent')).err, /topic "absent" does not exist/)
    match((await run(path, '--topic', 'small')).err, /offsets 11 to 11: .*MESSAGE_TOO_LARGE.* Raise the topic's max/s)
    deepStrictEqual(await countsOf(path, '--topic', 'small', '--dry-run'), [[1, 1, 0]])
    const wide = await exportOf(site.exportDirectory, 'small', [batch(10, ['a'])], 2)
    match((await run(wide)).err, /is of partition 2, but topic "small" has only 2 partitions/)
    deepStrictEqual(await valuesIn('compacted'), [])
    const accepted = await run(path, '--overwrite-newer-values')
    deepStrictEqual(accepted.counts, [[2, 0, 0]])
    match(accepted.warnings.join(), /is compacted/)
  })
}
