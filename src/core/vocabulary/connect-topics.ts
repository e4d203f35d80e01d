/** Recognizes the internal topics of Kafka Connect by their names. */

/** The usual names of Kafka Connect's `offset.storage.topic`, also with Debezium, Strimzi and MSK Connect. */
export const CONNECT_OFFSETS = /(connect|debezium|dbz|source).*[-_.]offsets?([-_.]|$)|^mm2-offsets\./i

export const isMskConnectOffsets = (topic: string): boolean => topic.startsWith('__amazon_msk_connect_offsets_')

/** Stricter than `CONNECT_OFFSETS`, for decisions that a link takes by itself. */
const OF_CONNECT = /(^|[-_.]|kafka)(connect|debezium|dbz)([-_.]|$)/i

/** True if the name leaves little doubt. `CONNECT_OFFSETS` also matches names such as `resource-offsets`. */
export const isConnectOffsets = (topic: string): boolean =>
  isMskConnectOffsets(topic) || (CONNECT_OFFSETS.test(topic) && (OF_CONNECT.test(topic) || topic.startsWith('mm2-')))

/** True for the `status.storage.topic` of the workers whose offsets topic is among `others`. */
export function isConnectStatus(topic: string, others: readonly string[]): boolean {
  const [, before, after] = /^(.*[-_.])status(?:es)?([-_.].*|)$/.exec(topic) ?? []
  if (before === undefined || !OF_CONNECT.test(topic) || topic.startsWith('__amazon_msk_')) return false
  return ['offset', 'offsets']
    .map(word => `${before}${word}${after}`)
    .some(name => CONNECT_OFFSETS.test(name) && others.includes(name))
}

export const CREATE_STATUS_TOPIC =
  "Create Kafka Connect's status topic at the destination, empty and with cleanup.policy=compact."
