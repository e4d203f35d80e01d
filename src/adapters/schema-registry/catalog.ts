/** The versions that one registry holds, without their text. A round starts with a few paged lists of all of them. */
import { hash } from 'node:crypto'
import type { RegistryClient, Schema, SchemaVersion, VersionName } from './registry-client.ts'
import { RefusedRequest } from './registry-http.ts'
import { contextOf } from './subject-names.ts'

export interface Entry extends VersionName {
  readonly id: number
  /** Equal digests prove equal schemas. Different ones prove nothing, because registries reformat the text. */
  readonly digest: string
  readonly references: readonly VersionName[]
  readonly isDeleted: boolean
  readonly guid: string | undefined
  /** The optional parts that are not empty. A registry may accept one, and discard it. */
  readonly extras: readonly Extra[]
}

const EXTRAS = ['ruleSet', 'metadata'] as const
type Extra = (typeof EXTRAS)[number]

const hasContent = (value: unknown): boolean =>
  typeof value === 'object' ? Object.values(value ?? {}).some(hasContent) : value !== undefined

/** By version. */
export type Entries = ReadonlyMap<number, Entry>

export class Catalog {
  readonly #client: RegistryClient
  readonly #translate: (schema: Schema) => Schema
  #entries = new Map<string, Map<number, Entry>>()
  /** By id and context. Undefined unless the list is known to include soft-deleted versions. */
  #holders: ReadonlyMap<string, VersionName> | undefined
  #subjects: ReadonlySet<string> = new Set()
  #isListed = false

  /** `translate` gives a schema the form in which the destination would hold it. */
  constructor(client: RegistryClient, translate: (schema: Schema) => Schema = schema => schema) {
    this.#client = client
    this.#translate = translate
  }

  get subjects(): ReadonlySet<string> {
    return this.#subjects
  }

  /** False if the registry does not list its schemas. The entries are then those that `read` last returned. */
  get isListed(): boolean {
    return this.#isListed
  }

  async scan(): Promise<void> {
    const subjects = await this.#client.subjects()
    const listed = await this.#list([...subjects].some(contextOf)).catch(error => {
      // Not every registry has the list, permits it, or keeps it within the size limit.
      if (error instanceof RefusedRequest && /^(rejected|authorization)$/.test(error.failure)) return undefined
      throw error
    })
    this.#isListed = listed !== undefined
    const earlier = [...this.all()].filter(({ subject }) => subjects.has(subject))
    this.#entries = listed ?? new Map()
    const entries = [...this.all()]
    const listsDeleted = entries.some(({ isDeleted }) => isDeleted)
    this.#holders = listsDeleted ? new Map(entries.map(one => [holderKey(one.id, one.subject), one])) : undefined
    this.#subjects = new Set([...subjects, ...this.#entries.keys()])
    if (listsDeleted) return
    // Karapace omits soft-deleted versions from the list. Those that `read` has found are kept.
    for (const entry of earlier) {
      const known = this.#entries.get(entry.subject) ?? new Map<number, Entry>()
      if (!known.has(entry.version) && (!listed || entry.isDeleted))
        this.#entries.set(entry.subject, known.set(entry.version, entry))
    }
  }

  /** Only a hint: a list that changes between its pages skips entries. Nothing is written without `read`. */
  known(subject: string): Entries | undefined {
    return this.#entries.get(subject)
  }

  *all(): Iterable<Entry> {
    for (const entries of this.#entries.values()) yield* entries.values()
  }

  /** Reads which versions the subject has now, in ascending order. */
  async read(subject: string): Promise<Entries> {
    // In this order, a version that is registered between the requests does not appear to be deleted.
    const versions = await this.#client.versions(subject, { deleted: true })
    const live = new Set(versions.length > 0 ? await this.#client.versions(subject, { deleted: false }) : [])
    let known = this.#entries.get(subject)
    const cached = known?.get(versions.findLast(version => known?.has(version)) ?? 0)
    // A subject that was deleted permanently reuses its version numbers.
    if (
      cached &&
      (!this.#isListed || (cached.isDeleted && !this.#holders)) &&
      (await this.#client.version(cached)).id !== cached.id
    )
      known = undefined
    const entries = new Map<number, Entry>()
    for (const version of versions) {
      const entry = known?.get(version) ?? this.#entryOf(await this.#client.version({ subject, version }))
      entries.set(version, { ...entry, isDeleted: !live.has(version) })
    }
    this.#entries.set(subject, entries)
    return entries
  }

  /** A version that has the id, in the context of `subject`. */
  async holderOf(id: number, subject: string): Promise<Entry | undefined> {
    const holder = this.#holders ? this.#holders.get(holderKey(id, subject)) : await this.#client.holderOf(id, subject)
    if (!holder) return undefined
    const known = this.known(holder.subject)?.get(holder.version)
    return known?.id === id ? known : this.#entryOf(await this.#client.version(holder))
  }

  async #list(allContexts: boolean): Promise<Map<string, Map<number, Entry>>> {
    const listed = new Map<string, Map<number, Entry>>()
    // Few registries mark deleted versions, so they are those that the second list lacks.
    for (const deleted of [true, false]) {
      const seen = new Set<string>()
      await this.#client.listSchemas({ deleted, allContexts }, schema => {
        const { subject, version } = schema
        const entries = listed.get(subject) ?? new Map<number, Entry>()
        const entry = entries.get(version) ?? this.#entryOf(schema)
        listed.set(subject, entries.set(version, { ...entry, isDeleted: deleted }))
        return seen.add(`${version} ${subject}`).size
      })
    }
    return listed
  }

  #entryOf(found: SchemaVersion): Entry {
    const { subject, version, id, guid } = found
    const { schema, schemaType, references, metadata, ruleSet } = this.#translate(found)
    const digest = hash('sha256', JSON.stringify([schemaType, references, metadata, ruleSet]) + schema, 'base64')
    const extras = EXTRAS.filter(name => hasContent(found[name]))
    return { subject, version, id, guid, extras, digest, references: found.references, isDeleted: false }
  }
}

const holderKey = (id: number, subject: string): string => `${id} ${contextOf(subject)}`
