/** Takes turns in checking the mode and compatibility level of unchanged subjects, which no registry can list. */

interface CheckedSubject {
  readonly subject: string
  readonly isConfigured: boolean
  readonly error: unknown
}

const CHECKS_PER_ROUND = 20
/** For subjects that were not checked since the start of the process, or since the global level changed. */
const FIRST_CHECKS_PER_ROUND = 200

export class SettingChecks {
  /** The subject that was checked longest ago comes first. */
  #checked = new Set<string>()
  #failed = new Set<string>()
  #globalLevel: string | undefined

  noteGlobalLevel(level: string): void {
    if (level !== this.#globalLevel) this.#checked.clear()
    this.#globalLevel = level
  }

  /** True if the subject had an error in the last round. It is compared in every round until the error is gone. */
  hasFailed(subject: string): boolean {
    return this.#failed.has(subject)
  }

  due(subjects: readonly string[]): ReadonlySet<string> {
    const unchecked = subjects.filter(subject => !this.#checked.has(subject) && !this.#failed.has(subject))
    return new Set([...unchecked.slice(0, FIRST_CHECKS_PER_ROUND), ...[...this.#checked].slice(0, CHECKS_PER_ROUND)])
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
