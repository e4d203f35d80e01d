/** Recognizes the repartition topics of Kafka Streams, including those of foreign-key joins, by their names. */

const SUFFIX =
  /-(repartition|subscription-(registration|response)-topic|KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-\d+-topic)$/

/**
 * An application deletes the records of such a topic right after it has read them, so a mirror is often overtaken.
 * The mirror has no consumer: only that application reads the topic, and it cannot run where it cannot write to it.
 */
export const isRepartitionTopic = (name: string): boolean => SUFFIX.test(name)
