/**
 * The careless operator's two laws about records. They know what applications have seen, and nothing of the nodes'
 * state. The third law is in `access-law.ts`.
 */
import { counted } from '../../../src/cli/words.ts'

export interface AcknowledgedRecord {
  /** No two records of a topic have the same. */
  readonly value: string
  readonly partition: number
  /** By the retention with which the topic's owner has created it. */
  readonly isExpired: boolean
}

/** The values of the records whose loss a request has named. */
export class Waivers {
  /** They need not be anywhere. */
  readonly lost = new Set<string>()
  /** No group needs to read them. */
  readonly unread = new Set<string>()
  readonly #byGroup = new Map<string, Set<string>>()

  /** Those that this group need not read. */
  of(group: string): Set<string> {
    return this.#byGroup.getOrInsertComputed(group, () => new Set())
  }
}

export interface TopicFacts {
  readonly name: string
  /** Within a partition, in the order in which they were written. */
  readonly acknowledged: readonly AcknowledgedRecord[]
  /** True if a cluster or an export has the record. */
  isKept(value: string): boolean
  /** By group, the values that it has processed. */
  readonly processed: ReadonlyMap<string, ReadonlySet<string>>
  readonly waivers: Waivers
  /** The clusters whose copy has stayed read-only after every remedy. */
  readonly readOnlyAt: readonly string[]
}

/** Returns its violations. A further law about a topic is a row of `LAWS`, and reads the facts that it needs. */
type Law = (facts: TopicFacts) => string[]

const described = (records: readonly AcknowledgedRecord[], topic: string): string =>
  `${counted(records.length, 'acknowledged record')} of ${topic}, first ${records[0]?.value} in partition ${records[0]?.partition}`

const recordsAreKept: Law = ({ name, acknowledged, isKept, waivers }) => {
  const lost = acknowledged.filter(({ value, isExpired }) => !isExpired && !waivers.lost.has(value) && !isKept(value))
  return lost.length > 0 ? [`no cluster and no export has ${described(lost, name)}`] : []
}

/** A group has skipped a record once it has processed a later one of the partition, on either cluster. */
const groupsSkipNothing: Law = ({ name, acknowledged, processed, waivers }) =>
  [...processed].flatMap(([group, done]) => {
    const excuses = [done, waivers.lost, waivers.unread, waivers.of(group)]
    const skipped = [...Map.groupBy(acknowledged, ({ partition }) => partition).values()].flatMap(records => {
      const passed = records.slice(0, records.findLastIndex(({ value }) => done.has(value)) + 1)
      return passed.filter(({ value }) => !excuses.some(values => values.has(value)))
    })
    return skipped.length > 0 ? [`group ${group} has skipped ${described(skipped, name)}`] : []
  })

const topicsBecomeWritable: Law = ({ name, readOnlyAt }) =>
  readOnlyAt.map(cluster => `no command makes ${name} writable at ${cluster}`)

const LAWS: Readonly<Record<string, readonly Law[]>> = {
  'law 1': [recordsAreKept],
  'law 2': [groupsSkipNothing, topicsBecomeWritable],
}

export const violationsOf = (facts: TopicFacts): string[] =>
  Object.entries(LAWS).flatMap(([title, laws]) => laws.flatMap(law => law(facts)).map(text => `${title}: ${text}`))
