/** Keeps the result of the last comparison of each mirror's records, for its health. It needs no stored state. */
import { mapAll } from '../../../core/bounded-work.ts'
import { type Condition, healthReasons } from '../../../core/health-reasons.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { TaskError } from '../../api/statuses.ts'
import { type ComparedRecords, compareRecords, type RecordParts } from '../../comparison/compare-records.ts'
import { isComparable } from '../../comparison/expected-records.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import { taskErrorOf, topicError } from '../sync-task.ts'

const PERIOD_MS_MIN = 10_000
/** Limits the average load on the destination to 100 partitions per second. */
const PERIOD_MS_PER_PARTITION = 10

type Parts = Pick<EngineParts, 'desired' | 'destination' | 'topicConfigs' | 'clock'>
export type ComparedSource = Pick<RecordParts, 'source' | 'configs'>

export class RecordComparison {
  readonly #parts: Parts
  readonly #linkId: Uuid
  /** By topic id. A change of the link's properties can end a retention that has explained a log start offset. */
  readonly #found = new Map<Uuid, ComparedRecords & { readonly overrides: unknown }>()

  constructor(parts: Parts, linkId: Uuid) {
    this.#parts = parts
    this.#linkId = linkId
  }

  get periodMs(): number {
    const partitions = this.#mirrors().reduce((sum, { startOffsets }) => sum + startOffsets.length, 0)
    return Math.max(PERIOD_MS_MIN, partitions * PERIOD_MS_PER_PARTITION)
  }

  of(mirror: MirrorRecord): readonly Condition[] {
    return (isComparable(mirror) && this.#found.get(mirror.topicId)?.conditions) || []
  }

  /** Reads both clusters now. Rejects if one cannot be read, and keeps the last result then. */
  async compare(link: ComparedSource, mirror: MirrorRecord, signal?: AbortSignal): Promise<readonly Condition[]> {
    const { source, configs } = link
    const known = this.#found.get(mirror.topicId)
    const explained = known?.overrides === configs.overrides ? known.explainedStarts : []
    const compared = await compareRecords({ ...this.#parts, source, configs, signal }, mirror, explained)
    this.#found.set(mirror.topicId, { ...compared, overrides: configs.overrides })
    return compared.conditions
  }

  /** The message of a difference with which a promote or reverse must not complete. Rejects like `compare`. */
  async blocker(link: ComparedSource, mirror: MirrorRecord, signal?: AbortSignal): Promise<string | undefined> {
    if (!isComparable(mirror)) return undefined
    const conditions = await this.compare(link, mirror, signal)
    return conditions.find(({ code }) => healthReasons[code].readiness === 'blocks')?.message
  }

  /** The periodic round. The health has its own reasons for a cluster that cannot be read. */
  async round(link: ComparedSource, signal: AbortSignal): Promise<readonly TaskError[]> {
    const mirrors = this.#mirrors()
    const ids = new Set(mirrors.map(({ topicId }) => topicId))
    for (const topicId of this.#found.keys()) if (!ids.has(topicId)) this.#found.delete(topicId)
    return await errorsOf(mirrors, mirror => this.compare(link, mirror, signal).then(() => undefined))
  }

  /** The round of a promote, which waits while there is an error. */
  finalRound(link: ComparedSource, mirrors: readonly MirrorRecord[], signal: AbortSignal): Promise<TaskError[]> {
    return errorsOf(mirrors, mirror => this.blocker(link, mirror, signal))
  }

  #mirrors(): MirrorRecord[] {
    return this.#parts.desired.mirrorsOf(this.#linkId).filter(isComparable)
  }
}

async function errorsOf(
  mirrors: readonly MirrorRecord[],
  problemOf: (mirror: MirrorRecord) => Promise<string | undefined>,
): Promise<TaskError[]> {
  const errors = await mapAll(mirrors, mirror =>
    problemOf(mirror).then(
      problem => (problem === undefined ? [] : [topicError('INTERNAL_ERROR', mirror.mirrorTopic, problem)]),
      error => [taskErrorOf(error, { topic: mirror.mirrorTopic })],
    ),
  )
  return errors.flat()
}
