/** The two ways in which a search for cuts ends. */

/** The search has missed batches. A new one begins, and the stored cut stays valid meanwhile. */
export class SearchInterrupted extends Error {}

/** The application does something that no cut can cover. The message has the remedy. */
export class SetUnfit extends Error {}

export const oldProducerError = (producerId: string, partition: string): SetUnfit =>
  new SetUnfit(
    `producer ${producerId} writes to ${partition} with transaction version 1, whose transactions cannot be told apart. ` +
      'Use a Java client of Kafka 4.0 or later, and a source with the feature transaction.version=2',
  )
