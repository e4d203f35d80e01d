/** A progress topic is never ahead of the data: its records follow everything that the source had before them. */
import type { Uuid } from '../../../src/core/uuid.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'
import type { SimulationFixture } from './fixture.ts'
import { progressTopic } from './link-names.ts'
import type { SourceLog } from './source-log.ts'

interface Snapshot {
  readonly ends: ReadonlyMap<SourceLog, { readonly offset: number; readonly histories: number }>
  /** The topic ids of the mirrors that existed. */
  readonly mirrors: ReadonlySet<Uuid>
}

export class ProgressWatch {
  readonly #fixture: SimulationFixture
  readonly #snapshots: Snapshot[] = []

  constructor(fixture: SimulationFixture) {
    this.#fixture = fixture
  }

  /** Call it after every step. */
  *problems(): Generator<string> {
    const fixture = this.#fixture
    const { durable } = fixture.witness
    const link = durable.linkByName('west')
    if (!fixture.has('progress') || !link) return
    const mirrors = durable.mirrorsOf(link.linkId).filter(({ state, stopping }) => state !== 'STOPPED' && !stopping)
    const progress = mirrors.find(({ sourceTopic }) => sourceTopic === progressTopic)
    for (const snapshot of progress ? this.#beforeLastRecords(progress) : [])
      for (const data of mirrors)
        if (data !== progress && snapshot.mirrors.has(data.topicId)) yield* this.#missingData(data, snapshot)
    const logs = [...fixture.source.topics.values()].flatMap(({ partitions }) => partitions)
    this.#snapshots.push({
      ends: new Map(logs.map(log => [log, { offset: log.logEndOffset, histories: log.histories.length }])),
      mirrors: new Set(mirrors.filter(mirror => this.#isCreated(mirror)).map(({ topicId }) => topicId)),
    })
  }

  /** A mirror's record is durable before its coordinator has replayed it. Until then, no operator can rely on it. */
  #isCreated({ mirrorTopic, topicId }: MirrorRecord): boolean {
    const { engine, process } = this.#fixture
    if (!engine.ready || process.killed || this.#snapshots.at(-1)?.mirrors.has(topicId)) return true
    return engine.listMirrors({ link: undefined, status: undefined }).some(view => view.mirrorTopicName === mirrorTopic)
  }

  /** For each partition, the last snapshot before the source had the mirror's last record. */
  #beforeLastRecords(progress: MirrorRecord): Snapshot[] {
    const source = this.#fixture.sourceOf(progress)
    return this.#fixture.logsOf(progress).flatMap((log, partition) => {
      const [last, theirs] = [log.batches.at(-1)?.header, source?.partitions[partition]]
      // The mirror may end with a marker of its own.
      if (
        !last ||
        !theirs?.batches.some(({ header }) => header.crc === last.crc && header.baseOffset === last.baseOffset)
      )
        return []
      const isBefore = ({ ends }: Snapshot) => (ends.get(theirs)?.offset ?? Number.POSITIVE_INFINITY) <= last.baseOffset
      return this.#snapshots.findLast(isBefore) ?? []
    })
  }

  *#missingData(data: MirrorRecord, { ends }: Snapshot): Generator<string> {
    const logs = this.#fixture.logsOf(data)
    if (logs.length === 0) return
    for (const [partition, theirs] of this.#fixture.sourceOf(data)?.partitions.entries() ?? []) {
      const { offset: end = 0, histories } = ends.get(theirs) ?? {}
      // A later unclean election has lost that data at the source too.
      if (histories !== theirs.histories.length) continue
      const { logEndOffset: held = 0, batches = [] } = logs[partition] ?? {}
      if (theirs.hasReplaced(batches, end))
        yield `${progressTopic} describes records that replace ${data.mirrorTopic}-${partition}`
      else if (held >= end) this.#fixture.count('coveredProgress')
      else yield `${progressTopic} is ahead of ${data.mirrorTopic}-${partition}, which ends at ${held} of ${end}`
    }
  }
}
