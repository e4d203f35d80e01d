/** The two ways in which a search for cuts ends. */
import type { BatchOutline } from '../api/node-api.ts'

/** The search has missed batches. A new one begins, and the stored cut stays valid meanwhile. */
export class SearchInterrupted extends Error {}

/** The application does something that no cut can cover. The message has the remedy. */
export class SetUnfit extends Error {
  /** True if the cause is older than the search, so that it may have ended long ago. */
  isOfBacklog = false
}

/** The ABORT marker of `kafka-transactions` has the epoch of its records too, and ends the transaction in one partition. */
export const oldProducerError = ([kind, , , producerId]: BatchOutline, partition: string): SetUnfit =>
  new SetUnfit(
    `producer ${producerId} writes to ${partition} with transaction version 1, whose transactions cannot be told apart. ` +
      'Use a Java client of Kafka 4.0 or later, and a source with the feature transaction.version=2' +
      (kind === 'abort' ? '. If you have aborted its transaction with kafka-transactions, wait a minute instead' : ''),
  )
