/** Takes turns in checking unchanged subjects, because no list shows modes and levels, and a list can omit versions. */

interface CheckedSubject {
  readonly subject: string
  readonly isConfigured: boolean
  readonly error: unknown
}

const CHECKS_PER_ROUND = 10
/** For subjects that were not checked since the start of the process, or since a global setting changed. */
const FIRST_CHECKS_PER_ROUND = 200

export class SubjectChecks {
  /** The subject that was checked longest ago comes first. */
  #checked = new Set<string>()
  #failed = new Set<string>()
  #globalSettings: string | undefined

  noteGlobalSettings(settings: string): void {
    if (settings !== this.#globalSettings) this.#checked.clear()
    this.#globalSettings = settings
  }

  /** The subjects to compare one by one: those whose turn it is, and those that failed in the last round. */
  dueForComparison(): ReadonlySet<string> {
    return new Set([...this.#failed, ...[...this.#checked].slice(0, CHECKS_PER_ROUND)])
  }

  /** The subjects whose mode and level are checked even if they were not compared. */
  dueForFirstCheck(subjects: readonly string[]): ReadonlySet<string> {
    const unchecked = subjects.filter(subject => !this.#checked.has(subject) && !this.#failed.has(subject))
    return new Set(unchecked.slice(0, FIRST_CHECKS_PER_ROUND))
  }

  /** Takes all subjects of a round, and forgets others. */
  record(subjects: readonly CheckedSubject[]): void {
    const namesOf = (list: readonly CheckedSubject[]) => new Set(list.map(({ subject }) => subject))
    const waiting = namesOf(subjects.filter(({ isConfigured, error }) => !isConfigured && !error))
    const earlier = [...this.#checked].filter(subject => waiting.has(subject))
    this.#checked = new Set([...earlier, ...namesOf(subjects.filter(({ isConfigured }) => isConfigured))])
    this.#failed = namesOf(subjects.filter(({ error }) => error))
  }
}
