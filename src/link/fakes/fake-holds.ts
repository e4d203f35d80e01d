/** The real hold-back of a node over the partitions of a fake cluster, and the exports of the records that it drops. */

import { HeldTopics } from '../../broker/replica/held-topics.ts'
import type { Hold } from '../../broker/replica/leading/hold-back.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { ExportedTail, TailExports } from '../ports/index.ts'
import type { CrashingProcess } from './crashing-process.ts'
import type { FakePartition } from './fake-mirror-log.ts'

export type Leads = (topicId: Uuid, partition: number) => boolean

type Topics = ReadonlyMap<Uuid, { readonly logs: readonly FakePartition[] }>

export class FakeHolds {
  /** False for a destination in client mode. */
  isSupported = true
  /** `lockstep.log.local.max.bytes` of the nodes that start from now on. */
  bytesMax: number | undefined
  exportProblem: string | undefined
  /** By path. */
  readonly exports = new Map<string, ExportedTail & { readonly batches: Buffer }>()
  readonly #topics: Topics
  #storedTopicIds: readonly string[] = []
  #nodes: { readonly process: CrashingProcess; readonly leads: Leads; readonly held: HeldTopics }[] = []

  constructor(topics: Topics) {
    this.#topics = topics
  }

  /** A node starts, and opens the partitions that it leads. */
  start(process: CrashingProcess, leads: Leads): HeldTopics {
    const led = () => (process.killed ? [] : this.#partitions().filter(({ topicId, index }) => leads(topicId, index)))
    const save = (topicIds: readonly string[]) =>
      process.effect('store held topics', () => {
        this.#storedTopicIds = topicIds
      })
    const held = new HeldTopics({
      file: { topicIds: this.#storedTopicIds, save },
      partitions: led,
      bytesMax: this.bytesMax,
      // Without time, the traffic of a node with a disk limit stays unknown.
      clock: new ManualClock(),
      logger: silentLogger,
    })
    for (const { topicId, index, log } of led()) log.lead(held.of(topicId, index))
    this.#nodes = [...this.#nodes.filter(node => !node.process.killed), { process, leads, held }]
    return held
  }

  /** The hold with which a new partition is opened. */
  of(topicId: Uuid, partition: number): Hold | undefined {
    return this.#nodes.findLast(({ leads }) => leads(topicId, partition))?.held.of(topicId, partition)
  }

  tailExports(process: CrashingProcess): TailExports {
    const pathOf = ({ topic, partition, baseOffset, timeMs }: ExportedTail) =>
      `exports/${timeMs}/${topic}/${partition}-${baseOffset}`
    return {
      pathOf,
      assertWritable: async () => {
        if (this.exportProblem !== undefined) throw new Error(this.exportProblem)
      },
      write: async (tail, parts) => {
        const copies: Buffer[] = []
        for await (const part of parts) copies.push(Buffer.from(part))
        const batches = Buffer.concat(copies)
        await process.effect('export', () => void this.exports.set(pathOf(tail), { ...tail, batches }))
      },
    }
  }

  #partitions() {
    return [...this.#topics].flatMap(([topicId, { logs }]) =>
      logs.map((log, index) => ({
        topicId,
        index,
        log,
        hiddenBytes: log.hold.bytes,
        appendedBytes: 0,
        holdBack: (hold: Hold | undefined) => log.hold.change(hold, log.logEndOffset),
      })),
    )
  }
}
