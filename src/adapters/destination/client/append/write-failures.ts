/** The errors that fail a mirror partition. Every other error of the appender is retried. */

import { isRefusal } from '../../../../broker/metadata/missing-permission.ts'
import { BrokerError } from '../../../../kafka/client/broker-error.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import { NotSent } from './request-lane.ts'

/** Retrying cannot help. The log is intact, so the mirror can be resumed once the cause is removed. */
export class WriteRefused extends Error {}

/** The log has a record or a marker at an offset where the source has something else. */
export class LogDamaged extends Error {}

export const damageOf = (finding: string): LogDamaged =>
  new LogDamaged(
    `${finding}. Kafka cannot undo an append, and consumers may have read the misplaced records. Make sure that only ` +
      "Lockstep can write to the topic. Another client's records may exist only here. To export them and mirror the " +
      'topic again, run lockstep mirror truncate-and-restore TOPIC --link LINK --recopy --export-dir DIR',
  )

export const isFatal = (error: unknown): error is WriteRefused | LogDamaged =>
  error instanceof WriteRefused || error instanceof LogDamaged

/** Also true for a missing permission, which a mirror waits for but a stop must not. */
export const isRefused = (error: unknown): boolean =>
  error instanceof WriteRefused || (error instanceof BrokerError && isRefusal(error.errorCode))

/** True if a request has failed without a response, so that the leader may still append it. */
export const mayArriveLate = (error: unknown): boolean => !(error instanceof NotSent || error instanceof BrokerError)

const NO_MARKERS =
  'Offset gaps are filled with transaction markers, which need Kafka 3.8 and the Alter permission on the cluster. ' +
  'Grant it, or choose empty transactions to fill gaps'

export type Remedies = ReadonlyMap<number, string>

export const PRODUCE_REMEDIES: Remedies = new Map([
  [ErrorCode.INVALID_RECORD, "The broker's log names the record that it refuses"],
  [ErrorCode.INVALID_TIMESTAMP, "Raise the topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms"],
  [ErrorCode.RECORD_LIST_TOO_LARGE, "Raise the topic's segment.bytes"],
  [ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, "The destination does not support the batch's compression type"],
  [ErrorCode.INVALID_PRODUCER_EPOCH, "Another client has used the mirror's producer id. Mirror the topic again"],
])

export const MARKER_REMEDIES: Remedies = new Map([
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, NO_MARKERS],
  [ErrorCode.UNSUPPORTED_VERSION, NO_MARKERS],
])

export const DELETE_REMEDIES: Remedies = new Map([
  [ErrorCode.POLICY_VIOLATION, "Records can be deleted only if the topic's cleanup.policy includes delete"],
])

/** Makes a broker's error final if it has a remedy. */
export function refusalOf(error: unknown, offset: number, remedies: Remedies): unknown {
  const remedy = error instanceof BrokerError && remedies.get(error.errorCode)
  return remedy ? new WriteRefused(`at offset ${offset}, ${error.message}. ${remedy}`, { cause: error }) : error
}
