/** Lets the job of a SetFixture commit a receipt with a second transactional producer, before it commits its offsets. */
import { isControl } from '../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { decodeControlRecord } from '../../kafka/protocol/batches/control-batch.ts'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { ORDERS, QUIET_ORDERS, type SetFixture } from './set-fixture.ts'
import { offsetsPlace, type Place } from './source-writer.ts'

const ID = 30

export class SecondProducer {
  readonly #fixture: SetFixture
  readonly #places: readonly Place[]
  /** The offset that the job has committed after each transaction. Index = epoch. */
  readonly #offsets: number[] = []
  #unmarked: Place[] = []

  constructor(fixture: SetFixture, places: readonly Place[]) {
    this.#fixture = fixture
    this.#places = places
  }

  get isIdle(): boolean {
    return this.#unmarked.length === 0
  }

  /** Commits a transaction that has offsets of the group, and no receipt. */
  commitOffsets(group = 'archive', input: Place = QUIET_ORDERS): void {
    const { writer } = this.#fixture
    const commit = { ...input, group, offset: writer.log(input).highWatermark }
    writer.write(offsetsPlace(group), [commit], { id: ID, epoch: this.#offsets.length })
    this.#offsets.push(Infinity)
    writer.mark(offsetsPlace(group), 'commit', { id: ID, epoch: this.#offsets.length })
  }

  /** Processes one order. Kafka acknowledges the receipt's commit before it writes the markers. */
  work(): void {
    const { writer } = this.#fixture
    for (const place of this.#places) writer.write(place, 1, { id: ID, epoch: this.#offsets.length })
    this.#unmarked = [...this.#places]
    this.#fixture.work(1)
    this.#offsets.push(writer.log(ORDERS).highWatermark)
  }

  mark(): void {
    for (const place of this.#unmarked.splice(0))
      this.#fixture.writer.mark(place, 'commit', { id: ID, epoch: this.#offsets.length })
  }

  /** The epochs of the receipts that the job skips or the operator writes back, and that do not then exist exactly once. */
  damaged(rows: readonly AlterMirrorRow[]): number[] {
    const { cluster } = this.#fixture
    const named = rows.flatMap(({ consistency }) => consistency?.exports?.transactions ?? [])
    const isNamed = (epoch: number): boolean => named.includes(`${ID}:${epoch}`)
    const needed = this.#offsets.flatMap((offset, epoch) =>
      offset <= (this.#fixture.offsetOf() ?? 0) || isNamed(epoch) ? epoch : [],
    )
    return this.#places.flatMap(({ topic, partition }) => {
      const kept = cluster.topicNamed(topic)?.logs[partition]?.batches.map(({ bytes }) => bytes) ?? []
      const files = [...cluster.holds.exports.values()].filter(is => is.topic === topic && is.partition === partition)
      const found = [
        ...committedIn(Buffer.concat(kept)),
        ...files.flatMap(({ batches }) => committedIn(batches)).filter(isNamed),
      ]
      return needed.filter(epoch => found.filter(each => each === epoch).length !== 1)
    })
  }
}

function committedIn(bytes: Buffer): number[] {
  const own = [...batchesIn(bytes)].filter(({ producerId }) => producerId === BigInt(ID))
  return own.flatMap((header, index) => {
    const next = own[index + 1]
    const isCommitted = !isControl(header) && next && decodeControlRecord(bytes, next)?.type === 'commit'
    return isCommitted ? header.producerEpoch : []
  })
}
