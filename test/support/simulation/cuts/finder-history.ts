/** Gives the pure CutFinder several searches over one history of the applications, and judges every cut. */
import { ok } from 'node:assert/strict'
import type { Random } from '../../../../src/core/async/random.ts'
import {
  type Cut,
  CutFinder,
  type CutResult,
  type TransactionStart,
} from '../../../../src/link/consistency/cut-finder.ts'
import { OFFSETS_TOPIC } from '../../../../src/link/fakes/source-writer.ts'
import { Application, type Batch, LAST_EPOCH, type Log } from './application.ts'
import { judge } from './judge.ts'

const SEARCHES = 8
const ROUNDS = 12
/** The most successive rounds without a cut, once a search has had one. A round in which a producer id ends is free. */
const DROUGHT_MAX = 8

interface Reading {
  readonly starts: number[]
  readonly ends: number[]
}

export class FinderHistory {
  readonly #random: Random
  readonly #count: (name: string) => void
  readonly #application: Application
  /** The end of what the finder has, for each log. */
  readonly #positions = new Map<Log, number>()
  #finder = new CutFinder(0)
  #readings: Reading[] = []
  /** The floor of the cut that waits for transactions. */
  #waiting: Reading | undefined
  #last: Cut | undefined
  #drought: number | undefined

  constructor(random: Random, count: (name: string) => void) {
    this.#random = random
    this.#count = count
    this.#application = new Application(random)
  }

  run(): void {
    for (let search = 0; search < SEARCHES; search++) {
      this.#begin()
      for (let round = 0; round < ROUNDS; round++) this.#round()
    }
    this.#application.drain()
    for (let round = 0; round < 4; round++) this.#round(false)
    const short = this.#application.logs.find((log, index) => this.#last?.logs[index]?.end !== log.end)
    ok(!short, `the cut does not reach the end of ${short?.name} on an idle source`)
    ok(this.#finder.size === 0, `the finder keeps ${this.#finder.size} entries on an idle source`)
  }

  /** Mostly a moment, and sometimes long enough for several transactions. */
  #pass(): void {
    this.#application.run(Math.floor(this.#random() * (this.#random() < 0.04 ? 60 : 1.5)))
  }

