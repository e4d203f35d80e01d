/** The content and the rules of the fake registry. Tests also call it directly, as an application would. */
import type { SchemaReference } from '../registry-client.ts'
import { contextOf, referencedSubject } from '../subject-names.ts'

export interface Registration {
  readonly schema: string
  readonly schemaType?: string
  readonly references?: readonly SchemaReference[]
  readonly metadata?: unknown
  readonly ruleSet?: unknown
  readonly id?: number
  readonly version?: number
}

export interface StoredVersion extends Registration {
  readonly subject: string
  readonly id: number
  readonly version: number
  isDeleted: boolean
}

/** The first three digits of `code` are the HTTP status. */
export class Refusal extends Error {
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }
}

const hasRules = (ruleSet: unknown): boolean => Object.values(ruleSet ?? {}).flat().length > 0

export class FakeSchemas {
  /** By subject. The global setting has the name ''. */
  readonly modes = new Map([['', 'READWRITE']])
  readonly levels = new Map([['', 'BACKWARD']])
  /** The settings beside the level. Those of a subject, or its level, hide all global ones. */
  readonly configs = new Map<string, Record<string, unknown>>()
  /** As in the community edition of Confluent Schema Registry. */
  discardsRules = false
  /** Confluent Schema Registry 8 keeps the mode and the level of a subject without live versions. */
  keepsSettings = false
  hasGuids = false
  versionsMax = Number.POSITIVE_INFINITY
  /** Fields of an import that are accepted and then ignored. */
  ignored: readonly ('id' | 'version')[] = []
  /** The form in which a schema's text is stored and compared. */
  format: (schema: string) => string = schema => schema
  readonly #subjects = new Map<string, StoredVersion[]>()
  readonly #highestIds = new Map<string, number>()

  /** Without a subject, those of all subjects. */
  versionsOf(subject?: string): StoredVersion[] {
    return subject === undefined ? [...this.#subjects.values()].flat() : (this.#subjects.get(subject) ?? [])
  }

  holdersOf(id: number, subject: string): StoredVersion[] {
    return this.#inContextOf(subject).filter(one => one.id === id)
  }

  isEqual(stored: Registration, given: Registration): boolean {
    const keyOf = ({ schema, schemaType = 'AVRO', references = [], metadata, ruleSet }: Registration) =>
      JSON.stringify([this.format(schema), schemaType, references, metadata, hasRules(ruleSet) ? ruleSet : undefined])
    return keyOf(stored) === keyOf(given)
  }

  configOf(subject: string): Record<string, unknown> {
    const name = this.levels.has(subject) || this.configs.has(subject) ? subject : ''
    return { ...this.configs.get(name), compatibilityLevel: this.levels.get(name) }
  }

  /** Returns the id. */
  register(subject: string, registration: string | Registration): number {
    const sent = typeof registration === 'string' ? { schema: registration } : registration
    const given: Registration = this.discardsRules ? { ...sent, ruleSet: undefined } : sent
    const mode = this.modes.get(subject) ?? this.modes.get('')
    if (mode !== (given.id === undefined ? 'READWRITE' : 'IMPORT'))
      throw new Refusal(42205, `Subject ${subject} is in ${mode} mode`)
    for (const { subject: name, version } of given.references ?? [])
      if (!this.versionsOf(referencedSubject(subject, name)).some(one => one.version === version && !one.isDeleted))
        throw new Refusal(42201, `No schema reference found for subject ${name} and version ${version}`)
    const id =
      (this.ignored.includes('id') ? undefined : given.id) ??
      this.#inContextOf(subject).find(one => this.isEqual(one, given))?.id ??
      (this.#highestIds.get(contextOf(subject)) ?? 0) + 1
    if (this.holdersOf(id, subject).some(one => !this.isEqual(one, given)))
      throw new Refusal(42205, `Overwrite new schema with id ${id} is not permitted`)
    const versions = this.versionsOf(subject)
    if (versions.some(one => one.id === id && !one.isDeleted)) return id
    if (this.versionsOf().length >= this.versionsMax) throw new Refusal(42299, 'The schema limit is reached')
    const version =
      (this.ignored.includes('version') ? undefined : given.version) ?? (versions.at(-1)?.version ?? 0) + 1
    // An import replaces the version without a check, and a schema that returns loses its soft-deleted version.
    this.#subjects.set(
      subject,
      versions.filter(one => one.version !== version && one.id !== id),
    )
    this.seed({ ...given, subject, id, version, schema: this.format(given.schema), isDeleted: false })
    return id
  }

  /** Stores a version without any check. */
  seed(stored: StoredVersion): void {
    const { subject, id } = stored
    const versions = [...this.versionsOf(subject), stored].sort((a, b) => a.version - b.version)
    this.#subjects.set(subject, versions)
    this.#highestIds.set(contextOf(subject), Math.max(id, this.#highestIds.get(contextOf(subject)) ?? 0))
  }

  softDelete(subject: string, version: number): number {
    const stored = this.versionsOf(subject).find(one => one.version === version && !one.isDeleted)
    if (!stored) throw new Refusal(40406, 'the version does not exist or was soft-deleted')
    const refersToIt = (one: StoredVersion) =>
      one.references?.some(to => to.version === version && referencedSubject(one.subject, to.subject) === subject)
    if (this.versionsOf().some(one => !one.isDeleted && refersToIt(one)))
      throw new Refusal(42206, 'One or more references exist to the schema')
    stored.isDeleted = true
    if (!this.keepsSettings && this.versionsOf(subject).every(one => one.isDeleted))
      for (const settings of [this.modes, this.levels, this.configs]) settings.delete(subject)
    return version
  }

  deleteSubject(subject: string, isPermanent = false): number[] {
    const versions = this.versionsOf(subject)
    const live = versions.filter(one => !one.isDeleted)
    if (versions.length === 0 || isPermanent === live.length > 0)
      throw new Refusal(40401, 'the subject does not exist, or is not in the state that this delete requires')
    if (isPermanent) this.#subjects.delete(subject)
    return live.map(({ version }) => this.softDelete(subject, version))
  }

  #inContextOf(subject: string): StoredVersion[] {
    return this.versionsOf().filter(one => contextOf(one.subject) === contextOf(subject))
  }
}
