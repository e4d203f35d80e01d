/** A super user that writes to one mirror, and the operator who then follows the remedy in the mirror's status. */
import { match, strictEqual } from 'node:assert/strict'
import { eventually } from '../eventually.ts'
import type { MirrorLink } from '../scenarios/mirror-link.ts'
import type { TopicSide } from '../scenarios/topic-side.ts'
import { SACRIFICED } from './client-load.ts'

export type Remedy = 'mirror again' | 'delete records'

const WAIT = { intervalMs: 250 }

export class ForeignWriter {
  readonly #here: TopicSide
  readonly #link: () => MirrorLink
  #damage: { readonly partition: number; readonly remedy: Remedy } | undefined

  constructor(here: TopicSide, link: () => MirrorLink) {
    this.#here = here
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
      match(reasons, /offsets? \d+.*delete the mirror topic and mirror it again, or delete all records/)
    }, WAIT)
    if (remedy === 'mirror again') {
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
