/** The step of a partition's comparison for a mirror that keeps only committed records, in batches of its own. */

import type { ReadBatch } from '../../../kafka/protocol/batches/batch-scan.ts'
import { type Match, RecordMatcher, unusedOffsetMessage } from '../../mirror/partition/match-records.ts'
import type { CleanedKeys } from './cleaned-keys.ts'
import type { Difference } from './compare-batch-pair.ts'

interface Counts {
  bytes: number
  batches: number
  records: number
  onlyAtSource: number
  onlyAtMirror: number
  byRecords: boolean
}

export class CommittedComparison {
  readonly #matcher = new RecordMatcher()
  readonly #isCompacted: boolean
  readonly #keys: CleanedKeys
  readonly #counts: Counts

  constructor(isCompacted: boolean, keys: CleanedKeys, counts: Counts) {
    this.#isCompacted = isCompacted
    this.#keys = keys
    this.#counts = counts
    counts.byRecords = true
  }

  /** Returns the offset to continue at. Nothing is counted if there is a difference, because it is compared again. */
  step(
    source: ReadBatch | undefined,
    mirror: ReadBatch | undefined,
    range: { readonly from: number; readonly to: number },
  ): number | Difference {
    const { matches, next } = this.#matcher.match(source, mirror, range)
    for (const match of matches) {
      const message = this.#objection(match)
      if (message !== undefined) return { offset: match.record.offset, message }
    }
    for (const match of matches) this.#count(match)
    if (source && source.header.recordCount > 0 && source.header.lastOffset < next) {
      this.#counts.bytes += source.header.sizeBytes
      this.#counts.batches++
    }
    return next
  }

  #objection(match: Match): string | undefined {
    const missingAt = (end: string): string =>
      `the record is missing at the ${end}, which has not compacted this offset`
    switch (match.kind) {
      case 'same':
      case 'repair':
        return undefined
      case 'different':
        return match.message
      case 'filler':
        return 'the mirror still has a filler tombstone, which consumers read as a delete until compaction removes it'
      case 'mirror':
        if (match.isUnused) return unusedOffsetMessage('mirror')
        return this.#isCompacted ? undefined : missingAt('source')
      case 'source':
        // The mirror has compacted the record, or fetched from a replica that had. The key's newest record decides.
        if (this.#isCompacted) return undefined
        return match.isUnused ? unusedOffsetMessage('source') : missingAt('mirror')
    }
  }

  #count(match: Match): void {
    if (match.kind === 'different') return
    if (match.kind === 'same') {
      this.#counts.records++
      this.#keys.atBoth(match.header, match.record)
      return
    }
    const end = match.kind === 'source' ? 'source' : 'mirror'
    this.#counts[end === 'source' ? 'onlyAtSource' : 'onlyAtMirror']++
    this.#keys.onlyAt(end, match.header, match.record)
  }
}
