/** Recognizes the transactional ids of Kafka Streams. */

/** With `exactly_once_v2`, a transactional id is the application id, the process id and the number of the thread. */
const TRANSACTIONAL_ID = /^(.+)-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}-\d+$/

/** The `application.id`, which is also the group. Undefined for the id of another producer. */
export const streamsApplicationOf = (transactionalId: string): string | undefined =>
  TRANSACTIONAL_ID.exec(transactionalId)?.[1]
