/** Which subjects a link syncs, and which it has to release, given its mirrors. Pure. */
import type { LinkConfigs } from '../../config/link-configs.ts'
import { isSelected, type NameFilter, parseNameFilters } from '../../config/name-filters.ts'
import { topicOfSubject } from '../../config/schema-settings.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

interface LinkFacts {
  readonly isEnding: boolean
  /** Needed only for a bidirectional link. */
  readonly sides?: () => Pick<PrimarySides, 'peer' | 'ofLink'>
}

export class SubjectRules {
  /** True if every subject is released: the sync is off, or this cluster is the primary of all topics. */
  readonly isFinished: boolean
  /** Equal for rules that select and release the same subjects. */
  readonly key: string
  readonly #mirrors: ReadonlyMap<string, MirrorRecord>
  readonly #filters: readonly NameFilter[]
  readonly #isBidirectional: boolean
  readonly #takesSharedSubjects: boolean

  constructor(configs: LinkConfigs, mirrors: readonly MirrorRecord[], { isEnding, sides }: LinkFacts) {
    const filters = configs.must('schema.sync.subject.filters')
    const stopped = mirrors.filter(mirror => !hasRemotePrimary(mirror)).map(({ sourceTopic }) => sourceTopic)
    this.#mirrors = new Map(mirrors.map(mirror => [mirror.sourceTopic, mirror]))
    this.#filters = parseNameFilters(filters, 'subjectFilters')
    this.#isBidirectional = configs.must('link.mode') === 'BIDIRECTIONAL'
    const pair = this.#isBidirectional ? sides?.() : undefined
    // A half without mirrors may be the primary, and must not lock its subjects before it knows.
    this.#takesSharedSubjects = mirrors.length > 0 || pair?.peer !== undefined
    this.isFinished =
      isEnding ||
      (pair?.peer !== undefined && pair.ofLink === 'local') ||
      !configs.must('schema.sync.enable') ||
      (mirrors.length > 0 && stopped.length === mirrors.length)
    this.key = this.isFinished ? '' : JSON.stringify([filters, stopped, this.#isBidirectional && mirrors.length])
  }

  mirrorOf(subject: string): MirrorRecord | undefined {
    return this.#mirrors.get(topicOfSubject(subject) ?? '')
  }

  /** If both sides of a bidirectional link took all subjects, no application could register a schema anywhere. */
  isSelected(subject: string): boolean {
    const hasFilters = this.#filters.length > 0
    if (hasFilters && !isSelected(this.#filters, subject)) return false
    if (!this.#isBidirectional || this.mirrorOf(subject)) return true
    return hasFilters && this.#takesSharedSubjects && topicOfSubject(subject) === undefined
  }

  /** The record of a stopped mirror outlives its topic, so its subjects stay released as long as the link exists. */
  isReleased(subject: string): boolean {
    const mirror = this.mirrorOf(subject)
    return this.isFinished || (mirror !== undefined && !hasRemotePrimary(mirror))
  }
}
