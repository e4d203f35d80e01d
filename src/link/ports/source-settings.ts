/** The connection settings that a link passes to its source. */

import type { ClientSettings } from '../../kafka/client/properties/client-settings.ts'
import type { IsolationLevel } from './appender.ts'

/** The parsed link properties that concern connections. */
export interface SourceConnectionSettings extends ClientSettings {
  /** Of fetches. The default is read_uncommitted. */
  readonly isolation?: IsolationLevel
  readonly fetch: {
    readonly connectionsPerBroker: number
    readonly partitionBytesMax: number
    readonly responseBytesMax: number
    /** The smaller of those two limits, counting only those that the user has set. */
    readonly backfillBytesMax?: number
    readonly minBytes: number
    readonly waitMaxMs: number
    readonly backoffMs: number
    readonly inFlightBytesMax: number
    /** How long the fetcher waits for a response, in addition to `waitMaxMs`. */
    readonly timeoutMs: number
  }
}
