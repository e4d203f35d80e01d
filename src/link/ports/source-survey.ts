/** The results of probes and preflights, which check the source cluster itself. */
import type { SourceError } from '../../core/vocabulary/source-error.ts'

/** The result of a successful probe. */
export interface SourceProbe {
  readonly clusterId: string
  /** Why some of the brokers that the source advertises cannot be reached; undefined = all that were tried can be. */
  readonly unreachable: SourceError | undefined
  /** Present if no bootstrap server can be reached, although other brokers can. */
  readonly bootstrapError?: string
  /** When the link's certificate or trust store expires. */
  readonly certificateExpiryMs?: number
}

/** One address that was tried. */
export interface SurveyedAddress {
  /** `host:port` */
  readonly address: string
  /** Undefined if the link connected, authenticated and received a response. */
  readonly error: SourceError | undefined
}

export interface SurveyedLine {
  readonly roundTripMs: number
  /** A broker's `socket.send.buffer.bytes`; undefined if the link may not read it. */
  readonly sendBufferBytes: number | undefined
}

/** The link's permissions on the topics that it may describe. */
export interface SurveyedTopics {
  readonly names: readonly string[]
  /** The topics for which the source reports no READ permission. */
  readonly unreadable: readonly string[]
  /** The same for WRITE. Absent if the source does not report permissions. */
  readonly unwritable?: readonly string[] | undefined
  /** Why their configs could not be read. */
  readonly configsError: SourceError | undefined
}

/** The result of all checks of a source. A check runs only if the checks that it depends on have passed. */
export interface SourceSurvey {
  /** Every bootstrap server. */
  readonly bootstrap: readonly SurveyedAddress[]
  /** Undefined if no bootstrap server responds. */
  readonly clusterId: string | undefined
  /** Names of Kafka APIs that links use and this source lacks. */
  readonly missingApis: readonly string[]
  /** The brokers that the source advertises, at most 20 of them. */
  readonly brokers: readonly (SurveyedAddress & { readonly id: number })[]
  /** Absent if it could not be measured. */
  readonly line?: SurveyedLine | undefined
  readonly topics: SurveyedTopics | SourceError | undefined
}

/** The APIs that a link needs only for offset sync or ACL sync. */
export const groupSyncApis: readonly string[] = ['OffsetFetch', 'FindCoordinator', 'ListGroups']
export const aclSyncApis: readonly string[] = ['DescribeAcls']
