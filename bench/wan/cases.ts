/** The named cases of the WAN benchmark: a backlog, and the line that it crosses. */
import type { Compression } from '../../src/kafka/protocol/batches/batch-header.ts'

export interface WanCase {
  /** Without a line, the source is on loopback. */
  readonly line?: { readonly megabits: number; readonly roundTripMs: number; readonly lossPercent?: number }
  readonly megabytes: number
  /** Default: 1. */
  readonly partitions?: number
  /** Default: 16. */
  readonly batchKilobytes?: number
  readonly compression?: Compression
}

const line4Mbit = { megabits: 4, roundTripMs: 60 }
const line1Gbit = { megabits: 1000, roundTripMs: 100 }
const line100Mbit = (roundTripMs: number): NonNullable<WanCase['line']> => ({ megabits: 100, roundTripMs })

const CASES: Readonly<Record<string, WanCase>> = {
  loopback: { megabytes: 1500, partitions: 8 },
  'loopback-lz4': { megabytes: 750, partitions: 8, compression: 'lz4' },
  '256kbit': { line: { megabits: 0.256, roundTripMs: 60 }, megabytes: 1.2 },
  '4mbit': { line: line4Mbit, megabytes: 120, partitions: 8 },
  '4mbit-short': { line: line4Mbit, megabytes: 12, partitions: 8 },
  '4mbit-huge-batches': { line: line4Mbit, megabytes: 60, batchKilobytes: 20_000 },
  '1gbit': { line: line1Gbit, megabytes: 2000 },
  '1gbit-16-partitions': { line: line1Gbit, megabytes: 2000, partitions: 16 },
  '1gbit-large-batches': { line: line1Gbit, megabytes: 1500, batchKilobytes: 900 },
  'rtt-10': { line: line100Mbit(10), megabytes: 1200 },
  'rtt-50': { line: line100Mbit(50), megabytes: 1200 },
  'rtt-100': { line: line100Mbit(100), megabytes: 1200 },
  'rtt-200': { line: line100Mbit(200), megabytes: 1200 },
  'rtt-50-packet-loss': { line: { ...line100Mbit(50), lossPercent: 1 }, megabytes: 1200 },
  'rtt-50-short': { line: line100Mbit(50), megabytes: 120, partitions: 8 },
  'rtt-100-short': { line: line100Mbit(100), megabytes: 300 },
}

export const DEFAULT_CASES = ['256kbit', '4mbit-short', '4mbit-huge-batches', '1gbit', '1gbit-16-partitions']

export function caseNamed(name: string): WanCase {
  const found = CASES[name]
  if (!found) throw new Error(`Unknown case "${name}". Use one of: ${Object.keys(CASES).join(', ')}`)
  return found
}
