/**
 * Finds the commits whose records an unclean election has removed at the source. Later records take their offsets, so a
 * failover that returned a group to such a commit would skip input.
 */
import { mapAll } from '../../../core/async/bounded-work.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { PartitionEnd } from '../../../core/vocabulary/cluster-metadata.ts'
import type { SourceCluster } from '../../ports/index.ts'
import { withCommitsCapped } from '../../state/earlier-commits.ts'
import type { KeyedQueues } from '../../state/keyed-queues.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { groupOffsetsStateRecord } from '../../state/records/record-codec.ts'
import type { EngineParts } from '../engine-parts.ts'
import { inWaves } from '../group-waves.ts'

type Parts = Pick<EngineParts, 'desired' | 'linkChanges'>

interface Link {
  readonly linkId: Uuid
  readonly source: SourceCluster
  readonly groupStates: SyncedGroups
}

export interface SyncedGroups {
  readonly turns: KeyedQueues
  /** `place` is TOPIC/PARTITION. */
  of(group: string, place: string): { readonly commit: { readonly leaderEpoch?: number } } | undefined
}

interface Kept {
  /** No commit that was read so far can be valid beyond it. */
  readonly offset: number
  /** After an election: where the last round's epoch ends. No commit of that epoch can be valid beyond it. */
  readonly epochEnd?: PartitionEnd
}

/** Index = partition. */
type RoundEnds = ReadonlyMap<MirrorRecord, readonly PartitionEnd[]>

export class LostCommits {
  readonly #parts: Parts
  readonly #link: Link
  /** By topic id. */
  #lastEnds = new Map<Uuid, readonly PartitionEnd[]>()

  constructor(parts: Parts, link: Link) {
    this.#parts = parts
    this.#link = link
  }

  /** Caps the commits that were read up to `readMs` at what the source still has of their records. */
  async cap(
    ends: RoundEnds,
    { readMs, signal }: { readonly readMs: number; readonly signal: AbortSignal },
  ): Promise<void> {
    const { desired, linkChanges } = this.#parts
    const { linkId, groupStates } = this.#link
    const kept = new Map(
      await mapAll(
        [...ends],
        async ([record, now]) => [record.mirrorTopic, await this.#keptOffsets(record, now, signal)] as const,
      ),
    )
    const capped = (group: string) => {
      const before = desired.groupOffsets(linkId, group)
      const written = before.map(own => {
        const { offset, epochEnd } = kept.get(own.topic)?.[own.partition] ?? {}
        const epoch = epochEnd && groupStates.of(group, `${own.topic}/${own.partition}`)?.commit.leaderEpoch
        // Records that were written and lost between two rounds show only in the epoch of their commit.
        const isOfEpoch = epochEnd && epoch !== undefined && epoch <= epochEnd.leaderEpoch
        return withCommitsCapped(own, { offset: isOfEpoch ? epochEnd.offset : offset, readMs })
      })
      return written.some((own, index) => own !== before[index]) ? written : undefined
    }
    await inWaves(desired.groupsWrittenBy(linkId).filter(capped), group =>
      groupStates.turns.run(group, async () => {
        const written = capped(group)
        if (written) await linkChanges.append(linkId, [groupOffsetsStateRecord({ linkId, group, written })])
      }),
    )
    const read = new Map([...ends].map(([{ topicId }, now]) => [topicId, now]))
    const unread = [...this.#lastEnds].filter(([topicId]) => [...desired.mirrorsOfTopic(topicId)].length > 0)
    this.#lastEnds = new Map([...unread, ...read])
  }

  /** The log may have grown again since the election, so a new leader is asked where the last round's epoch ends. */
  async #keptOffsets(record: MirrorRecord, ends: readonly PartitionEnd[], signal: AbortSignal): Promise<Kept[]> {
    const last = this.#lastEnds.get(record.topicId) ?? []
    const kept = ends.map(({ offset }): Kept => ({ offset }))
    const elected = [...last.entries()].filter(
      ([partition, { leaderEpoch }]) => leaderEpoch < (ends[partition]?.leaderEpoch ?? -1),
    )
    if (elected.length === 0) return kept
    await mapAll(elected, async ([partition, { offset, leaderEpoch: epoch }]) => {
      const found = await this.#link.source
        .endOfEpoch(record.sourceTopic, partition, { epoch, signal })
        .catch(() => undefined)
      if (!found || found.endOffset < 0) return
      const epochEnd = { offset: found.endOffset, leaderEpoch: epoch }
      kept[partition] = {
        offset: found.endOffset < offset ? found.endOffset : (ends[partition]?.offset ?? 0),
        epochEnd,
      }
    })
    return kept
  }
}
