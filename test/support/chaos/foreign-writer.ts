/** A super user that writes to one mirror, and the operator who then discards its record. */
import { match, strictEqual } from 'node:assert/strict'
import { eventually } from '../eventually.ts'
import type { MirrorLink } from '../scenarios/mirror-link.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import { SACRIFICED } from './client-load.ts'

export type Remedy = 'mirror again' | 'delete records'

const KEPT_OFFSETS = 200
const WAIT = { intervalMs: 250 }

export class ForeignWriter {
  readonly #here: TopicSide
  readonly #there: TopicSide
  readonly #link: () => MirrorLink
  #damage: { readonly partition: number; readonly remedy: Remedy } | undefined

  constructor({ here, there }: { readonly here: TopicSide; readonly there: TopicSide }, link: () => MirrorLink) {
    this.#here = here
    this.#there = there
    this.#link = link
  }

  /** True from a write until its repair. */
  get hasWritten(): boolean {
    return this.#damage !== undefined
  }

  async write(partition: number, remedy: Remedy): Promise<void> {
    this.#damage = { partition, remedy }
    await eventually(() => this.#here.produce(SACRIFICED, { partition, records: [{ value: 'foreign' }] }), WAIT)
  }

  /** Throws unless the mirror fails with the offsets and the remedy. */
  async repair(): Promise<void> {
    if (!this.#damage) return
    const { partition, remedy } = this.#damage
    await eventually(async () => {
      const mirror = await this.#link().describe(SACRIFICED)
      strictEqual(mirror.mirror_status, 'FAILED', JSON.stringify(mirror))
      const reasons = [mirror, ...mirror.mirror_lags].map(({ reason }) => reason).join('\n')
      match(reasons, /offsets? \d+.*To export them and mirror the topic again/)
    }, WAIT)
    if (remedy === 'mirror again') {
      // This keeps the new copy short in a long run, and gives every partition a start offset to fill.
      const { partitions } = await this.#there.describe(SACRIFICED)
      const starts = partitions.map(({ logStart, lastStable }) => Math.max(logStart, lastStable - KEPT_OFFSETS))
      await this.#there.deleteRecords(SACRIFICED, Object.fromEntries(starts.entries()))
      await this.#here.deleteTopic(SACRIFICED)
      await eventually(() => this.#link().mirror(SACRIFICED), WAIT)
    } else {
      await eventually(() => this.#here.deleteRecords(SACRIFICED, { [partition]: -1 }), WAIT)
      await eventually(() => this.#link().must('resume', [SACRIFICED]), WAIT)
    }
    await this.#link().waitForStatus(SACRIFICED, 'ACTIVE')
    this.#damage = undefined
  }
}
