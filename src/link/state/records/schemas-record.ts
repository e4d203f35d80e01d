/** What schema sync must remember. It is a tagged field of the link's record. */
import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { bytes, float64, struct } from '../../../kafka/protocol/schema/field.ts'

/** Subjects have their names at the source. */
export interface SchemasRecord {
  /** When the last round began in which every subject was in sync. It is recorded about once a minute. */
  readonly lastSyncMs: number | undefined
  /** Recorded before they are locked, so that any coordinator can release them without the source's registry. */
  readonly locked: readonly string[]
  readonly released: readonly string[]
}

export const noSchemas: SchemasRecord = { lastSyncMs: undefined, locked: [], released: [] }

/** The names are compressed, because tens of thousands of them must fit into one record. */
export const schemasFields = struct({ lastSyncMs: float64(), subjects: bytes() })

interface Stored {
  readonly lastSyncMs: number
  readonly subjects: Buffer
}

export const encodedSchemas = ({ lastSyncMs = -1, locked, released }: SchemasRecord): Stored => ({
  lastSyncMs,
  subjects: deflateRawSync(JSON.stringify({ locked, released })),
})

export function decodedSchemas({ lastSyncMs, subjects }: Stored): SchemasRecord {
  const { locked, released } = JSON.parse(inflateRawSync(subjects).toString()) as SchemasRecord
  return { lastSyncMs: lastSyncMs < 0 ? undefined : lastSyncMs, locked, released }
}
