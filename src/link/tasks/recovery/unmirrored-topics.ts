/**
 * The source topics that a link selects, but has no mirror of. A job's output can be there, so they hold a round back as
 * a lagging mirror does. A round lists each under an id that no topic has.
 */
import { createHash } from 'node:crypto'
import { mapAll } from '../../../core/async/bounded-work.ts'
import { type Uuid, uuidFromBytes } from '../../../core/uuid.ts'
import type { SourceCluster } from '../../ports/index.ts'
import type { RecoveryRound } from '../../state/records/recovery-record.ts'
import type { RoundMember } from './round-list.ts'

/** The source topics that auto-create selects, apart from `mirrored`. Undefined if the link creates no mirrors. */
export type SelectedTopics = (
  mirrored: ReadonlySet<string>,
  query: {
    readonly source: SourceCluster
    readonly signal: AbortSignal
    readonly onListed?: (partitions: number) => void
  },
) => Promise<readonly string[]> | undefined

/** Six zero bytes. A random UUID begins with them once in 2^48 times. */
const PREFIX = 'AAAAAAAA'

const idOf = (name: string): Uuid =>
  uuidFromBytes(Buffer.concat([Buffer.alloc(6), createHash('sha256').update(name).digest().subarray(0, 10)]))

export const isUnmirroredId = (id: Uuid): boolean => id.startsWith(PREFIX)

export const unmirroredIdsOf = (rounds: readonly RecoveryRound[]): Uuid[] => [
  ...new Set(rounds.flatMap(({ lagging }) => [...lagging].filter(isUnmirroredId))),
]

/** Stands for the topics of a listing that has not succeeded. */
export const UNLISTED: Uuid = idOf('')

export const UNLISTED_NAME = '(source topics that could not be listed)'

export const unmirroredName = (sourceTopic: string): string => `${sourceTopic} (no mirror)`

export class UnmirroredTopics {
  readonly #selected: SelectedTopics
  /** They are not stored, so a new coordinator learns them from the source. */
  readonly #names = new Map<Uuid, string>([[UNLISTED, UNLISTED_NAME]])

  constructor(selected: SelectedTopics) {
    this.#selected = selected
  }

  /** The ids of those that may have records. `isNew` is true if no kept round has listed one of the topics. */
  read(...[mirrored, query]: Parameters<SelectedTopics>): Promise<{ ids: Uuid[]; isNew: boolean }> | undefined {
    return this.#selected(mirrored, query)?.then(async names => {
      const isNew = names.some(name => !this.#names.has(idOf(name)))
      const written = await mapAll(names, async name => {
        this.#names.set(idOf(name), unmirroredName(name))
        const read = query.source.topicEnds(name, { includesUnreplicated: true, signal: query.signal })
        const isEmpty = await read.then(
          ({ ends }) => ends.every(({ offset }) => offset === 0),
          () => false,
        )
        return isEmpty ? [] : [idOf(name)]
      })
      return { ids: written.flat(), isNew }
    })
  }

  /** Those that one of these rounds lacks. */
  membersOf(rounds: readonly RecoveryRound[]): RoundMember[] {
    return unmirroredIdsOf(rounds).map(topicId => ({
      topicId,
      mirrorTopic: this.#names.get(topicId) ?? '(a source topic without a mirror)',
    }))
  }

  keepOnly(rounds: readonly RecoveryRound[]): void {
    for (const id of this.#names.keys())
      if (id !== UNLISTED && !rounds.some(({ lagging }) => lagging.has(id))) this.#names.delete(id)
  }
}
