/** Brings one subject of the destination in sync during one round. Every step can be repeated after a crash. */
import { isDeepStrictEqual } from 'node:util'
import { SchemaSyncError } from '../../link/ports/index.ts'
import type { Entries, Entry } from './catalog.ts'
import type { VersionName } from './registry-client.ts'
import type { RegistryPair } from './registry-pair.ts'

/** True if the destination holds the source's version by now. */
export type IsCopied = (reference: VersionName) => boolean

export class SubjectCopy {
  readonly subject: string
  readonly destinationSubject: string
  /** The first error. */
  error: SchemaSyncError | undefined
  readonly #pair: RegistryPair
  /** Undefined until the source has been read. */
  #originals: readonly Entry[] | undefined
  #copies: Entries = new Map()
  /** Versions that the destination holds with the same id and schema. */
  readonly #synced = new Set<number>()
  #missing: readonly Entry[] = []
  #isCompared = false
  #isWritable = false
  #isLocked = false
  #isConfigured = false
  readonly #imported: Entry[] = []

  constructor(pair: RegistryPair, subject: string) {
    this.#pair = pair
    this.subject = subject
    this.destinationSubject = pair.destinationSubjectOf(subject)
  }

  get versions(): number | undefined {
    return this.#originals?.length
  }

  get syncedVersions(): number {
    return this.#synced.size
  }

