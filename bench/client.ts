/**
 * Client mode against its targets: `npm run bench -- client [OPTIONS] [CASE...]`. Every case starts a fresh node with
 * default settings, and ends with a comparison of the copy with its source.
 */
import { loadavg } from 'node:os'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { Opened } from '../test/support/opened.ts'
import { besideMirrorMaker, overLine } from './client/backlog-cases.ts'
import { fillRates, startOffset, transactions } from './client/filler-cases.ts'
import { type Result, Site } from './client/site.ts'
import { manyTopics } from './client/topics-case.ts'

const { values, positionals } = parseArgs({
  allowNegative: true,
  allowPositionals: true,
  options: {
    /** Replaces the size of each backlog. */
    megabytes: { type: 'string' },
    /** Records of 1,000 bytes in each batch of a backlog. */
    batch: { type: 'string', default: '16' },
    /** JSON events. Otherwise half of each value is random and the rest is zeros, which costs a codec far less. */
    json: { type: 'boolean', default: true },
    'mirror-maker': { type: 'boolean', default: true },
    /** The rate of the line in the case `rtt-100`. */
    megabits: { type: 'string', default: '1000' },
    /** How long the case `transactions` produces. */
    seconds: { type: 'string', default: '15' },
    'start-offset': { type: 'string', default: '1e9' },
    topics: { type: 'string', default: '1000' },
    /** Puts a relay with this latency, in milliseconds, before the destination. */
    'destination-rtt': { type: 'string', default: '0' },
    /** The brokers of the destination, each with a replica of every partition. Only for the cases beside MirrorMaker. */
    replicas: { type: 'string', default: '1' },
    /** Prints where each node spent its time. The results are then those of a profiled process. */
    profile: { type: 'boolean', default: false },
  },
})

const sizeOf = (partitions: number, compression: 'none' | 'lz4' | 'zstd', megabytes: number) => ({
  partitions,
  compression,
  ...(values.json && { values: 'json' as const }),
  recordsPerBatch: Number(values.batch),
  bytes: Number(values.megabytes ?? megabytes) * 1e6,
})
const backlog = (site: Site, ...size: Parameters<typeof sizeOf>): Promise<Result[]> =>
  besideMirrorMaker(site, sizeOf(...size), values['mirror-maker'])
const line = { roundTripMs: 100, bytesPerSecond: (Number(values.megabits) * 1e6) / 8 }

const CASES: Readonly<Record<string, (site: Site) => Promise<Result[]>>> = {
  'plain-1': site => backlog(site, 1, 'none', 1000),
  'plain-8': site => backlog(site, 8, 'none', 1000),
  'lz4-1': site => backlog(site, 1, 'lz4', 400),
  'lz4-8': site => backlog(site, 8, 'lz4', 400),
  'zstd-1': site => backlog(site, 1, 'zstd', 200),
  'zstd-8': site => backlog(site, 8, 'zstd', 200),
  'rtt-100': site => overLine(site, sizeOf(1, 'none', 1200), line),
  transactions: site => transactions(site, Number(values.seconds)),
  'start-offset': site => startOffset(site, Number(values['start-offset'])),
  topics: site => manyTopics(site, Number(values.topics)),
  'fill-rates': fillRates,
}

const names = positionals.length > 0 ? positionals : Object.keys(CASES).filter(name => name !== 'fill-rates')
const cases = names.map(name => {
  const run = CASES[name]
  if (!run) throw new Error(`Unknown case "${name}". Use one of: ${Object.keys(CASES).join(', ')}`)
  return { name, run }
})

console.log(`${JSON.stringify(values)}, load average ${loadavg()[0]?.toFixed(1)}`)
const table = new Table({
  head: ['Case', 'Measure', 'Result', 'Target'],
  style: { head: [], border: [], compact: true },
})
const opened = new Opened()
try {
  const site = await Site.start(opened, {
    line,
    destinationRttMs: Number(values['destination-rtt']),
    replicas: Number(values.replicas),
    warmUpBytes: Number(values.megabytes ?? 1000) * 1e5,
    profile: values.profile,
  })
  // Lockstep copies first, so it alone would pay while the brokers compile the path of an idempotent producer.
  for (const codec of ['lz4', 'zstd'] as const)
    if (names.some(name => name.startsWith(codec))) await besideMirrorMaker(site, sizeOf(8, codec, 200), false)
  for (const { name, run } of cases) {
    const startMs = performance.now()
    for (const [measure, result, target = '', isMet] of await run(site)) {
      console.log(`${name}: ${measure}: ${result}`)
      table.push([name, measure, result, isMet === undefined ? target : `${target}: ${isMet ? 'met' : 'MISSED'}`])
    }
    console.log(`${name}: the copy is exact. The case took ${Math.round((performance.now() - startMs) / 1000)} s`)
  }
} finally {
  console.log(table.toString())
  await opened.close()
}
