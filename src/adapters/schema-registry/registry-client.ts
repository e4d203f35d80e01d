/** The calls of the Schema Registry REST API that the sync needs. Every response is validated. */
import { SchemaSyncError } from '../../link/ports/index.ts'
import { RefusedRequest, type RegistryHttp } from './registry-http.ts'
import { contextOf, nameOf, qualified, referencedSubject, referenceTo } from './subject-names.ts'

export interface VersionName {
  readonly subject: string
  readonly version: number
}

/** Its subject includes the context. */
export interface SchemaReference extends VersionName {
  readonly name: string
}

/** What an id stands for. */
export interface Schema {
  readonly schema: string
  readonly schemaType: string
  readonly references: readonly SchemaReference[]
  readonly metadata?: unknown
  readonly ruleSet?: unknown
}

export interface SchemaVersion extends Schema, VersionName {
  readonly id: number
  /** A hash of the schema, which serializers can write in place of the id. Only newer registries have it. */
  readonly guid?: string | undefined
}

/** The settings of a subject, or the global ones. `compatibilityLevel` is one of them. */
export type RegistryConfig = Readonly<Record<string, unknown>>

const SUBJECTS_PER_PAGE = 10_000
const SCHEMAS_PER_PAGE = 1000
const LISTED_MAX = 500_000

export class RegistryClient {
  readonly #http: RegistryHttp

  constructor(http: RegistryHttp) {
    this.#http = http
  }

