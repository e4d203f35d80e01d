/** The clients that notice transaction markers, for every report about markers that Lockstep adds to a topic. */

/** A sentence for a topic that gets markers although its source has none at those offsets. */
export const CONTROL_BATCH_READERS: string =
  'segmentio/kafka-go and kafka-python before 2.0.6 deliver each marker as a message.'
