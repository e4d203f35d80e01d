/**
 * The logs that a recovery point counts although they may not be on any disk. In joined mode, replication is enough for
 * the link coordinator's own knowledge, which a power failure ends. A stored recovery point would survive that failure,
 * so these logs are flushed before it is stored. Noticing the loss afterwards would be too late for a progress topic,
 * which has been mirrored up to the stored point by then.
 */
import { mapAll } from '../../../core/async/bounded-work.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { Destination } from '../../ports/index.ts'

/** This many logs are flushed without a delay. */
const FREE_FLUSHES = 100
/** Each further log delays the stored recovery point by this much, which bounds the rate of flushes. */
const FLUSH_SPACING_MS = 20
/** The nodes flush every log this often anyway. */
const SPACING_MS_MAX = 60_000

interface ClaimedLog {
  readonly topicId: Uuid
  readonly partition: number
}

export class ClaimedLogs {
  readonly #destination: Pick<Destination, 'replication' | 'openNodeLog' | 'topicById'>
  readonly #logs = new Map<string, ClaimedLog>()

  constructor(destination: Pick<Destination, 'replication' | 'openNodeLog' | 'topicById'>) {
    this.#destination = destination
  }

  add(topicId: Uuid, partition: number): void {
    this.#logs.set(`${topicId}/${partition}`, { topicId, partition })
  }

  /** How long after the last stored recovery point the next one is worth its flushes. */
  get spacingMs(): number {
    return Math.min(SPACING_MS_MAX, Math.max(0, this.#logs.size - FREE_FLUSHES) * FLUSH_SPACING_MS)
  }

  /** Flushes the logs that were added before the call. Rejects if one fails, and the next call repeats that one. */
  async flush(): Promise<void> {
    const destination = this.#destination
    await mapAll([...this.#logs], async ([key, claimed]) => {
      const { topicId, partition } = claimed
      // No request makes a Kafka broker flush. `RecentEnds` notices if it loses the records.
      const isLedByKafka = destination.replication?.replicasOf(topicId, partition)?.leader?.kind === 'kafka'
      if (destination.topicById(topicId) && !isLedByKafka)
        await (await destination.openNodeLog(topicId, partition)).flush()
      if (this.#logs.get(key) === claimed) this.#logs.delete(key)
    })
  }
}
