/** The clients that notice transaction markers, for every report about markers that Lockstep adds to a topic. */

/** A sentence for a topic that gets markers although its source has none at those offsets. */
export const CONTROL_BATCH_READERS: string =
  'segmentio/kafka-go and kafka-python before 2.0.6 deliver each marker as a message.'

/** True for the default `client.id` of those clients. */
export const deliversMarkers = (clientId: string): boolean =>
  clientId.endsWith('(github.com/segmentio/kafka-go)') || /^kafka-python-([01]\.|2\.0\.[0-5](?!\d))/.test(clientId)

/** The end of a sentence about a partition whose last offset is a marker. */
export const LAST_OFFSET_READERS: string =
  'a reader that waits for a record at the last offset waits until the next record arrives. ' +
  "Make it compare the consumer's position with the end offset, or produce a record."
