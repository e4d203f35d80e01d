/** Three nodes under random freezes, restarts and lost messages. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { chosenSeed } from '../../../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../../core/fakes/seeded-random.ts'
import { uuidFromBytes } from '../../../../core/uuid.ts'
import type { Interception } from './fakes/bench-process.ts'
import { type BenchNode, MembersBench } from './fakes/members-bench.ts'

const FAULTS = 12
/** Produce, Fetch, and the APIs of groups and transactions. */
const API_KEYS = [0, 1, 10, 11, 12, 14, 22, 24, 25, 26, 28]
const topicId = uuidFromBytes(Buffer.alloc(16, 7))
const lost = (): Promise<never> => Promise.reject(new Error('the connection was reset'))
const counterOf = ({ store }: BenchNode): string[] => store.get('counter')?.toString().split(' ') ?? []

const seed = chosenSeed()
test(`leases never overlap and no acknowledged put is lost, seed ${seed}`, t => runHistory(t, seed))

async function runHistory(t: TestContext, seed: number): Promise<void> {
  const bench = await MembersBench.start(t)
  const random = seededRandom(seed)
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] as T
  const nodes = [await bench.join(1), await bench.join(2), await bench.join(3)]
  const lastWriters = new Map<number, { node: BenchNode; tenureId: number | undefined }>()
  const endedTenures = new Map<BenchNode, Set<number | undefined>>()
  const acknowledged: string[] = []
  let puts = 0

  const checkLeases = (): void => {
    for (let partition = 0; partition < 6; partition++) {
      const [node, ...others] = nodes.filter(({ membership: one }) => one.hasLease() && one.owns(topicId, partition))
      equal(others.length, 0, `partition ${partition} has several writers`)
      if (!node) continue
      const tenureId = node.membership.tenureOf(topicId, partition)?.id
      const last = lastWriters.get(partition)
      if (last && last.node !== node)
        endedTenures.set(last.node, new Set(endedTenures.get(last.node)).add(last.tenureId))
      ok(!endedTenures.get(node)?.has(tenureId), `a tenure of partition ${partition} outlived another writer`)
      lastWriters.set(partition, { node, tenureId })
    }
  }
  /** Read, modify, write: a put that overwrites a newer value loses an entry. */
  const putEntry = (node: BenchNode): void => {
    const entry = String(puts++)
    node.store.put('counter', Buffer.from([...counterOf(node), entry].join(' '))).then(
      () => acknowledged.push(entry),
      () => {},
    )
  }
  const restart = async (index: number, node: BenchNode): Promise<void> => {
    if (random() < 0.5) node.process.disconnect()
    node.process.thaw()
    await bench.settled(node.close())
    const next = await bench.open(index + 1)
    nodes[index] = next
    next.start('http://restarted').catch(() => {})
  }

  for (let fault = 0; fault < FAULTS; fault++) {
    const node = pick(nodes)
    await pick([
      () => node.process.freeze(),
      () => node.process.thaw(),
      () => restart(nodes.indexOf(node), node),
      () => {
        for (const key of API_KEYS)
          node.process.intercept({ key }, pick<Interception>([lost, deliver => deliver().then(lost)]))
      },
    ])()
    const untilMs = bench.clock.monotonicMs() + pick([200, 2000, 12_000])
    await bench.until(() => {
      checkLeases()
      if (random() < 0.05) putEntry(pick(nodes))
      return bench.clock.monotonicMs() >= untilMs
    })
  }

  for (const node of nodes) node.process.thaw()
  await bench.until(() => {
    checkLeases()
    return nodes.every(({ membership }) => membership.hasLease() && membership.liveNodes().length === nodes.length)
  })
  for (const { store, membership } of nodes) await bench.settled(store.put(`end/${membership.nodeId}`, Buffer.alloc(1)))
  const expected = [...acknowledged]
  const stored = counterOf(await bench.open(9))
  deepEqual(stored.filter(entry => expected.includes(entry)).sort(), expected.sort())
}
