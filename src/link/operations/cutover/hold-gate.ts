/** Keeps a cutover from holding forwarded producers while it waits for something that does not need the hold. */
import { mapAll } from '../../../core/async/bounded-work.ts'
import type { CutoverRecord } from '../../api/cutover-api.ts'
import type { CutoverLink } from './cutover-link.ts'
import { schemaBlockers } from './schema-checks.ts'

/** A held record must outlast the rollback too, within its producer's `delivery.timeout.ms` of usually two minutes. */
const HOLD_MS_MAX = 30_000
/** For the promote after a quiet period that the operator has chosen. */
const AFTER_QUIET_PERIOD_MS = 10_000

export const holdLimitMs = ({ quietPeriodMs }: CutoverRecord): number =>
  Math.max(HOLD_MS_MAX, quietPeriodMs + AFTER_QUIET_PERIOD_MS)

export class HoldGate {
  /** By source topic and partition, the high watermarks at the first poll. Steady producers always have a later transaction. */
  readonly #ends = new Map<string, ReadonlyMap<number, number>>()

  /** What the hold waits for. */
  async poll(link: CutoverLink): Promise<string | undefined> {
    const { mirrors, source, signal } = link
    const open = await mapAll(mirrors, async ({ sourceTopic, startOffsets }) => {
      const latest = (isolation: 'read_committed' | 'read_uncommitted') =>
        source.listOffsets(sourceTopic, [...startOffsets.keys()], { spec: 'latest', isolation, signal })
      const ends = this.#ends.get(sourceTopic) ?? (await latest('read_uncommitted'))
      this.#ends.set(sourceTopic, ends)
      const stable = [...(await latest('read_committed'))]
      return stable.flatMap(([partition, offset]) =>
        offset < (ends.get(partition) ?? 0)
          ? `${sourceTopic}-${partition} has an open transaction at offset ${offset}`
          : [],
      )
    })
    return open.flat()[0] ?? schemaBlockers(link)[0]?.message
  }
}