  /** Each mirror is somewhere behind its source, and the groups' partitions are read from their last stable offsets. */
  #begin(): void {
    const { logs, committed } = this.#application
    this.#finder = new CutFinder(logs.length)
    this.#readings = []
    this.#waiting = undefined
    this.#drought = undefined
    for (const [index, log] of logs.entries()) {
      this.#pass()
      const position = log.topic === OFFSETS_TOPIC ? log.stableEnd : this.#somewhere(log, this.#positions.get(log) ?? 0)
      this.#positions.set(log, position)
      for (const { first, producer } of log.topic === OFFSETS_TOPIC ? [] : openAt(log, position))
        this.#finder.add(index, ['data', first, first + 1, String(producer?.id), producer?.epoch ?? 0])
    }
    this.#pass()
    this.#finder.addCommitted([...committed.values()].map(commit => this.#commitOf(commit, -1)))
  }

  #round(maySkip = true): void {
    const { logs } = this.#application
    const reading = { starts: logs.map(({ start }) => start), ends: logs.map(() => 0) }
    for (const [index, log] of this.#application.shuffled([...logs.entries()])) {
      this.#pass()
      reading.ends[index] = log.end
    }
    this.#readings.push(reading)
    for (const [index, log] of logs.entries()) this.#fetch(index, log, this.#somewhere(log, reading.ends[index] ?? 0))
    const [floor, horizon, limit] = this.#readings.slice(-3)
    if (!floor || !horizon || !limit || (maySkip && this.#random() < 0.1)) return
    const readings = { floor: floor.ends, horizon: horizon.ends, limit: limit.ends }
    if (this.#waiting) this.#check(this.#finder.finish(readings), this.#waiting)
    if (!this.#waiting) this.#check(this.#finder.find(readings), floor)
  }

  /** A cut may wait only for a transaction that has no marker below the horizon. */
  #describe(start: TransactionStart): void {
    const { logs } = this.#application
    const transaction = logs[start.log]?.batchAt[start.offset]?.transaction
    const horizon = this.#readings.at(-2)?.ends[start.log] ?? 0
    const marker = logs[start.log]?.batches.find(is => is.transaction === transaction && is.kind !== 'data')
    ok(transaction && (marker?.first ?? Infinity) >= horizon, 'a cut waits for a transaction that has ended')
    if (!transaction.outcome) this.#finder.passOngoing(start)
  }

  #fetch(index: number, log: Log, end: number): void {
    const position = this.#positions.get(log) ?? 0
    for (const { kind, first, end: next, producer, commits } of new Set(log.batchAt.slice(position, end))) {
      const ofBatch = commits.map((commit, delta) => this.#commitOf(commit, first + delta))
      const isKnown = this.#finder.add(index, [kind, first, next, String(producer?.id), producer?.epoch ?? 0], ofBatch)
      ok(isKnown, `offset ${first} of ${log.name} passes for transaction version 1`)
    }
    this.#positions.set(log, Math.max(position, end))
  }

  /** True if the last transaction of a producer id got a marker between the horizon and the limit. */
  #hasIdEnded(): boolean {
    const [horizon, limit] = this.#readings.slice(-2)
    return this.#application.logs.some((log, index) =>
      log.batchAt
        .slice(horizon?.ends[index], limit?.ends[index])
        .some(({ kind, transaction }) => kind !== 'data' && transaction?.epoch === LAST_EPOCH),
    )
  }

  #check(result: CutResult, floor: Reading): void {
    this.#count(`results of kind ${result.kind}`)
    this.#waiting = result.kind === 'waiting' ? floor : undefined
    if (result.kind === 'waiting') {
      for (const start of result.transactions) this.#describe(start)
      return
    }
    if (result.kind !== 'cut') {
      if (this.#drought === undefined) return
      if (!this.#hasIdEnded()) this.#drought++
      ok(result.kind === 'incomplete' && this.#drought <= DROUGHT_MAX, `the cuts have stopped: ${result.kind}`)
      return
    }
    const { cut } = result
    const { logs } = this.#application
    const failedOver = new Map(
      logs.map((log, index) => {
        const { end = 0, stableEnd, neededFrom = 0 } = cut.logs[index] ?? {}
        ok(end >= Math.max(floor.ends[index] ?? 0, this.#last?.logs[index]?.end ?? 0), `${log.name} has gone back`)
        if (log.topic === OFFSETS_TOPIC) return [log, { start: 0, end, batches: [] }]
        ok(stableEnd === (openAt(log, end)[0]?.first ?? end), `${log.name} has the wrong stable end ${stableEnd}`)
        const start = Math.min(floor.starts[index] ?? 0, neededFrom)
        return [log, { start, end, batches: log.batches.filter(({ first }) => first < end) }]
      }),
    )
    const problem = judge(this.#application, {
      logOf: log => failedOver.get(log) ?? { start: 0, end: 0, batches: [] },
      commits: ({ id, epoch }) => cut.commits.some(each => each.producerId === String(id) && each.epoch === epoch),
      writeBack: cut.writeBack,
      offsetOf: (group, log) => cut.offsets.find(each => each.group === group && logs[each.log] === log)?.offset,
    })
    ok(problem === undefined, `a cut is wrong: ${problem} (${JSON.stringify(this.#application.features)})`)
    if (cut.commits.length > 0) this.#count('cuts that commit an open transaction')
    if (cut.writeBack.length > 0) this.#count('cuts with transactions to write back')
    this.#last = cut
    this.#drought = 0
  }

  /** The beginning of a batch from this offset on, or the log end. */
  #somewhere(log: Log, from: number): number {
    return log.batchAt[from + Math.floor(this.#random() * 1.5 * (log.end - from))]?.first ?? log.end
  }

  #commitOf(commit: Batch['commits'][number], at: number) {
    const log = this.#application.logs.indexOf(this.#application.log(commit))
    return { group: commit.group, log, offset: commit.offset, metadata: '', at }
  }
}

/** The first batch of each transaction that is open at this offset. */
function openAt({ batches }: Log, offset: number): Batch[] {
  const open = new Map<Batch['transaction'], Batch>()
  for (const batch of batches) {
    if (batch.first >= offset) break
    if (batch.kind !== 'data') open.delete(batch.transaction)
    else if (!open.has(batch.transaction)) open.set(batch.transaction, batch)
  }
  return [...open.values()]
}
