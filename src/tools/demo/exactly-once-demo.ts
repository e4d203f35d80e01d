/** `lockstep demo --exactly-once`: two links mirror the same transfers, and only one of them has a consistency set. */
import { sleep } from '../../core/async/clock.ts'
import { grouped } from '../../core/counted.ts'
import type { AlterRow } from '../../rest/schemas/mirrors.ts'
import { setOutcomes } from '../../rest/text/consistency-text.ts'
import { DemoError } from './demo-error.ts'
import { type DemoStage, unexpectedEnd } from './demo-stage.ts'
import { interrupted } from './mirror-steps.ts'
import type { NodeProcess } from './node-process.ts'
import { TopicClient } from './topic-client.ts'
import { runTransfers, type Transfer } from './transfers.ts'

interface Link {
  readonly name: string
  readonly prefix: string
  readonly configs: Readonly<Record<string, string>>
}

interface Books {
  readonly debits: readonly Transfer[]
  readonly credits: readonly Transfer[]
}

const TOPICS = ['debits', 'credits'] as const
const PARTITIONS = 3
const SETS = JSON.stringify({ sets: [{ name: 'bank', topics: TOPICS }] })
const WITH_SET: Link = { name: 'west', prefix: '', configs: { 'mirror.consistency.sets': SETS } }
const WITHOUT_SET: Link = { name: 'plain', prefix: 'plain.', configs: { 'cluster.link.prefix': 'plain.' } }
const LINKS = [WITH_SET, WITHOUT_SET]
/** The cut must contain this many transfers before the credits fall behind, by `TRANSFERS_BEHIND`. */
const TRANSFERS_IN_CUT = 50
const TRANSFERS_BEHIND = 30
const POLL_MS = 50
const WAIT_MS_MAX = 60_000

/** Resolves to the lines with the results. Rejects unless the books of the set balance. */
export async function playExactlyOnce(stage: DemoStage): Promise<string> {
  const [west, east] = await Promise.all([stage.startNode('west', 1), stage.startNode('east', 2)])
  stage.io.err(`west (${west.kafka}) and east (${east.kafka}) are ready, data in ${stage.folder}\n`)
  const play = async (): Promise<string> => await settle(stage, east, await transferUntilKilled(stage, west, east))
  return Promise.race([play(), unexpectedEnd(west), unexpectedEnd(east), interrupted(stage.signal)])
}

/** Resolves to the time at which west acknowledged each transfer, by its id. */
async function transferUntilKilled(
  stage: DemoStage,
  west: NodeProcess,
  east: NodeProcess,
): Promise<Map<number, number>> {
  const { clock, signal, io } = stage
  const { admin } = east
  for (const topic of TOPICS) await west.createTopic(topic, PARTITIONS)
  for (const { name, configs } of LINKS) {
    const options = { configs: { 'bootstrap.servers': west.kafka, ...configs }, sourceClusterId: west.clusterId }
    await admin.createLink(name, options)
    for (const topic of TOPICS) await admin.createMirror(name, topic)
  }
  const connect = (topic: string): Promise<TopicClient> => TopicClient.connect(west.kafka, topic, clock)
  const clients = [await connect('debits'), await connect('credits')] as const
  const committed = new Map<number, number>()
  const transfers = runTransfers(stage, clients, ({ id }) => committed.set(id, clock.nowMs()))
  /** `blocker` resolves to what is still missing. */
  const until = async (blocker: () => Promise<string | false>): Promise<void> => {
    const deadlineMs = clock.monotonicMs() + WAIT_MS_MAX
    for (let missing = await blocker(); missing; missing = await blocker()) {
      if (clock.monotonicMs() > deadlineMs) throw new DemoError(`after ${WAIT_MS_MAX / 1000} s, ${missing}`)
      signal.throwIfAborted()
      await sleep(clock, POLL_MS, signal)
    }
  }
  const fallBehind = async (): Promise<void> => {
    io.err('each transfer is a transaction at west, with a debit in one topic and a credit in another\n')
    io.err('east mirrors both topics twice: with the consistency set "bank", and without a set\n')
    await until(async () => {
      const [set] = (await admin.describeLink(WITH_SET.name)).consistency_sets ?? []
      if (set?.state !== 'CONSISTENT') return `the set is ${set?.state}: ${set?.reason}`
      return committedBefore(committed, set.cut_time_ms).length < TRANSFERS_IN_CUT && 'the cut has too few transfers'
    })
    io.err('the set is CONSISTENT; pausing both mirrors of the credits, so that they lag\n')
    await Promise.all(LINKS.map(({ name, prefix }) => admin.alterMirrors(name, 'pause', [`${prefix}credits`])))
    const count = committed.size + TRANSFERS_BEHIND
    await until(async () => committed.size < count && 'west has stopped committing transfers')
  }
  try {
    await Promise.race([fallBehind(), transfers])
    await west.kill()
    io.err(`west is killed with SIGKILL after ${grouped(committed.size)} transfers; failing over\n`)
    return committed
  } finally {
    for (const client of clients) client.close()
  }
}

