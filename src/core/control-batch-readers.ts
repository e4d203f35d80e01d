/** The clients that notice transaction markers, for every report about markers that Lockstep adds to a topic. */

/** A sentence for a topic that gets markers although its source has none at those offsets. */
export const CONTROL_BATCH_READERS: string =
  'segmentio/kafka-go and kafka-python 2.0.2 or older deliver each marker as a message.'
