/** The two registries of a link: their clients, their catalogs, and whether two of their versions are the same. */
import { SchemaSyncError, type SchemaSyncSettings } from '../../link/ports/index.ts'
import { Catalog, type Entry } from './catalog.ts'
import { RegistryClient, type RegistryConfig, type Schema, type SchemaVersion } from './registry-client.ts'
import type { RegistryHttp } from './registry-http.ts'
import { destinationSubjectOf } from './subject-names.ts'

export interface Registry {
  readonly client: RegistryClient
  readonly catalog: Catalog
}

export class RegistryPair {
  readonly source: Registry
  readonly destination: Registry
  /** The destination's global settings, as of the start of the round. */
  globalConfig: RegistryConfig = {}
  readonly #settings: SchemaSyncSettings
  /** The source's digest, by a different digest of the same schema in the destination. */
  readonly #reformatted = new Map<string, string>()

  constructor(settings: SchemaSyncSettings, http: { source: RegistryHttp; destination: RegistryHttp }) {
    this.#settings = settings
    const source = new RegistryClient(http.source)
    const destination = new RegistryClient(http.destination)
    this.source = { client: source, catalog: new Catalog(source, schema => this.#translate(schema)) }
    this.destination = { client: destination, catalog: new Catalog(destination) }
  }

  destinationSubjectOf(subject: string): string {
    return destinationSubjectOf(this.#settings, subject)
  }

  /** Reads a version from the source, in the form in which it is imported. */
  async fetchForImport(original: Entry): Promise<SchemaVersion> {
    const found = await this.source.client.version(original)
    if (found.id !== original.id)
      throw new SchemaSyncError('rejected', `version ${original.version} changed in the source during the round`)
    return { ...found, ...this.#translate(found), subject: this.destinationSubjectOf(original.subject) }
  }

  /** Like `isSame`, but false if that would take a request. */
  isKnownSame(original: Entry, copy: Entry): boolean {
    return copy.id === original.id && [copy.digest, this.#reformatted.get(keyOf(copy))].includes(original.digest)
  }

  /** True if both have the same id and the same schema. The destination decides whether different texts are equal. */
  async isSame(original: Entry, copy: Entry): Promise<boolean> {
    if (copy.id !== original.id) return false
    if (this.isKnownSame(original, copy)) return true
    const id = await this.destination.client.lookUp(copy.subject, {
      ...(await this.fetchForImport(original)),
      ...Object.fromEntries(discarded(original, copy).map(name => [name, undefined])),
    })
    if (id === copy.id) this.noteSame(original, copy)
    return id === copy.id
  }

  /** What would harm the applications, although the copy has the same id and schema. */
  flawOf(original: Entry, copy: Entry): string | undefined {
    const lost = discarded(original, copy)
    if (lost.length > 0)
      return (
        `the destination registry has discarded the ${lost.join(' and the ')} of version ${original.version}, so ` +
        'clients would skip its rules or tags, such as those that encrypt fields. Use a registry that keeps them, ' +
        'or exclude the subject'
      )
    if (this.#settings.ignoresGuids || !original.guid || !copy.guid || original.guid === copy.guid) return undefined
    return (
      `version ${original.version} has another guid in the destination registry, so records with a guid in their ` +
      'header cannot be read. That happens if only the destination normalizes, or a referenced subject is renamed. ' +
      'If the records carry ids, set schema.sync.guid.check.enable to false'
    )
  }

  noteSame(original: Entry, copy: Entry): void {
    if (copy.digest !== original.digest) this.#reformatted.set(keyOf(copy), original.digest)
  }

  #translate(schema: Schema): Schema {
    const references = schema.references.map(one => ({ ...one, subject: this.destinationSubjectOf(one.subject) }))
    return { ...schema, references }
  }
}

const keyOf = ({ id, digest }: Entry): string => `${id} ${digest}`

const discarded = (original: Entry, copy: Entry): string[] =>
  original.extras.filter(name => !copy.extras.includes(name))
