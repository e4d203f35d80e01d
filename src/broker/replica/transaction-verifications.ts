/**
 * Tracks the producers of a partition whose transaction is being verified with its coordinator (KIP-890). A
 * verification counts only if no marker has ended the transaction since it began. The records would otherwise open a
 * hanging transaction.
 */
import type { Clock } from '../../core/async/clock.ts'

/** What a producer is about to append. */
export interface TransactionalBatch {
  readonly producerId: bigint
  readonly producerEpoch: number
  readonly baseSequence: number
}

/** A token with which an append proves that no marker was written since its verification began. */
export interface VerificationGuard {
  readonly producerId: bigint
}

interface Verification {
  readonly guard: VerificationGuard
  readonly startedMs: number
  /** True if every transaction end bumps the producer epoch (transaction version 2). */
  readonly bumpsEpoch: boolean
  producerEpoch: number
  lowestSequence: number
}

/** Above this limit per partition, the oldest verification is dropped, and its producer must be verified again. */
const VERIFICATIONS_MAX = 10_000

export class TransactionVerifications {
  /** Oldest first. */
  readonly #byProducer = new Map<bigint, Verification>()

  /** Begins a verification, or joins the producer's pending one. */
  begin(batch: TransactionalBatch, how: { readonly bumpsEpoch: boolean; readonly clock: Clock }): VerificationGuard {
    const { producerId, producerEpoch, baseSequence } = batch
    const present = this.#byProducer.get(producerId)
    if (present) {
      if (producerEpoch > present.producerEpoch) {
        present.producerEpoch = producerEpoch
        present.lowestSequence = baseSequence
      } else if (producerEpoch === present.producerEpoch)
        present.lowestSequence = Math.min(present.lowestSequence, baseSequence)
      return present.guard
    }
    const guard: VerificationGuard = { producerId }
    this.#byProducer.set(producerId, {
      guard,
      startedMs: how.clock.monotonicMs(),
      bumpsEpoch: how.bumpsEpoch,
      producerEpoch,
      lowestSequence: baseSequence,
    })
    this.#forgetOldest()
    return guard
  }

  /** True if the guard belongs to its producer's pending verification. */
  holds(guard: VerificationGuard | undefined): boolean {
    return guard !== undefined && this.#byProducer.get(guard.producerId)?.guard === guard
  }

  /**
   * Batches can overtake each other during a verification, and only the lowest sequence may open the transaction. With
   * transaction version 2, a producer that the partition does not know must start at sequence 0.
   */
  isOutOfOrder(batch: TransactionalBatch, known: boolean): boolean {
    const present = this.#byProducer.get(batch.producerId)
    if (!present) return false
    if (present.bumpsEpoch && batch.baseSequence !== 0 && !known) return true
    return batch.baseSequence > present.lowestSequence
  }

  /** Ends the verification, because the producer's transaction is now open in the log. */
  appended(producerId: bigint): void {
    this.#byProducer.delete(producerId)
  }

  /**
   * A marker invalidates the verification, unless that is for the next transaction and already has the bumped epoch.
   */
  ended(marker: { readonly producerId: bigint; readonly producerEpoch: number }): void {
    const present = this.#byProducer.get(marker.producerId)
    if (present?.bumpsEpoch && present.producerEpoch === marker.producerEpoch) return
    this.#byProducer.delete(marker.producerId)
  }

  /** Drops verifications that their producers have abandoned. */
  removeOlderThan(ageMs: number, clock: Clock): void {
    const oldest = clock.monotonicMs() - ageMs
    for (const [producerId, { startedMs }] of this.#byProducer)
      if (startedMs <= oldest) this.#byProducer.delete(producerId)
  }

  #forgetOldest(): void {
    if (this.#byProducer.size <= VERIFICATIONS_MAX) return
    for (const producerId of this.#byProducer.keys()) {
      this.#byProducer.delete(producerId)
      return
    }
  }
}
