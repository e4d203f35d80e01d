/** Nodes of client mode on one broker in memory, under a manual clock. */
import { createHmac } from 'node:crypto'
import type { TestContext } from 'node:test'
import { TestNode, type TestNodeOptions } from '../../../../../broker/server/fakes/test-node.ts'
import { ManualClock } from '../../../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../../../core/fakes/seeded-random.ts'
import { silentLogger } from '../../../../../core/logger.ts'
import type { StateLog } from '../../../../../link/ports/index.ts'
import type { ProposalSignatures } from '../../../internal-topics/proposal-codec.ts'
import type { Members } from '../members.ts'
import { openMembers } from '../open-members.ts'
import { BenchProcess } from './bench-process.ts'

export interface BenchNode extends Members {
  readonly process: BenchProcess
}

const STEP_MS = 50
const WAIT_MS_MAX = 120_000

export function signaturesOf(key: string): ProposalSignatures {
  const sign = (bytes: Buffer): Buffer => createHmac('sha256', key).update(bytes).digest()
  return { sign, isGenuine: (bytes, signature) => sign(bytes).equals(signature) }
}

export class MembersBench {
  readonly clock: ManualClock
  readonly broker: TestNode
  readonly #nodes: BenchNode[] = []

  private constructor(clock: ManualClock, broker: TestNode) {
    this.clock = clock
    this.broker = broker
  }

  static async start(t: TestContext, options: Pick<TestNodeOptions, 'authorizer'> = {}): Promise<MembersBench> {
    const clock = new ManualClock()
    const file = new Map([
      ['group.initial.rebalance.delay.ms', '0'],
      ['offsets.topic.num.partitions', '1'],
      ['transaction.state.log.num.partitions', '1'],
    ])
    const bench = new MembersBench(clock, await TestNode.start({ ...options, clock, file }))
    t.after(() => bench.#close())
    return bench
  }

  /** A node that has loaded the state, and has not joined the group. */
  async open(nodeId: number, key = 'key'): Promise<BenchNode> {
    const process = new BenchProcess(this.broker, this.clock)
    const environment = {
      client: process.client,
      clock: process.clock,
      random: seededRandom(nodeId),
      logger: silentLogger,
    }
    const members = await this.settled(
      openMembers({ ...environment, nodeId, signatures: signaturesOf(key), statusTopic: '__lockstep_status' }),
    )
    const node = { ...members, process }
    this.#nodes.push(node)
    return node
  }

  async join(nodeId: number, key?: string): Promise<BenchNode> {
    const node = await this.open(nodeId, key)
    await this.settled(node.start(`http://node-${nodeId}`))
    return node
  }

  /**
   * A log of a new node, which takes over at `open` while all others are suspended. An older node resumes when its log
   * is used, and still believes that it is the link coordinator.
   */
  nextCoordinator(which: 'stateLog' | 'statusLog'): StateLog {
    let node: BenchNode | undefined
    const use = async (action: (log: StateLog) => Promise<void>): Promise<void> => {
      node?.process.thaw()
      if (node) await this.settled(action(node[which]))
    }
    return {
      open: async onRecords => {
        for (const { process } of this.#nodes) process.freeze({ stopsClock: true })
        node = await this.join(this.#nodes.length + 1)
        await use(log => log.open(onRecords))
      },
      append: records => use(log => log.append(records)),
      close: () => use(log => log.close()),
    }
  }

  /** Lets time pass until the promise settles. */
  async settled<T>(work: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([work]).then(() => {
      isSettled = true
    })
    await this.until(() => isSettled)
    return await work
  }

  async until(isReached: () => boolean): Promise<void> {
    const deadlineMs = this.clock.monotonicMs() + WAIT_MS_MAX
    await this.clock.advance(0)
    while (!isReached()) {
      if (this.clock.monotonicMs() > deadlineMs) throw new Error(`timed out waiting for ${isReached}`)
      await this.clock.advance(STEP_MS)
    }
  }

  pass(ms: number): Promise<void> {
    const endMs = this.clock.monotonicMs() + ms
    return this.until(() => this.clock.monotonicMs() >= endMs)
  }

  async #close(): Promise<void> {
    for (const { process } of this.#nodes) {
      process.disconnect()
      process.thaw()
    }
    await this.settled(Promise.all(this.#nodes.map(node => node.close())))
    await this.broker.close()
  }
}
