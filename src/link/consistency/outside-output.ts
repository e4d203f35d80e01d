/** Decides what the link's other topics mean for one set: whether it writes them, and whether a cut may pass them. */
import { listed } from '../../core/listed.ts'
import type { PartitionEnd } from '../../core/vocabulary/cluster-metadata.ts'
import { type ConsistencySet, SETS_KEY, selectsTopic } from '../config/consistency-configs.ts'
import type { CutRecord, OtherTopics } from '../state/records/cut-record.ts'
import type { LinkTopic, LinkTopics } from './link-topics.ts'

/** These bound the memory, and the cut's record. */
const PRODUCERS_MAX = 10_000
const LAGGING_MAX = 100
const STORED_PRODUCERS_MAX = 200

export class OutsideOutput {
  readonly topics: LinkTopics
  /** The transactional producers that the searches have seen in the set, the newest last. */
  readonly #producers = new Set<string>()
  /** The lists of producers that have none of those. */
  #unrelated = new WeakSet<Iterable<bigint>>()
  /** A reading that began after the transactions of the stored cut had ended. */
  #cutReading: number

  constructor(topics: LinkTopics) {
    this.topics = topics
    this.#cutReading = topics.next
  }

  /** After a change of the set's members, some producers may no longer be its own. */
  forgetProducers(): void {
    this.#producers.clear()
  }

  noteProducer(id: string): void {
    if (this.#producers.has(id)) return
    this.#producers.add(id)
    this.#unrelated = new WeakSet()
    for (const oldest of this.#producers.size > PRODUCERS_MAX ? this.#producers.values().take(1) : [])
      this.#producers.delete(oldest)
  }

  /** Describes the writes of the set's producers outside the set, with the remedy. */
  outsideWrite(set: ConsistencySet, sets: readonly ConsistencySet[]): string | undefined {
    const writes = this.topics.outside(set).flatMap(topic => {
      const { name, producers, described, foreign } = topic
      const matches = [...producers, described?.producers].flatMap(ids => this.#producersAmong(ids))
      topic.hasMatch ||= matches.length > 0
      const producer = matches.find(id => !foreign.has(id))
      return producer === undefined ? [] : { name, producer }
    })
    if (!writes[0]) return undefined
    const names = writes.map(({ name }) => name).sort()
    const other = sets.find(each => names.some(name => selectsTopic(each, name)))
    const complete = JSON.stringify({
      name: set.name,
      topics: [...set.topics, ...names.slice(0, 10)],
      groups: set.groups,
    })
    const remedy = other
      ? `Merge the set with the set "${other.name}"`
      : `Change its entry in ${SETS_KEY} to ${complete}`
    return `its transactional producer ${writes[0].producer} also writes ${listed(names)}, which the set does not list. ${remedy}`
  }

  /** The newest reading of the link's topics that a cut may rely on, and the topic that the next one waits for. */
  passed(
    set: ConsistencySet,
    { mayLag }: { readonly mayLag: boolean },
  ): { readonly number: number; readonly waitsFor: string | undefined } {
    let passed = { number: this.topics.last.number, waitsFor: undefined as string | undefined }
    for (const topic of this.topics.outside(set)) {
      const number = mayLag ? topic.passed : topic.mirroredTo
      if (number < passed.number) passed = { number, waitsFor: topic.name }
    }
    return passed
  }

  /** For a cut whose transactions had ended before this reading. */
  othersAt(set: ConsistencySet, number: number, { knowsProducers }: { readonly knowsProducers: boolean }): OtherTopics {
    this.#cutReading = number
    const behind = this.topics.outside(set).filter(({ mirroredTo }) => mirroredTo < number)
    const lagging = behind.filter(({ described }) => knowsProducers && described?.producers).slice(0, LAGGING_MAX)
    const namesOf = (topics: readonly LinkTopic[]): string[] =>
      topics
        .map(({ name }) => name)
        .sort()
        .slice(0, LAGGING_MAX)
    return {
      lagging: namesOf(lagging),
      unchecked: namesOf(behind.filter(topic => !lagging.includes(topic))),
      lastSerial: this.topics.last.lastSerial,
      producers: [...this.#producers].slice(-STORED_PRODUCERS_MAX),
    }
  }

  /** By topic, the source's offsets below which all output of the stored cut lies. They are unknown after a restart. */
  endsAfterCut(set: ConsistencySet): Map<string, readonly PartitionEnd[] | undefined> {
    const read = this.topics.outside(set).filter(({ newest }) => newest && newest.number >= this.#cutReading)
    return new Map(read.map(({ name, newest }) => [name, newest?.ends]))
  }

  /** The stored cut without the topics that have caught up with it. Undefined if none has. */
  afterCatchUp(set: ConsistencySet, cut: CutRecord): CutRecord | undefined {
    const { others } = cut
    if (!others) return undefined
    const topics = this.topics.outside(set)
    const lags = (name: string): boolean =>
      !topics.some(topic => topic.name === name && topic.mirroredTo >= this.#cutReading)
    // A full list does not name every topic.
    const isFull = others.unchecked.length >= LAGGING_MAX
    if (isFull || [...others.lagging, ...others.unchecked].every(lags)) return undefined
    return {
      ...cut,
      others: { ...others, lagging: others.lagging.filter(lags), unchecked: others.unchecked.filter(lags) },
    }
  }

  #producersAmong(ids: Iterable<bigint> | undefined): bigint[] {
    if (!ids || this.#unrelated.has(ids)) return []
    const matches = [...ids].filter(id => this.#producers.has(String(id)))
    if (matches.length === 0) this.#unrelated.add(ids)
    return matches
  }
}

/**
 * The lagging topics outside the set that are no reason to fall back. A fallback would not repeat their output, or the
 * operator has given them to another application's set.
 */
export function unprotectedTopics(
  cut: CutRecord | undefined,
  sets: readonly ConsistencySet[],
  protects: (sourceTopic: string) => boolean,
): string[] {
  const isProtected = (name: string): boolean => !sets.some(set => selectsTopic(set, name)) && protects(name)
  return cut?.others?.lagging.filter(name => cut.groups.length === 0 || !isProtected(name)) ?? []
}

/** Why a failover at the cut could lose output that a failover without the set would repeat. */
export function lagProblem({ others }: CutRecord, unprotected: readonly string[]): string | undefined {
  const { lagging = [], unchecked = [] } = others ?? {}
  if (unchecked.length > 0)
    return `the destination lacks records of ${listed(unchecked)}, and the link could not check whether the set's application has written them. Let these topics catch up, or remove them from the link`
  const atRisk = lagging.filter(name => !unprotected.includes(name))
  if (atRisk.length === 0) return undefined
  return (
    `the destination lacks records of ${listed(atRisk)}, which the set's application may have written without a transaction. ` +
    'Let these topics catch up. A transaction that stays open in them counts as lag if it hangs, or if the link lacks DESCRIBE on its transactional id. ' +
    'If they are mirrors that it never writes, you can fail over the topics of the set on their own'
  )
}
