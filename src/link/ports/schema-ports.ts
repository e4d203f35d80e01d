/** The port that copies schemas from the source's schema registry to the destination's, with their ids. */

export interface RegistrySettings {
  /** The start of this registry's link properties, with its final dot. Secrets are sealed under their full names. */
  readonly prefix: string
  /**
   * By full name. After the prefix come `url`, `basic.auth.user.info` (user:password), `bearer.auth.token` and Kafka's
   * `ssl.*`. Secrets may be sealed, and references are not yet resolved.
   */
  readonly properties: Readonly<Record<string, string>>
}

export interface SchemaSyncSettings {
  readonly source: RegistrySettings
  readonly destination: RegistrySettings
  /**
   * The destination's context for the source's default context, without dots around it. The source's context `c` then
   * becomes `CONTEXT.c`. If undefined, subjects keep their names.
   */
  readonly context: string | undefined
  /** Changes a subject's name, without its context. It also applies to references. */
  readonly rename?: (name: string) => string
  /** Accepts copies with another guid. */
  readonly ignoresGuids?: boolean
  readonly requestTimeoutMs: number
  /** For each registry. A request that changes something counts three times. */
  readonly requestsPerSecondMax: number
}

export type SchemaFailure =
  /** The registry cannot be reached, timed out, or is overloaded. */
  | 'unavailable'
  | 'authentication'
  | 'authorization'
  /** The URL is not allowed, or a secret, reference or key store cannot be used. */
  | 'configuration'
  /** The destination does not keep ids and versions. */
  | 'ids-ignored'
  /** An id or version means another schema in the destination. Nothing was overwritten. */
  | 'conflict'
  /** A referenced schema could not be copied. */
  | 'reference'
  /** The registry refused a request, or its response is not valid. */
  | 'rejected'

/** The message names the registry, the cause and the remedy, and holds no secret. */
export class SchemaSyncError extends Error {
  readonly failure: SchemaFailure

  constructor(failure: SchemaFailure, message: string) {
    super(message)
    this.name = 'SchemaSyncError'
    this.failure = failure
  }
}

/** All functions take the source's name of a subject, which is `:.CONTEXT:NAME` outside the default context. */
export interface SubjectSelection {
  readonly isSelected: (subject: string) => boolean
  /** A released subject is never written or locked again. The caller records a release before it calls `release`. */
  readonly isReleased: (subject: string) => boolean
  /**
   * Subjects that are compared one by one with both registries, as before a promote. Of the other unchanged subjects,
   * a round compares only a few, in turn.
   */
  readonly isUrgent?: (subject: string) => boolean
  /** Awaited in every round before a subject is locked, so that the caller can record what it must release. */
  readonly beforeLock?: (subjects: readonly string[]) => Promise<void>
}

export interface SubjectResult {
  readonly subject: string
  readonly destinationSubject: string
  /** False if the subject is copied only because another one refers to it. */
  readonly isSelected: boolean
  /** The subjects that its versions refer to directly. */
  readonly references: readonly string[]
  /** In the source, including soft-deleted ones. Undefined if they could not be read. */
  readonly versions: number | undefined
  /** Those that the destination is known to hold with the same id. */
  readonly syncedVersions: number
  /** Undefined if the subject is in sync. */
  readonly error: SchemaSyncError | undefined
}

/** Keeps only caches, so a new instance continues after a crash. Calls run one at a time, in order. */
export interface SchemaSync {
  /** Reads the source, and imports and removes a probe schema in the destination. Rejects with SchemaSyncError. */
  preflight(signal: AbortSignal): Promise<void>
  /**
   * One round. It has a result for each subject that is selected or referenced, and not released. It leaves them in
   * IMPORT mode, and keeps the destination's next id far above the source's. Rejects with SchemaSyncError if a
   * registry as a whole cannot be used.
   */
  sync(selection: SubjectSelection, signal: AbortSignal): Promise<readonly SubjectResult[]>
  /**
   * Lets applications register under the subjects. It never contacts the source, and can be repeated. Resolves to the
   * errors by subject, or rejects like `sync`.
   */
  release(subjects: readonly string[], signal: AbortSignal): Promise<ReadonlyMap<string, SchemaSyncError>>
  /** Ends the call in flight. Connections stay open only during a call. */
  close(): void
}

/** Does no I/O. */
export type OpenSchemaSync = (settings: SchemaSyncSettings) => SchemaSync
