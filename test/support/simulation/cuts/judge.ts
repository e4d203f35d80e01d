/** Restarts the applications on failed-over logs. It knows nothing of how a cut is found. */
import type { Producer } from '../../../../src/link/fakes/source-writer.ts'
import { type Application, type Batch, keyOf, type Log, type Transaction } from './application.ts'

export interface FailedOverLog {
  readonly start: number
  readonly end: number
  /** Those that begin below the end. */
  readonly batches: readonly Batch[]
}

export interface FailedOver {
  logOf(log: Log): FailedOverLog
  /** Whether a transaction that is open at the end of a log gets a COMMIT marker. */
  commits(transaction: Producer): boolean
  offsetOf(group: string, log: Log): number | undefined
  /** The transactions that the operator is told to write back. */
  readonly writeBack: readonly string[]
}

/** Neither purged nor compacted, so every record of a transaction must be there. */
const isKept = ({ log }: Batch): boolean => ['in', 'out', 'peeked'].includes(log.topic)

/** Returns what a crash of the source could not have left, or undefined. */
export function judge(application: Application, after: FailedOver): string | undefined {
  const committed = new Map<Log, Batch[]>()
  for (const log of application.logs) {
    const { end, batches } = after.logOf(log)
    if ((batches.at(-1)?.end ?? 0) > end) return `${log.name} ends at ${end}, in the middle of a batch`
    const ahead = application.groups.find(group => (after.offsetOf(group, log) ?? 0) > end)
    if (ahead) return `the group ${ahead} is beyond the end of ${log.name}`
    committed.set(log, readCommitted(batches, after))
  }
  const read = (log: Log, from = 0) => valuesIn(committed.get(log) ?? [], Math.max(from, after.logOf(log).start))
  const all = new Set([...committed.values()].flat())
  return (
    brokenTransaction(application, all) ??
    lostTransaction(application, after, all) ??
    wrongCount(application, after, read) ??
    wrongCopy(application, after, read)
  )
}

function readCommitted(batches: readonly Batch[], after: FailedOver): Batch[] {
  const outcomes = new Map<number, boolean>()
  const isCommitted = ({ kind, producer }: Batch): boolean => {
    if (!producer) return true
    if (kind === 'data') return outcomes.get(producer.id) ?? after.commits(producer)
    outcomes.set(producer.id, kind === 'commit')
    return false
  }
  return batches.toReversed().filter(isCommitted).reverse()
}

function valuesIn(batches: readonly Batch[], from: number, to = Number.POSITIVE_INFINITY): string[] {
  const found: string[] = []
  for (const { first, values } of batches)
    for (const [index, value] of values.entries()) if (first + index >= from && first + index < to) found.push(value)
  return found
}

function brokenTransaction({ transactions }: Application, committed: ReadonlySet<Batch>): string | undefined {
  const nameOf = ({ id, epoch }: Transaction) => `the transaction ${id}/${epoch}`
  const lost = new Map<number, Transaction>()
  for (const transaction of transactions) {
    const { batches, outcome, owner } = transaction
    const missing = batches.find(batch => isKept(batch) && !committed.has(batch))
    if (!batches.some(batch => committed.has(batch))) {
      if (missing && outcome === 'commit') lost.set(owner, transaction)
      continue
    }
    if (outcome !== 'commit') return `${nameOf(transaction)} is committed, but not at the source`
    if (missing) return `${nameOf(transaction)} lacks offset ${missing.first} of ${missing.log.name}`
    const earlier = lost.get(owner)
    if (earlier) return `${nameOf(transaction)} is committed without ${nameOf(earlier)} of the same producer`
  }
  return undefined
}

/** A stage may have waited for any transaction of a feeder before it committed its offsets. */
function lostTransaction(
  application: Application,
  after: FailedOver,
  committed: ReadonlySet<Batch>,
): string | undefined {
  const { acknowledged, features } = application
  const commitsOf = ({ batches }: Transaction): Batch['commits'] => batches.flatMap(({ commits }) => commits)
  const isAbsent = (each: Transaction): boolean =>
    !each.batches.some(batch => committed.has(batch)) && commitsOf(each).length === 0
  const nameOf = ({ id, epoch }: Transaction): string => `${id}:${epoch}`
  const surplus = after.writeBack.find(name => !acknowledged.some(each => nameOf(each) === name && isAbsent(each)))
  if (surplus) return `the transaction ${surplus} must not be written back`
  // A consumer of uncommitted records takes a cut forward in time.
  if (features.peeker) return undefined
  const last = acknowledged.findLastIndex(each =>
    commitsOf(each).some(commit => commit.offset === after.offsetOf(commit.group, application.log(commit))),
  )
  const lost = acknowledged.slice(0, last + 1).find(each => isAbsent(each) && !after.writeBack.includes(nameOf(each)))
  return lost && `the transaction ${nameOf(lost)} is lost, although it was committed before the groups' offsets`
}

type Read = (log: Log, from?: number) => string[]

function wrongCount(application: Application, after: FailedOver, read: Read): string | undefined {
  const unread = (log: Log) => read(log, after.offsetOf(application.groupOf[log.topic] ?? '', log))
  const moved = application.logsOf('in').flatMap(unread)
  const counted: string[] = []
  for (const log of application.logsOf('repartition')) {
    const { partition } = log
    const state = Number(read(application.log({ topic: 'changelog', partition })).at(-1) ?? 0)
    const out = read(application.log({ topic: 'out', partition }))
    if (state !== out.length) return `out-${partition} has ${out.length} records, but the restored count is ${state}`
    const gap = out.findIndex((value, index) => !value.endsWith(`=${index + 1}`))
    if (gap >= 0) return `out-${partition} lacks the count ${gap + 1}`
    counted.push(...out.map(value => value.slice(0, value.indexOf('='))), ...unread(log))
    counted.push(...moved.filter(value => keyOf(value, application.partitions) === partition))
  }
  const inputs = application.logsOf('in').flatMap(log => read(log))
  return difference('counted', inputs, counted)
}

function wrongCopy(application: Application, after: FailedOver, read: Read): string | undefined {
  const passed = application
    .logsOf('in')
    .flatMap(log => valuesIn(after.logOf(log).batches, 0, after.offsetOf('peeker', log) ?? 0))
  return difference('peeked', passed, read(application.log({ topic: 'peeked', partition: 0 })))
}

function difference(action: string, inputs: readonly string[], outputs: readonly string[]): string | undefined {
  const left = new Set(inputs)
  const extra = outputs.find(value => !left.delete(value))
  if (extra) return `the input ${extra} is ${action} ${inputs.includes(extra) ? 'twice' : 'although it is absent'}`
  return left.size > 0 ? `the input ${[...left][0]} is never ${action}` : undefined
}