  get references(): string[] {
    return [...new Set(this.#originals?.flatMap(({ references }) => references.map(({ subject }) => subject)))]
  }

  /** True if this round has checked the mode and the compatibility level. */
  get isConfigured(): boolean {
    return this.#isConfigured
  }

  has(version: number): boolean {
    return this.#synced.has(version)
  }

  /** Finds the versions that are missing. Unless `isThorough`, catalogs that agree spare the requests. */
  async compare(isThorough: boolean): Promise<void> {
    const { source, destination } = this.#pair
    const listed = source.catalog.isListed && !isThorough ? source.catalog.known(this.subject) : undefined
    if (listed && this.#adoptIfInSync(listed)) return
    const entries = await source.catalog.read(this.subject)
    if (!isThorough && this.#adoptIfInSync(entries)) return
    const originals = required(entries)
    this.#originals = originals
    this.#copies = await destination.catalog.read(this.destinationSubject)
    for (const original of originals) {
      const copy = this.#copies.get(original.version)
      if (copy && (await this.#pair.isSame(original, copy))) this.#synced.add(original.version)
      else if (copy)
        this.error ??= this.#conflict(
          `version ${copy.version} is another schema (id ${copy.id}) than in the source (id ${original.id})`,
        )
    }
    // In a subject that only the sync writes, such a version was deleted permanently in the source.
    const extra = extraVersion(entries, this.#copies)
    if (extra && !this.error && !(await destination.client.isImporting(this.destinationSubject)))
      this.error = this.#conflict(`version ${extra.version} (id ${extra.id}) does not exist in the source`)
    this.#isCompared = true
    this.#isWritable = !this.error && originals.length > 0
    this.#missing = originals.filter(({ version, isDeleted }) => {
      const copy = this.#copies.get(version)
      return !copy || (copy.isDeleted && !isDeleted)
    })
    for (const { version } of this.#missing) this.#synced.delete(version)
  }

  /** Imports the next missing version. Returns false if there is none, or it must wait for a reference. */
  async importNext(isCopied: IsCopied): Promise<boolean> {
    const [next] = this.#missing
    if (!this.#isWritable || !next?.references.every(isCopied)) return false
    this.#missing = this.#missing.slice(1)
    await this.#import(next)
    return true
  }

  /** Gives up the version that waits for a reference, so that later ones are imported. Returns false if none waits. */
  skipBlocked(isCopied: IsCopied, isReleased: (subject: string) => boolean): boolean {
    const [next] = this.#missing
    const reference = next?.references.find(one => !isCopied(one))
    if (!this.#isWritable || !next || !reference) return false
    this.#missing = this.#missing.slice(1)
    const remedy = isReleased(reference.subject)
      ? 'That subject is released and no longer synced; import that version with its id'
      : 'Check the status of that subject'
    this.error ??= new SchemaSyncError(
      'reference',
      `version ${next.version} refers to version ${reference.version} of "${reference.subject}", which the ` +
        `destination registry lacks. ${remedy}`,
    )
    return true
  }

  /** Reads back what was imported. */
  async verify(): Promise<void> {
    if (this.#imported.length === 0) return
    const { catalog } = this.#pair.destination
    for (const { version } of this.#imported) this.#synced.delete(version)
    this.#copies = await catalog.read(this.destinationSubject)
    for (const original of this.#imported) {
      const copy = this.#copies.get(original.version)
      if (copy?.id !== original.id || copy.isDeleted)
        this.error ??= new SchemaSyncError(
          'ids-ignored',
          `the destination registry accepted version ${original.version} with id ${original.id}, but does not hold it`,
        )
      else {
        this.#pair.noteSame(original, copy)
        this.#synced.add(original.version)
      }
    }
  }

  /** The versions that only the source has soft-deleted. */
  get deletions(): Entry[] {
    if (!this.#isWritable) return []
    const isLive = ({ version }: Entry) => this.has(version) && this.#copies.get(version)?.isDeleted === false
    return this.#originals?.filter(original => original.isDeleted && isLive(original)) ?? []
  }

  async softDelete(version: number): Promise<void> {
    const { client, catalog } = this.#pair.destination
    // A registry drops the mode and the level of a subject with its last version.
    this.#isLocked = false
    await client.softDelete({ subject: this.destinationSubject, version })
    this.#copies = await catalog.read(this.destinationSubject)
  }

  /** Locks the subject and copies its level, if it was compared or `isDue`. A subject in conflict is left alone. */
  async configure(isDue: boolean): Promise<void> {
    // A subject without versions must not keep its turn.
    this.#isConfigured = this.versions === 0
    if (!(this.#isCompared ? this.#isWritable : isDue && !this.error) || this.#synced.size === 0) return
    const { source, destination } = this.#pair
    const { client } = destination
    await this.#lock()
    const compatibilityLevel = await source.client.compatibility(this.subject)
    const own = await client.config(this.destinationSubject)
    // Any setting of a subject hides all global ones, so a subject that needs another level repeats them.
    const { alias: _alias, ...inherited } = this.#pair.globalConfig
    const present = Object.keys(own).length > 0 ? own : inherited
    const wanted = { ...inherited, ...own, compatibilityLevel }
    if (!isDeepStrictEqual(present, wanted)) await client.setConfig(this.destinationSubject, wanted)
    this.#isConfigured = true
  }

  /** Compares what the destination has stored. It comes last, because a flaw must not keep schemas from the records. */
  checkStored(): void {
    for (const original of this.#originals ?? []) {
      const copy = this.has(original.version) ? this.#copies.get(original.version) : undefined
      const flaw = copy && this.#pair.flawOf(original, copy)
      if (flaw === undefined) continue
      this.#synced.delete(original.version)
      this.error ??= new SchemaSyncError('rejected', flaw)
    }
  }

  async #lock(): Promise<void> {
    const { client } = this.#pair.destination
    if (this.#isLocked) return
    if (!(await client.isImporting(this.destinationSubject))) await client.startImport(this.destinationSubject)
    this.#isLocked = true
  }

  #adoptIfInSync(entries: Entries): boolean {
    const copies = this.#pair.destination.catalog.known(this.destinationSubject)
    const originals = required(entries)
    const isCopied = (original: Entry) => {
      const copy = copies?.get(original.version)
      return copy?.isDeleted === original.isDeleted && this.#pair.isKnownSame(original, copy)
    }
    if (!copies || !originals.every(isCopied) || extraVersion(entries, copies)) return false
    this.#originals = originals
    this.#copies = copies
    for (const { version } of originals) this.#synced.add(version)
    return true
  }

  async #import(original: Entry): Promise<void> {
    const { client, catalog } = this.#pair.destination
    const { id, version } = original
    const holder = await catalog.holderOf(id, this.destinationSubject)
    if (holder && !(await this.#pair.isSame(original, holder)))
      throw new SchemaSyncError(
        'conflict',
        `the id ${id} of version ${version} means another schema in the destination registry (version ` +
          `${holder.version} of "${holder.subject}"). Nothing was overwritten; sync into a context of its own`,
      )
    // A registry would return a live version with this id, and not add the new one.
    for (const copy of this.#copies.values())
      if (copy.id === id && !copy.isDeleted && !this.#originals?.some(one => one.version === copy.version))
        await this.softDelete(copy.version)
    await this.#lock()
    const assigned = await client.register(await this.#pair.fetchForImport(original))
    if (assigned !== id)
      throw new SchemaSyncError(
        'ids-ignored',
        `the destination registry returned the id ${assigned} for version ${version}, which has the id ${id}. ` +
          'It may already hold this schema; sync into a context of its own',
      )
    this.#imported.push(original)
    this.#synced.add(version)
  }

  #conflict(fact: string): SchemaSyncError {
    return new SchemaSyncError(
      'conflict',
      `in the destination's subject "${this.destinationSubject}", ${fact}. Nothing was overwritten; delete that ` +
        'subject permanently, exclude it, or sync into a context of its own',
    )
  }
}

/**
 * In ascending order. A soft-deleted version is left out if a later one has its id, because a registry removes it
 * when the schema is registered again.
 */
function required(entries: Entries): Entry[] {
  const sorted = [...entries.values()].sort((a, b) => a.version - b.version)
  const lastById = new Map(sorted.map(entry => [entry.id, entry]))
  return sorted.filter(entry => !entry.isDeleted || lastById.get(entry.id) === entry)
}

const extraVersion = (originals: Entries, copies: Entries): Entry | undefined =>
  [...copies.values()].find(copy => !copy.isDeleted && !originals.has(copy.version))