const committedBefore = (committed: ReadonlyMap<number, number>, timeMs: number | null | undefined): number[] =>
  [...committed].flatMap(([id, atMs]) => (atMs < (timeMs ?? 0) ? id : []))

async function settle(stage: DemoStage, east: NodeProcess, committed: ReadonlyMap<number, number>): Promise<string> {
  const [[rows, books], [, plain]] = await Promise.all([
    failOver(stage, east, WITH_SET),
    failOver(stage, east, WITHOUT_SET),
  ])
  const [outcome] = setOutcomes(rows, stage.clock.nowMs())
  if (!outcome?.isConsistent) throw new DemoError(outcome?.full ?? 'the failover has not reported the set')
  stage.io.err(`${outcome.brief} A read_committed consumer of east finds:\n`)
  const lines = `Without a set: ${booksText(plain)}\nWith the set:  ${booksText(books)}`
  if (splitOf(books) > 0 || totalOf(books.debits) !== totalOf(books.credits))
    throw new DemoError(`the books do not balance\n${lines}`)
  const ids = new Set(books.debits.map(({ id }) => id))
  const lost = committedBefore(committed, rows[0]?.consistency?.cut_time_ms).filter(id => !ids.has(id))
  if (lost.length > 0) throw new DemoError(`east lacks ${lost.length} transfers from before the cut\n${lines}`)
  return `${lines}\nThe books balance, and have every transfer from before the cut.`
}

async function failOver(stage: DemoStage, east: NodeProcess, { name, prefix }: Link): Promise<[AlterRow[], Books]> {
  const topics = TOPICS.map(topic => prefix + topic)
  const rows = await east.admin.alterMirrors(name, 'failover', topics)
  const refused = rows.find(row => row.error_code)
  if (refused) throw new DemoError(`the failover of ${refused.mirror_topic_name} failed: ${refused.error_message}`)
  await east.admin.waitForMirrors(name, 'failover', topics, { signal: stage.signal, pollIntervalMs: POLL_MS })
  const read = async (topic: string): Promise<Transfer[]> => {
    const client = await TopicClient.connect(east.kafka, prefix + topic, stage.clock)
    const values = await client.committedValues().finally(() => client.close())
    return values.map(value => JSON.parse(value))
  }
  return [rows, { debits: await read('debits'), credits: await read('credits') }]
}

const totalOf = (transfers: readonly Transfer[]): number => transfers.reduce((sum, { amount }) => sum + amount, 0)

/** The transfers that lack their debit or their credit. */
function splitOf({ debits, credits }: Books): number {
  const entries = Map.groupBy([...debits, ...credits], ({ id }) => id)
  return [...entries.values()].filter(({ length }) => length !== 2).length
}

function booksText(books: Books): string {
  const sides = TOPICS.map(topic => `${grouped(books[topic].length)} ${topic} ($${grouped(totalOf(books[topic]))})`)
  return `${sides.join(', ')}, ${grouped(splitOf(books))} transfers split`
}
