/** The administrative requests that only a cutover sends to a source. Every method rejects with SourceError. */
import type { AclBinding } from './acl-ports.ts'

export interface SourceAdmin {
  /** Idempotent. A refusal that a retry cannot change has the failure `authorization`. */
  createAcls(acls: readonly AclBinding[], signal: AbortSignal): Promise<void>
  deleteAcls(acls: readonly AclBinding[], signal: AbortSignal): Promise<void>
  /** The ACLs of one principal that each live broker enforces now, by broker id. */
  aclsByBroker(principal: string, signal: AbortSignal): Promise<ReadonlyMap<number, readonly AclBinding[]>>
  /**
   * The leaders' log end offsets, by topic and partition. Unlike high watermarks, they include records that were
   * acknowledged with acks=1, or will be acknowledged with acks=all, and are not replicated yet.
   */
  logEndOffsets(topics: readonly string[], signal: AbortSignal): Promise<ReadonlyMap<string, readonly number[]>>
  scramUsers(signal: AbortSignal): Promise<readonly string[]>
}