  /** Includes soft-deleted subjects, and those of all contexts. */
  async subjects(): Promise<Set<string>> {
    const subjects = new Set<string>()
    await this.#readPages('/subjects?deleted=true', SUBJECTS_PER_PAGE, item => {
      if (typeof item !== 'string') throw this.#invalid('list of subjects')
      return subjects.add(item).size
    })
    return subjects
  }

  /** `visit` returns the number of distinct versions that it has seen. */
  listSchemas(
    { deleted, allContexts }: { deleted: boolean; allContexts: boolean },
    visit: (version: SchemaVersion) => number,
  ): Promise<void> {
    const path = `/schemas?deleted=${deleted}${allContexts ? '&subjectPrefix=%3A*%3A' : ''}`
    return this.#readPages(path, SCHEMAS_PER_PAGE, item => visit(this.#schemaVersionOf(item)))
  }

  async versions(subject: string, { deleted }: { deleted: boolean }): Promise<number[]> {
    const list = await orAbsent(
      this.#http.request('GET', `/subjects/${segment(subject)}/versions?deleted=${deleted}`),
      [],
    )
    if (!Array.isArray(list) || !list.every(Number.isInteger)) throw this.#invalid('list of versions')
    return list.sort((a, b) => a - b)
  }

  /** Also finds a soft-deleted version. */
  async version({ subject, version }: VersionName): Promise<SchemaVersion> {
    const path = `/subjects/${segment(subject)}/versions/${version}?deleted=true`
    const found = this.#schemaVersionOf(await this.#http.request('GET', path))
    // A registry that lacks the version returns one from another context.
    if (found.subject !== subject || found.version !== version) throw this.#invalid('version')
    return found
  }

  /** A version that has the id, in the context of `subject`. */
  async holderOf(id: number, subject: string): Promise<VersionName | undefined> {
    const context = contextOf(subject)
    const path = `/schemas/ids/${id}/versions?deleted=true${context && `&subject=${segment(qualified(context, ''))}`}`
    const list = await orAbsent(this.#http.request('GET', path), [])
    if (!Array.isArray(list) || !list.every(isVersionName)) throw this.#invalid('list of versions')
    return list.find(holder => contextOf(holder.subject) === context)
  }

  /** The id under which the subject holds the schema, by the registry's own comparison. */
  async lookUp(subject: string, schema: Schema): Promise<number | undefined> {
    const request = this.#http.request('POST', `/subjects/${segment(subject)}?deleted=true`, bodyOf(subject, schema))
    const found = Object(await orAbsent(request, {}))
    return found.subject === subject ? found.id : undefined
  }

  /** Returns the id that the registry assigned. */
  async register(imported: SchemaVersion): Promise<number> {
    const { subject, id, version } = imported
    const body = { ...bodyOf(subject, imported), id, version }
    const assigned = Object(await this.#http.request('POST', `/subjects/${segment(subject)}/versions`, body)).id
    if (!Number.isInteger(assigned)) throw this.#invalid('id')
    return assigned
  }

  async softDelete({ subject, version }: VersionName): Promise<void> {
    await orAbsent(this.#http.request('DELETE', `/subjects/${segment(subject)}/versions/${version}`), undefined)
  }

  /** Only for the sync's own subjects. A permanent delete requires a soft delete. */
  async purge(subject: string): Promise<void> {
    for (const query of ['', '?permanent=true'])
      await orAbsent(this.#http.request('DELETE', `/subjects/${segment(subject)}${query}`), undefined)
  }

  /** The level that applies to the subject, or without one the global level. */
  async compatibility(subject?: string): Promise<string> {
    const path = subject === undefined ? '/config' : `/config/${segment(subject)}?defaultToGlobal=true`
    const config = Object(await orAbsent(this.#http.request('GET', path), {}))
    const level = config.compatibilityLevel ?? config.compatibility
    if (typeof level === 'string') return level
    if (subject === undefined) throw this.#invalid('compatibility level')
    return this.compatibility()
  }

  /** The subject's own settings, or without one the global settings. Empty if there are none. */
  async config(subject?: string): Promise<RegistryConfig> {
    const path = subject === undefined ? '/config' : `/config/${segment(subject)}`
    // A user may be limited to some subjects.
    const config = Object(
      await orAbsent(this.#http.request('GET', path), {}, subject === undefined ? [403, 404] : [404]),
    )
    return Object.fromEntries(Object.entries(config).filter(([, value]) => value !== null))
  }

  async setConfig(subject: string, { compatibilityLevel: compatibility, ...others }: RegistryConfig): Promise<void> {
    await this.#http.request('PUT', `/config/${segment(subject)}`, { ...others, compatibility })
  }

  async isImporting(subject: string): Promise<boolean> {
    const request = this.#http.request('GET', `/mode/${segment(subject)}?defaultToGlobal=true`)
    const { mode } = Object(await orAbsent(request, { mode: 'READWRITE' }))
    if (typeof mode !== 'string') throw this.#invalid('mode')
    return mode === 'IMPORT'
  }

  /** Without `force`, a registry refuses a subject that has versions. */
  async startImport(subject: string): Promise<void> {
    await this.#http.request('PUT', `/mode/${segment(subject)}?force=true`, { mode: 'IMPORT' })
  }

  /** Leaves the subject without a mode of its own, unless it would inherit IMPORT. */
  async endImport(subject: string): Promise<void> {
    if (!(await this.isImporting(subject))) return
    await orAbsent(this.#http.request('DELETE', `/mode/${segment(subject)}`), undefined, [404, 405])
    if (await this.isImporting(subject))
      await this.#http.request('PUT', `/mode/${segment(subject)}`, { mode: 'READWRITE' })
  }

  async hasContexts(): Promise<boolean> {
    return Array.isArray(await orAbsent(this.#http.request('GET', '/contexts'), undefined, [404, 405]))
  }

  /**
   * A registry may lower the limit or ignore paging, so a short page is not the end. The list ends with a page that
   * adds nothing or exceeds the limit.
   */
  async #readPages(path: string, limit: number, add: (item: unknown) => number): Promise<void> {
    for (let offset = 0, count = 0; ;) {
      const page = await this.#http.request('GET', `${path}&offset=${offset}&limit=${limit}`)
      if (!Array.isArray(page)) throw this.#invalid('list')
      const before = count
      for (const item of page) count = add(item)
      offset += page.length
      if (offset > LISTED_MAX)
        throw new SchemaSyncError('rejected', `the ${this.#http.side} registry lists more than ${LISTED_MAX} entries`)
      if (count === before || page.length > limit) return
    }
  }

  #schemaVersionOf(item: unknown): SchemaVersion {
    const { id, guid, schema, schemaType, references, metadata, ruleSet } = Object(item)
    const list: unknown = references ?? []
    if (!isVersionName(item) || !Number.isInteger(id) || typeof schema !== 'string') throw this.#invalid('schema')
    if (!Array.isArray(list) || !list.every(isVersionName)) throw this.#invalid('list of references')
    const subject = qualified(contextOf(item.subject), nameOf(item.subject))
    return {
      subject,
      version: item.version,
      id,
      guid: typeof guid === 'string' ? guid : undefined,
      schema,
      schemaType: String(schemaType ?? 'AVRO'),
      references: list.map(reference => ({
        name: String(Object(reference).name),
        subject: referencedSubject(subject, reference.subject),
        version: reference.version,
      })),
      metadata: metadata ?? undefined,
      ruleSet: ruleSet ?? undefined,
    }
  }

  #invalid(what: string): SchemaSyncError {
    const remedy = 'check that its URL is the root of a Schema Registry API'
    return new RefusedRequest('rejected', `the ${this.#http.side} registry returned no valid ${what}; ${remedy}`)
  }
}

/** A proxy would resolve the segments `.` and `..`, even if they are encoded, and so leave the allowed URL. */
function segment(subject: string): string {
  if (/^\.{0,2}$/.test(subject) || !subject.isWellFormed())
    throw new SchemaSyncError('rejected', "the subject's name cannot be part of a URL; exclude it with a filter")
  return encodeURIComponent(subject)
}

const isVersionName = (item: unknown): item is VersionName =>
  typeof Object(item).subject === 'string' && Number.isInteger(Object(item).version)

const bodyOf = (subject: string, { schema, schemaType, references, metadata, ruleSet }: Schema): object => ({
  schema,
  schemaType,
  references: references.map(reference => ({ ...reference, subject: referenceTo(subject, reference.subject) })),
  metadata,
  ruleSet,
})

async function orAbsent(request: Promise<unknown>, absent: unknown, statuses = [404]): Promise<unknown> {
  try {
    return await request
  } catch (error) {
    if (error instanceof RefusedRequest && statuses.includes(error.status ?? 0)) return absent
    throw error
  }
}
