/** Mirrors a growing source through a seeded sequence of faults. */
import type { Fault } from './fake-kafka.ts'
import { EXPIRATION_MS, type FakeNode, LEASE_MS, MirrorFixture, REQUEST_TIMEOUT_MS } from './mirror-fixture.ts'

export const PARTITIONS = 2

/** Ends the history while requests are still lost and delayed. */
type Stop = (fixture: MirrorFixture, owner: FakeNode) => Promise<void>

/**
 * Within the assumptions, a request arrives within the request timeout or never, and only the mirror writes. Beyond
 * them, anything can arrive at any time, the destination loses records, and the source is compacted between retries.
 */
export async function simulate(
  seed: number,
  { isWithinAssumptions, stop }: { isWithinAssumptions: boolean; stop?: Stop },
): Promise<MirrorFixture> {
  const fixture = new MirrorFixture({ seed, partitions: PARTITIONS })
  const { clock, kafka, random } = fixture
  const below = (bound: number) => Math.floor(random() * bound)
  const oneOf = <T>(...choices: T[]): T => choices[below(choices.length)] as T
  const kinds = oneOf(['r'], ['o'], ['r', 'r', 'o'])
  const gapShare = oneOf(0, 0.1, 0.4)
  const faultShare = oneOf(0.01, 0.05, 0.15)
  const delayMsMax = isWithinAssumptions ? REQUEST_TIMEOUT_MS - 100 : 3 * REQUEST_TIMEOUT_MS
  const produce = () => {
    for (let left = below(30); left > 0; left--)
      fixture.produce(random() < gapShare ? '-'.repeat(oneOf(1, 1, 2, 7)) : oneOf(...kinds))
  }
  fixture.startOffset = oneOf(0, 0, 1 + below(300))
  fixture.policy = { gaps: oneOf('markers', 'markers', 'transactions'), tombstones: random() < 0.2 }
  if (fixture.policy.tombstones) for (const partition of kafka.partitions) partition.cleanupPolicy = 'compact,delete'
  fixture.fetchSize = () => 1 + below(60)
  kafka.faultOf = () =>
    random() < faultShare
      ? oneOf<Fault>({ kind: 'drop' }, { kind: 'lose-response' }, { kind: 'refuse' }, delay(), delay())
      : undefined
  const delay = (): Fault => ({ kind: 'delay', ms: below(oneOf(300, delayMsMax)) })
  let owner = fixture.assign()
  let uncleanAtMs = Number.NEGATIVE_INFINITY
  const takeOver = (isClean: boolean) => {
    if (!isClean) uncleanAtMs = clock.monotonicMs()
    const idle = fixture.nodes.filter(node => node.tenure && clock.monotonicMs() >= node.leaseEndMs)
    owner = fixture.assign(oneOf(undefined, ...idle), { isClean: clock.monotonicMs() - uncleanAtMs > 60_000 })
  }
  const elect = (mayLoseRecords: boolean) => {
    const partition = kafka.partition(below(PARTITIONS))
    const floor = mayLoseRecords ? Math.max(partition.logStart, partition.logEnd - 10) : partition.highWatermark
    partition.elect(below(3), floor + below(partition.logEnd - floor + 1))
    void kafka.replicate(partition)
  }
  const events: (() => void | Promise<void>)[] = [
    () => {
      for (const partition of kafka.partitions) partition.expireProducers(clock.nowMs() - EXPIRATION_MS)
    },
    () => {
      // A coordinator repeats its marker after a leader change, which empty transactions cannot survive.
      if (fixture.policy.gaps === 'markers' || !isWithinAssumptions) elect(false)
    },
    () => fixture.resume(owner),
    () => {
      fixture.kill(owner)
      takeOver(false)
    },
    () => {
      owner.leaseEndMs = clock.monotonicMs() + below(isWithinAssumptions ? LEASE_MS : 20 * LEASE_MS)
      takeOver(false)
    },
    async () => {
      owner.leaseEndMs = 0
      takeOver(await fixture.result(owner.appender.drain()))
    },
  ]
  const beyond: (() => void)[] = [
    () => fixture.writeForeign(below(PARTITIONS)),
    () => elect(true),
    () => {
      for (const partition of kafka.partitions) partition.producers.clear()
    },
    () => {
      for (let left = 3; left > 0; left--) fixture.compacted.add(kafka.partition(0).logEnd + below(5))
    },
  ]
  if (!isWithinAssumptions) events.push(oneOf(...beyond))

  for (let step = 0; step < 25; step++) {
    produce()
    await clock.advance(oneOf(below(20), below(200), below(2 * REQUEST_TIMEOUT_MS)))
    if (random() < 0.6) await oneOf(...events)()
  }
  if (stop) return await stop(fixture, owner).then(() => fixture)
  kafka.faultOf = () => undefined
  await fixture.caughtUp(owner)
  // Every delayed request arrives, and the idle logs are checked.
  await clock.advance(20 * LEASE_MS + 2 * delayMsMax)
  await fixture.caughtUp(owner)
  return fixture
}
